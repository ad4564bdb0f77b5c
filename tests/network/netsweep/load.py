# SPDX-License-Identifier: Apache-2.0
"""Light and steady writers to every partition, and a consumer group.

Each is a program that runs until its standard input ends. A record is `WRITER/PARTITION/NUMBER xxx...`, and its first word is its label.
A writer prints `done LABEL`, `failed LABEL WHY` or `aborted LABEL WHY` for each record. The consumer prints `done LABEL`.
"""
import os
import subprocess
import threading
import time
from pathlib import Path
from typing import IO

from .hosts import NODES, PATIENCE, SERVERS, Failure, is_in_sync, partitions, require

PLAIN, TRANSACTIONAL = "plain", "transactional"  # Apart, because an open transaction hides the records behind it.
PARTITIONS = range(3)
PAUSE_SECONDS = 0.25
SIZES = (10, 100, 3000, 40, 600, 20, 200, 5000)
ECHO = r"""
file=$1 name=$2 pause=$3 sizes=("${@:4}")
for ((number = 0; ; number++)); do
    read -rt "$pause"
    [ $? -gt 128 ] || exit 0
    printf -v filler "%${sizes[number % ${#sizes[@]}]}s" x
    if echo "$name/$number $filler" >> "$file"; then echo "done $name/$number"; else echo "failed $name/$number"; fi
done"""


def librdkafka(*words: str) -> list[str]:
    return [os.environ["CLIENT_PYTHON"], "-u", str(Path(__file__).with_name("librdkafka.py")), words[0], SERVERS, *words[1:]]


def make_topics(*topics: str) -> None:
    """Afterwards each node leads one partition of each."""
    subprocess.run(librdkafka("create", str(len(PARTITIONS)), *topics), check=True)

    def is_spread() -> bool:
        leaders = {(topic, leader) for (topic, _), (leader, _) in partitions(1).items()}
        return leaders >= {(topic, node) for topic in topics for node in NODES}
    require("each node leads a partition", lambda: is_spread() and is_in_sync())


class Client:
    def __init__(self, name: str, topic: str, home: Path, commands: list[list[str]]) -> None:
        self.name, self.topic = name, topic
        self.done: list[list[tuple[float, str]]] = [[] for _ in PARTITIONS]  # When, and the label.
        self.refused: list[list[str]] = []  # The words of the other lines.
        with open(home / f"{name}.log", "a") as log:
            self.processes = [subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
                              for command in commands]
        self.threads = [threading.Thread(target=self.listen, args=(process.stdout,), daemon=True) for process in self.processes]
        for thread in self.threads:
            thread.start()

    def listen(self, output: IO[str]) -> None:
        for words in map(str.split, output):
            if words[0] == "done":
                self.done[int(words[1].split("/")[1])].append((time.monotonic(), words[1]))
            else:
                self.refused.append(words)

    def labels(self, partition: int) -> list[str]:
        return [label for _, label in self.done[partition][:]]

    def gaps(self, begin: float, end: float) -> list[list[float]]:
        """For each partition, the times between acknowledgements. The last one is open."""
        times = [[begin, *(at for at, _ in done[:] if begin < at < end), end] for done in self.done]
        return [[later - earlier for earlier, later in zip(each, each[1:])] for each in times]

    def stall(self, begin: float, end: float) -> float:
        return max(gap for gaps in self.gaps(begin, end) for gap in gaps)

    def is_done_since(self, moment: float) -> bool:
        if any(process.poll() is not None for process in self.processes):
            raise Failure(f"{self.name} has ended: see {self.name}.log")
        return all(done and done[-1][0] > moment for done in self.done)

    def end(self) -> None:
        for process in self.processes:
            assert process.stdin
            process.stdin.close()
        for process, thread in zip(self.processes, self.threads):
            thread.join(60 * PATIENCE)
            if thread.is_alive() or process.wait() != 0:
                raise Failure(f"{self.name} does not end well: see {self.name}.log")


class Load:
    def __init__(self, home: Path, mounts: dict[int, Path], quiet_node: int | None) -> None:
        """With a `quiet_node`, the only large records go from the other nodes' mounts to the partition that it leads."""
        make_topics(PLAIN, TRANSACTIONAL)
        leaders = partitions(1)

        def sizes(mount: int | None = None, partition: int = 0) -> list[str]:
            if quiet_node is None:
                return [str(size) for size in SIZES]
            is_large = mount not in (None, quiet_node) and leaders[PLAIN, partition][0] == quiet_node
            return [str(max(SIZES) if is_large else 1)]
        pace = [str(len(PARTITIONS)), str(PAUSE_SECONDS), *sizes()]
        java = ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", os.environ["CLIENT_CLASSES"]]
        self.producers = [
            Client("librdkafka", PLAIN, home, [librdkafka("write", "librdkafka", PLAIN, *pace)]),
            Client("java", PLAIN, home, [[*java, "SteadyWriter", SERVERS, "java", PLAIN, *pace]]),
            Client("transactions", TRANSACTIONAL, home, [librdkafka("transact", "transactions", TRANSACTIONAL, *pace)]),
        ]
        self.echoes = {node: Client(f"mount{node}", PLAIN, home, [
            ["bash", "-c", ECHO, "echo", f"{mount}/{PLAIN}/{partition}", f"mount{node}/{partition}", str(PAUSE_SECONDS), *sizes(node, partition)]
            for partition in PARTITIONS])
            for node, mount in mounts.items()}
        self.writers = [*self.producers, *self.echoes.values()]
        self.group = Client("group", "", home, [librdkafka("consume", "group", PLAIN, TRANSACTIONAL)])
        self.clients = [*self.writers, self.group]
        self.require_progress()
        require("all replicas are in sync", is_in_sync)

    def require_progress(self) -> None:
        moment = time.monotonic()
        for client in self.clients:
            require(f"{client.name} goes on", lambda: client.is_done_since(moment))

    def acknowledged(self, topic: str, partition: int) -> list[str]:
        return [label for writer in self.writers if writer.topic == topic for label in writer.labels(partition)]
