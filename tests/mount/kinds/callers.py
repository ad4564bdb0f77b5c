# SPDX-License-Identifier: Apache-2.0
"""Processes that use the mount. Their system calls go through libc, which does not retry after EINTR."""

import ctypes
import errno
import itertools
import os
import select
import signal
import struct
import sys
import traceback
from collections.abc import Callable
from multiprocessing import Pipe
from multiprocessing.connection import Connection
from typing import Any

from .node import NEAR, Node
from .samples import Sample, Steps, expand

libc = ctypes.CDLL(None, use_errno=True)
PR_SET_PDEATHSIG, PR_SET_DUMPABLE = 1, 4
HARMLESS_SIGNALS = (signal.SIGALRM, signal.SIGCHLD)
FLAGS = {
    "read": os.O_RDONLY, "nonblocking": os.O_RDONLY | os.O_NONBLOCK, "both": os.O_RDWR,
    "append": os.O_WRONLY | os.O_APPEND, "replace": os.O_WRONLY | os.O_CREAT | os.O_TRUNC,
}
FILL_RECORDS = 20000


def checked(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), errno.errorcode[ctypes.get_errno()])
    return result


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def batch_of(value: bytes, offset: int) -> bytes:
    """A record batch with one short record that has no key."""
    record = bytes([0, 0, 0, 1, 2 * len(value)]) + value + b"\0"
    now_ms = int(os.stat("/proc/self").st_mtime * 1000)
    body = struct.pack(">hiqqqhii", 0, 0, now_ms, now_ms, -1, -1, -1, 1) + bytes([2 * len(record)]) + record
    return struct.pack(">qiibI", offset, len(body) + 9, 0, 2, crc32c(body)) + body


class Script:
    """Runs the steps of a sample. The step `NAME ARGUMENT` is the method `do_NAME`."""

    def __init__(self, node: Node, sample: Sample, place: str) -> None:
        self.mount, self.place = node.mount.encode(), place
        self.path = self.full(expand(sample.path, place).encode())
        self.file = -1
        self.claims = -1
        self.claimed = b""  # The id of the last claim: `$I` in a step.
        self.number = 0
        self.read_size = 4096
        self.got = b""

    def run(self, steps: Steps, number: int = 0) -> None:
        self.number = number
        for step in steps:
            name, _, argument = expand(step, self.place, number).partition(" ")
            try:
                getattr(self, f"do_{name}")(argument.encode().replace(b"$I", self.claimed))
            except OSError as error:
                raise OSError(error.errno, f"{name}: {errno.errorcode[error.errno or errno.EIO]}") from None

    def full(self, path: bytes) -> bytes:
        return self.mount + b"/" + path

    def do_open(self, mode: bytes) -> None:
        directory, name = os.path.split(self.path)
        path = os.path.join(directory, os.listdir(directory)[0]) if name == b"*" else self.path
        self.file = checked(libc.open(path, FLAGS[mode.decode()], 0o666))

    def do_close(self, _: bytes) -> None:
        file, self.file = self.file, -1
        checked(libc.close(file))

    def do_write(self, data: bytes) -> None:
        if checked(libc.write(self.file, data, len(data))) != len(data):
            raise OSError(errno.ERANGE, "a short write")

    def do_bin(self, value: bytes) -> None:
        self.do_write(struct.pack(">i", len(value)) + value)

    def do_batch(self, value: bytes) -> None:
        self.do_write(batch_of(value, self.number - 1))

    def do_fsync(self, _: bytes) -> None:
        checked(libc.fsync(self.file))

    def do_truncate(self, _: bytes) -> None:
        checked(libc.ftruncate(self.file, ctypes.c_long(0)))

    def do_set_key(self, key: bytes) -> None:
        checked(libc.fsetxattr(self.file, b"user.kafka.key", key, len(key), 0))

    def do_read(self, _: bytes) -> None:
        buffer = ctypes.create_string_buffer(self.read_size)
        count = libc.read(self.file, buffer, self.read_size)
        if count >= 0 or ctypes.get_errno() != errno.EAGAIN or os.get_blocking(self.file):
            self.got += buffer.raw[:checked(count)]

    def do_line(self, _: bytes) -> None:
        self.got = b""
        while not self.got.endswith(b"\n"):
            self.do_read(b"")

    def do_poll(self, _: bytes) -> None:
        waiter = select.poll()
        waiter.register(self.file, select.POLLIN)
        waiter.poll()

    # ---- steps that name their own path ----

    def do_join(self, path: bytes) -> None:
        self.claims = checked(libc.open(self.full(path), os.O_RDONLY))

    def do_claim(self, _: bytes) -> None:
        file, self.file = self.file, self.claims
        try:
            self.do_line(b"")
        finally:
            self.file = file
        self.claimed = self.got.partition(b"\t")[0]

    def do_put(self, argument: bytes) -> None:
        path, _, data = argument.partition(b" ")
        self.file = checked(libc.open(self.full(path), os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o666))
        self.do_write(data)
        self.do_close(b"")

    def do_type(self, argument: bytes) -> None:
        """Gives a group its type. A queue gets no retry delay, so the record of a killed reader comes again at once."""
        group, _, name = argument.partition(b" ")
        delay = group + b"/.config/topicfs.share.retry.delay.ms"
        if name == b"share" and os.path.exists(self.full(delay)):
            self.do_put(delay + b" 0\n")
            self.do_put(group + b"/.config/errors.deadletterqueue.topic.name \n")
        self.do_put(group + b"/.type " + name + b"\n")

    def do_fill(self, path: bytes) -> None:
        self.do_put(path + b" " + b"x\n" * FILL_RECORDS)

    def do_create(self, path: bytes) -> None:
        os.close(checked(libc.open(self.full(path), os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o666)))

    def do_mkdir(self, path: bytes) -> None:
        checked(libc.mkdir(self.full(path), 0o777))

    def do_rmdir(self, path: bytes) -> None:
        checked(libc.rmdir(self.full(path)))

    def do_unlink(self, path: bytes) -> None:
        checked(libc.unlink(self.full(path)))

    def do_restore(self, topic: bytes) -> None:
        (deleted,) = (name for name in os.listdir(self.full(b".trash")) if name.startswith(topic + b"@"))
        checked(libc.rename(self.full(b".trash/" + deleted), self.full(topic)))

    def do_fail(self, name: bytes) -> None:
        """Adds a line with the name to .errors."""
        if libc.mkdir(self.full(name), 0o777) == 0 or ctypes.get_errno() != errno.EINVAL:
            checked(-1)


