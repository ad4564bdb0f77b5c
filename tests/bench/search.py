#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A search for one id among a million JSON records beside grep on the mount, and produce beside four searches.

    tests/bench/search.py --build build-release [--scale 0.1] [--partitions 6]
    tests/bench/search.py --build build-release --only conditions --before PROGRAM    # also beside an older topicfs

The page's time runs from the search until Chromium has drawn its result. grep reads the partitions' plain files.
"""

import argparse
import concurrent.futures
import pathlib
import subprocess
import sys
import time
import urllib.parse
import urllib.request

import contenders
import table
from table import Bench, Result

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "page"))
from records_page import RecordsPage  # noqa: E402

RECORDS, SEARCHES = 1_000_000, 4
WANTED = "order-0004217"


def order(number: int) -> str:
    return (f'{{"id":"order-{number:07}","customer":{{"id":{number * 7919 % 100000},"city":"Lisbon"}},"status":"paid",'
            f'"items":[{{"sku":"lamp-{number % 977}","count":2,"cents":{number % 9000}}}],"created":"2026-08-23T10:00:00Z",'
            f'"number":{number},"trace":"{number * 0x9E3779B97F4A7C15 % 2**64:016x}"}}\n')


def timed(begun: float, output: bytes) -> Result:
    if output.count(b"\n") != 1:
        raise RuntimeError(f"one record should match: {output[:200]!r}")
    return {"ms": 1000 * (time.monotonic() - begun)}


def by_grep(node: contenders.Topicfs) -> Result:
    return timed(time.monotonic(), subprocess.check_output(["grep", WANTED, *(node.mount / "orders").glob("[0-9]*")]))


def by_request(node: contenders.Topicfs, query: str) -> Result:
    opener, begun = urllib.request.build_opener(urllib.request.ProxyHandler({})), time.monotonic()
    with opener.open(f"http://127.0.0.1:{node.port + 1}/files/orders/.decoded/all?{query}") as answer:
        return timed(begun, answer.read())


def by_page(page: RecordsPage) -> Result:
    page.view("schemas")
    begun = time.monotonic()
    page.view("topics/records", name="orders", filter=WANTED)
    page.value("new Promise(resolve => requestAnimationFrame(() => setTimeout(resolve)))")
    return timed(begun, b"\n" * len(page.values()))


def compare(words: str, pairs: list[tuple[Result, Result]], figure: str) -> None:
    table.print_row(words, [list(side) for side in zip(*pairs)], lambda run: run[figure], table.MILLISECONDS, 2)


def measure_request(bench: Bench, node: contenders.Topicfs) -> None:
    for kind in ("text=", "field=id="):
        compare(f"`{kind}`, beside grep", [(by_request(node, kind + WANTED), by_grep(node)) for _ in range(bench.arguments.rounds)], "ms")


def measure_conditions(bench: Bench, node: contenders.Topicfs) -> None:
    def row(words: str, goal: float, *sides: tuple[contenders.Topicfs, str]) -> None:
        rounds = [[by_request(each, urllib.parse.quote(query, "=&")) for each, query in sides] for _ in range(bench.arguments.rounds)]
        table.print_row(words, [list(side) for side in zip(*rounds)], lambda run: run["ms"], table.MILLISECONDS, goal)

    one = f"field=id={WANTED}"
    # Nearly every record meets the first two conditions.
    row("three conditions, beside one", 2, (node, f"field=status=paid&field=items.cents>100&{one}"), (node, one))
    row("three comparisons, beside one", 2, (node, "field=status!=open&field=items.count>1&field=number<1"), (node, "field=number<1"))
    if bench.arguments.before:
        older = contenders.Topicfs(bench, "before", bench.arguments.before, node.port + 4)
        with table.stopped_afterwards(older):
            start_filled(bench, older)
            for query in (f"text={WANTED}", "key=user-4217", one, "field=number=4217"):
                row(f"`{query}`, beside the older program", 1.1, (node, query), (older, query))


def measure_page(bench: Bench, node: contenders.Topicfs) -> None:
    page = RecordsPage(bench.folder, f"http://127.0.0.1:{node.port + 1}/")
    try:
        by_page(page)  # The browser loads its fonts.
        compare("the page, beside grep", [(by_page(page), by_grep(node)) for _ in range(bench.arguments.rounds)], "ms")
    finally:
        page.close()


def measure_produce(bench: Bench, node: contenders.Topicfs) -> None:
    def load(searches: int) -> Result:
        def keep_searching(_: int) -> None:
            while not driven.done():
                by_request(node, f"text={WANTED}")

        with concurrent.futures.ThreadPoolExecutor(1 + searches) as pool:
            driven = pool.submit(node.drive, "produce", "--topic", "load", "--in-flight", 5, "--acks", -1, "--batch-bytes", 16384,
                                 "--rate", 20, "--milliseconds", 1500)
            list(pool.map(keep_searching, range(searches)))
        return dict(driven.result())

    node.create("load")
    load(0)
    compare("p99 of produce during four searches, beside a quiet node", [(load(SEARCHES), load(0)) for _ in range(bench.arguments.rounds)], "p99_ms")


WORKS = {"request": measure_request, "conditions": measure_conditions, "produce": measure_produce, "page": measure_page}


def start_filled(bench: Bench, node: contenders.Topicfs) -> None:
    node.start("replicated", True, [f"topicfs.files.listener=127.0.0.1:{node.port + 1}", "topicfs.files.anonymous=true"])
    (node.mount / "orders").mkdir()
    (node.mount / "orders/.config/partitions").write_text(f"{bench.arguments.partitions}\n")
    with open(node.mount / "orders/.kv/all", "a", buffering=1 << 18, encoding="ascii") as file:
        file.writelines(f"user-{number}\t{order(number)}" for number in range(max(5000, int(RECORDS * bench.scale))))


def measure_all(bench: Bench) -> None:
    node = contenders.Topicfs(bench, port=bench.arguments.port)
    table.print_head("work", "topicfs", "beside", "ratio", "goal")
    with table.stopped_afterwards(node):
        start_filled(bench, node)
        for name in bench.arguments.names:
            with bench.attempt(name):
                WORKS[name](bench, node)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--partitions", type=int, default=6, help="the partitions of the topic")
    parser.add_argument("--before", metavar="PROGRAM", help="an older topicfs to compare with")


if __name__ == "__main__":
    table.main(__doc__, WORKS, add_options, measure_all)
