# SPDX-License-Identifier: Apache-2.0
"""Requests with chosen producer ids, for partition 0 of some topics: by_request.py ADDRESS VERB TOPICS [NUMBER...].

Each verb is a function here. Those that make bytes ignore the address and the topic.
"""
import hashlib
import pathlib
import struct
import sys
import zlib
from typing import Any

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "hostile"), str(TESTS / "clients" / "beside")]

import kafka  # noqa: E402  pylint: disable=wrong-import-position
import protocol  # noqa: E402  pylint: disable=wrong-import-position

ADDRESS, VERB, TOPICS = sys.argv[1:4]
TOPIC: str
TRANSACTIONAL = 16
ID_NOT_FOUND = 105


def ask(name: str, version: int, **body: Any) -> Any:
    return protocol.Connection(ADDRESS).ask(name, version, body)


def write(producer: int, epoch: int, sequence: int, attributes: int = 0) -> None:
    """Three records. Prints the error, the first offset and the message."""
    records = b"".join(kafka.record(b"by %d" % producer, delta, b"key %d" % delta) for delta in range(3))
    batch = kafka.batch(records=records, count=3, producer=producer, epoch=epoch, sequence=sequence, attributes=attributes)
    answer = ask("produce", 9, TransactionalId=str(producer) if attributes else None, Acks=-1, TimeoutMs=50000,
                 TopicData=[{"Name": TOPIC, "PartitionData": [{"Records": batch}]}])
    part = answer["Responses"][0]["PartitionResponses"][0]
    print(part["ErrorCode"], part["BaseOffset"], *filter(None, [part["ErrorMessage"]]))


def init(first: int, last: int, epoch: int) -> None:
    """Takes the next producer ids of a new cluster; its mount has taken 0. It fails while the coordinator loads."""
    ask("find_coordinator", 3, Key="0", KeyType=1)
    if ask("describe_transactions", 0, TransactionalIds=["0"])["TransactionStates"][0]["ErrorCode"] != ID_NOT_FOUND:
        sys.exit(1)
    for producer in range(first, last + 1):
        for _ in range(epoch + 1):
            answer = ask("init_producer_id", 1, TransactionalId=str(producer), TransactionTimeoutMs=900000)
            if answer["ProducerId"] != producer:
                sys.exit(1)


def begin(producer: int, epoch: int, sequence: int) -> None:
    """As `write`, in the transaction of a producer of `init`."""
    ask("add_partitions_to_txn", 3, V3AndBelowTransactionalId=str(producer), V3AndBelowProducerId=producer,
        V3AndBelowProducerEpoch=epoch, V3AndBelowTopics=[{"Name": TOPIC, "Partitions": [0]}])
    write(producer, epoch, sequence, TRANSACTIONAL)


def end(producer: int, epoch: int, coordinator_epoch: int, commits: int) -> None:
    answer = ask("write_txn_markers", 1, Markers=[{
        "ProducerId": producer, "ProducerEpoch": epoch, "TransactionResult": commits == 1,
        "CoordinatorEpoch": coordinator_epoch, "Topics": [{"Name": TOPIC, "PartitionIndexes": [0]}]}])
    print(answer["Markers"][0]["Topics"][0]["Partitions"][0]["ErrorCode"])


def delete(offset: int) -> None:
    answer = ask("delete_records", 2, TimeoutMs=50000, Topics=[{"Name": TOPIC, "Partitions": [{"Offset": offset}]}])
    print(answer["Topics"][0]["Partitions"][0]["ErrorCode"])


def grow(count: int) -> None:
    answer = ask("create_partitions", 3, TimeoutMs=50000, Topics=[{"Name": TOPIC, "Count": count, "Assignments": None}])
    print(answer["Results"][0]["ErrorCode"])


def offset_at(timestamp: int) -> int:
    answer = ask("list_offsets", 4, ReplicaId=-1, Topics=[{"Name": TOPIC, "Partitions": [{"Timestamp": timestamp}]}])
    return int(answer["Topics"][0]["Partitions"][0]["Offset"])


def ends() -> None:
    print(offset_at(-2), offset_at(-1))


def digest() -> None:
    """Both ends, and a hash of all batches as they are fetched."""
    start, stop = offset_at(-2), offset_at(-1)
    offset, whole = start, hashlib.sha256()
    while offset < stop:
        answer = ask("fetch", 11, Topics=[{"Topic": TOPIC, "Partitions": [{"FetchOffset": offset, "PartitionMaxBytes": 1}]}])
        batch = answer["Responses"][0]["Partitions"][0]["Records"]
        if not batch:
            sys.exit(1)
        base, length, delta = struct.unpack_from(">qi11xi", batch)
        whole.update(batch[:12 + length])
        offset = base + delta + 1
    print(start, stop, whole.hexdigest())


def segment(*offsets: int) -> None:
    """The bytes of a log with one record at each of these offsets."""
    for offset in offsets:
        sys.stdout.buffer.write(kafka.batch(records=kafka.record(b"value", key=b"%d" % offset), base_offset=offset))


def aged(age_ms: int) -> None:
    """One large record of that age."""
    batch = kafka.batch([bytes(20000)], timestamp=kafka.now_ms() - age_ms)
    answer = ask("produce", 9, Acks=-1, TimeoutMs=50000, TopicData=[{"Name": TOPIC, "PartitionData": [{"Records": batch}]}])
    print(answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"])


def old_segment() -> None:
    """The bytes of a log with one message of format 1."""
    message = struct.pack(">bbqii", 1, 0, kafka.now_ms(), -1, 3) + b"old"
    sys.stdout.buffer.write(struct.pack(">qiI", 0, 4 + len(message), zlib.crc32(message)) + message)


for TOPIC in TOPICS.split():
    globals()[VERB](*map(int, sys.argv[4:]))
