# SPDX-License-Identifier: Apache-2.0
"""Writes 5,000 lines in one call to each of the first COUNT partitions of the topic DIRECTORY, all at once."""

import concurrent.futures
import os
import sys
import threading

LINES = (b"x" * 199 + b"\n") * 5000


def main(directory: str, count: int) -> None:
    start = threading.Barrier(count, timeout=100)

    def write(partition: int) -> int:
        file = os.open(f"{directory}/{partition}", os.O_WRONLY | os.O_APPEND)
        start.wait()
        return os.write(file, LINES)

    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        if set(pool.map(write, range(count))) != {len(LINES)}:
            sys.exit("a write was short")


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
