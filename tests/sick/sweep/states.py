# SPDX-License-Identifier: Apache-2.0
"""The subjects that the nodes keep for clients: offsets, transactions, queues, schemas and rights."""
import base64
import itertools
import json
from concurrent.futures import ThreadPoolExecutor
from typing import Iterable, Iterator

import kafka

from .batches import Record, make_batch
from .client import REQUEST_MS, Client, Failed, Fields, Wrong, list_names, read_lines, write_line
from .nodes import DAY_MS, SICK, Node
from .subject import LATE, STEPS, Questions, Subject, names_in, partition_of, without_late

OFFSETS, TRANSACTIONS, QUEUES, SCHEMAS = "__consumer_offsets", "__transaction_state", "__share_group_state", "_schemas"
JOBS, LEDGER = "jobs", "ledger"  # Groups and queues read the first, and transactions write the second.
SEGMENT_BYTES = 700
NAMES_IN_STEP = (3, 3, 3, 1)


def topic_id(client: Client, topic: str) -> bytes:
    return bytes(client.insist(SICK, "metadata", 12, {"Topics": [{"Name": topic}]})["Topics"][0]["TopicId"])


def share_key(group: str, topic: bytes) -> str:
    return f"{group}:{base64.urlsafe_b64encode(topic).decode().rstrip('=')}:0"


def create_shared_topics(client: Client, slots: dict[str, int]) -> None:
    """The internal topics get small segments, and the sick node as their preferred leader."""
    client.create_topic(LEDGER, {})
    jobs = client.create_topic(JOBS, {})
    batch = make_batch([(b"job", b"%d" % number) for number in range(100)], kafka.now_ms())
    client.insist((JOBS, 0), "produce", 8, {"Acks": -1, "TimeoutMs": REQUEST_MS,
                                            "TopicData": [{"Name": JOBS, "PartitionData": [{"Records": batch}]}]})
    for key_type, key in enumerate(("group", "transaction", share_key("queue", jobs))):
        client.insist(SICK, "find_coordinator", 6, {"KeyType": key_type, "CoordinatorKeys": [key]})
    write_line(client.cluster.sick, ".schemas/first/new", '"string"')
    for topic, count in ((OFFSETS, slots["offsets"]), (TRANSACTIONS, slots["transactions"]), (QUEUES, slots["queues"]), (SCHEMAS, 1)):
        places = [{"PartitionIndex": index, "Replicas": [node.number for node in client.cluster.nodes]} for index in range(count)]
        client.insist(SICK, "alter_partition_reassignments", 0, {"Topics": [{"Name": topic, "Partitions": places}]})
        client.configure(topic, "internal.segment.bytes", SEGMENT_BYTES, SICK)


class Producer:
    """An idempotent producer. With a name it writes transactions."""

    def __init__(self, client: Client, name: str | None, slots: dict[str, int], timeout_ms: int = DAY_MS) -> None:
        self.client, self.name, self.sequence = client, name, 0
        self.coordinator = (TRANSACTIONS, partition_of(name or "", slots["transactions"]))
        answer = client.insist(self.coordinator, "init_producer_id", 1, {"TransactionalId": name, "TransactionTimeoutMs": timeout_ms})
        self.id: int = answer["ProducerId"]
        self.epoch: int = answer["ProducerEpoch"]
        self.identity: Fields = {"TransactionalId": name, "ProducerId": self.id, "ProducerEpoch": self.epoch}

    def begin(self, topic: str, partitions: int = 1) -> None:
        fields = {**self.identity, "Topics": [{"Name": topic, "Partitions": list(range(partitions))}]}
        self.client.insist(self.coordinator, "add_partitions_to_txn", 1, {f"V3AndBelow{key}": value for key, value in fields.items()})

    def end(self, commits: bool) -> None:
        self.client.insist(self.coordinator, "end_txn", 1, {**self.identity, "Committed": commits})


