# SPDX-License-Identifier: Apache-2.0
"""A subject is the content of one partition, with the questions that show it and a way to add to it."""
import abc
import itertools
from pathlib import Path
from typing import Callable, Iterable, Iterator

from .batches import CONTROL, Record, stored_records
from .client import Client, Place, Wrong
from .nodes import Node

Questions = dict[str, Callable[[], Iterable[object]]]
# An image is filled in steps, with a copy of the files after each. The last step is too small to begin a segment.
STEPS = range(4)
# All that a trial writes has this word in it. The questions leave it out, so their answers never change.
LATE = "late-"


def partition_of(key: str, count: int) -> int:
    """The partition of an internal topic that holds this key."""
    value = 0
    for letter in key:
        value = (31 * value + ord(letter)) & 0xFFFFFFFF
    return abs(value - (value >> 31 << 32)) % count


def names_in(prefix: str, partition: int, count: int) -> Iterator[str]:
    names = (f"{prefix}{number}" for number in itertools.count())
    return (name for name in names if partition_of(name, count) == partition)


def without_late(lines: Iterable[bytes]) -> Iterator[bytes]:
    return (line for line in lines if LATE.encode() not in line)


class Subject(abc.ABC):
    family: str
    place: Place

    def __init__(self, slot: int, slots: dict[str, int]) -> None:
        """Subjects need only slot 0 of other families. So a fault in another slot concerns one subject."""
        self.slot, self.slots = slot, slots
        self.expected: dict[str, list[object]] = {}
        self.writes = 0

    def directory(self, data: Path) -> Path:
        return data / f"{self.place[0]}-{self.place[1]}"

    def files(self, data: Path) -> list[Path]:
        return sorted(self.directory(data).rglob("*"))

    def create(self, client: Client) -> None:
        """Makes the subject's own topics, if it has any."""

    @abc.abstractmethod
    def fill(self, client: Client, step: int) -> None:
        """Also notes in `expected` the answers that follow from what it wrote. The sound cluster gives the others."""

    @abc.abstractmethod
    def by_protocol(self, client: Client) -> Questions:
        """These also raise Wrong if an acknowledged write of the trial is missing."""

    @abc.abstractmethod
    def by_mount(self, node: Node) -> Questions:
        pass

    def by_consumer(self, client: Client) -> Questions:
        return {}

    @abc.abstractmethod
    def write(self, client: Client) -> None:
        pass

    def stir(self, client: Client) -> None:
        """Makes the nodes write as many of the partition's files as it can."""
        self.write(client)

    def lose_tail(self, lost: list[Record]) -> None:
        """Expects the answers of the log without these last records."""
        raise NotImplementedError(f"no case takes the tail of {self.family}")

    def stored(self, node: Node) -> list[object]:
        """What whole replicas agree in. Each compacts its own log, so that is the last value of each key."""
        last = {record.key: record for record in stored_records(self.directory(node.data)) if not record.attributes & CONTROL}
        return [record for record in sorted(last.values()) if record.value is not None]

    def compare(self, name: str, answer: Iterable[object]) -> None:
        """Compares item by item, because what comes before an error must be right too."""
        expected = self.expected[name]
        for index, (got, wanted) in enumerate(itertools.zip_longest(answer, expected, fillvalue="the end")):
            if got != wanted:
                raise Wrong(f"item {index} of {len(expected)} is {got!r:.130}, not {wanted!r:.130}")
