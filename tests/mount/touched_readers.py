# SPDX-License-Identifier: Apache-2.0
"""Readers that rely on the kernel's size of a file, while the notifier touches it: touched_readers.py TOPIC SECONDS"""

import os
import random
import sys
import threading
import time


def write(topic: str, deadline: float) -> None:
    """The readers do not share this inode, so only the notifier changes theirs."""
    with open(f'{topic}/.kv/0', 'ab', buffering=0) as file:
        while time.monotonic() < deadline:
            file.write(b'key\tvalue\n')
            os.fsync(file.fileno())


def check_copy(path: str, least: int) -> int:
    source = os.open(path, os.O_RDONLY)
    if random.getrandbits(1):  # Without it the kernel does not know the size of a view.
        os.fstat(source)
    with open(os.memfd_create('copy'), 'w+b', buffering=0) as copy:
        while os.sendfile(copy.fileno(), source, None, 1 << 20) > 0:
            pass
        copied = os.pread(copy.fileno(), copy.tell(), 0)
        assert len(copied) >= least, f'{path}: sendfile gave {len(copied)} of {least} bytes'
        assert b'\0' not in copied, f'{path}: sendfile gave {copied.count(0)} zeros at {copied.find(0)} of {len(copied)} bytes'
    os.close(source)
    return len(copied)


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
