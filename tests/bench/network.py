#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures writes to three nodes on a half-broken network. Needs root, and what tests/network/ needs.

    tests/bench/network.py OLD/topicfs build-release/broker/daemon/topicfs kafka

The word `kafka` stands for Apache Kafka. The settings are the defaults, with three replicas and acks=all.
tests/network/README.md describes the cases and the writers.

  stall     each fault of a link or a node, for 60 s. The longest stall of each Kafka producer, and of the
            sound nodes' mounts. Kafka gets only the worst cases, unless --cases names others
  flapping  a link flaps for 300 s. The share of that time in stalls of over 1 s, for each writer's worst partition
  slow      all links have the same low rate for 90 s, and a producer saturates them. The replicas that leave the ISR
  busy      the same with fast links, beside four CPU hogs for each processor

The ISRs are read twice a second, so a shorter absence may not count.
"""

import argparse
import fnmatch
import itertools
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent import futures
from pathlib import Path
from typing import Callable, TypeVar

from three_nodes import wait_pause

TESTS = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(TESTS / "network"))
sys.dont_write_bytecode = True
from netsweep.cases import NAMES, Case, load_for, settings_for  # noqa: E402
from netsweep.hosts import CONTAINED, NODES, PORT, SERVERS, Nodes, is_in_sync, partitions, require  # noqa: E402
from netsweep.load import PARTITIONS, PLAIN, Client, librdkafka, make_topics  # noqa: E402
from wire import Wire, name_of  # noqa: E402

Figure = TypeVar("Figure", float, tuple[float, bool])
KAFKA = "kafka"
SECONDS = {"stall": 60, "flapping": 300, "slow": 90, "busy": 90}
CASES = {
    "stall": [name for name in NAMES if name.startswith(("link-", "node-")) and "flapping" not in name],
    "flapping": fnmatch.filter(NAMES, "link-flapping/*"),
    "slow": ["1mbit", "10mbit"],
    "busy": ["hogs"],
}
WORST_CASES = ["link-cut/controller", "link-cut/other", "node-cut/other", "node-large-packets/other"]
KAFKA_WARM_UP_SECONDS = 30
PREPARE = """needs() { hash "$@" || exit; }; skip_all() { echo "$*" >&2; exit 1; }
source_root=$1 TEST_DIR=$2 TEST_NAME=clients; . "$1/tests/network/clients.bash"; prepare_clients >&2
echo "$CLIENT_PYTHON"; echo "$CLIENT_CLASSES"; echo "${KAFKA_LIBS:-$jars}"
"""


class KafkaNodes:
    def __init__(self, wire: Wire, home: Path) -> None:
        self.home = home
        self.mounts: dict[int, Path] = {}
        voters = ",".join(f"{node}@{name_of(node)}:{PORT + 1}" for node in NODES)
        for node in NODES:
            settings = home / f"{node}.properties"
            settings.write_text(f"process.roles=broker,controller\nnode.id={node}\ncontroller.quorum.voters={voters}\n"
                                f"controller.listener.names=CONTROLLER\nlog.dirs={home}/{node}\n"
                                f"listeners=PLAINTEXT://{name_of(node)}:{PORT},CONTROLLER://{name_of(node)}:{PORT + 1}\n")
            subprocess.run(self.tool("kafka.tools.StorageTool", "format", "-t", "A" * 21 + "g", "-c", str(settings)),
                           check=True, capture_output=True)
        for node in NODES:
            with open(home / f"node{node}.log", "w") as log:
                subprocess.Popen(wire.inside(node) + self.tool("kafka.Kafka", f"{home}/{node}.properties"), stdout=log, stderr=log)
        require("Kafka starts", lambda: subprocess.run(["kcat", "-L", "-b", SERVERS], capture_output=True).stdout.count(b"  broker ") == 3, 300)

    def tool(self, *words: str) -> list[str]:
        return [str(TESTS / "bench/kafka.sh"), "tool", str(self.home), *words]

    def controller(self) -> int:
        """Kafka's metadata names a random broker."""
        status = subprocess.run(self.tool("org.apache.kafka.tools.MetadataQuorumCommand", "--bootstrap-server", SERVERS,
                                          "describe", "--status"), check=True, capture_output=True, text=True).stdout
        return int(re.findall(r"LeaderId:\s*(\d+)", status)[0])


