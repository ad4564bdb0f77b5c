#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures many writers of one partition file beside another topicfs program, and prints Markdown.

    tests/bench/many_writers.py --build build-release --beside OTHER    # as root, under 4 minutes

The nodes have the default settings, and each has an emulated cloud volume. A writer appends lines of 200 bytes, one
with each write, for 0.8 s. Each turn then reads the file, which must have every line once and in its writer's order.

  one      1, 16 and 64 processes with their own descriptors on one node, and 1 and 16 loops of `echo >>`.
           Also the latency of a lone writer, and the node's CPU time for each of its lines
  client   the same processes on `topicfs mount` of one node
  three    the same processes on three nodes with three replicas, on the leader's mount
  outage   two of three nodes stop, and one write waits for `timeo`. It measures the writes after that one
"""

import concurrent.futures
import contextlib
import errno
import json
import pathlib
import statistics
import time
import typing

import cloud_disk
import contenders
import releases
import table
from cluster import leader_of
from table import Bench, Result

LINE_BYTES, TURN_SECONDS = 200, 0.8
PADDING = "x" * (LINE_BYTES - len("0000 000000000\n"))
FURTHER_SECONDS = 10  # No further write begins after that time, because an older program waits for `timeo` in each.
OUTAGE_GOAL_MS = 10
LINES_PER_SECOND, MICROSECONDS = table.Unit("lines/s", True), table.Unit("µs", False)

# Its lines are those of drive_writers. $0 is the file, $1 the number of loops, $2 their microseconds and $3 the padding.
ECHO_LOOPS = """
end=$((${EPOCHREALTIME//[!0-9]} + $2))
for ((writer = 0; writer < $1; writer++)); do
    (
        for ((count = 0; count == 0 || ${EPOCHREALTIME//[!0-9]} < end; count++)); do
            printf -v numbers '%04d %09d' $writer $count
            echo "$numbers$3" >> "$0"
        done
        echo $writer $count
    ) &
    loops+=($!)
done
for loop in "${loops[@]}"; do wait $loop; done
"""


class Work(typing.NamedTuple):
    writers: int
    echoes: bool = False
    goal: float | None = None  # Of its rate over that of one writer.

    @property
    def name(self) -> str:
        if self.echoes:
            return "1 loop of `echo >>`" if self.writers == 1 else f"{self.writers} loops of `echo >>`"
        return "1 process" if self.writers == 1 else f"{self.writers} processes"


class Side(typing.NamedTuple):
    """The nodes of one program, and the file that its writers use."""
    nodes: table.Contender
    file: pathlib.Path


class Turn(typing.NamedTuple):
    work: Work
    side: Side

    @property
    def name(self) -> str:
        return f"{self.side.nodes.name}, {self.work.name}"


Results = dict[Work, list[list[Result]]]  # Those of each side.
Disks = list[cloud_disk.Disk]
WORKS = {"one": [Work(1), Work(16, goal=7), Work(64, goal=20), Work(1, echoes=True), Work(16, echoes=True, goal=3)],
         "client": [Work(1), Work(16), Work(64)],
         "three": [Work(1), Work(16), Work(64, goal=15)]}


class Cluster(contenders.TopicfsCluster):
    def disk(self, number: int) -> pathlib.Path:
        return pathlib.Path(self.bench.folder / f"{self.name}-disk{number}")

    def settings(self, number: int) -> list[str]:
        return [f"listeners={self.listeners(number)}", f"log.dirs={self.disk(number)}/data"]


def add_disk(bench: Bench, stack: contextlib.ExitStack, disks: Disks, folder: pathlib.Path) -> None:
    disks.append(stack.enter_context(cloud_disk.mounted(bench, folder)))


def start_nodes(bench: Bench, stack: contextlib.ExitStack, disks: Disks) -> typing.Iterator[Side]:
    for name, program, port in releases.programs(bench):
        add_disk(bench, stack, disks, bench.folder / f"{name}-disk")
        node = contenders.Topicfs(bench, name, program, port)
        node.folder = disks[-1].folder / "node"
        stack.enter_context(table.stopped_afterwards(node))
        node.start(durability=None, mount=True)
        contenders.create_replicated(node, "t", 1, 1, {})
        yield Side(node, node.file())


def start_client(bench: Bench, stack: contextlib.ExitStack, side: Side) -> Side:
    client = contenders.Contender(bench, f"{side.nodes.name}-client")
    stack.enter_context(table.stopped_afterwards(client))
    client.launch([side.nodes.program, "mount", "-f", "-o", "write", f"127.0.0.1:{side.nodes.port}", client.folder])
    contenders.wait_for("the client's mount", lambda: client.alive() and (client.folder / "t/0").exists())
    return Side(client, client.folder / "t/0")


def start_clusters(bench: Bench, stack: contextlib.ExitStack, disks: Disks) -> typing.Iterator[Side]:
    for name, program, port in releases.programs(bench):
        cluster = Cluster(bench, None, f"{name}-three", program, port, mounts=True)
        for number in range(len(cluster.ports)):
            add_disk(bench, stack, disks, cluster.disk(number))
        stack.enter_context(table.stopped_afterwards(cluster))
        cluster.start()
        cluster.create("t")
        yield Side(cluster, cluster.mounts[leader_of(cluster, "t")] / "t/0")


# ---- writing ----

def run_processes(bench: Bench, file: pathlib.Path, writers: int) -> tuple[list[int], Result]:
    """Returns the number of each writer's lines, and the times."""
    milliseconds = int(1e3 * TURN_SECONDS * bench.scale)
    result = json.loads(table.output_of(bench.program("drive_writers"), file, writers, milliseconds, LINE_BYTES))
    return result.pop("lines"), result


def run_loops(bench: Bench, file: pathlib.Path, writers: int) -> tuple[list[int], Result]:
    begun = time.monotonic()
    output = table.output_of("bash", "-e", "-c", ECHO_LOOPS, file, writers, int(1e6 * TURN_SECONDS * bench.scale), PADDING)
    seconds = time.monotonic() - begun
    counts = dict(map(str.split, output.splitlines()))
    return [int(counts[str(writer)]) for writer in range(writers)], {"seconds": seconds}


def verify(file: pathlib.Path, position: int, counts: list[int]) -> None:
    """From that position on, the file must have exactly the writers' lines."""
    expected = {f"{writer:04} {0:09}{PADDING}\n": (writer, 0) for writer in range(len(counts))}
    with open(file, "rb") as stream:
        stream.seek(position)
        lines = stream.read().decode(errors="replace").splitlines(keepends=True)
    for line in lines:
        if line not in expected:
            raise RuntimeError(f"{file} has a line that is torn, repeated or out of order: {line[:20]!r}")
        writer, number = expected.pop(line)
        if number + 1 < counts[writer]:
            expected[f"{writer:04} {number + 1:09}{PADDING}\n"] = writer, number + 1
    if expected:
        raise RuntimeError(f"{file} has {len(lines)} of {sum(counts)} acknowledged lines")


def write(bench: Bench, turn: Turn) -> Result:
    def cpu_seconds() -> float:
        return sum(map(contenders.process_cpu_seconds, turn.side.nodes.pids()))

    file = turn.side.file
    position, cpu_before = file.stat().st_size, cpu_seconds()
    counts, result = (run_loops if turn.work.echoes else run_processes)(bench, file, turn.work.writers)
    result |= {"rate": sum(counts) / result["seconds"], "cpu_us": 1e6 * (cpu_seconds() - cpu_before) / sum(counts)}
    verify(file, position, counts)
    return result


def take_turns(bench: Bench, works: list[Work], sides: list[Side], disks: Disks) -> Results:
    """Each round has all works of both programs."""
    for side in sides:
        write(bench, Turn(Work(16), side))  # Warms up.
    for disk in disks:
        disk.limit()
    results = iter(bench.take_turns([Turn(work, side) for work in works for side in sides], lambda turn: write(bench, turn), None))
    for disk in disks:
        disk.lift_limits()
    return {work: [next(results) for _ in sides] for work in works}


def refused_write_ms(file: pathlib.Path) -> float:
    """The time includes the open and the close."""
    begun = time.monotonic()
    try:
        with open(file, "ab", buffering=0) as stream:
            stream.write(f"{0:04} {0:09}{PADDING}\n".encode())
    except OSError as error:
        if error.errno != errno.ETIMEDOUT:
            raise
        return 1e3 * (time.monotonic() - begun)
    raise RuntimeError(f"a write to {file} succeeds without a majority")


def write_in_outage(bench: Bench, side: Side) -> list[float]:
    """Returns the milliseconds of the first write, and of each further one."""
    for number, mount in enumerate(side.nodes.mounts):
        if mount not in side.file.parents:
            side.nodes.stop_node(number)
    times = [refused_write_ms(side.file)]
    end = time.monotonic() + FURTHER_SECONDS
    while len(times) <= bench.arguments.rounds and time.monotonic() < end:
        times.append(refused_write_ms(side.file))
    return times


# ---- the tables ----

def spread(values: list[float], unit: table.Unit | None = None) -> str:
    """The median and the range."""
    middle, low, high = (table.Unit("", True).text(value).strip() for value in (statistics.median(values), min(values), max(values)))
    return f"{middle}{' ' + unit.name if unit else ''} ({low}–{high})"


def print_rates(place: str, results: Results) -> None:
    rates = {work: [[result["rate"] for result in side] for side in sides] for work, sides in results.items()}
    for work, sides in rates.items():
        table.print_cells(f"{place}: {work.name}", *(spread(side, LINES_PER_SECOND) for side in sides), ratio_of(sides), "")
        if work.writers > 1:
            gains = [[many / one for many, one in zip(*pair)] for pair in zip(sides, rates[Work(1, work.echoes)])]
            _, goal = LINES_PER_SECOND.ratio_cells(statistics.median(gains[0]), work.goal)
            table.print_cells("the same over one writer's rate", *map(spread, gains), "", goal)


def ratio_of(sides: list[list[float]]) -> str:
    return f"{statistics.median(sides[0]) / statistics.median(sides[1]):.2f}"


def print_lone_writer(results: Results) -> None:
    for title, work, key, unit in (("the median latency of a write", Work(1), "p50_ms", table.MILLISECONDS),
                                   ("the node's CPU for a line", Work(1), "cpu_us", MICROSECONDS),
                                   ("the node's CPU for a line", Work(1, echoes=True), "cpu_us", MICROSECONDS)):
        ours, others = ([result[key] for result in side] for side in results[work])
        table.print_cells(f"{work.name}: {title}", spread(ours, unit), spread(others, unit),
                          *unit.ratio_cells(statistics.median(ours) / statistics.median(others), 1.05))


def measure_outage(bench: Bench, sides: list[Side]) -> None:
    """Both programs only wait, so they do that side by side."""
    with concurrent.futures.ThreadPoolExecutor(len(sides)) as threads:
        times = list(threads.map(lambda side: write_in_outage(bench, side), sides))
    table.print_cells("no majority: the first write", *(table.MILLISECONDS.text(side[0]) for side in times), "", "")
    _, goal = table.MILLISECONDS.ratio_cells(statistics.median(times[0][1:]), OUTAGE_GOAL_MS)
    table.print_cells("no majority: a further write", *(spread(side[1:], table.MILLISECONDS) for side in times), "", goal)


def measure_one_node(bench: Bench, names: list[str]) -> None:
    with contextlib.ExitStack() as stack:
        disks: Disks = []
        sides = list(start_nodes(bench, stack, disks))
        if "one" in names:
            print_rates("one node", results := take_turns(bench, WORKS["one"], sides, disks))
            print_lone_writer(results)
        if "client" in names:
            clients = [start_client(bench, stack, side) for side in sides]
            print_rates("`topicfs mount`", take_turns(bench, WORKS["client"], clients, disks))


def measure_three_nodes(bench: Bench, names: list[str]) -> None:
    with contextlib.ExitStack() as stack:
        disks: Disks = []
        sides = list(start_clusters(bench, stack, disks))
        if "three" in names:
            print_rates("three nodes", take_turns(bench, WORKS["three"], sides, disks))
        if "outage" in names:
            measure_outage(bench, sides)


def measure_all(bench: Bench) -> None:
    table.print_head("work", "topicfs", "the other program", "ratio", "goal")
    for its_names, measure in (("one", "client"), measure_one_node), (("three", "outage"), measure_three_nodes):
        if names := [name for name in its_names if name in bench.arguments.names]:
            with bench.attempt(", ".join(names)):
                measure(bench, names)


if __name__ == "__main__":
    table.main(__doc__, [*WORKS, "outage"], releases.add_options, measure_all)
