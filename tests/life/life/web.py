# SPDX-License-Identifier: Apache-2.0
"""A caller of the nodes' HTTP listeners. In a story with rules it logs in, and has only the right that it needs."""
import base64
import itertools
from http.client import HTTPConnection, HTTPException, HTTPResponse

from sweep.client import Failed
from sweep.nodes import PATIENCE, Node

from .logins import Account
from .world import SECONDS, Topic, World

Headers = dict[str, str]


class Broken(Failed):
    """The connection has ended before the response was complete."""


class Refused(Failed):
    def __init__(self, node: Node, status: int, reason: str) -> None:
        super().__init__(f"node {node.number} answers {status}: {reason.strip():.400}")
        self.status = status


def is_outage(error: Failed) -> bool:
    return not isinstance(error, Refused) or error.status in (503, 504)


class Caller:
    def __init__(self, world: World, topic: Topic, right: str, group: str | None = None) -> None:
        self.world, self.headers, self.requests = world, {}, itertools.count()
        if world.has_rules:
            account = Account(world, topic, right, group=group)
            self.headers["Authorization"] = "Basic " + base64.b64encode(f"{account.name}:{account.password}".encode()).decode()

    def balance(self) -> Node:
        """Chooses a node as a load balancer does."""
        nodes = self.world.running() or self.world.nodes
        return nodes[next(self.requests) % len(nodes)]

    def connect(self, node: Node, seconds: float | None) -> HTTPConnection:
        connection = HTTPConnection("127.0.0.1", self.world.cluster.web_port_of(node.number))
        connection.sock = self.world.cluster.socket_beside(node)
        connection.sock.settimeout(seconds)
        try:
            connection.sock.connect((connection.host, connection.port))
        except OSError as error:
            connection.close()
            raise Failed(f"node {node.number} takes no connection: {error}") from error
        return connection

    def begin(self, node: Node, connection: HTTPConnection, path: str, body: bytes | None, headers: Headers) -> HTTPResponse:
        """A request with a body is a POST."""
        try:
            connection.request("GET" if body is None else "POST", path, body, self.headers | headers)
            response = connection.getresponse()
            if response.status >= 300:
                raise Refused(node, response.status, response.read().decode())
        except (OSError, HTTPException) as error:
            raise Broken(f"node {node.number} does not answer: {error!r}") from error
        return response

    def ask(self, node: Node, path: str, body: bytes | None = None, headers: Headers = {}, seconds: float = SECONDS * PATIENCE) -> bytes:
        connection = self.connect(node, seconds)
        try:
            return self.begin(node, connection, path, body, headers).read()
        except (OSError, HTTPException) as error:
            raise Broken(f"node {node.number} breaks off its answer: {error!r:.100}") from error
        finally:
            connection.close()
