# SPDX-License-Identifier: Apache-2.0
"""The cases, and what each may cost."""
import dataclasses
import math
import re
from pathlib import Path
from typing import Callable

from wire import FAULTS, FLAP_SECONDS, name_of

from .hosts import NODES
from .load import Client, Load

PLACES = ("controller", "other")
# These loads hide the loss of large packets from the first connection of the replication.
NAMES = [*(f"{fault}/{place}" for fault in FAULTS for place in PLACES),
         *(f"node-large-packets/{place}+{load}" for load in ("lanes", "quiet", "lanes+quiet") for place in PLACES),
         "link-slow/other+lanes"]
# The cluster can get over these by itself, so health may have nothing to say.
MAY_PASS_UNNAMED = {"link-loss", "node-connections-dropped", "name-server-dead", "name-servers-slow"}
ADVICE_TO_START = re.compile(r"\bstart (it|them|node|that node|the (missing )?(nodes?|voters?))\b", re.IGNORECASE)


def settings_for(name: str) -> list[str]:
    """A busy cluster opens lanes by itself, but that load would slow the sweep down."""
    return ["num.replica.fetchers=2"] if "+lanes" in name else []


def load_for(name: str, home: Path, mounts: dict[int, Path], controller: int) -> Load:
    return Load(home, mounts, Case.named(name, controller).node if "+quiet" in name else None)


@dataclasses.dataclass(frozen=True)
class Case:
    fault: str
    node: int
    others: list[int]

    @staticmethod
    def named(name: str, controller: int) -> "Case":
        fault, place = name.partition("+")[0].split("/")
        first, second = (node for node in NODES if node != controller)
        if FAULTS[fault].hits == "link":
            return Case(fault, first, [controller if place == "controller" else second])
        node = controller if place == "controller" else first
        return Case(fault, node, [other for other in NODES if other != node])

    def least_seconds(self) -> float:
        """Long enough for a node that has stepped back to try a return."""
        return 3 * sum(FLAP_SECONDS) if self.fault == "link-flapping" else 20

    def sound_nodes(self, harm: Callable[[int], tuple[float, ...]]) -> list[int]:
        """The cluster may give up either end of a link, so the end with more harm does not count."""
        if self.fault.startswith("name-server"):
            return NODES
        worst = max([self.node, *self.others] if FAULTS[self.fault].hits == "link" else [self.node], key=harm)
        return [node for node in NODES if node != worst]

    def sound_mounts(self, load: Load, begin: float, end: float) -> list[Client]:
        echoes = load.echoes
        return [echoes[node] for node in self.sound_nodes(lambda node: (len(echoes[node].refused), echoes[node].stall(begin, end)))]

    def sound_writers(self, load: Load, begin: float, end: float) -> list[Client]:
        return load.producers + self.sound_mounts(load, begin, end)

    def is_named_by(self, line: str) -> bool:
        def has(node: int) -> bool:
            return f"node {node} ({name_of(node)}:" in line

        if self.fault == "name-servers-dead":
            return "resolve" in line and any(name_of(node) in line for node in NODES)
        if self.fault == "name-gone":
            return "resolve" in line and name_of(self.node) in line
        if self.fault in ("name-out-of-date", "node-cut"):
            return name_of(self.node) in line
        return line.startswith("bad link: ") and has(self.node) and any(map(has, self.others))

    def unheard_seconds(self, to_reconnect: float) -> float:
        """For so long no other node may hear the node, which then looks like one that is down."""
        if self.fault == "node-cut":
            return math.inf
        return to_reconnect if self.fault == "node-connections-dropped" or FAULTS[self.fault].hits == "names" else 0
