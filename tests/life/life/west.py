# SPDX-License-Identifier: Apache-2.0
"""A second cluster of one node, which mirrors the story's cluster. It has the story's clock, and runs on the clients' host."""
import os
import signal

from sweep.client import Client, Failed, Place
from sweep.nodes import Cluster, Node, address_of
from sweep.topics import EARLIEST, LATEST

from .settings import RULES
from .world import SETTINGS, TOPICFS, World

NUMBER = 20  # It gives the node its port and the name of its log.
MIRROR = "east"


class West(Cluster):
    def __init__(self, world: World) -> None:
        self.world = world
        self.client_file = world.home / "mirrors" / f"{MIRROR}.properties"
        self.client_file.parent.mkdir(0o750)
        self.client_file.write_text(f"bootstrap.servers={world.brokers}\n")
        settings = {"topicfs.mirror.dir": str(self.client_file.parent), "topicfs.registry.listener": "none", "topicfs.trash.anonymous": "true"}
        self.node = Node(world.home, NUMBER, SETTINGS | settings | (RULES["key"] | {"super.users": "User:ANONYMOUS"} if world.has_rules else {}))
        self.node.environment = world.nodes[0].environment
        self.nodes = [self.node]
        self.client = Client(self)
        world.other_nodes.append(self.node)

    def start(self) -> None:
        """It is upgraded after the story's cluster."""
        self.node.program = os.environ["TOPICFS_OLD"] if self.world.has_old_nodes else TOPICFS
        self.node.take_over()
        self.client = Client(self)
        if not self.node.wait_for_start():
            raise Failed(f"the standby does not start: {self.node.lines()[-1:]}")

    def end(self, number: signal.Signals) -> None:
        self.node.send(number)
        if (status := self.node.wait_for_end()) != (-number if number == signal.SIGKILL else 0):
            raise Failed(f"the standby has the status {status} after {number.name}")
        if number == signal.SIGTERM:
            self.node.kill()

    def command(self, *words: str) -> str:
        return self.world.run(TOPICFS, *words, "--bootstrap-server", address_of(NUMBER)).decode()

    def order(self, verb: str, *options: str) -> str:
        try:
            return self.command("mirror", verb, MIRROR, *options)
        except Failed as error:
            raise Failed(f"mirror {verb} {error}") from error

    def read(self, path: str) -> str:
        return self.world.run("cat", self.node.mount / path).decode()

    def offsets_of(self, place: Place) -> range:
        def offset_at(time: int) -> int:
            asked = {"ReplicaId": -1, "Topics": [{"Name": place[0], "Partitions": [{"PartitionIndex": place[1], "Timestamp": time}]}]}
            return int(self.client.ask(NUMBER, "list_offsets", 5, asked)["Topics"][0]["Partitions"][0]["Offset"])

        return range(offset_at(EARLIEST), offset_at(LATEST))

    def has_set_aside(self) -> bool:
        return any(self.node.data.glob("set-aside/*/*"))
