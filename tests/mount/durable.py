# SPDX-License-Identifier: Apache-2.0
"""The ways to ask for durability.

durable.py write WAY FILE        appends a line in that way, and fails with the call's error
durable.py sync PID MOUNT TOPIC  stops the broker PID, writes to a buffered file, and prints the result of each sync
"""

import ctypes
import errno
import os
import platform
import signal
import struct
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

LINE = b"line\n"
AIO_WRITE, AIO_FSYNC = 1, 2


def aio(file: int, command: int, data: bytes, flags: int) -> None:
    """Runs one request of io_submit(2) to its end."""
    setup, submit, get_events = {"x86_64": (206, 209, 208), "aarch64": (0, 2, 4)}[platform.machine()]
    call = ctypes.CDLL(None, use_errno=True).syscall
    context, one = ctypes.c_ulong(), ctypes.c_long(1)
    buffer, event = ctypes.create_string_buffer(data), ctypes.create_string_buffer(32)
    address = ctypes.addressof(buffer) if data else 0
    block = ctypes.create_string_buffer(struct.pack("QIIHhIQQ24x", 0, 0, flags, command, 0, file, address, len(data)))
    if (
        call(setup, one, ctypes.byref(context)) != 0
        or call(submit, context, one, ctypes.byref(ctypes.c_void_p(ctypes.addressof(block)))) != 1
        or call(get_events, context, one, one, event, None) != 1
    ):
        sys.exit(f"AIO does not work here: {os.strerror(ctypes.get_errno())}")
    result = struct.unpack_from("q", event, 16)[0]
    if result < 0:
        raise OSError(-result, os.strerror(-result))


def write(way: str, path: str) -> None:
    file = os.open(path, os.O_WRONLY | os.O_APPEND | (getattr(os, way) if way.startswith("O_") else 0))
    if way == "AIO":
        aio(file, AIO_WRITE, LINE, os.RWF_DSYNC)
    else:
        os.pwritev(file, [LINE], -1, getattr(os, way) if way.startswith("RWF_") else 0)
    # The exit closes the file, and ignores the result.


def outcome(sync: Callable[[int], None], file: int) -> str:
    try:
        sync(file)
    except OSError as error:
        return errno.errorcode[error.errno or 0]
    return "done"


def is_stopped(process: int) -> bool:
    return all("T (stopped)" in path.read_text() for path in Path(f"/proc/{process}/task").glob("*/status"))


def sync_all(broker: int, mount: str, topic: str) -> None:
    buffered = os.open(f"{mount}/{topic}/.buffered/0", os.O_WRONLY | os.O_APPEND)
    os.write(buffered, LINE)
    os.fsync(buffered)
    ways: list[tuple[str, Callable[[int], None], str]] = [
        ("file", os.fsync, f"{topic}/0"),
        ("fdatasync", os.fdatasync, f"{topic}/.kv/0"),
        ("aio", lambda file: aio(file, AIO_FSYNC, b"", 0), f"{topic}/.json/0"),
        ("topic", os.fsync, topic),
        ("root", os.fsync, "."),
        ("other", os.fsync, "other"),
    ]
    files = [os.open(f"{mount}/{path}", os.O_RDONLY) for _, _, path in ways]
    ways.append(("unended", os.close, "unended/.buffered/0"))
    files.append(os.open(f"{mount}/{ways[-1][2]}", os.O_WRONLY | os.O_APPEND))
    os.write(files[-1], LINE.strip())
    os.kill(broker, signal.SIGSTOP)
    try:
        while not is_stopped(broker):
            os.sched_yield()
        os.write(buffered, LINE)
        with ThreadPoolExecutor(len(ways)) as pool:
            results = pool.map(outcome, [sync for _, sync, _ in ways], files)
            print(*(f"{name}={result}" for (name, _, _), result in zip(ways, results, strict=True)))
    finally:
        os.kill(broker, signal.SIGCONT)


if sys.argv[1] == "write":
    write(sys.argv[2], sys.argv[3])
else:
    sync_all(int(sys.argv[2]), sys.argv[3], sys.argv[4])
