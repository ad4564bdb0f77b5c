# SPDX-License-Identifier: Apache-2.0
"""The readers of reader_places.sh: reader_places.py MOUNT... The first two mounts have the replicas.

They read as real programs do, but stop at chosen bytes. Each way of reading has its own partition, because another
reader's stat(2) may hide a fault."""
import errno
import os
import re
import select
import subprocess
import sys
import time
from pathlib import Path
from typing import Callable

LINE = re.compile(rb'(?:k\d+\t|\{"topic":[^{}]*"payload":")?<(\d+):(x*)>(?:"\})?')
WHOLE = ['0', '.kv/0', '.json/0', '.decoded/0']
FIXED = ['0@start', '.json/0@5']
SLIDING = ['0@-10', '0@end', '0@-1h', '.json/0@-10', '.kv/0@end']
FOLLOWED = ['.follow/0@start', '.follow/.json/0@start']
ROUND = 200
DEADLINE_S = 20 * int(os.environ.get('PATIENCE', '1'))


def padding(number: int) -> str:
    return 'x' * (number * 37 % 400)


def numbers_in(text: bytes) -> list[int]:
    numbers: list[int] = []
    for line in text.splitlines():
        match = LINE.fullmatch(line)
        assert match and match[2].decode() == padding(int(match[1])), f'a torn line after {numbers[-1:]}: {line[:60]!r}'
        numbers.append(int(match[1]))
    return numbers


def wait_until(condition: Callable[[], bool], words: str) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while not condition():
        assert time.monotonic() < deadline, words
        select.select([], [], [], 0.02)


class Reader:
    """Reads straight on, and has caught up whenever records are removed."""
    files = WHOLE + FIXED + SLIDING + FOLLOWED

    def __init__(self, path: Path) -> None:
        self.path, self.text = path, b''
        self.file = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
        selector = path.name.partition('@')[2]
        self.first = {'5': 5, '-10': ROUND - 10, 'end': ROUND}.get(selector, 0)

    def take(self, size: int) -> bytes:
        try:
            return os.read(self.file, size)
        except BlockingIOError:
            return b''

    def step(self) -> bytes:
        return self.take(1 << 20)

    def has(self, number: int) -> bool:
        while got := self.step():
            self.text += got
        return f'<{number}:{padding(number)}>'.encode() in self.text[-1000:]

    def before_removal(self, last: int) -> None:
        wait_until(lambda: self.has(last), f'record {last} does not come')

    def judge(self, left: list[int]) -> None:
        wait_until(lambda: self.has(left[-1]), 'the last record does not come')
        numbers = numbers_in(self.text)
        assert numbers == sorted(set(numbers)) and numbers[0] >= self.first, 'records came again'
        assert {number for number in left if number >= self.first} <= set(numbers), 'records were skipped'


class Stalled(Reader):
    """Stops in the middle of a record, with a block read ahead."""

    def before_removal(self, last: int) -> None:
        for _ in range(3):
            self.text += self.take(333)


class Interrupted(Stalled):
    """Asks for each block twice, as after a signal that came while the node was copying it."""
    files = FOLLOWED

    def step(self) -> bytes:
        if self.text.endswith(b'\n'):
            os.lseek(self.file, -len(super().step()), os.SEEK_CUR)
        return super().step()


class Shell(Reader):
    """Reads a block, and goes back to the end of its first line."""

    def before_removal(self, last: int) -> None:
        for _ in range(3):
            line, newline, rest = self.take(4096).partition(b'\n')
            os.lseek(self.file, -len(rest), os.SEEK_CUR)
            self.text += line + newline


class Tail(Reader):
    """Reads as far as the size says, and compares the name with its open file."""
    files = WHOLE + FIXED + SLIDING

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        self.status = os.fstat(self.file)

    def step(self) -> bytes:
        for status in os.stat(self.path), os.fstat(self.file):
            assert status.st_ino == self.status.st_ino, 'the file seems replaced'
            assert status.st_size >= self.status.st_size, 'the file seems truncated'
            self.status = status
        with open(self.path, 'rb') as again:
            assert os.fstat(again.fileno()).st_ino == status.st_ino, 'a second open finds another file'
        return self.take(status.st_size - os.lseek(self.file, 0, os.SEEK_CUR))


class BusyboxTail(Tail):
    """Reads past the size that it was told, and takes a size below its position for a truncation."""

    def step(self) -> bytes:
        assert os.fstat(self.file).st_size >= os.lseek(self.file, 0, os.SEEK_CUR), 'the file seems truncated'
        return self.take(1 << 20)


class IdleTail(Tail):
    """Seeks the end, and reads nothing until the last moment."""

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        os.lseek(self.file, 0, os.SEEK_END)
        self.first = ROUND

    def before_removal(self, last: int) -> None:
        pass


class Backward(Reader):
    """Walks from the end to the start, as tac does."""
    files = WHOLE + FIXED
    BLOCK = 8192

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        size = os.lseek(self.file, 0, os.SEEK_END)
        self.position = (size - 1) // self.BLOCK * self.BLOCK
        self.text = os.pread(self.file, size - self.position, self.position)

    def before_removal(self, last: int) -> None:
        pass

    def judge(self, left: list[int]) -> None:
        try:
            for position in range(self.position - self.BLOCK, -1, -self.BLOCK):
                self.text = os.pread(self.file, self.BLOCK, position) + self.text
        except OSError as error:
            assert error.errno == errno.ESTALE, error
        else:
            assert numbers_in(self.text) == list(range(self.first, ROUND)), 'it got other records'


