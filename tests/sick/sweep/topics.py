# SPDX-License-Identifier: Apache-2.0
"""The subjects that are topics of users."""
import base64
import functools
import hashlib
from pathlib import Path
from typing import Iterable, Iterator

import kafka

from .batches import CONTROL, GZIP, TRANSACTIONAL, Pair, Record, make_batch, next_offset, records_of, split, stored_records
from .client import REQUEST_MS, Client, Failed, Fields, Place, Wrong, list_names, read_lines
from .nodes import DAY_MS, Node, wait_until
from .states import Producer
from .subject import LATE, STEPS, Questions, Subject, names_in, without_late

SEGMENT_BYTES = 2400
EARLIEST, LATEST = -2, -1
FIRST_TIME = kafka.now_ms() - 1_800_000


def fetch(client: Client, place: Place, offset: int, is_committed: bool, size: int = 1 << 20) -> Iterator[Record]:
    while True:
        asked = [{"Topic": place[0], "Partitions": [{"Partition": place[1], "FetchOffset": offset, "PartitionMaxBytes": size}]}]
        answer = client.ask(place, "fetch", 6, {"IsolationLevel": int(is_committed), "Topics": asked})
        part = answer["Responses"][0]["Partitions"][0]
        aborted = sorted((one["FirstOffset"], one["ProducerId"]) for one in part["AbortedTransactions"] or [])
        aborting, before = set(), offset
        for _, batch in split(part["Records"] or b""):
            for record in records_of(batch):
                while aborted and aborted[0][0] <= record.offset:
                    aborting.add(aborted.pop(0)[1])
                if record.attributes & CONTROL:
                    aborting.discard(record.producer)
                elif record.offset >= offset and record.producer not in aborting:
                    yield record
            offset = max(offset, next_offset(batch))
        if offset >= part["LastStableOffset" if is_committed else "HighWatermark"]:
            return
        if offset == before:
            raise Failed(f"a consumer does not get past offset {offset}")


class Topic(Subject):
    settings: dict[str, str] = {}

    def __init__(self, slot: int, slots: dict[str, int]) -> None:
        super().__init__(slot, slots)
        self.topic = f"{self.family}{slot}"
        self.place = (self.topic, 0)
        self.id = b""
        self.start = self.end = 0
        self.times: list[int] = []
        self.acknowledged: dict[int, bytes] = {}

    def create(self, client: Client) -> None:
        self.id = client.create_topic(self.topic, {"internal.segment.bytes": str(SEGMENT_BYTES), "index.interval.bytes": "300",
                                                   "retention.ms": str(7 * DAY_MS), **self.settings})

    def files(self, data: Path) -> list[Path]:
        prefixes = (self.id.hex(), base64.urlsafe_b64encode(self.id).decode().rstrip("="))
        return super().files(data) + sorted(file for file in data.glob("files.cache/*") if file.name.startswith(prefixes))

    def request_for(self, batch: bytes, transaction: str | None = None) -> Fields:
        return {"TransactionalId": transaction, "Acks": -1, "TimeoutMs": REQUEST_MS,
                "TopicData": [{"Name": self.topic, "PartitionData": [{"Index": 0, "Records": batch}]}]}

    def append(self, client: Client, producer: Producer, pairs: list[Pair], attributes: int = 0) -> int:
        """Gives the offset of the first record."""
        self.times.append(FIRST_TIME + 1000 * len(self.times))
        batch = make_batch(pairs, self.times[-1], attributes, (producer.id, producer.epoch, producer.sequence))
        producer.sequence += len(pairs)
        answer = client.insist(self.place, "produce", 8, self.request_for(batch, producer.name))
        offset: int = answer["Responses"][0]["PartitionResponses"][0]["BaseOffset"]
        self.end = offset + len(pairs)
        return offset

    def write(self, client: Client, size: int = 0) -> None:
        self.writes += 1
        key = f"{LATE}{self.writes}".encode()
        request = self.request_for(make_batch([(key, key.ljust(size, b"."))], kafka.now_ms()))
        offset = client.ask(self.place, "produce", 8, request)["Responses"][0]["PartitionResponses"][0]["BaseOffset"]
        if offset <= max(self.acknowledged, default=self.end - 1):
            raise Wrong(f"offset {offset} is given a second time")
        self.acknowledged[offset] = key

    def stir(self, client: Client) -> None:
        self.write(client)
        self.write(client, SEGMENT_BYTES - 100)

    def all_records(self, client: Client) -> Iterator[Record]:
        """Begins as a consumer does. A new leader answers ListOffsets only when it knows the end."""
        missing = dict(self.acknowledged)
        end = self.offset_at(client, LATEST)
        for record in fetch(client, self.place, self.offset_at(client, EARLIEST), False):
            if not (record.key or b"").startswith(LATE.encode()):
                yield record
            elif missing.get(record.offset) == record.key == (record.value or b"").rstrip(b"."):
                del missing[record.offset]
        if missing or end < self.end:
            raise Wrong(f"acknowledged records are gone: the end is {end} and was {self.end}; new ones missing: {list(missing)}")

    def offset_at(self, client: Client, time: int) -> int:
        asked = {"ReplicaId": -1, "Topics": [{"Name": self.topic, "Partitions": [{"Timestamp": time}]}]}
        return int(client.ask(self.place, "list_offsets", 5, asked)["Topics"][0]["Partitions"][0]["Offset"])

    def lines(self, node: Node, path: str, position: int = 0) -> Iterator[bytes]:
        return without_late(read_lines(node, f"{self.topic}/{path}", position))


