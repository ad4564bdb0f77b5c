# SPDX-License-Identifier: Apache-2.0
"""The start after kill -9 beside an older build: many partitions, and many transactional ids."""

import contextlib
import pathlib
import struct
import sys
import time
import typing

from contenders import DEADLINE_S, Topicfs, cpu_seconds, wait_for
from figures import Row, interleave

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "hostile"))
import kafka

PARTITIONS, TOPIC_PARTITIONS = 20000, 1000
IDS, CONNECTIONS = 100000, 200
ADD_PARTITIONS, END_TRANSACTION, DESCRIBE_TRANSACTIONS = 24, 26, 65
TOPIC, TRANSACTIONAL = "transactions", 0x10
RETRIABLE = (14, 15, 16, 51)  # The coordinator loads, is not there yet, or is busy with the id.

# Yields requests and is sent their responses.
Conversation = typing.Generator[bytes, kafka.Reader, kafka.Reader]


class Shape(typing.NamedTuple):
    name: str
    size: int
    fill: typing.Callable[[int, int], None]
    served: typing.Callable[[int, int], bool]


def topics_of(partitions: int) -> list[str]:
    return [f"many-{number}" for number in range(max(1, partitions // TOPIC_PARTITIONS))]


def partitions_fill(port: int, count: int) -> None:
    """One record in each partition."""
    batch = kafka.blob(kafka.batch([b"x" * 100]))
    entries = kafka.array([kafka.int32(index) + batch for index in range(TOPIC_PARTITIONS)])
    with kafka.Connection(port, DEADLINE_S) as connection:
        for topic in topics_of(count):
            kafka.create_topic(connection, topic)
            answer = connection.ask(kafka.PRODUCE, 3, kafka.string(None) + kafka.int16(-1) +
                                    kafka.int32(DEADLINE_S * 1000) +
                                    kafka.array([kafka.string(topic) + entries]))
            answer.int32(), answer.string()
            for index, error, _ in answer.items(lambda it: (it.int32(), it.int16(), it.take(16))):
                if error != 0:
                    raise RuntimeError(f"produce to {topic}-{index}: error {error}")


def transaction(name: str, commits: bool) -> Conversation:
    """One transaction of one record. A step that the coordinator is not ready for is sent again."""
    def step(api: int, body: bytes, error_at: int, version: int = 0) -> Conversation:
        while True:
            answer = yield kafka.request(api, version, kafka.string(name) + body)
            answer.take(error_at)
            error = answer.int16()
            if error == 0:
                return answer
            if error not in RETRIABLE:
                raise RuntimeError(f"request {api} of {name}: error {error}")

    topic = kafka.int32(1) + kafka.string(TOPIC) + kafka.int32(1) + kafka.int32(0)
    answer = yield from step(kafka.INIT_PRODUCER_ID, kafka.int32(900000), 4)
    producer, epoch = answer.int64(), answer.int16()
    identity = kafka.int64(producer) + kafka.int16(epoch)
    batch = kafka.batch(attributes=TRANSACTIONAL, producer=producer, epoch=epoch, sequence=0)
    yield from step(ADD_PARTITIONS, identity + topic, 4 + len(topic))
    yield from step(kafka.PRODUCE, kafka.int16(-1) + kafka.int32(60000) + topic + kafka.blob(batch),
                    len(topic), version=3)
    return (yield from step(END_TRANSACTION, identity + kafka.int8(commits), 4))


def ids_fill(port: int, count: int) -> None:
    """One transaction for each id; every tenth is aborted."""
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(kafka.Connection(port, DEADLINE_S))
                       for _ in range(CONNECTIONS)]
        kafka.create_topic(connections[0], TOPIC)
        connections[0].ask(kafka.FIND_COORDINATOR, 1, kafka.string("id") + kafka.int8(1))
        for first in range(0, count, CONNECTIONS):
            going = {connection: transaction(f"id-{number}", number % 10 != 0)
                     for connection, number in zip(connections, range(first, count))}
            for connection, conversation in going.items():
                connection.send(next(conversation))
            while going:
                for connection, conversation in list(going.items()):
                    try:
                        connection.send(conversation.send(connection.answer()))
                    except StopIteration:
                        del going[connection]


def ids_served(port: int, count: int) -> bool:
    """The first thousand ids reach every partition of __transaction_state."""
    names = [kafka.compact(f"id-{number}") for number in range(min(count, 1000))]
    with kafka.Connection(port, DEADLINE_S) as connection:
        connection.send(kafka.request(DESCRIBE_TRANSACTIONS, 0,
                                      kafka.compact_array(names) + kafka.NO_TAGS, header_version=2))
        answer = connection.answer(flexible=True)
    answer.int32()
    for _ in range(answer.uvarint() - 1):
        if answer.int16() != 0:
            return False
        answer.compact(), answer.compact(), answer.take(22)
        for _ in range(answer.uvarint() - 1):
            answer.compact(), answer.take(4 * (answer.uvarint() - 1)), answer.uvarint()
        answer.uvarint()
    return True


def partitions_served(port: int, count: int) -> bool:
    """The record of every partition is below the high watermark."""
    entries = kafka.array([kafka.int32(index) + kafka.int64(-1)
                           for index in range(TOPIC_PARTITIONS)])
    with kafka.Connection(port, DEADLINE_S) as connection:
        for topic in topics_of(count)[::-1]:
            answer = connection.ask(kafka.LIST_OFFSETS, 1,
                                    kafka.int32(-1) + kafka.array([kafka.string(topic) + entries]))
            answer.int32(), answer.string()
            found = struct.iter_unpack(">ihqq", answer.take(22 * answer.int32()))
            if any(error != 0 or offset != 1 for _, error, _, offset in found):
                return False
    return True


def node_start(node: Topicfs) -> None:
    node.start(durability="fsync",
               extra=(f"num.partitions={TOPIC_PARTITIONS}", "topicfs.http.listener=none"))


def restart(node: Topicfs, shape: Shape, count: int) -> dict[str, float]:
    """Fills an empty node, kills it, and times its next start until it serves all that it had."""
    node.clear()
    try:
        node_start(node)
        shape.fill(node.port, count)
        node.kill()
        before = time.monotonic()
        node_start(node)
        wait_for(f"the {shape.name}", lambda: shape.served(node.port, count), pause_s=0.02)
        return {"time": time.monotonic() - before, "CPU": cpu_seconds(node.pid)}
    finally:
        node.kill()  # A clean stop of so many logs takes long, and the data is not needed.
        node.stop()
        node.clear()


def shape_rows(bench: typing.Any, shape: Shape) -> list[Row]:
    count = int(shape.size * bench.scale)
    results = interleave(bench, [bench.before, bench.topicfs_port],
                         lambda node, _number: restart(node, shape, count))
    rows = []
    for value in ("time", "CPU"):
        ours, theirs = (min(result[value] for result in results[name])
                        for name in ("topicfs", "before"))
        rows.append(Row(f"start after kill -9, {count} {shape.name}, {value}", f"{ours:.3g} s",
                        f"{theirs:.3g} s", ours / theirs, 1 / 3, True))
    return rows


def figure_restart(bench: typing.Any) -> list[Row]:
    """The best of the rounds, beside the program of --before, if any."""
    if bench.before is None:
        return []
    return (shape_rows(bench, Shape("partitions", PARTITIONS, partitions_fill, partitions_served)) +
            shape_rows(bench, Shape("transactional ids", IDS, ids_fill, ids_served)))
