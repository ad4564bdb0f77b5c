# SPDX-License-Identifier: Apache-2.0
"""A subject that gets a new version after each event, and a topic of Avro records that are written with its versions."""
import dataclasses
import http.client
import itertools
import json
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

from sweep.client import Failed, Wrong
from sweep.nodes import PATIENCE, Node

from .judge import Ledger, Record
from .readers import READERS
from .story import Options
from .tables import Table
from .user import User
from .views import avro
from .world import SECONDS, SET_FOR_TOPIC, Topic, World, require
from .writers import CALLS, ByFile, ByKafka, ByKafkaTransaction, Writer

REGISTRY = "_schemas", 0
# A segment has a few versions, so that the cleaner and damage find closed ones.
REGISTRY_SETTINGS = {"internal.segment.bytes": "1024", "min.cleanable.dirty.ratio": "0.01"}
TRY_AGAIN = {50001, 50002, 503}
NO_SUBJECT, SUBJECT_DELETED, VERSION_DELETED, INCOMPATIBLE = 40401, 40404, 40406, 40901


class Version(NamedTuple):
    id: int
    text: str
    is_deleted: bool = False


class Subject(User):
    """Each version has a field of its own, so a record that is decoded with another version shows."""
    ids: set[int] = set()  # Of all subjects. Each story has its own process.

    def __init__(self, world: World, topic: Topic, at: str, asks: str) -> None:
        super().__init__(world, topic)
        self.name, self.has_client, self.asks_all = f"{topic.name}-value", at == "client", asks == "all"
        self.versions: dict[int, Version] = {}
        self.register()
        # Each node sees this subject once. Then it is deleted for good, which leaves only a tombstone in the topic.
        self.draft, self.has_draft = f"{topic.name}-draft", True
        self.ids.add(self.ask("POST", "/versions", self.text_of(0), self.draft)["id"])
        if REGISTRY not in world.internal_places:
            changes = [{"Name": key, "Value": value} for key, value in REGISTRY_SETTINGS.items()]
            world.administer("incremental_alter_configs", 0, Resources=[{"ResourceType": 2, "ResourceName": REGISTRY[0], "Configs": changes}])
            world.internal_places.append(REGISTRY)

    def living(self) -> list[int]:
        return [number for number, version in self.versions.items() if not version.is_deleted]

    def text_of(self, number: int, **more: object) -> str:
        fields: list[dict[str, object]] = [{"name": "text", "type": "string"}, {"name": f"v{number}", "type": "long"} | more]
        return json.dumps({"type": "record", "name": self.topic.name.replace("-", "_"), "fields": fields}, separators=(",", ":"))

    # ---- the two ways to the registry ----

    def ask_node(self, node: Node, method: str, route: str, text: str | None = None) -> Any:
        connection = http.client.HTTPConnection(self.world.cluster.registry_of(node.number), timeout=SECONDS * PATIENCE)
        try:
            connection.request(method, route, text and json.dumps({"schema": text}), {"Content-Type": "application/json"})
            answer = json.loads(connection.getresponse().read())
        except (OSError, http.client.HTTPException) as error:
            raise Failed(f"{method} {route} on node {node.number}: {error!r}") from error
        finally:
            connection.close()
        if isinstance(answer, dict) and answer.get("error_code") in TRY_AGAIN:
            raise Failed(f"{method} {route} on node {node.number}: {answer}")
        return answer

    def nodes(self) -> list[Node]:
        """Another node comes first for each version, unless the user keeps to one."""
        nodes = self.world.running()
        first = len(self.versions) % len(nodes) if self.asks_all else 0
        return nodes[first:] + nodes[:first]

    def ask(self, method: str, route: str, text: str | None = None, subject: str | None = None) -> Any:
        """A change may meet a restart. It then goes to the next node, as it does with a client that has all URLs."""
        answers, nodes = [], itertools.cycle(self.nodes())

        def is_answered() -> bool:
            answers.append(self.ask_node(next(nodes), method, f"/subjects/{subject or self.name}{route}", text))
            return True

        require("the registry answers", is_answered)
        return answers[0]

    def some_mount(self) -> Path | None:
        """A node that is starting has none yet."""
        if self.has_client:
            return self.world.mount_at("client", self.topic)
        mounts = Path("/proc/self/mounts").read_text()
        return next((node.mount for node in self.nodes() if f" {node.mount} " in mounts), None)

    def write_new(self, mount: Path, text: str) -> str:
        return self.world.run(*CALLS, "try", mount, f"write .schemas/{self.name}/new {text}").decode().strip()

    # ---- changes ----

    def register(self) -> None:
        number = len(self.versions) + 1
        text, incompatible = self.text_of(number, default=0), self.text_of(number)
        self.topic.schema_changes += 1
        if number % 2 == 0 and (mount := self.some_mount()):
            if (results := [self.write_new(mount, incompatible), self.write_new(mount, text)]) != ["Invalid argument", "ok"]:
                raise Failed(f"gets {results} for an incompatible and a compatible version on {mount.name}")
            answer = self.ask("GET", "/versions/latest")
        else:
            if number > 1 and (refusal := self.ask("POST", "/versions", incompatible)).get("error_code") != INCOMPATIBLE:
                raise Wrong(f"gets {refusal} for an incompatible version")
            answer = self.ask("POST", "/versions", text)
        if (answer.get("version"), answer.get("schema")) != (number, text) or answer["id"] in self.ids:
            raise Wrong(f"gets {answer} for version {number}; the ids so far are {sorted(self.ids)}")
        self.ids.add(answer["id"])
        self.versions[number] = Version(answer["id"], text)

    def delete(self, number: int) -> None:
        if number % 2 == 0 and (mount := self.some_mount()):
            self.world.run("rm", mount / ".schemas" / self.name / str(number))
        elif (answer := self.ask("DELETE", f"/versions/{number}")) != number and answer.get("error_code") != VERSION_DELETED:
            raise Wrong(f"gets {answer} for the deletion of version {number}")
        self.versions[number] = self.versions[number]._replace(is_deleted=True)

    def delete_draft(self) -> None:
        for route, repeated in ("", SUBJECT_DELETED), ("?permanent=true", NO_SUBJECT):
            if (answer := self.ask("DELETE", route, subject=self.draft)) != [1] and answer.get("error_code") != repeated:
                raise Wrong(f"gets {answer} for the deletion of a subject")
        self.has_draft = False

    def write(self) -> None:
        if self.has_draft and self.met:
            self.delete_draft()
        self.register()
        if len(self.versions) % 3 == 0:
            self.delete(self.living()[0])

    # ---- the judge ----

    def compare(self, node: Node) -> None:
        listed = self.ask_node(node, "GET", f"/schemas?subjectPrefix={self.name}&deleted=true")
        living = self.ask_node(node, "GET", f"/subjects/{self.name}/versions")
        if not isinstance(listed, list) or not isinstance(living, list):
            raise Wrong(f"gets {listed!r:.200} and {living!r:.200} from node {node.number}")
        shown = {one["version"]: Version(one["id"], one["schema"], one["version"] not in living) for one in listed}
        if wrong := sorted(number for number in {*shown, *self.versions} if shown.get(number) != self.versions.get(number)):
            raise Wrong(f"node {node.number} has {shown.get(wrong[0])} as version {wrong[0]}, and not {self.versions.get(wrong[0])}")
        draft = self.ask_node(node, "GET", f"/subjects/{self.draft}/versions?deleted=true")
        if (draft if isinstance(draft, list) else draft.get("error_code")) != ([1] if self.has_draft else NO_SUBJECT):
            raise Wrong(f"node {node.number} answers {draft} for a subject that {'exists' if self.has_draft else 'was deleted for good'}")

    def compare_files(self, mount: Path) -> None:
        folder, living = mount / ".schemas" / self.name, self.living()
        lines = self.world.run("cat", *(folder / str(name) for name in [*living, "latest", ".versions"])).decode().splitlines()
        owed = [self.versions[number].text for number in [*living, living[-1]]]
        if lines[:len(owed)] != owed or [line.split("\t")[:2] for line in lines[len(owed) + 1:]] != [
                [str(number), str(self.versions[number].id)] for number in living]:
            raise Wrong(f"gets other versions than {living} in {folder}: {lines!r:.600}")

    def read(self) -> None:
        for node in self.nodes()[:None if self.asks_all or not self.met else 1]:
            self.compare(node)
        if mount := self.some_mount():
            self.compare_files(mount)

    def finish(self) -> None:
        self.asks_all = True
        self.read()