class Records(Topic):
    """Purged, plain, committed and aborted records of several leader epochs, and an open transaction at the end."""
    family = "records"
    cut_producers: frozenset[int] = frozenset()

    def fill(self, client: Client, step: int) -> None:
        def pairs(word: str) -> list[Pair]:
            return [(b"key", f"{word} {len(self.times)}.{index} ".encode().ljust(60 + index, b"x")) for index in range(2)]

        def add_visible(producer: Producer, word: str, attributes: int) -> None:
            batch = pairs(word)
            offset = self.append(client, producer, batch, attributes)
            self.visible += [(offset + index, value or b"") for index, (_, value) in enumerate(batch)]

        if step == 0:
            self.visible: list[tuple[int, bytes]] = []
        plain = Producer(client, None, self.slots)
        writer = Producer(client, next(names_in(f"{self.topic}-", 0, self.slots["transactions"])), self.slots)
        for _ in range((4, 3, 3, 1)[step]):
            add_visible(plain, "plain", 0)
            writer.begin(self.topic)
            self.append(client, writer, pairs("aborted"), TRANSACTIONAL)
            writer.end(False)
            writer.begin(self.topic)
            add_visible(writer, "committed", TRANSACTIONAL)
            writer.end(True)
        if step == 2:
            self.purge(client, self.visible[3][0])
        self.middle = self.end // 2
        if step == STEPS[-1]:
            writer.begin(self.topic)
            self.append(client, writer, pairs("open"), TRANSACTIONAL)
        self.expect_visible()

    def expect_visible(self) -> None:
        self.expected["committed"] = list(self.visible)
        self.expected["file"] = [value + b"\n" for _, value in self.visible]
        self.expected["kcat"] = [b"%d key %s" % record for record in self.visible]

    def lose_tail(self, lost: list[Record]) -> None:
        self.end = lost[0].offset
        kept = [record for record in self.expected["records"] if isinstance(record, Record) and record.offset < self.end]
        # A transaction whose marker is lost stays invisible.
        undecided = {record.offset for record in kept if record.attributes & TRANSACTIONAL and record.offset >= self.end - 2
                     and lost[0].attributes & CONTROL}
        visible = [record for record in self.visible if record[0] < self.end and record[0] not in undecided]
        for name in ("file from a position", "view from an offset"):
            del self.expected[name][len(self.expected[name]) - len(self.visible) + len(visible):]
        self.visible = visible
        self.times = [time for time in self.times if time <= kept[-1].time]
        self.cut_producers = frozenset(record.producer for record in lost)
        self.expect_visible()
        self.expected["records"] = list(kept)
        self.expected["producers"] = [one for one in self.expected["producers"] if isinstance(one, tuple) and one[0] not in self.cut_producers]
        del self.expected["seeks"][len(self.visible[4::6]):]
        del self.expected["times"][len(self.times[3::3]):]
        del self.expected["epochs"][len({record.epoch for record in kept}) - 1:]

    def purge(self, client: Client, start: int) -> None:
        self.start = start
        self.visible = [record for record in self.visible if record[0] >= start]
        client.insist(self.place, "delete_records", 1,
                      {"Topics": [{"Name": self.topic, "Partitions": [{"Offset": start}]}], "TimeoutMs": REQUEST_MS})

    def committed(self, client: Client) -> Iterator[object]:
        self.offset_at(client, LATEST)
        return ((record.offset, record.value) for record in fetch(client, self.place, self.start, True) if record.offset < self.end)

    def producers(self, client: Client) -> Iterable[object]:
        answer = client.ask(self.place, "describe_producers", 0, {"Topics": [{"Name": self.topic, "PartitionIndexes": [0]}]})
        return sorted((one["ProducerId"], one["ProducerEpoch"], one["LastSequence"], one["CurrentTxnStartOffset"])
                      for one in answer["Topics"][0]["Partitions"][0]["ActiveProducers"] if one["ProducerId"] not in self.cut_producers)

    def epoch_ends(self, client: Client) -> Iterator[object]:
        """Consumers and followers decide by these whether their log was truncated."""
        for epoch in sorted({record.epoch for record in self.expected["records"] if isinstance(record, Record)})[:-1]:
            asked = {"Topics": [{"Topic": self.topic, "Partitions": [{"LeaderEpoch": epoch}]}]}
            end = client.ask(self.place, "offset_for_leader_epoch", 3, asked)["Topics"][0]["Partitions"][0]["EndOffset"]
            if end < 0:
                raise Failed(f"the end of epoch {epoch} is not known")
            yield epoch, end

    def by_protocol(self, client: Client) -> Questions:
        return {
            "records": lambda: self.all_records(client),
            "committed": lambda: self.committed(client),
            "seeks": lambda: (next(fetch(client, self.place, offset, False, 1), None) for offset, _ in self.visible[4::6]),
            "times": lambda: (self.offset_at(client, time) for time in self.times[3::3]),
            "producers": lambda: self.producers(client),
            "epochs": lambda: self.epoch_ends(client),
        }

    def by_mount(self, node: Node) -> Questions:
        return {
            "file": lambda: self.lines(node, "0"),
            "file from a position": lambda: self.lines(node, "0", 1300),
            "view from an offset": lambda: self.lines(node, f".json/0@{self.middle}"),
        }

    def by_consumer(self, client: Client) -> Questions:
        return {"kcat": lambda: without_late(client.consume(self.topic))}

    def stored(self, node: Node) -> list[object]:
        return [record for record in stored_records(self.directory(node.data), self.start) if record.offset >= self.start]


