# SPDX-License-Identifier: Apache-2.0
"""Damages the files of replicas, and tells when they are repaired."""
from pathlib import Path

from sweep.batches import CONTROL, next_offset, records_of, split
from sweep.client import Failed, Place
from sweep.nodes import Node
from sweep.topics import EARLIEST

from .contents import difference, directory_of
from .world import World, require


def segments_in(node: Node, place: Place) -> list[Path]:
    return sorted(directory_of(node, place).glob("*.log"))


def bytes_of(segment: Path) -> bytes:
    try:
        return segment.read_bytes()
    except FileNotFoundError:  # Tiering or a repair has just removed it.
        return b""


class Damage:
    def __init__(self, world: World) -> None:
        self.world = world
        self.places: set[Place] = set()
        self.flipped: list[tuple[Node, Place, bytes]] = []

    def note(self, node: Node, place: Place) -> None:
        self.places.add(place)
        self.world.harmed.add((node.number, place[0]))

    def closed_segments(self, node: Node, place: Place) -> list[Path]:
        """Leaves out a segment that begins below the log start, where no node repairs anything."""
        start = self.world.offset_at(place, EARLIEST)
        return [segment for segment in segments_in(node, place)[:-1] if int(segment.stem) >= start]

    def flip(self, node: Node, place: Place, offset: int) -> None:
        """Changes a bit in the first batch of records from the offset on. Each node gets another bit."""
        for segment in self.closed_segments(node, place):
            try:
                file = segment.open("r+b")
            except FileNotFoundError:
                continue
            with file:
                for at, batch in split(file.read()):
                    if next_offset(batch) > offset and any(not record.attributes & CONTROL for record in records_of(batch)):
                        rotten = batch[:-3] + bytes([batch[-3] ^ 1 << node.number]) + batch[-2:]
                        self.note(node, place)
                        self.flipped.append((node, place, rotten))
                        file.seek(at)
                        file.write(rotten)
                        return

    def lose(self, node: Node, place: Place, which: slice) -> None:
        """Removes closed segments of a stopped node, with their indexes."""
        for segment in segments_in(node, place)[:-1][which]:
            self.note(node, place)
            for file in segment.parent.glob(f"{segment.stem}.*"):
                file.unlink()

    def is_repaired(self) -> bool:
        for node, place, rotten in self.flipped:
            if any(rotten in bytes_of(segment) for segment in segments_in(node, place)):
                raise Failed(f"node {node.number} keeps the damaged batch of {place}")
        for place in self.places:
            if words := difference(self.world, place):
                raise Failed(words)
        return True

    def await_repair(self) -> None:
        require("the damage is repaired", self.is_repaired)
