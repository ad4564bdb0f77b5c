#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures `cat` and `cat >>` beside an older program, and prints Markdown. It needs root.

    tests/bench/cat_rates.py --build build-release --before OLD/topicfs    # about a minute

cat takes the size of its reads and writes from st_blksize. It appends lines of 200 bytes to a new
partition of one node that does not sync. Then it reads them while a writer has the file open.

  node    256 MiB through the node's mount
  near    the same through `topicfs mount`, over loopback
  far     32 MiB through `topicfs mount`, with a round trip of 50 ms
"""

import argparse
import contextlib
import itertools
import pathlib

import contenders
import delay_line
import table
from table import Bench, Result

MIB = 1 << 20
FILE_BYTES = {"node": 256 * MIB, "near": 256 * MIB, "far": 32 * MIB}
LINE = b"x" * 199 + b"\n"
ROUND_TRIP_S = 0.05
numbers = itertools.count()


class Side:
    """A node and its two `topicfs mount`, all of one program."""

    def __init__(self, stack: contextlib.ExitStack, bench: Bench, name: str, program: pathlib.Path, port: int,
                 link: tuple[str, str]) -> None:
        self.name = name
        near, far = link
        node = contenders.Topicfs(bench, name, program, port)
        stack.enter_context(table.stopped_afterwards(node))
        node.start(mount=True, extra=[
            f"listeners=PLAINTEXT://127.0.0.1:{port},FAR://{near}:{port + 1}",
            f"advertised.listeners=PLAINTEXT://127.0.0.1:{port},FAR://{far}:{port + 1}",
            "listener.security.protocol.map=FAR:PLAINTEXT,PLAINTEXT:PLAINTEXT", "topicfs.insecure=true",
            "topicfs.http.listener=none", "topicfs.registry.listener=none", "topicfs.trash.retention.ms=0"])
        self.mounts = {"node": node.mount}
        for place, broker in ("near", f"127.0.0.1:{port}"), ("far", f"{far}:{port + 1}"):
            mount = contenders.Contender(bench, f"{name}-{place}")
            stack.callback(mount.stop)
            mount.launch([program, "mount", "-f", "-o", "write", broker, mount.folder])
            contenders.wait_for("the mount", (mount.folder / ".health").exists)
            self.mounts[place] = mount.folder

    def measure(self, place: str, source: pathlib.Path) -> Result:
        topic = f"bench-{next(numbers)}"
        (self.mounts[place] / topic).mkdir()
        file, mib = self.mounts[place] / topic / "0", source.stat().st_size / MIB
        with file.open("ab", buffering=0) as writer:
            writer.write(LINE)  # The producer gets its id.
            result = {"cat >>": mib / table.seconds_of("sh", "-c", f"cat {source} >> {file}"),
                      "cat": mib / table.seconds_of("sh", "-c", f"cat {file} > /dev/null")}
        (self.mounts["node"] / topic).rmdir()
        return result


def measure_place(bench: Bench, sides: list[Side], place: str) -> None:
    source = bench.folder / "lines"
    source.write_bytes(LINE * (int(FILE_BYTES[place] * bench.scale) // len(LINE)))
    results = bench.take_turns(sides, lambda side: side.measure(place, source), None)
    table.print_row(f"{place}: `cat >>`", results, lambda result: result["cat >>"], table.MIB_PER_SECOND, None)
    table.print_row(f"{place}: `cat`", results, lambda result: result["cat"], table.MIB_PER_SECOND, None)


def measure_all(bench: Bench) -> None:
    table.print_head("work", "now", "before", "ratio", "")
    with delay_line.long_link(ROUND_TRIP_S / 2) as link, contextlib.ExitStack() as stack:
        # BBR would pace the packets, and add waits of its own.
        table.output_of("ip", "route", "replace", link[1], "via", link[0], "congctl", "reno", "initcwnd", 64)
        sides = [Side(stack, bench, "now", bench.topicfs, bench.arguments.port, link),
                 Side(stack, bench, "before", bench.arguments.before, bench.arguments.port + 2, link)]
        for place in bench.arguments.names:
            with bench.attempt(place):
                measure_place(bench, sides, place)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--before", type=pathlib.Path, required=True, help="an older topicfs")


if __name__ == "__main__":
    table.main(__doc__, FILE_BYTES, add_options, measure_all)
