# SPDX-License-Identifier: Apache-2.0
"""Makes topics and groups for the status page to show, with any bytes in a group's name."""

import pathlib
import sys
import time

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "hostile"))
import kafka  # noqa: E402
from kafka import array, int16, int32, int64, string  # noqa: E402

CREATE_TOPICS, FIND_COORDINATOR, OFFSET_COMMIT = 19, 10, 8
COORDINATOR_ERRORS = (14, 15, 16)


def create(connection: kafka.Connection, name: str, partitions: int, replicas: int = 1) -> None:
    topic = string(name) + int32(partitions) + int16(replicas) + array([]) + array([])
    answer = connection.ask(CREATE_TOPICS, 2, array([topic]) + int32(30000) + kafka.int8(0))
    answer.int32(), answer.int32(), answer.string()
    if error := answer.int16():
        raise RuntimeError(f"topic {name}: error {error}")


def commit(connections: list[kafka.Connection], group: bytes, topic: str, offsets: dict[int, int]) -> None:
    """Tries one node after the other, until the group's coordinator takes it."""
    partitions = [int32(index) + int64(offset) + string("") for index, offset in offsets.items()]
    body = string(group) + int32(-1) + string("") + int64(-1) + array([string(topic) + array(partitions)])
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        for connection in connections:
            answer = connection.ask(OFFSET_COMMIT, 2, body)
            answer.int32(), answer.string(), answer.int32(), answer.int32()
            error = answer.int16()
            if error == 0:
                return
            if error not in COORDINATOR_ERRORS:
                raise RuntimeError(f"group {group!r}: error {error}")
        connections[0].ask(FIND_COORDINATOR, 0, string("any"))  # Makes __consumer_offsets.
    raise TimeoutError(f"no coordinator for {group!r}")
