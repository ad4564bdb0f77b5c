#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The page of records in Chromium: from choosing a topic of 10 million records until its newest 50 are drawn.

    tests/bench/newest_records.py --build build-release [--scale 0.1] [--partitions 6]

The node is restarted before the first look. A topic of 60 records stands beside it.
"""

import argparse
import pathlib
import statistics
import sys

import contenders
import table
from table import Bench

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "page"))
from records_page import RecordsPage  # noqa: E402

RECORDS = 10_000_000


def draw_ms(page: RecordsPage, topic: str) -> float:
    page.view("schemas")
    return float(page.value(f"""new Promise((resolve, reject) => {{
        const begun = performance.now();
        const look = () => {{
            if (document.querySelector('[role=alert]'))
                reject(document.body.textContent);
            else if (document.querySelectorAll('details').length == 50)
                setTimeout(() => resolve(performance.now() - begun));
            else
                requestAnimationFrame(look);
        }};
        location.hash = 'topics/records?name={topic}';
        look();
    }})"""))


def measure_newest(page: RecordsPage) -> None:
    draw_ms(page, "small")  # The browser loads its fonts.
    large, small = zip(*[(draw_ms(page, "large"), draw_ms(page, "small")) for _ in range(11)])
    for words, own, beside in (("the newest 50 records, first look", large[0], small[0]),
                               ("the same, median", statistics.median(large), statistics.median(small))):
        table.print_cells(words, f"{own:.0f} ms", f"{beside:.0f} ms", f"{own / beside:.2f}", "under 200 ms")


def measure_all(bench: Bench) -> None:
    node = contenders.Topicfs(bench, port=bench.arguments.port)
    address = f"127.0.0.1:{node.port + 1}"
    settings = [f"topicfs.files.listener={address}", "topicfs.files.anonymous=true", f"num.partitions={bench.arguments.partitions}"]
    table.print_head("work", "topicfs", "a small topic", "ratio", "goal")
    with table.stopped_afterwards(node):
        node.start(None, True, settings)
        for topic, count in (("large", int(RECORDS * bench.scale)), ("small", 60)):
            (node.mount / topic).mkdir()
            with open(node.mount / topic / ".kv/all", "a", buffering=1 << 20, encoding="ascii") as file:
                file.writelines(f"user-{number}\t{number:0100}\n" for number in range(count))
        node.stop()
        node.start(None, True, settings)
        page = RecordsPage(bench.folder, f"http://{address}/")
        try:
            measure_newest(page)
        finally:
            page.close()


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--partitions", type=int, default=6, help="the partitions of each topic")


if __name__ == "__main__":
    table.main(__doc__, {"newest": measure_newest}, add_options, measure_all)
