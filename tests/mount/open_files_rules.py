# SPDX-License-Identifier: Apache-2.0
"""Arguments: MOUNT TOPIC UID [GID...]. That user opens a file of each kind, and uses them all for each line of input.

Each answer is one line with the kinds that worked. An error other than a refusal is in that line too."""

import errno
import os
import sys
from collections.abc import Callable

mount, topic, uid, *groups = sys.argv[1:]
os.setgroups([int(group) for group in groups])
os.setgid(int(uid))
os.setuid(int(uid))
os.chdir(mount)


def reader(path: str) -> Callable[[], object]:
    file = os.open(path, os.O_RDONLY)
    return lambda: os.read(file, 4096)


def reader_of_start(path: str) -> Callable[[], object]:
    file = os.open(path, os.O_RDONLY)
    os.pread(file, 4, 0)
    return lambda: os.pread(file, 4, 0)


def writer(path: str, text: str) -> Callable[[], object]:
    file = os.open(path, os.O_WRONLY | os.O_APPEND)

    def write() -> None:
        os.write(file, text.encode())
        os.fsync(file)
    return write


def reader_of_transaction(group: str) -> Callable[[], object]:
    file = os.open(".tx", os.O_RDWR)
    os.write(file, f'{{"group":"{group}","topic":"{topic}"}}\n'.encode())
    return lambda: os.read(file, 4096)


def lister(path: str) -> Callable[[], object]:
    directory = os.open(path, os.O_RDONLY)
    return lambda: os.listdir(directory)


uses = {
    "append": writer(f"{topic}/0", "mine\n"),
    "buffered": writer(f"{topic}/.buffered/0", "mine\n"),
    "blob": writer(f"{topic}/.blob/0", "mine"),
    "put": writer(f"{topic}/.keys/other", "mine"),
    "tx": writer(".tx", f'{{"topic":"{topic}","payload":"mine"}}\ncommit\n'),
    "setting": writer(f"{topic}/.config/retention.ms", "-1\n"),
    "partition": reader(f"{topic}/.json/0"),
    "all": reader(f"{topic}/.json/all"),
    "follow": reader(f"{topic}/.follow/.json/0"),
    "next": reader(f".groups/{topic}-next/{topic}/next"),
    "take": reader(f".groups/{topic}-take/{topic}/take"),
    "tx_reader": reader_of_transaction(f"{topic}-tx"),
    "key": reader_of_start(f"{topic}/.keys/key"),
    "info": reader_of_start(f"{topic}/.info"),
    "table": reader_of_start(f"{topic}/.parquet/" + os.listdir(f"{topic}/.parquet")[0]),
    "list": lister(f"{topic}/.keys"),
}
if os.fork() != 0:  # As with a daemon, the opener ends.
    os._exit(0)
print(*uses, flush=True)
for _ in sys.stdin:
    results = []
    for kind, use in uses.items():
        try:
            use()
            results.append(kind)
        except OSError as error:
            if error.errno not in (errno.EACCES, errno.ENOENT):
                results.append(f"{kind}:{error.strerror}")
    print(*results or ["nothing"], flush=True)
