#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures a mirror beside MirrorMaker 2, and prints Markdown.

    tests/bench/mirrors.py --build build-release --kafka tests/bench/kafka.sh --rounds 1    # about 2 minutes

The source and the target are one node each. The target syncs, as by default. MirrorMaker runs between the same
two nodes with its own defaults, and is left out without --kafka.

  catching-up  512 MiB of records of 1 KiB in 6 partitions. Only the last three quarters count, so MirrorMaker's start
               does not. CPU is the target's, plus MirrorMaker's
  lag          under 20 MiB/s, the time from a record's acknowledgement until the target has committed it
  switch       `topicfs mirror switch` of 1,000 partitions with records, and the target's CPU while they are idle
  distance     one partition, with each IP packet delayed by 25 ms each way. It needs root and /dev/net/tun
"""

import collections
import itertools
import os
import pathlib
import socket
import sys
import time

import contenders
import delay_line
import table
from table import Bench, Result

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "clients" / "beside"))

import protocol  # noqa: E402  pylint: disable=wrong-import-position

PARTITIONS = 6
RECORDS_PER_MIB = 1024
BATCHES_PER_MIB = 16
DELAY_S = 0.025
numbers = itertools.count()


class Site(contenders.Topicfs):
    def __init__(self, bench: Bench, name: str, port: int) -> None:
        super().__init__(bench, name, port=port)
        self.address = f"127.0.0.1:{port}"

    def begin(self, durability: str, *extra: str) -> None:
        self.start(durability, extra=["topicfs.http.listener=none", "topicfs.registry.listener=none",
                                      f"topicfs.mirror.dir={self.bench.folder}", *extra])
        self.connection = protocol.Connection(self.address)

    def fill(self, partitions: int, batches: int, *options: object) -> str:
        topic = f"bench-{next(numbers)}"
        self.create(topic, partitions)
        self.drive("produce", "--topic", topic, "--partitions", partitions, "--requests", batches, *options)
        return topic

    def ends(self, topic: str, partitions: int) -> list[int]:
        answer = self.connection.ask("list_offsets", 4, {"ReplicaId": -1, "Topics": [
            {"Name": topic, "Partitions": [{"PartitionIndex": index, "Timestamp": -1} for index in range(partitions)]}]})
        return [max(part["Offset"], 0) for part in answer["Topics"][0]["Partitions"]]

    def reach(self, topic: str, partitions: int, records: int) -> int:
        contenders.wait_for(f"{records} records in {topic}", lambda: sum(self.ends(topic, partitions)) >= records, pause_s=0.02)
        return sum(self.ends(topic, partitions))


class Mirror(contenders.Contender):
    def __init__(self, source: Site, target: Site, name: str = "mirror") -> None:
        super().__init__(source.bench, name)
        self.source, self.target = source, target

    def order(self, *words: str) -> float:
        return table.seconds_of(self.bench.topicfs, "mirror", *words, "-b", self.target.address)

    def copy(self, topic: str, address: str | None = None) -> None:
        (self.bench.folder / f"{topic}.properties").write_text(f"bootstrap.servers={address or self.source.address}\n")
        self.order("start", topic, "--topics", topic, "--no-schemas")

    def cpu_seconds(self) -> float:
        """With that of the threads that have ended."""
        stats = (pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")")[-1].split() for pid in [self.target.pid, *self.pids()])
        return sum(int(stat[11]) + int(stat[12]) for stat in stats) / os.sysconf("SC_CLK_TCK")

    def catch_up(self, topic: str, partitions: int, address: str | None = None) -> Result:
        records = sum(self.source.ends(topic, partitions))
        self.copy(topic, address)
        mib = (records - self.target.reach(topic, partitions, records // 4)) / RECORDS_PER_MIB
        begun, cpu = time.monotonic(), self.cpu_seconds()
        if mib == 0:
            raise RuntimeError("the copy was over before it could be measured: raise --scale")
        self.target.reach(topic, partitions, records)
        return {"rate": mib / (time.monotonic() - begun), "cpu": (self.cpu_seconds() - cpu) * 1024 / mib}


class MirrorMaker(Mirror):
    def copy(self, topic: str, address: str | None = None) -> None:
        prefixes = ("", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "offset.storage.",
                    "status.storage.", "config.storage.")
        settings = self.bench.folder / "maker.settings"
        settings.write_text("\n".join([
            f"clusters={topic},target", f"{topic}.bootstrap.servers={self.source.address}",
            f"target.bootstrap.servers={self.target.address}", f"{topic}->target.enabled=true", f"topics={topic}",
            f"target->{topic}.emit.heartbeats.enabled=false",
            "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
            *(f"{prefix}replication.factor=1" for prefix in prefixes)]))
        self.launch([self.bench.arguments.kafka, "tool", self.folder, "org.apache.kafka.connect.mirror.MirrorMaker", settings])


def sides_of(mirror: Mirror) -> list[Mirror]:
    return [mirror, MirrorMaker(mirror.source, mirror.target, "maker")] if mirror.bench.arguments.kafka else [mirror]


def measure_catching_up(bench: Bench, mirror: Mirror) -> None:
    def run(side: Mirror) -> Result:
        topic = side.source.fill(PARTITIONS, int(512 * BATCHES_PER_MIB * bench.scale))
        bench.settle(2 << 30)
        with table.stopped_afterwards(side):
            return side.catch_up(topic, PARTITIONS)

    results = bench.take_turns(sides_of(mirror), run)
    table.print_row("catching up", results, lambda result: result["rate"], table.MIB_PER_SECOND, 2)
    table.print_row("its CPU", results, lambda result: result["cpu"], table.CPU_PER_GIB, 0.2)


def lags_ms(side: Mirror, topic: str, seconds: float) -> list[float]:
    """Notes the source's ends every 5 ms, and when the target has passed them."""
    pending: collections.deque[tuple[float, list[int]]] = collections.deque()
    lags: list[float] = []
    until = time.monotonic() + seconds

    def sample() -> bool:
        if time.monotonic() < until:
            pending.append((time.monotonic(), side.source.ends(topic, PARTITIONS)))
        copied = side.target.ends(topic, PARTITIONS)
        while pending and all(end <= other for end, other in zip(pending[0][1], copied)):
            lags.append(1000 * (time.monotonic() - pending.popleft()[0]))
        return not pending and time.monotonic() >= until

    contenders.wait_for("the last samples", sample)
    return sorted(lags)


