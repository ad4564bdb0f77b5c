# SPDX-License-Identifier: Apache-2.0
"""All samples write and read at once while the node is killed or replaced, again and again."""

import ctypes
import os
import random
import signal
import time
from collections import Counter
from contextlib import suppress
from multiprocessing.connection import Connection
from multiprocessing.sharedctypes import RawValue

from .callers import Caller, Script, make_places
from .node import Node
from .recipes import all_samples
from .results import POLL_SECONDS, check, require, wait_for
from .samples import Reader, Sample, Writer, contents, items_in


def untruth(node: Node, writer: Writer, place: str, done: list[int]) -> list[str]:
    try:
        expected, found = writer.truth(node, place, done)
    except (OSError, ValueError) as error:
        return [f"{place}: {error}"]
    if expected == found:
        return []
    if isinstance(expected, list) and isinstance(found, list):
        missing, surplus = Counter(expected) - Counter(found), Counter(found) - Counter(expected)
        return [f"{place}: missing {list(missing)}, too many {list(surplus)}, found ... {found[-8:]}"]
    return [f"{place}: expected {expected!r}, found {found!r}"]


def wait_as_tail_does(file: int) -> None:
    """The test that reads on has the deadline."""
    time.sleep(10 * POLL_SECONDS)
    os.fstat(file)


class Stream:
    """A writer that writes one item after the other while `running` is set."""

    def __init__(self, node: Node, kind: str, writer: Writer, place: str, running: ctypes.c_bool) -> None:
        self.node, self.writer, self.place, self.running = node, writer, place, running
        self.name = f"{kind}: {writer}"
        self.done: list[int] = []
        self.problems: list[str] = []
        self.is_idle = True
        self.first = 0  # In `done`: the first item of this round.
        self.failures: list[str] = []  # Of this round.
        self.may_fail = 0  # Items: one for each restart, though it may be one of the next round.
        self.caller = Caller(node.caller, self.write)

    def write(self, link: Connection) -> None:
        script, number = Script(self.node, self.writer, self.place), 0
        script.run(self.writer.opening)
        while link.recv():
            for _ in range(self.writer.items_per_restart):
                number += 1
                try:
                    script.run(self.writer.steps, number)
                    link.send(number)
                except OSError as error:
                    link.send(f"{self.place}: item {number}: {error.strerror}")
                    with suppress(OSError):
                        script.run(self.writer.after_failure if self.writer.opening else ("close",))
                if not self.running.value:
                    break
            link.send(None)

    def begin_round(self) -> None:
        self.first, self.failures = len(self.done), []
        if not self.problems:
            self.is_idle = False
            self.caller.link.send(True)

    def is_busy(self, items: float = float("inf")) -> bool:
        for message in self.caller.messages():
            if message is None:
                self.is_idle = True
            elif isinstance(message, int):
                self.done.append(message)
            else:
                self.failures.append(message)
        if self.caller.reap() and not self.problems:
            self.problems.append("the writer has ended")
        return not self.problems and not self.is_idle and len(self.done) + len(self.failures) - self.first < items

    def untruth(self, may_lose: bool) -> list[str]:
        if self.problems:
            return []
        problems = untruth(self.node, self.writer, self.place, self.done)
        # The next item may have begun while the lost one was being stored, and it ends after the restart.
        for lost in self.done[self.first:][-2:] if problems and may_lose else []:
            rest = [number for number in self.done if number != lost]
            if not untruth(self.node, self.writer, self.place, rest):
                self.done = rest
                return []
        return problems

    def judge(self, ending: signal.Signals | None) -> None:
        when = f"after {ending.name}" if ending else "at the end"
        self.may_fail += bool(self.writer.may_fail and ending) - len(self.failures)
        if self.may_fail < 0:
            self.problems += [f"{when}: {failure}" for failure in self.failures[:3]]
        may_lose = bool(self.writer.may_be_lost_unseen and self.node.way == "container")
        left = wait_for(5, lambda: self.untruth(may_lose))
        self.problems += [f"{when}: {problem}" for problem in left + (self.failures if left else [])]


class Follower:
    """A reader that reads all the time, in pieces that end within records."""

    def __init__(self, node: Node, kind: str, reader: Reader, place: str, read_size: int) -> None:
        self.node, self.reader, self.place, self.read_size = node, reader, place, read_size
        self.name = f"{kind}: {reader}"
        self.got = b""
        self.problems: list[str] = []
        self.is_open = self.is_done = False
        self.caller = Caller(node.caller, self.follow if reader.feed else self.hold)

    def follow(self, link: Connection) -> None:
        script = Script(self.node, self.reader, self.place)
        script.run(self.reader.opening)
        script.read_size = self.read_size
        link.send(True)
        while True:
            script.got = b""
            try:
                script.run(self.reader.steps)
            except OSError as error:
                link.send(error.strerror)
                return
            if script.got:
                link.send(script.got)
            else:
                wait_as_tail_does(script.file)

    def hold(self, link: Connection) -> None:
        script = Script(self.node, self.reader, self.place)
        script.run(self.reader.opening)
        whole = os.pread(script.file, 1 << 20, 0)
        begun = os.read(script.file, 1)
        link.send(True)
        link.recv()
        if begun + os.read(script.file, 1 << 20) != whole:
            link.send("the text has changed")
        link.send(False)

    def listen(self) -> None:
        for message in self.caller.messages():
            if isinstance(message, bytes):
                self.got += message
            elif isinstance(message, str):
                self.problems.append(message)
            else:
                self.is_open, self.is_done = True, not message

    def lacks(self, fed: list[int], restarts: int) -> list[str]:
        self.listen()
        if self.reader.feed is None:
            return [] if self.is_done else ["it reads no more"]
        found = items_in(self.got)
        if self.reader.path == ".errors":  # A request that the kernel repeats fails twice.
            found = list(dict.fromkeys(found))
        if self.reader.any_order:
            found.sort()
        missing = sorted(set(fed) - set(found))
        if self.reader.may_miss and len(missing) <= restarts and fed[-1] not in missing:
            fed = [number for number in fed if number not in missing]
        if found != fed:
            repeated = [number for number, count in Counter(found).items() if count > 1]
            return [f"{self.place}: of {len(fed)} items it missed {missing[:8]} and repeated {repeated[:8]}"]
        return []

    def differs(self) -> list[str]:
        self.listen()
        if not self.reader.same_as or self.reader.path == ".errors" and self.node.has_rules and self.node.caller:
            return []  # That user's .errors is another file than the owner's.
        whole = contents(self.node, self.reader.same_as, self.place)
        at = max(0, len(os.path.commonprefix([self.got, whole])) - 20)
        return [] if self.got == whole else [f"it read {self.got[at:at + 60]!r} for {whole[at:at + 60]!r}"]


