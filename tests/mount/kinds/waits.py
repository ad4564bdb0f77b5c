# SPDX-License-Identifier: Apache-2.0
"""Each call of each kind is made to wait, for the next program or for a stopped leader.

Meanwhile harmless signals change nothing, SIGKILL ends the caller, and other open files go on."""

import errno
import os
import random
import signal
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from multiprocessing.connection import Connection

from .callers import HARMLESS_SIGNALS, Caller, Script, make_places
from .far import FarMount
from .node import FAR, NEAR, Node
from .recipes import all_samples
from .restarts import untruth
from .results import check, require, wait_for
from .samples import Reader, Sample, Steps, Writer

SAMPLES_PER_CALL = int(os.environ.get("SAMPLES_PER_CALL", "2"))


class Waiter:
    """A caller that runs the steps before `at`, and the others when it is told to."""

    def __init__(self, node: Node, kind: str, sample: Sample, place: str, steps: Steps, at: int) -> None:
        self.node, self.sample, self.place, self.steps, self.at = node, sample, place, steps, at
        self.name = f"{kind}: {sample} at {steps[at].split()[0]}"
        self.heard: list[object] = []
        self.caller = Caller(node.caller, self.call)

    def call(self, link: Connection) -> None:
        script = Script(self.node, self.sample, self.place)
        try:
            script.run(self.steps[:self.at], 1)
            link.send("ready")
            link.recv()
            link.send("calling")
            script.run(self.steps[self.at:], 1)
            link.send(None)
        except OSError as error:
            link.send(error)
        link.recv()  # The file stays open.

    def has_said(self, count: int) -> bool:
        self.heard += self.caller.messages()
        return len(self.heard) >= count or self.error() is not None

    def error(self) -> OSError | None:
        return next((message for message in self.heard if isinstance(message, OSError)), None)

    def is_done(self) -> bool:
        return self.has_said(3)

    def feed(self) -> None:
        if isinstance(self.sample, Reader) and self.sample.feed and not self.is_done():
            feed = self.sample.feed
            Script(self.node, feed, self.place).run(feed.opening + feed.steps + ("close",) * len(feed.opening), 1)

    def problems(self) -> list[str]:
        if not self.is_done():
            return ["it still waits"]
        error = self.error()
        if error is None:
            return untruth(self.node, self.sample, self.place, [1]) if isinstance(self.sample, Writer) else []
        return [str(error.strerror)]

    def is_excused(self, restarted: bool) -> bool:
        error = self.error()
        if error is None:
            return False
        if error.errno in (errno.EINTR, errno.ETIMEDOUT) and self.node.way == "container":
            return True  # See UNSEEN_SIGNAL.
        if error.errno == errno.EINTR:
            return bool(self.sample.ends_at_signal) and (error.strerror or "").startswith(("read", "line", "claim"))
        return restarted and isinstance(self.sample, Writer) and bool(self.sample.may_fail) and not untruth(
            self.node, self.sample, self.place, [])


def choose_calls(node: Node, rng: random.Random, with_names: bool) -> list[tuple[str, Sample, int]]:
    """For each call of each kind, some samples and the step in which they make it."""
    found: dict[tuple[str, str], list[tuple[str, Sample, int]]] = defaultdict(list)
    for kind, sample in all_samples(node):
        for at, step in enumerate(sample.opening + sample.steps):
            if sample.path or with_names:
                found[kind, step.split()[0]].append((kind, sample, at))
    return [call for calls in found.values() for call in rng.sample(calls, min(len(calls), SAMPLES_PER_CALL))]


def prepare_waiters(node: Node, calls: list[tuple[str, Sample, int]], leader: int) -> list[Waiter]:
    places = make_places(node, [sample for _, sample, _ in calls], leader)
    waiters = [Waiter(node, kind, sample, place, sample.opening + sample.steps, at)
               for (kind, sample, at), place in zip(calls, places)]

    def unready() -> list[str]:
        for waiter in waiters:
            if not waiter.has_said(1) and "poll" in waiter.steps[:waiter.at]:
                waiter.feed()
        return [waiter.name for waiter in waiters if not waiter.has_said(1)]

    require("the callers get ready", unready)
    return waiters


def let_call(waiters: list[Waiter]) -> None:
    for waiter in waiters:
        waiter.caller.link.send(True)
    require("the callers call", lambda: [waiter.name for waiter in waiters
                                         if not (waiter.has_said(2) and waiter.caller.is_asleep())])


def send_harmless_signals(waiters: list[Waiter]) -> None:
    for waiter in waiters:
        for number in HARMLESS_SIGNALS:
            waiter.caller.signal(number)


def kill(waiters: list[Waiter]) -> list[str]:
    for waiter in waiters:
        waiter.caller.signal(signal.SIGKILL)
    return wait_for(10, lambda: [waiter.name for waiter in waiters if not waiter.caller.reap()])


