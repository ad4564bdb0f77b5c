# SPDX-License-Identifier: Apache-2.0
"""A counter that writers on all nodes raise by reading and writing conditionally."""
import itertools
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from sweep.client import Wrong
from sweep.topics import fetch

from .settings import KEEP_ALL
from .user import User
from .world import Command, Topic, World, require

PROGRAM: Command = [sys.executable, "-IS", Path(__file__).parents[2] / "counter.py"]
WAYS = ["offset", "json", "versioned"]
STEP = 30  # For each turn. That fills about three segments, so that damage finds closed ones.


class SharedCounter(User):
    """It has a topic of its own, because a ledger has only one writer. That topic has the replicas of the line's topic."""

    def __init__(self, world: World, topic: Topic) -> None:
        super().__init__(world, topic)
        self.name, self.goal = "", 0
        self.winners: list[bytes] = []

    def create(self) -> None:
        world, replicas = self.world, self.world.replicas_of(self.topic.places[0])
        self.name = f"{self.topic.name}-counter{len(world.internal_places)}"
        world.create_topic(self.name, replicas, 1, KEEP_ALL | {
            "cleanup.policy": "delete", "internal.segment.bytes": 1024, "min.insync.replicas": max(len(replicas) - 1, 1)})
        world.internal_places.append((self.name, 0))
        for node in world.running():
            require(f"node {node.number} shows {self.name}", lambda: world.run("ls", node.mount / self.name))

    def raise_at(self, way: str, mount: Path) -> bytes:
        return self.world.run(*PROGRAM, way, mount / self.name, f"{way}-{self.goal}", str(self.goal))

    def write(self) -> None:
        if not self.goal:
            self.create()
        self.goal += STEP
        mounted = Path("/proc/self/mounts").read_text()  # A node that is starting has no mount yet.
        mounts = [node.mount for node in self.world.running() if f" {node.mount} " in mounted]
        mounts = mounts or [self.world.mount_at("client", self.topic)]
        with ThreadPoolExecutor(len(WAYS)) as threads:  # Each way moves on to the next node in each turn.
            outputs = list(threads.map(self.raise_at, WAYS, itertools.islice(itertools.cycle(mounts), self.goal // STEP, None)))
        outcomes = (line.split(b" ", 1) for output in outputs for line in output.splitlines())
        self.winners += [value for outcome, value in outcomes if outcome in (b"acknowledged", b"found")]

    def has_all(self) -> bool:
        stored = [record.value or b"" for record in fetch(self.world.client, (self.name, 0), 0, False)]
        for number, value in enumerate(stored, 1):
            if (winners := [one for one in self.winners if one.startswith(b"%d " % number)]) != [value]:
                raise Wrong(f"the counter's record {number} is {value!r}, and the acknowledged writes of that number are {winners}")
        return len(stored) == len(self.winners) == self.goal

    def read(self) -> None:
        if self.goal:
            require(f"the counter has each number up to {self.goal}", self.has_all)
