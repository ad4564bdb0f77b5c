# SPDX-License-Identifier: Apache-2.0
"""What it costs to be watched: metrics, the status page, and the memory that serving them takes."""

import statistics
import time
import typing
import urllib.request

import holds
from contenders import memory_bytes, port_open, wait_for
from figures import Row, wait_idle
from figures_wait import watched

HTTP_PORT = 19999
PARTITIONS = 10_000
TOPICS = 1000


def http_start(node: typing.Any, **options: typing.Any) -> None:
    node.start(extra=(f"topicfs.http.listener=127.0.0.1:{HTTP_PORT}",), **options)
    wait_for("the port for metrics", lambda: port_open(HTTP_PORT))


def answer_ms(path: str, expected: bytes) -> float:
    begin = time.monotonic()
    with urllib.request.urlopen(f"http://127.0.0.1:{HTTP_PORT}{path}", timeout=60) as answer:
        body = answer.read()
    taken_ms = (time.monotonic() - begin) * 1e3
    if expected not in body:
        raise RuntimeError(f"{path} does not tell of {expected.decode()}")
    return taken_ms


def middle_ms(bench: typing.Any, path: str, expected: bytes) -> float:
    """Of several answers: the first one may find cold memory."""
    return statistics.median(answer_ms(path, expected) for _ in range(3 * bench.rounds))


def idle_mib(node: typing.Any) -> float:
    wait_idle(2)
    return memory_bytes(node.pid) / (1 << 20)


def growth_mib(node: typing.Any) -> float:
    """Of an empty node, by its port for metrics and by one answer."""
    node.start(extra=("topicfs.http.listener=none",))
    without = idle_mib(node)
    node.stop()
    http_start(node)
    answer_ms("/metrics", b"topicfs_healthy")
    with_port = idle_mib(node)
    node.stop()
    return with_port - without


def figure_watch(bench: typing.Any) -> list[Row]:
    node, path = bench.topicfs_port, watched(bench)
    node.clear()
    try:
        grown = growth_mib(node)
        http_start(node, environment=holds.environment(bench.build, path))
        for number in range(TOPICS):
            node.create(f"topic-{number:04}", PARTITIONS // TOPICS)
        holds.longest_ms(path)
        metrics = middle_ms(bench, "/metrics", b'"topic-0999"')
        held = holds.longest_ms(path)
        page = middle_ms(bench, "/topics?page=20", b"topic-0999")
    finally:
        node.stop()
        node.clear()
    return [Row(f"metrics of {PARTITIONS} partitions", f"{metrics:.3g} ms", "50 ms", metrics / 50, 1, True),
            Row("longest hold of a mutex meanwhile", f"{held:.3g} ms", "2 ms", held / 2, 1, True),
            Row(f"status page of {TOPICS} topics", f"{page:.3g} ms", "300 ms", page / 300, 1, True),
            Row("memory that the port for metrics takes", f"{grown:.3g} MiB", "2 MiB", grown / 2, 1, True)]
