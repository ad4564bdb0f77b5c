#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What watchers wait for and what they cost, beside an older program.

    tests/bench/inotify.py --build build-release --older PROGRAM

delay      From sending a Produce until a program that has the file open is woken by inotify and has read the record. Records come
           at random times, 50 a second. The older program gets -o inotify=on, since 0.6.0 reports nothing without it.
produce    Into 1,000 partitions after `ls -lR`, with nobody watching and the default options of both mounts. The processor
           time includes that of the process topicfs-notify.
selectors  The node's memory after reading `.json/0@OFFSET` for 10,000 offsets, and for 100,000. 0.6.0 needs 2.5 GiB for it.
"""

import argparse
import concurrent.futures
import os
import pathlib
import random
import socket
import struct
import sys
import time

import contenders
import table
from table import Bench, Result

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "mount"))
from watchers import Inotify, read_on  # noqa: E402

RECORDS = 1000
RECORDS_PER_SECOND = 50
PARTITIONS = 1000
PRODUCE_MS = 3000
PRODUCE_TURNS = 2  # For each round: a difference of 3 % needs many.
SELECTORS = 100_000
MIB = 1 << 20


class Node(contenders.Topicfs):
    options: tuple[str, ...] = ()

    def command(self, durability: str | None, mount: bool, extra: tuple[str, ...] = ()) -> list[str]:
        program, *words = super().command(durability, mount, extra)
        return [program, *self.options, *words]

    def pids(self) -> list[int]:
        return [self.pid, int(table.output_of("pgrep", "-P", self.pid, "-x", "topicfs-notify"))]


def wait_until(due: float) -> None:
    time.sleep(max(0, due - time.monotonic()))


def produce_at_random(node: Node, batch: bytes, count: int) -> list[float]:
    """Returns when each record was sent. The request is a Produce of version 3, for partition 0 of `t`."""
    request = struct.pack(">hhihhhiih1siii", 0, 3, 0, -1, -1, -1, 30000, 1, 1, b"t", 1, 0, len(batch)) + batch
    pauses, sent = random.Random(1), []
    with socket.create_connection(("127.0.0.1", node.port)) as client, client.makefile("rb") as answers:
        for _ in range(count):
            wait_until(time.monotonic() + pauses.expovariate(RECORDS_PER_SECOND))
            sent.append(time.monotonic())
            client.sendall(struct.pack(">i", len(request)) + request)
            (error,) = struct.unpack_from(">h", answers.read(int.from_bytes(answers.read(4))), 19)
            if error != 0:
                raise RuntimeError(f"{node.name} refused a record with error {error}")
    return sent


def delays_ms(node: Node, count: int) -> list[float]:
    node.create("t")
    node.drive("produce", "--topic", "t", "--requests", 1, "--record-bytes", 100, "--batch-bytes", 100)
    batch = (node.mount / "t/.raw/0").read_bytes()
    inotify = Inotify()
    read: list[float] = []
    with open(node.file(), "rb") as file, concurrent.futures.ThreadPoolExecutor() as pool:
        line_bytes = len(read_on(file.fileno()))
        inotify.watch(str(node.file()))
        wait_until(time.monotonic() + 0.5)  # 0.6.0 misses the records before its first look.
        sent = pool.submit(produce_at_random, node, batch, count)
        while len(read) < count:
            if not inotify.events(10):
                raise RuntimeError(f"{node.name} reported {len(read)} of {len(sent.result())} records")
            lines = len(read_on(file.fileno())) // line_bytes
            read += [time.monotonic()] * lines
    os.close(inotify.descriptor)
    return sorted(1000 * (end - begun) for begun, end in zip(sent.result(), read, strict=True))


def print_pair(work: str, values: list[float], unit: str, most: float | None = None) -> None:
    goal = "" if most is None else f"at most {most:g} {unit}" + ("" if values[0] <= most else ": missed")
    table.print_cells(work, *(f"{value:,.1f} {unit}" for value in values), "", goal)


def measure_delay(bench: Bench, sides: list[Node]) -> None:
    sides[1].options = ("-o", "inotify=on")
    count = int(RECORDS * bench.scale)
    for node in sides:
        node.start(None, True)
    delays = [delays_ms(node, count) for node in sides]
    print_pair("from a client's record to a watcher, p50", [each[count // 2] for each in delays], "ms")
    print_pair("the same, p99", [each[count * 99 // 100] for each in delays], "ms", 100)


def measure_produce(bench: Bench, sides: list[Node]) -> None:
    partitions = int(PARTITIONS * bench.scale)
    # Small batches without syncs, so that the processors are the limit and the disk hides nothing.
    load = ("produce", "--topic", "t", "--partitions", partitions, "--connections", 2, "--in-flight", 5,
            "--record-bytes", 100, "--batch-bytes", 100)

    def produce(node: Node) -> Result:
        """The notifier reaches its full rate before the measurement. Its backlog must not burden the other side."""
        node.start("replicated", True)
        table.output_of("ls", "-lR", node.mount)
        node.drive(*load, "--milliseconds", 500)
        result: Result = node.drive(*load, "--milliseconds", int(PRODUCE_MS * bench.scale))
        node.stop()
        return result

    for node in sides:
        node.start("replicated", True)
        node.create("t", partitions)
        node.drive(*load, "--requests", 4 * partitions)
        node.stop()
    results: list[list[Result]] = [[], []]
    for _ in range(PRODUCE_TURNS):
        results = [old + new for old, new in zip(results, bench.take_turns(sides, produce, 512 * MIB))]
    table.print_row(f"produce into {partitions:,} partitions after `ls -lR`", results,
                    lambda result: result["requests"] / result["seconds"], table.RECORDS_PER_SECOND, 0.97)
    table.print_row("the same, processor time", results, lambda result: 1e6 * result["cpu_seconds"] / result["requests"],
                    table.Unit("µs a record", False), None)


def selectors_mib(node: Node, count: int) -> list[float]:
    """As a program that polls from its last offset: each read is short."""
    node.start("replicated", True)
    node.create("t")
    sizes = []
    for first in range(0, count, 10):
        with open(node.file(), "ab") as file:
            file.write(b"record\n" * 10)
        for offset in range(first, first + 10):
            descriptor = os.open(f"{node.mount}/t/.json/0@{offset}", os.O_RDONLY)
            if os.read(descriptor, 4096).count(b"\n") != first + 10 - offset:
                raise RuntimeError(f"{node.name} gave wrong records from offset {offset}")
            os.close(descriptor)
        if first + 10 in (count // 10, count):
            sizes.append(contenders.memory_bytes(node.pid) / MIB)
    node.stop()
    return sizes


def measure_selectors(bench: Bench, sides: list[Node]) -> None:
    count = int(SELECTORS * bench.scale) // 100 * 100
    sizes = [selectors_mib(node, count) for node in sides]
    print_pair(f"memory after {count // 10:,} selectors", [few for few, _ in sizes], "MiB")
    print_pair(f"memory after {count:,} selectors", [many for _, many in sizes], "MiB")
    print_pair("the difference", [many - few for few, many in sizes], "MiB", 16)


WORKS = {"delay": measure_delay, "produce": measure_produce, "selectors": measure_selectors}


def measure_all(bench: Bench) -> None:
    table.print_head("work", "topicfs", "the older program", "ratio", "goal")
    for name in bench.arguments.names:
        sides = [Node(bench, port=bench.arguments.port), Node(bench, "older", bench.arguments.older.resolve(), bench.arguments.port + 2)]
        with bench.attempt(name), table.stopped_afterwards(*sides):
            WORKS[name](bench, sides)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--older", type=pathlib.Path, required=True, help="the older topicfs, built in the same way")


if __name__ == "__main__":
    table.main(__doc__, WORKS, add_options, measure_all)
