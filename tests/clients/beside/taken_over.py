# SPDX-License-Identifier: Apache-2.0
"""Whether a node that took over Apache Kafka's data directory says of its transactions what Kafka said.

Behind transaction_calls.py with the same PREFIX:

taken_over.py look ADDRESS PREFIX FILE     writes down what every story left for consumers, groups and coordinators, and
                                           leaves two more transactions open
taken_over.py decide DIRECTORY PREFIX      Kafka has ended: the coordinator's log commits both, and no marker was written
taken_over.py check ADDRESS PREFIX FILE    compares, and expects those two to be complete
"""
import json
import pathlib
import struct
import sys
import time
from typing import Any

from comparison import Expected, check_same
from kafka.record import MemoryRecords
from kafka.record.default_records import DefaultRecordBatchBuilder
from transaction_calls import SETTLE_SECONDS, STORIES, Broker

STATUS_AT = 16  # Of a record's value: behind version, producer id, epoch and timeout.
PREPARE_COMMIT, COMPLETE_COMMIT = 2, 4
# Kafka leaves the first kind when it is killed, and the second when a commit meets its shutdown.
WITHOUT_MARKERS = {"prepared": [PREPARE_COMMIT], "completed": [PREPARE_COMMIT, COMPLETE_COMMIT]}


def look(address: str, prefix: str) -> dict[str, Any]:
    """What the stories left."""
    seen = {}
    for story in STORIES:
        one = Broker(address, f"{prefix}.{story.__name__}")
        for partition in range(3):
            one.fetch(partition)
        one.group_offset()
        one.describe()
        seen[str(story.__doc__)] = {f"{number} {words}": answer for number, (words, answer) in enumerate(one.said)}
    return seen


def wait_until_settled(address: str, prefix: str) -> dict[str, Any]:
    """The same, once the last markers are written."""
    deadline = time.monotonic() + SETTLE_SECONDS
    seen = look(address, prefix)
    while (again := look(address, prefix)) != seen and time.monotonic() < deadline:
        seen = again
        time.sleep(0.1)
    return again


def leave_open(address: str, topic: str) -> None:
    """A transaction that nobody ends."""
    one = Broker(address, topic)
    one.init()
    one.add(0)
    one.produce(0, "prepared")


def decide(directory: pathlib.Path, name: str, status: int) -> None:
    """Appends the transaction's next status to the coordinator's log."""
    for path in sorted(directory.glob("__transaction_state-*/*.log")):
        newest, end = None, 0
        memory = MemoryRecords(path.read_bytes())
        while memory.has_next():
            one = memory.next_batch()
            end = one.base_offset + one.last_offset_delta + 1
            newest = next((record for record in one if record.key.endswith(name.encode())), newest)
        if newest is None:
            continue
        builder = DefaultRecordBatchBuilder(2, 0, False, -1, -1, -1, 1 << 20)
        value = newest.value[:STATUS_AT] + bytes([status]) + newest.value[STATUS_AT + 1:]
        builder.append(0, newest.timestamp, newest.key, value, [])
        raw = bytes(builder.build())
        with path.open("ab") as log:  # Offset and leader epoch are the log's; the length stands between them.
            log.write(struct.pack(">q", end) + raw[8:12] + struct.pack(">i", 0) + raw[16:])
        return
    sys.exit(f"no coordinator knows {name}")


def check_prepared(address: str, topic: str) -> bool:
    """It is complete, and its producer goes on."""
    one = Broker(address, topic)
    one.wait_until("CompleteCommit")
    one.init()
    one.add(0)
    one.produce(0, "next")
    one.end(True)
    one.wait_until("CompleteCommit")
    one.said = []
    one.fetch(0)
    records = one.said[0][1]["Records"]
    right = records == ["0 transactional prepared", "1 marker ", "2 transactional next", "3 marker "]
    print("ok" if right else "not ok", f"- Apache Kafka's transaction in {topic} gets its marker: {records}")
    return right


def main() -> None:
    """One of the three."""
    verb, place, prefix, *file = sys.argv[1:]
    if verb == "decide":
        for kind, statuses in WITHOUT_MARKERS.items():
            for status in statuses:
                decide(pathlib.Path(place), f"{prefix}.{kind}.id", status)
        return
    path = pathlib.Path(file[0])
    if verb == "look":
        path.write_text(json.dumps(wait_until_settled(place, prefix)))
        for kind in WITHOUT_MARKERS:
            leave_open(place, f"{prefix}.{kind}")
        return
    passed = all([check_prepared(place, f"{prefix}.{kind}") for kind in WITHOUT_MARKERS])
    theirs, ours = json.loads(path.read_text()), json.loads(json.dumps(wait_until_settled(place, prefix)))
    for words, seen in theirs.items():
        passed = check_same(f"taken over: {words}", ours[words], seen, Expected({})) and passed
    sys.exit(0 if passed else 1)


main()
