# SPDX-License-Identifier: Apache-2.0
"""One client's latency alone and among 25,000 connections: idle ones, and ones that send or read a few
bytes a second."""

import contextlib
import json
import os
import pathlib
import resource
import subprocess
import typing

from contenders import memory_bytes, port_open, wait_for
from figures import Row, compare, latency, median
from figures_tls import TLS_PORT, certificate_make, tls_settings

IDLE = 20_000
SLOW = 5_000
FILES_OF_ITS_OWN = 200  # More than an empty node has open, and the client that is measured.
FILES = (IDLE + SLOW + FILES_OF_ITS_OWN) * 4 // 3  # Clients get three quarters of them.
RATE_MIB = 0.5  # 512 requests a second.
SECONDS = 10

Result = dict[str, typing.Any]


def sizes(bench: typing.Any) -> tuple[int, int]:
    """Idle and slow ones: fewer where a process may not have as many files open."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if most < FILES:
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, FILES))
        except (ValueError, OSError):  # Not for this user, or not in this container.
            part = (most * 3 // 4 - FILES_OF_ITS_OWN) / (IDLE + SLOW)
            return int(IDLE * part * bench.scale), int(SLOW * part * bench.scale)
    return int(IDLE * bench.scale), int(SLOW * bench.scale)


@contextlib.contextmanager
def crowd(bench: typing.Any, way: str, port: int, seen: list[Result]) -> typing.Iterator[None]:
    """While it lasts the connections are there; behind it they are gone from the node, too."""
    pid = bench.topicfs_port.pid
    words = [bench.program("drive_crowd"), way, port, "crowd", *sizes(bench)]
    with subprocess.Popen(list(map(str, words)), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as process:
        assert process.stdin is not None and process.stdout is not None
        begun = process.stdout.readline()
        if not begun:
            raise RuntimeError("drive_crowd ended before its connections were there")
        yield
        process.stdin.close()
        seen.append({**json.loads(begun), **json.loads(process.stdout.readline())})
    wait_for("the connections to be gone", lambda: len(os.listdir(f"/proc/{pid}/fd")) < FILES_OF_ITS_OWN)


def sockets_mib() -> float:
    """What the machine's TCP sockets hold that was not sent or read."""
    for line in pathlib.Path("/proc/net/sockstat").read_text().splitlines():
        if line.startswith("TCP:"):
            return int(line.split()[-1]) * resource.getpagesize() / (1 << 20)
    raise RuntimeError("no figure of TCP in /proc/net/sockstat")


def healthy(bench: typing.Any, way: str, port: int, topic: str) -> Result:
    """1 KiB records at a steady rate, in and out, one connection each."""
    node, requests = bench.topicfs_port, int(RATE_MIB * 1024 * SECONDS)
    words = ["--port", port, "--topic", topic, "--rate", RATE_MIB, "--requests", requests,
             "--requests-before", requests // 10, *(["--tls"] if way == "tls" else [])]
    node.create(topic)
    return {"produce": node.drive("produce", "--batch-bytes", 1024, *words),
            "fetch": node.drive("fetch", "--fetch-bytes", 1024, *words),
            "memory_mib": memory_bytes(node.pid) / (1 << 20), "sockets_mib": sockets_mib()}


def best(results: list[Result], kind: str, what: str) -> list[Result]:
    """Of the rounds: other programs make the slowest hundredth slower, never faster."""
    return [min((result[kind] for result in results), key=latency(f"{what}_ms"))]


def rows_of(way: str, alone: list[Result], among: list[Result], seen: list[Result]) -> list[Row]:
    lost = sum(result[key] for result in seen for key in ("idle_lost", "senders_lost", "readers_lost"))
    count = seen[0]["open"]
    name = f"{'in TLS' if way == 'tls' else 'in clear'}, {count} others"
    # Only the first round began on a node that never had the others.
    fresh = alone[:1]
    rows = [compare(f"{kind} of 1 KiB {name}, {what}, alone", best(among, kind, what), best(alone, kind, what),
                    latency(f"{what}_ms"), "ms", target, True)
            for kind in ("produce", "fetch") for what, target in (("p50", None), ("p99", 2))]
    rows.append(compare(f"memory {name}, alone", among, fresh, latency("memory_mib"), "MiB", None, True))
    rows.append(compare(f"memory of sockets {name}, alone", among, fresh, latency("sockets_mib"), "MiB", None, True))
    if len(alone) > 1:
        rows.append(compare(f"memory after them {name}, before", alone[1:], fresh, latency("memory_mib"), "MiB", None,
                            True))
    each = (median(among, latency("memory_mib")) - fresh[0]["memory_mib"]) * 1024 / count
    rows.append(Row(f"memory a connection {name}", f"{each:.3g} KiB", "", 0, None, True))
    rows.append(Row(f"closed by the node {name}", str(lost), "0", lost, 0, True))
    return rows


def measure(bench: typing.Any, way: str) -> list[Row]:
    """Alone and among the others in turn; who begins changes from round to round."""
    node = bench.topicfs_port
    port = TLS_PORT if way == "tls" else node.port
    alone: list[Result] = []
    among: list[Result] = []
    seen: list[Result] = []
    node.clear()
    node.start(extra=tls_settings(node.port, certificate_make(bench.folder, "ec")))
    try:
        wait_for("the port with TLS", lambda: port_open(TLS_PORT))
        node.create("crowd")
        node.drive("produce", "--topic", "crowd", "--requests", 64)  # 4 MiB for the slow readers.
        for number in range(bench.rounds):
            if number % 2 == 0:
                alone.append(healthy(bench, way, port, f"alone-{number}"))
            with crowd(bench, way, port, seen):
                among.append(healthy(bench, way, port, f"among-{number}"))
            if number % 2 == 1:
                alone.append(healthy(bench, way, port, f"alone-{number}"))
    finally:
        node.stop()
        node.clear()
    return rows_of(way, alone, among, seen)


def figure_connections(bench: typing.Any) -> list[Row]:
    return measure(bench, "clear")


def figure_connections_tls(bench: typing.Any) -> list[Row]:
    return measure(bench, "tls")
