# SPDX-License-Identifier: Apache-2.0
"""A network of its own for some nodes and their clients, with two mock name servers, and what can go wrong on it. Needs root.

    wire = Wire(3)                                    # first of all: later threads and children are clients on this wire
    subprocess.Popen(wire.inside(2) + [program, ...]) # runs on the host name_of(2), with the address address_of(2)
    wire.apply("link-cut", 2, [3])                    # a key of FAULTS, the node, and the others that it concerns
    wire.heal()                                       # ends all faults

Every wire has the same names and addresses, and a process can have one wire. Nothing of it outlives the process and its children.
"""
import ctypes
import dataclasses
import os
import re
import socket
import struct
import subprocess
import tempfile
import threading
from typing import Callable

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
NET = "10.88.0"
NAME_SERVERS = (f"{NET}.53", f"{NET}.54")
CLIENTS = 100  # The last byte of their address. That of a node is its number.
FORMER = 200  # No host has an address from here on.
FIRST_CLIENT_PORT = 32768  # Servers must listen below it.

LARGE_PACKET = 1400
LOSS_PERCENT = 20
SLOW_RATE = "64kbit"
FLAP_SECONDS = (8.0, 2.0)  # down, up
SLOW_ANSWER_SECONDS = 4.0  # The resolver gives a server 5 s.


def name_of(node: int) -> str:
    return f"node{node}.test"


def address_of(node: int) -> str:
    return f"{NET}.{node}"


def run(*command: str, stdin: str | None = None) -> str:
    return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True, check=True).stdout


def unshare(flags: int) -> None:
    if LIBC.unshare(flags) != 0:
        raise OSError(ctypes.get_errno(), "no namespace can be made")


def new_network() -> str:
    """Moves this thread into a new network namespace. Returns a path to it that is valid while this process runs."""
    unshare(CLONE_NEWNET)
    run("ip", "link", "set", "lo", "up")
    return f"/proc/{os.getpid()}/fd/{os.open('/proc/thread-self/ns/net', os.O_RDONLY)}"


def use_name_servers() -> None:
    """Gives this thread a mount namespace with another /etc/resolv.conf."""
    unshare(CLONE_NEWNS)
    run("mount", "--make-rprivate", "/")
    with open("/proc/thread-self/mounts") as mounts:
        copies = [fields[1] for fields in map(str.split, mounts) if fields[2] == "fuse.topicfs"]
    # The copies of other tests' mounts would keep their programs running. One may be gone already.
    for point in copies:
        LIBC.umount2(point.encode(), 2)  # MNT_DETACH
    with tempfile.NamedTemporaryFile("w") as settings:
        settings.write("".join(f"nameserver {server}\n" for server in NAME_SERVERS))
        settings.flush()
        os.chmod(settings.name, 0o644)
        run("mount", "--bind", settings.name, "/etc/resolv.conf")


class NameServers:
    """They answer for the nodes' names. The clients always get the right answer, and at once."""

    def __init__(self, count: int) -> None:
        self.count = count
        self.wrong: dict[int, str | None] = {}  # None: the name does not exist.
        self.delays: dict[tuple[str, str], float | None] = {}  # by server and asker. None: no answer.
        for server in NAME_SERVERS:
            port = socket.socket(type=socket.SOCK_DGRAM)
            port.bind((server, 53))
            threading.Thread(target=self.serve, args=(server, port), daemon=True).start()

    def answer(self, query: bytes, asker: str) -> bytes:
        question = query[12:query.index(0, 12) + 5]
        match = re.match(rb".node(\d+)\x04test\0", question, re.DOTALL)
        node = int(match[1]) if match else 0
        address = address_of(node) if 1 <= node <= self.count else None
        if asker != address_of(CLIENTS):
            address = self.wrong.get(node, address)
        record = b""
        if address and question[-4:-2] == b"\0\1":
            record = struct.pack(">HHHIH", 0xC00C, 1, 1, 30, 4) + socket.inet_aton(address)
        return query[:2] + struct.pack(">5H", 0x8180 if address else 0x8183, 1, bool(record), 0, 0) + question + record

    def serve(self, server: str, port: socket.socket) -> None:
        while True:
            query, asker = port.recvfrom(512)
            delay = self.delays.get((server, asker[0]), 0)
            if delay == 0:
                port.sendto(self.answer(query, asker[0]), asker)
            elif delay is not None:
                threading.Timer(delay, port.sendto, (self.answer(query, asker[0]), asker)).start()


