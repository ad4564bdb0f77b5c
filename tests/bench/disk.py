#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures how much of a disk one node with default settings gives to producers, and prints
Markdown.

    tests/bench/disk.py --build build-release --kafka tests/bench/kafka.sh    # as root, about 14 minutes

The loads are `one`, `six` and `many` of defaults.py. It needs the controllers `blkio` and `memory`
of cgroup v1, perf, and disk space for a minute of writing.

  slow         runs of 20 s on an ext4 that is throttled to 40 MiB/s and 3,000 operations a second.
               The time includes a `sync` at the end, which writes the journal's bytes for the
               second time
  second       the same with the journal on a second such disk (topicfs.journal.dir)
  long         one run of 60 s each beside Kafka, with the page cache limited to 1 GiB. The disk's own
               rate is that of `dd`
  serial       the processor time of the thread that writes the journal's records, and of the whole
               node
"""

import argparse
import contextlib
import copy
import os
import pathlib
import tempfile
import typing

import contenders
import defaults
import table
from figures import mib_rate
from table import Bench, Contender, Result

IN_FLIGHT = {1: 5, 6: 5, 200: 1}  # By the number of partitions.
SLOW_MIB, SLOW_OPERATIONS = 40, 3000
CACHE_BYTES = 1 << 30
SAMPLES_PER_SECOND = 2000
CGROUPS = pathlib.Path("/sys/fs/cgroup")


def produce(side: Contender, partitions: int, seconds: float,
            batch_bytes: int = defaults.BATCH_BYTES) -> Result:
    return defaults.produce(side, f"t{partitions}", partitions, IN_FLIGHT[partitions],
                            1000 * seconds, batch_bytes)


def prepare(side: Contender, partitions: int) -> None:
    contenders.create_replicated(side, f"t{partitions}", partitions, 1, {})
    produce(side, partitions, 1)


@contextlib.contextmanager
def node(bench: Bench, partitions: int, *settings: str) -> typing.Iterator[Contender]:
    ours = contenders.Topicfs(bench, port=bench.arguments.port)
    with table.stopped_afterwards(ours):
        ours.start(durability=None, extra=[*settings, *bench.arguments.set])
        prepare(ours, partitions)
        yield ours


@contextlib.contextmanager
def slow_disk(folder: pathlib.Path, direction: str = "write") -> typing.Iterator[None]:
    """An ext4 in memory that is limited like a small cloud volume. No other device is limited."""
    with contextlib.ExitStack() as stack:
        image = stack.enter_context(tempfile.NamedTemporaryFile(dir="/dev/shm"))
        image.truncate(6 << 30)
        device = table.output_of("losetup", "--find", "--show", image.name).strip()
        stack.callback(table.output_of, "losetup", "--detach", device)
        table.output_of("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", device)
        folder.mkdir(exist_ok=True)
        table.output_of("mount", device, folder)
        stack.callback(table.output_of, "umount", folder)
        number = f"{os.major(os.stat(device).st_rdev)}:{os.minor(os.stat(device).st_rdev)}"
        for unit, value in (("bps", SLOW_MIB << 20), ("iops", SLOW_OPERATIONS)):
            limit = CGROUPS / f"blkio/blkio.throttle.{direction}_{unit}_device"
            limit.write_text(f"{number} {value}")
            stack.callback(limit.write_text, f"{number} 0")
        yield


def written_bytes(folder: pathlib.Path) -> int:
    device = folder.stat().st_dev
    counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return 512 * int(counters.read_text().split()[6])


def print_slow(bench: Bench, partitions: int, goal: float | None, *settings: str) -> None:
    """The sync at the end counts: until then the journal's bytes were written only once."""
    on_disk = copy.copy(bench)
    on_disk.folder = bench.folder / "slow"
    runs = []
    with slow_disk(on_disk.folder), node(on_disk, partitions, *settings) as ours:
        produce(ours, partitions, 5 * bench.scale)
        table.output_of("sync", "-f", on_disk.folder)
        for _ in range(bench.arguments.rounds):
            before = written_bytes(on_disk.folder)
            result = produce(ours, partitions, 20 * bench.scale)
            result["seconds"] += table.seconds_of("sync", "-f", on_disk.folder)
            runs.append((mib_rate(result), result["bytes"] / (written_bytes(on_disk.folder) - before)))
    rate, useful = max(runs)
    unit = table.MIB_PER_SECOND
    table.print_cells(str(partitions), unit.text(rate), f"{useful:.2f}",
                      *unit.ratio_cells(rate / SLOW_MIB, goal))


def measure_slow(bench: Bench, partitions: int) -> None:
    print_slow(bench, partitions, {1: 0.78, 6: 0.9, 200: 0.45}[partitions])


def measure_second(bench: Bench, partitions: int) -> None:
    folder = bench.folder / "journal"
    with slow_disk(folder):
        print_slow(bench, partitions, None, f"topicfs.journal.dir={folder}")


