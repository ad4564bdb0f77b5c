#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures writes to three nodes beside a sick disk, for two programs. Needs cc, and about 3 minutes.

    tests/bench/sick_node.py OLD/topicfs build-release/broker/daemon/topicfs

Each node leads one partition. Each partition has a producer with acks=all and one record in flight.

  fails    every write and sync of the controller gives EIO. The longest stall, and that of a quiet
           topic afterwards. A stall is cut off after 10 s, or --patience
  slow     the syncs of one node take 0.8 s more. The median write to a partition that it
           follows, 30 s later, beside the median before
  busy     dd writes and syncs on the nodes' disk for 25 s. The nodes that step back
"""

import argparse
import pathlib
import statistics
import subprocess
import tempfile
import time

from three_nodes import Cluster, Node, PortWriter, wait_pause

TESTS = pathlib.Path(__file__).resolve().parent.parent
LIBRARIES = {"fails": "sick/failing_disk.c", "slow": "cluster/slow_disk.c", "busy": "cluster/slow_disk.c"}
PAUSE_S = 0.005


class Scene:
    def __init__(self, program: pathlib.Path, folder: pathlib.Path, figure: str, patience_s: float) -> None:
        self.library = folder / "disk.so"
        self.patience_s = patience_s
        subprocess.run(["cc", "-O1", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", self.library,
                        TESTS / LIBRARIES[figure]], check=True)
        self.cluster = Cluster(program, folder / "nodes", ["topicfs.registry.listener=none"], mounts=False)
        self.writers: list[PortWriter] = []

    def environment(self, node: Node) -> dict[str, str]:
        return {"LD_PRELOAD": str(self.library), "SLOW_WHILE": f"{node.folder}/slow", "SLOW_MS": "800",
                "SICK_TRACE": "/dev/null", "SICK_DATA": f"{node.folder}/data", "SICK_RULES": f"{node.folder}/rules"}

    def write_to(self, topic: str) -> list[PortWriter]:
        writers = [PortWriter(self.cluster, topic, partition, PAUSE_S) for partition in range(3)]
        for writer in writers:
            writer.start()
        self.writers += writers
        return writers

    def start(self) -> None:
        self.cluster.start(self.environment)
        for topic in ("active", "quiet"):
            self.cluster.create(topic, 3)
        self.cluster.wait_in_sync(["active", "quiet"])
        for writer in self.write_to("active"):
            writer.wait_more(50)

    def stop(self) -> None:
        for writer in self.writers:
            writer.ending = True
        self.cluster.stop()

    def stall_of(self, writers: list[PortWriter]) -> str:
        gaps = gaps_during(writers, self.patience_s)
        longest = max(max(each) for each in gaps)
        if any(each[-1] > 1 for each in gaps):
            return f"over {longest:.1f} s"
        return f"{longest:.2f} s (stalls over 1 s: {max(sum(gap > 1 for gap in each) for each in gaps)})"

    def fails(self) -> str:
        (self.cluster.nodes[self.cluster.controller()].folder / "rules").write_text("write 5 *\nsync 5 *\n")
        first = self.stall_of(self.writers)
        return f"{first}; then the quiet topic: {self.stall_of(self.write_to('quiet'))}"

    def slow(self) -> str:
        def write_ms() -> float:
            return 1000 * (statistics.median(gaps_during(self.writers[:1], 3)[0]) - PAUSE_S)
        leader = self.cluster.metadata(["active"])[2]["active"][0][0]
        usual = write_ms()
        (self.cluster.nodes[leader % 3 + 1].folder / "slow").touch()
        wait_pause(30)
        later = write_ms()
        return f"{later / usual:.1f} times the usual ({later:.1f} ms beside {usual:.1f} ms)"

    def busy(self) -> str:
        end = time.monotonic() + 25
        while time.monotonic() < end:
            subprocess.run(["dd", "if=/dev/zero", f"of={self.cluster.folder}/filler", "bs=1M", "count=512",
                            "conv=fsync", "status=none"], check=True)
        logs = [(node.folder / "log").read_text() for node in self.cluster.nodes.values()]
        return f"{sum('event=node_steps_back' in log for log in logs)} nodes step back"


def gaps_during(writers: list[PortWriter], seconds: float) -> list[list[float]]:
    """For each writer, the times between its acknowledgements. The last one is still open."""
    begin = time.monotonic()
    wait_pause(seconds)
    times = [[begin, *(at for at in writer.done_at[:writer.count()] if at > begin), time.monotonic()]
             for writer in writers]
    return [[later - earlier for earlier, later in zip(each, each[1:])] for each in times]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="+", type=pathlib.Path)
    parser.add_argument("--dir", type=pathlib.Path, default=pathlib.Path("/var/tmp"))
    parser.add_argument("--only", choices=LIBRARIES)
    parser.add_argument("--patience", type=float, default=10)
    arguments = parser.parse_args()
    for figure in [arguments.only] if arguments.only else LIBRARIES:
        for program in arguments.programs:
            with tempfile.TemporaryDirectory(prefix="topicfs-sick-", dir=arguments.dir.resolve()) as folder:
                scene = Scene(program.resolve(), pathlib.Path(folder), figure, arguments.patience)
                try:
                    scene.start()
                    print(f"{figure:6} {program}: {getattr(scene, figure)()}", flush=True)
                finally:
                    scene.stop()


if __name__ == "__main__":
    main()