class State(Subject):
    """Has values under names."""
    topic: str

    def __init__(self, slot: int, slots: dict[str, int]) -> None:
        super().__init__(slot, slots)
        self.place = (self.topic, slot)
        self.values: dict[str, object] = {}
        self.acknowledged: list[str] = []

    def names(self, prefix: str) -> Iterator[str]:
        return names_in(prefix + self.family, self.slot, self.slots[self.family])

    def new_names(self, step: int) -> list[str]:
        return list(itertools.islice(self.names(f"step{step}-"), NAMES_IN_STEP[step]))

    def late_name(self) -> str:
        self.writes += 1
        return next(self.names(f"{LATE}{self.writes}-"))

    def names_of(self, records: list[Record]) -> list[str]:
        """In a key, a name follows its length."""
        return [name for name in self.values
                if any(bytes([len(name)]) + name.encode() in (record.key or b"") for record in records)]

    def lose_tail(self, lost: list[Record]) -> None:
        """For answers with one item for each name. Only the last step's names can be lost, and those are the last items."""
        for name in self.names_of(lost):
            if name in self.new_names(STEPS[-1]):
                del self.values[name]
        for answer in self.expected.values():
            del answer[len(self.values):]

    def check_acknowledged(self, present: Iterable[str]) -> None:
        if missing := set(self.acknowledged) - set(present):
            raise Wrong(f"acknowledged writes are gone: {sorted(missing)}")


class Offsets(State):
    family, topic = "offsets", OFFSETS

    @staticmethod
    def commit_of(group: str, offset: int) -> Fields:
        return {"GroupId": group, "Topics": [{"Name": JOBS, "Partitions": [{"CommittedOffset": offset}]}]}

    def fill(self, client: Client, step: int) -> None:
        self.before = dict(self.values)
        earlier = self.new_names(step - 1) if step else []
        for group in self.new_names(step) + earlier[:1]:
            self.values[group] = offset = 10 * step + len(self.values)
            client.insist(self.place, "offset_commit", 7, self.commit_of(group, offset))
        for group in earlier[1:2]:
            client.insist(self.place, "delete_groups", 1, {"GroupsNames": [group]})
            self.values[group] = -1
        self.expect_values()

    def lose_tail(self, lost: list[Record]) -> None:
        """A group's own record has no topic in its key, and changes no offset."""
        commits = [record for record in lost if JOBS.encode() in (record.key or b"")]
        self.values |= {group: self.before.get(group, -1) for group in self.names_of(commits)}
        self.expect_values()

    def expect_values(self) -> None:
        self.expected["offsets"] = list(self.values.items())
        self.expected["offset files"] = [f"{offset}\n".encode() for offset in self.values.values() if offset != -1]

    def write(self, client: Client) -> None:
        group = self.late_name()
        client.ask(self.place, "offset_commit", 7, self.commit_of(group, 1))
        self.acknowledged.append(group)

    def offsets(self, client: Client) -> Iterable[object]:
        asked = [{"GroupId": group, "Topics": [{"Name": JOBS, "PartitionIndexes": [0]}]} for group in [*self.values, *self.acknowledged]]
        found = {group["GroupId"]: group["Topics"][0]["Partitions"][0]["CommittedOffset"]
                 for group in client.ask(self.place, "offset_fetch", 8, {"Groups": asked})["Groups"]}
        self.check_acknowledged(group for group in found if found[group] == 1)
        return [(group, found[group]) for group in self.values]

    def by_protocol(self, client: Client) -> Questions:
        return {"offsets": lambda: self.offsets(client)}

    def by_mount(self, node: Node) -> Questions:
        return {"offset files": lambda: (line for group, offset in self.values.items() if offset != -1
                                         for line in read_lines(node, f".groups/{group}/{JOBS}/0"))}


