# SPDX-License-Identifier: Apache-2.0
"""`topicfs mount` on a second host, in place of a node. tests/foreign/far.bash runs the cluster and the mount."""

import os
import pathlib
import signal

from .node import Node
from .results import Stuck


class FarMount(Node):
    def __init__(self, mount: str, directory: str) -> None:
        self.way, self.mount, self.caller, self.has_rules = "far", mount, 0, False
        self.is_kafka = "FAR_IS_KAFKA" in os.environ
        self.sources_tried = set()
        self.orders = open(f"{directory}/orders", "w", buffering=1)
        self.answers = open(f"{directory}/answers")

    def order(self, function: str) -> None:
        print(function, file=self.orders)
        if self.answers.readline() != "0\n":
            raise Stuck(f"{function} fails")

    def start(self) -> None:
        self.order("far_restore")

    def end(self, number: signal.Signals) -> None:
        """SIGTERM is for the mount, and SIGKILL for a broker."""
        self.brokers_killed += number == signal.SIGKILL
        self.order({signal.SIGTERM: "far_stop", signal.SIGKILL: "far_kill"}[number])

    def create_topics(self, names: list[str], leader: int) -> None:
        for name in names:
            os.mkdir(f"{self.mount}/{name}")

    def source_of(self, topic: str) -> str:
        return "kafka" if "tail reads all" in pathlib.Path(self.mount, ".help").read_text() else "node"

    def close(self) -> None:
        self.orders.close()
