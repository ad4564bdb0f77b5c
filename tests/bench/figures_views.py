# SPDX-License-Identifier: Apache-2.0
"""The node's CPU for the size of a view: the first time, and after a restart."""

import typing

from contenders import cpu_seconds
from figures import Row

FIRST_SECONDS = 1.5
RESTARTED_SECONDS = 0.05
FORMATS = ("json", "kv", "bin")


def size_rows(node: typing.Any, topic: str, when: str, goal: float) -> list[Row]:
    rows = []
    (node.mount / topic / "0").stat()  # Opens the log.
    for name in FORMATS:
        before = cpu_seconds(node.pid)
        (node.mount / topic / f".{name}/0").stat()
        spent = cpu_seconds(node.pid) - before
        rows.append(Row(f"size of .{name}, {topic} records, {when}, CPU", f"{spent:.2f} s",
                        f"{goal} s", spent / goal, 1, True))
    return rows


def figure_size(bench: typing.Any) -> list[Row]:
    """1 GB of values that are JSON themselves, so that they have quotes to escape."""
    node = bench.topicfs_mount
    rows = []
    for size in (100, 1000):
        topic = f"{size}-byte"
        line = (b'{"id":1234567,"state":"paid","note":"left at door"},' * 20)[:size - 1] + b"\n"
        node.clear()
        node.start(mount=True)
        try:
            node.create(topic)
            with open(node.file(topic), "ab") as file:
                file.writelines(line * (100000 // size) for _ in range(int(1e4 * bench.scale)))
            rows += size_rows(node, topic, "first", FIRST_SECONDS)
            node.stop()
            node.start(mount=True)
            rows += size_rows(node, topic, "restarted", RESTARTED_SECONDS)
        finally:
            node.stop()
            node.clear()
    return rows
