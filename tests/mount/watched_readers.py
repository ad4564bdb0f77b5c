# SPDX-License-Identifier: Apache-2.0
"""Counts the events in a directory, while many readers of one of its files get a record.

    watched_readers.py FILE WRITTEN_FILE

Rust's tail watches the directory, and looks the name up after each event.
"""

import os
import sys

from watchers import WAIT_SECONDS, Inotify, read_on

READERS = 40


def main(path: str, written: str) -> None:
    inotify = Inotify()
    directory = inotify.watch(os.path.dirname(path))
    descriptors = [os.open(path, os.O_RDONLY) for _ in range(READERS)]
    waiting = {inotify.watch(f'/proc/self/fd/{descriptor}'): descriptor for descriptor in descriptors}
    if len(waiting) != READERS:
        sys.exit('the readers share an inode')
    with open(written, 'ab') as file:
        file.write(b'for many\n')
    count = 0
    while waiting:
        events = inotify.events(WAIT_SECONDS)
        if not events:
            sys.exit(f'{len(waiting)} readers got no event')
        for watch, _ in events:
            count += watch == directory
            if watch in waiting and b'for many\n' in read_on(waiting[watch]):
                del waiting[watch]
    if not 0 < count < READERS // 2:
        sys.exit(f'the directory had {count} events')


if __name__ == '__main__':
    main(*sys.argv[1:])
