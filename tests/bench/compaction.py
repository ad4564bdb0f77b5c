#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures compacted topics, and prints Markdown. Records have 1 KiB, and kcat writes and reads them.

  cpu     beside another topicfs: the CPU time for compacting 512 MiB of which half stays, and for a fetch of that half
  keys    beside Apache Kafka: the time until a new kcat has read the 5,000 keys that are left of 2 GB.
          They lie at the log's end, or are spread over it. Segments have 1 GiB or 1 MiB.
"""

import argparse
import pathlib
import subprocess
import time
import typing

import contenders
import table
from figures import cpu_per_gib, latency
from table import Bench, Contender, Result

KEYS = 5000
VALUE = b"v" * 1000
SETTINGS = ("log.cleaner.backoff.ms=200",)
KeyOf = typing.Callable[[int], int]


def address(side: Contender) -> str:
    return f"127.0.0.1:{side.port}"


def configure(bench: Bench, side: Contender, topic: str, setting: str) -> None:
    table.output_of(bench.build / "broker/daemon/topicfs-tools", "kafka-configs", "--bootstrap-server", address(side),
                    "--alter", "--topic", topic, "--add-config", setting)


def write(side: Contender, topic: str, keys: typing.Iterable[int]) -> None:
    with subprocess.Popen(["kcat", "-P", "-b", address(side), "-t", topic, "-K", ","], stdin=subprocess.PIPE) as kcat:
        assert kcat.stdin is not None
        kcat.stdin.writelines(b"%d,%s\n" % (key, VALUE) for key in keys)
    if kcat.returncode != 0:
        raise RuntimeError(f"kcat could not write to {side.name}")


def fill(bench: Bench, side: Contender, count: int, key_of: KeyOf, segment_bytes: int) -> str:
    """A new topic whose compaction is held back. One more record lies alone in the active segment."""
    topic = f"keys-{time.monotonic_ns()}"
    side.create(topic, segment_bytes=segment_bytes, retention_ms=-1)
    write(side, topic, map(key_of, range(count)))
    configure(bench, side, topic, "segment.ms=1")
    while len(stored_sizes(side, topic)) < 2 or stored_sizes(side, topic)[-1] > 2 * len(VALUE):
        write(side, topic, [-1])
    return topic


def stored_sizes(side: Contender, topic: str) -> list[int]:
    try:
        return [file.stat().st_size for file in sorted(side.folder.glob(f"*/{topic}-0/*.log"))]
    except FileNotFoundError:  # Compaction has just replaced one.
        return stored_sizes(side, topic)


def compact(bench: Bench, side: Contender, topic: str, left: int) -> None:
    configure(bench, side, topic, "cleanup.policy=compact")
    contenders.wait_for(f"{side.name} to compact", lambda: sum(stored_sizes(side, topic)) < 1.1 * left * len(VALUE),
                        deadline_s=600, pause_s=0.2)


def read(side: Contender, topic: str, count: int) -> Result:
    cpu, began = contenders.process_cpu_seconds(side.pid), time.monotonic()
    keys = table.output_of("kcat", "-C", "-b", address(side), "-t", topic, "-o", "beginning", "-c", count, "-f", "%k\n")
    seconds = time.monotonic() - began
    if len(set(keys.split())) != count:
        raise RuntimeError(f"kcat has not read each key of {side.name} once")
    return {"ms": seconds * 1e3, "cpu_seconds": contenders.process_cpu_seconds(side.pid) - cpu, "bytes": count * len(VALUE)}


def measure_cpu(bench: Bench) -> None:
    if bench.arguments.beside is None:
        raise RuntimeError("it needs --beside")
    sides = [contenders.Topicfs(bench, port=bench.arguments.port),
             contenders.Topicfs(bench, "beside", bench.arguments.beside, bench.arguments.port + 10)]
    left = int((1 << 18) * bench.scale)
    topics: dict[Contender, str] = {}

    def compaction(side: Contender) -> Result:
        topics[side] = fill(bench, side, 2 * left, lambda number: number // 2, 1 << 30)
        cpu = contenders.process_cpu_seconds(side.pid)
        compact(bench, side, topics[side], left)
        return {"cpu_seconds": contenders.process_cpu_seconds(side.pid) - cpu, "bytes": 2 * left * len(VALUE)}

    with table.stopped_afterwards(*sides):
        for side in sides:
            side.start(durability=None, extra=SETTINGS)
        table.print_head("work", "topicfs", "beside", "ratio", "goal")
        table.print_row("compaction", bench.take_turns(sides, compaction, 1 << 30), cpu_per_gib, table.CPU_PER_GIB, 1.03)
        table.print_row("a fetch of what is left", bench.take_turns(sides, lambda side: read(side, topics[side], left)),
                        cpu_per_gib, table.CPU_PER_GIB, 1.03)


def measure_keys(bench: Bench) -> None:
    ours = contenders.Topicfs(bench, port=bench.arguments.port)
    kafka = contenders.Kafka(bench, bench.arguments.kafka or pathlib.Path(__file__).with_name("kafka.sh"))
    sides, count = [ours, kafka], int(400 * bench.scale) * KEYS
    layouts: dict[str, KeyOf] = {"at the end": lambda number: number % KEYS, "spread": lambda number: number * KEYS // count}
    with table.stopped_afterwards(*sides):
        ours.start(durability=None, extra=SETTINGS)
        kafka.start(SETTINGS)
        table.print_head("5,000 keys", "topicfs", "Apache Kafka", "ratio", "goal")
        for size, segment_bytes in ("1 GiB", 1 << 30), ("1 MiB", 1 << 20):
            for place, key_of in layouts.items():
                topics = {side: fill(bench, side, count, key_of, segment_bytes) for side in sides}
                for side in sides:
                    compact(bench, side, topics[side], KEYS)
                for _ in range(20):  # Kafka's compiler needs some fetches.
                    read(kafka, topics[kafka], KEYS)
                results = bench.take_turns(sides, lambda side: read(side, topics[side], KEYS))
                table.print_row(f"{place}, segments of {size}", results, latency("ms"), table.MILLISECONDS, 1)


FIGURES = {"cpu": measure_cpu, "keys": measure_keys}


def measure_all(bench: Bench) -> None:
    for name in bench.arguments.names:
        with bench.attempt(name):
            FIGURES[name](bench)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--beside", type=pathlib.Path, help="the other topicfs")
    parser.set_defaults(rounds=5)


if __name__ == "__main__":
    table.main(__doc__, FIGURES, add_options, measure_all)