class Scene:
    def __init__(self, program: str, home: Path, seconds: float, name: str) -> None:
        self.home, self.seconds = home, seconds
        self.wire = Wire(len(NODES))
        self.nodes: KafkaNodes | Nodes = (KafkaNodes(self.wire, home) if program == KAFKA
                                          else Nodes(self.wire, program, home, home, settings_for(name)))

    def suffer(self, name: str, measure: Callable[[Client, float, float], Figure]) -> dict[str, Figure]:
        """The measure of each producer, and the worst of the sound nodes' mounts."""
        load = load_for(name, self.home, self.nodes.mounts, self.nodes.controller())
        wait_pause(KAFKA_WARM_UP_SECONDS if isinstance(self.nodes, KafkaNodes) else 0)
        case = Case.named(name, self.nodes.controller())
        self.wire.apply(case.fault, case.node, case.others)
        begin = time.monotonic()
        wait_pause(self.seconds)
        end = time.monotonic()
        figures = {producer.name: measure(producer, begin, end) for producer in load.producers}
        if load.echoes:
            figures["mounts"] = max(measure(echo, begin, end) for echo in case.sound_mounts(load, begin, end))
        return figures

    def stall(self, name: str) -> str:
        def longest(writer: Client, begin: float, end: float) -> tuple[float, bool]:
            stall = writer.stall(begin, end)
            return stall, stall > 2 and stall in (gaps[-1] for gaps in writer.gaps(begin, end))
        return ", ".join(f"{who} {'over ' * goes_on}{stall:.1f} s" for who, (stall, goes_on) in self.suffer(name, longest).items())

    def flapping(self, name: str) -> str:
        def share(writer: Client, begin: float, end: float) -> float:
            return max(sum(gap for gap in gaps if gap > 1) for gaps in writer.gaps(begin, end)) / (end - begin)
        return ", ".join(f"{who} {100 * part:.0f} %" for who, part in self.suffer(name, share).items())

    def flood(self, burden: Callable[[], object]) -> str:
        make_topics(PLAIN)
        controller = self.nodes.controller()
        require("all replicas are in sync", is_in_sync)
        isrs = {place: isr for place, (_, isr) in partitions(controller).items()}
        burden()
        producer = subprocess.Popen(librdkafka("flood", PLAIN, str(len(PARTITIONS)), str(self.seconds)), stdout=subprocess.PIPE)
        left = 0
        while producer.poll() is None:
            for place, (_, isr) in partitions(controller).items():
                left += len(isrs.get(place, isr) - isr)
                isrs[place] = isr
            wait_pause(0.5)
        steps = sum((self.home / f"node{node}.log").read_text().count("event=node_steps_back") for node in NODES)
        return f"{left} replicas leave the ISR, {steps} steps back, {int(producer.communicate()[0]) / self.seconds / 1e6:.2f} MB/s"

    def slow(self, rate: str) -> str:
        def limit() -> None:
            for node, other in itertools.combinations(NODES, 2):
                self.wire.limit(node, other, rate)
        return self.flood(limit)

    def busy(self, _: str) -> str:
        return self.flood(lambda: [subprocess.Popen(["sh", "-c", "while :; do :; done"]) for _ in range(4 * len(os.sched_getaffinity(0)))])


def measure_apart(figure: str, case: str, program: str, arguments: argparse.Namespace) -> str:
    """A process can have only one wire."""
    home = tempfile.mkdtemp(prefix="topicfs-network-", dir=arguments.dir.resolve())
    scene = subprocess.run([*CONTAINED, sys.executable, __file__, "--scene", figure, case, program, home,
                            str(arguments.seconds or SECONDS[figure])], stdout=subprocess.PIPE, text=True)
    if scene.returncode != 0:
        return f"FAILED; the logs are in {home}"
    shutil.rmtree(home)
    return scene.stdout.strip()


def cases_for(figure: str, program: str, patterns: list[str] | None) -> list[str]:
    if patterns:
        return [case for case in CASES[figure] if any(fnmatch.fnmatch(case, pattern) for pattern in patterns)]
    return WORST_CASES if (figure, program) == ("stall", KAFKA) else CASES[figure]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="+", type=lambda word: word if word == KAFKA else os.path.abspath(word))
    parser.add_argument("--dir", type=Path, default=Path("/var/tmp"))
    parser.add_argument("--only", choices=SECONDS)
    parser.add_argument("--cases", action="append", metavar="PATTERN", help="such as 'link-cut/*' or 1mbit; may be repeated")
    parser.add_argument("--seconds", type=float, help="how long each fault lasts")
    parser.add_argument("--jobs", type=int, default=2, help="the clusters of topicfs that run at once, for stall and flapping")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        places = subprocess.run(["bash", "-c", PREPARE, "bash", TESTS.parent, folder], check=True, stdout=subprocess.PIPE, text=True)
    os.environ.update(zip(("CLIENT_PYTHON", "CLIENT_CLASSES", "KAFKA_LIBS"), places.stdout.splitlines()))
    for figure, program in itertools.product([arguments.only] if arguments.only else SECONDS, arguments.programs):
        cases = cases_for(figure, program, arguments.cases)
        with futures.ThreadPoolExecutor(arguments.jobs if figure in ("stall", "flapping") and program != KAFKA else 1) as pool:
            for case, result in zip(cases, pool.map(lambda case: measure_apart(figure, case, program, arguments), cases)):
                print(f"{figure:8} {case:35} {program}: {result}", flush=True)


if sys.argv[1:2] == ["--scene"]:
    print(getattr(Scene(sys.argv[4], Path(sys.argv[5]), float(sys.argv[6]), sys.argv[3]), sys.argv[2])(sys.argv[3]))
elif __name__ == "__main__":
    main()
