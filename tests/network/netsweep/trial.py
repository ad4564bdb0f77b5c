# SPDX-License-Identifier: Apache-2.0
"""Runs and judges one case: `trial.py CASE DIRECTORY SECONDS`. It prints the stalls, and then a line for each complaint."""
import collections
import datetime
import os
import re
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Callable

from wire import Wire

from .cases import ADVICE_TO_START, MAY_PASS_UNNAMED, Case, load_for, settings_for
from .hosts import NODES, PATIENCE, Failure, Nodes, cat, is_in_sync, require, wait_until
from .load import PARTITIONS, PLAIN, TRANSACTIONAL

# It stays below the 30 s after which replica.lag.time.max.ms and the clients' time-outs end a stall anyway.
STALL_SECONDS = min(12 + 3 * PATIENCE, 24)
HEARING_SECONDS = 5 + 2 * PATIENCE  # The cluster needs some seconds to learn that a fenced node runs.
CALM_SECONDS = 1 + PATIENCE
READ_SECONDS = 60 * PATIENCE
RETURN_SECONDS = 120  # A node that has stepped back several times waits long.
FILES = [(topic, partition) for topic in (PLAIN, TRANSACTIONAL) for partition in PARTITIONS]


def labels_in(text: str) -> list[str]:
    return [line.partition(" ")[0] for line in text.splitlines()]


