# SPDX-License-Identifier: Apache-2.0
"""The users that read with one of Kafka's clients. They set only the isolation level, and begin at the oldest record.

A program of ../consumers takes BROKERS TOPIC ISOLATION PARTITIONS GROUP, where the group may be empty.
It prints a line for each record, with the partition, the offset, the key and the value.
"""
import fcntl
import math
import os
import re
import sys
import tempfile
import termios
from collections import deque
from contextlib import suppress
from pathlib import Path
from random import Random

from sweep.client import Failed, Wrong
from sweep.nodes import TEST_DIR, wait_until

from .judge import ABORTED, Reading
from .story import Options
from .user import PACES, User
from .world import COORDINATOR, SECONDS, Command, Topic, World

PROGRAMS = Path(__file__).parents[1] / "consumers"
PYTHON: Command = [TEST_DIR / "python/bin/python", "-I"]
COMMANDS: dict[str, Command] = {
    "librdkafka": [*PYTHON, PROGRAMS / "by_librdkafka.py"],
    "kafka-python": [*PYTHON, PROGRAMS / "by_kafka_python.py"],
    "kafkajs": ["node", PROGRAMS / "kafkajs.js"],
    "franz-go": [TEST_DIR / "franz-go"],
    "sarama": [TEST_DIR / "sarama"],
    "java": ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx128M", "-cp", f"{TEST_DIR}/classes:{TEST_DIR}/jars/*", "Consume"],
}
DRAWN_CLIENTS = ["kcat", "librdkafka", "kafka-python", "kafkajs"] * 3 + ["franz-go", "sarama"] * 2 + ["java"]  # A JVM is slow to start.
# With Apache Kafka too, librdkafka reports a program that was held up for five minutes, and kafkajs gives up in a long outage.
GIVES_UP = re.compile(rb"maximum poll interval|KafkaJSGroupCoordinatorNotFound")
REFUSED_COMMIT = b"Response OffsetCommit"  # kafkajs always has a group, and goes back to its last commit after this error.
WIDE_PIPE, NARROW_PIPE = 1 << 20, 4096
MEMBER_SECONDS = 2 * SECONDS  # A member may wait for a request to time out, and then for its former session to end.


def draw_client(random: Random) -> Options:
    return {"client": random.choice(DRAWN_CLIENTS), "isolation": random.choice(["committed", "uncommitted"])}


class Program:
    """A running client. What it prints goes through a pipe to the judge."""

    def __init__(self, user: User, reading: Reading, client: str, isolation: str, brokers: str = "", name: str = "", group: str = "",
                 pipe_bytes: int = WIDE_PIPE) -> None:
        """`brokers` and `name` lead to a copy of the user's topic."""
        world, self.topic, self.reading = user.world, user.topic, reading
        self.sees_aborted = isolation == "uncommitted" and self.topic.has_transactions
        self.awaited = set(self.topic.undecided if self.sees_aborted and not (brokers or name or group) else ())
        self.partitions, self.passed, self.rest = len(self.topic.places), 0, b""
        brokers, name = brokers or ",".join(world.cluster.address_of(node.number) for node in world.running()), name or self.topic.name
        command: Command
        if client == "kcat":  # Without -E it ends when no node runs.
            command = ["kcat", "-b", brokers, "-Equ", "-f", r"%p\t%o\t%k\t%s\n", "-X", f"isolation.level=read_{isolation}",
                       *(["-X", "auto.offset.reset=earliest", "-G", group, name] if group else ["-C", "-e", "-t", name])]
        else:
            command = [*COMMANDS[client], brokers, name, f"read_{isolation}", str(self.partitions), group]
        self.output, inlet = os.pipe()
        os.set_blocking(self.output, False)
        fcntl.fcntl(inlet, fcntl.F_SETPIPE_SZ, pipe_bytes)
        with tempfile.NamedTemporaryFile(dir=world.home, prefix=f"{name}-{client}-", suffix=".log", delete=False) as log:
            self.log, self.process = Path(log.name), world.spawn(command, stdout=inlet, stderr=log)
        os.close(inlet)
        self.commits: deque[tuple[int, dict[int, int]]] = deque()  # Each binds what is printed from that byte on.

    def unread_bytes(self) -> int:
        return int.from_bytes(fcntl.ioctl(self.output, termios.FIONREAD, bytes(4)), sys.byteorder)

    def note_commit(self, offsets: dict[int, int]) -> None:
        """librdkafka may commit the record that its program is printing."""
        self.commits.append((self.passed + len(self.rest) + self.unread_bytes(), {index: offset - 1 for index, offset in offsets.items()}))

    def take_line(self, line: bytes) -> None:
        while self.commits and self.commits[0][0] <= self.passed:
            self.reading.note_commit(self.commits.popleft()[1])
        self.passed += len(line) + 1
        if not (fields := re.fullmatch(rb"(\d+)\t(\d+)\t(.*)\t(.*)", line)):
            raise Wrong(f"prints {line!r:.200}")
        place, key, value = (int(fields[1]), int(fields[2])), fields[3] or None, fields[4] or None
        record = self.topic.ledger.by_content.get(value or key)
        is_misplaced = record is not None and (record.partition, record.offset) != place
        self.awaited.discard(value)
        if self.sees_aborted and (is_misplaced or (value or b"").startswith(ABORTED)):  # `post` sends an aborted batch again.
            return
        if is_misplaced:
            raise Wrong(f"gets {record} at {place[0]}@{place[1]}")
        self.reading.take_record(key, value)

    def drain(self, size: int = WIDE_PIPE) -> bool:
        """True if it has printed more."""
        data = b""
        with suppress(BlockingIOError):
            data = os.read(self.output, size)
        if data and REFUSED_COMMIT in self.log.read_bytes():
            self.reading.repeats_left = math.inf
        *lines, self.rest = (self.rest + data).split(b"\n")
        for line in lines:
            self.take_line(line)
        self.reading.require_no_gap()
        return bool(data)

    def has_all(self) -> bool:
        return not self.awaited and all(record.partition >= self.partitions for record in self.reading.missing())

    def says(self) -> bytes:
        return self.log.read_bytes()[-400:]

    def catch_up(self, seconds: float) -> None:
        """Awaits the records of the partitions that existed at its start."""
        def is_over() -> bool:
            has_ended = self.process.poll() is not None
            return (not self.drain() and has_ended) or self.has_all()

        wait_until(seconds, is_over)
        if not self.has_all():
            missing, status = self.reading.missing(), self.process.returncode
            lack = f"{len(missing)} records, from {missing[0]} to {missing[-1]}" if missing else "the records of an open transaction"
            raise Failed(f"lacks {lack}" + f", and ends with status {status}" * (status is not None) + f"; it says {self.says()!r}")

    def end(self) -> None:
        self.process.kill()
        self.process.wait()
        os.close(self.output)


def read_anew(user: User, reading: Reading, client: str, isolation: str, brokers: str = "", name: str = "") -> None:
    program = Program(user, reading, client, isolation, brokers, name)
    try:
        program.catch_up(SECONDS)
        reading.take_whole([])
    except (Failed, Wrong) as error:
        raise type(error)(f"{client} {error}") from error
    finally:
        program.end()


class Reread(User):
    """Reads the whole topic anew after each event."""

    def __init__(self, world: World, topic: Topic, client: str = "kcat", isolation: str = "committed") -> None:
        super().__init__(world, topic)
        self.client, self.isolation = client, isolation

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        return draw_client(random)

    def read(self) -> None:
        """Kafka's clients get a batch without a check for ten seconds after the last one, as durability.md says."""
        if not self.world.has_young_damage:
            read_anew(self, Reading(self.topic.ledger), self.client, self.isolation)


class Consume(User):
    """The only member of a group. It may go back at any time, but never to a record that it has committed."""

    def __init__(self, world: World, topic: Topic, client: str = "kcat", isolation: str = "committed", pace: str = "keen") -> None:
        super().__init__(world, topic)
        self.client, self.isolation, self.pace = client, isolation, pace
        self.group = Path(tempfile.mkdtemp(dir=world.home)).name
        self.reading = Reading(topic.ledger, repeats_left=math.inf)

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        return draw_client(random) | {"pace": random.choice(PACES)}

    def start(self) -> None:
        self.program = Program(self, self.reading, self.client, self.isolation, group=self.group,
                               pipe_bytes=WIDE_PIPE if self.pace == "keen" else NARROW_PIPE)

    def restart(self) -> None:
        """Its operator kills it, and removes it from the group, so that the next one need not wait for its session."""
        self.program.end()
        self.reading.note_commit(self.committed())
        [group] = self.world.client.insist(COORDINATOR, "describe_groups", 4, {"Groups": [self.group]})["Groups"]
        members = [{"MemberId": member["MemberId"]} for member in group["Members"]]
        leader = self.world.client.state_of(COORDINATOR)["LeaderId"]
        self.world.client.ask_node(leader, "leave_group", 3, {"GroupId": self.group, "Members": members})  # It may have left by itself.
        self.start()

    def committed(self) -> dict[int, int]:
        self.world.administer("find_coordinator", 6, CoordinatorKeys=[self.group])
        asked = {"GroupId": self.group, "Topics": [{"Name": self.topic.name, "PartitionIndexes": [index for _, index in self.topic.places]}]}
        [group] = self.world.client.insist(COORDINATOR, "offset_fetch", 8, {"Groups": [asked]})["Groups"]
        return {part["PartitionIndex"]: part["CommittedOffset"] for part in group["Topics"][0]["Partitions"]}

    def has_committed(self) -> bool:
        """After a restart it may still be printing repeats, and it commits nothing while its pipe is full."""
        self.program.drain()
        return self.reading.is_within(self.committed())

    def await_commit(self) -> None:
        if not wait_until(MEMBER_SECONDS, self.has_committed):
            raise Failed(f"has got {self.reading.reached}, and committed {self.committed()}; it says {self.program.says()!r}")

    def expect_event(self) -> None:
        """Most clients commit every five seconds. Only the first event waits for that."""
        if self.pace == "keen" and not self.met and not self.world.bad_nodes:
            self.await_commit()
        self.program.note_commit(self.committed())

    def catch_up(self) -> None:
        try:
            self.program.catch_up(MEMBER_SECONDS)
        except Failed:
            if self.program.process.poll() is None or not GIVES_UP.search(self.program.says()):
                raise
            self.restart()
            self.program.catch_up(MEMBER_SECONDS)
        if self.program.partitions < len(self.topic.places):  # By default a client looks for new ones only after five minutes.
            self.restart()
            self.program.catch_up(MEMBER_SECONDS)

    def read(self) -> None:
        """A client may keep asking a badly connected node for metadata, so it need not catch up meanwhile."""
        if self.pace == "keen" and not self.world.bad_nodes:
            self.catch_up()
        elif self.pace != "idle":
            self.program.drain(NARROW_PIPE if self.pace == "slow" else WIDE_PIPE)

    def finish(self) -> None:
        fcntl.fcntl(self.program.output, fcntl.F_SETPIPE_SZ, WIDE_PIPE)
        self.pace = "keen"
        self.catch_up()
        self.await_commit()
        self.program.drain()


CONSUMERS: dict[str, type[User]] = {"consume": Consume, "reread": Reread}
