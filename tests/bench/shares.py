#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures share groups of topicfs beside those of Apache Kafka, both with their default settings,
and prints Markdown. Without --kafka it measures topicfs alone.

    tests/bench/shares.py --build build-release --kafka tests/bench/kafka.sh    # about 5 minutes
    tests/bench/shares.py --build build-release --before PROGRAM    # beside an older topicfs

One node of each broker with its default settings, so topicfs syncs each acknowledgement and Kafka
does not. In each run a new group reads 4.8 million records of 100 bytes, in batches of 150. The
consumers of `drive_shares` do no work. Like Java's they ask for 500 records and accept them in the
next fetch; they send no heartbeats. A record that comes twice fails the run. `--set
topicfs.durability=replicated` leaves the sync out.

  one          1 consumer
  sixteen      16 consumers of one partition, whose window of 2,000 records serves four of them at a
               time
  wide         16 consumers with a partition each
"""

import argparse
import functools
import json
import time

import contenders
import table
from figures import latency
from table import Bench, Contender, Result

RECORD_BYTES = 100
BATCH_RECORDS = 150  # As many as a Java producer puts into its batch of 16 KiB.
RECORDS = 4_800_000
WARM_SECONDS = 30
CPU_PER_MILLION = table.Unit("CPU ms per million records", False)

# Title, consumers, partitions.
WORKS = {
    "one": ("1 consumer", 1, 1),
    "sixteen": ("16 consumers of 1 partition", 16, 1),
    "wide": ("16 consumers of 16 partitions", 16, 16),
}


def fill(bench: Bench, side: Contender, partitions: int) -> int:
    """Makes the topic for this number of partitions, and returns its records."""
    topic = f"jobs-{partitions}"
    batches = max(1, int(RECORDS * bench.scale) // BATCH_RECORDS // partitions) * partitions
    contenders.create_replicated(side, topic, partitions, 1, {})
    side.drive("produce", "--topic", topic, "--partitions", partitions, "--in-flight", 5, "--acks", -1,
               "--record-bytes", RECORD_BYTES, "--batch-bytes", RECORD_BYTES * BATCH_RECORDS,
               "--requests", batches)
    return batches * BATCH_RECORDS


def consume(bench: Bench, consumers: int, partitions: int, records: int, side: Contender) -> Result:
    """A new group reads the whole topic."""
    before = contenders.cpu_seconds(side.pid)
    result: Result = json.loads(table.output_of(
        bench.program("drive_shares"), "127.0.0.1", side.port, f"group-{time.monotonic_ns()}",
        f"jobs-{partitions}", partitions, consumers, records))
    result["cpu_ms"] = (contenders.cpu_seconds(side.pid) - before) * 1e9 / result["records"]
    return result


def measure_all(bench: Bench) -> None:
    arguments = bench.arguments
    ours = contenders.Topicfs(bench, port=arguments.port)
    kafkas = [contenders.Kafka(bench, arguments.kafka, 1, arguments.kafka_port)] if arguments.kafka else []
    olders = [contenders.Topicfs(bench, "before", arguments.before, arguments.port + 2)] if arguments.before else []
    if kafkas and olders:
        raise SystemExit("give either --kafka or --before")
    sides = [ours, *kafkas, *olders]
    rate_goal, cpu_goal = (0.95, 1.05) if olders else (1, 0.5)
    works = [WORKS[name] for name in arguments.names]
    table.print_head("work", " ".join(["topicfs", *(f"`{setting}`" for setting in arguments.set)]),
                     *(("Apache Kafka" if kafkas else "before", "ratio", "goal") if len(sides) > 1 else ()))
    with bench.attempt("share groups"), table.stopped_afterwards(*sides):
        for node in ours, *olders:
            node.start(durability=None, extra=arguments.set)
        for kafka in kafkas:
            kafka.start()
        records = {partitions: min(fill(bench, side, partitions) for side in sides)
                   for partitions in sorted({work[2] for work in works})}
        for title, consumers, partitions in works:
            measure = functools.partial(consume, bench, consumers, partitions, records[partitions])
            for node in ours, *olders:
                measure(node)  # The first group makes the coordinators' topics.
            warm_until = time.monotonic() + WARM_SECONDS * bench.scale / len(works)
            while kafkas and time.monotonic() < warm_until:
                measure(kafkas[0])
            results = bench.take_turns(sides, measure)
            table.print_row(title, results, latency("records_per_second"), table.RECORDS_PER_SECOND, rate_goal)
            table.print_row("the same: the broker's CPU", results, latency("cpu_ms"), CPU_PER_MILLION, cpu_goal)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE",
                        help="a setting of topicfs; may be repeated")
    parser.add_argument("--before", metavar="PROGRAM", help="an older topicfs to compare with")
    parser.add_argument("--kafka-port", type=int, default=19092, help="the first of 2 free ports")


if __name__ == "__main__":
    table.main(__doc__, WORKS, add_options, measure_all)
