# SPDX-License-Identifier: Apache-2.0
"""The four sides of headline.py, and how they take turns: topicfs and Apache Kafka, each with and without syncs."""

import contextlib
import dataclasses
import os
import signal
import typing

import bursts
import contenders
import table
from table import Bench, Contender, Result
from three_nodes import kafka

TOUCH_BYTES = 1 << 30
QUIET_SECONDS = 0.3
DELETE_SOON = "log.segment.delete.delay.ms=200"

Load = typing.Callable[["Side", str], Result]  # The second argument is the topic.


@dataclasses.dataclass(frozen=True)
class Side:
    name: str
    broker: Contender
    idle_bytes: int
    configs: dict[str, object] = dataclasses.field(default_factory=dict)
    has_journal: bool = False

    @contextlib.contextmanager
    def awake(self) -> typing.Iterator[None]:
        """An idle node grows and erases its journal. It is paused between its turns, so that the other sides
        have the disk to themselves."""
        if self.has_journal:
            os.kill(self.broker.pid, signal.SIGCONT)
        yield
        if self.has_journal:
            bursts.wait_for_idle_disk(self.broker.bench, QUIET_SECONDS)
            os.kill(self.broker.pid, signal.SIGSTOP)

    def create(self, work: str, partitions: int) -> str:
        topic = "-".join([work, *self.configs])
        contenders.create_replicated(self.broker, topic, partitions, 1, self.configs)
        return topic

    def delete(self, topic: str) -> None:
        """Returns when the records have left the disk."""
        with kafka.Connection(self.broker.port, contenders.DEADLINE_S) as connection:
            answer = connection.ask(kafka.DELETE_TOPICS, 1, kafka.array([kafka.string(topic)]) + kafka.int32(60000))
        answer.int32()
        for _, code in answer.items(lambda item: (item.string(), item.int16())):
            if code:
                raise RuntimeError(f"{self.name} refused to delete {topic}: error {code}")
        contenders.wait_for(f"{self.name} to delete {topic}",
                            lambda: not any(self.broker.folder.glob(f"*/{topic}-[0-9]*")), pause_s=0.05)


def start_node(node: Contender, durability: str | None) -> None:
    node.start(durability, mount=True, extra=[DELETE_SOON, "topicfs.trash.retention.ms=0", bursts.metrics_setting(node.port),
                                              f"topicfs.registry.listener=127.0.0.1:{node.port + 4}"])


@contextlib.contextmanager
def running(bench: Bench) -> typing.Iterator[list[Side]]:
    """One Kafka serves both of its sides, so both share its warm-up."""
    synced: Contender = contenders.Topicfs(bench, port=bench.arguments.port)
    unsynced = contenders.Topicfs(bench, "replicated", port=bench.arguments.port + 2)
    peer = contenders.Kafka(bench, bench.arguments.kafka, 1, bench.arguments.kafka_port)
    with table.stopped_afterwards(synced, unsynced, peer):
        peer.start([DELETE_SOON, "log.initial.task.delay.ms=1000"])
        start_node(synced, None)
        # A second node would take half of the program's pages as its share.
        ours, theirs = contenders.memory_bytes(synced.pid), contenders.memory_bytes(peer.pid)
        start_node(unsynced, "replicated")
        try:
            yield [Side("topicfs, synced (default)", synced, ours, has_journal=True),
                   Side("Kafka, synced", peer, theirs, {"flush.messages": 1}),
                   Side("topicfs, unsynced", unsynced, ours), Side("Kafka, unsynced (default)", peer, theirs)]
        finally:
            synced.process.send_signal(signal.SIGCONT)


def turn(bench: Bench, side: Side, topic: str, load: Load, touch_bytes: int) -> Result:
    """The disk is idle before the load, and the memory is touched."""
    bench.settle(0)
    bursts.wait_for_idle_disk(bench, bursts.IDLE_SECONDS if side.has_journal else QUIET_SECONDS)
    bench.settle(touch_bytes)
    before = contenders.process_cpu_seconds(side.broker.pid)
    return {**load(side, topic), "cpu_seconds": contenders.process_cpu_seconds(side.broker.pid) - before}


def turns_on_one_topic(bench: Bench, sides: list[Side], work: str, partitions: int, warm: Load, load: Load,
                       touch_bytes: int) -> list[list[Result]]:
    """For small loads into many partitions, which take long to create."""
    topics = {}
    for side in sides:
        with side.awake():
            topics[side.name] = side.create(work, partitions)
            warm(side, topics[side.name])

    def measure(side: Side) -> Result:
        with side.awake():
            return turn(bench, side, topics[side.name], load, touch_bytes)

    return bench.take_turns(sides, measure)


def turns_on_new_topics(bench: Bench, sides: list[Side], work: str, partitions: int, load: Load) -> list[list[Result]]:
    """For loads that would fill the disk."""
    def measure(side: Side) -> Result:
        with side.awake():
            topic = side.create(work, partitions)
            result = turn(bench, side, topic, load, TOUCH_BYTES)
            side.delete(topic)
        return result

    return bench.take_turns(sides, measure)
