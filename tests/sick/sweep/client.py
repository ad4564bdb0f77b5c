# SPDX-License-Identifier: Apache-2.0
"""Asks a cluster by Kafka's protocol and by its mounts, and tells an error from a wrong answer."""
import errno
import subprocess
import threading
import time
from typing import Any, Iterator

import protocol

from .nodes import PATIENCE, SICK, Cluster, Node, address_of, wait_until

Fields = dict[str, Any]
Place = tuple[str, int]  # A topic and a partition.
REQUEST_MS = 5000
METADATA_SECONDS = 0.3
# Clients take these codes for facts, and go on: a consumer resets its offset, a group begins anew.
DENIALS = {1: "OFFSET_OUT_OF_RANGE", 69: "GROUP_ID_NOT_FOUND", 91: "RESOURCE_NOT_FOUND", 105: "TRANSACTIONAL_ID_NOT_FOUND"}


class Failed(Exception):
    """The caller got an error, and so knows that it has no answer."""


class FailedRead(Failed):
    """A read on a mount failed at once. Unlike a Kafka client, a program does not try again by itself."""


class Wrong(Exception):
    """The caller got an answer that looks sound and is false."""


def check_codes(name: str, part: Any) -> None:
    if isinstance(part, list):
        for item in part:
            check_codes(name, item)
    elif isinstance(part, dict):
        for key, value in part.items():
            if key.endswith("ErrorCode") and value in DENIALS:
                raise Wrong(f"{name} answers {DENIALS[value]}")
            if key.endswith("ErrorCode") and value != 0:
                raise Failed(f"{name} answers error {value} {part.get('ErrorMessage') or ''}")
            if isinstance(value, list):
                check_codes(name, value)


def mount_error(node: Node, path: str, error: OSError) -> Exception:
    text = f"{path}: {error.strerror}"
    if not node.runs() or not node.is_mounted() or error.errno == errno.ETIMEDOUT:
        return Failed(text)
    return Wrong(text) if error.errno == errno.ENOENT else FailedRead(text)


def read_lines(node: Node, path: str, position: int = 0) -> Iterator[bytes]:
    try:
        with (node.mount / path).open("rb") as file:
            if position:
                file.seek(position)
            yield from file
    except OSError as error:
        raise mount_error(node, path, error) from error


def list_names(node: Node, path: str) -> list[str]:
    try:
        return sorted(entry.name for entry in (node.mount / path).iterdir())
    except OSError as error:
        raise mount_error(node, path, error) from error


def write_line(node: Node, path: str, line: str) -> None:
    try:
        (node.mount / path).write_text(line + "\n")
    except OSError as error:
        raise Failed(f"{path}: {error.strerror}") from error


class Client:
    """Any thread may use it."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.idle: dict[int, list[protocol.Connection]] = {node.number: [] for node in cluster.nodes}
        self.lock = threading.Lock()
        self.partitions: dict[Place, Fields] = {}
        self.refreshed = self.elected = 0.0
        self.informant = cluster.nodes[-1]

    def connect(self, number: int) -> protocol.Connection:
        return protocol.Connection(address_of(number))

    def ask_node(self, number: int, name: str, version: int, body: Fields) -> Fields:
        """Leaves the error codes to the caller."""
        try:
            try:
                connection = self.idle[number].pop()
            except IndexError:
                connection = self.connect(number)
                connection.socket.settimeout(2 * PATIENCE * REQUEST_MS / 1000)
            answer: Fields = connection.ask(name, version, body)
        except OSError as error:
            self.idle[number].clear()
            raise Failed(f"{name} to node {number}: {error}") from error
        self.idle[number].append(connection)
        return answer

    def ask(self, whom: Place | int, name: str, version: int, body: Fields) -> Fields:
        """Asks a node, or the leader of a partition."""
        number = whom if isinstance(whom, int) else self.state_of(whom)["LeaderId"]
        if number < 0:
            raise Failed(f"{whom} has no leader")
        answer = self.ask_node(number, name, version, body)
        check_codes(name, answer)
        return answer

    def insist(self, whom: Place | int, name: str, version: int, body: Fields) -> Fields:
        """Repeats a request after errors, as clients do while a coordinator loads."""
        answers: list[Fields] = []

        def is_answered() -> bool:
            try:
                answers.append(self.ask(whom, name, version, body))
            except Failed:
                return False
            return True

        return answers[0] if wait_until(30, is_answered) else self.ask(whom, name, version, body)

    def state_of(self, place: Place) -> Fields:
        with self.lock:
            if time.monotonic() > self.refreshed + METADATA_SECONDS:
                topics = self.ask_node(self.informant.number, "metadata", 1, {"Topics": None})["Topics"]
                self.partitions = {(topic["Name"], part["PartitionIndex"]): part
                                   for topic in topics for part in topic["Partitions"]}
                self.refreshed = time.monotonic()
            return self.partitions.get(place, {"LeaderId": -1, "IsrNodes": []})

    def offer_lead(self, place: Place) -> bool:
        """Elects the preferred leaders. Tells whether the sick node leads the partition, with all replicas in sync."""
        try:
            state = self.state_of(place)
            if state["LeaderId"] != SICK and SICK in state["IsrNodes"] and time.monotonic() > self.elected + 1:
                self.elected = time.monotonic()
                self.ask_node(self.informant.number, "elect_leaders", 1, {"TopicPartitions": None, "TimeoutMs": REQUEST_MS})
        except Failed:
            return False
        return bool(state["LeaderId"] == SICK and len(state["IsrNodes"]) == len(self.cluster.nodes))

    def create_topic(self, name: str, settings: dict[str, str]) -> bytes:
        """Makes a topic with one partition, whose preferred leader is the sick node. Gives its id."""
        topic = {"Name": name, "NumPartitions": -1, "ReplicationFactor": -1,
                 "Assignments": [{"PartitionIndex": 0, "BrokerIds": list(self.idle)}],
                 "Configs": [{"Name": key, "Value": value} for key, value in settings.items()]}
        return bytes(self.insist(SICK, "create_topics", 7, {"Topics": [topic]})["Topics"][0]["TopicId"])

    def configure(self, topic: str, key: str, value: object, node: int | None = None) -> None:
        resource = {"ResourceType": 2, "ResourceName": topic, "Configs": [{"Name": key, "Value": str(value)}]}
        self.ask(node or self.informant.number, "incremental_alter_configs", 0, {"Resources": [resource]})

    def consume(self, topic: str) -> list[bytes]:
        """Offset, key and value of the committed records, as librdkafka gives them."""
        command = ["kcat", "-Cqe", "-b", address_of(self.informant.number), "-t", topic, "-p", "0", "-o", "beginning",
                   "-X", "fetch.wait.max.ms=10", "-f", r"%o %k %s\n"]
        try:
            return subprocess.run(command, capture_output=True, check=True, timeout=10 * PATIENCE).stdout.splitlines()
        except subprocess.SubprocessError as error:
            raise Failed(f"kcat: {type(error).__name__}") from error
