# SPDX-License-Identifier: Apache-2.0
"""Transactions beside Apache Kafka, and plain requests beside an older build of topicfs."""

import concurrent.futures
import json
import os
import statistics
import subprocess
import time
import typing

from figures import (LARGE, SMALL, Row, compare, cpu_per_gib, interleave, latency, mib_rate,
                     produce_load, rate, start_port, stop_port)

Result = dict[str, typing.Any]

# With a pause between them no transaction waits for the markers of the last.
SINGLE = {"producers": 1, "records": 1, "transactions": 1500, "pause_ms": 10}
FULL = {"producers": 4, "records": 100, "transactions": 4000, "pause_ms": 0}


def drive_transactions(bench: typing.Any, contender: typing.Any, topic: str, shape: dict[str, int],
                       transactions: int) -> Result:
    """Runs drive_transactions against a contender and gives its one line."""
    words = [bench.program("drive_transactions"), "127.0.0.1", contender.port, topic,
             shape["producers"], shape["records"], transactions, shape["pause_ms"], *contender.pids()]
    result = subprocess.run(list(map(str, words)), capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise RuntimeError(f"{contender.name}: {result.stderr.strip()}")
    return json.loads(result.stdout)


def figure_transactions(bench: typing.Any) -> list[Row]:
    """One record a transaction, and a hundred; with --kafka alone."""
    if bench.kafka is None:
        return []

    def body(contender: typing.Any, number: int) -> dict[str, Result]:
        topic = f"transactions-{number}-{bench.run_id}"
        start_port(bench, contender, topic, 1)
        if number == 0:  # Kafka's compiler has seen no transaction yet.
            drive_transactions(bench, contender, topic, FULL, int(2000 * bench.scale))
        results = {name: drive_transactions(bench, contender, topic, shape,
                                            int(shape["transactions"] * bench.scale))
                   for name, shape in (("single", SINGLE), ("full", FULL))}
        stop_port(bench, contender)
        return results

    results = interleave(bench, [bench.topicfs_port, bench.kafka], body)
    single, full = (([ours[name] for ours in results["topicfs"]],
                     [theirs[name] for theirs in results["kafka"]])
                    for name in ("single", "full"))
    return [compare("transaction of one 1 KiB record, p50, Kafka", *single, latency("p50_ms"), "ms",
                    0.5, True),
            compare("transaction of one 1 KiB record, CPU, Kafka", *single,
                    lambda r: r["cpu_seconds"] / r["requests"] * 1e6, "us", 1 / 3, True),
            compare("transactions of 100 records, Kafka", *full, rate, "1/s", 3, False)]


def commit_for(path: str, seconds: float) -> int:
    """Commits one record after another through one open .tx, and counts them."""
    file = os.open(path, os.O_WRONLY)
    count, end = 0, time.monotonic() + seconds
    while time.monotonic() < end:
        os.write(file, b'{"topic":"t","payload":"one record"}\ncommit\n')
        count += 1
    os.close(file)
    return count


def commit_rate(path: str, writers: int, seconds: float) -> float:
    with concurrent.futures.ThreadPoolExecutor(writers) as pool:
        return sum(pool.map(commit_for, [path] * writers, [seconds] * writers)) / seconds


def figure_tx(bench: typing.Any) -> list[Row]:
    """Eight writers of .tx beside one, on one partition."""
    node, seconds = bench.topicfs_mount, 3 * bench.scale
    path = str(node.mount / ".tx")
    node.clear()
    node.start(durability="fsync", mount=True)
    try:
        (node.mount / "t").mkdir()
        commit_rate(path, 8, 1)  # The coordinator's topic and the transactional ids are made.
        rounds = [(commit_rate(path, 8, seconds), commit_rate(path, 1, seconds))
                  for _ in range(bench.rounds)]
    finally:
        node.stop()
        node.clear()
    eight, one = (statistics.median(rates) for rates in zip(*rounds))
    return [Row("commits of eight `.tx` writers, of one", f"{eight:.0f} 1/s", f"{one:.0f} 1/s",
                eight / one, 4, False)]


def figure_before(bench: typing.Any) -> list[Row]:
    """Requests without transactions, beside the program of --before, if any."""
    if bench.before is None:
        return []
    rows = []
    for shape in (LARGE, SMALL):
        def body(contender: typing.Any, number: int, shape: dict[str, typing.Any] = shape) -> Result:
            return produce_load(bench, shape, contender, number)
        results = interleave(bench, [bench.before, bench.topicfs_port], body)
        ours, theirs = results["topicfs"], results["before"]
        if shape["rate"] == 0:
            rows.append(compare(f"produce {shape['name']}, rate, before", ours, theirs, mib_rate,
                                "MiB/s", 0.97, False))
        rows.append(compare(f"produce {shape['name']}, CPU, before", ours, theirs, cpu_per_gib,
                            "s/GiB", 1.03, True))
        if shape["fetch"]:
            our_fetch, their_fetch = [r["fetch"] for r in ours], [r["fetch"] for r in theirs]
            rows += [compare("fetch, rate, before", our_fetch, their_fetch, mib_rate, "MiB/s", 0.97,
                             False),
                     compare("fetch, CPU, before", our_fetch, their_fetch, cpu_per_gib, "s/GiB",
                             1.03, True)]
    return rows
