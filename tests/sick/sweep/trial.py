# SPDX-License-Identifier: Apache-2.0
"""Runs the cases of one plan on a copy of its image. README.md describes the stages."""
import contextlib
import copy
import itertools
import os
import random
import re
import shutil
import signal
import tempfile
from concurrent import futures
from pathlib import Path
from typing import Callable

from .admitted import LOST_TAIL, NEW_NODE, OLDER_NODE, admits, batches_in, lost_tail
from .cases import NO_FAULT, NODE, Case, Plan, older_files
from .client import Client, Failed, FailedRead, Wrong
from .faults import CALLS, OF_DATA, OF_LIST, OTHER_NODE, Disk, nature_of, passes
from .kinds import targets_in
from .nodes import PATIENCE, TEST_DIR, copy_tree, enter_own_network, wait_until
from .outcomes import Outcome, Result
from .subject import Questions, Subject

# How long a sick node is offered the lead before the questions begin, and how long a single node's errors are tried again.
CHANCE_SECONDS = 3
HANG_SECONDS = 30
STEP = re.compile(r"an empty (one|log.dirs)|set topicfs.journal.lost=|run the node as the owner|check the disk|restore |see FILES", re.I)


class Trial:
    def __init__(self, plan: Plan, seconds: int) -> None:
        self.image, self.cases, self.seconds = plan.image, plan.cases, seconds
        self.first = plan.cases[0]
        self.is_live = self.first.moment in ("running", "serving")
        # tmpfs is cheaper, but there no page can leave the cache, and the node syncs in another way.
        needs_ext4 = self.is_live and self.first.family != NODE or nature_of(self.first.fault) == "sync"
        self.cluster = self.image.cluster_at(Path(tempfile.mkdtemp(prefix="trial-", dir=TEST_DIR / "memory")))
        if needs_ext4:
            self.cluster.sick.data = TEST_DIR / "disk" / self.cluster.home.name
        self.sick, self.sound = self.cluster.sick, self.cluster.sound
        self.disk = Disk(self.sick, self.cluster.home)
        self.client = Client(self.cluster)
        self.stage = ""
        self.is_failing = False
        self.files: dict[Case, Path] = {}
        self.spared: dict[Subject, list[bytes]] = {}  # The batches after the fault, where a lost tail is admitted.
        # None stands for the node as a whole.
        self.seen: dict[Subject | None, tuple[Outcome, str]] = {}
        free = copy.deepcopy(self.image.subjects)
        self.subject_of: dict[Case, Subject] = {}
        for case in (case for case in self.cases if not case.is_of_node):
            self.subject_of[case] = next(subject for subject in reversed(free) if subject.family == case.family)
            free.remove(self.subject_of[case])
        self.bystanders = [subject for subject in free if subject.family != "views" and (self.first.is_of_node or subject.slot == 0)]
        self.subjects = [*self.subject_of.values(), *self.bystanders]

    def outcome_of(self, subject: Subject | None) -> Outcome:
        return self.seen.get(subject, (Outcome.RIGHT, ""))[0]

    def note(self, subject: Subject | None, outcome: Outcome, detail: str) -> None:
        if outcome.rank > self.outcome_of(subject).rank:
            place = "" if subject is None else f"{subject.directory(Path())}, "
            self.seen[subject] = outcome, f"{place}{self.stage}: {detail}".replace(str(self.sick.data), "DATA")

    def seconds_for(self, subject: Subject) -> float:
        """No time is spent on waiting for a subject that has failed already."""
        if self.outcome_of(subject).rank >= Outcome.ERROR.rank:
            return 0.5 / PATIENCE
        is_repaired = any(case.backup_repairs and self.subject_of[case] is subject for case in self.files)
        return self.seconds if self.sound or is_repaired or not self.files else CHANCE_SECONDS / PATIENCE

    def attempt(self, subject: Subject, what: str, action: Callable[[], object], if_wrong: Outcome = Outcome.WRONG,
                if_failed: Outcome = Outcome.ERROR) -> bool:
        """Repeats the action after errors, as a client does. One wrong answer is final."""
        errors: list[Exception] = []

        def is_done() -> bool:
            try:
                action()
            except Failed as error:
                errors.append(error)
                return False
            return True

        try:
            is_right = wait_until(0 if if_failed is Outcome.RIGHT_LATER else self.seconds_for(subject), is_done)
        except Wrong as error:
            self.note(subject, if_wrong, f"{what}: {error}")
            return False
        if not is_right:
            self.note(subject, if_failed, f"{what}: {errors[-1]}")
        elif failed := next((error for error in errors if isinstance(error, FailedRead)), None):
            self.note(subject, Outcome.RIGHT_LATER, f"{what}: {failed}")
        return is_right

    def ask(self, subject: Subject, where: str, questions: Questions, if_wrong: Outcome = Outcome.WRONG,
            if_failed: Outcome = Outcome.ERROR) -> bool:
        return all([self.attempt(subject, f"{name} {where}", lambda: subject.compare(name, question()), if_wrong, if_failed)
                    for name, question in questions.items()])

    def for_all(self, stage: str, action: Callable[[Subject], object]) -> None:
        self.stage = stage
        with futures.ThreadPoolExecutor(len(self.subjects) + 1) as pool:
            jobs = {pool.submit(action, subject): subject for subject in self.subjects}
            hanging = futures.wait(jobs, (HANG_SECONDS + self.seconds) * len(self.cluster.nodes) * PATIENCE).not_done
            if hanging:
                self.note(None, Outcome.ENDED, f"a call hangs for {[jobs[job].place for job in hanging]}")
                self.cluster.kill()
        for job in jobs:
            job.result()

    def compare(self, subject: Subject) -> None:
        def ask_mount() -> None:
            if self.sick.runs():
                may_fail = self.sound and self.is_failing
                self.ask(subject, "on mount 1", subject.by_mount(self.sick), if_failed=Outcome.RIGHT_LATER if may_fail else Outcome.ERROR)

        # The first reader may make the node find the damage for the second one. So either comes first in some cases.
        case = next((case for case in self.cases if self.subject_of.get(case) is subject), self.first)
        is_mount_first = draw_for(case).random() < 0.5
        wait_until(CHANCE_SECONDS / PATIENCE, lambda: self.client.offer_lead(subject.place) or not self.sick.runs())
        if is_mount_first:
            ask_mount()
        self.ask(subject, "by protocol", subject.by_protocol(self.client))
        if not is_mount_first:
            ask_mount()

    def await_lead(self, subject: Subject) -> None:
        if self.sound:
            self.attempt(subject, "the replicas", lambda: self.check_lead(subject), if_failed=Outcome.NOT_REPAIRED)

    def check_lead(self, subject: Subject) -> None:
        if not self.client.offer_lead(subject.place) and self.sick.runs():
            state = self.client.state_of(subject.place)
            raise Failed(f"node {state['LeaderId']} leads, and {state['IsrNodes']} are in sync")

    def check_files(self, subject: Subject) -> None:
        self.check_lead(subject)
        sick, *sound = (subject.stored(node) for node in self.cluster.nodes)
        for other in sound:
            for own, theirs in itertools.zip_longest(sick, other):
                if own != theirs:
                    raise Failed(f"node 1 stores {own!r:.130}, and another {theirs!r:.130}")

    def prepare(self, subject: Subject) -> None:
        self.await_lead(subject)
        self.attempt(subject, "a write", lambda: subject.write(self.client))
        if self.first.moment == "serving":
            self.compare(subject)

    def use(self, subject: Subject) -> None:
        self.compare(subject)
        self.attempt(subject, "a write", lambda: subject.stir(self.client))

    def use_repaired(self, subject: Subject) -> None:
        self.await_lead(subject)
        self.compare(subject)
        self.attempt(subject, "a write", lambda: subject.write(self.client))

    def conclude(self, subject: Subject) -> None:
        self.use_repaired(subject)
        if self.outcome_of(subject).rank < Outcome.ERROR.rank:
            self.ask(subject, "by librdkafka", subject.by_consumer(self.client))
        if self.sound and self.sick.runs():
            self.attempt(subject, "the replicas", lambda: self.check_files(subject), if_failed=Outcome.NOT_REPAIRED)

    def ask_sound_nodes(self, subject: Subject) -> None:
        self.attempt(subject, "a write", lambda: subject.write(self.client), Outcome.SPREAD)
        self.ask(subject, "by protocol", subject.by_protocol(self.client), Outcome.SPREAD)
        for node in self.sound if subject.family != "views" else []:  # Each node cuts its own Parquet files.
            self.ask(subject, f"on mount {node.number}", subject.by_mount(node), Outcome.SPREAD)

    def inject_second(self, case: Case) -> None:
        subject = self.subject_of[case]
        if case.second in OF_LIST:
            file = subject.directory(self.sick.data) / "topicfs.segments"
            self.disk.spoil(file, OF_LIST[case.second], older_files(self.image, self.sick.data, file), draw_for(case))
        elif case.second == OTHER_NODE:
            target = "last.log" if case.target == "first.log" else "first.log"
            self.disk.spoil(targets_in(self.sound[0].data, subject)[target], case.fault, [], draw_for(case))
        else:
            for file in [file for pattern in OF_DATA[case.second] for file in self.sick.data.glob(pattern)]:
                self.disk.spoil(file, "missing", [], draw_for(case))

    def admit_losses(self) -> None:
        """After a single node's start. See admitted.py."""
        for subject, spared in self.spared.items():
            if lost := lost_tail(subject, self.image.data("killed"), spared, self.client):
                subject.lose_tail(lost)
                self.note(subject, Outcome.ADMITTED, f"the records from offset {lost[0].offset} on look like a torn write")
        if admits(OLDER_NODE, self.first):
            self.subjects = copy.deepcopy(self.image.older_subjects)
            self.note(None, Outcome.ADMITTED, "the node is as it was when the copy was made")
        elif admits(NEW_NODE, self.first) and not self.client.insist(self.sick.number, "metadata", 12, {"Topics": None})["Topics"]:
            self.subjects = []
            self.note(None, Outcome.ADMITTED, "the node is a new one, without any topic")

    def inject(self) -> None:
        for case in (case for case in self.cases if case.fault != NO_FAULT):
            file = targets_in(self.sick.data, self.subject_of.get(case)).get(case.target)
            with contextlib.suppress(FileNotFoundError):  # A running node has just removed it.
                if file and self.disk.spoil(file, case.fault, older_files(self.image, self.sick.data, file), draw_for(case)):
                    self.files[case] = file
            if case.second:
                self.inject_second(case)
            if admits(LOST_TAIL, case) and not case.is_of_node:
                self.spared[self.subject_of[case]] = batches_in(self.subject_of[case].directory(self.sick.data))
        self.is_failing = passes(self.first.fault) or self.first.is_of_node and self.first.moment == "running"

    def note_end(self) -> None:
        """Judges a sick node that has ended by itself, or has not come up."""
        if self.sick.process is None:
            return
        status, lines = self.sick.process.poll(), self.sick.lines()
        words = next((line for line in reversed(lines[-8:]) if "level=" not in line or "level=error" in line), "")
        refusal = Outcome.REFUSED if STEP.search(words) else Outcome.NO_STEP
        self.note(None, Outcome.ENDED if status is None or status <= 0 else refusal, f"status {status}: {words}")
        self.sick.kill()

    def start(self, stage: str) -> None:
        """A node that ends before it listens has told nobody anything. The others are then not needed."""
        self.stage = stage
        self.sick.launch()
        wait_until(self.seconds, lambda: self.sick.listens() or not self.sick.runs())
        starting = [node for node in self.sound if node.process is None and self.sick.runs()]
        for node in starting:
            node.launch()
        if not all(node.wait_for_start() for node in starting):
            self.note(None, Outcome.SPREAD, "a sound node does not start")
        # With a disk that fails, a node may also wait for it.
        seconds = CHANCE_SECONDS if self.is_failing else 2 * self.seconds
        if not self.sick.wait_for_start(seconds) and not (self.is_failing and self.sick.runs()):
            self.note_end()
        if self.sick.runs():
            self.admit_losses()

    def stop_sick_node(self, how: signal.Signals) -> None:
        was_running = self.sick.runs()
        self.sick.send(how)
        if not was_running or self.sick.wait_for_end() not in (0, 1, -how):
            self.note_end()
        self.sick.kill()

    def is_serving(self) -> bool:
        return self.client.informant.runs()

    def run(self) -> None:
        moment, nature = self.first.moment, nature_of(self.first.fault)
        own = self.image.data("killed" if moment == "killed" else "stopped")
        for source in own.parent.iterdir():
            copy_tree(source, self.sick.data if source == own else self.cluster.stored / source.name)
        if nature in (*CALLS, "unreadable"):
            self.disk.intercept_calls()
        if not self.sound:
            self.sick.options = ["-o", "timeo=2"]  # It answers many questions only with a timeout.
        if self.is_live:
            self.cluster.start()
            self.for_all("before the fault", self.prepare)
        self.inject()
        if not self.is_live:
            self.start("at the start")
        if self.is_serving():
            self.for_all("with the fault", self.use)
        if passes(self.first.fault) and self.sound and self.sick.runs():
            self.disk.heal()
            self.is_failing = False
            self.for_all("after the fault has ended", self.use_repaired)
        # A running node may have all that it needs in memory. Its next start shows what the disk has.
        if self.is_live or passes(self.first.fault):
            self.stop_sick_node(signal.SIGTERM)
            self.disk.heal()
            self.is_failing = False
            self.disk.lose_unsynced_bytes()
            self.start("at the next start")
        if self.sick.runs():
            self.for_all("in the end", self.conclude)
        self.stop_sick_node(signal.SIGKILL)
        if self.sound and self.sound[0].process is not None:
            self.for_all("without the sick node", self.ask_sound_nodes)
        for node in self.cluster.nodes if self.first.fault == NO_FAULT else self.sound:
            is_damaged = self.first.second == OTHER_NODE and node is self.sound[0]
            if node.alarms() and not is_damaged or node.process is not None and not node.runs():
                self.note(None, Outcome.SPREAD, f"sound node {node.number} says: {(node.alarms() or node.lines())[-1]}")

    def has_unknown_culprit(self) -> bool:
        """Whether something happened that belongs to no single case. A single node may fail all with its disk."""
        limit = Outcome.RIGHT_LATER if self.sound else Outcome.ERROR
        return None in self.seen or any(self.outcome_of(subject).rank > limit.rank for subject in self.bystanders)

    def results(self) -> list[Result]:
        results, unmet = [], self.disk.unmet()
        for case in self.cases:
            is_met = case.fault == NO_FAULT or case in self.files and self.files[case] not in unmet
            seen = [Result(case, *one) for subject, one in self.seen.items()
                    if len(self.cases) == 1 or subject is self.subject_of[case]]
            results.append(max(seen, key=lambda result: (not result.is_allowed(), result.outcome.rank),
                               default=Result(case, Outcome.RIGHT if is_met else Outcome.UNMET, "")))
        return results


def draw_for(case: Case) -> random.Random:
    """A case makes the same choices alone as among others."""
    return random.Random(f"{os.environ['TEST_SEED']} {case}")


def run_plan(plan: Plan, seconds: int) -> tuple[list[Result], list[Plan]]:
    """Gives the results, or else smaller plans that tell which case is to blame."""
    enter_own_network()
    trial = Trial(plan, seconds)
    try:
        try:
            trial.run()
        finally:
            trial.cluster.kill()
        if len(plan.cases) > 1 and trial.has_unknown_culprit():
            half = len(plan.cases) // 2
            return [], [Plan(plan.image, plan.cases[:half]), Plan(plan.image, plan.cases[half:])]
        return [result if result.is_allowed() else result._replace(detail=f"{result.detail} ({trial.cluster.keep_logs().name})")
                for result in trial.results()], []
    finally:
        trial.disk.heal()
        shutil.rmtree(trial.sick.data, ignore_errors=True)  # The fault may have removed it.
        shutil.rmtree(trial.cluster.home)
