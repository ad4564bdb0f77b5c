# SPDX-License-Identifier: Apache-2.0
"""Three nodes with default settings and host names on a wire."""
import json
import os
import subprocess
import time
from pathlib import Path
from typing import Callable

from wire import Wire, name_of

PATIENCE = int(os.environ.get("PATIENCE", "1"))
NODES = [1, 2, 3]
PORT = 9092
SERVERS = ",".join(f"{name_of(node)}:{PORT}" for node in NODES)
# A command behind these words is the first process of a namespace, so all that it starts ends with it.
CONTAINED = ["setpriv", "--pdeathsig=KILL", "unshare", "--pid", "--mount-proc", "--kill-child"]


class Failure(Exception):
    """The trial cannot go on."""


def wait_until(seconds: float, condition: Callable[[], object]) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.5)
    return True


def require(what: str, condition: Callable[[], object], seconds: float = 60) -> None:
    if not wait_until(seconds * PATIENCE, condition):
        raise Failure(f"not within {seconds * PATIENCE} s: {what}")


def cat(path: Path, seconds: float) -> subprocess.CompletedProcess[str]:
    """Has the status 124 after that time."""
    return subprocess.run(["timeout", str(seconds), "cat", path], capture_output=True, text=True, errors="replace")


def partitions(node: int) -> dict[tuple[str, int], tuple[int, set[int]]]:
    """The leader and the ISR of each partition, as that node tells them. Empty if it does not answer."""
    asked = subprocess.run(["kcat", "-LJ", "-m", "3", "-b", f"{name_of(node)}:{PORT}"], capture_output=True)
    answer = json.loads(asked.stdout) if asked.returncode == 0 else {"topics": []}
    return {(topic["topic"], partition["partition"]): (partition["leader"], {replica["id"] for replica in partition["isrs"]})
            for topic in answer["topics"] for partition in topic["partitions"]}


def is_in_sync() -> bool:
    return all(known and all(len(isr) == len(NODES) for _, isr in known.values()) for known in map(partitions, NODES))


class Nodes:
    """The nodes' reports go to `home`, and their data to `data`."""

    def __init__(self, wire: Wire, program: str, home: Path, data: Path, more_settings: list[str]) -> None:
        self.home = home
        self.mounts = {node: data / f"mount{node}" for node in NODES}
        self.processes = {}
        token = data / "token"
        token.touch(0o600)
        token.write_text("the token of the sweep's clusters\n")
        for node, mount in self.mounts.items():
            mount.mkdir()
            settings = [f"log.dirs={data}/{node}", f"topicfs.nodes={SERVERS}", f"topicfs.token.file={token}", "topicfs.insecure=true",
                        *more_settings]
            with open(home / f"node{node}.log", "w") as log:
                self.processes[node] = subprocess.Popen(
                    [*wire.inside(node), program, "-f", *(word for setting in settings for word in ("--override", setting)), mount],
                    stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        require("the nodes start", self.are_ok)

    def health(self, node: int) -> subprocess.CompletedProcess[str]:
        return cat(self.mounts[node] / ".health", 5 * PATIENCE)

    def are_ok(self) -> bool:
        for node, process in self.processes.items():
            if process.poll() is not None:
                raise Failure(f"node {node} has ended with status {process.returncode}")
        return all(self.health(node).stdout == "ok\n" for node in NODES)

    def controller(self) -> int:
        return int(cat(self.mounts[1] / ".cluster/controller", 30).stdout)

    def reports(self, node: int) -> list[str]:
        return (self.home / f"node{node}.log").read_text(errors="replace").splitlines()
