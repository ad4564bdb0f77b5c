# SPDX-License-Identifier: Apache-2.0
"""Compares the replicas of a partition by their files. They may have compacted, rolled and expired at different moments."""
from pathlib import Path

from sweep.batches import CONTROL, TRANSACTIONAL, Record, next_offset, split, stored_records
from sweep.client import Failed, Place, Wrong
from sweep.nodes import Node
from sweep.topics import EARLIEST

from .world import World, require

COMMIT_KEY = b"\0\0\0\1"
Contents = set[tuple[Record, str]]  # Each record is committed, aborted or open.


def directory_of(node: Node, place: Place) -> Path:
    return node.data / ("%s-%d" % place)


def contents_of(records: list[Record], is_compacted: bool) -> Contents:
    """Of a compacted log, only the records that no compaction may remove."""
    contents: Contents = set()
    fates: dict[int, str] = {}
    keys: set[bytes] = set()
    for record in reversed(records):
        if record.attributes & CONTROL:
            fates[record.producer] = "committed" if record.key == COMMIT_KEY else "aborted"
            continue
        fate = fates.get(record.producer, "open") if record.attributes & TRANSACTIONAL else "committed"
        if not is_compacted or fate == "open" or (fate == "committed" and record.key not in keys and record.value is not None):
            contents.add((record, fate))
        if fate == "committed" and record.key is not None:
            keys.add(record.key)
    return contents


def read_replica(directory: Path, start: int) -> tuple[range, list[Record]]:
    """The offsets and records on the disk. It fails if a segment changes meanwhile."""
    def listing() -> dict[Path, int]:
        return {file: file.stat().st_size for file in directory.glob("*.log*") if file.suffix in (".log", ".swap")}

    try:
        files, records = listing(), stored_records(directory, start)
        if not files:
            return range(0), []
        ends = [next_offset(batch) for _, batch in split(max(files).read_bytes())]
        if files == listing() and all(file.suffix == ".log" for file in files):
            return range(int(min(files).stem), max([int(max(files).stem), *ends])), records
    except FileNotFoundError:
        pass
    raise Failed(f"{directory.name} is being changed")


def difference(world: World, place: Place) -> str | None:
    asked = {"Resources": [{"ResourceType": 2, "ResourceName": place[0], "ConfigurationKeys": ["cleanup.policy"]}]}
    is_compacted = "compact" in world.client.ask(place, "describe_configs", 1, asked)["Results"][0]["Configs"][0]["Value"]
    start = world.offset_at(place, EARLIEST)
    replicas = {node.number: read_replica(directory_of(node, place), start) for node in world.holders_of(place)}
    if len(ends := {offsets.stop for offsets, _ in replicas.values()}) > 1:
        raise Failed(f"the replicas end at {sorted(ends)}")
    start = max(start, *(offsets.start for offsets, _ in replicas.values()))
    contents = {number: contents_of([record for record in records if record.offset >= start], is_compacted)
                for number, (_, records) in replicas.items()}
    for number, own in contents.items():
        if extra := own - own.intersection(*contents.values()):
            record, fate = min(extra, key=lambda pair: pair[0].offset)
            return f"the replicas of {place} differ: node {number} has the {fate} record {record.key!r:.40} at {record.offset}"
    return None


def compare_replicas(world: World) -> None:
    """Also those of the internal topics."""
    def agree(place: Place) -> bool:
        if words := difference(world, place):
            raise Wrong(words)
        return True

    for topic in world.client.insist(world.client.informant.number, "metadata", 1, {"Topics": None})["Topics"]:
        for part in topic["Partitions"]:
            if len(part["ReplicaNodes"]) > 1:
                place = topic["Name"], part["PartitionIndex"]
                require(f"the replicas of {place} can be compared", lambda: agree(place))
