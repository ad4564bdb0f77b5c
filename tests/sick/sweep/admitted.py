# SPDX-License-Identifier: Apache-2.0
"""The losses that a single node cannot detect. The manual's page on durability lists the same.

No wrong answer is excused. A trial measures the loss, and then expects the answers that follow from the rest."""
import fnmatch
import itertools
from pathlib import Path

from .batches import Record, next_offset, records_of, split
from .cases import Case
from .client import Client
from .subject import Subject

NEW_NODE = ("1/*/node/directory/missing", "1/*/node/directory/empty")
OLDER_NODE = ("1/*/node/directory/older",)
LOST_TAIL = (*(f"1/killed/*/last.log/{fault}" for fault in ("cut*", "older", "empty", "missing", "zeroed")),
             "1/killed/*/directory/empty", "1/killed/*/directory/older")


def admits(patterns: tuple[str, ...], case: Case) -> bool:
    return any(fnmatch.fnmatchcase(str(case), pattern) for pattern in patterns)


def batches_in(directory: Path) -> list[bytes]:
    return [batch for segment in sorted(directory.glob("*.log")) for _, batch in split(segment.read_bytes())]


def recovery_point(data: Path, subject: Subject) -> int:
    rows = (line.split() for line in (data / "recovery-point-offset-checkpoint").read_text().splitlines())
    return next(int(row[2]) for row in rows if row[:2] == [subject.place[0], str(subject.place[1])])


def reported_end(subject: Subject, client: Client) -> int:
    """A log with a hole fails reads up to its end, so only the records behind that can be lost unnoticed."""
    topic, partition = subject.place
    if not any(f"topic={topic} partition={partition} " in line and "log_damaged" in line for line in client.cluster.sick.alarms()):
        return 0
    asked = {"ReplicaId": -1, "Topics": [{"Name": topic, "Partitions": [{"PartitionIndex": partition, "Timestamp": -1}]}]}
    return int(client.insist(subject.place, "list_offsets", 5, asked)["Topics"][0]["Partitions"][0]["Offset"])


def lost_tail(subject: Subject, original: Path, spared: list[bytes], client: Client) -> list[Record]:
    """The last records that the started node lacks without a report. There are none unless they begin behind the
    checkpoint, and with a batch that the fault has not spared."""
    kept, end = batches_in(subject.directory(client.cluster.sick.data)), reported_end(subject, client)
    lost = list(itertools.takewhile(lambda batch: batch not in kept and next_offset(batch) > end,
                                    reversed(batches_in(subject.directory(original)))))
    records = [record for batch in reversed(lost) for record in records_of(batch) if record.offset >= end]
    return records if records and lost[-1] not in spared and records[0].offset >= recovery_point(original, subject) else []
