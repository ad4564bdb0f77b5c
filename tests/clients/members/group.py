# SPDX-License-Identifier: Apache-2.0
"""A group under test: its topic, the records written to it, and all that its members report."""
import collections
import contextlib
import os
import subprocess
import threading
import time
from typing import Any, Callable

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType
from protocol import Connection

PARTITIONS = 6
WAIT_SECONDS = 40 * int(os.environ.get("PATIENCE", "1"))
Place = tuple[str, int]


class Failure(Exception):
    """Ends a scenario."""


class Client:
    """The program that runs the members of one client library."""

    def __init__(self, name: str, command: str, bootstrap: str) -> None:
        self.name = name
        self.groups: dict[str, Group] = {}
        self.process = subprocess.Popen([*command.split(), bootstrap], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        threading.Thread(target=self.listen, daemon=True).start()

    def tell(self, *words: str) -> None:
        """One line of its input."""
        assert self.process.stdin
        os.write(self.process.stdin.fileno(), " ".join(words).encode() + b"\n")

    def listen(self) -> None:
        """Hands each report to the member's group."""
        for line in self.process.stdout or ():
            member, *words = line.decode().split()
            name, _, member = member.rpartition("/")
            if name in self.groups:
                self.groups[name].note(member, *words)
            else:
                print(f"  {self.name}: {line.decode()}", end="")


class Cluster:
    """The nodes, as the test itself uses them."""

    def __init__(self, bootstrap: str, prefix: str) -> None:
        self.bootstrap, self.prefix = bootstrap, prefix
        self.live_address = bootstrap.split(",")[0]
        self.settings = {"bootstrap.servers": bootstrap, "log_level": 0}
        self.admin = AdminClient(self.settings)
        self.producer = Producer(self.settings | {"enable.idempotence": True})

    def configure(self, group: str, settings: dict[str, str]) -> None:
        """Sets keys of a group. A node has them once it knows a topic that was created later."""
        entries = [ConfigEntry(*setting, incremental_operation=AlterConfigOpType.SET) for setting in settings.items()]
        resource = ConfigResource(ResourceType.GROUP, group, incremental_configs=entries)
        self.admin.incremental_alter_configs([resource])[resource].result()

    def create(self, topic: str) -> None:
        """A topic on all nodes."""
        self.admin.create_topics([NewTopic(topic, PARTITIONS, int(os.environ.get("REPLICATION", "1")))])[topic].result()
        self.wait_until_known(topic)

    def wait_until_known(self, topic: str) -> None:
        """A consumer of librdkafka reports an error if the node that it asks does not know the topic yet."""
        deadline = time.monotonic() + WAIT_SECONDS
        for node in map(Connection, self.bootstrap.split(",")):
            while node.ask("metadata", 4, {"Topics": [{"Name": topic}],
                                           "AllowAutoTopicCreation": False})["Topics"][0]["ErrorCode"] != 0:
                if time.monotonic() > deadline:
                    raise Failure(f"every node knows {topic}")
                time.sleep(0.02)

    def ask_coordinator(self, group: str, api: str, version: int, body: dict[str, Any]) -> dict[str, Any]:
        """For requests that librdkafka cannot send. Without a coordinator, a live node answers with an error."""
        node = Connection(self.live_address)
        found = node.ask("find_coordinator", 3, {"Key": group})
        if found["ErrorCode"] == 0:
            with contextlib.suppress(ConnectionRefusedError):
                node = Connection(f"{found['Host']}:{found['Port']}")
        return node.ask(api, version, body)


class Group:
    """The topic has the group's name. The value of a record is VERB:TOPIC:PARTITION:OFFSET."""

    def __init__(self, cluster: Cluster, client: Client, words: str, verbs: tuple[str, ...] = ("accept",),
                 settings: dict[str, str] | None = None) -> None:
        self.cluster, self.client, self.verbs = cluster, client, verbs
        self.name = f"{cluster.prefix}.{client.name}.{words}"
        self.lock = threading.Lock()
        self.running: set[str] = set()
        self.owners: dict[Place, str] = {}
        self.moves: list[tuple[str, str]] = []  # Member and event.
        self.written: list[str] = []
        self.ends: collections.Counter[Place] = collections.Counter()
        self.counts: dict[str, list[int]] = collections.defaultdict(list)  # Delivery counts by value.
        self.readers: set[str] = set()
        self.settled: set[str] = set()
        self.loses_locks = False
        self.settled_at_start: dict[str, set[str]] = {}  # By member.
        self.settled_at_kill: dict[str, int] = {}  # The last delivery count, by value.
        self.open_at_kill: set[str] = set()
        self.skips_revocations = False
        self.faults: list[str] = []
        client.groups[self.name] = self
        if settings:
            cluster.configure(self.name, settings)
        cluster.create(self.name)

    def note_kill(self) -> None:
        """Comes just before a node is killed."""
        with self.lock:
            self.open_at_kill |= set(self.written) - self.settled
            self.settled_at_kill = {value: max(self.counts[value]) for value in self.settled - self.open_at_kill}

    def was_settled(self, member: str, value: str, count: int) -> bool:
        """Whether this delivery began after the record was settled.

        A member can report a delivery late, when its lock has ended and another member has settled the record. Such a
        delivery has a lower count. It has the same count if a leader died in between, because locks are not stored.
        A lost acknowledgement repeats the count too, but for a record that was settled before the kill.
        """
        if not self.loses_locks:
            return value in self.settled
        return value in self.settled_at_start[member] or count >= self.settled_at_kill.get(value, count + 1)

    def note(self, member: str, event: str, *words: str) -> None:
        """Checks the rules that hold at all times."""
        with self.lock:
            if event in ("assigned", "revoked"):
                place = words[0], int(words[1])
                if self.owners.pop(place, member) != member and not (event == "assigned" and self.skips_revocations):
                    self.faults.append(f"{place} is {event} at {member} while another member has it")
                if event == "assigned":
                    self.owners[place] = member
                self.moves.append((member, event))
            elif event == "record":
                if words[3].split(":")[1:] != list(words[:3]) or self.was_settled(member, words[3], int(words[4])):
                    self.faults.append(f"{member} got a wrong or settled record: {words}")
                self.counts[words[3]].append(int(words[4]))
                self.readers.add(member)
            elif event == "settled":
                self.settled.add(words[0])
            elif event == "stopped":
                self.running.remove(member)
            else:
                self.faults.append(f"{member}: {event} {' '.join(words)}")

    def require(self, holds: Any, words: str) -> None:
        """Ends the scenario unless that holds and no rule was broken."""
        if self.faults or not holds:
            raise Failure(f"{self.faults[:3] or words} (owners {collections.Counter(self.owners.values())}, "
                          f"{len(self.counts)} of {len(self.written)} read)")

    def wait(self, holds: Callable[[], Any], words: str, meanwhile: Callable[[], None] = lambda: None) -> None:
        """Looks at the condition until it holds."""
        deadline = time.monotonic() + WAIT_SECONDS
        while True:
            with self.lock:
                self.require(time.monotonic() < deadline, f"in time: {words}")
                if holds():
                    return
            meanwhile()
            time.sleep(0.1)

    # ---- members ----

    def start(self, member: str, kind: str, *instance: str, topic: str | None = None) -> None:
        """Starts a member."""
        with self.lock:
            self.running.add(member)
            self.settled_at_start[member] = set(self.settled)
        # franz-go's GroupTransactSession calls OnPartitionsRevoked only for the first revocation of each transaction.
        self.skips_revocations = kind == "copier" and self.client.name == "franz-go"
        self.client.tell("start", f"{self.name}/{member}", kind, self.name, topic or self.name, *instance)

    def stop(self, *members: str) -> None:
        """Closes these members, or all."""
        stopping = set(members or self.running)
        for member in stopping:
            self.client.tell("stop", f"{self.name}/{member}")
        self.wait(lambda: not stopping & self.running, f"{stopping} stop")

    def balance(self, partitions: int = PARTITIONS) -> None:
        """Keeps writing until each running member owns an equal part."""
        shares = dict.fromkeys(self.running, partitions // len(self.running))
        self.wait(lambda: collections.Counter(self.owners.values()) == shares, f"the shares are {shares}", self.write)

    # ---- records ----

    def write(self, count: int = 2, topic: str | None = None) -> None:
        """More records for each partition."""
        for place in ((topic or self.name, partition) for partition in range(PARTITIONS)):
            for offset in range(self.ends[place], self.ends[place] + count):
                self.written.append(f"{self.verbs[offset % len(self.verbs)]}:{place[0]}:{place[1]}:{offset}")
                self.cluster.producer.produce(place[0], self.written[-1], partition=place[1])
            self.ends[place] += count
        self.cluster.producer.poll(0)  # Delivered records fill its queue until it is polled.

    def read_all(self) -> None:
        """Waits until every record has been delivered."""
        self.wait(lambda: self.counts.keys() == set(self.written), "every record is read")

    def require_once(self) -> None:
        """No record was delivered twice."""
        twice = [value for value, counts in self.counts.items() if len(counts) > 1]
        self.require(not twice, f"each record is read once, but for {len(twice)}: {twice[:3]}")

    def require_copied(self) -> None:
        """The committed records of the second topic are those of the first, in order."""
        consumer = Consumer(self.cluster.settings | {"group.id": "unused", "enable.auto.commit": False,
                                                     "enable.partition.eof": True, "fetch.wait.max.ms": 100})
        consumer.assign([TopicPartition(self.name + ".out", one, OFFSET_BEGINNING) for one in range(PARTITIONS)])
        copies: list[str] = []
        self.wait(lambda: set(copies) >= set(self.written), "every record is copied", lambda: copies.extend(
            message.value().decode() for message in consumer.consume(10000, 0.2) if not message.error()))
        consumer.close()
        in_order = [sorted(values, key=lambda value: value.split(":")[2]) for values in (copies, self.written)]
        self.require(in_order[0] == in_order[1], f"each record is copied once and in order ({len(copies)} copies)")

    # ---- the coordinator's view ----

    def type(self) -> str:
        """CLASSIC or CONSUMER."""
        try:
            return str(self.cluster.admin.describe_consumer_groups([self.name])[self.name].result().type.name)
        except KafkaException as error:
            return str(error)

    def is_shared_evenly(self) -> bool:
        """Whether the members of a share group have equal parts. A member's part changes only with its heartbeat."""
        answer = self.cluster.ask_coordinator(self.name, "share_group_describe", 1, {"GroupIds": [self.name]})
        parts = [len(topic["Partitions"]) for member in answer["Groups"][0]["Members"]
                 for topic in member["Assignment"]["TopicPartitions"]]
        return parts == [PARTITIONS // len(self.running)] * len(self.running)

    def lags(self) -> list[int]:
        """Of a share group, for each partition."""
        answer = self.cluster.ask_coordinator(self.name, "describe_share_group_offsets", 1,
                                              {"Groups": [{"GroupId": self.name, "Topics": None}]})
        return [partition["Lag"] for topic in answer["Groups"][0]["Topics"] for partition in topic["Partitions"]]
