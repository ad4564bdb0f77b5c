#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""TOPIC/.keys with 10 million keys and values of 100 bytes: building the index, reading one key, and produce meanwhile.

    tests/bench/keys.py --build build-release [--scale 0.1] [--codec zstd]

Each build follows a restart without the cache. Its memory is the growth of the node's peak.
"""

import argparse
import concurrent.futures
import os
import pathlib
import random
import re
import shutil
import statistics
import subprocess
import time

import contenders
import table
from table import Bench, Result

KEYS = 10_000_000


class Node(contenders.Topicfs):
    def __init__(self, bench: Bench) -> None:
        super().__init__(bench, port=bench.arguments.port)
        self.count = int(KEYS * bench.scale)

    def begin(self) -> None:
        self.stop()
        for cache in list(self.bench.folder.glob("**/files.cache")):
            shutil.rmtree(cache)
        os.sync()  # The syncs of produce must not wait for an earlier run.
        self.start(None, True)

    def any_key(self) -> pathlib.Path:
        return pathlib.Path(self.mount, f"users/.keys/user-{random.randrange(self.count)}")

    def peak_mib(self) -> float:
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text(encoding="ascii")
        return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) / 1024


def cat_seconds(path: pathlib.Path) -> float:
    begun = time.monotonic()
    subprocess.run(["cat", path], stdout=subprocess.DEVNULL, check=True)
    return time.monotonic() - begun


def measure_build(bench: Bench, node: Node) -> None:
    def read(path: pathlib.Path) -> Result:
        node.begin()
        mib, cpu = node.peak_mib(), contenders.cpu_seconds(node.pid)
        return {"rate": node.count / cat_seconds(path), "mib": node.peak_mib() - mib,
                "cpu": (contenders.cpu_seconds(node.pid) - cpu) * 1000}

    runs = [[read(path) for _ in range(bench.arguments.rounds)]
            for path in (node.any_key(), node.mount / "users/.kv/0")]
    table.print_row("building the index, beside reading `.kv`", runs, lambda run: run["rate"],
                    table.RECORDS_PER_SECOND, 0.5)
    table.print_row("the same: the node's CPU", runs, lambda run: run["cpu"], table.MILLISECONDS, None)
    table.print_cells("the same: memory", f"{max(run['mib'] for run in runs[0]):.0f} MiB", "", "", "under 64 MiB")


def measure_cat(_: Bench, node: Node) -> None:
    setting = node.mount / "users/.config/retention.ms"
    pairs = [(cat_seconds(node.any_key()), cat_seconds(setting)) for _ in range(500)]
    runs = [[{"ms": statistics.median(side) * 1000}] for side in zip(*pairs)]
    table.print_row("`cat` of a key, beside a setting", runs, lambda run: run["ms"], table.MILLISECONDS, 2)


def measure_produce(bench: Bench, node: Node) -> None:
    def load(builds: bool) -> Result:
        node.begin()
        words = ("produce", "--topic", "load", "--in-flight", 5, "--acks", -1, "--batch-bytes", 16384, "--rate", 20)
        node.drive(*words, "--milliseconds", 300)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            driven = pool.submit(node.drive, *words, "--milliseconds", build_ms)
            if builds:
                cat_seconds(node.any_key())
        return dict(driven.result())

    node.begin()
    node.create("load")
    build_ms = int(cat_seconds(node.any_key()) * 1000)
    pairs = [(load(True), load(False)) for _ in range(bench.arguments.rounds)]
    table.print_row("p99 of produce during a build, beside a quiet node", [list(side) for side in zip(*pairs)],
                    lambda run: run["p99_ms"], table.MILLISECONDS, 2)


WORKS = {"build": measure_build, "cat": measure_cat, "produce": measure_produce}


def measure_all(bench: Bench) -> None:
    node = Node(bench)
    table.print_head("work", "topicfs", "beside", "ratio", "goal")
    with table.stopped_afterwards(node):
        node.begin()
        (node.mount / "users").mkdir()
        (node.mount / "users/.config/compression.type").write_text(bench.arguments.codec)
        with open(node.mount / "users/.kv/0", "a", buffering=1 << 20, encoding="ascii") as file:
            file.writelines(f"user-{number}\t{number:0100}\n" for number in range(node.count))
        for name in bench.arguments.names:
            with bench.attempt(name):
                WORKS[name](bench, node)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--codec", default="producer", help="the topic's compression.type; a batch has 256 KiB")


if __name__ == "__main__":
    table.main(__doc__, WORKS, add_options, measure_all)