class Trial:
    def __init__(self, name: str, home: Path) -> None:
        self.diary = open(home / "trial.log", "w", buffering=1)
        self.complaints: dict[str, str] = {}  # The first one of each kind.
        self.wire = Wire(len(NODES))
        data = home / "memory"
        data.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "memory", data], check=True)
        self.nodes = Nodes(self.wire, os.environ["TOPICFS"], home, data, settings_for(name))
        self.load = load_for(name, home, self.nodes.mounts, self.nodes.controller())
        require("all is ok before the fault", self.nodes.are_ok)
        self.controller = self.nodes.controller()
        self.case = Case.named(name, self.controller)
        self.advised_since: dict[int, float] = {}
        self.is_named = self.case.fault in MAY_PASS_UNNAMED
        self.health = dict.fromkeys(NODES, "ok\n")
        self.good_reads: dict[tuple[int, str, int], float] = {}  # When the last read of each file began, if it has worked.
        self.recovered = threading.Event()
        self.begin = self.healed = time.monotonic()

    def note(self, text: str) -> None:
        print(datetime.datetime.now(datetime.timezone.utc).strftime("%H:%M:%S.%f")[:-3], text, file=self.diary)

    def complain(self, kind: str, detail: str = "") -> None:
        self.note(f"complaint: {kind}: {detail}")
        self.complaints.setdefault(kind, f"{detail} (at {time.monotonic() - self.begin:.1f} s)".lstrip())

    def read_health(self, node: int) -> None:
        read = self.nodes.health(node)
        if read.returncode != 0 or not read.stdout:
            self.complain(f".health of node {node} is not readable", f"status {read.returncode} {read.stderr.strip()}")
        elif read.stdout != self.health[node]:
            self.health[node] = read.stdout
            lines = [line for line in read.stdout.splitlines() if not line.startswith("under-replicated: __")]
            self.note("\n    ".join([f".health of node {node}:", *lines]))
        self.is_named |= any(map(self.case.is_named_by, read.stdout.splitlines()))
        advice = next(filter(ADVICE_TO_START.search, read.stdout.splitlines()), None)
        now = time.monotonic()
        if advice is None or now < self.begin + self.case.unheard_seconds(STALL_SECONDS):
            self.advised_since.pop(node, None)
        elif now - self.advised_since.setdefault(node, now) > HEARING_SECONDS:
            self.complain(f".health of node {node} advises starting a node", advice)

    def read_records(self, node: int) -> None:
        for topic, partition in FILES:
            begin = time.monotonic()
            owed = self.load.acknowledged(topic, partition)
            if topic == TRANSACTIONAL:
                owed = owed[:-1]  # A commit is acknowledged before its markers are written.
            read = cat(self.nodes.mounts[node] / topic / str(partition), READ_SECONDS)
            if read.returncode == 124:
                self.complain(f"cat on node {node} hangs", f"{topic}/{partition}")
            elif read.returncode != 0:
                self.note(f"node {node}: {read.stderr.strip()}")
            elif missing := set(owed).difference(labels_in(read.stdout)):
                self.complain(f"cat on node {node} is short, with status 0",
                              f"{topic}/{partition} lacks {len(missing)} of {len(owed)}, such as {min(missing)}")
            self.good_reads[node, topic, partition] = begin if read.returncode == 0 else 0
            if (seconds := time.monotonic() - begin) > CALM_SECONDS:
                self.note(f"node {node}: cat of {topic}/{partition} took {seconds:.1f} s")

    def watch(self, look: Callable[[int], None], node: int, pause: float) -> threading.Thread:
        def repeat() -> None:
            try:
                while not self.recovered.wait(pause):
                    look(node)
            except Exception as error:
                self.complain("the sweep itself fails", repr(error))
        thread = threading.Thread(target=repeat, daemon=True)
        thread.start()
        return thread

    def unsettled(self) -> list[str]:
        now = time.monotonic()
        unread = {node: sum(self.good_reads.get((node, *file), 0) < self.begin for file in FILES) for node in NODES}
        return ([f"{writer.name} does not write" for writer in self.case.sound_writers(self.load, self.begin, now)
                 if not writer.is_done_since(now - CALM_SECONDS)] +
                [f"cat does not work on node {node}" for node in self.case.sound_nodes(lambda node: (unread[node],)) if unread[node]] +
                ([] if self.is_named else ["no .health names the cause"]))

    def suffer(self, seconds: float) -> None:
        self.note(f"{self.case}; the controller is node {self.controller}")
        self.begin = time.monotonic()
        self.wire.apply(self.case.fault, self.case.node, self.case.others)
        least = seconds or self.case.least_seconds()
        if not wait_until(least + STALL_SECONDS, lambda: not self.unsettled() and time.monotonic() > self.begin + least):
            for what in self.unsettled():
                self.complain(f"to the end of the fault, {what}")
        self.wire.heal()
        self.healed = time.monotonic()
        self.note("healed")

    def judge_stalls(self) -> None:
        """The node's return after the fault counts too."""
        end = time.monotonic()
        sound = self.case.sound_writers(self.load, self.begin, self.healed)
        for writer in sound:
            if (stall := writer.stall(self.begin, end)) > STALL_SECONDS:
                self.complaints[f"{writer.name} stalls"] = f"{stall:.1f} s, and {STALL_SECONDS} s are allowed"
            if writer.refused:
                self.complaints[f"{writer.name} gets errors"] = f"{len(writer.refused)}, first {' '.join(writer.refused[0])}"
        stalls = [f"{client.name} {client.stall(self.begin, end):.1f}" for client in self.load.clients]
        print(", ".join(stall if client in sound else f"({stall})" for client, stall in zip(self.load.clients, stalls)) +
              f"; node {self.case.node} and {self.case.others}, controller {self.controller}; "
              f"fault {self.healed - self.begin:.0f} s, return {end - self.healed:.0f} s")

    def judge_records(self) -> None:
        for writer in self.load.writers:
            writer.end()
        aborted = {words[1] for writer in self.load.writers for words in writer.refused if words[0] == "aborted"}
        owed = {file: set(self.load.acknowledged(*file)) for file in FILES}
        if not wait_until(60 * PATIENCE, lambda: all(owed[file] <= set(self.load.group.labels(file[1])) for file in FILES)):
            self.complain("the group does not get every acknowledged record")
        for topic, partition in FILES:
            reads = [cat(mount / topic / str(partition), READ_SECONDS) for mount in self.nodes.mounts.values()]
            counts = collections.Counter(labels_in(reads[0].stdout))
            for kind, found in (("cat fails after the return", [read.stderr for read in reads if read.returncode != 0]),
                                ("the nodes differ", [str(read.args[-1]) for read in reads if read.stdout != reads[0].stdout]),
                                ("records are lost", sorted(owed[topic, partition] - set(counts))),
                                ("records are doubled", [label for label, count in counts.items() if count > 1]),
                                ("aborted records are shown", sorted(aborted & set(counts)))):
                if found:
                    self.complain(kind, f"{topic}/{partition}: {len(found)}, such as {found[0]}")

    def judge_reports(self) -> None:
        """The false alarms of harness.sh. Only stepping back for the network has a cause here."""
        alarm = re.compile(r"event=(\w+_damaged|journal_gap|replicas_differ|disk_call_in_monitor|node_steps_back(?!.*cause=network))\b")
        for node in NODES:
            for line in filter(alarm.search, self.nodes.reports(node)):
                self.complain(f"node {node} gives a false alarm", line)

    def run(self, seconds: float) -> None:
        watchers = [self.watch(look, node, pause) for node in NODES for look, pause in ((self.read_health, 1), (self.read_records, 2))]
        self.suffer(seconds)
        try:
            require("all is ok after the fault, with full ISRs",
                    lambda: set(self.health.values()) == {"ok\n"} and self.nodes.are_ok() and is_in_sync(), RETURN_SECONDS)
            self.load.require_progress()
        finally:
            self.judge_stalls()
        self.recovered.set()
        for watcher in watchers:
            watcher.join()
        self.judge_records()
        self.judge_reports()


def main() -> int:
    try:
        trial = Trial(sys.argv[1], Path(sys.argv[2]))
    except Failure as failure:
        sys.exit(f"before the fault: {failure}")
    try:
        trial.run(float(sys.argv[3]))
    except Failure as failure:
        trial.complain(str(failure))
    for kind, detail in list(trial.complaints.items()):
        print(f"{kind}: {detail}")
    return 1 if trial.complaints else 0


sys.exit(main())
