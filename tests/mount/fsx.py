# SPDX-License-Identifier: Apache-2.0
"""Exercises one append-only file at random, and compares it with a copy in memory after each step.

    fsx.py FILE [--format text|kv|bin] [--seconds N] [--seed N] [--steps N]

The steps follow from the seed alone, however fast they are made. A failure names the seed and the step.

The crate fsx does this for files that are overwritten and truncated, and has no mode for those that only grow."""
import argparse
import collections
import dataclasses
import hashlib
import mmap
import os
import random
import select
import struct
import sys
import tempfile
import time
import typing

OPEN_MAX = 6
WRITE_MAX = 100_000
WHOLE_MAX = 1 << 18  # Up to this size all of the file is read after each step.
PATIENCE_S = 30.0


class Text:
    """A record a line. A line without an end becomes a record at fsync and at the last close."""
    ends_begun: bytes | None = b"\n"

    def record(self, chance: random.Random) -> bytes:
        size = chance.choice((0, 1, 10, 100, 100, 5000))
        return chance.randbytes(chance.randint(0, size)).replace(b"\n", b"_") + b"\n"

    def whole(self, data: bytes) -> int:
        """How many bytes of `data` are whole records."""
        return data.rfind(b"\n") + 1


class KeyValue(Text):
    """A key, a tab and a value a line."""
    ends_begun = None

    def record(self, chance: random.Random) -> bytes:
        return b"key-%d\t%s\n" % (chance.randint(0, 99), chance.randbytes(chance.randint(0, 200)).hex().encode())


class Binary(Text):
    """The length of a value, four bytes, big-endian, and the value."""
    ends_begun = None

    def record(self, chance: random.Random) -> bytes:
        value = chance.randbytes(chance.randint(0, 300))
        return struct.pack(">I", len(value)) + value

    def whole(self, data: bytes) -> int:
        at = 0
        while at + 4 <= len(data):
            end = at + 4 + struct.unpack_from(">I", data, at)[0]
            if end > len(data):
                break
            at = end
        return at


FORMATS = {"text": Text(), "kv": KeyValue(), "bin": Binary()}


@dataclasses.dataclass
class Opened:
    """An open file; copied descriptors share it."""
    flags: int
    descriptors: list[int]
    begun: bytes = b""  # Of a record; written, and not in the file yet.
    rest: bytes = b""  # Of the same record; not written yet.
    position: int = 0

    @property
    def reads(self) -> bool:
        return self.flags & os.O_ACCMODE != os.O_WRONLY

    @property
    def writes(self) -> bool:
        return self.flags & os.O_ACCMODE != os.O_RDONLY


class Wrong(Exception):
    """The file is not what it should be."""


def compare(what: str, got: bytes, expected: bytes | bytearray) -> None:
    if got == expected:
        return
    at = next((i for i, (a, b) in enumerate(zip(got, expected)) if a != b), min(len(got), len(expected)))
    raise Wrong(f"{what}: {len(got)} bytes, {len(expected)} expected; the first difference is at {at}: "
                f"{got[at:at + 20]!r}, expected {bytes(expected[at:at + 20])!r}")


