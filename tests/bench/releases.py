#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures one topicfs program beside another in one run, and prints Markdown. No figure should be
more than 5 % worse.

  start        the time until an empty node answers on its port and its mount
  mount        default settings: `echo >>`; `cat >>`, `cat` and `tail` of 256 MiB in lines of 1 KiB;
               `ls -l` of 100 partitions
  shell        default settings, in under two minutes: `echo >>`, `cat >>` and `cat` of a key, which may be
               10 % worse
  remote       three nodes: `cat` through a node that has no replica
  readers      `all` and `next` of 1,000 partitions, on a node's mount and with the requests for any Kafka
  port         durability `replicated`: rate and CPU of produce and fetch
  checks       what the checks of stored bytes cost: produce and a consumer that keeps up, a read
               from the disk and from the cache after a restart, a clean start with 20,000 partitions
  disk         default settings: idle memory, a fetch of uncached records, produce on one node and on three
  floor        fetches of 1 MiB beside `bare_node` instead of the other program
  client       `topicfs mount` of a node, also with the requests for any Kafka: its start, `echo >>`
               and `cat >>`
"""

import argparse
import functools
import os
import pathlib
import time
import typing

import bursts
import contenders
import defaults
import table
from cluster import leader_of
from cold import evict, read_old
from figures import cpu_per_gib, latency, mib_rate
from figures_wait import ECHO
from table import Bench, Contender, Result

LINE_BYTES = 1024
TOUCH_BYTES = 1 << 30


def print_row(work: str, results: list[list[Result]], value: typing.Callable[[Result], float],
              unit: table.Unit) -> None:
    table.print_row(work, results, value, unit, 0.95 if unit.more_is_better else 1.05)


def programs(bench: Bench) -> list[tuple[str, pathlib.Path, int]]:
    """The name, the program and the first port of both sides."""
    port = bench.arguments.port
    return [("topicfs", bench.topicfs, port), ("beside", bench.arguments.beside, port + 10)]


def single_nodes(bench: Bench) -> list[Contender]:
    return [contenders.Topicfs(bench, *program) for program in programs(bench)]


def make_lines(bench: Bench) -> pathlib.Path:
    path = bench.folder / "lines"
    with open(path, "wb") as file:
        file.writelines(b"%0*d\n" % (LINE_BYTES - 1, number)
                        for number in range(int(262144 * bench.scale)))
    return path


def shell(script: str, *words: object) -> float:
    """Seconds that the script takes. The words are its $0, $1 and so on."""
    return table.seconds_of("bash", "-e", "-o", "pipefail", "-c", script, *words)


def read_whole(path: pathlib.Path, size: int) -> Result:
    seconds = shell('[ "$(cat "$0" | wc -c)" = "$1" ]', path, size)
    return {"bytes": size, "seconds": seconds}


def measure_mount(bench: Bench) -> None:
    sides, lines = single_nodes(bench), make_lines(bench)
    size = lines.stat().st_size

    def repeated(title: str, script: str, path: str, times: int) -> None:
        """The script does its work on $0, $1 times."""
        count = max(1, int(times * bench.scale))
        results = bench.take_turns(
            sides, lambda side: {"ms": shell(script, side.mount / path, count) / count * 1e3})
        print_row(title, results, latency("ms"), table.MILLISECONDS)

    def append(side: Contender, topic: str = "bulk") -> Result:
        return {"bytes": size, "seconds": shell('cat "$0" >> "$1"', lines, side.file(topic))}

    with table.stopped_afterwards(*sides):
        for side in sides:
            side.start(durability=None, mount=True)
            for topic, partitions in (("echo", 1), ("bulk", 1), ("listed", 100)):
                contenders.create_replicated(side, topic, partitions, 1, {})
            side.create("lines")
            append(side, "lines")
        repeated("`echo >>`", ECHO, "echo/0", 1000)
        print_row("`cat >>` of 1 KiB lines", bench.take_turns(sides, append, TOUCH_BYTES), mib_rate,
                  table.MIB_PER_SECOND)
        print_row("`cat`", bench.take_turns(sides, lambda side: read_whole(side.file("lines"), size)),
                  mib_rate, table.MIB_PER_SECOND)
        loop = 'for ((i = 0; i < $1; i++)); do %s "$0" > /dev/null; done'
        repeated("`tail`", loop % "tail", "lines/0", 100)
        repeated("`tail -n 100000`", loop % "tail -n 100000", "lines/0", 2)
        repeated("`ls -l` of 100 partitions", loop % "ls -l", "listed", 50)


def measure_shell(bench: Bench) -> None:
    sides, lines = single_nodes(bench), make_lines(bench)
    count = max(1, int(1000 * bench.scale))

    def repeated(title: str, script: str, path: str) -> None:
        results = bench.take_turns(sides, lambda side: {"ms": shell(script, side.mount / path, count) / count * 1e3})
        table.print_row(title, results, latency("ms"), table.MILLISECONDS, 1.1)

    def append(side: Contender) -> Result:
        return {"bytes": lines.stat().st_size, "seconds": shell('cat "$0" >> "$1"', lines, side.file("bulk"))}

    with table.stopped_afterwards(*sides):
        for side in sides:
            side.start(durability=None, mount=True)
            shell('cd "$0"; mkdir echo bulk keys; seq -f "k%g\tvalue" 10000 >> keys/.kv/0; test -s keys/.keys/k7', side.mount)
        repeated("`echo >>`", ECHO, "echo/0")
        repeated("`cat` of a key", 'for ((i = 0; i < $1; i++)); do cat "$0"; done > /dev/null', "keys/.keys/k7")
        table.print_row("`cat >>` of 1 KiB lines", bench.take_turns(sides, append, TOUCH_BYTES // 2), mib_rate,
                        table.MIB_PER_SECOND, 1 / 1.1)


def measure_remote(bench: Bench) -> None:
    sides = [contenders.TopicfsCluster(bench, None, *program, mounts=True)
             for program in programs(bench)]
    lines, remote = make_lines(bench), {}
    with table.stopped_afterwards(*sides):
        for side in sides:
            side.start()
            contenders.Contender.create(side, "lines", 1, "--replicas", 1)
            files = [mount / "lines/0" for mount in side.mounts]
            contenders.wait_for("the topic on every node",
                                lambda: all(file.exists() for file in files))
            leader = leader_of(side, "lines")
            shell('cat "$0" >> "$1"', lines, files[leader])
            remote[side] = files[leader - 1]
        results = bench.take_turns(sides, lambda side: read_whole(remote[side], lines.stat().st_size))
    print_row("`cat` through a node without a replica", results, mib_rate, table.MIB_PER_SECOND)


def measure_readers(bench: Bench) -> None:
    nodes = single_nodes(bench)
    clients = [contenders.Contender(bench, f"mount-{name}") for name, _, _ in programs(bench)]
    partitions = max(2, int(1000 * bench.scale))
    lines = b"".join(b"%0*d\n" % (LINE_BYTES - 1, number) for number in range(256))
    roots: dict[Contender, pathlib.Path] = {}

    def read_all(side: Contender) -> Result:
        return read_whole(roots[side] / "wide/.all", partitions * len(lines))

    def read_next(side: Contender) -> Result:
        group = roots[side] / f".groups/{time.monotonic_ns()}"
        group.mkdir()
        script = '[ "$(head -n "$1" "$0" | wc -l)" = "$1" ]'
        return {"ms": shell(script, group / "wide/next", 5 * partitions) * 1e3}

    with table.stopped_afterwards(*nodes, *clients):
        for node, client, (_, program, _) in zip(nodes, clients, programs(bench)):
            node.start(durability=None, mount=True)
            node.create("wide", partitions)
            for index in range(partitions):
                with open(node.mount / f"wide/{index}", "ab") as file:
                    file.write(lines)
            client.launch([program, "mount", "-f", "-o", "write,compat", f"127.0.0.1:{node.port}", client.folder])
            contenders.wait_for("the client's mount", (client.folder / ".help").exists)
            roots.update({node: node.mount, client: client.folder})
        for title, sides in ("a node's mount", nodes), ("`topicfs mount -o compat`", clients):
            print_row(f"{title}: `cat all`", bench.take_turns(sides, read_all), mib_rate, table.MIB_PER_SECOND)
            print_row(f"{title}: `head next`", bench.take_turns(sides, read_next), latency("ms"), table.MILLISECONDS)


def measure_client(bench: Bench) -> None:
    """Both programs mount the same node, as topicfs and as any Kafka."""
    node, lines = single_nodes(bench)[0], make_lines(bench)
    sides = {contenders.Contender(bench, f"mount-{name}"): program for name, program, _ in programs(bench)}
    count = max(1, int(1000 * bench.scale))

    def start(side: Contender, options: str) -> Result:
        side.stop()
        began = time.monotonic()
        side.launch([sides[side], "mount", "-f", "-o", options, f"127.0.0.1:{node.port}", side.folder])
        while side.alive() and not (side.folder / ".help").exists() and time.monotonic() < began + 30:
            os.sched_yield()
        return {"ms": (time.monotonic() - began) * 1e3}

    def echo(side: Contender) -> Result:
        return {"ms": shell(ECHO, side.folder / "bulk/0", count) / count * 1e3}

    def append(side: Contender) -> Result:
        return {"bytes": lines.stat().st_size, "seconds": shell('cat "$0" >> "$1"', lines, side.folder / "bulk/0")}

    with table.stopped_afterwards(node, *sides):
        node.start()
        node.create("bulk")
        for options in "write", "write,compat":
            title = f"`topicfs mount -o {options}`"
            print_row(f"{title}: start", bench.take_turns(list(sides), lambda side: start(side, options)),
                      latency("ms"), table.MILLISECONDS)
            print_row(f"{title}: `echo >>`", bench.take_turns(list(sides), echo), latency("ms"), table.MILLISECONDS)
            print_row(f"{title}: `cat >>`", bench.take_turns(list(sides), append, TOUCH_BYTES), mib_rate,
                      table.MIB_PER_SECOND)


def produce(bench: Bench, side: Contender, topic: str, batch_bytes: int, requests: int) -> Result:
    result: Result = side.drive(
        "produce", "--topic", topic, "--partitions", 2, "--connections", 2, "--in-flight", 5,
        "--acks", -1, "--batch-bytes", batch_bytes, "--requests", int(requests * bench.scale))
    return result


def fetch(bench: Bench, side: Contender, topic: str) -> Result:
    result: Result = side.drive("fetch", "--topic", topic, "--partitions", 2, "--connections", 2,
                                "--milliseconds", int(700 * bench.scale))
    return result


def measure_port(bench: Bench) -> None:
    sides = single_nodes(bench)

    def print_rows(title: str, results: list[list[Result]]) -> None:
        print_row(f"{title}, `replicated`", results, mib_rate, table.MIB_PER_SECOND)
        print_row("the same: the node's CPU", results, cpu_per_gib, table.CPU_PER_GIB)

    with table.stopped_afterwards(*sides):
        for side in sides:
            side.start(durability="replicated")
            for topic in ("large", "small"):
                side.create(topic, 2)
        print_rows("produce 64 KiB batches", bench.take_turns(
            sides, lambda side: produce(bench, side, "large", 65536, 6000), TOUCH_BYTES))
        print_rows("fetch 1 MiB", bench.take_turns(sides, lambda side: fetch(bench, side, "large")))
        print_rows("produce one 1 KiB record a request", bench.take_turns(
            sides, lambda side: produce(bench, side, "small", 1024, 50000), TOUCH_BYTES // 4))


def measure_floor(bench: Bench) -> None:
    """The other side is not the other program here, but bare_node."""
    ours, bare = single_nodes(bench)[0], contenders.BareNode(bench, bench.arguments.port + 10)
    with table.stopped_afterwards(ours, bare):
        ours.start(durability=None)
        for side in (ours, bare):
            side.create("floor", 2)
            bench.settle(TOUCH_BYTES)
            produce(bench, side, "floor", 65536, 8000)
        results = bench.take_turns([ours, bare], lambda side: fetch(bench, side, "floor"))
    table.print_head("work", "topicfs", "a loop of sendfile", "ratio", "goal")
    table.print_row("fetch 1 MiB: CPU", results, cpu_per_gib, table.CPU_PER_GIB, 1.15)
    table.print_row("fetch 1 MiB: rate", results, mib_rate, table.MIB_PER_SECOND, None)


def measure_start(bench: Bench) -> None:
    def start(side: Contender) -> Result:
        """The command returns when the port and the mount answer."""
        try:
            return {"ms": side.time_daemon(durability=None) * 1e3}
        finally:
            if side.pid:
                side.stop_daemon()
            side.clear()

    print_row("start of an empty node", bench.take_turns(single_nodes(bench), start), latency("ms"),
              table.MILLISECONDS)


def measure_checks(bench: Bench) -> None:
    sides, mib = single_nodes(bench), int(256 * bench.scale)

    def keep_up(side: Contender) -> Result:
        topic = f"new-{time.monotonic_ns()}"
        side.create(topic, 2)
        written = mib_rate(produce(bench, side, topic, 65536, 4000))
        return {"written": written, "read": mib_rate(fetch(bench, side, topic))}

    def read(side: Contender, way: str, is_cold: bool) -> Result:
        side.stop()
        if is_cold:
            evict(side)
        side.start(durability=None, mount=True)
        result: Result = read_old(side, way, 1, mib)
        return result

    def start(side: Contender) -> Result:
        seconds = side.time_daemon(durability=None)
        side.stop_daemon()
        return {"ms": seconds * 1e3}

    with table.stopped_afterwards(*sides):
        for side in sides:
            side.start(durability=None, mount=True)
            side.create("old")
            side.drive("produce", "--topic", "old", "--in-flight", 5, "--batch-bytes", 16384, "--requests", 64 * mib)
        results = bench.take_turns(sides, keep_up, TOUCH_BYTES // 2)
        table.print_row("produce", results, latency("written"), table.MIB_PER_SECOND, 1 / 1.03)
        table.print_row("fetch of records that were just written", results, latency("read"), table.MIB_PER_SECOND, 1 / 1.03)
        for way, title in ("clear", "fetch"), ("the mount", "`dd`"):
            for is_cold in True, False:
                results = bench.take_turns(sides, functools.partial(read, way=way, is_cold=is_cold))
                table.print_row(f"{title} from the {'disk' if is_cold else 'cache'}, after a restart", results, mib_rate,
                                table.MIB_PER_SECOND, 1 / 1.2 if is_cold else None)
        for side in sides:
            for number in range(max(1, int(20 * bench.scale))):
                side.create(f"many-{number}", 1000)
                side.drive("produce", "--topic", f"many-{number}", "--partitions", 1000, "--requests", 1000,
                           "--batch-bytes", 100, "--record-bytes", 100, "--in-flight", 5)
            side.stop()
        table.print_row("a clean start with 20,000 partitions", bench.take_turns(sides, start), latency("ms"),
                        table.MILLISECONDS, 1.1)


def measure_disk(bench: Bench) -> None:
    """Only one side runs at a time, because an idle node still writes its journal."""
    mib = int(512 * bench.scale)
    nodes = single_nodes(bench)

    def idle_and_read(side: Contender) -> Result:
        evict(side)
        side.start(durability=None, mount=True)
        bursts.wait_for_idle_disk(bench, 0.5)
        kib = contenders.memory_bytes(side.pid) / 1024
        bench.settle(TOUCH_BYTES)
        result = {"kib": kib, **read_old(side, "clear", 1, mib)}
        side.stop()
        return result

    def write(side: Contender) -> Result:
        with table.stopped_afterwards(side):
            side.start(**({"durability": None} if side in nodes else {}))
            contenders.create_replicated(side, "new", 6, len(side.pids()), {})
            bench.settle(TOUCH_BYTES)
            return defaults.produce(side, "new", 6, 5, 3000 * bench.scale)

    with table.stopped_afterwards(*nodes):
        for side in nodes:
            side.start()
            side.create("old")
            side.drive("produce", "--topic", "old", "--in-flight", 5, "--batch-bytes", 16384, "--requests", 64 * mib)
            side.stop()
        results = bench.take_turns(nodes, idle_and_read)
    print_row("idle memory", results, latency("kib"), table.Unit("KiB", False))
    print_row("fetch of uncached records", results, mib_rate, table.MIB_PER_SECOND)
    clusters = [contenders.TopicfsCluster(bench, None, *program) for program in programs(bench)]
    for title, sides in ("one node", nodes), ("three nodes", clusters):
        print_row(f"produce to {title}", bench.take_turns(sides, write), mib_rate, table.MIB_PER_SECOND)


FIGURES = {"start": measure_start, "mount": measure_mount, "shell": measure_shell, "remote": measure_remote,
           "readers": measure_readers, "client": measure_client, "port": measure_port, "checks": measure_checks,
           "disk": measure_disk, "floor": measure_floor}


def measure_all(bench: Bench) -> None:
    names = [name for name in FIGURES if name in bench.arguments.names]
    if names != ["floor"]:
        table.print_head("work", "topicfs", bench.arguments.beside.name, "ratio", "goal")
    for name in names:
        with bench.attempt(name):
            FIGURES[name](bench)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--beside", type=pathlib.Path, required=True, help="the other topicfs")
    parser.set_defaults(rounds=5)


if __name__ == "__main__":
    table.main(__doc__, FIGURES, add_options, measure_all)
