# SPDX-License-Identifier: Apache-2.0
"""Starts and stops the nodes of one cluster. Node 1 is the one that gets the faults."""
import ctypes
import os
import re
import signal
import socket
import subprocess
import time
from pathlib import Path
from typing import Callable

TEST_DIR = Path(os.environ["TEST_DIR"])
PATIENCE = int(os.environ.get("PATIENCE", "1"))
SICK = 1
DAY_MS = 86_400_000
START_SECONDS = 60
CLONE_NEWNET, MNT_DETACH = 0x40000000, 2
LIBC = ctypes.CDLL(None, use_errno=True)
SETTINGS = {
    "topicfs.http.listener": "none",
    "topicfs.registry.listener": "none",
    "topicfs.audit": "false",
    "topicfs.journal.bytes": str(8 << 20),
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "auto.create.topics.enable": "false",
    # Without this a read on the mount of a node that has ended would wait for its next start.
    "topicfs.mount.keep.ms": "0",
    # Retention and the cleaner must get their chance to act on damaged files.
    "log.retention.check.interval.ms": "1000",
    "log.segment.delete.delay.ms": "0",
    "log.cleaner.backoff.ms": "1000",
    # The segments and the open transactions of an image must last until its last trial.
    "log.cleaner.min.compaction.lag.ms": str(DAY_MS),
    "transaction.max.timeout.ms": str(DAY_MS),
}


def wait_until(seconds: float, condition: Callable[[], object]) -> bool:
    deadline, pause = time.monotonic() + seconds * PATIENCE, 0.02
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(pause)
        pause = min(pause * 1.5, 1)
    return True


def enter_own_network() -> None:
    """The metadata has the nodes' addresses, so all copies of a cluster need the same ports."""
    if LIBC.unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "no network namespace can be made")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def port_of(number: int) -> int:
    return 9090 + 2 * number


def address_of(number: int) -> str:
    return f"127.0.0.1:{port_of(number)}"


def copy_tree(source: Path, target: Path) -> None:
    subprocess.run(["cp", "-aT", "--sparse=always", source, target], check=True)


class Node:
    def __init__(self, home: Path, number: int, settings: dict[str, str]) -> None:
        self.number = number
        self.data = home / "stored" / str(number)
        self.mount = home / f"mount{number}"
        self.log = home / f"{number}.log"
        self.settings = {**settings, "node.id": str(number), "listeners": f"PLAINTEXT://{address_of(number)}"}
        self.program = os.environ["TOPICFS"]
        self.environment: dict[str, str] = {}
        self.options: list[str] = []
        self.wrapper: list[str] = []  # A command that becomes the node's.
        self.process: subprocess.Popen[bytes] | None = None
        self.mount.mkdir()
        self.log.touch()

    def launch(self) -> None:
        self.kill()
        self.take_over()

    def take_over(self) -> None:
        """Starts the program, and leaves it the mount that its last process has kept."""
        # Without these capabilities root is refused a file of another owner, as the service's user is.
        command = [*self.wrapper, "setpriv", "--pdeathsig=KILL", "--bounding-set=-dac_override,-dac_read_search,-fowner",
                   self.program, "-f", "--override", f"log.dirs={self.data}"]
        for key, value in self.settings.items():
            command += ["--override", f"{key}={value}"]
        command += [*self.options, str(self.mount)]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            env=os.environ | self.environment)

    def runs(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def is_mounted(self) -> bool:
        return f" {self.mount} " in Path("/proc/self/mounts").read_text()

    def listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port_of(self.number))) == 0

    def wait_for_start(self, seconds: float = START_SECONDS) -> bool:
        return wait_until(seconds, lambda: not self.runs() or (self.is_mounted() and self.listens())) and self.runs()

    def send(self, number: signal.Signals) -> None:
        if self.process is not None:
            self.process.send_signal(number)

    def wait_for_end(self) -> int | None:
        """Gives the exit status, or None if the node goes on running."""
        assert self.process is not None
        wait_until(START_SECONDS, lambda: not self.runs())
        return self.process.poll()

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None
        LIBC.umount2(bytes(self.mount), MNT_DETACH)

    def lines(self) -> list[str]:
        return self.log.read_text(errors="replace").splitlines()

    def alarms(self) -> list[str]:
        """The reports that harness.sh takes for false alarms, if nothing has caused them."""
        return [line for line in self.lines() if re.search(r"event=(\w+_damaged|journal_gap|node_steps_back)\b", line)]


def stop(nodes: list[Node]) -> None:
    for node in nodes:
        node.send(signal.SIGTERM)
    for node in nodes:
        assert node.wait_for_end() == 0, f"node {node.number} does not stop cleanly: {node.lines()[-1:]}"


class Cluster:
    def __init__(self, home: Path, size: int, settings: dict[str, str]) -> None:
        self.home, self.stored = home, home / "stored"
        (self.stored / "bucket").mkdir(parents=True)
        settings = {key: value.format(stored=self.stored) for key, value in settings.items()}
        numbers = range(1, size + 1)
        if size > 1:
            token = home / "token"
            token.touch(0o600)
            token.write_text("the token of the sweep's clusters\n")
            settings |= {"topicfs.nodes": ",".join(map(address_of, numbers)), "topicfs.token.file": str(token)}
        self.nodes = [Node(home, number, settings) for number in numbers]
        self.sick, *self.sound = self.nodes

    def start(self) -> None:
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            assert node.wait_for_start(), f"node {node.number} does not start: {node.lines()[-1:]}"

    def kill(self) -> None:
        for node in self.nodes:
            node.send(signal.SIGKILL)
        for node in self.nodes:
            node.kill()

    def keep_logs(self) -> Path:
        """Copies the nodes' reports to a place that outlasts the sweep's disk."""
        kept = TEST_DIR / "failed" / self.home.name
        kept.mkdir(parents=True, exist_ok=True)
        for node in self.nodes:
            (kept / node.log.name).write_bytes(node.log.read_bytes())
        return kept
