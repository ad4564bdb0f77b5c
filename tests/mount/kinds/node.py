# SPDX-License-Identifier: Apache-2.0
"""The node under test, and a second node without a mount that leads the distant partitions."""

import base64
import os
import pathlib
import signal
import socket
import struct
import subprocess
import sys
from contextlib import suppress

from .results import Stuck, require

USER, STRANGER, ONLOOKER = 61002, 61003, 61004
NEAR, FAR = 1, 2  # The ids of the two nodes.

SETTINGS = [
    "topicfs.audit=false", "topicfs.http.listener=none", "topicfs.registry.listener=none",
    "group.initial.rebalance.delay.ms=0", "default.replication.factor=1", "min.insync.replicas=1",
    "offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1",
    "transaction.state.log.num.partitions=1", "transaction.state.log.replication.factor=1",
    "share.coordinator.state.topic.num.partitions=1", "share.coordinator.state.topic.replication.factor=1",
]


def child_of(process: subprocess.Popen[bytes]) -> int:
    children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children")
    require("a process forks", lambda: [] if children.read_text() else ["it has no child"])
    return int(children.read_text().split()[0])


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


class Node:
    is_kafka = False  # These two are for far.py.
    brokers_killed = 0

    def __init__(self, way: str, program: str, directory: str, ports: list[int]) -> None:
        self.way, self.program, self.directory = way, program, pathlib.Path(directory)
        self.port, self.login_port, self.far_port = ports
        self.mount = f"{directory}/mount"
        self.caller = USER if way == "service" else 0
        self.has_rules = self.is_cluster = False
        self.sources_tried: set[str] = set()
        self.next_program = program  # It takes over after SIGUSR2.
        self.pid = 0
        self.process: subprocess.Popen[bytes] | None = None
        self.far: subprocess.Popen[bytes] | None = None
        self.namespace: subprocess.Popen[bytes] | None = None
        self.prefix: list[str] = []
        if way == "container":  # Its first process stays, so that the keeper outlives the node.
            self.namespace = subprocess.Popen(["unshare", "--pid", "--fork", "--kill-child", "cat"],
                                              stdin=subprocess.PIPE)
            self.prefix = ["nsenter", "--pid", "--target", str(child_of(self.namespace))]
        owner = (self.directory / "data").stat().st_uid
        (self.directory / "principals").write_text(
            f"uid {USER} User:ann\nuid {STRANGER} User:eve\nuid {ONLOOKER} User:otto\n")
        (self.directory / "2/data").mkdir(parents=True)
        token = base64.b64encode(os.urandom(32))
        for name in "token", "2/token":
            (self.directory / name).write_bytes(token)
            (self.directory / name).chmod(0o600)
        os.chown(self.directory / "token", owner, owner)

    def launch(self, command: list[str], home: pathlib.Path, settings: list[str],
               arguments: list[str]) -> subprocess.Popen[bytes]:
        settings = [*SETTINGS, f"log.dirs={home}/data", *settings]
        if self.caller:
            settings += [f"topicfs.admit={self.caller}"]
        if self.is_cluster:
            settings += [f"topicfs.nodes=127.0.0.1:{self.port}", f"topicfs.token.file={home}/token"]
        if self.has_rules:
            settings += ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                         "super.users=User:ANONYMOUS", f"topicfs.mount.principals.file={self.directory}/principals"]
        overrides = [word for setting in settings for word in ("--override", setting)]
        with open(home / "node.log", "ab") as log:
            return subprocess.Popen([*command, "-f", *overrides, *arguments],
                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def start(self) -> None:
        listeners = f"listeners=PLAINTEXT://127.0.0.1:{self.port},USERS://127.0.0.1:{self.login_port}"
        protocols = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT"
        http = [] if self.has_rules or self.way == "upgrade" else [
            "topicfs.files.listener=127.0.0.1:0", "topicfs.files.anonymous=true"]
        self.process = self.launch([*self.prefix, self.program], self.directory,
                                   [f"node.id={NEAR}", listeners, protocols, *http],
                                   ["-o", "allow_other", self.mount])
        self.pid = child_of(self.process) if self.prefix else self.process.pid
        require("the node starts", self.problems)

    def problems(self) -> list[str]:
        if self.process is None or self.process.poll() is not None:
            raise Stuck("the node has ended")
        try:
            socket.create_connection(("127.0.0.1", self.port)).close()
            os.stat(f"{self.mount}/.help")
        except OSError as error:
            return [str(error)]
        return []

    def end(self, number: signal.Signals) -> None:
        assert self.process is not None
        process: subprocess.Popen[bytes] = self.process
        self.process = None
        if number == signal.SIGUSR2:
            self.program = self.next_program
        os.kill(self.pid, number)
        require(f"{number.name} ends the node", lambda: ["it runs"] if process.poll() is None else [])
        if number != signal.SIGKILL and process.returncode != 0:
            raise Stuck(f"the node ended with status {process.returncode} after {number.name}")

    def place_internal_topics(self) -> None:
        """Balancing would move coordinators to the node that the tests stop. It leaves placed replicas alone."""
        placing = pathlib.Path(__file__).resolve().parents[2] / "cluster/placing.py"
        for replica in sorted((self.directory / "data").glob("_*-*")):
            topic, _, index = replica.name.rpartition("-")
            subprocess.run([sys.executable, placing, f"127.0.0.1:{self.port}", "move", topic, f"{index}={NEAR}"], check=True)

    def add_far_node(self) -> None:
        self.end(signal.SIGTERM)
        self.is_cluster = True
        self.start()
        self.place_internal_topics()
        self.far = self.launch([os.environ["TOPICFS_FAR"]], self.directory / "2",
                               [f"node.id={FAR}", f"listeners=PLAINTEXT://127.0.0.1:{self.far_port}"], ["--no-mount"])
        state = pathlib.Path(f"{self.mount}/.brokers/{FAR}/state")
        require("the second node joins", lambda: [] if state.exists() and state.read_text() == "online\n" else ["no"])

    def create_topics(self, names: list[str], leader: int) -> None:
        """CreateTopics v2: no file names the node of a partition."""
        topics = [string(name) + struct.pack(">ihiiiii", -1, -1, 1, 0, 1, leader, 0) for name in names]
        request = struct.pack(">hhihi", 19, 2, 1, -1, len(names)) + b"".join(topics) + struct.pack(">i?", 60000, False)
        with socket.create_connection(("127.0.0.1", self.port)) as connection:
            connection.sendall(struct.pack(">i", len(request)) + request)
            response = connection.makefile("rb")
            body = response.read(struct.unpack(">i", response.read(4))[0])
        if any(string(name) + b"\0\0" not in body for name in names):
            raise Stuck(f"topics are created: {body!r}")

    def source_of(self, topic: str) -> str:
        """Where the mount gets the records of partition 0, which has some."""
        return "local" if (self.directory / f"data/{topic}-0").exists() else "node"

    def close(self) -> None:
        if self.process is not None and self.process.poll() is None:
            with suppress(ProcessLookupError):
                os.kill(self.pid, signal.SIGKILL)
        for process in self.far, self.namespace:
            if process is not None:
                process.kill()
        # A forced unmount also frees callers that wait for the next program.
        subprocess.run(["umount", "--force", "--lazy", "--no-canonicalize", self.mount], stderr=subprocess.DEVNULL)
