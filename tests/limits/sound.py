# SPDX-License-Identifier: Apache-2.0
"""A producer that behaves: one small record at a time on one connection, for as long as the file FILE exists.

It makes FILE after its first record, and at the end reads all its records back.
"""

import os
import pathlib
import struct
import sys
import time

import kafka

RETRIED = {3, 5, 6, 7, 19, 56}
PACE_SECONDS = 0.02


def wait_for_next_turn() -> None:
    """It writes at an even pace, as an application does. No check depends on this time."""
    time.sleep(PACE_SECONDS)


def store(connection: kafka.Connection, value: bytes) -> int:
    while True:
        error, offset = kafka.produce(connection, "sound", kafka.batch([value]))
        if error == 0:
            return int(offset)
        if error not in RETRIED:
            sys.exit(f"a record got the final error {error}")
        wait_for_next_turn()


def batches_from(connection: kafka.Connection, first: int, last: int) -> dict[int, bytes]:
    batches: dict[int, bytes] = {}
    while first <= last:
        error, records = kafka.fetch(connection, "sound", first, max_bytes=1 << 16, wait_ms=100)
        if error not in RETRIED | {0}:
            sys.exit(f"a fetch got the final error {error}")
        while records and len(records) >= 12 and len(records) >= (end := 12 + struct.unpack_from(">i", records, 8)[0]):
            first = struct.unpack_from(">q", records)[0] + 1
            batches[first - 1], records = records[:end], records[end:]
    return batches


def main(flag: pathlib.Path) -> None:
    connection = kafka.Connection(int(os.environ["PORT"]), 60)
    kafka.create_topic(connection, "sound")
    stored = {store(connection, b"first"): b"first"}
    flag.touch()
    longest = 0.0
    while flag.exists():
        value, began = b"record %d." % len(stored), time.monotonic()
        stored[store(connection, value)] = value
        longest = max(longest, time.monotonic() - began)
        wait_for_next_turn()
    print(f"records={len(stored)} longest_ms={longest * 1000:.0f}")
    batches = batches_from(connection, min(stored), max(stored))
    if lost := [offset for offset, value in stored.items() if value not in batches.get(offset, b"")]:
        sys.exit(f"{len(lost)} acknowledged records are lost, from offset {lost[0]} on")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
