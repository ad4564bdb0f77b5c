#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""same_bytes.py SEED EXPECTED_DIRECTORY DIRECTORY[:DIRECTORY...] NAME...

Fails unless each file has the same bytes in all directories: at random positions before anything
else is known of it, from its start to its end, and at random positions again."""

import os
import random
import sys


def read_all(descriptor: int) -> bytes:
    return b"".join(iter(lambda: os.read(descriptor, 1 << 17), b""))


def positions_compare(descriptor: int, expected: bytes, chance: random.Random, name: str) -> None:
    for _ in range(3):
        position, size = chance.randrange(len(expected) + 10), chance.randrange(1, 9000)
        if os.pread(descriptor, size, position) != expected[position:position + size]:
            sys.exit(f"{name}: {size} bytes at {position} differ")


def file_compare(path: str, expected: bytes, chance: random.Random) -> None:
    with open(path, "rb", buffering=0) as file:
        positions_compare(file.fileno(), expected, chance, path)
        found = read_all(file.fileno())
        if found != expected:
            sys.exit(f"{path}: {len(found)} bytes differ from the {len(expected)} expected")
        positions_compare(file.fileno(), expected, chance, path)
        size = os.fstat(file.fileno()).st_size
        if size != len(expected) and "/.follow/" not in path:
            sys.exit(f"{path}: its size is {size} after {len(expected)} bytes were read")


def main() -> None:
    seed, expected_directory, directories, *names = sys.argv[1:]
    chance = random.Random(seed)
    for name in names:
        with open(os.path.join(expected_directory, name), "rb", buffering=0) as file:
            expected = read_all(file.fileno())
        for directory in directories.split(":"):
            file_compare(os.path.join(directory, name), expected, chance)


main()
