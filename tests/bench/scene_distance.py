# SPDX-License-Identifier: Apache-2.0
"""A steady flow into three nodes that are far from each other, and near to the producer."""

import contextlib
import typing

import contenders
import delay_line
import scene
import table
from table import Bench, Result

ROUND_TRIP_MS, PARTITIONS, WARM_SECONDS, SECONDS = 20, 12, 1, 3


class FarCluster(contenders.TopicfsCluster):
    """The nodes reach each other at a second listener, behind the delay line."""

    def __init__(self, bench: Bench, near: str, far: str) -> None:
        super().__init__(bench, None, "topicfs", port=bench.arguments.port, extra=scene.NO_HTTP)
        self.near, self.far = near, far

    def address(self, number: int) -> str:
        return f"{self.far}:{self.ports[number] + 1}"

    def settings(self, number: int) -> list[str]:
        return [f"listeners=FAR://{self.near}:{self.ports[number] + 1},{self.listeners(number)}",
                f"advertised.listeners=FAR://{self.address(number)},{self.listeners(number)}",
                "listener.security.protocol.map=FAR:PLAINTEXT,PLAINTEXT:PLAINTEXT",
                "inter.broker.listener.name=FAR", "topicfs.insecure=true", f"log.dirs={self.folder}/{number}"]


@contextlib.contextmanager
def far_cluster(bench: Bench) -> typing.Iterator[FarCluster]:
    """Three running nodes. Their data is in memory, so only the network takes time."""
    with delay_line.long_link(ROUND_TRIP_MS / 2000) as (near, far), contextlib.ExitStack() as stack:
        # BBR would pace the packets, and add waits of its own.
        table.output_of("ip", "route", "replace", far, "via", near, "congctl", "reno", "initcwnd", 64)
        cluster = FarCluster(bench, near, far)
        table.output_of("mount", "--mkdir", "-t", "tmpfs", "tmpfs", cluster.folder)
        stack.callback(table.output_of, "umount", cluster.folder)
        stack.callback(cluster.kill)
        cluster.start()
        yield cluster


@contextlib.contextmanager
def steady_flow(bench: Bench) -> typing.Iterator[scene.Round]:
    def measure() -> Result:
        with far_cluster(bench) as cluster:
            cluster.create("new", PARTITIONS)
            cluster.drive(*scene.flow_words(PARTITIONS, WARM_SECONDS))
            run = cluster.drive(*scene.flow_words(PARTITIONS, SECONDS))
        return {f"nodes {ROUND_TRIP_MS} ms apart: {rank}, round trips": run[f"{rank}_ms"] / ROUND_TRIP_MS
                for rank in ("p50", "p99")}

    yield measure
