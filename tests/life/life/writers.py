# SPDX-License-Identifier: Apache-2.0
"""The users that write. Each topic has one, which tells the ledger what was acknowledged."""
import itertools
import json
import select
import subprocess
import sys
from collections import Counter
from pathlib import Path
from random import Random
from typing import Iterator

from sweep.batches import GZIP, TRANSACTIONAL, make_batch
from sweep.client import REQUEST_MS, Failed, Place, Wrong
from sweep.nodes import PATIENCE
from sweep.states import Producer
from sweep.topics import EARLIEST, fetch

from .judge import ABORTED, Record
from .story import Options
from .user import User, draw_place
from .world import SECONDS, Command, Topic, World, require

CALLS: Command = [sys.executable, "-IS", Path(__file__).parents[1] / "calls.py"]
BATCHES, BATCH_RECORDS = 5, 24  # For each partition in each turn. That fills about two segments.
SEGMENT_BATCHES = 3  # No segment holds more.
FIRST_CHANGED = 3  # From this record on, each batch of a compacted topic has the same keys.
ORDER_STEP_MS = 1_800_000
ORDER_GRACE_MS = 4 * ORDER_STEP_MS
FIRST_ORDER_MS = 1_584_921_600_000  # Berlin's clocks change about 300 orders later.


def order(serial: int, step: int, size: int) -> bytes:
    """The times are out of order, but by less than the grace."""
    fields = {"n": serial, "at": FIRST_ORDER_MS + (step + 3 * (serial % 5 == 0)) * ORDER_STEP_MS, "shop": "abc"[serial % 3],
              "tip": serial % 7 or None, "x": ""}
    return json.dumps(fields, separators=(",", ":")).encode()[:-2].ljust(size, b"x") + b'"}'


