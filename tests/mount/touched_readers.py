# SPDX-License-Identifier: Apache-2.0
"""Readers that rely on the kernel's size of a file, while the notifier touches it: touched_readers.py TOPIC SECONDS"""

import os
import random
import sys
import threading
import time

from sendfile import known_size


def write(topic: str, deadline: float) -> None:
    """The readers do not share this inode, so only the notifier changes theirs."""
    with open(f'{topic}/.kv/0', 'ab', buffering=0) as file:
        while time.monotonic() < deadline:
            file.write(b'key\tvalue\n')
            os.fsync(file.fileno())


def copy_next(path: str, source: int, copy: int) -> bool:
    """Only a record that arrives during the call may come as zeros. sendfile.py says why."""
    known, position = known_size(source), os.lseek(copy, 0, os.SEEK_CUR)
    count = os.sendfile(copy, source, None, 1 << 20)
    got = os.pread(copy, count, position)
    if b'\0' in got:
        zeros = f'{path}: sendfile gave {got.count(0)} zeros at {position + got.find(0)} of {position + count} bytes'
        assert position + got.find(0) >= known, f'{zeros}, and the kernel knew {known}'
        assert len(os.pread(source, count, position)) == count, f'{zeros}, behind the end'
        print(f'# {zeros}, for a record that arrived during the call')
    return count > 0


def check_copy(path: str, least: int) -> int:
    source = os.open(path, os.O_RDONLY)
    if random.getrandbits(1):  # Without it the kernel does not know the size of a view.
        os.fstat(source)
    with open(os.memfd_create('copy'), 'w+b', buffering=0) as copy:
        while copy_next(path, source, copy.fileno()):
            pass
        size = copy.tell()
        assert size >= least, f'{path}: sendfile gave {size} of {least} bytes'
    os.close(source)
    return size


def check_end(path: str, least: int) -> int:
    descriptor = os.open(path, os.O_RDONLY)
    end = os.lseek(descriptor, 0, os.SEEK_END)
    assert end >= least, f'{path}: the end went back from {least} to {end}'
    assert end == 0 or os.pread(descriptor, 1, end - 1) == b'\n', f'{path}: no line ends at {end}'
    os.close(descriptor)
    return end


def main() -> None:
    topic, deadline = sys.argv[1], time.monotonic() + float(sys.argv[2])
    threading.Thread(target=write, args=(topic, deadline), daemon=True).start()
    sizes = {f'{topic}/{name}': 0 for name in ('0', '.json/0', '0@start', '.all')}
    while time.monotonic() < deadline or not all(sizes.values()):
        for path, size in sizes.items():
            sizes[path] = check_end(path, check_copy(path, size))


if __name__ == '__main__':
    main()
