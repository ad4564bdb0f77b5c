# SPDX-License-Identifier: Apache-2.0
"""A writer that consists of many programs, which append to one partition file at once."""
import itertools
import json
import select
import subprocess
import threading
import zlib
from collections import defaultdict
from random import Random
from typing import Callable, Iterable, NamedTuple

from sweep.client import Failed, Place, Wrong
from sweep.nodes import PATIENCE
from sweep.topics import EARLIEST, fetch

from .judge import Record
from .story import Options
from .user import draw_place
from .world import SECONDS, Topic, World
from .writers import BATCH_RECORDS, BATCHES, ByFile

LINES: dict[str, Callable[[Record], bytes]] = {
    "0": lambda record: record.value or b"",
    ".kv/0": lambda record: (record.key or b"\\N") + b"\t" + (record.value or b"\\N"),
    ".json/0": lambda record: json.dumps({"key": record.key, "payload": record.value}, default=bytes.decode).encode(),
}
BURSTS, PAUSE_SECONDS = 10, 0.2  # A round is spread over so many bursts while an event lasts.
SEGMENT_RECORDS = 40  # A segment holds at least so many, even if each has a batch of its own.


class Origin(NamedTuple):
    program: int
    round: int  # A round begins when all lines of the one before are acknowledged.
    serial: int


