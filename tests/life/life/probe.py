# SPDX-License-Identifier: Apache-2.0
"""Appends on the mount of a badly connected node, where a write may fail and be stored all the same."""
import itertools
import threading

from sweep.client import Failed, Wrong
from sweep.nodes import Node
from sweep.topics import fetch

from .settings import KEEP_ALL
from .world import World, require

PAUSE_SECONDS = 0.2


class Probe:
    """It has a topic of its own, because a ledger knows no doubt. Each node leads one of its partitions."""

    def __init__(self, world: World, node: Node) -> None:
        self.world, self.node, self.topic = world, node, f"probe{len(world.programs)}"
        self.acknowledged: list[list[bytes]] = [[] for _ in world.nodes]
        self.has_failed = False
        self.is_over = threading.Event()
        world.create_topic(self.topic, [one.number for one in world.nodes], len(world.nodes), KEEP_ALL | {"min.insync.replicas": 2})
        require(f"node {node.number} shows {self.topic}", lambda: world.run("ls", node.mount / self.topic))
        self.threads = [threading.Thread(target=self.append, args=(index,), daemon=True) for index in range(len(world.nodes))]
        for thread in self.threads:
            thread.start()

    def append(self, index: int) -> None:
        for serial in itertools.count():
            try:
                self.world.run("sh", "-c", 'echo "$1" >> "$0"', self.node.mount / self.topic / str(index), str(serial))
                self.acknowledged[index].append(b"%d" % serial)
            except Failed:
                self.has_failed = True
            if self.is_over.wait(PAUSE_SECONDS):
                return

    def stop(self) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join()

    def check(self, index: int) -> bool:
        stored = [record.value for record in fetch(self.world.client, (self.topic, index), 0, False)]
        acknowledged = self.acknowledged[index]
        if len(set(stored)) < len(stored) or [value for value in stored if value in acknowledged] != acknowledged:
            raise Wrong(f"node {self.node.number} has acknowledged {acknowledged} for {self.topic}/{index}, which has {stored}")
        return True

    def judge(self) -> None:
        """Each acknowledged line is stored in its order, and no line twice."""
        for index in range(len(self.acknowledged)):
            require(f"{self.topic} can be read", lambda: self.check(index))
