# SPDX-License-Identifier: Apache-2.0
"""The real parts of one story: nodes, mounts, topics, programs and the clock."""
import dataclasses
import itertools
import os
import subprocess
from pathlib import Path
from typing import Any, Callable

import kafka
from sweep.client import Failed, Fields, Place
from sweep.nodes import DAY_MS, LIBC, MNT_DETACH, PATIENCE, TEST_DIR, Node, port_of, wait_until

from .hosts import Hosts, HostsClient
from .judge import Ledger
from .limit import Limit
from .settings import agreed_keys

TOPICFS = os.environ["TOPICFS"]
MNT_FORCE = 1
COORDINATOR = "__consumer_offsets", 0
SET_FOR_TOPIC = 1  # A source of a setting in DescribeConfigs.
SECONDS = 60  # The deadline of a step that may need an election, or the end of a session.
BAD_NODE_SECONDS = 15  # How long a program on a badly connected node gets to end. It may take longer.
TIGHT_MIB = 128  # The node's data counts too, because it is on tmpfs.
NEVER_MS = 10_000 * DAY_MS
SETTINGS = {
    "topicfs.journal.bytes": str(8 << 20),
    "topicfs.http.listener": "none",  # The nodes share one address.
    "topicfs.files.anonymous": "true",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "log.retention.check.interval.ms": "300",
    "log.cleaner.backoff.ms": "300",
    "log.segment.delete.delay.ms": "0",
}
BACKUP = {"topicfs.backup.url": "{stored}/bucket", "topicfs.backup.interval.ms": "1000", "topicfs.backup.piece.bytes": "8000"}
ACCOUNTS = {60_000 + number: f"user{number}" for number in range(100)}  # The names of Unix users in access rules.
EVERYTHING = ["TOPIC LITERAL *", "GROUP LITERAL *", "TRANSACTIONAL_ID LITERAL *", "CLUSTER LITERAL kafka-cluster"]
Command = list[str | Path]


def require(words: str, condition: Callable[[], object], seconds: float = SECONDS) -> None:
    """Waits for the condition. An error counts as not yet, as it does for a Kafka client."""
    errors = [""]

    def holds() -> object:
        try:
            return condition()
        except Failed as error:
            errors.append(f" ({error})")
            return False

    if not wait_until(seconds, holds):
        raise Failed(f"waits in vain until {words}{errors[-1]}")


@dataclasses.dataclass
class Topic:
    name: str
    policy: str
    record_bytes: int
    ledger: Ledger
    inherits: bool  # It takes its retention and its policy from the nodes.
    has_orders: bool  # Its values are JSON.
    has_transactions: bool = False
    schema_changes: int = 0
    segment_records: int = 48  # The bytes of a segment hold at least so many.
    undecided: tuple[bytes | None, ...] = ()  # The stored values of an open transaction.
    spent_segments: int = 0  # The writer's next turn begins with so many segments of records that it then replaces.

    @property
    def is_compacted(self) -> bool:
        return "compact" in self.policy

    @property
    def deletes(self) -> bool:
        return "delete" in self.policy

    @property
    def segment_bytes(self) -> int:
        return 80 * self.record_bytes

    @property
    def places(self) -> list[Place]:
        return [(self.name, index) for index in range(len(self.ledger.partitions))]