class LastLines(Backward):
    """Walks back, and then stalls on its way forward, as `tail -n` does behind a full pipe."""

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        for position in range(self.position - self.BLOCK, 0, -self.BLOCK):
            os.lseek(self.file, position, os.SEEK_SET)
            self.text = self.take(self.BLOCK).partition(b'\n')[2]
        self.text += self.take(100)
        self.first = numbers_in(self.text.partition(b'\n')[0])[0]

    def judge(self, left: list[int]) -> None:
        Reader.judge(self, left)


class HalfUsed(Backward):
    """Goes back into the middle of its last read, as a program does whose sendfile(2) has failed."""

    def __init__(self, path: Path) -> None:
        Reader.__init__(self, path)
        self.text = self.take(1 << 20)

    def judge(self, left: list[int]) -> None:
        try:
            assert os.pread(self.file, 1000, 1000) == self.text[1000:2000], 'it got other bytes'
        except OSError as error:
            assert error.errno == errno.ESTALE, error


class Bystander(Reader):
    """Keeps the file open, while other processes look at its number as a log shipper does."""
    files = WHOLE + FIXED + ['.all', '.json/all']

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        self.seen: list[bytes] = []

    def before_removal(self, last: int) -> None:
        self.seen.append(subprocess.check_output(['sh', '-c', 'exec stat -c %i - < "$0"', self.path]))
        assert len(set(self.seen)) == len(self.seen), 'the positions have moved under the same number'

    def judge(self, left: list[int]) -> None:
        self.before_removal(left[-1])


WAYS = [Reader, Stalled, Interrupted, Shell, Tail, BusyboxTail, IdleTail, Backward, LastLines, HalfUsed, Bystander]


class Topic:
    def __init__(self, mounts: list[Path], name: str) -> None:
        self.path, self.copies, self.written = mounts[0] / name, [mount / name for mount in mounts[:2]], 0
        self.compacts = name == 'compacted'
        self.set('segment.ms', 1)
        self.set('min.cleanable.dirty.ratio', 0)
        self.append(ROUND)
        self.readers = [way(mount / name / re.sub(r'\b0', str(index), file, count=1))
                        for index, way in enumerate(WAYS) for file in way.files for mount in mounts
                        if (mount / name / file).parent.exists()]  # Without a registry there is no `.decoded`.

    def set(self, key: str, value: object) -> None:
        (self.path / '.config' / key).write_text(f'{value}\n')

    def append(self, count: int) -> None:
        """Every seventh record has a key of its own, and outlasts a compaction."""
        numbers = range(self.written, self.written + count)
        lines = ''.join(f'k{n if n % 7 == 6 else 0}\t<{n}:{padding(n)}>\n' for n in numbers)
        for index in range(len(WAYS)):
            with open(self.path / f'.kv/{index}', 'a') as file:
                file.write(lines)
        self.written += count

    def left(self, copy: Path, index: int) -> list[int]:
        """Reads through a selector, which no reader shares."""
        return numbers_in((copy / f'{index}@0').read_bytes())

    def remove(self) -> None:
        before = self.written - 50
        if self.compacts:
            self.append(1)
            self.set('cleanup.policy', 'compact')
        else:
            (self.path / '.ctl').write_text(f'delete-before {" ".join(f"{i}:{before}" for i in range(len(WAYS)))}\n')
        gone = {n for n in range(before) if n % 7 != 6}
        wait_until(lambda: all(gone.isdisjoint(self.left(copy, i)) for copy in self.copies for i in range(len(WAYS))),
                   'the records are not removed')
        self.set('cleanup.policy', 'delete')

    def each_reader(self, words: str, action: Callable[[Reader], None]) -> None:
        global DEADLINE_S
        count = len(self.readers)
        for reader in list(self.readers):
            try:
                action(reader)
            except (AssertionError, OSError) as error:
                print(f'fail {words}: {type(reader).__name__} of {reader.path}: {error}')
                self.readers.remove(reader)
                DEADLINE_S = 2  # Hundreds of readers may have the same fault.
        if len(self.readers) == count:
            print(f'pass {self.path.name}: {count} readers {words}')

    def read_and_remove(self) -> None:
        self.append(ROUND)
        self.each_reader('go on', lambda reader: reader.before_removal(self.written - 1))
        self.remove()

    def judge(self) -> None:
        self.append(ROUND)
        left = {way: self.left(self.path, index) for index, way in enumerate(WAYS)}
        self.each_reader('are exact', lambda reader: reader.judge(left[type(reader)]))


def check_size_behind_reader(mounts: list[Path]) -> None:
    """A node without a replica reads a record that came after the leader last told its end."""
    for mount in mounts:
        reader = BusyboxTail(mount / 'deleted/0@end')
        with open(mounts[0] / 'deleted/0', 'a') as file:
            file.write('<0:>\n')
        wait_until(lambda: reader.has(0), 'the record does not come')
    print('pass the size is never below a reader')


def main() -> None:
    mounts = [Path(path) for path in sys.argv[1:]]
    topics = [Topic(mounts, name) for name in ('deleted', 'compacted')]
    for signals in ['USR2', 'KILL'], ['USR2']:
        for topic in topics:
            topic.read_and_remove()
        for signal in signals:
            input(f'restart {signal}\n')
    for topic in topics:
        topic.judge()
        topic.readers = [reader for reader in topic.readers if not isinstance(reader, (Backward, Bystander))]
        topic.judge()  # Some readers have passed removed records by now.
    check_size_behind_reader(mounts)
    print('end')


if __name__ == '__main__':
    main()