class Caller:
    """A process of the user `uid` that runs `body`, with a pipe to the test."""

    def __init__(self, uid: int, body: Callable[[Connection], None]) -> None:
        self.link, other_end = Pipe()
        self.has_ended = False
        self.pid = os.fork()
        if self.pid != 0:
            other_end.close()
            started.append(self)
            return
        try:
            os.setgroups([])
            os.setgid(uid)
            os.setuid(uid)
            libc.prctl(PR_SET_DUMPABLE, 1)  # As after execve(2): its /proc belongs to the user.
            libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            for number in HARMLESS_SIGNALS:
                signal.signal(number, lambda *_: None)
            body(other_end)
        except BaseException:
            traceback.print_exc()
            sys.stderr.flush()
        os._exit(0)

    def messages(self) -> list[Any]:
        found = []
        try:
            while self.link.poll():
                found.append(self.link.recv())
        except (EOFError, ConnectionResetError):
            pass
        return found

    def is_asleep(self) -> bool:
        with open(f"/proc/{self.pid}/status") as status:
            return "\nState:\tR" not in status.read()

    def signal(self, number: int) -> None:
        if not self.has_ended:
            os.kill(self.pid, number)

    def reap(self) -> bool:
        self.has_ended = self.has_ended or os.waitpid(self.pid, os.WNOHANG)[0] != 0
        return self.has_ended


started: list[Caller] = []
place_numbers = itertools.count(1)


def make_places(node: Node, samples: list[Sample], leader: int = NEAR) -> list[str]:
    places = [f"place{next(place_numbers):03}" for _ in samples]
    if places:
        node.create_topics(places, leader)
    for sample, place in zip(samples, places):
        Script(node, sample, place).run(sample.prepare)
    return places
