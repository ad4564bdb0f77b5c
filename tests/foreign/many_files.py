# SPDX-License-Identifier: Apache-2.0
"""Keeps 1,000 files of a mount open: many_files.py PID PORT MOUNT NODE_MOUNT LIMIT_MIB.

Topics `big` and `packed` have records. Topic `wide` has 100 partitions. Prints the harness's check lines."""
import os
import resource
import select
import sys
import threading
from collections.abc import Callable

FILES = 1000
VIEWS = ["big/0", "big/.json/0", "big/.raw/0", "packed/0", "packed/.kv/0@7:9000"]
pid, port, mount, node, limit_mib = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3], sys.argv[4], int(sys.argv[5])
patience = float(os.environ.get("PATIENCE", "1"))
failures = 0


def check(words: str, holds: bool) -> None:
    global failures
    failures += not holds
    print(f"{'ok' if holds else 'not ok'} - {os.path.basename(mount)}: {words}", flush=True)


def connections() -> int:
    sockets = set()
    for name in os.listdir(f"/proc/{pid}/fd"):
        try:
            sockets.add(os.readlink(f"/proc/{pid}/fd/{name}"))
        except FileNotFoundError:
            pass
    with open(f"/proc/{pid}/net/tcp") as table:
        rows = [line.split() for line in table][1:]
    return sum(f"socket:[{row[9]}]" in sockets and int(row[2].split(":")[1], 16) == port for row in rows)


def check_cost(words: str) -> None:
    with open(f"/proc/{pid}/status") as status:
        peak = next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) // 1024
    count = connections()
    check(f"{words}: {peak} MiB at the most, {count} connections", peak <= limit_mib and 1 <= count <= 8)


def read_in_threads(files: list[int], size: int) -> Callable[[], list[bytes]]:
    results = [b""] * len(files)

    def one(index: int) -> None:
        results[index] = os.read(files[index], size)

    threads = [threading.Thread(target=one, args=(index,), daemon=True) for index in range(len(files))]
    for thread in threads:
        thread.start()

    def join() -> list[bytes]:
        for thread in threads:
            thread.join(30 * patience)
            if thread.is_alive():
                break
        return results

    return join


def append_to_all(line: bytes) -> None:
    for partition in range(100):
        with open(f"{node}/wide/{partition}", "ab") as file:
            file.write(b"%s %d\n" % (line, partition))


def rest_of(file: int) -> bytes:
    return b"".join(iter(lambda: os.read(file, 100000), b""))


def read_a_little() -> None:
    with open(f"{node}/big/0", "rb") as whole:
        text = whole.read()
    views = {name: os.open(f"{mount}/{name}", os.O_RDONLY) for name in VIEWS}
    view_heads = {name: os.read(file, 1234) for name, file in views.items()}
    files = [os.open(f"{mount}/big/0", os.O_RDONLY) for _ in range(FILES)]
    heads = read_in_threads(files, 1234)()
    check("1,000 files read their first bytes at once", heads == [text[:1234]] * FILES)
    check_cost("they stay open")
    # The first ones have had to give their batches back, in the middle of a record.
    for name, file in views.items():
        with open(f"{node}/{name}", "rb") as whole:
            check(f"{name} goes on where it was", view_heads[name] + rest_of(file) == whole.read())
    check("so does the last file", rest_of(files[-1]) == text[1234:])
    for file in [*files, *views.values()]:
        os.close(file)


def follow() -> None:
    files = [os.open(f"{mount}/wide/.follow/{index % 100}", os.O_RDONLY) for index in range(FILES)]
    join = read_in_threads(files, 100)
    append_to_all(b"first")
    check("1,000 followers get their record", join() == [b"first %d\n" % (index % 100) for index in range(FILES)])
    poller = select.poll()
    for file in files:
        poller.register(file, select.POLLIN)
    # A follower may be ready once for nothing: its next read finds out.
    for file in files:
        os.set_blocking(file, False)
    for file, _ in poller.poll(0):
        try:
            os.read(file, 100)
        except BlockingIOError:
            pass
    check("none is ready without a record", poller.poll(0) == [])
    append_to_all(b"second")
    lines: dict[int, bytes] = {}
    while len(lines) < FILES and (ready := poller.poll(30000 * patience)):
        for file, _ in ready:
            lines[file] = os.read(file, 100)
            poller.unregister(file)
    expected = [b"second %d\n" % (index % 100) for index in range(FILES)]
    check("poll(2) finds each ready", [lines.get(file) for file in files] == expected)
    check_cost("they follow")
    for file in files:
        os.close(file)


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
threading.stack_size(256 << 10)
read_a_little()
follow()
sys.exit(failures != 0)