class Wire:
    def __init__(self, count: int) -> None:
        self.nodes = list(range(1, count + 1))
        self.undo: list[Callable[[], object]] = []
        use_name_servers()
        self.hub = new_network()
        run("ip", "-batch", "-", stdin="link add name hub address 02:00:00:00:00:53 up type bridge\n" +
            "".join(f"address add {server}/24 dev hub\n" for server in NAME_SERVERS))
        run("nft", "add table bridge faults; add chain bridge faults lasting { type filter hook forward priority 0; };"
            "add chain bridge faults flapping { type filter hook forward priority 1; }")
        self.names = NameServers(count)
        self.networks: dict[int, str] = {}
        for host in self.nodes + [CLIENTS]:
            self.networks[host] = new_network()
            # Without gso_max_segs, the bridge would see packets of 64 KiB.
            run("ip", "-batch", "-", stdin=f"link add name eth0 type veth peer name host{host} netns {self.hub}\n"
                f"address add {address_of(host)}/24 dev eth0\nlink set eth0 gso_max_segs 1 up\n")
            self.on_hub("ip", "link", "set", f"host{host}", "master", "hub", "up")

    def inside(self, node: int) -> list[str]:
        """What to put before a command, to run it on that node's host. The command keeps the process id."""
        return ["nsenter", f"--net={self.networks[node]}", "--"]

    def on_hub(self, *command: str) -> None:
        run("nsenter", f"--net={self.hub}", "--", *command)

    def apply(self, fault: str, node: int, others: list[int]) -> None:
        FAULTS[fault].apply(self, node, others)

    def heal(self) -> None:
        while self.undo:
            self.undo.pop()()
        self.on_hub("nft", "flush table bridge faults")
        self.names.wrong.clear()
        self.names.delays.clear()

    def drop(self, matches: list[str], chain: str = "lasting") -> None:
        self.on_hub("nft", ";".join(f"add rule bridge faults {chain} {match} drop" for match in matches))

    def connections(self, node: int, other: int) -> list[tuple[str, str]]:
        """The ports of each connection between the two, that of `node` first."""
        lines = run(*self.inside(node), "ss", "-Htn", "dst", address_of(other)).splitlines()
        return [(fields[3].rsplit(":")[-1], fields[4].rsplit(":")[-1]) for fields in map(str.split, lines)]

    def reset(self, node: int, others: list[int]) -> None:
        """Each end of the present connections gets a reset when it next sends. Not every kernel has `ss --kill`."""
        for near, far in both_ways(node, others):
            rules = ["add table ip resets", "add chain ip resets out { type filter hook output priority 0; }"]
            rules += [f"add rule ip resets out ip daddr {address_of(far)} tcp sport {own} tcp dport {port} reject with tcp reset"
                      for own, port in self.connections(near, far)]
            self.change(near, ["nft", ";".join(rules)], ["nft", "flush table ip resets"])

    def change(self, node: int, command: list[str], undo: list[str]) -> None:
        run(*self.inside(node), *command)
        self.undo.append(lambda: run(*self.inside(node), *undo))

    def limit(self, node: int, other: int, rate: str) -> None:
        """The two get a cable of their own with that rate each way, because tbf slows all that a device sends."""
        self.change(node, f"ip link add name to{other} type veth peer name to{node} netns {self.networks[other]}".split(),
                    f"ip link del to{other}".split())
        for near, far in both_ways(node, [other]):
            run(*self.inside(near), *f"tc qdisc add dev to{far} root tbf rate {rate} burst 16k latency 200ms".split())
            run(*self.inside(near), "ip", "-batch", "-", stdin=f"link set to{far} gso_max_segs 1 up\n"
                f"route add {address_of(far)} dev to{far} src {address_of(near)}\n")


def both_ways(node: int, others: list[int]) -> list[tuple[int, int]]:
    return [pair for other in others for pair in ((node, other), (other, node))]


def packets(sender: int, receiver: int) -> str:
    return f"ip saddr {address_of(sender)} ip daddr {address_of(receiver)}"


def between(node: int, others: list[int], match: str = "") -> list[str]:
    return [f"{packets(*pair)} {match}" for pair in both_ways(node, others)]


