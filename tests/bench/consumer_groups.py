#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures consumer groups (KIP-848) beside Apache Kafka, both with their default settings, and prints
Markdown. Without --kafka it measures topicfs alone.

One node, default settings, members of the protocol of KIP-848 that send heartbeats as the Java
client does and read no records.

  changes      200 members over 1,000 partitions. Three times one joins and one leaves: how many
               partitions stop, and how long until each has its owner. It fails if a partition stops
               and does not move. Beside: Kafka
  heartbeats   the broker's CPU for 10,000 members in 100 groups, each with its own connection. A
               process must be allowed 11,000 files. Beside: Kafka
"""

import argparse
import asyncio
import collections
import contextlib
import pathlib
import resource
import statistics
import struct
import sys
import time
import typing

import contenders
import table
from table import Bench, Contender, Result

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "clients" / "beside"))

import protocol  # noqa: E402

HEARTBEAT = protocol.load_schema("consumer_group_heartbeat")
INTERVAL_S = 5
COORDINATOR_NOT_READY = (14, 15, 16)
CHANGES = 3
PARTITIONS = table.Unit("partitions", False)
SECONDS = table.Unit("s", False)
CORE = table.Unit("% of a core", False)


class Group:
    """Members that behave as the Java client does: each has a connection, sends only the fields that have changed,
    and acknowledges a new assignment at once. They read no records."""

    def __init__(self, port: int, topic: str, partitions: int) -> None:
        self.port, self.topic, self.partitions = port, topic, partitions
        self.name = f"group-{time.monotonic_ns()}"
        self.owners: dict[int, str] = {}
        self.stopped: set[int] = set()
        self.epochs: dict[str, int] = {}
        self.tasks: dict[str, asyncio.Task[None]] = {}

    def frame(self, member: str, epoch: int, **fields: typing.Any) -> bytes:
        body = protocol.Encoder(HEARTBEAT.request, 1).encode(
            {"GroupId": self.name, "MemberId": member, "MemberEpoch": epoch} | fields)
        return struct.pack(">ihhihb", len(body) + 11, HEARTBEAT.key, 1, 0, 0, 0) + body

    def assign(self, member: str, partitions: set[int]) -> None:
        for partition in [one for one, owner in self.owners.items() if owner == member and one not in partitions]:
            del self.owners[partition]
            self.stopped.add(partition)
        for partition in partitions:
            if self.owners.setdefault(partition, member) != member:
                raise RuntimeError(f"partition {partition} has two owners")

    async def live(self, member: str, delay_s: float) -> None:
        await wait_seconds(delay_s)
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
        frame = self.frame(member, 0, RebalanceTimeoutMs=300000, SubscribedTopicNames=[self.topic], TopicPartitions=[])
        last, answer = b"", {}
        try:
            while True:
                writer.write(frame)
                raw = await reader.readexactly(struct.unpack(">i", await reader.readexactly(4))[0])
                if raw != last:  # Decoding every answer would take more time than the broker does.
                    last, answer = raw, protocol.Decoder(HEARTBEAT.response, 1, raw[5:]).decode()
                    if answer["ErrorCode"] == 0:
                        frame = self.next_frame(member, answer)
                    elif answer["ErrorCode"] not in COORDINATOR_NOT_READY:
                        raise RuntimeError(f"a heartbeat was answered with error {answer['ErrorCode']}")
                if answer["Assignment"] is None:
                    await wait_seconds(answer["HeartbeatIntervalMs"] / 1000 or INTERVAL_S)
        finally:
            self.assign(member, set())
            self.epochs.pop(member, None)
            writer.write(self.frame(member, -1))
            await reader.read(4)
            writer.close()

    def next_frame(self, member: str, answer: dict[str, typing.Any]) -> bytes:
        self.epochs[member] = answer["MemberEpoch"]
        if answer["Assignment"] is None:
            return self.frame(member, answer["MemberEpoch"])
        topics = answer["Assignment"]["TopicPartitions"]
        self.assign(member, {partition for topic in topics for partition in topic["Partitions"]})
        return self.frame(member, answer["MemberEpoch"], TopicPartitions=topics)

    def join(self, member: str, delay_s: float = 0) -> None:
        self.tasks[member] = asyncio.create_task(self.live(member, delay_s))

    async def leave(self, *members: str) -> None:
        tasks = [self.tasks.pop(member) for member in members]
        for task in tasks:
            task.cancel()
        for task in tasks:
            with contextlib.suppress(asyncio.CancelledError):
                await task

    def is_balanced(self) -> bool:
        counts = collections.Counter(self.owners.values())
        shares = [counts[member] for member in self.tasks]
        return len(self.owners) == self.partitions and max(shares) - min(shares) <= 1

    def is_quiet(self) -> bool:
        return self.is_balanced() and len(self.epochs) == len(self.tasks) and len(set(self.epochs.values())) == 1

    async def wait_until(self, holds: typing.Callable[[], bool]) -> None:
        deadline = time.monotonic() + contenders.DEADLINE_S
        while not holds():
            for task in self.tasks.values():
                if task.done():
                    raise RuntimeError(f"a member ended: {task.exception()!r}")
            if time.monotonic() > deadline:
                raise RuntimeError("a group did not settle")
            await asyncio.sleep(0.02)


async def wait_seconds(seconds: float) -> None:
    """The members' intervals and the span of a measurement are times, not conditions."""
    await asyncio.sleep(seconds)


