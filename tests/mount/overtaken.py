# SPDX-License-Identifier: Apache-2.0
"""Several readers of one file while retention or compaction removes records: overtaken.py TOPIC VIEW HOW SEED [COMMAND].

Each reader gets whole lines, once and in order, and every record that is left. It may step back as a shell's
`read` does, or look at the end as `tail` does. COMMAND runs before each round."""
import ctypes
import os
import random
import re
import select
import subprocess
import sys
import time
from pathlib import Path

LINE = {
    '.': rb'<(\d+):x*>',
    '.kv': rb'k\d+\t<(\d+):x*>',
    '.json': rb'\{"topic":[^{}]*"payload":"<(\d+):x*>"\}',
}


class Topic:
    def __init__(self, path: Path, view: str, compacts: bool, chance: random.Random) -> None:
        self.path, self.view, self.compacts, self.chance = path, view, compacts, chance
        self.written = 0
        self.set('segment.ms', '1')
        self.set('min.cleanable.dirty.ratio', '0')

    def set(self, key: str, value: str) -> None:
        (self.path / '.config' / key).write_text(value + '\n')

    def append(self, count: int) -> None:
        numbers = range(self.written, self.written + count)
        with open(self.path / '.kv/0', 'a') as file:
            file.write(''.join(f'k{n % 50}\t<{n}:{"x" * self.chance.randrange(3000)}>\n' for n in numbers))
        self.written += count

    def left(self) -> list[int]:
        return [int(number) for number in re.findall(LINE['.'], (self.path / '0').read_bytes())]

    def trim(self) -> None:
        """Removes the oldest record, and more."""
        oldest = self.left()[0]
        size = len((self.path / '0').read_bytes())  # stat(2) tells a reader the size of its open file.
        key, value = ('cleanup.policy', 'compact') if self.compacts else \
            ('retention.bytes', f'{self.chance.choice([1, size // 3, size * 2 // 3])}B')
        self.set(key, value)
        deadline = time.monotonic() + 60
        while self.left()[0] == oldest:
            assert time.monotonic() < deadline, 'no record was removed'
            self.append(1)
        self.set(key, 'default')

    def number(self, line: bytes) -> int:
        match = re.fullmatch(LINE[self.view], line)
        assert match, f'a torn line: {line[:60]!r}'
        return int(match[1])


class Reader:
    def __init__(self, topic: Topic) -> None:
        self.topic = topic
        self.descriptor = os.open(topic.path / topic.view / '0', os.O_RDONLY)
        self.position = 0
        self.numbers = [-1]

    def read_line(self) -> bool:
        line, end, _ = os.pread(self.descriptor, 4096, self.position).partition(b'\n')
        if end:
            self.position += len(line) + 1
            self.numbers.append(self.topic.number(line))
            assert self.numbers[-1] > self.numbers[-2], f'repeated: {self.numbers[-2:]}'
        return bool(end)

    def check_end(self) -> None:
        size = os.fstat(self.descriptor).st_size
        lines = os.pread(self.descriptor, 8192, size - 8192).split(b'\n')
        assert lines[-1] == b'' and self.topic.number(lines[-2]) == self.topic.written - 1, 'not the last line'
        assert os.pread(self.descriptor, 1, size) == b'', 'bytes behind the size'


class Watcher:
    """inotify on the file, as a log shipper has it."""
    IN_MODIFY = 2

    def __init__(self, topic: Topic) -> None:
        libc = ctypes.CDLL(None)
        self.events = libc.inotify_init()
        assert libc.inotify_add_watch(self.events, bytes(topic.path / topic.view / '0'), self.IN_MODIFY) >= 0

    def take_events(self, seconds: int) -> bool:
        return bool(select.select([self.events], [], [], seconds)[0] and os.read(self.events, 1 << 20))


def main(path: str, view: str, how: str, seed: str, command: str = 'true') -> None:
    chance = random.Random(int(seed))
    topic = Topic(Path(path), view, how == 'compaction', chance)
    topic.append(100)
    readers = [Reader(topic) for _ in range(3)]
    tail = Reader(topic)
    watcher = Watcher(topic)
    for _ in range(5):
        subprocess.run(['bash', '-c', command], check=True)
        for _ in range(8):
            topic.append(chance.randrange(20, 300))
        for reader in readers:
            for _ in range(chance.choice([1, 30, 900])):
                reader.read_line()
            if chance.random() < 0.4:
                assert os.fstat(reader.descriptor).st_size >= reader.position, 'tail -f would see a truncation'
        topic.trim()
        topic.append(30)
        if not topic.compacts:
            tail.check_end()
    (topic.path / view / '0').stat()  # The name leads to a new inode now.
    watcher.take_events(0)
    topic.append(1)
    assert watcher.take_events(20), 'the watch is silent'
    for reader in readers:
        while reader.read_line():
            pass
        assert set(topic.left()) <= set(reader.numbers), 'records were skipped'


if __name__ == '__main__':
    main(*sys.argv[1:])
