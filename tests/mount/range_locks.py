# SPDX-License-Identifier: Apache-2.0
"""The locks of fcntl(2) on a file of the mount, beside those on a local file.

range_locks.py compare FILE LOCAL_FILE SEED   prints the first drawn call whose result differs
range_locks.py waits FILE                     prints what is wrong with calls that wait
range_locks.py limit FILE                     prints how many ranges were locked, and the error
"""
import errno
import fcntl
import multiprocessing.connection
import os
import random
import signal
import struct
import sys
import time
from pathlib import Path

FLOCK = "hhqqi4x"
OWNERS, SLOTS, BYTES, STEPS = 3, 2, 12, 1500
TYPES = (fcntl.F_RDLCK, fcntl.F_WRLCK, fcntl.F_UNLCK)


def lock(file: int, command: int, kind: int, start: int, length: int) -> object:
    """The errno's name, or the type of lock in the answer."""
    try:
        answer = fcntl.fcntl(file, command, struct.pack(FLOCK, kind, os.SEEK_SET, start, length, 0))
    except OSError as error:
        return errno.errorcode[error.errno]
    return struct.unpack(FLOCK, answer)[0]


def serve(path: str, pipe: multiprocessing.connection.Connection) -> None:
    files = [os.open(path, os.O_RDWR | os.O_APPEND) for _ in range(SLOTS)]
    signal.signal(signal.SIGUSR1, lambda *_: sys.exit(3))
    pipe.send(None)
    while True:
        slot, *arguments = pipe.recv()
        if not arguments:
            os.close(files[slot])
            files[slot] = os.open(path, os.O_RDWR | os.O_APPEND)
        pipe.send(lock(files[slot], *arguments) if arguments else None)


class Owner:
    """A process with two open files."""

    def __init__(self, path: str) -> None:
        self.pipe, other = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(target=serve, args=(path, other), daemon=True)
        self.process.start()
        self.pipe.recv()

    def call(self, *step: int) -> object:
        self.pipe.send(step)
        return self.pipe.recv()

    def wait_for_lock(self, start: int) -> None:
        self.pipe.send((0, fcntl.F_SETLKW, fcntl.F_WRLCK, start, 1))
        deadline = time.monotonic() + 30
        while Path(f"/proc/{self.process.pid}/wchan").read_text() != "request_wait_answer":
            assert time.monotonic() < deadline and not self.pipe.poll(0.01), "the call does not wait"


def compare(path: str, local_path: str, seed: str) -> None:
    draw = random.Random(seed)
    pairs = [(Owner(path), Owner(local_path)) for _ in range(OWNERS)]
    for number in range(STEPS):
        command = draw.choices((fcntl.F_SETLK, fcntl.F_OFD_SETLK, fcntl.F_GETLK, None), (6, 2, 4, 1))[0]
        step: tuple[int, ...] = (draw.randrange(SLOTS),)
        if command is not None:
            step += (command, draw.choice(TYPES[:2] if command == fcntl.F_GETLK else TYPES), draw.randrange(BYTES), draw.randrange(5))
        results = [owner.call(*step) for owner in draw.choice(pairs)]
        if command == fcntl.F_GETLK:  # It may name any of the locks in the way.
            results = [result == fcntl.F_UNLCK for result in results]
        if results[0] != results[1]:
            sys.exit(f"call {number}, {step}: {results[0]}, but {results[1]} on a local file")


def waits(path: str) -> None:
    first, second, third = Owner(path), Owner(path), Owner(path)
    for start, owner in enumerate((first, second)):
        assert owner.call(0, fcntl.F_SETLK, fcntl.F_WRLCK, start, 1) == fcntl.F_WRLCK
    asked = struct.pack(FLOCK, fcntl.F_RDLCK, os.SEEK_SET, 1, 0, 0)
    found = struct.unpack(FLOCK, fcntl.fcntl(os.open(path, os.O_RDONLY), fcntl.F_GETLK, asked))
    assert found == (fcntl.F_WRLCK, os.SEEK_SET, 1, 1, second.process.pid), found

    first.wait_for_lock(1)
    second.pipe.send((0, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 1))
    # The node may take the two requests in either order.
    (answered,) = multiprocessing.connection.wait([first.pipe, second.pipe], 30)
    loser, winner = (first, second) if answered is first.pipe else (second, first)
    assert loser.pipe.recv() == errno.errorcode[errno.EDEADLK]
    loser.process.kill()
    assert winner.pipe.recv() == fcntl.F_WRLCK, "the death of its holder ends a lock"

    third.wait_for_lock(0)
    assert third.process.pid is not None
    os.kill(third.process.pid, signal.SIGUSR1)
    third.process.join(30)
    assert third.process.exitcode == 3, "a signal ends the wait"


def limit(path: str) -> None:
    file = os.open(path, os.O_WRONLY | os.O_APPEND)
    for count in range(10000):
        if (result := lock(file, fcntl.F_SETLK, fcntl.F_WRLCK, 2 * count, 1)) != fcntl.F_WRLCK:
            break
    assert lock(file, fcntl.F_SETLK, fcntl.F_UNLCK, 0, 1) == fcntl.F_UNLCK
    assert lock(file, fcntl.F_SETLK, fcntl.F_WRLCK, 0, 1) == fcntl.F_WRLCK
    print(count, result)


if sys.argv[1] == "compare":
    compare(*sys.argv[2:])
else:
    {"waits": waits, "limit": limit}[sys.argv[1]](sys.argv[2])