class Transactions(State):
    """The coordinator's side. The records of transactions belong to the family `records`."""
    family, topic = "transactions", TRANSACTIONS

    def fill(self, client: Client, step: int) -> None:
        names = self.new_names(step) + (self.new_names(step - 1)[1:2] if step in (1, 2) else [])
        for name, state in zip(names, ("Ongoing", "Commit", "Abort", "Empty")):
            producer = Producer(client, name, self.slots)
            if state != "Empty":
                producer.begin(LEDGER)
            if state in ("Commit", "Abort"):
                producer.end(state == "Commit")
            self.values[name] = (name, state, producer.id, producer.epoch)
        self.expected["transactions"] = list(self.values.values())

    def write(self, client: Client) -> None:
        name = self.late_name()
        client.ask(self.place, "init_producer_id", 1, {"TransactionalId": name, "TransactionTimeoutMs": DAY_MS})
        self.acknowledged.append(name)

    def states(self, client: Client) -> Iterable[object]:
        answer = client.ask(self.place, "describe_transactions", 0, {"TransactionalIds": [*self.values, *self.acknowledged]})
        return [(one["TransactionalId"], one["TransactionState"].removeprefix("Prepare").removeprefix("Complete"),
                 one["ProducerId"], one["ProducerEpoch"]) for one in answer["TransactionStates"][:len(self.values)]]

    def by_protocol(self, client: Client) -> Questions:
        return {"transactions": lambda: self.states(client)}

    def by_mount(self, node: Node) -> Questions:
        return {}


class Queues(State):
    """Each queue has finished its first jobs, and one later job."""
    family, topic = "queues", QUEUES
    coordinator = (OFFSETS, 0)

    def create(self, client: Client) -> None:
        self.jobs = topic_id(client, JOBS)

    def names(self, prefix: str) -> Iterator[str]:
        return (name for name in names_in(prefix + self.family, 0, self.slots["offsets"])
                if partition_of(share_key(name, self.jobs), self.slots[self.family]) == self.slot)

    @staticmethod
    def start_of(group: str, offset: int) -> Fields:
        return {"GroupId": group, "Topics": [{"TopicName": JOBS, "Partitions": [{"StartOffset": offset}]}]}

    def fill(self, client: Client, step: int) -> None:
        for group in self.new_names(step)[:2]:
            self.values[group] = done = 2 + len(self.values)
            client.insist(self.coordinator, "alter_share_group_offsets", 0, self.start_of(group, 0))
            worker = Client(client.cluster)  # A share session ends with its connection.
            member = {"GroupId": group, "MemberId": "A" * 21 + "Q"}
            worker.insist((JOBS, 0), "share_fetch", 1, {**member, "MaxWaitMs": REQUEST_MS, "MinBytes": 1, "MaxRecords": 100,
                                                        "BatchSize": 100, "Topics": [{"TopicId": self.jobs, "Partitions": [{}]}]})
            finished = [{"FirstOffset": first, "LastOffset": last, "AcknowledgeTypes": [1]} for first, last in ((0, done - 1), (50, 50))]
            worker.ask((JOBS, 0), "share_acknowledge", 1, {**member, "ShareSessionEpoch": -1, "Topics": [
                {"TopicId": self.jobs, "Partitions": [{"AcknowledgementBatches": finished}]}]})
        self.expected["queues"] = [(group, 100 - 1, done) for group, done in self.values.items()]
        self.expected["queue files"] = [f"{done}\n".encode() for done in self.values.values()]

    def write(self, client: Client) -> None:
        group = self.late_name()
        client.ask(self.coordinator, "alter_share_group_offsets", 0, self.start_of(group, 1))
        self.acknowledged.append(group)

    def positions(self, client: Client) -> Iterable[object]:
        """The start and the lag add up to all jobs but the finished later one."""
        asked = [{"GroupId": group, "Topics": [{"TopicName": JOBS, "Partitions": [0]}]} for group in [*self.values, *self.acknowledged]]
        found = {group["GroupId"]: group["Topics"][0]["Partitions"][0]
                 for group in client.ask(self.coordinator, "describe_share_group_offsets", 1, {"Groups": asked})["Groups"]}
        self.check_acknowledged(group for group in found if found[group]["StartOffset"] == 1)
        if any(part["Lag"] < 0 <= part["StartOffset"] for part in found.values()):
            raise Failed("the lag is not known")
        return [(group, found[group]["StartOffset"] + found[group]["Lag"], found[group]["StartOffset"]) for group in self.values]

    def by_protocol(self, client: Client) -> Questions:
        return {"queues": lambda: self.positions(client)}

    def by_mount(self, node: Node) -> Questions:
        return {"queue files": lambda: (line for group in self.values for line in read_lines(node, f".groups/{group}/{JOBS}/0"))}


