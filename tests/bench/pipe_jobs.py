# SPDX-License-Identifier: Apache-2.0
"""The rows of pipe.py for a program that stays alive, a look-up and a sink."""

import contextlib
import os
import pathlib
import random
import re
import statistics
import subprocess
import sys
import tempfile
import textwrap
import time
from collections.abc import Iterator
from types import SimpleNamespace

import contenders
import table
from pipe_node import Node, expect, records
from table import Bench, Result

GUIDE = pathlib.Path(__file__).resolve().parents[2] / "examples/manual/guides/postgres.md"
MODEL = (sys.executable, "-c", r"""
import json, sys, time
while time.process_time() < 2:  # Like a large import, the start uses the processor.
    pass
for line in sys.stdin:
    if line == "\n":
        print(flush=True)
    else:
        record = json.loads(line)
        record["payload"]["score"] = record["payload"]["cents"] / 100
        print(json.dumps(record))
""")


def model_alone_ms(line: bytes) -> float:
    delays = []
    with subprocess.Popen(MODEL, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as model:
        assert model.stdin and model.stdout
        for _ in range(50):
            begun = time.monotonic()
            model.stdin.write(line + b"\n")
            model.stdin.flush()
            model.stdout.readline()
            expect("bytes of the batch's end", len(model.stdout.readline()), 1)
            delays.append(time.monotonic() - begun)
    return statistics.median(delays) * 1000


def measure_keep(bench: Bench, node: Node) -> None:
    source, target, warm, count = node.topic(12), node.topic(12), 240, max(12, int(120 * bench.scale))
    node.append(source, records(warm, warm))
    with node.worker(node.pipe(source, target, "--keep", "--", *MODEL)) as worker:
        contenders.wait_for("the first output", lambda: worker.alive() and node.count(target) == warm, pause_s=0.1)
        ours = node.median_ms(source, target, records(count, count), 0.1)
    own = model_alone_ms((node.mount / source / ".parsed/all@-1").read_bytes())
    table.print_cells("p50 of Python with `--keep` on 12 partitions, beside its time for a batch", f"{ours:.1f} ms",
                      f"{own:.2f} ms", f"{ours - own:+.1f} ms", "at most +20 ms" + ("" if ours - own <= 20 else ": missed"))


def measure_lookup(bench: Bench, node: Node) -> None:
    count, customers = int(1_000_000 * bench.scale), node.topic(6)
    (node.mount / customers / ".config/cleanup.policy").write_text("compact\n")
    node.append(customers, "".join(f'{10_000_000 + number}\t{{"name":"Customer {number}","country":"NL"}}\n'
                                   for number in range(count)).encode())
    # In the table's own order, the look-ups would rarely miss the processor's cache.
    lines = records(count, count).splitlines(keepends=True)
    random.Random(0).shuffle(lines)
    backlog, lookup = b"".join(lines), ("--table", f"{customers}=.payload.id")
    sample = node.topic(1)
    node.append(sample, b"".join(lines[:10]))
    shown = table.output_of(*node.pipe(sample, "--group", "sample", *lookup, "--until-end", "--", "cat"))
    expect("customers found", shown.count('"Customer '), 10)

    def measure(side: SimpleNamespace) -> Result:
        source, target = node.topic(6), node.topic(6)
        node.append(source, lines[0])
        with node.worker(node.pipe(source, target, "--group", target, *side.words, "--", "cat")) as worker:
            start = node.catch_up(worker, target, source, 1)
            node.append_backlog(worker, source, backlog)
            seconds = node.catch_up(worker, target, source, count + 1)
        expect("copied records", node.count(target), count + 1)
        return {"start": start, "s": seconds}

    runs = bench.take_turns([SimpleNamespace(name="table", words=lookup), SimpleNamespace(name="plain", words=())], measure)
    table.print_row(f"`cat` with a look-up among {count:,} keys, beside `cat`", runs, lambda run: count / run["s"],
                    table.RECORDS_PER_SECOND, 0.5)
    table.print_row("the same: the start, which loads the table", runs, lambda run: run["start"] * 1000, table.MILLISECONDS, None)
    table.print_row(f"the same: {count:,} records including the start", runs, lambda run: count / (run["start"] + run["s"]),
                    table.RECORDS_PER_SECOND, None)


@contextlib.contextmanager
def database(bench: Bench) -> Iterator[list[str]]:
    """Runs PostgreSQL with its default settings, and gives the words that begin a client's command."""
    installed = sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"))
    if not installed:
        raise RuntimeError("install Debian's package postgresql")
    user = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"] if os.getuid() == 0 else []
    with tempfile.TemporaryDirectory(dir=bench.folder.parent) as home:
        if user:
            table.output_of("chown", "nobody", home)
        table.output_of(*user, installed[-1], "-D", home, "-U", "loader", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync")
        client = ["env", f"PGHOST={home}", "PGPORT=5432", "PGUSER=loader", "PGDATABASE=postgres"]
        control = [*client, *user, installed[-1].with_name("pg_ctl"), "-D", home]
        table.output_of(*control, "-l", f"{home}/out", "-o", f"-h '' -k '{home}'", "start")
        try:
            yield client
        finally:
            table.output_of(*control, "-m", "immediate", "stop")


def guide_file(bench: Bench, name: str) -> str:
    (text,) = re.findall(rf"(?ms) cat > {re.escape(name)} << 'END'\n(.*?)^ *END$", GUIDE.read_text("utf-8"))
    (bench.folder / name).write_text(textwrap.dedent(text))
    return str(bench.folder / name)


def measure_postgres(bench: Bench, node: Node) -> None:
    count, source, lines = int(300_000 * bench.scale), node.topic(1), bench.folder / "lines"
    node.append(source, records(count, count))
    lines.write_bytes((node.mount / source / ".parsed/0").read_bytes())
    load, create = ("sh", guide_file(bench, "load"), guide_file(bench, "orders.sql")), guide_file(bench, "table.sql")
    sides = [SimpleNamespace(name="sink", words=lambda: node.pipe(source, "--group", next(node.names), "--until-end", "--")),
             SimpleNamespace(name="file", words=lambda: ["sh", "-c", '"$@" < "$0"', lines])]
    with database(bench) as client:
        psql = (*client, "psql", "-XqAt", "-v", "ON_ERROR_STOP=1")

        def measure(side: SimpleNamespace) -> Result:
            table.output_of(*psql, "-f", create, "-c", "CHECKPOINT")
            seconds = table.seconds_of(*client, *side.words(), *load)
            expect("rows", int(table.output_of(*psql, "-c", "SELECT count(*) FROM orders", "-c", "DROP TABLE orders")), count)
            return {"s": seconds}

        table.print_row("a sink into PostgreSQL, beside its script on a file", bench.take_turns(sides, measure),
                        lambda run: count / run["s"], table.RECORDS_PER_SECOND, 0.5)