async def form(side: Contender, topic: str, partitions: int, count: int, members: int) -> list[Group]:
    """The heartbeats are spread evenly over the interval, as those of independent processes are."""
    groups = [Group(side.port, topic, partitions) for _ in range(count)]
    for number in range(count * members):
        groups[number % count].join(f"member-{number}", INTERVAL_S * number / (count * members))
    for group in groups:
        await group.wait_until(group.is_quiet)
    return groups


async def changes(side: Contender, members: int, partitions: int) -> Result:
    """Means over several joins and leaves. Fails if a partition stops and comes back to its owner."""
    group, = await form(side, "wide", partitions, 1, members)
    seen = collections.defaultdict(list)
    for number in range(CHANGES):
        for change in ("join", "leave"):
            before, begun = dict(group.owners), time.monotonic()
            group.stopped.clear()
            if change == "join":
                group.join(f"late-{number}")
            else:
                await group.leave(f"member-{number * members // CHANGES}")
            await group.wait_until(group.is_balanced)
            seen[f"{change}_s"].append(time.monotonic() - begun)
            await group.wait_until(group.is_quiet)
            seen[f"{change}_stopped"].append(len(group.stopped))
            if any(before[partition] == group.owners[partition] for partition in group.stopped):
                raise RuntimeError(f"{side.name} stopped a partition that did not move")
    await group.leave(*group.tasks)
    return {name: statistics.mean(values) for name, values in seen.items()}


async def heartbeats(side: Contender, count: int, members: int, seconds: float) -> Result:
    groups = await form(side, "narrow", 100, count, members)
    before = sum(map(contenders.cpu_seconds, side.pids()))
    await wait_seconds(seconds)
    used = sum(map(contenders.cpu_seconds, side.pids())) - before
    for group in groups:
        await group.leave(*group.tasks)
    return {"percent": 100 * used / seconds}


def measure_changes(bench: Bench, sides: list[Contender]) -> None:
    members, partitions = int(200 * bench.scale), int(1000 * bench.scale)
    for side in sides:
        side.create("wide", partitions)
    results = bench.take_turns(sides, lambda side: asyncio.run(changes(side, members, partitions)))
    for change in ("join", "leave"):
        table.print_row(f"{members} members, {partitions:,} partitions, one {change}s: stopped", results,
                        lambda result: result[f"{change}_stopped"], PARTITIONS, 1)
        table.print_row("the same: until every partition has its owner", results,
                        lambda result: result[f"{change}_s"], SECONDS, 1)


def measure_heartbeats(bench: Bench, sides: list[Contender]) -> None:
    count = max(1, int(100 * bench.scale))
    for side in sides:
        side.create("narrow", 100)
    results = bench.take_turns(sides, lambda side: asyncio.run(heartbeats(side, count, 100, 4 * INTERVAL_S)))
    table.print_row(f"heartbeats of {count * 100:,} members in {count} groups: the broker's CPU", results,
                    lambda result: result["percent"], CORE, None)


WORKS = {"changes": measure_changes, "heartbeats": measure_heartbeats}


def measure_all(bench: Bench) -> None:
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    ours = contenders.Topicfs(bench, port=bench.arguments.port)
    script = bench.arguments.kafka
    kafkas = [contenders.Kafka(bench, script, 1, bench.arguments.kafka_port)] if script else []
    table.print_head("work", "topicfs", *(("Apache Kafka", "ratio", "goal") if script else ()))
    with bench.attempt("the brokers start"), table.stopped_afterwards(ours, *kafkas):
        ours.start(durability=None)
        for kafka in kafkas:
            kafka.start()
        for side in (ours, *kafkas):
            # Kafka creates the topic of the groups when a coordinator is first asked for.
            protocol.Connection(f"127.0.0.1:{side.port}").ask("find_coordinator", 3, {"Key": "any"})
        for name in bench.arguments.names:
            with bench.attempt(name):
                WORKS[name](bench, [ours, *kafkas])


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--kafka-port", type=int, default=19092, help="the first of 2 free ports")


if __name__ == "__main__":
    table.main(__doc__, WORKS, add_options, measure_all)
