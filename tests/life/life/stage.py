# SPDX-License-Identifier: Apache-2.0
"""A world with users in it. It gives them their turns, and collects their faults."""
import re
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Callable, Iterator, NamedTuple

from sweep.client import Failed, Wrong
from sweep.nodes import Node

from .consumers import CONSUMERS
from .contents import compare_replicas
from .counter import SharedCounter
from .crowd import Crowd
from .delay import Delay
from .judge import Ledger
from .own_mount import OwnMount
from .probe import Probe
from .readers import READERS, Replicas
from .rights import LIMITED, Stranger
from .schemas import Schemas
from .settings import KEEP_ALL, policy_in
from .standby import Standby
from .story import Line, Story, about
from .tables import Table
from .user import User
from .web_readers import Http, Worker
from .web_writer import Post
from .windows import Windows
from .world import NEVER_MS, SECONDS, Topic, World, require
from .writers import WRITERS, ByFile, ByTx, Writer

ALL_READERS: dict[str, type[User]] = READERS | {"windows": Windows, "delay": Delay, "schemas": Schemas, "table": Table}
ALL_READERS |= {"http": Http, "http-claim": Worker, "mount": OwnMount, "standby": Standby, "counter": SharedCounter}
WRITERS |= {"post": Post, "append-many": Crowd}
USERS = WRITERS | ALL_READERS | CONSUMERS | LIMITED


class Fault(NamedTuple):
    line: Line  # The user that met it, or the event that failed.
    words: str
    met: list[str]  # The events since that user joined.
    story: Story  # The lines so far, without those of other topics.