def dialled(caller: int, server: int) -> list[str]:
    return [f"{packets(caller, server)} tcp dport < {FIRST_CLIENT_PORT}", f"{packets(server, caller)} tcp sport < {FIRST_CLIENT_PORT}"]


def cut(wire: Wire, node: int, others: list[int]) -> None:
    wire.drop(between(node, others))


def cut_from(wire: Wire, node: int, others: list[int]) -> None:
    wire.drop([packets(node, other) for other in others])


def cut_to(wire: Wire, node: int, others: list[int]) -> None:
    wire.drop([packets(other, node) for other in others])


def only_incoming(wire: Wire, node: int, others: list[int]) -> None:
    wire.drop([match for other in others for match in dialled(node, other)])


def only_outgoing(wire: Wire, node: int, others: list[int]) -> None:
    wire.drop([match for other in others for match in dialled(other, node)])


def forget_connections(wire: Wire, node: int, others: list[int]) -> None:
    """As a firewall that has lost its state. New connections work."""
    matches = [f"{packets(near, far)} tcp sport {own} tcp dport {port}"
               for near, far in both_ways(node, others) for own, port in wire.connections(near, far)]
    wire.drop(matches)


def drop_large(wire: Wire, node: int, others: list[int]) -> None:
    wire.drop(between(node, others, f"ip length > {LARGE_PACKET}"))


def lose(wire: Wire, node: int, others: list[int]) -> None:
    wire.drop(between(node, others, f"numgen random mod 100 < {LOSS_PERCENT}"))


def slow(wire: Wire, node: int, others: list[int]) -> None:
    for other in others:
        wire.limit(node, other, SLOW_RATE)


def flap(wire: Wire, node: int, others: list[int]) -> None:
    healed = threading.Event()

    def switch() -> None:
        while not healed.wait(FLAP_SECONDS[0]):
            wire.on_hub("nft", "flush chain bridge faults flapping")
            if not healed.wait(FLAP_SECONDS[1]):
                wire.drop(between(node, others), "flapping")

    wire.drop(between(node, others), "flapping")
    thread = threading.Thread(target=switch, daemon=True)
    thread.start()
    wire.undo += [thread.join, healed.set]


def name_servers(servers: tuple[str, ...], delay: float | None) -> Callable[[Wire, int, list[int]], None]:
    def apply(wire: Wire, node: int, others: list[int]) -> None:
        wire.names.delays.update({(server, address_of(asker)): delay for server in servers for asker in wire.nodes})
        wire.reset(node, others)
    return apply


def name_gone(wire: Wire, node: int, others: list[int]) -> None:
    wire.names.wrong[node] = None
    wire.reset(node, others)


def name_out_of_date(wire: Wire, node: int, others: list[int]) -> None:
    wire.names.wrong[node] = address_of(FORMER + node)
    wire.reset(node, others)


@dataclasses.dataclass(frozen=True)
class Fault:
    """`hits` says what `others` is: for a "link" one node, else all other nodes. No fault touches the clients' packets.

    A fault of "names" also resets the node's connections to the others, since only a new connection needs a name.
    """
    hits: str
    apply: Callable[[Wire, int, list[int]], None]


FAULTS = {
    "link-cut": Fault("link", cut),
    "link-cut-from": Fault("link", cut_from),
    "link-cut-to": Fault("link", cut_to),
    "link-large-packets": Fault("link", drop_large),
    "link-loss": Fault("link", lose),
    "link-slow": Fault("link", slow),
    "link-flapping": Fault("link", flap),
    "node-cut": Fault("node", cut),
    "node-only-incoming": Fault("node", only_incoming),
    "node-only-outgoing": Fault("node", only_outgoing),
    "node-connections-dropped": Fault("node", forget_connections),
    "node-large-packets": Fault("node", drop_large),
    "name-server-dead": Fault("names", name_servers(NAME_SERVERS[:1], None)),
    "name-servers-dead": Fault("names", name_servers(NAME_SERVERS, None)),
    "name-servers-slow": Fault("names", name_servers(NAME_SERVERS, SLOW_ANSWER_SECONDS)),
    "name-gone": Fault("names", name_gone),
    "name-out-of-date": Fault("names", name_out_of_date),
}