@contextlib.contextmanager
def limited_cache(pid: int) -> typing.Iterator[None]:
    """The memory that the process has already stays charged to its old cgroup. So the limit of a
    warm JVM is nearly all page cache."""
    lines = pathlib.Path(f"/proc/{pid}/cgroup").read_text().splitlines()
    paths = [line.partition(":memory:/")[2] for line in lines if ":memory:/" in line]
    if not paths:
        raise RuntimeError("the memory controller of cgroup v1 is missing")
    group = CGROUPS / "memory" / paths[0] / f"topicfs-bench-{pid}"
    group.mkdir()
    try:
        (group / "memory.limit_in_bytes").write_text(str(CACHE_BYTES))
        (group / "cgroup.procs").write_text(str(pid))
        yield
    finally:
        for member in (group / "cgroup.procs").read_text().split():
            (group.parent / "cgroup.procs").write_text(member)
        group.rmdir()


def disk_rate(bench: Bench) -> float:
    path, mib = bench.folder / "rate", 1024
    seconds = table.seconds_of("dd", "if=/dev/zero", f"of={path}", "bs=4M", f"count={mib // 4}",
                               "oflag=direct", "conv=fsync")
    path.unlink()
    return mib / seconds


@contextlib.contextmanager
def warm_kafka(bench: Bench, partitions: int) -> typing.Iterator[Contender]:
    if not bench.arguments.kafka:
        raise RuntimeError("it needs --kafka")
    kafka = contenders.Kafka(bench, bench.arguments.kafka, 1, bench.arguments.kafka_port)
    with table.stopped_afterwards(kafka):
        defaults.start_kafka(bench, kafka)
        prepare(kafka, partitions)
        defaults.drop_from_cache(kafka.folder)
        yield kafka


def print_beside(partitions: int, disk: float, ours: float, theirs: float,
                 goal: float | None) -> None:
    unit = table.MIB_PER_SECOND
    table.print_cells(str(partitions), *map(unit.text, (disk, ours, theirs)),
                      *unit.ratio_cells(ours / theirs, goal))


def measure_long(bench: Bench, partitions: int) -> None:
    """One run each. Both reuse 1 GiB of page cache, so neither pays for untouched memory."""
    rates = []
    for started in (node(bench, partitions), warm_kafka(bench, partitions)):
        with started as side, limited_cache(side.pid):
            bench.settle(defaults.TOUCH_BYTES)
            rates.append(mib_rate(produce(side, partitions, 60 * bench.scale)))
    print_beside(partitions, disk_rate(bench), rates[0], rates[1], 0.8 if partitions == 6 else None)


def serial_seconds(bench: Bench, ours: Contender, partitions: int, batch_bytes: int) -> Result:
    """Any thread of a pool may write the journal, so its time is taken from samples of stacks."""
    samples = bench.folder / "samples"
    bench.settle(defaults.TOUCH_BYTES)
    sampled = copy.copy(ours)
    sampled.driver = lambda *words: [
        "perf", "record", "-q", "-N", "-e", "cpu-clock", "-F", SAMPLES_PER_SECOND, "--call-graph",
        "dwarf,2048", "-o", samples, "-p", ours.pid, "--", *ours.driver(*words)]
    result = produce(sampled, partitions, 2, batch_bytes)
    names = table.output_of("perf", "script", "--no-inline", "-F", "ip,sym", "-i", samples).split()
    if "partition_commit" not in names and "record_run" not in names:
        raise RuntimeError("the program has no symbols")
    return {**result, "serial": names.count("record_run") / SAMPLES_PER_SECOND}


def measure_serial(bench: Bench, partitions: int) -> None:
    with node(bench, partitions) as ours:
        small = serial_seconds(bench, ours, partitions, 1024)
        large = serial_seconds(bench, ours, partitions, defaults.BATCH_BYTES)
    table.print_cells(str(partitions), *(
        cell for name in ("serial", "cpu_seconds") for cell in (
            f"{1e6 * small[name] / small['requests']:.2f} µs",
            f"{large[name] / large['bytes'] * (1 << 30):.3f} s")))


SLOW = ("topicfs", "records among the written bytes", "share of the disk", "goal")
BESIDE = ("the disk alone", "topicfs", "Apache Kafka", "ratio", "goal")
FIGURES = {
    "slow": (measure_slow, (1, 6, 200), SLOW),
    "second": (measure_second, (1, 6, 200), SLOW),
    "long": (measure_long, (6, 200), BESIDE),
    "serial": (measure_serial, (6, 200), ("the journal's writer: a request of 1 KiB", "a GiB",
                                          "the whole node: a request", "a GiB")),
}


def measure_all(bench: Bench) -> None:
    for name in bench.arguments.names:
        measure, counts, head = FIGURES[name]
        table.print_head(f"{name}: partitions", *head)
        for partitions in bench.arguments.partitions or counts:
            with bench.attempt(str(partitions)):
                measure(bench, partitions)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE",
                        help="a setting of topicfs; may be repeated")
    parser.add_argument("--partitions", type=int, action="append", choices=list(IN_FLIGHT),
                        help="only this row; may be repeated")
    parser.add_argument("--kafka-port", type=int, default=19092, help="the first of 2 free ports")


if __name__ == "__main__":
    table.main(__doc__, FIGURES, add_options, measure_all)
