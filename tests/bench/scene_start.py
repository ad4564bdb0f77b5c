# SPDX-License-Identifier: Apache-2.0
"""The start after kill -9. A node is killed once, and each round starts from that state of its disk."""

import contextlib
import itertools
import threading
import time
import typing

import bursts
import cloud_disk
import contenders
import defaults
import scene
from table import Bench, Contender, Result
from three_nodes import wait_pause

PARTITIONS, GIB, LOAD_SECONDS = 6, 1.35, 3
GROWTH_SECONDS = 6  # The journal reaches its full size only in a pause.
REPEATED_SECONDS_MAX = 10


def start(title: str, node: Contender, disk: cloud_disk.Disk) -> Result:
    disk.restore()
    journal_mib = bursts.journal_mib(node)
    disk.restore()  # The look at the journal has cached its inodes.
    disk.limit()
    begun, mib = time.monotonic(), disk.mib_read()
    node.start(durability=None, extra=scene.NO_HTTP)
    contenders.wait_writable(node, "old", PARTITIONS)
    result = {f"{title}: the start, s": time.monotonic() - begun, f"{title}: MiB read": disk.mib_read() - mib,
              f"{title}: MiB of journal": journal_mib}
    node.kill()
    disk.unmount()
    return result


def starts(title: str, node: Contender, disk: cloud_disk.Disk) -> typing.Iterator[Result]:
    """A slow start is measured once, because the disk's rate sets its time."""
    disk.save()
    while True:
        begun = time.monotonic()
        result = start(title, node, disk)
        yield from itertools.repeat(result) if time.monotonic() - begun > REPEATED_SECONDS_MAX else [result]


@contextlib.contextmanager
def killed_idle(bench: Bench, factor: int = 1) -> typing.Iterator[scene.Round]:
    gib = factor * GIB * bench.scale
    with scene.node_on_disk(bench) as (node, disk):
        node.start(durability=None, extra=scene.NO_HTTP)
        scene.fill(node, PARTITIONS, 1024 * gib)
        # The next program fills its disk while this one idles.
        killer = threading.Timer(bench.arguments.idle, node.kill)
        results = starts(f"killed idle with {gib:.3g} GiB", node, disk)

        def measure() -> Result:
            killer.join()
            return next(results)

        killer.start()
        try:
            yield measure
        finally:
            killer.cancel()


@contextlib.contextmanager
def killed_busy(bench: Bench) -> typing.Iterator[scene.Round]:
    with scene.node_on_disk(bench) as (node, disk):
        node.start(durability=None, extra=scene.NO_HTTP)
        scene.fill(node, PARTITIONS, 1024 * GIB * bench.scale)
        wait_pause(GROWTH_SECONDS)
        disk.limit()
        with node.drive_beside(*scene.produce_words("old", PARTITIONS), "--batch-bytes", defaults.BATCH_BYTES,
                               "--milliseconds", 2000 * LOAD_SECONDS) as load:
            wait_pause(LOAD_SECONDS)
            if load.poll() is not None:
                raise RuntimeError("the load ended before the kill")
            node.kill()
        results = starts("killed under load", node, disk)
        yield lambda: next(results)
