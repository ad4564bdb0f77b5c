# SPDX-License-Identifier: Apache-2.0
"""The parts that the scenes of bad_day.py share.

A scene is a context manager. It gets a Bench with one program and a folder and ports of its own,
prepares the data, and yields a function that measures one round."""

import contextlib
import typing

import cloud_disk
import contenders
import defaults
from table import Bench, Contender, Result

Round = typing.Callable[[], Result]  # The keys are the titles of the rows.
Scene = typing.Callable[[Bench], typing.ContextManager[Round]]

NO_HTTP = ("topicfs.http.listener=none", "topicfs.registry.listener=none")
RECORDS_PER_SECOND = 450


@contextlib.contextmanager
def node_on_disk(bench: Bench) -> typing.Iterator[tuple[Contender, cloud_disk.Disk]]:
    """The node is not started yet."""
    node = contenders.Topicfs(bench, port=bench.arguments.port)
    with cloud_disk.mounted(bench, node.folder) as disk:
        try:
            yield node, disk
        finally:
            node.kill()


@contextlib.contextmanager
def cluster_on_disks(bench: Bench) -> typing.Iterator[tuple[Contender, list[cloud_disk.Disk]]]:
    """Three nodes with a disk each. They are not started yet."""
    cluster = contenders.TopicfsCluster(bench, None, "topicfs", port=bench.arguments.port, extra=NO_HTTP)
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(cloud_disk.mounted(bench, cluster.folder / str(number))) for number in range(3)]
        stack.callback(cluster.kill)
        yield cluster, disks


def produce_words(topic: str, partitions: int) -> list[object]:
    return ["produce", "--topic", topic, "--partitions", partitions, "--connections", partitions, "--leaders",
            "--acks", -1, "--in-flight", 64]


def fill(side: Contender, partitions: int, mib: float) -> None:
    """Makes the topic `old`, with one replica."""
    contenders.create_replicated(side, "old", partitions, 1, {})
    side.drive(*produce_words("old", partitions), "--batch-bytes", defaults.BATCH_BYTES,
               "--requests", int(mib * (1 << 20)) // defaults.BATCH_BYTES)


def flow_words(partitions: int, seconds: float, rate: int = RECORDS_PER_SECOND) -> list[object]:
    """The words of drive_port for a steady flow of single records into the topic `new`."""
    return [*produce_words("new", partitions), "--batch-bytes", 1024, "--rate", rate / 1024,
            "--milliseconds", int(1000 * seconds)]