class Writer(User):
    is_transactional = False

    def __init__(self, world: World, topic: Topic) -> None:
        super().__init__(world, topic)
        self.serials = itertools.count()
        topic.has_transactions = self.is_transactional

    def step_of(self, serial: int) -> int:
        """The time of an order, in steps."""
        return serial

    def value(self, word: bytes) -> bytes:
        serial = next(self.serials)
        if self.topic.has_orders and word != ABORTED:
            return order(serial, self.step_of(serial), self.topic.record_bytes - serial % 23)
        return (b"%s-%d-" % (word, serial)).ljust(self.topic.record_bytes - serial % 23, b"x") + b"-%d" % serial

    def batches(self) -> Iterator[list[Record]]:
        """In a compacted topic a batch changes some keys, adds two, and deletes one of the turn before."""
        for index, first in enumerate([len(records) // BATCH_RECORDS for records in self.topic.ledger.partitions]):
            for _ in range(self.topic.spent_segments * SEGMENT_BATCHES):
                keys = [f"changed{n % (BATCH_RECORDS - FIRST_CHANGED)}" for n in range(BATCH_RECORDS)]
                yield [Record(index, f"{key}.{index}".encode(), self.value(b"record"), self.world.day) for key in keys]
            for number in range(first, first + BATCHES):
                batch = [Record(index, None, self.value(b"record"), self.world.day) for _ in range(BATCH_RECORDS)]
                if self.topic.is_compacted:
                    keys = [f"brief{number - BATCHES}", f"brief{number}", f"kept{number}", *(f"changed{n}" for n in range(BATCH_RECORDS))]
                    for record, key in zip(batch, keys):
                        record.key = f"{key}.{index}".encode()
                    batch[0].value = None
                yield batch

    def doomed(self) -> list[Record]:
        return [Record(index, b"kept0.%d" % index, self.value(ABORTED), self.world.day) for _, index in self.topic.places]

    def read(self) -> None:
        """A consumer must get exactly the new records. It tells the ledger their offsets."""
        for place in self.topic.places:
            require("a consumer gets the acknowledged records", lambda: self.learn_offsets(place))

    def learn_offsets(self, place: Place) -> bool:
        records, start = self.topic.ledger.partitions[place[1]], self.world.offset_at(place, EARLIEST)
        self.topic.ledger.check_start(place[1], start)
        new = [record for record in records if record.offset < 0]
        first = max([start, *(record.offset + 1 for record in records)])
        for record, stored in itertools.zip_longest(new, fetch(self.world.client, place, first, True)):
            if stored is None:
                return False
            if record is None or (record.key, record.value) != (stored.key, stored.value):
                kind = "an aborted" if (stored.value or b"").startswith(ABORTED) else "a wrong"
                raise Wrong(f"gets {kind} record from the leader at {place[1]}@{stored.offset}: {stored.value!r:.40}")
            record.offset, record.time = stored.offset, stored.time
        self.topic.ledger.note_start(place[1], start)
        return True


class ByKafka(Writer):
    """An idempotent producer. It compresses the second batch of each turn."""

    def __init__(self, world: World, topic: Topic) -> None:
        super().__init__(world, topic)
        self.client = world.client

    def begin(self) -> None:
        name = self.topic.name if self.is_transactional else None
        self.world.administer("find_coordinator", 6, KeyType=1, CoordinatorKeys=[self.topic.name])
        self.producer = Producer(self.client, name, {"transactions": 1}, 900_000)
        self.sequences: Counter[int] = Counter()

    def send(self, batch: list[Record], attributes: int) -> None:
        index = batch[0].partition
        data = make_batch([(record.key, record.value) for record in batch], self.world.now_ms(), attributes,
                          (self.producer.id, self.producer.epoch, self.sequences[index]))
        self.sequences[index] += len(batch)
        self.client.insist((self.topic.name, index), "produce", 8, {
            "TransactionalId": self.producer.name, "Acks": -1, "TimeoutMs": REQUEST_MS,
            "TopicData": [{"Name": self.topic.name, "PartitionData": [{"Index": index, "Records": data}]}]})

    def write(self) -> None:
        self.begin()
        for number, batch in enumerate(self.batches()):
            self.send(batch, GZIP if number == 1 else 0)
            self.topic.ledger.acknowledge(batch)


class ByKafkaTransaction(ByKafka):
    """Commits a transaction, and leaves another open during the next event. Its next begin aborts that one."""
    is_transactional = True

    def write(self) -> None:
        self.begin()
        self.producer.begin(self.topic.name, len(self.topic.places))
        for batch in (batches := list(self.batches())):
            self.send(batch, TRANSACTIONAL)
        self.producer.end(True)
        self.topic.ledger.acknowledge(itertools.chain(*batches))
        self.producer.begin(self.topic.name, len(self.topic.places))
        for record in (doomed := self.doomed()):
            self.send([record], TRANSACTIONAL)
        self.topic.undecided = tuple(record.value for record in doomed)

    def finish(self) -> None:
        self.begin()
        self.topic.undecided = ()


class ByFile(Writer):
    """Keeps its files open. If its mount ends, it goes on at another."""
    calls = CALLS

    def __init__(self, world: World, topic: Topic, at: str = "leader") -> None:
        super().__init__(world, topic)
        self.at = at
        self.programs: dict[str, subprocess.Popen[bytes]] = {}

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        return {"at": draw_place(random, topic)}

    def send(self, path: str, lines: list[bytes]) -> None:
        self.mount = self.mount or self.world.mount_at(self.at, self.topic)
        if path not in self.programs:
            self.programs[path] = self.world.spawn([*self.calls, "write", self.mount / path], stdin=subprocess.PIPE)
        program, data = self.programs[path], b"".join(line + b"\n" for line in lines)
        assert program.stdin and program.stdout
        program.stdin.write(b"%d\n%s" % (len(data), data))
        answer = program.stdout.read(200) if select.select([program.stdout], [], [], SECONDS * PATIENCE)[0] else b"no answer"
        if answer != b"ok\n":
            raise Failed(f"cannot write {data!r:.30} to {path}: {answer.decode().strip() or 'the open fails'}")

    def append(self, records: list[Record], directory: str = "") -> None:
        view = ".kv/" if self.topic.is_compacted else ""
        self.send(f"{self.topic.name}/{directory}{view}{records[0].partition}",
                  [(record.key + b"\t" if record.key else b"") + (record.value or b"\\N") for record in records])

    def write(self) -> None:
        for batch in self.batches():
            self.append(batch)
            self.topic.ledger.acknowledge(batch)

    def stop(self) -> None:
        for program in self.programs.values():
            program.communicate(timeout=SECONDS * PATIENCE)
        self.programs, self.mount = {}, None

    def finish(self) -> None:
        self.stop()


class ByBufferedFile(ByFile):
    """Writes a few lines at a time to .buffered. Only a close acknowledges them."""

    def write(self) -> None:
        for batch in self.batches():
            for first in range(0, len(batch), 4):
                self.append(batch[first:first + 4], ".buffered/")
            for path in self.programs:
                self.send(path, [])
            self.topic.ledger.acknowledge(batch)


class ByTx(ByFile):
    """Commits a transaction in .tx, and leaves another open during the next event."""
    is_transactional = True

    def add(self, batch: list[Record]) -> None:
        self.send(".tx", [json.dumps({"topic": self.topic.name, "partition": record.partition, "key": record.key,
                                      "payload": record.value}, default=bytes.decode).encode() for record in batch])

    def write(self) -> None:
        self.send(".tx", [b"abort"])
        for batch in (batches := list(self.batches())):
            self.add(batch)
        self.send(".tx", [b"commit"])
        self.topic.ledger.acknowledge(itertools.chain(*batches))
        self.add(self.doomed())

    def stop(self) -> None:
        if self.programs:
            self.send(".tx", [b"abort"])
        super().stop()


WRITERS: dict[str, type[User]] = {"append": ByFile, "append-buffered": ByBufferedFile, "tx": ByTx, "produce": ByKafka,
                                  "produce-tx": ByKafkaTransaction}
