# SPDX-License-Identifier: Apache-2.0
"""Reads of the mount that must not cost more than they show: the head of a large view, and a
partition with many aborted transactions."""

import pathlib
import subprocess
import time
import typing

from contenders import cpu_seconds
from figures import Row, compare, latency

HEAD_MS = 50
VIEWS = (".json/0", ".kv/0", ".bin/0", ".json/all")
TRANSACTIONS = 20000


def run_ms(*words: object) -> float:
    begin = time.monotonic()
    subprocess.run(list(map(str, words)), stdout=subprocess.DEVNULL, check=True)
    return (time.monotonic() - begin) * 1e3


def head_rows(topic: pathlib.Path, view: str, rounds: int) -> list[Row]:
    """The slowest of the rounds counts: only the first would have to count the view."""
    path = topic / view
    words = ("head", "-c", 100, path) if view.startswith(".bin") else ("head", "-n", 1, path)
    alone = max(run_ms(*words) for _ in range(rounds))
    with subprocess.Popen(["sh", "-c", 'exec 3< "$0"; echo; read -r _', str(path)],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout is not None
        holder.stdout.readline()
        shared = max(run_ms(*words) for _ in range(rounds))
    counted = run_ms("stat", path)
    return [Row(f"head of {view}", f"{alone:.3g} ms", f"{HEAD_MS} ms", alone / HEAD_MS, 1, True),
            Row(f"head of {view}, open elsewhere", f"{shared:.3g} ms", f"{HEAD_MS} ms",
                shared / HEAD_MS, 1, True),
            Row(f"first stat of {view}", f"{counted:.4g} ms", "", 0, None, True)]


def figure_head(bench: typing.Any) -> list[Row]:
    """1 GB in records of 1 KiB."""
    node = bench.topicfs_mount
    node.clear()
    node.start(mount=True)
    try:
        node.create("lines")
        with open(node.file("lines"), "ab") as file:
            file.writelines(b"%01023d\n" % number for number in range(int(1e6 * bench.scale)))
        return [row for view in VIEWS for row in head_rows(node.mount / "lines", view, bench.rounds)]
    finally:
        node.stop()
        node.clear()


def transactions_write(node: typing.Any, topic: str, count: int, ends: tuple[bytes, ...]) -> None:
    node.create(topic)
    with open(node.mount / ".tx", "wb", buffering=0) as file:
        for number in range(count):
            file.write(b'{"topic":"%s","payload":"%d"}\n' % (topic.encode(), number))
            file.write(ends[number % len(ends)])


def figure_aborted(bench: typing.Any) -> list[Row]:
    """The node's CPU with every second transaction aborted, beside that with none."""
    node = bench.topicfs_mount
    readers = {name: f"cat {node.mount}/$0/{name}" for name in ("0", ".json/0", ".raw/0", ".all")}
    readers["Fetch"] = (f"kcat -C -b 127.0.0.1:{node.port} -t $0 -e -q -X fetch.wait.max.ms=10 "
                        "-X isolation.level=read_committed")

    def cost(command: str, topic: str) -> dict[str, float]:
        before = cpu_seconds(node.pid)
        for _ in range(10):
            run_ms("sh", "-c", command, topic)
        return {"cpu_ms": (cpu_seconds(node.pid) - before) * 100}

    node.clear()
    node.start(mount=True)
    try:
        count = int(TRANSACTIONS * bench.scale)
        transactions_write(node, "committed", count, (b"commit\n",))
        transactions_write(node, "aborted", count, (b"commit\n", b"abort\n"))
        rows = []
        for name, command in readers.items():
            pairs = [(cost(command, "aborted"), cost(command, "committed")) for _ in range(bench.rounds)]
            rows.append(compare(f"{name} with half the transactions aborted, CPU",
                                [pair[0] for pair in pairs], [pair[1] for pair in pairs],
                                latency("cpu_ms"), "ms", 3, True))
        return rows
    finally:
        node.stop()
        node.clear()