class Crowd(ByFile):
    """Each partition has programs with their `own` descriptors, loops of `echo >>`, and programs with one `shared` descriptor.

    A program writes one line at a time. The ledger learns from a consumer how the lines of the programs are interleaved.
    """

    def __init__(self, world: World, topic: Topic, at: str = "leader", file: str = "0", own: str = "6", echo: str = "3",
                 shared: str = "2") -> None:
        super().__init__(world, topic, at)
        assert file != "0" or not topic.is_compacted, "the plain file has no keys"
        self.file, self.line_of = file, LINES[file]
        self.ways = ["own"] * int(own) + ["echo"] * int(echo) + ["shared"] * int(shared)
        self.origins: dict[Record, Origin] = {}
        self.rounds = itertools.count()
        self.unanswered: dict[str, int] = defaultdict(int)  # The lines of each file.
        self.under_way: list[Record] = []
        topic.segment_records = SEGMENT_RECORDS

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        files = [".kv/0", ".json/0"] + ["0"] * 3 * ("compact" not in topic["policy"])
        own, echo, shared = random.choice([(6, 3, 2), (6, 3, 2), (16, 0, 0), (0, 8, 0), (1, 4, 0), (2, 2, 4)])
        return {"at": draw_place(random, topic), "file": random.choice(files), "own": str(own), "echo": str(echo), "shared": str(shared)}

    def step_of(self, serial: int) -> int:
        """The orders of a turn may be stored in any order, and none may be late."""
        return len(self.topic.ledger.by_content)

    def path_of(self, index: int) -> str:
        return f"{self.topic.name}/{self.file.removesuffix('0')}{index}"

    # ---- writing ----

    def gather(self) -> None:
        self.mount = self.mount or self.world.mount_at(self.at, self.topic)
        for path in (self.path_of(index) for _, index in self.topic.places):
            if path not in self.programs:
                self.programs[path] = self.world.spawn([*self.calls, "crowd", self.mount / path, *self.ways], stdin=subprocess.PIPE)

    def plan(self, batches: Iterable[list[Record]]) -> list[Record]:
        """Returns a new round. Each key belongs to one program, so the ledger knows its latest value before any consumer has read it."""
        number, records = next(self.rounds), list(itertools.chain(*batches))
        for record in records:
            self.origins[record] = Origin(zlib.crc32(record.key or record.value or b"") % len(self.ways), number, len(self.origins))
        return records

    def hand_out(self, records: list[Record]) -> None:
        self.under_way += records
        for index, program in enumerate(self.programs.values()):
            lines = [b"%d %s\n" % (self.origins[record].program, self.line_of(record)) for record in records if record.partition == index]
            self.unanswered[self.path_of(index)] += len(lines)
            assert program.stdin
            try:
                program.stdin.write(b"".join(lines))
            except BrokenPipeError as error:
                raise Failed(f"the programs of {self.path_of(index)} have ended") from error

    def take_answer(self, path: str) -> None:
        answers = self.programs[path].stdout
        assert answers
        answer = answers.readline() if select.select([answers], [], [], SECONDS * PATIENCE)[0] else b"no answer"
        if answer != b"ok\n":
            raise Failed(f"cannot write to {path}: {answer.decode().strip() or 'the programs have ended'}")
        self.unanswered[path] -= 1

    def await_answers(self) -> None:
        for path in self.programs:
            while self.unanswered[path] > 0:
                self.take_answer(path)
        self.topic.ledger.acknowledge(self.under_way)
        self.under_way = []

    def write(self) -> None:
        """The records that compaction is to remove have a round of their own, so that they fill whole segments."""
        self.gather()
        partitions = [list(batches) for _, batches in itertools.groupby(self.batches(), lambda batch: batch[0].partition)]
        for part in slice(-BATCHES), slice(-BATCHES, None):
            self.hand_out(self.plan(batch for batches in partitions for batch in batches[part]))
            self.await_answers()

    def begin_round(self) -> None:
        self.hand_out(self.plan(self.batches()))

    def await_first_answer(self) -> None:
        self.take_answer(self.path_of(0))

    def keep_writing(self, is_over: threading.Event) -> None:
        """Ends the round that has begun. A second one comes in bursts, so that it also meets the later steps of an event."""
        self.await_answers()
        records, size = self.plan(self.batches()), BATCHES * BATCH_RECORDS // BURSTS
        for burst in range(BURSTS):
            self.hand_out([record for at, record in enumerate(records) if at // size % BURSTS == burst])
            is_over.wait(PAUSE_SECONDS)
        self.await_answers()

    def stop(self) -> None:
        programs, self.programs, self.mount = self.programs, {}, None
        for path, program in programs.items():
            try:
                said, _ = program.communicate(timeout=SECONDS * PATIENCE)
            except subprocess.TimeoutExpired as error:
                raise Failed(f"the programs of {path} do not end") from error
            if said or program.returncode != 0:
                raise Failed(f"the programs of {path} end with status {program.returncode}: {said!r:.400}")

    # ---- the judge ----

    def stored_order(self, place: Place, new: list[Record], first: int) -> list[Record]:
        """Each new line must be stored once and whole, after its program's earlier lines and those of earlier rounds."""
        waiting = {(record.key, record.value): record for record in new}
        order: list[Record] = []
        latest: dict[int, int] = {}  # The serial of each program.
        for stored in fetch(self.world.client, place, first, True):
            words = f"at {place[1]}@{stored.offset}: {stored.key!r:.40} {stored.value!r:.40}"
            if not (record := waiting.pop((stored.key, stored.value), None)):
                known = self.topic.ledger.by_content.get(stored.value or stored.key)
                raise Wrong(f"a line of {self.author_of(known)} is stored again {words}" if known else f"a torn line is stored {words}")
            origin = self.origins[record]
            if origin.serial < latest.get(origin.program, 0) or (order and origin.round < self.origins[order[-1]].round):
                raise Wrong(f"a line of {self.author_of(record)} is stored after a later one {words}")
            latest[origin.program] = origin.serial
            order.append(record)
        if lost := list(waiting.values()):
            raise Failed(f"{len(lost)} lines are missing, such as {lost[0].value!r:.40} of {self.author_of(lost[0])}")
        return order

    def author_of(self, record: Record) -> str:
        program = self.origins[record].program
        return f"program {program} ({self.ways[program]})"

    def learn_offsets(self, place: Place) -> bool:
        records = self.topic.ledger.partitions[place[1]]
        known = sum(record.offset >= 0 for record in records)
        first = max([self.world.offset_at(place, EARLIEST), *(record.offset + 1 for record in records)])
        records[known:] = self.stored_order(place, records[known:], first)
        return super().learn_offsets(place)
