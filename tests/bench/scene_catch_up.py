# SPDX-License-Identifier: Apache-2.0
"""A steady flow of records, alone and while consumers or new replicas read old records."""

import contextlib
import json
import signal
import subprocess
import time
import typing

import cloud_disk
import contenders
import scene
from table import Bench, Contender, Result
from three_nodes import kafka, metadata

PARTITIONS, WARM_SECONDS, ALONE_SECONDS = 6, 1.5, 4
READERS, READ_MIB, READ_SECONDS = 4, 1024, 5
COPY_MIB, COPY_SECONDS_MAX = 576, 60
ALTER_PARTITION_REASSIGNMENTS = 45
# A journal that the filling has grown would be made ready again during the rounds.
FILL_SETTINGS = (*scene.NO_HTTP, "topicfs.journal.bytes=0")


def disturb(side: Contender, disks: list[cloud_disk.Disk], calm: str, title: str,
            work: typing.Callable[[], Result]) -> Result:
    contenders.create_replicated(side, "new", PARTITIONS, len(disks), {})
    # A faster flow grows the new journal now. Later that would raise the undisturbed p99.
    side.drive(*scene.flow_words(PARTITIONS, WARM_SECONDS, 2 * scene.RECORDS_PER_SECOND))
    for disk in disks:
        disk.limit()
    alone = side.drive(*scene.flow_words(PARTITIONS, ALONE_SECONDS))
    words = side.driver(*scene.flow_words(PARTITIONS, COPY_SECONDS_MAX))
    with subprocess.Popen(list(map(str, words)), stdout=subprocess.PIPE) as flow:
        try:
            rows = work()
        finally:
            flow.send_signal(signal.SIGUSR1)
        output = flow.communicate()[0]
    side.kill()
    if flow.returncode != 0:
        raise RuntimeError(f"the producer failed {title}")
    beside = json.loads(output)
    return {**{f"{name}: {rank}, ms": run[f"{rank}_ms"]
               for name, run in ((calm, alone), (title, beside)) for rank in ("p50", "p99")},
            f"{title}: p99 over the undisturbed p99": beside["p99_ms"] / alone["p99_ms"], **rows}


@contextlib.contextmanager
def readers(bench: Bench) -> typing.Iterator[scene.Round]:
    def read() -> Result:
        before = disk.mib_read()
        run = node.drive("fetch", "--topic", "old", "--partitions", READERS, "--connections", READERS,
                         "--milliseconds", int(1000 * READ_SECONDS * bench.scale))
        # Neither unused read-ahead counts, nor a reader that begins again in the cache.
        mib = min(run["bytes"] / (1 << 20), disk.mib_read() - before)
        return {"the readers' share of the disk": mib / run["seconds"] / cloud_disk.MIB_PER_SECOND}

    def measure() -> Result:
        disk.restore()
        node.start(durability=None, extra=scene.NO_HTTP)
        return disturb(node, [disk], "produce to one node", "beside four readers", read)

    with scene.node_on_disk(bench) as (node, disk):
        node.start(extra=FILL_SETTINGS)
        scene.fill(node, READERS, READ_MIB * bench.scale)
        node.stop()
        disk.save()
        yield measure


def replicate_everywhere(port: int, topic: str) -> None:
    """Returns when all nodes have the topic in sync. The leaders stay."""
    no_tags = b"\0"
    with kafka.Connection(port) as connection:
        brokers, _, topics = metadata(connection, [topic])
        moves = []
        for index, (_, present, _) in topics[topic].items():
            nodes = present + [broker[0] for broker in brokers if broker[0] not in present]
            moves.append(kafka.int32(index) + kafka.compact_array(list(map(kafka.int32, nodes))) + no_tags)
        plan = kafka.compact_array([kafka.compact(topic) + kafka.compact_array(moves) + no_tags])
        connection.send(kafka.request(ALTER_PARTITION_REASSIGNMENTS, 0, kafka.int32(10000) + plan + no_tags,
                                      header_version=2))
        answer = connection.answer(flexible=True)
        answer.int32()
        if code := answer.int16():
            raise RuntimeError(f"the reassignment was refused with error {code}")
        contenders.wait_for("the new replicas", lambda: all(
            len(in_sync) == len(brokers) for _, _, in_sync in metadata(connection, [topic])[2][topic].values()),
            COPY_SECONDS_MAX, 0.05)


@contextlib.contextmanager
def replicas(bench: Bench) -> typing.Iterator[scene.Round]:
    mib = COPY_MIB * bench.scale

    def copy() -> Result:
        begun = time.monotonic()
        replicate_everywhere(cluster.port, "old")
        return {"the copy into each node, MiB/s": mib * 2 / 3 / (time.monotonic() - begun)}

    def measure() -> Result:
        for disk in disks:
            disk.restore()
        cluster.start()
        return disturb(cluster, disks, "produce to three nodes", "while replicas are added", copy)

    with scene.cluster_on_disks(bench) as (cluster, disks):
        cluster.extra = FILL_SETTINGS
        cluster.start()
        scene.fill(cluster, PARTITIONS, mib)
        cluster.stop()
        cluster.extra = scene.NO_HTTP
        for disk in disks:
            disk.save()
        yield measure