def run_round(node: Node, streams: list[Stream], followers: list[Follower], running: ctypes.c_bool,
              ending: signal.Signals | None, items: int) -> None:
    def busy(items: float) -> list[Stream]:
        for follower in followers:
            follower.listen()
        return [stream for stream in streams if stream.is_busy(items)]

    def give_up_on_those_behind(items: float) -> None:
        wait_for(30, lambda: [stream.name for stream in busy(items)])
        for stream in busy(items):
            stream.problems.append(f"{stream.place}: it hangs after {len(stream.done)} items")

    running.value = ending is not None
    for stream in streams:
        stream.begin_round()
    if ending is not None:
        if node.way == "far":  # All requests queue on a few connections, so an item that needs many takes long.
            require("most writers write", lambda: ["they do not"] * (len(busy(items)) > len(streams) // 3))
        else:
            give_up_on_those_behind(items)
        node.end(ending)
        running.value = False  # The item under way is the last, so that no later value hides its result.
        node.start()
    give_up_on_those_behind(float("inf"))
    for stream in streams:
        stream.judge(ending)


def test_restarts(node: Node, rng: random.Random, endings: list[signal.Signals], leader: int) -> None:
    running = RawValue(ctypes.c_bool, False)
    samples = all_samples(node)
    writers = [(kind, sample) for kind, sample in samples if isinstance(sample, Writer)]
    readers = [(kind, sample) for kind, sample in samples if isinstance(sample, Reader)]
    feeds = list(dict.fromkeys(reader.feed for _, reader in readers if reader.feed))
    writers += [("feed", feed) for feed in feeds]
    places = make_places(node, [writer for _, writer in writers], leader)
    streams = [Stream(node, kind, writer, place, running) for (kind, writer), place in zip(writers, places)]
    feeders = dict(zip(feeds, streams[len(streams) - len(feeds):]))
    texts: list[Sample] = [reader for _, reader in readers if reader.feed is None]
    text_places = iter(make_places(node, texts, leader))
    followers = []
    for kind, reader in readers:
        place = feeders[reader.feed].place if reader.feed else next(text_places)
        if reader.feed:
            Script(node, reader, place).run(reader.prepare)
        followers.append(Follower(node, kind, reader, place, rng.choice([5, 61, 4096])))

    def unopened() -> list[str]:
        for follower in followers:
            follower.listen()
        return [follower.name for follower in followers if not follower.is_open]

    require("the readers open their files", unopened)
    for ending in [*endings, None]:
        run_round(node, streams, followers, running, ending, rng.randint(1, 3))
    node.sources_tried |= {node.source_of(stream.place) for stream in feeders.values() if stream.writer.path}

    for stream in streams:
        check(f"restarts: each write is applied once: {stream.name}", stream.problems)
    for follower in followers:
        if follower.reader.feed is None:
            follower.caller.link.send(True)
    for follower in followers:
        fed = feeders[follower.reader.feed].done if follower.reader.feed else []
        left = wait_for(10, lambda: follower.lacks(fed, len(endings)) or follower.differs())
        check(f"restarts: nothing is missed or repeated: {follower.name}", follower.problems + left)
    callers = [stream.caller for stream in streams] + [follower.caller for follower in followers]
    for caller in callers:
        caller.signal(signal.SIGKILL)
    require("the callers end", lambda: [str(caller.pid) for caller in callers if not caller.reap()])


def test_orderly_stop(node: Node) -> None:
    """No release follows SIGTERM, so the node itself stores what the open files still hold."""
    samples = [(kind, sample) for kind, sample in all_samples(node)
               if isinstance(sample, Writer) and sample.before_stop]
    places = make_places(node, [writer for _, writer in samples])
    scripts = [Script(node, writer, place) for (_, writer), place in zip(samples, places)]
    for (_, writer), script in zip(samples, scripts):
        script.run(writer.before_stop, 1)
    node.end(signal.SIGTERM)
    for script in scripts:
        with suppress(OSError):
            script.run(("close",))
    node.start()
    for (kind, writer), place in zip(samples, places):
        check(f"an orderly stop stores what is left: {kind}: {writer}", untruth(node, writer, place, [1]))
