#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""DuckDB over TOPIC/.parquet with 10 million Avro records of six fields: the first query beside `.decoded`, the second
beside local copies, and the latency of produce while the files are made.

    tests/bench/parquet.py --build build-release --rounds 1 --duckdb ~/.cache/topicfs-tests/duckdb-*/duckdb

`tests/mount/tables.sh` fetches DuckDB. Each query is a new process.
"""

import argparse
import concurrent.futures
import json
import shutil
import time

import contenders
import table
from figures import latency
from schemas import ORDER, Node
from table import Bench, Result

RECORDS = 10_000_000
LOAD_MS = 5000
FILL = """copy (select {{id: range, customer: 'customer-' || range % 9973, price: hash(range) % 10000 / 100,
    "at": 1790000000000 + range, note: if(range % 2 = 1, 'leave it at the door', null), tags: ['web', 'gift']}} as payload
    from range({})) to '/dev/stdout' (format json)"""


def records_of(bench: Bench) -> int:
    return int(RECORDS * bench.scale)


def total(bench: Bench, column: str, source: str) -> Result:
    begun = time.monotonic()
    found = table.output_of(bench.arguments.duckdb, "-csv", "-noheader", "-c", f"select sum({column}) from {source}")
    if int(found) != records_of(bench) * (records_of(bench) - 1) // 2:
        raise RuntimeError(f"{source} has the sum {found}")
    return {"ms": (time.monotonic() - begun) * 1000}


def query(bench: Bench, node: Node) -> Result:
    return total(bench, "id", f"'{node.mount}/orders/.parquet/*.parquet'")


def forget(bench: Bench, node: Node) -> None:
    """Nothing is left in a cache but the log's pages."""
    node.stop()
    for cache in list(bench.folder.rglob("files.cache")):
        shutil.rmtree(cache)
    node.begin()


def measure_queries(bench: Bench, node: Node) -> None:
    decoded, first, second, local = [], [], [], []
    for _ in range(bench.arguments.rounds):
        forget(bench, node)
        decoded.append(total(bench, "payload.id", f"read_ndjson('{node.mount}/orders/.decoded/0')"))
        first.append(query(bench, node))
        second.append(query(bench, node))
        shutil.copytree(node.mount / "orders/.parquet", bench.folder / "copies")
        local.append(total(bench, "id", f"'{bench.folder}/copies/*.parquet'"))
        shutil.rmtree(bench.folder / "copies")
    for title, sides, goal in (("the first query, beside `.decoded`", [first, decoded], 1),
                               ("the second, beside `.decoded`", [second, decoded], 0.05),
                               ("the second, beside local copies", [second, local], 2)):
        table.print_row(title, sides, lambda run: run["ms"], table.MILLISECONDS, goal)


def measure_produce(bench: Bench, node: Node) -> None:
    def load() -> Result:
        result: Result = node.drive("produce", "--topic", "load", "--acks", -1, "--batch-bytes", 1024, "--rate", 1,
                                    "--in-flight", 5, "--milliseconds", int(LOAD_MS * bench.scale))
        return result

    contenders.create_replicated(node, "load", 1, 1, {})
    quiet, busy = [], []
    for _ in range(bench.arguments.rounds):
        forget(bench, node)
        bench.settle(0)
        quiet.append(load())
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            asked = pool.submit(query, bench, node)
            busy.append(load())
        asked.result()
    table.print_row("p99 of produce during the first query, beside a quiet node", [busy, quiet],
                    latency("p99_ms"), table.MILLISECONDS, 2)


WORKS = {"queries": measure_queries, "produce": measure_produce}


def measure_all(bench: Bench) -> None:
    node = Node(bench)
    table.print_head("work", "topicfs", "beside", "ratio", "goal")
    with table.stopped_afterwards(node):
        node.begin()
        (node.mount / "orders").mkdir()
        (node.mount / ".schemas/orders-value/new").write_text(json.dumps(ORDER) + "\n")
        table.output_of("sh", "-c", '"$0" -c "$1" | dd bs=1M iflag=fullblock >> "$2"', bench.arguments.duckdb,
                        FILL.format(records_of(bench)), node.mount / "orders/.decoded/0")
        for name in bench.arguments.names:
            with bench.attempt(name):
                WORKS[name](bench, node)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--duckdb", default="duckdb", help="DuckDB's command")


if __name__ == "__main__":
    table.main(__doc__, WORKS, add_options, measure_all)