class Schemas(State):
    family, topic = "schemas", SCHEMAS

    @staticmethod
    def register(node: Node, subject: str) -> None:
        write_line(node, f".schemas/{subject}/new", json.dumps({"type": "fixed", "name": subject.replace("-", "_"), "size": 4}))

    def fill(self, client: Client, step: int) -> None:
        for subject in self.new_names(step):
            self.register(client.cluster.sick, subject)
            self.values[subject] = True
        for subject in self.new_names(step - 1)[:1] if step else []:
            (client.cluster.sick.mount / ".schemas" / subject).rmdir()
            del self.values[subject]
        self.expected["subjects"] = [*sorted(["first", *self.values])]

    def write(self, client: Client) -> None:
        subject = self.late_name()
        self.register(client.informant, subject)
        self.acknowledged.append(subject)

    def subjects(self, names: list[str]) -> Iterable[object]:
        return [name for name in names if not name.startswith((LATE, ".")) and name != "compatibility"]

    def subjects_of_writer(self, client: Client) -> Iterable[object]:
        names = list_names(client.informant, ".schemas")
        self.check_acknowledged(names)
        return self.subjects(names)

    def by_protocol(self, client: Client) -> Questions:
        """Kafka's protocol has no request for schemas, so this asks the mount that took the writes."""
        return {"subjects": lambda: self.subjects_of_writer(client)}

    def by_mount(self, node: Node) -> Questions:
        return {"subjects": lambda: self.subjects(list_names(node, ".schemas")),
                "schemas": lambda: (line for subject in self.values for file in ("latest", ".versions")
                                    for line in read_lines(node, f".schemas/{subject}/{file}"))}


class Rights(State):
    """Access rules and users, some of them revoked. They are in the metadata log, so any partition serves as their place."""
    family, topic = "rights", JOBS
    ENTRIES_TO_SNAPSHOT = 1024

    @staticmethod
    def rule_for(user: str) -> str:
        return f"TOPIC LITERAL {JOBS} ALLOW READ * User:{user}"

    def fill(self, client: Client, step: int) -> None:
        node = client.cluster.sick
        for user in self.new_names(step):
            write_line(node, f".users/{user}/password", f"the password of {user}")
            write_line(node, ".acls", self.rule_for(user))
            self.values[user] = True
        for user in self.new_names(step - 1)[:1] if step else []:
            write_line(node, ".acls", f"remove {self.rule_for(user)}")
            (node.mount / ".users" / user).rmdir()
            del self.values[user]
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda turn: client.configure(LEDGER, "retention.ms", DAY_MS + turn, SICK),
                          range(self.ENTRIES_TO_SNAPSHOT if step in (0, 1) else 0)))
        self.expected = {name: [*sorted(self.values)] for name in ("rules", "users")}

    def write(self, client: Client) -> None:
        user = self.late_name()
        write_line(client.informant, ".acls", self.rule_for(user))
        self.acknowledged.append(user)

    def rules(self, client: Client) -> Iterable[object]:
        anything = {"ResourceTypeFilter": 1, "ResourceNameFilter": None, "PatternTypeFilter": 1, "PrincipalFilter": None,
                    "HostFilter": None, "Operation": 1, "PermissionType": 1}
        users = [rule["Principal"].removeprefix("User:")
                 for resource in client.ask(client.informant.number, "describe_acls", 1, anything)["Resources"] for rule in resource["Acls"]]
        self.check_acknowledged(users)
        return sorted(user for user in users if not user.startswith(LATE))

    def users(self, client: Client) -> Iterable[object]:
        return sorted(one["User"] for one in client.ask(self.place, "describe_user_scram_credentials", 0, {"Users": None})["Results"])

    def by_protocol(self, client: Client) -> Questions:
        return {"rules": lambda: self.rules(client), "users": lambda: self.users(client)}

    def by_mount(self, node: Node) -> Questions:
        return {"rule file": lambda: sorted(without_late(read_lines(node, ".acls"))),
                "naming of principals": lambda: (line for line in read_lines(node, ".config") if b"topicfs.principal." in line),
                "users": lambda: (name for name in list_names(node, ".users") if not name.startswith("."))}
