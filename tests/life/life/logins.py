# SPDX-License-Identifier: Apache-2.0
"""An account has a password for Kafka's port, a Unix user for the mounts, and a few rights."""
import base64
import hashlib
import hmac
import secrets

import protocol
from sweep.client import Failed, Fields, Place, Wrong
from sweep.nodes import Node

from .hosts import HostsClient
from .world import ACCOUNTS, TOPICFS, Command, Topic, World

MECHANISM = "SCRAM-SHA-256"
LOGIN_REFUSED, DELETION_DISABLED = 58, 73
REFUSALS = {29, 31}  # TOPIC_AUTHORIZATION_FAILED and CLUSTER_AUTHORIZATION_FAILED.


def codes_in(part: object) -> set[int]:
    """The error codes of an answer, without 0."""
    if isinstance(part, list):
        return set().union(*map(codes_in, part))
    if isinstance(part, dict):
        return ({part.get("ErrorCode", 0)} - {0}) | codes_in(list(part.values()))
    return set()


class Account(HostsClient):
    """As a Kafka client it logs in on each connection."""

    def __init__(self, world: World, topic: Topic, *operations: str, group: str | None = None) -> None:
        super().__init__(world.cluster)
        self.world = world
        self.uid, self.name = list(ACCOUNTS.items())[next(world.accounts)]
        self.password = f"password-of-{self.name}"
        world.write_file(f".users/{self.name}/password", self.password)
        # A rule for a topic that never exists shows that each node has the password, also if the account has no other right.
        world.grant(self.name, f"TOPIC LITERAL of-{self.name} ALLOW ALL", *(f"TOPIC LITERAL {topic.name} ALLOW {one}" for one in operations),
                    *([f"GROUP LITERAL {group} ALLOW {one}" for one in operations] if group else []))

    def state_of(self, place: Place) -> Fields:
        return self.world.client.state_of(place)

    def connect(self, number: int) -> protocol.Connection:
        connection = protocol.Connection(self.hosts.login_address_of(number))

        def exchange(message: str) -> str:
            answer = connection.ask("sasl_authenticate", 1, {"AuthBytes": message.encode()})
            if code := answer["ErrorCode"]:
                raise (Wrong if code == LOGIN_REFUSED else Failed)(f"node {number} answers a right password with error {code}")
            return str(answer["AuthBytes"].decode())

        connection.ask("sasl_handshake", 1, {"Mechanism": MECHANISM})
        challenge = exchange("n,," + (first := f"n={self.name},r={secrets.token_hex(12)}"))
        fields = dict(field.split("=", 1) for field in challenge.split(","))
        salted = hashlib.pbkdf2_hmac("sha256", self.password.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
        key, last = hmac.digest(salted, b"Client Key", "sha256"), f"c=biws,r={fields['r']}"
        signature = hmac.digest(hashlib.sha256(key).digest(), f"{first},{challenge},{last}".encode(), "sha256")
        exchange(f"{last},p={base64.b64encode(bytes(a ^ b for a, b in zip(key, signature))).decode()}")
        return connection

    def ask(self, whom: Place | int, name: str, version: int, body: Fields) -> Fields:
        """Kafka's clients repeat no request that was refused."""
        try:
            return super().ask(whom, name, version, body)
        except Failed as error:
            if any(f"answers error {code} " in str(error) for code in REFUSALS):
                raise Wrong(f"is refused in spite of its right: {error}") from error
            raise

    def properties(self) -> Command:
        login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": MECHANISM, "sasl.username": self.name, "sasl.password": self.password}
        return [word for pair in login.items() for word in ("-X", "=".join(pair))]

    def files_command(self, node: Node) -> Command:
        return [TOPICFS, "files", "-b", self.hosts.login_address_of(node.number), *self.properties()]
