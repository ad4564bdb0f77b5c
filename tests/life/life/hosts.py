# SPDX-License-Identifier: Apache-2.0
"""Where the nodes of a story run: all on the loopback address, or each on a host of tests/network/wire.py."""
import os
import socket
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

import protocol
import wire
from sweep.client import Client
from sweep.nodes import CLONE_NEWNET, LIBC, Cluster, Node, port_of


def enter(network: int) -> None:
    if LIBC.setns(network, CLONE_NEWNET) != 0:
        raise OSError("the network namespace cannot be entered")


@contextmanager
def inside(node: Node) -> Iterator[None]:
    """Meanwhile this thread is on the node's host."""
    with Path("/proc/thread-self/ns/net").open() as own:
        enter(node.network if isinstance(node, WiredNode) else own.fileno())
        try:
            yield
        finally:
            enter(own.fileno())


class WiredNode(Node):
    """It listens on all addresses of its host, so that it can start while its name does not resolve."""

    def __init__(self, plain: Node, network: str, count: int) -> None:
        plain.mount.rmdir()
        super().__init__(plain.mount.parent, plain.number, plain.settings)
        self.network = os.open(network, os.O_RDONLY)
        self.settings |= {"listeners": f"PLAINTEXT://:{port_of(self.number)}", "topicfs.insecure": "true",
                          "advertised.listeners": f"PLAINTEXT://{wire.name_of(self.number)}:{port_of(self.number)}",
                          "topicfs.nodes": ",".join(f"{wire.name_of(number)}:{port_of(number)}" for number in range(1, count + 1))}

    def take_over(self) -> None:
        with inside(self):
            super().take_over()

    def listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((wire.address_of(self.number), port_of(self.number))) == 0


class Hosts(Cluster):
    def __init__(self, home: Path, size: int, settings: dict[str, str], is_wired: bool) -> None:
        super().__init__(home, size, settings)
        self.wire = wire.Wire(size) if is_wired else None
        if self.wire:
            self.nodes = [WiredNode(node, self.wire.networks[node.number], size) for node in self.nodes]

    def host_of(self, number: int) -> str:
        return wire.name_of(number) if self.wire else "127.0.0.1"

    def address_of(self, number: int) -> str:
        return f"{self.host_of(number)}:{port_of(number)}"

    def login_address_of(self, number: int) -> str:
        return f"{self.host_of(number)}:{port_of(number) + 1}"

    def web_port_of(self, number: int) -> int:
        return 8180 + number

    def socket_beside(self, node: Node) -> socket.socket:
        """A socket on the node's own host. Without TLS a node serves HTTP only there."""
        with inside(node):
            return socket.socket()

    def registry_of(self, number: int) -> str:
        return f"{wire.address_of(number) if self.wire else '127.0.0.1'}:{8080 + number}"


class HostsClient(Client):
    def __init__(self, hosts: Hosts) -> None:
        super().__init__(hosts)
        self.hosts = hosts

    def connect(self, number: int) -> protocol.Connection:
        return protocol.Connection(self.hosts.address_of(number))
