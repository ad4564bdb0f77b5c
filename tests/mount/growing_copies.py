# SPDX-License-Identifier: Apache-2.0
"""The readers of growing_copies.sh: growing_copies.py WRITTEN READ. READ lies below the root of nginx."""
import concurrent.futures
import errno
import http.client
import mmap
import os
import pathlib
import socket
import sys
import time
from collections.abc import Callable

SECONDS = 0.5


def by_sendfile(path: str) -> bytes:
    """To the end, and by read(2) if the first call is refused, as shutil does it."""
    with open(path, "rb", buffering=0) as source, open(os.memfd_create("copy"), "w+b", buffering=0) as copy:
        try:
            while os.sendfile(copy.fileno(), source.fileno(), None, 1 << 20):
                pass
        except OSError as error:
            if error.errno != errno.EINVAL:
                raise
            copy.write(source.read())
        return os.pread(copy.fileno(), copy.tell(), 0)


def by_mmap(path: str) -> bytes:
    with open(path, "rb") as source, mmap.mmap(source.fileno(), 0, access=mmap.ACCESS_COPY) as mapped:
        return mapped[:]


def by_nginx(path: str) -> bytes:
    connection = http.client.HTTPConnection("localhost")
    with socket.socket(socket.AF_UNIX) as connection.sock:
        connection.sock.connect("socket")
        connection.request("GET", "/" + path)
        return connection.getresponse().read()


def write(path: str, deadline: float) -> None:
    with open(path, "ab", buffering=0) as file:
        while time.monotonic() < deadline:
            file.write(b"a record\n")


def ask(path: str, deadline: float) -> None:
    while time.monotonic() < deadline:
        os.stat(path)


def copies_check(read: str, copy: Callable[[str], bytes], beside: list[tuple[Callable[[str, float], None], str]]) -> None:
    deadline = time.monotonic() + SECONDS
    with concurrent.futures.ProcessPoolExecutor(len(beside)) as pool:
        jobs = [pool.submit(job, path, deadline) for job, path in beside]
        while not all(job.done() for job in jobs):
            least, got, whole = os.stat(read).st_size, copy(read), pathlib.Path(read).read_bytes()
            assert whole.startswith(got), f"{copy.__name__}: {got.count(0)} zeros in {len(got)} bytes"
            assert len(got) >= least, f"{copy.__name__}: {len(got)} of {least} bytes"
    for job in jobs:
        job.result()


def main() -> None:
    written, read = sys.argv[1:]
    copies_check(read, by_sendfile, [(write, written), (ask, read)])
    # Beside a stat(2) the kernel may keep a smaller size than it has told, and these two then fail.
    for copy in by_mmap, by_nginx:
        copies_check(read, copy, [(write, written)])


if __name__ == "__main__":
    main()
