# SPDX-License-Identifier: Apache-2.0
"""The status page of a large node, and what its history costs."""

import concurrent.futures
import pathlib
import sys
import typing
import urllib.request

from contenders import wait_for
from figures import Row, wait_idle
from figures_watch import HTTP_PORT, PARTITIONS, TOPICS, http_start, middle_ms

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "page"))
import fill  # noqa: E402

GROUPS = 5000
CLIENTS = 20
PAGES = {"/": b"5,000", "/topics?sort=size": b"of 1,001", "/groups": b"of 5,000", "/topic?name=topic-0999": b"group-0999",
         "/group?name=group-4999": b"topic-0999", "/node?id=1": b"of 10,0"}


def fill_share(port: int, first: int) -> None:
    """Each topic gets records in one partition, and five groups that have committed 0 in all."""
    with fill.kafka.Connection(port, 120) as connection:
        for number in range(first, TOPICS, CLIENTS):
            topic = f"topic-{number:04}"
            fill.create(connection, topic, PARTITIONS // TOPICS)
            wait_for("a leader", lambda: fill.kafka.produce(connection, topic, fill.kafka.batch([b"record"] * 10))[0] == 0)
            for group in range(number, GROUPS, TOPICS):
                fill.commit([connection], b"group-%04d" % group, topic, dict.fromkeys(range(PARTITIONS // TOPICS), 0))


def sampler_ms(pid: int) -> float:
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        if (task / "comm").read_text() == "history\n":
            return int((task / "schedstat").read_text().split()[0]) / 1e6
    raise RuntimeError("the node has no thread for its history")


def history_mib() -> float:
    with urllib.request.urlopen(f"http://127.0.0.1:{HTTP_PORT}/metrics", timeout=60) as answer:
        return next(int(line.split()[1]) for line in answer if line.startswith(b"topicfs_history_bytes ")) / (1 << 20)


def figure_page(bench: typing.Any) -> list[Row]:
    node = bench.topicfs_port
    node.clear()
    try:
        http_start(node)
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(fill_share, [node.port] * CLIENTS, range(CLIENTS)))
        before_ms = sampler_ms(node.pid)
        wait_idle(60)  # The lag of all groups is measured once in this time.
        spent_ms = sampler_ms(node.pid) - before_ms
        memory = history_mib()
        times = {path: middle_ms(bench, path, expected) for path, expected in PAGES.items()}
    finally:
        node.stop()
        node.clear()
    return [*(Row(f"`{path}` with {PARTITIONS} partitions and {GROUPS} groups", f"{taken:.3g} ms", "300 ms", taken / 300, 1, True)
              for path, taken in times.items()),
            Row("memory of the history", f"{memory:.3g} MiB", "4 MiB", memory / 4, 1, True),
            Row("processor time of the history in a minute", f"{spent_ms:.3g} ms", "300 ms", spent_ms / 300, 1, True)]