class Stage(World):
    def __init__(self, home: Path, first: Line) -> None:
        super().__init__(home, **first.options)
        self.told = [first]
        self.users: dict[User, Line] = {}
        self.started: set[User] = set()
        self.faults: list[Fault] = []
        self.background = ThreadPoolExecutor(1)  # It stays, because a program dies with the thread that started it.
        self.strangers_try = False
        self.probes: list[Probe] = []
        self.has_loose_cleaner = False  # A bad node may not have learnt that the cleaner is held back again.

    def create(self, topic: str, replicas: str = "1", policy: str = "delete", partitions: str = "1", size: str = "100",
               inherits: str = "no", values: str = "text") -> None:
        made = self.topics[topic] = Topic(topic, policy, int(size), Ledger(int(partitions)), inherits == "yes", values == "orders")
        assert not made.inherits or policy == policy_in(self.agreed), "a topic that inherits has the policy of the nodes"
        own = {} if made.inherits else KEEP_ALL | {"cleanup.policy": policy}
        nodes = list(map(int, replicas.split(",")))
        self.create_topic(topic, nodes, int(partitions), own | {
            "internal.segment.bytes": made.segment_bytes, "min.insync.replicas": max(len(nodes) - 1, 1),
            "min.compaction.lag.ms": NEVER_MS, "min.cleanable.dirty.ratio": 0.01})
        self.users[Replicas(self, made)] = self.told[-1]
        self.settle()

    def join(self, line: Line) -> None:
        options = dict(line.options)
        if topic := self.topics.get(options.pop("topic")):
            for user in USERS[line.verb](self, topic, **options).parts():
                self.users[user] = line
                self.ask(user, user.write)
                self.let_read(user)

    def note(self, line: Line, words: str, met: list[str]) -> None:
        self.faults.append(Fault(line, words, list(met), about(self.told, line.options.get("topic"))))

    def ask(self, user: User, action: Callable[[], None]) -> None:
        try:
            if user in self.users:
                action()
        except (Failed, Wrong) as error:
            self.note(self.users.pop(user), str(error), user.met)
            if isinstance(user, Writer):  # The ledger no longer knows what this topic has.
                self.topics = {name: topic for name, topic in self.topics.items() if topic is not user.topic}
                self.users = {other: line for other, line in self.users.items() if other.topic is not user.topic}

    def writers_first(self) -> list[User]:
        return sorted(self.users, key=lambda user: not isinstance(user, Writer))

    def let_write(self, users: list[User]) -> None:
        for user in users:
            self.ask(user, user.write)

    def let_read(self, user: User) -> None:
        if any(node.mount == user.mount and node not in self.running() for node in self.nodes):
            return
        if user not in self.started:
            self.started.add(user)
            self.ask(user, user.start)
        self.ask(user, user.read)

    def turn(self) -> None:
        self.settle()
        self.let_write(list(self.users))
        self.allow_loose_cleaner()
        for user in self.writers_first():
            self.let_read(user)
        self.let_read_on_bad_node()

    def allow_loose_cleaner(self) -> None:
        for topic in self.topics.values():
            if self.has_loose_cleaner and topic.is_compacted:
                topic.ledger.allow_compaction(self.day)

    def users_on_bad_node(self) -> list[User]:
        return [user for user in self.users if user in self.started and any(user.mount == node.mount for node in self.bad_nodes)]

    def let_read_on_bad_node(self) -> None:
        """They may wait or get an error, so they read side by side. A result must be right all the same."""
        def read(user: User) -> None:
            with suppress(Failed):
                user.read_on_bad_node()

        if self.bad_nodes and (users := self.users_on_bad_node() + [user for user in self.users if type(user) is Replicas]):
            with ThreadPoolExecutor(len(users)) as threads:
                for user, result in {user: threads.submit(read, user) for user in users}.items():
                    self.ask(user, result.result)

    def give_up_on(self, nodes: list[Node]) -> None:
        """One of them is about to be badly connected. Their writers go on at another mount, and probes take their place."""
        self.probes = [Probe(self, node) for node in nodes]
        self.settle()
        self.bad_nodes = nodes
        self.client.informant = self.running()[-1]
        for user in self.users_on_bad_node():
            if isinstance(user, ByFile):
                self.ask(user, user.stop)

    def longest_rest(self) -> int:
        """A node that steps back rests twice as long after each relapse. In seconds."""
        rests = (re.search(r"event=node_steps_back .*rest_ms=(\d+)", alarm) for node in self.nodes for alarm in node.alarms())
        return max((2 * int(rest[1]) // 1000 for rest in rests if rest), default=0)  # It may relapse just after the fault.

    def count_on_all(self) -> None:
        """The fault of the network is over."""
        users, probes = self.users_on_bad_node(), self.probes
        self.has_fault, self.bad_nodes, self.probes = False, [], []
        for probe in probes:
            probe.stop()
        self.settle(SECONDS + self.longest_rest())
        self.allow_loose_cleaner()
        self.has_loose_cleaner = False
        for probe in probes:
            probe.judge()
        if len(probes) > 1 and all(probe.has_failed for probe in probes):
            self.note(self.told[-1], "appends fail on both ends of the link", [])
        for user in self.writers_first():  # They tell the ledgers the new offsets.
            if isinstance(user, Writer):
                self.let_read(user)
        for user in users:
            self.ask(user, user.recover)

    @contextmanager
    def writing(self) -> Iterator[None]:
        """The writers take a turn meanwhile. Those of .tx do not, because a restart may abort their transaction."""
        with self.crowding():
            writes = self.background.submit(self.let_write, [user for user in self.users if not isinstance(user, (ByTx, Crowd))])
            yield
            writes.result()

    @contextmanager
    def crowding(self) -> Iterator[None]:
        """The event begins while each crowd has writes under way."""
        crowds, is_over = [user for user in self.users if isinstance(user, Crowd)], threading.Event()
        for step in Crowd.gather, Crowd.begin_round, Crowd.await_first_answer:
            for crowd in crowds:
                self.ask(crowd, partial(step, crowd))
        with ThreadPoolExecutor(max(len(crowds), 1)) as threads:
            writes = {crowd: threads.submit(crowd.keep_writing, is_over) for crowd in crowds if crowd in self.users}
            try:
                yield
            finally:
                is_over.set()
        for crowd, result in writes.items():
            self.ask(crowd, result.result)

    @contextmanager
    def trying(self) -> Iterator[None]:
        """The strangers keep trying meanwhile. Each has a thread, because a call on a mount waits for its node."""
        strangers = [user for user in list(self.users) if isinstance(user, Stranger)]
        if self.strangers_try or not strangers:
            yield
            return
        self.strangers_try, is_over = True, threading.Event()
        with ThreadPoolExecutor(len(strangers)) as threads:
            tries = {user: threads.submit(user.keep_trying, is_over) for user in strangers}
            try:
                yield
            finally:
                self.strangers_try = False
                is_over.set()
                for user, result in tries.items():
                    self.ask(user, result.result)

    def leave(self, mount: Path) -> None:
        for user in [user for user in self.users if user.mount == mount and user in self.started]:
            self.started.remove(user)
            self.ask(user, user.stop)

    def finish(self) -> None:
        self.turn()
        for user in self.writers_first():
            self.ask(user, user.finish)
        for node in self.nodes:
            require(f"node {node.number} is healthy", lambda: self.is_healthy(node.mount))
            for alarm in node.alarms() + [line for line in node.lines() if "event=replicas_differ " in line]:
                damaged = re.search(r"_damaged .*?topic=(\S+)", alarm)
                if self.had_fault and re.search(r"event=node_steps_back .*cause=network", alarm):
                    continue
                if not damaged or (node.number, damaged[1]) not in self.harmed:
                    raise Wrong(f"a false alarm: {alarm}")
        assert not self.limit or self.limit.kills() == 0, "the kernel has killed for memory"
        compare_replicas(self)

    def is_healthy(self, mount: Path) -> bool:
        if not (health := self.run("cat", mount / ".health")).startswith(b"ok") or b"settings differ" in health:
            raise Failed(health.decode().strip())
        return True
