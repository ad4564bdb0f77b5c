#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The files over HTTP beside the mount: lines of 1 KiB, single records, and 1,000 followers of one topic.

    tests/bench/web.py --build build-release [--scale 0.1]

The requests have a login and no TLS. A follower's delay runs from before the write until this program has its event.
"""

import base64
import contextlib
import os
import pathlib
import re
import resource
import selectors
import socket
import statistics
import subprocess
import time

import contenders
import table
from table import Bench, Result

LINE = b"x" * 1023 + b"\n"
BODY_MIB = 4
LOGIN = "ann:secret"


class Node(contenders.Topicfs):
    def __init__(self, bench: Bench) -> None:
        super().__init__(bench, port=bench.arguments.port)
        self.http_port = bench.arguments.port + 1

    def begin(self) -> None:
        self.stop()
        self.start(None, True, (f"topicfs.files.listener=127.0.0.1:{self.http_port}",))
        (self.mount / ".users/ann/password").write_text("secret\n")

    def connect(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.http_port), 60)

    def peak_mib(self) -> float:
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text(encoding="ascii")
        return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) / 1024


def request(method: str, path: str, body: bytes = b"") -> bytes:
    return (f"{method} /files/{path} HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n"
            f"Authorization: Basic {base64.b64encode(LOGIN.encode()).decode()}\r\n"
            f"Content-Length: {len(body)}\r\n\r\n").encode() + body


def receive(connection: socket.socket, end: bytes) -> bytes:
    answer = b""
    while end not in answer:
        more = connection.recv(1 << 16)
        if not more:
            raise RuntimeError(f"the connection ended after {answer!r}")
        answer += more
    return answer


def posts(node: Node, path: str, body: bytes, count: int) -> list[float]:
    message, seconds = request("POST", path, body), []
    with node.connect() as connection:
        for _ in range(count):
            begun = time.monotonic()
            connection.sendall(message)
            answer = receive(connection, b"\r\n\r\n")
            seconds.append(time.monotonic() - begun)
            if not answer.startswith(b"HTTP/1.1 204"):
                raise RuntimeError(repr(answer))
    return seconds


def appends(node: Node, path: str, body: bytes, count: int) -> list[float]:
    name, seconds = str(node.mount / path), []
    for _ in range(count):
        begun = time.monotonic()
        file = os.open(name, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
        if os.write(file, body) != len(body):
            raise RuntimeError("a write was short")
        os.close(file)
        seconds.append(time.monotonic() - begun)
    return seconds


def measure_lines(bench: Bench, node: Node) -> None:
    count = max(1, int(64 * bench.scale))

    def read(*words: str) -> Result:
        begun = time.monotonic()
        subprocess.run(words, stdout=subprocess.DEVNULL, check=True)
        return {"rate": 2 * bench.arguments.rounds * count * BODY_MIB / (time.monotonic() - begun)}

    (node.mount / "lines").mkdir()
    rounds = range(bench.arguments.rounds)
    runs = [[{"rate": count * BODY_MIB / sum(write(node, "lines/0", LINE * 1024 * BODY_MIB, count))} for _ in rounds]
            for write in (posts, appends)]
    table.print_row("appending 1 KiB lines", runs, lambda run: run["rate"], table.MIB_PER_SECOND, 0.5)
    url = f"http://127.0.0.1:{node.http_port}/files/lines/0"
    runs = [[read("curl", "-fsS", "--noproxy", "*", "-u", LOGIN, url) for _ in rounds],
            [read("cat", str(node.mount / "lines/0")) for _ in rounds]]
    table.print_row("reading them", runs, lambda run: run["rate"], table.MIB_PER_SECOND, 0.5)


def measure_record(bench: Bench, node: Node) -> None:
    (node.mount / "single").mkdir()
    runs = [[{"p50": 1000 * statistics.median(write(node, "single/0", LINE, max(100, int(2000 * bench.scale))))}
             for _ in range(bench.arguments.rounds)] for write in (posts, appends)]
    table.print_row("a single record, p50", runs, lambda run: run["p50"], table.MILLISECONDS, 2)


def follower_delays(node: Node, path: str, followers: int, records: int) -> list[float]:
    delays: list[float] = []
    with contextlib.ExitStack() as stack, selectors.DefaultSelector() as selector:
        for _ in range(followers):
            connection = stack.enter_context(node.connect())
            connection.sendall(request("GET", path))
            receive(connection, b"}\n\n")
            selector.register(connection, selectors.EVENT_READ, connection)
        for number in range(1, records + 1):
            begun = time.monotonic()
            appends(node, "followed/0", LINE, 1)
            while len(delays) < number * followers:
                for key, _ in selector.select(1):
                    delays += [time.monotonic() - begun] * key.data.recv(1 << 16).count(b"}")
                if time.monotonic() > begun + 60:
                    raise RuntimeError("a follower has missed a record")
    return delays


def measure_followers(bench: Bench, node: Node) -> None:
    (node.mount / "followed").mkdir()
    (node.mount / "followed/.config/partitions").write_text("3\n")
    for name in ("0", "all"):
        node.begin()
        delays = follower_delays(node, f"followed/.follow/.json/{name}", 1000, max(2, int(300 * bench.scale)))
        table.print_cells(f"1,000 followers of `{name}`, p99", f"{1000 * statistics.quantiles(delays, n=100)[98]:.0f} ms",
                          "", "", "under 100 ms")
        table.print_cells("the same: the node's memory", f"{node.peak_mib():.0f} MiB", "", "", "under 100 MiB")


WORKS = {"followers": measure_followers, "record": measure_record, "lines": measure_lines}


def measure_all(bench: Bench) -> None:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    node = Node(bench)
    table.print_head("work", "HTTP", "the mount", "ratio", "goal")
    with table.stopped_afterwards(node):
        node.begin()
        for name in bench.arguments.names:
            with bench.attempt(name):
                WORKS[name](bench, node)


if __name__ == "__main__":
    table.main(__doc__, WORKS, lambda _: None, measure_all)
