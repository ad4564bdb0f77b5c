# SPDX-License-Identifier: Apache-2.0
"""Writes a log batch by batch, and knows which records must be left in it."""
import itertools
import os
import random
import struct
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from kafka.record.default_records import DefaultRecordBatchBuilder

import protocol

PATIENCE = int(os.environ.get("PATIENCE", "1"))
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
CONTROL = 32
# Clients repeat a request after these errors, which come while a topic or a coordinator starts, or a transaction ends.
RETRIABLE = {3, 5, 6, 14, 15, 16, 51}


def wait_until(words: str, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + 30 * PATIENCE
    pause = 0.002
    while not holds():
        if time.monotonic() > deadline:
            raise TimeoutError(words)
        time.sleep(pause := min(2 * pause, 0.2))


def error_codes(part: Any) -> set[int]:
    if isinstance(part, dict):
        return {value for key, value in part.items() if key in ("ErrorCode", "PartitionErrorCode") and value} | error_codes(list(part.values()))
    return set().union(*map(error_codes, part)) if isinstance(part, list) else set()


class Site(NamedTuple):
    """A single node, or Apache Kafka."""
    name: str
    address: str
    data: Path
    stop: list[str]  # Commands of table.bash.
    start: list[str]


@dataclass
class Producer:
    id: int = -1
    epoch: int = -1
    sequence: int = -1
    transactional_id: str | None = None
    open_at: int | None = None  # The first offset of its open transaction.


@dataclass
class Record:
    offset: int
    time: int
    key: str
    value: str | None
    producer: Producer
    is_aborted: bool = False


class Log:
    """Partition 0 of a topic."""

    def __init__(self, topic: str, site: Site) -> None:
        self.topic = topic
        self.written: list[Record] = []
        self.left: list[Record] = []
        self.markers: dict[int, int] = {}  # The first offset of each marker's transaction.
        self.producers: list[Producer] = []
        self.start = self.end = self.clock = 0
        self.epoch = -1  # The leader epoch in which it was written.
        self.random = random.Random(topic)
        self.move(site)

    def move(self, site: Site) -> None:
        """Also connects again after a restart."""
        self.site, self.connection = site, protocol.Connection(site.address)

    def ask(self, name: str, version: int, **body: Any) -> Any:
        answer: dict[str, Any] = {}

        def is_answered() -> bool:
            answer.update(self.connection.ask(name, version, body))
            assert error_codes(answer) <= RETRIABLE, f"{self.topic}: {name} answers {answer}"
            return not error_codes(answer)

        wait_until(f"{self.topic}: {name} succeeds", is_answered)
        return answer

    def create(self, segment_bytes: int = 1 << 30, purges: bool = False) -> None:
        """If it purges, a cleaning removes the tombstones and markers that the one before it has seen."""
        settings = {"delete.retention.ms": 1 if purges else 86400000,
                    "internal.segment.bytes": segment_bytes, "max.message.bytes": 4 << 20}
        self.ask("create_topics", 5, TimeoutMs=60000, Topics=[{"Name": self.topic, "NumPartitions": 1, "ReplicationFactor": 1,
                 "Configs": [{"Name": key, "Value": str(value)} for key, value in settings.items()]}])
        self.await_ends()

    def configure(self, settings: dict[str, object]) -> None:
        self.ask("incremental_alter_configs", 0, Resources=[{"ResourceType": 2, "ResourceName": self.topic,
                 "Configs": [{"Name": key, "Value": str(value)} for key, value in settings.items()]}])

    def await_ends(self) -> None:
        def offset_at(timestamp: int) -> int:
            answer = self.ask("list_offsets", 4, ReplicaId=-1, Topics=[{"Name": self.topic, "Partitions": [{"Timestamp": timestamp}]}])
            return int(answer["Topics"][0]["Partitions"][0]["Offset"])

        wait_until(f"{self.topic} has the offsets {self.start} to {self.end}", lambda: (offset_at(-2), offset_at(-1)) == (self.start, self.end))

    def new_producer(self, is_transactional: bool = False) -> Producer:
        name = f"{self.topic}-{len(self.producers)}" if is_transactional else None
        if name:
            self.ask("find_coordinator", 3, Key=name, KeyType=1)
        answer = self.ask("init_producer_id", 1, TransactionalId=name, TransactionTimeoutMs=900000)
        self.producers.append(Producer(answer["ProducerId"], answer["ProducerEpoch"], 0, name))
        return self.producers[-1]

    def new_keys(self, count: int) -> list[str]:
        return [f"once-{offset}" for offset in range(self.end, self.end + count)]

    def write(self, keys: Sequence[str], size: int | None = 40, codec: str = "none", producer: Producer | None = None) -> None:
        """One batch, of tombstones if there is no size. Each record has a later time than the one before it."""
        producer = producer or Producer()
        if producer.transactional_id and producer.open_at is None:
            self.begin(producer)
        builder = DefaultRecordBatchBuilder(2, CODECS.index(codec), producer.transactional_id, producer.id, producer.epoch, producer.sequence, 1 << 30)
        for delta, key in enumerate(keys):
            self.clock = max(self.clock + 1, time.time_ns() // 1000000)
            value = None if size is None else self.random.randbytes(size // 4).hex() * 2
            builder.append(delta, self.clock, key.encode(), value and value.encode(), [])
            self.written.append(Record(self.end + delta, self.clock, key, value, producer))
            self.left.append(self.written[-1])
        answer = self.ask("produce", 9, TransactionalId=producer.transactional_id, Acks=-1, TimeoutMs=60000,
                          TopicData=[{"Name": self.topic, "PartitionData": [{"Records": bytes(builder.build())}]}])
        assert answer["Responses"][0]["PartitionResponses"][0]["BaseOffset"] == self.end
        self.end += len(keys)
        producer.sequence += len(keys)

    def begin(self, producer: Producer) -> None:
        self.ask("add_partitions_to_txn", 3, V3AndBelowTransactionalId=producer.transactional_id, V3AndBelowProducerId=producer.id,
                 V3AndBelowProducerEpoch=producer.epoch, V3AndBelowTopics=[{"Name": self.topic, "Partitions": [0]}])
        producer.open_at = self.end

    def finish(self, producer: Producer, commits: bool) -> None:
        self.ask("end_txn", 3, TransactionalId=producer.transactional_id, ProducerId=producer.id, ProducerEpoch=producer.epoch, Committed=commits)
        self.note_marker(producer, commits)
        self.await_ends()

    def note_marker(self, producer: Producer, commits: bool) -> None:
        assert producer.open_at is not None
        for record in self.written:
            if record.producer is producer and record.offset >= producer.open_at:
                record.is_aborted = not commits
        self.markers[self.end] = producer.open_at
        producer.open_at = None
        self.end += 1

    def delete_before(self, offset: int) -> None:
        self.ask("delete_records", 2, TimeoutMs=60000, Topics=[{"Name": self.topic, "Partitions": [{"Offset": offset}]}])
        self.forget(0, offset)
        self.start = offset

    def forget(self, offset: int, end: int) -> None:
        self.left = [record for record in self.left if not offset <= record.offset < end]

    def lose(self, offset: int, end: int) -> None:
        """A hole that has taken a marker begins with that marker's transaction."""
        offset = min([offset, *(first for marker, first in self.markers.items() if offset <= marker < end)])
        self.markers = {marker: first for marker, first in self.markers.items() if not offset <= marker < end}
        self.forget(offset, end)

    def expire(self) -> None:
        self.configure({"retention.ms": 1})
        self.left, self.start = [], self.end
        self.await_ends()
        self.configure({"retention.ms": -1})

    def compact(self) -> None:
        """The active segment must hold no key that came before."""
        newest = {record.key: record for record in self.left if not record.is_aborted}
        self.left = [record for record in self.left if newest.get(record.key) is record]
        self.configure({"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0})
        wait_until(f"{self.topic} is compacted", lambda: self.count_stored(0) in range(len(self.left) + 1))

    def forget_tombstones(self) -> None:
        self.left = [record for record in self.left if record.value is not None]

    def stores_what_is_left(self) -> bool:
        return self.count_stored(0) == len(self.left)

    def segments(self) -> list[Path]:
        return sorted((self.site.data / f"{self.topic}-0").glob("*.log"))

    def count_stored(self, kind: int) -> int | None:
        """Counts the records or, with CONTROL, the markers. It reads the files, so it does not depend on fetches."""
        stored, segments = 0, self.segments()
        for segment in segments:
            try:
                content, at = segment.read_bytes(), 0
            except FileNotFoundError:  # Compaction or a repair is replacing it.
                return None
            while at < len(content):
                length, attributes, count = struct.unpack_from(">8xi9xh34xi", content, at)
                stored += count if attributes & CONTROL == kind else 0
                at += 12 + length
        return stored if segments == self.segments() else None

    def end_for(self, is_committed: bool) -> int:
        return min([self.end, *(one.open_at for one in self.producers if is_committed and one.open_at is not None)])

    def end_of_records(self, is_committed: bool) -> int:
        """Only batches without a record or a marker may follow it."""
        offsets = [*self.markers, *(record.offset for record in self.left)]
        return max([self.start, *(offset + 1 for offset in offsets if offset < self.end_for(is_committed))])

    def visible(self, is_committed: bool) -> list[Record]:
        end = self.end_for(is_committed)
        return [record for record in self.left if record.offset < end and not (is_committed and record.is_aborted)]

    def hard_offset(self) -> int:
        """An early offset of the widest gap between committed records, or else one in the middle of the log."""
        edges = [-1, *(record.offset for record in self.visible(True)), self.end_for(True)]
        before, behind = max(itertools.pairwise(edges), key=lambda pair: pair[1] - pair[0])
        return before + 1 + (behind - before - 1) // 4 if behind - before > 1 else behind // 2 + 1

    def commit(self, group: str, offset: int) -> None:
        self.ask("find_coordinator", 3, Key=group)
        self.ask("offset_commit", 8, GroupId=group, Topics=[{"Name": self.topic, "Partitions": [
            {"CommittedOffset": offset, "CommittedLeaderEpoch": self.epoch}]}])