class Tiered(Topic):
    """The oldest records are only in the bucket."""
    family = "tiered"
    settings = {"remote.storage.enable": "true", "local.retention.bytes": str(2 * SEGMENT_BYTES)}

    def fill(self, client: Client, step: int) -> None:
        producer = Producer(client, None, self.slots)
        before = self.end
        for _ in range(1 if step == STEPS[-1] else 18):
            value = f"record {self.end} ".encode().ljust(500, b"x")
            self.append(client, producer, [(b"key", value)])
            self.expected.setdefault("file", []).append(value + b"\n")
        for node in client.cluster.nodes if step != STEPS[-1] else []:
            assert wait_until(60, lambda: int(min(self.directory(node.data).glob("*.log")).stem) > before), "segments leave the disk"

    def by_protocol(self, client: Client) -> Questions:
        return {"records": lambda: self.all_records(client),
                "times": lambda: (self.offset_at(client, time) for time in self.times[::9])}

    def by_mount(self, node: Node) -> Questions:
        return {"file": lambda: self.lines(node, "0")}

    def stored(self, node: Node) -> list[object]:
        """Each replica has its own local start, and may have left all records to the bucket."""
        return list(self.lines(node, "0"))


class Keys(Topic):
    """A compacted topic, of which the beginning was cleaned. Each batch changes and deletes keys of earlier segments."""
    family = "keys"
    settings = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"}

    def fill(self, client: Client, step: int) -> None:
        if step == 0:
            self.written: list[Pair] = []
        producer = Producer(client, None, self.slots)
        for _ in range((9, 6, 8, 1)[step]):
            turn = len(self.times)
            value = f"value {turn} ".encode().ljust(90, b"x")
            pairs: list[Pair] = [(b"kept%d" % turn, value), (b"changed%d" % (turn % 4), value), (b"deleted%d" % turn, value),
                                 (b"deleted%d" % (turn - 7), None)]
            self.append(client, producer, pairs)
            self.written += pairs
        if step == 1:
            firsts = [min(self.directory(node.data).glob("*.log")) for node in client.cluster.nodes]
            inodes = [first.stat().st_ino for first in firsts]
            client.configure(self.topic, "min.compaction.lag.ms", 0)
            assert wait_until(60, lambda: all(map(is_replaced, firsts, inodes))), "the cleaner runs"
            client.configure(self.topic, "min.compaction.lag.ms", DAY_MS)
        self.expect_written()

    def lose_tail(self, lost: list[Record]) -> None:
        self.end = lost[0].offset
        del self.written[self.end:]
        self.expect_written()

    def expect_written(self) -> None:
        living = living_pairs(self.written)
        self.expected = {name: list(living) for name in ("keys", "view", "kcat")}
        self.expected["key names"] = [key.decode() for key, _ in living]
        self.expected["key files"] = [dict(self.written)[b"changed%d" % index] for index in range(4)]

    def stir(self, client: Client) -> None:
        """The cleaner must not make a damaged log look sound."""
        super().stir(client)
        client.configure(self.topic, "min.compaction.lag.ms", 0)

    def by_protocol(self, client: Client) -> Questions:
        return {"keys": lambda: living_pairs((record.key or b"", record.value) for record in self.all_records(client))}

    def by_mount(self, node: Node) -> Questions:
        return {
            "view": lambda: living_pairs(line.rstrip(b"\n").removesuffix(b"\\N").partition(b"\t")[::2]
                                         for line in self.lines(node, ".kv/0")),
            "key names": lambda: (name for name in list_names(node, f"{self.topic}/.keys") if not name.startswith((LATE, "."))),
            "key files": lambda: (line for index in range(4) for line in self.lines(node, f".keys/changed{index}")),
        }

    def by_consumer(self, client: Client) -> Questions:
        return {"kcat": lambda: living_pairs(line.partition(b" ")[2].partition(b" ")[::2]
                                             for line in without_late(client.consume(self.topic)))}