class AvroWriter(Writer):
    """Takes the versions in turn. The ledger has the bytes that Avro's specification asks for."""
    subject: Subject

    def __init__(self, world: World, topic: Topic) -> None:
        super().__init__(world, topic)
        self.fields: dict[bytes | None, dict[str, object]] = {None: {"payload": None}}
        self.values = itertools.count()

    def version(self) -> int:
        living = self.subject.living()
        return living[next(self.values) % len(living)]

    def value(self, word: bytes) -> bytes:
        number = self.version()
        schema_id, payload = self.subject.versions[number].id, {"text": super().value(word).decode(), f"v{number}": number}
        self.fields[(value := avro(schema_id, payload))] = {"payload_schema_id": schema_id, "payload": payload}
        return value


class AvroByKafka(AvroWriter, ByKafka):
    pass


class AvroByKafkaTransaction(AvroWriter, ByKafkaTransaction):
    pass


class AvroByFile(AvroWriter, ByFile):
    """The mount encodes the records."""

    def append(self, records: list[Record], directory: str = "") -> None:
        self.send(f"{self.topic.name}/.decoded/{records[0].partition}",
                  [json.dumps({"key": record.key, **self.fields[record.value]}, default=bytes.decode).encode() for record in records])


class AvroByFileWithoutId(AvroByFile):
    """Its lines name no schema. An open file must keep the version that was the latest at its first line, even a deleted one."""

    def write(self) -> None:
        if len(self.programs) < len(self.topic.places):
            self.stop()
            self.first_version = len(self.subject.versions)
        super().write()

    def version(self) -> int:
        return self.first_version

    def value(self, word: bytes) -> bytes:
        del self.fields[(value := super().value(word))]["payload_schema_id"]
        return value


