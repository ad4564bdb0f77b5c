# SPDX-License-Identifier: Apache-2.0
"""Sorts the files of a real data directory into kinds. A file of an unknown kind fails the sweep."""
import dataclasses
import re
from pathlib import Path

from .subject import Subject

DIRECTORY = "directory"  # As a kind: a partition's directory, or the whole data directory.
PARTITION = r"[\w.]+-\d+/"
CACHED = r"files\.cache/[\w-]{22}\."


@dataclasses.dataclass(frozen=True)
class Kind:
    name: str
    pattern: str  # Of the path below the data directory.
    is_vital: bool = False  # Identity, Raft's files and the journal: with a fault here, a node of a cluster may refuse to start.
    is_rewritten: bool = True  # False: a node writes it once, so no later write or sync of it can fail.

    def matches(self, data: Path, file: Path) -> bool:
        return re.fullmatch(self.pattern, str(file).removeprefix(f"{data}/")) is not None


def named(name: str, is_vital: bool = False, is_rewritten: bool = True) -> Kind:
    return Kind(name.replace("/", "."), re.escape(name), is_vital, is_rewritten)


CHECKPOINTS = [f"{name}-offset-checkpoint" for name in ("recovery-point", "replication", "log-start", "cleaner")]
OF_SEGMENT = [Kind(suffix, rf"{PARTITION}\d{{20}}\.{suffix}") for suffix in ("log", "index", "timeindex", "lineindex", "txnindex", "abortindex", "snapshot")]
OF_PARTITION = [
    Kind("epochs", PARTITION + "leader-epoch-checkpoint"),
    Kind("metadata", PARTITION + r"partition\.metadata", is_rewritten=False),
    Kind("segments", PARTITION + r"topicfs\.segments"),
    Kind("resume", PARTITION + r"topicfs\.resume"),
    Kind("ticket", PARTITION + r"topicfs\.ticket", is_vital=True),  # It says which entries of the journal count.
    Kind("pieces", PARTITION + r"topicfs\.pieces"),
    Kind("marks", PARTITION + r"topicfs\.marks\.\w+", is_rewritten=False),
    Kind("key-list", CACHED + r"keys\.\d", is_rewritten=False),
    Kind("key-run", CACHED + r"keys\.[0-9a-f]{2,16}", is_rewritten=False),
    Kind("parquet", CACHED + r"table\..*\.parquet", is_rewritten=False),
    Kind("parquet-note", CACHED + r"table\..*\.parquet\.note", is_rewritten=False),
    Kind("ranges-note", CACHED + r"table\.\d+\.ranges\.note", is_rewritten=False),
    Kind("marks-note", CACHED + r"marks\.note", is_rewritten=False),
]
OF_NODE = [
    named("meta.properties", is_vital=True),
    named("topicfs.founding", is_vital=True, is_rewritten=False),
    named("topicfs.origin", is_vital=True, is_rewritten=False),
    named("topicfs.origin.copy", is_rewritten=False),
    named("topicfs.registration", is_vital=True),
    named(".lock", is_vital=True),
    named("raft/metadata1", is_vital=True, is_rewritten=False),
    named("raft/vote", is_vital=True),
    named("raft/entries", is_vital=True),
    named("raft/snapshot", is_vital=True, is_rewritten=False),
    Kind("journal", r"topicfs\.journal\.\d+", is_vital=True),
    named(".kafka_cleanshutdown"),
    named("topicfs.ignored", is_rewritten=False),
    named("topicfs.applied"),
    named("topicfs.scrub"),
    named("topicfs.pid", is_rewritten=False),
    named("topicfs.reserve", is_rewritten=False),
    *map(named, CHECKPOINTS),
    Kind("checksums", r"topicfs\.checksums-delete/sums"),
    Kind("checkpoint-copy", r"topicfs\.checksums-delete/.*-checkpoint"),
    Kind("cached-piece", r"bucket\.cache/\d+"),
]
DIRECTORIES = [Kind(DIRECTORY, "", is_vital=True), named("raft", is_vital=True), Kind("checksums-folder", r"topicfs\.checksums-delete")]
KINDS = {kind.name: kind for kind in OF_SEGMENT + OF_PARTITION + OF_NODE + DIRECTORIES}
# A kill can leave a known file under the name that it has while it is written or removed.
UNFINISHED = r"\.(tmp|new|deleted|cleaned|swap)"


def kind_of(target: str) -> Kind:
    return KINDS[re.sub(r"^(first|middle|last)\.", "", target)]


def unknown_files(data: Path) -> list[Path]:
    known = re.compile(f"{re.escape(str(data))}/({'|'.join(kind.pattern for kind in KINDS.values())})({UNFINISHED})?")
    return [file for file in data.rglob("*") if not known.fullmatch(str(file)) and not file.is_dir()]


def targets_in(data: Path, subject: Subject | None) -> dict[str, Path]:
    """One file of each kind that the subject has, or else the node. Of segments it takes the first, a middle and the last one."""
    if subject is None:
        targets = {DIRECTORY: data}
        tops = [top for top in data.iterdir() if not re.fullmatch(PARTITION, f"{top.name}/")]
        files = sorted(tops + [file for top in tops if top.is_dir() for file in top.iterdir()])
    else:
        targets, files = {DIRECTORY: subject.directory(data)}, subject.files(data)
    for kind in OF_SEGMENT + OF_PARTITION if subject else OF_NODE + DIRECTORIES:
        found = [file for file in files if kind.matches(data, file)]
        if found and kind in OF_SEGMENT:
            targets |= {f"first.{kind.name}": found[0], f"middle.{kind.name}": found[(len(found) - 1) // 2], f"last.{kind.name}": found[-1]}
        elif found:
            targets[kind.name] = found[0]
    return targets