def living_pairs(pairs: Iterable[Pair]) -> list[Pair]:
    return sorted((key, value) for key, value in dict(pairs).items() if value)


def is_replaced(file: Path, inode: int) -> bool:
    try:
        return file.stat().st_ino != inode
    except FileNotFoundError:
        return False


class Views(Topic):
    """Just large enough that a node saves the marks of a view, a key index and a Parquet file."""
    family = "views"
    settings = {"internal.segment.bytes": str(1 << 20)}

    def fill(self, client: Client, step: int) -> None:
        producer = Producer(client, None, self.slots)
        for turn in range((0, 0, 22, 1)[step]):
            keys = [b"%d.%d" % (turn, index) for index in range(50)]
            pairs: list[Pair] = [(key.ljust(240, b"k"), (b"%d %s " % (step, key)).ljust(4000, b"x")) for key in keys]
            self.append(client, producer, pairs, GZIP)
        if step == 2:  # For older copies of the cached files.
            for question in self.by_mount(client.cluster.sick).values():
                list(question())

    def write(self, client: Client, size: int = 0) -> None:
        """A new record would replace the Parquet file."""

    def table(self, node: Node) -> Iterator[object]:
        for name in list_names(node, f"{self.topic}/.parquet"):
            if name.endswith(".parquet"):
                yield hashlib.sha256(b"".join(read_lines(node, f"{self.topic}/.parquet/{name}"))).hexdigest()

    def by_protocol(self, client: Client) -> Questions:
        return {"end": lambda: [self.offset_at(client, LATEST)]}

    def by_mount(self, node: Node) -> Questions:
        return {
            "end of a view": functools.partial(self.lines, node, ".bin/0", 4_380_000),
            "key names": lambda: list_names(node, f"{self.topic}/.keys"),
            "key files": lambda: (line for key in ("0.7", "11.0", "21.49") for line in self.lines(node, f".keys/{key:k<240}")),
            "table": lambda: self.table(node),
        }