def measure_lag(bench: Bench, mirror: Mirror) -> None:
    def run(side: Mirror) -> Result:
        seconds = max(1, 10 * bench.scale)
        topic = side.source.fill(PARTITIONS, int(128 * BATCHES_PER_MIB * bench.scale))  # To warm up.
        with table.stopped_afterwards(side):
            side.copy(topic)
            side.target.reach(topic, PARTITIONS, sum(side.source.ends(topic, PARTITIONS)))
            bench.settle(1 << 30)
            with side.source.drive_beside("produce", "--topic", topic, "--partitions", PARTITIONS, "--rate", 20,
                                          "--milliseconds", int(1000 * seconds)) as load:
                lags = lags_ms(side, topic, seconds)
        if load.returncode != 0:
            raise RuntimeError("the producer has failed")
        return {"p99": lags[len(lags) * 99 // 100]}

    table.print_row("lag at 20 MiB/s, p99 (goal: under 200 ms)", bench.take_turns(sides_of(mirror), run),
                    lambda result: result["p99"], table.MILLISECONDS, None)


def measure_switch(bench: Bench, mirror: Mirror) -> None:
    count = int(1000 * bench.scale)
    topic = mirror.source.fill(count, count, "--batch-bytes", 1024)
    mirror.copy(topic)
    mirror.target.reach(topic, count, count)
    bench.settle(0)
    cpu, begun = mirror.cpu_seconds(), time.monotonic()
    contenders.wait_for("five idle seconds", lambda: time.monotonic() - begun >= 5, pause_s=0.05)
    table.print_cells(f"{count:,} idle partitions", f"{(mirror.cpu_seconds() - cpu) / 5:.1%} of a core", "", "", "")
    table.print_cells("their switch", f"{mirror.order('switch', topic):.2f} s", "", "", "under 5 s")


def measure_distance(bench: Bench, mirror: Mirror) -> None:
    source, port = mirror.source, bench.arguments.port + 4
    topic = source.fill(1, int(256 * BATCHES_PER_MIB * bench.scale))
    source.stop()
    with delay_line.long_link(DELAY_S) as (near, far), table.stopped_afterwards(source, mirror.target):
        source.begin("replicated", f"listeners=PLAINTEXT://{source.address},FAR://{near}:{port}",
                     f"advertised.listeners=PLAINTEXT://{source.address},FAR://{far}:{port}",
                     "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT", "topicfs.insecure=true")
        bench.settle(1 << 29)
        begun = time.monotonic()
        socket.create_connection((far, port), 10).close()
        trip_ms = 1000 * (time.monotonic() - begun)
        rate = mirror.catch_up(topic, 1, f"{far}:{port}")["rate"]
    table.print_cells(f"one partition, {trip_ms:.0f} ms of round trip", table.MIB_PER_SECOND.text(rate), "", "", "at least 20 MiB/s")


FIGURES = {"catching-up": measure_catching_up, "lag": measure_lag, "switch": measure_switch, "distance": measure_distance}


def measure_all(bench: Bench) -> None:
    table.print_head("work", "a mirror", "MirrorMaker 2", "ratio", "goal")
    source, target = Site(bench, "source", bench.arguments.port), Site(bench, "target", bench.arguments.port + 2)
    for name in bench.arguments.names:
        with bench.attempt(name), table.stopped_afterwards(source, target):
            source.begin("replicated")
            target.begin("fsync")
            FIGURES[name](bench, Mirror(source, target))


if __name__ == "__main__":
    table.main(__doc__, FIGURES, lambda _: None, measure_all)
