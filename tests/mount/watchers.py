# SPDX-License-Identifier: Apache-2.0
"""Watches every kind of file of records with inotify, while kcat produces.

    watchers.py MOUNT BOOTSTRAP TOPIC...

The files of the topic `open` stay open, and are read after each event. Those of `closed` are only watched. Of `unseen` only the
directories are watched. Each line of input starts a round, whose line of output is `all` or names the watches that missed a record.
"""

import ctypes
import os
import select
import struct
import subprocess
import sys
import time

IN_MODIFY = 2
VIEWS = ['.', '.json', '.kv', '.bin', '.raw', '.decoded']
FILES = [f'{view}/0' for view in VIEWS] + ['./0@end', './0@-10', '.json/0@-1h', '.kv/0@start', './.all', './.all@-1', '.json/all']
WAIT_SECONDS = 8 * int(os.environ.get('PATIENCE', '1'))

Event = tuple[int, str]  # The watch, and the name in its directory.


class Inotify:
    def __init__(self) -> None:
        self.libc = ctypes.CDLL(None, use_errno=True)
        self.descriptor: int = self.libc.inotify_init()

    def watch(self, path: str) -> int:
        watch: int = self.libc.inotify_add_watch(self.descriptor, path.encode(), IN_MODIFY)
        if watch < 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), path)
        return watch

    def events(self, seconds: float) -> list[Event]:
        found = []
        data = os.read(self.descriptor, 1 << 20) if select.select([self.descriptor], [], [], max(seconds, 0))[0] else b''
        while data:
            watch, mask, _, size = struct.unpack_from('iIII', data)
            if mask & IN_MODIFY:
                found.append((watch, data[16:16 + size].rstrip(b'\0').decode()))
            data = data[16 + size:]
        return found


def read_on(descriptor: int) -> bytes:
    return b''.join(iter(lambda: os.read(descriptor, 1 << 16), b''))


class Watchers:
    def __init__(self, mount: str, bootstrap: str, topics: list[str]) -> None:
        self.bootstrap, self.topics = bootstrap, topics
        self.inotify = Inotify()
        self.root = self.inotify.watch(mount)
        self.expected: dict[Event, str] = {}
        self.readers: dict[Event, int] = {}
        for topic in topics:
            for name in FILES:
                if name != '.decoded/0' or os.path.exists(f'{mount}/.schemas'):  # topicfs mount may have no registry.
                    self.add(f'{mount}/{topic}/{name}', topic)
        if 'closed' in topics:
            self.add(f'{mount}/closed/.follow/0@end', 'closed')

    def add(self, path: str, topic: str) -> None:
        directory, name = os.path.split(path)
        if topic == 'open':
            descriptor = os.open(path, os.O_RDONLY)
            read_on(descriptor)
            self.expected[self.inotify.watch(f'/proc/self/fd/{descriptor}'), ''] = f'the descriptor of {path}'
            self.readers[self.inotify.watch(path), ''] = descriptor
        if topic != 'unseen':
            self.expected[self.inotify.watch(path), ''] = path
        if topic == 'open' or name == '0':
            self.expected[self.inotify.watch(directory), name] = f'{name} in {directory}'

    def round(self) -> list[str]:
        record = f'record-{time.time_ns()}'.encode()
        self.inotify.events(0)
        for topic in self.topics:
            subprocess.run(['kcat', '-P', '-b', self.bootstrap, '-t', topic, '-p', '0'], input=record + b'\n', check=True)
        left = dict(self.expected)
        deadline = time.monotonic() + WAIT_SECONDS
        while left and time.monotonic() < deadline:
            for event in self.inotify.events(deadline - time.monotonic()):
                if event[0] == self.root or event[1] == '1':
                    return [f'an event for {event[1]}, which has no new record']
                if event not in self.readers or read_on(self.readers[event]).count(record) == 1:
                    left.pop(event, None)
        return list(left.values())


def main() -> None:
    watchers = Watchers(sys.argv[1], sys.argv[2], sys.argv[3:])
    for _ in sys.stdin:
        # A late event for something else could pass for that of the first record.
        print(', '.join(watchers.round() or watchers.round()) or 'all', flush=True)


if __name__ == '__main__':
    main()