def check_results(words: str, waiters: list[Waiter], restarted: bool) -> None:
    def problems() -> list[str]:
        for waiter in pending:
            waiter.feed()
        found = {waiter: [] if waiter.is_done() and waiter.is_excused(restarted) else waiter.problems()
                 for waiter in pending}
        pending[:] = [waiter for waiter in pending if found[waiter]]
        return [f"{waiter.name}: {problem}" for waiter in pending for problem in found[waiter]]

    pending = list(waiters)
    check(f"{words} ({len(waiters)} calls)", wait_for(20, problems))
    require("the callers end", lambda: kill(waiters))


def test_waits_for_program(node: Node, rng: random.Random) -> None:
    waiters = prepare_waiters(node, choose_calls(node, rng, with_names=True), NEAR)
    victims = prepare_waiters(node, choose_calls(node, rng, with_names=False), NEAR)
    halves = prepare_waiters(node, [(kind, sample, 2) for kind, sample in all_samples(node)
                                    if sample.writes_in_two_pieces() and node.way != "container"], NEAR)
    victims += halves
    node.end(rng.choice([signal.SIGKILL, signal.SIGUSR2]))
    # The victims go first: the kernel would queue them behind a caller that uses the same directory.
    let_call(victims)
    send_harmless_signals(victims)
    check(f"SIGKILL ends a caller that waits for the next program ({len(victims)} calls)", kill(victims))
    let_call(waiters)
    send_harmless_signals(waiters)
    node.start()
    check_results("harmless signals change nothing for a caller that waits for the next program", waiters, True)
    require("the killed callers end", lambda: kill(victims))
    check("a writer that was killed between two pieces has stored nothing", [
        problem for half in halves if isinstance(half.sample, Writer)
        for problem in untruth(node, half.sample, half.place, [])])


@contextmanager
def leader_stopped(node: Node) -> Iterator[None]:
    assert node.far is not None
    node.far.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, node.far.pid, os.WSTOPPED)
    try:
        yield
    finally:
        node.far.send_signal(signal.SIGCONT)


def test_waits_for_leader(node: Node, rng: random.Random) -> None:
    samples = [(kind, sample) for kind, sample in all_samples(node) if sample.path]
    calls = choose_calls(node, rng, with_names=False)
    # Every writer that has a second open file takes part, with its file open.
    calls += [(kind, sample, 1) for kind, sample in samples if isinstance(sample, Writer) and sample.piece]
    waiters = prepare_waiters(node, calls, FAR)
    victims = prepare_waiters(node, choose_calls(node, rng, with_names=False), FAR)
    others = prepare_waiters(node, [(kind, sample, 0) for kind, sample in samples], NEAR)
    seconds = [Waiter(node, "a second open file", waiter.sample, waiter.place, ("open append", waiter.sample.piece), 1)
               for waiter in waiters if isinstance(waiter.sample, Writer) and waiter.sample.piece and waiter.at == 1]
    require("second files are opened", lambda: [second.name for second in seconds if not second.has_said(1)])

    with leader_stopped(node):
        let_call(waiters + victims)
        send_harmless_signals(waiters + victims if node.way != "container" else [])
        let_call(others + seconds)
        check_results("files with a running leader do not wait for those with a stopped one", others, False)
        # No signal would end a wait for the inode's lock.
        check(f"a second open file does not wait for the first ({len(seconds)} files)", kill(seconds))
        check("the writers did wait", [
            waiter.name for waiter in waiters if isinstance(waiter.sample, Writer) and waiter.sample.needs_leader
            and waiter.at <= 1 and waiter.is_done() and waiter.error() is None
            and not (waiter.sample.may_be_lost_unseen and node.way == "container")])
        send_harmless_signals(waiters)
        check(f"SIGKILL ends a caller that waits for a leader ({len(victims)} calls)", kill(victims))
    check_results("harmless signals change nothing for a caller that waits for a leader", waiters, False)
    require("the killed callers end", lambda: kill(victims + seconds))


def test_waits_for_link(node: FarMount, rng: random.Random) -> None:
    waiters = prepare_waiters(node, choose_calls(node, rng, with_names=False), NEAR)
    victims = prepare_waiters(node, choose_calls(node, rng, with_names=False), NEAR)
    halves = prepare_waiters(node, [(kind, sample, 2) for kind, sample in all_samples(node)
                                    if sample.writes_in_two_pieces()], NEAR)
    node.order("far_cut")
    let_call(victims)  # They go first, as above.
    send_harmless_signals(victims)
    check(f"SIGKILL ends a caller that waits for the link ({len(victims)} calls)", kill(victims + halves))
    let_call(waiters)
    send_harmless_signals(waiters)
    node.order("far_join")
    check_results("harmless signals change nothing for a caller that waits for the link", waiters, False)
    check("a writer that was killed between two pieces has stored nothing", [
        problem for half in halves if isinstance(half.sample, Writer)
        for problem in untruth(node, half.sample, half.place, [])])
