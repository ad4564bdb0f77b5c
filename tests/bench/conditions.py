#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Conditional writes beside plain ones, and beside NATS JetStream. Both sync each write.

    tests/bench/conditions.py --build build-release --nats PATH/nats-server    # about 90 s

It needs nats-server 2.10 or later, which `go install` builds from the module nats-io/nats-server/v2.

A value has 100 bytes, and a topic has one partition. A write to a file counts from open to close. Before it the
writer reads the version or the end, and so does the plain writer. By HTTP and in NATS the version comes with the
answer to the previous write.

  one, three   the median latency of one writer, alone and while `drive_port` sends 10 MiB/s to its partition.
               The two kinds of write alternate. Of three nodes, the writer uses a follower
  rate         16 writers of different keys on one node. One loop drives the sockets of HTTP or NATS.
               `.keys` takes 16 processes, and there the time to read the version counts too
"""

import argparse
import collections.abc
import concurrent.futures
import contextlib
import functools
import json
import multiprocessing
import os
import pathlib
import re
import selectors
import socket
import statistics
import time

import contenders
import table
import three_nodes
import web
from table import Bench, Result

VALUE = b"x" * 100
WRITERS, LATENCY_SECONDS, RATE_SECONDS = 16, 1, 2
WRITES_PER_SECOND = table.Unit("writes/s", True)
Write = collections.abc.Callable[[bool], float]  # Takes whether it is conditional, and gives its seconds.


def file_write(path: str, text: bytes, flags: int = os.O_APPEND) -> float:
    begun = time.monotonic()
    file = os.open(path, os.O_WRONLY | os.O_CREAT | flags)
    if os.write(file, text) != len(text):
        raise RuntimeError("a write was short")
    os.close(file)
    return time.monotonic() - begun


def version_of(topic: str, key: str) -> bytes:
    file = os.open(f"{topic}/.keys/.versioned/{key}", os.O_RDONLY)
    version = os.read(file, 4096).split()[0]
    os.close(file)
    return version


def write_at_end(topic: str, is_conditional: bool) -> float:
    end = int(os.getxattr(f"{topic}/0", "user.kafka.hwm"))
    return file_write(f"{topic}/0@{end}" if is_conditional else f"{topic}/0", VALUE + b"\n")


def write_json(topic: str, is_conditional: bool) -> float:
    condition = b',"if_version":"%s"' % version_of(topic, "json")
    return file_write(f"{topic}/.json/0", b'{"key":"json","payload":"%s"%s}\n' % (VALUE, condition * is_conditional))


def write_key(topic: str, key: str, is_conditional: bool) -> float:
    version = version_of(topic, key)
    if is_conditional:
        return file_write(f"{topic}/.keys/.versioned/{key}", version + b" " + VALUE + b"\n", os.O_TRUNC)
    return file_write(f"{topic}/.keys/{key}", VALUE, os.O_TRUNC)


class SocketWriter:
    """Writes a new key again and again, each time with the version that the last answer has named."""

    ANSWER_END: bytes
    SUCCESS: re.Pattern[bytes]  # Its group is the version.

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), 60)
        self.key = b"key-%d" % time.monotonic_ns()
        self.version = self.answer = b""

    def request(self, is_conditional: bool) -> bytes:
        raise NotImplementedError

    def is_answered(self) -> bool:
        more = self.socket.recv(4096)
        self.answer += more
        if more and self.ANSWER_END not in self.answer:
            return False
        found = self.SUCCESS.search(self.answer)
        if found is None or found[1] == self.version:
            raise RuntimeError(f"a write was answered with {self.answer!r}")
        self.version, self.answer = found[1], b""
        return True

    def write(self, is_conditional: bool) -> float:
        begun = time.monotonic()
        self.socket.sendall(self.request(is_conditional))
        while not self.is_answered():
            pass
        return time.monotonic() - begun

    def close(self) -> None:
        self.socket.close()


class HttpWriter(SocketWriter):
    ANSWER_END = b"\r\n\r\n"
    SUCCESS = re.compile(rb'(?s)^HTTP/1.1 20[14].*ETag: ("0:\d+[^"]*")')

    def __init__(self, port: int, topic: str) -> None:
        super().__init__(port)
        self.head = web.request("PUT", f"{topic}/.keys/{self.key.decode()}", VALUE).split(b"\r\n\r\n")[0]

    def request(self, is_conditional: bool) -> bytes:
        condition = b"\r\nIf-Match: " + self.version if self.version else b"\r\nIf-None-Match: *"
        return b"%s%s\r\n\r\n%s" % (self.head, condition * is_conditional, VALUE)


class NatsWriter(SocketWriter):
    ANSWER_END = b"}\r\n"
    SUCCESS = re.compile(rb'\{"stream":"KV_b", ?"seq":(\d+)\}')

    def __init__(self, port: int) -> None:
        super().__init__(port)
        self.socket.sendall(b'CONNECT {"verbose":false,"headers":true}\r\nSUB %s 1\r\nPING\r\n' % self.key)
        web.receive(self.socket, b"PONG\r\n")

    def request(self, is_conditional: bool) -> bytes:
        condition = b"Nats-Expected-Last-Subject-Sequence: %s\r\n" % (self.version or b"0")
        head = b"NATS/1.0\r\n%s\r\n" % (condition * is_conditional)
        return b"HPUB $KV.b.%s %s %d %d\r\n%s%s\r\n" % (self.key, self.key, len(head), len(head + VALUE), head, VALUE)


class Nats(contenders.Contender):
    def start(self) -> None:
        """Its bucket is the stream that `nats kv add b` makes."""
        self.folder.mkdir()
        settings = self.folder / "nats.conf"
        settings.write_text(f'listen: "127.0.0.1:{self.port}"\n'
                            f'jetstream {{ store_dir: "{self.folder}", sync_interval: always }}\n')
        self.launch([self.bench.arguments.nats, "-c", settings])
        contenders.wait_for("NATS to answer", lambda: self.alive() and contenders.port_open(self.port))
        stream = json.dumps({"name": "KV_b", "subjects": ["$KV.b.>"], "storage": "file", "max_msgs_per_subject": 1,
                             "discard": "new", "allow_rollup_hdrs": True, "deny_delete": True,
                             "allow_direct": True}).encode()
        with contextlib.closing(NatsWriter(self.port)) as client:
            client.socket.sendall(b"PUB $JS.API.STREAM.CREATE.KV_b %s %d\r\n%s\r\n" % (client.key, len(stream), stream))
            if b'"error"' in (answer := web.receive(client.socket, client.ANSWER_END)):
                raise RuntimeError(repr(answer))


class Cluster(contenders.TopicfsCluster):
    def settings(self, number: int) -> list[str]:
        return [*super().settings(number), f"topicfs.files.listener=127.0.0.1:{self.ports[number] + 1}"]

    def follower(self, topic: str) -> int:
        with three_nodes.kafka.Connection(self.port) as connection:
            nodes, _, topics = three_nodes.metadata(connection, [topic])
        return next(self.ports.index(port) for node, _, port, _ in nodes if node != topics[topic][0][0])


def latency_row(bench: Bench, work: str, write: Write, goal: float) -> None:
    runs: list[list[Result]] = [[], []]
    for _ in range(bench.arguments.rounds):
        pairs: list[tuple[float, float]] = []
        end = time.monotonic() + LATENCY_SECONDS * bench.scale
        while time.monotonic() < end:
            pairs.append((write(True), write(False)))
        for its_runs, seconds in zip(runs, zip(*pairs)):
            its_runs.append({"ms": 1000 * statistics.median(seconds)})
    table.print_row(work, runs, lambda run: run["ms"], table.MILLISECONDS, goal)


def measure_latency(bench: Bench, name: str, broker: contenders.Contender, topic: pathlib.Path, http_port: int) -> None:
    with contextlib.closing(HttpWriter(http_port, topic.name)) as client:
        of_key: dict[str, Write] = {"`if_version`": functools.partial(write_json, str(topic)),
                                    "`.keys`": functools.partial(write_key, str(topic), "key"), "HTTP": client.write}
        latency_row(bench, f"{name}, `0@N`", functools.partial(write_at_end, str(topic)), 1.2)
        for form, write in of_key.items():
            latency_row(bench, f"{name}, {form}", write, 1.2)
        with broker.drive_beside("produce", "--topic", topic.name, "--in-flight", 5, "--acks", -1, "--batch-bytes", 16384,
                                 "--rate", 10, "--leaders", "--milliseconds", 3600000) as load:
            try:
                for form, write in of_key.items():
                    latency_row(bench, f"{name}, {form}, beside 10 MiB/s", write, 2)
                if load.poll() is not None:
                    raise RuntimeError("the other writer has ended")
            finally:
                load.terminate()


def measure_one(bench: Bench) -> None:
    node = web.Node(bench)
    with table.stopped_afterwards(node):
        node.begin()
        node.create("t")
        measure_latency(bench, "one node", node, node.mount / "t", node.http_port)


def measure_three(bench: Bench) -> None:
    cluster = Cluster(bench, None, "three", port=bench.arguments.port + 4, mounts=True)
    with table.stopped_afterwards(cluster):
        cluster.start()
        cluster.create("t")
        number = cluster.follower("t")
        mount = cluster.mounts[number]
        contenders.wait_for("the topic's directory", (mount / "t").exists)
        (mount / ".users/ann/password").write_text("secret\n")
        measure_latency(bench, "three nodes", cluster, mount / "t", cluster.ports[number] + 1)


def socket_rate(connect: collections.abc.Callable[[], SocketWriter], seconds: float) -> float:
    with contextlib.ExitStack() as stack, selectors.DefaultSelector() as selector:
        writers = [stack.enter_context(contextlib.closing(connect())) for _ in range(WRITERS)]
        for writer in writers:
            writer.write(True)
            selector.register(writer.socket, selectors.EVENT_READ, writer)
        count, begun = 0, time.monotonic()
        for writer in writers:
            writer.socket.sendall(writer.request(True))
        while selector.get_map():
            ready = selector.select(60)
            if not ready:
                raise RuntimeError("a write was not answered")
            goes_on = time.monotonic() < begun + seconds
            for writer in (key.data for key, _ in ready if key.data.is_answered()):
                count += 1
                if goes_on:
                    writer.socket.sendall(writer.request(True))
                else:
                    selector.unregister(writer.socket)
        seconds = time.monotonic() - begun
    return count / seconds


def key_writes(topic: str, seconds: float, number: int) -> tuple[int, float, float]:
    count, begun = 0, time.monotonic()
    while time.monotonic() < begun + seconds:
        write_key(topic, f"key-{number}", True)
        count += 1
    return count, begun, time.monotonic()


def files_rate(topic: str, seconds: float) -> float:
    with concurrent.futures.ProcessPoolExecutor(WRITERS, multiprocessing.get_context("fork")) as pool:
        counts, begins, ends = zip(*pool.map(functools.partial(key_writes, topic, seconds), range(WRITERS)))
    return float(sum(counts) / (max(ends) - min(begins)))


def measure_rate(bench: Bench) -> None:
    node, nats = web.Node(bench), Nats(bench, "nats", bench.arguments.port + 2)
    sides = [functools.partial(files_rate, str(node.mount / "t")),
             functools.partial(socket_rate, lambda: HttpWriter(node.http_port, "t")),
             functools.partial(socket_rate, lambda: NatsWriter(nats.port))]
    with table.stopped_afterwards(node, nats):
        nats.start()
        node.begin()
        node.create("t")
        rounds = [[{"rate": side(RATE_SECONDS * bench.scale)} for side in sides] for _ in range(bench.arguments.rounds)]
    *ours, theirs = (list(runs) for runs in zip(*rounds))
    for form, runs in zip(("`.keys`", "HTTP"), ours):
        table.print_row(f"{WRITERS} writers by {form}, beside NATS", [runs, theirs], lambda run: run["rate"],
                        WRITES_PER_SECOND, 2)


WORKS = {"one": measure_one, "three": measure_three, "rate": measure_rate}


def measure_all(bench: Bench) -> None:
    table.print_head("work", "conditional", "plain, or NATS", "ratio", "goal")
    for name in bench.arguments.names:
        with bench.attempt(name):
            WORKS[name](bench)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--nats", default="nats-server", help="the program of NATS")


if __name__ == "__main__":
    table.main(__doc__, WORKS, add_options, measure_all)