class World:
    def __init__(self, home: Path, nodes: str, backup: str = "no", release: str = "no", wire: str = "no", tight: str = "no",
                 **keys: str) -> None:
        self.home, self.day = home, 0
        self.has_old_nodes = release == "yes"
        assert keys.keys() <= {"rules", "defaults"}, keys
        assert wire != "yes" or keys.get("rules") != "default", "a wire needs topicfs.insecure, which turns that default off"
        self.agreed, self.has_rules = agreed_keys(keys), keys.get("rules", "no") != "no"
        self.accounts = itertools.count()
        self.cluster = Hosts(home, int(nodes), SETTINGS | self.agreed | (BACKUP if backup == "yes" else {}), wire == "yes")
        self.nodes = self.cluster.nodes
        self.client = HostsClient(self.cluster)
        self.brokers = ",".join(self.cluster.address_of(node.number) for node in self.nodes)
        self.topics: dict[str, Topic] = {}
        self.internal_places: list[Place] = []  # Moves, elections and damage on one node act on these too.
        self.harmed: set[tuple[int, str]] = set()  # A node may report damage in such a topic.
        self.has_fault = self.had_fault = False  # Of the network.
        self.upsets = 0  # How often a node has ended, the leaders have moved, the network has changed, or days have passed.
        self.has_young_damage = False  # A bit has changed in a batch that a node may have checked a moment ago.
        self.has_slept = False  # Days have passed just before this turn, so each session and lock may have ended.
        self.bad_nodes: list[Node] = []  # That fault may leave them badly connected.
        self.programs: list[subprocess.Popen[bytes]] = []
        self.other_nodes: list[Node] = []  # Those of a second cluster.
        self.client_mount, self.client_cache = home / "client", home / "cache"
        self.own_mounts: list[Path] = []  # Each belongs to one user.
        self.clock = {"LD_PRELOAD": str(TEST_DIR / "later.so"), "LATER": str(home / "later")}
        (home / "later").write_bytes(bytes(8))
        for node in self.nodes:
            node.settings["topicfs.registry.listener"] = f"PLAINTEXT://{self.cluster.registry_of(node.number)}"  # It needs no login.
            node.settings["topicfs.files.listener"] = f"127.0.0.1:{self.cluster.web_port_of(node.number)}"
            node.environment = self.clock | {"LATER_BOOT": "yes"}
            node.program = os.environ["TOPICFS_OLD"] if release == "yes" else TOPICFS
        if self.has_rules:
            self.offer_logins()
        self.limit = Limit(TIGHT_MIB) if tight == "yes" else None  # That of node 1.
        if self.limit:
            self.nodes[0].wrapper = self.limit.wrapper

    def offer_logins(self) -> None:
        """The listener is one for other machines, even if the story's network has none."""
        (principals := self.home / "principals").write_text("".join(f"uid {uid} User:{name}\n" for uid, name in ACCOUNTS.items()))
        for node in self.nodes:
            plain = node.settings["listeners"]
            advertised = node.settings.get("advertised.listeners", plain)
            node.settings |= {"listeners": f"{plain},SASL_PLAINTEXT://:{port_of(node.number) + 1}",
                              "advertised.listeners": f"{advertised},SASL_PLAINTEXT://{self.cluster.login_address_of(node.number)}",
                              "topicfs.mount.principals.file": str(principals)}

    def open(self) -> None:
        self.cluster.start()
        if self.has_rules:  # The other users do not log in. They have rules, because a node may lose super.users.
            self.grant("ANONYMOUS", *(f"{resource} ALLOW ALL" for resource in EVERYTHING))
        self.settle()

    def close(self) -> None:
        for program in self.programs:
            program.kill()
        # A forced unmount also ends the keeper of a mount, and the calls that wait there.
        for mount in [self.client_mount, *self.own_mounts, *(node.mount for node in self.nodes + self.other_nodes)]:
            LIBC.umount2(bytes(mount), MNT_FORCE | MNT_DETACH)
        self.cluster.kill()
        for node in self.other_nodes:
            node.kill()
        if self.limit:
            self.limit.remove()

    def now_ms(self) -> int:
        return int(kafka.now_ms()) + self.day * DAY_MS

    def running(self) -> list[Node]:
        """The nodes that owe a service."""
        return [node for node in self.nodes if node.process is not None and node not in self.bad_nodes]

    def spawn(self, command: Command, **arguments: Any) -> subprocess.Popen[bytes]:
        """Only such programs open the files of a mount, so that a call that hangs cannot stop the story."""
        with (self.home / "programs.log").open("ab") as log:
            defaults: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": log, "bufsize": 0,
                                        "env": os.environ | (self.clock if command[0] == TOPICFS else {})}
            self.programs.append(program := subprocess.Popen(["setpriv", "--pdeathsig=KILL", *command], **defaults | arguments))
        return program

    def run(self, *command: str | Path, seconds: float = SECONDS * PATIENCE) -> bytes:
        program = self.spawn(list(command), stderr=subprocess.PIPE)
        try:
            output, said = program.communicate(timeout=seconds)
        except subprocess.TimeoutExpired as error:
            program.kill()
            raise Failed(f"{command[0]} does not end") from error
        if program.returncode != 0:
            raise Failed(f"ends with status {program.returncode}: {said[-400:]!r}")
        return output

    def write_file(self, path: str | Path, *lines: str) -> None:
        """A relative path is one on any node's mount."""
        self.run("sh", "-c", 'printf "%s\\n" "$1" > "$0"', self.running()[0].mount / path, "\n".join(lines))

    def make_queue(self, group: Path) -> None:
        """A turn cannot wait for retry delays, and the judge knows only the story's topics."""
        self.write_file(group / ".config/topicfs.share.retry.delay.ms", "0")
        self.write_file(group / ".config/errors.deadletterqueue.topic.name", "")
        self.write_file(group / ".type", "share")

    def grant(self, user: str, *rights: str) -> None:
        """Returns when each running node has the rules."""
        assert self.has_rules, "the story's first line needs the option rules"
        self.write_file(".acls", *(f"{right} * User:{user}" for right in rights))
        for node in self.running():
            require(f"node {node.number} has the rules of {user}",
                    lambda: self.run("cat", node.mount / ".acls").split().count(f"User:{user}".encode()) == len(rights))

    def mount_at(self, at: str, topic: Topic) -> Path:
        """Takes a role in the topic's first partition. If no running node has it, any other will do."""
        if Path(at) in self.own_mounts:
            return Path(at)
        if at != "client":
            state = self.client.state_of((topic.name, 0))
            roles = {"leader": {state["LeaderId"]}, "follower": set(state["ReplicaNodes"]) - {state["LeaderId"]},
                     "no-replica": {node.number for node in self.nodes} - set(state["ReplicaNodes"])}
            mounts = Path("/proc/self/mounts").read_text()  # A node that is starting has none yet.
            return max(self.running(), key=lambda node: (f" {node.mount} " in mounts, node.number in roles[at])).mount
        if self.client_mount.name not in os.listdir(self.home):
            self.client_mount.mkdir()
            registries = ",".join(f"http://{self.cluster.registry_of(node.number)}" for node in self.nodes)
            self.spawn([TOPICFS, "mount", "-f", "-o", f"write,cache_dir={self.client_cache},registry={registries}", self.brokers, self.client_mount])
            require("topicfs mount has started", self.client_mount.is_mount)
        return self.client_mount

    def create_topic(self, name: str, replicas: list[int], partitions: int, settings: dict[str, object]) -> None:
        topic = {"Name": name, "NumPartitions": -1, "ReplicationFactor": -1,
                 "Assignments": [{"PartitionIndex": index, "BrokerIds": replicas[index:] + replicas[:index]} for index in range(partitions)],
                 "Configs": [{"Name": key, "Value": str(value)} for key, value in settings.items()]}
        self.administer("create_topics", 7, Topics=[topic])
        self.client.refreshed = 0
        require(f"{name} has a leader", lambda: self.client.state_of((name, 0))["LeaderId"] > 0)

    def administer(self, request: str, version: int, **fields: object) -> None:
        self.client.insist(self.client.informant.number, request, version, fields)

    def configure(self, topic: Topic, key: str, value: object) -> None:
        """None removes the topic's own value. Returns when each running node has the change."""
        change = {"Name": key, "ConfigOperation": int(value is None), "Value": None if value is None else str(value)}
        self.administer("incremental_alter_configs", 0, Resources=[{"ResourceType": 2, "ResourceName": topic.name, "Configs": [change]}])

        def has_change(node: Node) -> bool:
            setting = self.setting_on(node, topic.name, key)
            return bool(change["Value"] == (setting["Value"] if setting["ConfigSource"] == SET_FOR_TOPIC else None))

        for node in self.running():
            require(f"node {node.number} has the new {key}", lambda: has_change(node))

    def setting_on(self, node: Node, topic: str, key: str) -> Fields:
        asked = {"Resources": [{"ResourceType": 2, "ResourceName": topic, "ConfigurationKeys": [key]}]}
        return dict(self.client.ask(node.number, "describe_configs", 1, asked)["Results"][0]["Configs"][0])

    def offset_at(self, place: Place, time: int) -> int:
        asked = {"ReplicaId": -1, "Topics": [{"Name": place[0], "Partitions": [{"PartitionIndex": place[1], "Timestamp": time}]}]}
        return int(self.client.insist(place, "list_offsets", 5, asked)["Topics"][0]["Partitions"][0]["Offset"])

    def replicas_of(self, place: Place) -> list[int]:
        """The client's metadata may be older than an internal topic."""
        require(f"the metadata has {place}", lambda: "ReplicaNodes" in self.client.state_of(place))
        return list(self.client.state_of(place)["ReplicaNodes"])

    def holders_of(self, place: Place) -> list[Node]:
        return [node for node in self.running() if node.number in self.replicas_of(place)]

    def settle(self, seconds: float = SECONDS) -> None:
        """Waits as an operator does between two steps. During a fault of the network no user waits for the cluster."""
        numbers = {node.number for node in self.running()}

        def is_settled(node: Node) -> bool:
            assert node.runs(), f"node {node.number} has ended: {node.lines()[-3:]}"
            answer = self.client.ask_node(node.number, "metadata", 1, {"Topics": None})
            states = {(topic["Name"], part["PartitionIndex"]): part for topic in answer["Topics"] for part in topic["Partitions"]}
            is_in_sync = numbers <= {broker["NodeId"] for broker in answer["Brokers"]} and all(
                state["LeaderId"] in numbers and set(state["IsrNodes"]) == numbers & set(state["ReplicaNodes"]) for state in states.values())
            return all(place in states for topic in self.topics.values() for place in topic.places) and (is_in_sync or self.has_fault)

        require("the running replicas are in sync", lambda: all(map(is_settled, self.running())), seconds)
        self.client.informant, self.client.refreshed = self.running()[-1], 0
