# SPDX-License-Identifier: Apache-2.0
"""Figures of waiting: for the monitor, for a busy disk, for stable storage, and for a node that was
killed."""

import atexit
import os
import pathlib
import statistics
import subprocess
import time
import typing

import holds
from figures import LARGE, SMALL, Row, compare, drive_file, latency

BUSY_GIB = 12


def watched(bench: typing.Any) -> pathlib.Path:
    """Where the node's table of holds is; in memory: on the busy disk a store into it would wait."""
    path = pathlib.Path(f"/dev/shm/topicfs-holds-{bench.run_id}")
    atexit.register(path.unlink, missing_ok=True)
    return path


def hold_microseconds(bench: typing.Any, shape: dict[str, typing.Any]) -> float:
    """Of the monitor, for one produce request: all holds of a run divided by its requests."""
    node, path = bench.topicfs_port, watched(bench)
    requests = int(shape["requests"] * bench.scale)
    node.clear()
    node.start(environment=holds.environment(bench.build, path))
    try:
        node.create("held", shape["partitions"])

        def drive(count: int) -> None:
            node.drive("produce", "--topic", "held", "--partitions", shape["partitions"],
                       "--connections", shape["connections"], "--in-flight", 5, "--rate",
                       shape["rate"], "--batch-bytes", shape["batch_bytes"], "--requests", count)
        drive(requests // 10)
        before, _ = holds.monitor(path)
        drive(requests)
        return (holds.monitor(path)[0] - before) / requests * 1e6
    finally:
        node.stop()
        node.clear()


def figure_hold(bench: typing.Any) -> list[Row]:
    rows = []
    for what, shape, goal in (("64 KiB", LARGE, 8), ("1 KiB", SMALL, 4)):
        # A disturbance makes it longer, never shorter.
        held = min(hold_microseconds(bench, shape) for _ in range(bench.rounds))
        rows.append(Row(f"monitor held for a produce request of {what}", f"{held:.3g} us",
                        f"{goal} us", held / goal, 1, True))
    return rows


def longest_listings(folders: tuple[str, ...], busy: subprocess.Popen) -> list[float]:
    """Of each folder, with the calls of `ls -l`, in turn while another program is busy:
    milliseconds. `ls` itself would have to be read from the busy disk first."""
    longest = [0.0] * len(folders)
    while busy.poll() is None:
        for number, folder in enumerate(folders):
            before = time.monotonic()
            for entry in os.scandir(folder):
                entry.stat()
            longest[number] = max(longest[number], (time.monotonic() - before) * 1e3)
    return longest


def busy_command(ballast: pathlib.Path, scale: float) -> list[str]:
    return ["dd", "if=/dev/zero", f"of={ballast}", "bs=1M", "status=none",
            f"count={int(BUSY_GIB * 1024 * scale)}"]


def figure_busy(bench: typing.Any) -> list[Row]:
    """Another program fills the page cache with 12 GB for the same disk, while records come in."""
    node, path, ballast = bench.topicfs_mount, watched(bench), bench.folder / "ballast"
    node.clear()
    node.start(mount=True, environment=holds.environment(bench.build, path))
    try:
        node.create("written", 2)
        node.create("listed")
        writer = node.drive_beside("produce", "--topic", "written", "--partitions", 2, "--rate", 20,
                                   "--batch-bytes", 16384, "--requests", 1 << 30)
        holds.longest_ms(path)
        with subprocess.Popen(busy_command(ballast, bench.scale)) as busy:
            # The other one needs no disk and no node: what it waits for is the machine.
            listing_ms, memory_ms = longest_listings((str(node.mount / "listed"), "/dev/shm"), busy)
        held_ms = holds.monitor(path)[1] * 1e3
        writer.kill()
        writer.wait()
    finally:
        ballast.unlink(missing_ok=True)
        node.stop()
        node.clear()
    return [Row("longest hold of the monitor, disk busy", f"{held_ms:.3g} ms", "5 ms", held_ms / 5,
                1, True),
            Row("longest `ls` of another topic, disk busy", f"{listing_ms:.3g} ms", "50 ms",
                listing_ms / 50, 1, True),
            Row("the same, beside a directory in memory", f"{listing_ms:.3g} ms", f"{memory_ms:.3g} ms",
                listing_ms / memory_ms, None, True)]


# ---- lines of a shell ----

ECHO = 'for ((i = 0; i < $1; i++)); do echo "a line of a shell" >> "$0"; done'


def figure_echo(bench: typing.Any) -> list[Row]:
    """A line is on stable storage when `echo` returns; a local program has to ask for that."""
    node, count = bench.topicfs_mount, int(1000 * bench.scale)
    local, store = bench.folder / "local", bench.folder / "store"

    def echo(path: pathlib.Path) -> dict[str, float]:
        before = time.monotonic()
        subprocess.run(["bash", "-c", ECHO, str(path), str(count)], check=True)
        return {"ms": (time.monotonic() - before) / count * 1e3}

    node.clear()
    node.start(durability="fsync", mount=True)
    ours, bare, plain = [], [], []
    try:
        bench.bare_mount.start(store=store)
        node.create("t")
        for _ in range(bench.rounds):
            ours.append(echo(node.file()))
            bare.append(echo(bench.bare_mount.file()))
            plain.append({"ms": drive_file(bench, "store", local, count)["seconds"] / count * 1e3})
    finally:
        bench.bare_mount.stop()
        local.unlink(missing_ok=True)
        store.unlink(missing_ok=True)
        node.stop()
        node.clear()
    took = latency("ms")
    return [compare("`echo >>`, open + write + fdatasync", ours, plain, took, "ms", 1.25, True),
            compare("`echo >>`, a bare mount that syncs", ours, bare, took, "ms", None, True),
            compare("that bare mount, open + write + fdatasync", bare, plain, took, "ms", None, True)]


# ---- after kill -9 ----

def figure_killed(bench: typing.Any) -> list[Row]:
    """`wc -l` again and again from the moment that the mount is there."""
    node, lines = bench.topicfs_mount, 100000
    seconds, wrong = [], 0
    node.clear()
    node.start(mount=True)
    try:
        node.create("t")
        with open(node.file(), "ab") as file:
            file.write(b"a line\n" * lines)
        for _ in range(bench.rounds):
            node.kill()
            node.start(mount=True)
            before = time.monotonic()
            while True:
                answer = subprocess.run(["wc", "-l", str(node.file())], capture_output=True,
                                        check=True, text=True).stdout
                if answer.split()[0] == str(lines):
                    break
                wrong += 1
            seconds.append(time.monotonic() - before)
    finally:
        node.stop()
        node.clear()
    middle_ms = statistics.median(seconds) * 1e3
    return [Row("first right `wc -l` after kill -9", f"{middle_ms:.3g} ms", "100 ms",
                middle_ms / 100, 1, True),
            Row("wrong answers before it", f"{wrong}", "0", wrong, 0, True)]