class Exerciser:
    def __init__(self, path: str, kind: Text, seed: int) -> None:
        self.path = path
        self.kind = kind
        self.chance = random.Random(seed)
        self.expected = bytearray()
        self.opened: list[Opened] = []
        self.doing = collections.deque[str](maxlen=10)
        self.counts = collections.Counter[str]()
        self.scratch = tempfile.TemporaryFile()
        self.steps: dict[str, tuple[int, typing.Callable[[], None]]] = {
            "open": (6, self.open), "close": (5, self.close), "copy": (2, self.copy), "append": (20, self.append),
            "read": (10, self.read), "read on": (10, self.read_on), "map": (6, self.map), "send": (4, self.send),
            "sync": (4, self.sync), "end": (4, self.end)}

    def say(self, text: str) -> None:
        self.doing.append(text)

    def some(self, can: typing.Callable[[Opened], bool]) -> tuple[Opened, int] | None:
        """One of the open files, and one of its descriptors."""
        able = [file for file in self.opened if can(file)]
        if not able:
            return None
        file = self.chance.choice(able)
        return file, self.chance.choice(file.descriptors)

    def range(self) -> tuple[int, int]:
        """A place in the file, now and then behind its end, and a size."""
        return (self.chance.randint(0, len(self.expected) + 10),
                self.chance.choice((0, 1, 100, 4096, 70_000, 1_500_000)))

    def take(self, file: Opened, data: bytes) -> None:
        """`data` has been written."""
        file.begun += data
        whole = self.kind.whole(file.begun)
        self.expected += file.begun[:whole]
        file.begun = file.begun[whole:]

    def write_all(self, file: Opened, descriptor: int, data: bytes) -> None:
        view = memoryview(data)
        while view:
            how = self.chance.choice(("write", "pwrite", "writev"))
            self.say(f"{how} of {len(view)} bytes to {descriptor}")
            if how == "write":
                written = os.write(descriptor, view)
            elif how == "pwrite":
                written = os.pwrite(descriptor, view, self.chance.randint(0, len(self.expected) + 10))
            else:
                cuts = sorted(self.chance.randint(0, len(view)) for _ in range(3))
                written = os.writev(descriptor, [view[a:b] for a, b in zip([0, *cuts], [*cuts, len(view)])])
            self.take(file, bytes(view[:written]))
            view = view[written:]

    def finish_record(self, file: Opened) -> None:
        """Where a record cut short is refused, the rest is written first."""
        if self.kind.ends_begun is None and file.rest:
            rest, file.rest = file.rest, b""
            self.write_all(file, file.descriptors[0], rest)

    def end_begun(self, file: Opened) -> None:
        """The line begun has become a record."""
        if file.begun:
            self.expected += file.begun + (self.kind.ends_begun or b"")
        file.begun = file.rest = b""

    def open(self) -> None:
        if len(self.opened) >= OPEN_MAX:
            return
        flags = self.chance.choice((os.O_RDONLY, os.O_WRONLY | os.O_APPEND, os.O_RDWR | os.O_APPEND))
        descriptor = os.open(self.path, flags)
        self.say(f"open {descriptor} with flags {flags:#o}")
        self.opened.append(Opened(flags, [descriptor]))

    def copy(self) -> None:
        if found := self.some(lambda file: len(file.descriptors) < 3):
            file, descriptor = found
            file.descriptors.append(os.dup(descriptor))
            self.say(f"copy {descriptor} to {file.descriptors[-1]}")

    def close(self) -> None:
        if found := self.some(lambda _: True):
            file, descriptor = found
            if len(file.descriptors) == 1:
                self.finish_record(file)
            self.say(f"close {descriptor}")
            file.descriptors.remove(descriptor)
            os.close(descriptor)
            if file.descriptors:
                return
            self.opened.remove(file)
            self.end_begun(file)
            self.wait_for_size()

    def wait_for_size(self) -> None:
        """The kernel tells of a last close a little later."""
        deadline = time.monotonic() + PATIENCE_S
        while os.stat(self.path).st_size < len(self.expected) and time.monotonic() < deadline:
            time.sleep(0.001)

    def append(self) -> None:
        if found := self.some(lambda file: file.writes):
            file, descriptor = found
            data, file.rest = file.rest, b""
            wanted = self.chance.choice((10, 1000, WRITE_MAX))
            while len(data) < wanted and self.chance.random() < 0.98:
                data += self.kind.record(self.chance)
            if data and self.chance.random() < 0.4:
                cut = self.chance.randint(max(0, len(data) - 50), len(data))
                data, file.rest = data[:cut], data[cut:]
            self.write_all(file, descriptor, data)

    def read(self) -> None:
        if found := self.some(lambda file: file.reads):
            _, descriptor = found
            at, size = self.range()
            self.say(f"read {size} bytes at {at} from {descriptor}")
            compare("pread", os.pread(descriptor, size, at), self.expected[at:at + size])

    def read_on(self) -> None:
        """From where the file's last read ended, or from elsewhere. An append moves that place."""
        if found := self.some(lambda file: file.reads and not file.writes):
            file, descriptor = found
            at, size = self.range()
            if self.chance.random() < 0.2:
                file.position = os.lseek(descriptor, at, os.SEEK_SET)
            self.say(f"read {size} bytes on from {file.position} from {descriptor}")
            parts = [bytearray(size // 3), bytearray(size - size // 3)]
            count = os.readv(descriptor, parts)
            compare("readv", b"".join(parts)[:count], self.expected[file.position:file.position + size])
            file.position += count

    def map(self) -> None:
        if (found := self.some(lambda file: file.reads)) and self.expected:
            _, descriptor = found
            page = self.chance.randint(0, (len(self.expected) - 1) // mmap.PAGESIZE) * mmap.PAGESIZE
            size = min(len(self.expected) - page, self.chance.choice((1, 4096, 70_000)))
            self.say(f"map {size} bytes at {page} of {descriptor}")
            with mmap.mmap(descriptor, size, mmap.MAP_PRIVATE, mmap.PROT_READ, offset=page) as mapped:
                compare("mmap", mapped[:], self.expected[page:page + size])

    def send(self) -> None:
        if found := self.some(lambda file: file.reads):
            _, descriptor = found
            at, size = self.range()
            self.say(f"sendfile of {size} bytes at {at} from {descriptor}")
            os.fstat(descriptor)  # As a web server does: sendfile(2) ends at the size that the kernel was told.
            self.scratch.seek(0)
            sent = 0
            while sent < size and (count := os.sendfile(self.scratch.fileno(), descriptor, at + sent, size - sent)):
                sent += count
            compare("sendfile", os.pread(self.scratch.fileno(), sent, 0), self.expected[at:at + size])

    def sync(self) -> None:
        if found := self.some(lambda _: True):
            file, descriptor = found
            self.finish_record(file)
            self.say(f"fsync {descriptor}")
            self.chance.choice((os.fsync, os.fdatasync))(descriptor)
            self.end_begun(file)

    def end(self) -> None:
        if found := self.some(lambda file: file.reads and not file.writes):
            file, descriptor = found
            self.say(f"lseek to the end of {descriptor}")
            file.position = os.lseek(descriptor, 0, os.SEEK_END)
            if file.position != len(self.expected):
                raise Wrong(f"lseek says {file.position} bytes, {len(self.expected)} expected")

    def check(self, all_of_it: bool) -> None:
        size = os.stat(self.path).st_size
        if size != len(self.expected):
            raise Wrong(f"stat says {size} bytes, {len(self.expected)} expected")
        start = 0 if all_of_it or size < WHOLE_MAX else size - WHOLE_MAX // 2
        with open(self.path, "rb", buffering=0) as file:
            file.seek(start)
            compare(f"the file from {start} on", file.read(), self.expected[start:])

    def run(self, seconds: float, steps: int | None) -> int:
        deadline = time.monotonic() + seconds
        names, weights = list(self.steps), [weight for weight, _ in self.steps.values()]
        done = 0
        try:
            while done < steps if steps is not None else time.monotonic() < deadline:
                name = self.chance.choices(names, weights)[0]
                done += 1
                self.steps[name][1]()
                self.counts[name] += 1
                self.check(all_of_it=done % 100 == 0)
            while self.opened:
                self.close()
            self.check(all_of_it=True)
        except (Wrong, OSError) as error:
            raise Wrong(f"step {done}: {error}; the last calls: {'; '.join(self.doing)}") from error
        return done


class Reader:
    """Another process that reads the file from its beginning, in pieces of any size, while it grows."""

    def __init__(self, path: str, seed: int) -> None:
        told, self.tell = os.pipe()
        self.answer, answers = os.pipe()
        self.pid = os.fork()
        if self.pid == 0:
            os.close(self.tell)
            self.follow(path, random.Random(seed), told, answers)
            os._exit(0)
        os.close(told)
        os.close(answers)

    @staticmethod
    def follow(path: str, chance: random.Random, told: int, answers: int) -> None:
        digest = hashlib.sha256()
        size, is_last = 0, False
        with open(path, "rb", buffering=0) as file:
            while True:
                data = file.read(chance.choice((1, 50, 4096, 200_000)))
                digest.update(data)
                size += len(data)
                if not data and is_last:
                    break
                if not data:  # When the pipe is closed nothing more is written: what there is by then is the rest.
                    is_last = bool(select.select([told], [], [], 0.001)[0])
        os.write(answers, b"%d bytes, %s" % (size, digest.hexdigest().encode()))

    def result(self) -> str:
        os.close(self.tell)
        with open(self.answer, "rb") as answer:
            said = answer.read().decode()
        os.waitpid(self.pid, 0)
        return said


def main() -> int:
    parser = argparse.ArgumentParser(description="Exercises an append-only file at random.")
    parser.add_argument("file")
    parser.add_argument("--format", choices=FORMATS, default="text")
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--steps", type=int, help="this many, however long they take")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    with open("/proc/self/comm", "w") as name:
        name.write("nginx")  # For other programs sendfile(2) fails.
    exerciser = Exerciser(options.file, FORMATS[options.format], options.seed)
    reader = Reader(options.file, options.seed)
    wrong = None
    try:
        steps = exerciser.run(options.seconds, options.steps)
        print(f"# seed {options.seed}: {steps} steps, {len(exerciser.expected)} bytes; {dict(exerciser.counts)}")
    except Wrong as error:
        wrong = str(error)
    read = reader.result()
    expected = f"{len(exerciser.expected)} bytes, {hashlib.sha256(exerciser.expected).hexdigest()}"
    if wrong is None and read != expected:
        wrong = f"another process read {read}; expected {expected}"
    if wrong is not None:
        print(f"# seed {options.seed}: {wrong}")
    return 0 if wrong is None else 1


if __name__ == "__main__":
    sys.exit(main())