WRITERS: dict[str, type[AvroWriter]] = {"produce": AvroByKafka, "produce-tx": AvroByKafkaTransaction, "append": AvroByFile,
                                        "append-latest": AvroByFileWithoutId}
DECODERS = {verb: READERS[verb] for verb in ("cat", "read", "follow", "tail-f", "tail-F")} | {"table": Table}


class Schemas(User):
    """The other readers of a topic expect text. So the Avro records go to a twin of the topic, on which all events act too."""

    def __init__(self, world: World, topic: Topic, writer: str = "produce", reader: str = "cat", checks: str = "no", asks: str = "all",
                 **options: str) -> None:
        super().__init__(world, topic)
        twin, at = self.create_twin(checks == "yes"), options.get("at", "leader")
        self.subject, self.writer = Subject(world, twin, at, asks), WRITERS[writer](world, twin)
        self.writer.subject = self.subject
        if isinstance(self.writer, ByFile):
            self.writer.at = at
        self.reader = DECODERS[reader](world, twin, **({} if reader == "table" else {"file": ".decoded/all"}) | options)
        world.topics[twin.name] = twin

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        reader = random.choice(["cat", "table", "table", *DECODERS])
        options = DECODERS[reader].draw(random, topic)
        if reader != "table":
            options["file"] = random.choice([file for file in DECODERS[reader].files if ".decoded/" in file])
        writer = random.choice(list(WRITERS))
        checks = "no" if writer == "append-latest" else random.choice(["no", "yes"])  # They would refuse its deleted version.
        return {"writer": writer, "checks": checks, "asks": random.choice(["all", "all", "one"]), "reader": reader} | options

    def create_twin(self, has_checks: bool) -> Topic:
        world, places = self.world, self.topic.places
        twin = dataclasses.replace(self.topic, name=f"{self.topic.name}-avro{len(world.topics)}", ledger=Ledger(len(places)), has_orders=False)
        asked = {"Resources": [{"ResourceType": 2, "ResourceName": self.topic.name, "ConfigurationKeys": None}]}
        [result] = world.client.insist(world.client.informant.number, "describe_configs", 1, asked)["Results"]
        settings = {one["Name"]: one["Value"] for one in result["Configs"] if one["ConfigSource"] == SET_FOR_TOPIC}
        checks = {"topicfs.schema.payload.validation": "value"} if has_checks else {}
        world.create_topic(twin.name, world.replicas_of(places[0]), len(places), settings | checks)
        return twin

    def parts(self) -> list[User]:
        return [self.subject, self.writer, *self.reader.parts()]
