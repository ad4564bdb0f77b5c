# SPDX-License-Identifier: Apache-2.0
"""The users with limited rights. A guest has one right to its topic, and a stranger has none."""
import re
import threading
from contextlib import suppress
from random import Random

from sweep.batches import make_batch
from sweep.client import REQUEST_MS, Failed, Fields, Place, Wrong
from sweep.nodes import Node
from sweep.topics import EARLIEST, fetch

from .judge import Reading
from .logins import DELETION_DISABLED, REFUSALS, Account, codes_in
from .story import Options
from .user import User, draw_place
from .views import VIEWS
from .world import ACCOUNTS, Topic, World, require
from .writers import CALLS, ByFile, ByKafka

WAYS = ["kafka", "mount", "files"]
PAUSE_SECONDS = 0.2  # Between two rounds of a stranger, so that it leaves the processors to the nodes.


class GuestByKafka(ByKafka):
    def __init__(self, world: World, topic: Topic) -> None:
        super().__init__(world, topic)
        self.client = Account(world, topic, "WRITE")


class GuestByFile(ByFile):
    def __init__(self, world: World, topic: Topic, **options: str) -> None:
        super().__init__(world, topic, **options)
        self.calls = [*CALLS, str(Account(world, topic, "WRITE").uid)]

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        """`topicfs mount` has one login, and keeps other Unix users out."""
        return {"at": draw_place(random, topic).replace("client", "leader")}


class Guest(User):
    """By Kafka it reads the new records. In the other ways it reads the whole topic, on every running node."""

    def __init__(self, world: World, topic: Topic, via: str = "kafka") -> None:
        super().__init__(world, topic)
        self.via, self.account = via, Account(world, topic, "READ")
        self.reading = Reading(topic.ledger)

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        return {"via": random.choice(WAYS)}

    def consume(self, place: Place) -> bool:
        first = max(self.world.offset_at(place, EARLIEST), self.reading.reached.get(place[1], -1) + 1)
        self.reading.take([(record.key, record.value) for record in fetch(self.account, place, first, True)])
        return all(record.partition != place[1] for record in self.reading.missing())

    def cat(self, node: Node) -> bytes:
        paths = [f"{name}/.kv/{index}" for name, index in self.topic.places]
        if self.via == "files":
            return self.world.run(*self.account.files_command(node), "cat", *paths)
        uid = self.account.uid
        return self.world.run("setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups", "cat", *(node.mount / path for path in paths))

    def read(self) -> None:
        if self.via == "kafka":
            for place in self.topic.places:
                require("the guest has all records", lambda: self.consume(place))
            return
        for node in self.world.running():
            try:
                Reading(self.topic.ledger).take_whole(VIEWS[".kv"].parse_whole(self.cat(node)))
            except (Failed, Wrong) as error:
                raise type(error)(f"{error}, on node {node.number}") from error


class Stranger(User):
    """Tries on every node to read, write, change and delete the topic, and to give itself a right.

    A try raises Wrong if it succeeds, and Failed if it ends in any other way than a refusal.
    """

    def __init__(self, world: World, topic: Topic, via: str = "kafka", sees: str = "no") -> None:
        super().__init__(world, topic)
        if world.has_rules:
            self.account = Account(world, topic, *["DESCRIBE"] * (sees == "yes"))
            self.uid, name = self.account.uid, self.account.name
        else:
            assert via == "mount", "without rules only a Unix user can be a stranger"
            self.uid, name = list(ACCOUNTS.items())[next(world.accounts)]
        self.try_node = {"kafka": self.try_kafka, "mount": self.try_mount, "files": self.try_files}[via]
        self.refusal = "Permission denied" + "|No such file" * (sees == "no")
        if world.agreed.get("delete.topic.enable") == "false":  # The node checks that before the rights.
            self.refusal += "|Operation not permitted"
        self.acts = [f"cat {topic.name}/0", f"append {topic.name}/.kv/0 key\tof a stranger", f"write {topic.name}/.config/retention.ms 1",
                     f"write .acls TOPIC LITERAL {topic.name} ALLOW READ * User:{name}", f"rmdir {topic.name}"]

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        return {"via": random.choice(WAYS), "sees": random.choice(["no", "yes"])}

    def requests(self) -> list[tuple[str, int, Fields]]:
        name, batch = self.topic.name, make_batch([(b"key", b"of a stranger")], self.world.now_ms())
        rule = {"ResourceType": 2, "ResourceName": name, "ResourcePatternType": 3, "Principal": f"User:{self.account.name}",
                "Host": "*", "Operation": 3, "PermissionType": 3}
        return [
            ("fetch", 6, {"Topics": [{"Topic": name, "Partitions": [{"PartitionMaxBytes": 1000}]}]}),
            ("produce", 8, {"Acks": 1, "TimeoutMs": REQUEST_MS, "TopicData": [{"Name": name, "PartitionData": [{"Records": batch}]}]}),
            ("incremental_alter_configs", 0, {"Resources": [
                {"ResourceType": 2, "ResourceName": name, "Configs": [{"Name": "retention.ms", "Value": "1"}]}]}),
            ("create_acls", 1, {"Creations": [rule]}),
            ("delete_records", 1, {"Topics": [{"Name": name, "Partitions": [{"Offset": -1}]}], "TimeoutMs": REQUEST_MS}),
            ("delete_topics", 5, {"TopicNames": [name], "TimeoutMs": REQUEST_MS})]

    def judge(self, node: Node, answers: dict[str, str], refusal: str) -> None:
        if allowed := [act for act, answer in answers.items() if answer == "ok"]:
            raise Wrong(f"gets in on node {node.number}: {allowed}")
        if unclear := {act: answer for act, answer in answers.items() if not re.search(refusal, answer)}:
            raise Failed(f"node {node.number} answers {unclear}")

    def try_kafka(self, node: Node) -> None:
        answers = {}
        for name, version, body in self.requests():
            try:
                codes = codes_in(self.account.ask_node(node.number, name, version, body))
                is_refused = codes <= REFUSALS | {DELETION_DISABLED}
                answers[name] = "ok" if not codes else "refused" if is_refused else f"error {codes}"
            except Failed as error:
                answers[name] = str(error)
        self.judge(node, answers, "^refused$")

    def try_mount(self, node: Node) -> None:
        lines = self.world.run(*CALLS, str(self.uid), "try", node.mount, *self.acts).decode().splitlines()
        self.judge(node, dict(zip(self.acts, lines, strict=True)), self.refusal)

    def try_files(self, node: Node) -> None:
        answers = dict.fromkeys(self.acts, "ok")
        for act in self.acts:
            try:
                self.world.run(*self.account.files_command(node), *act.split(" ", 2))
            except Failed as error:
                answers[act] = str(error)
        self.judge(node, answers, self.refusal)

    def is_refused(self, node: Node) -> bool:
        self.try_node(node)
        return True

    def read(self) -> None:
        for node in self.world.running():
            require(f"node {node.number} refuses each try", lambda: self.is_refused(node))

    def keep_trying(self, is_over: threading.Event) -> None:
        """While a node restarts, any failure will do."""
        while True:
            for node in self.world.nodes:
                with suppress(Failed):
                    self.try_node(node)
            if is_over.wait(PAUSE_SECONDS):
                return


GUEST_WRITERS: dict[str, type[User]] = {"guest-produce": GuestByKafka, "guest-append": GuestByFile}
LIMITED: dict[str, type[User]] = GUEST_WRITERS | {"guest": Guest, "stranger": Stranger}
