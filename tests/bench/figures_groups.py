# SPDX-License-Identifier: Apache-2.0
"""How the cost of saving consumer groups grows with their number."""

import concurrent.futures
import statistics
import subprocess
import time
import typing

from figures import Row

FEW = 500
MANY = 5000


def tar_ms(bench: typing.Any, first: int, count: int) -> float:
    """Adds groups with one offset each until there are `count`, and times tar of all of them."""
    mount = bench.topicfs_mount.mount

    def add(number: int) -> None:
        group = mount / ".groups" / f"group-{number}"
        group.mkdir()
        (group / "t/0").write_text("0\n")

    def once() -> float:
        begin = time.monotonic()
        subprocess.run(["tar", "-C", mount, "-cf", "-", ".groups"], stdout=subprocess.PIPE, check=True)
        return (time.monotonic() - begin) * 1e3

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(add, range(first, count)))
    return statistics.median(once() for _ in range(bench.rounds))


def figure_groups(bench: typing.Any) -> list[Row]:
    node = bench.topicfs_mount
    node.clear()
    node.start(mount=True)
    try:
        (node.mount / "t").mkdir()
        few = tar_ms(bench, 0, FEW)
        many = tar_ms(bench, FEW, MANY)
    finally:
        node.stop()
        node.clear()
    return [Row(f"`tar` of {MANY} groups, of {FEW}", f"{many:.0f} ms", f"{few:.0f} ms", many / few, 12, True)]
