# SPDX-License-Identifier: Apache-2.0
"""Lists the cases that an image allows, and packs independent ones into one start of a cluster."""
import collections
import dataclasses
from pathlib import Path
from typing import Iterator, NamedTuple

from .faults import CALLS, ERRNOS, OF_BYTES, OF_DATA, OF_LIST, OF_SEGMENTS, OTHER_NODE, is_possible, nature_of
from .image import LAYOUTS, Image
from .kinds import DIRECTORY, kind_of, targets_in

NODE = "node"  # In place of a family: the file belongs to no partition.
NO_FAULT = "none"
MOMENTS = ("stopped", "killed", "running", "serving")
LAYOUT_OF = {NODE: "node", "schemas": "node", "records": "logs", "keys": "logs", "offsets": "logs", "transactions": "logs",
             "queues": "logs", "views": "derived", "tiered": "derived", "bucket": "derived"}
# `records` has every case of a log's files. The other families add the files that they use in their own way.
SEGMENTS = ("first.log", "middle.log", "last.log")
TARGETS = {
    "keys": (*SEGMENTS, "middle.index", "middle.lineindex", "segments", DIRECTORY),
    "offsets": (*SEGMENTS, "middle.index", "segments", DIRECTORY),
    "transactions": (*SEGMENTS, "segments", DIRECTORY),
    "queues": (*SEGMENTS, "segments", DIRECTORY),
    "schemas": SEGMENTS,
    "tiered": ("first.log", "pieces", "metadata", "segments"),
    "views": ("marks", "key-list", "key-run", "parquet", "parquet-note", "ranges-note", "marks-note"),
    "bucket": ("cached-piece",),
}
# A start after a crash uses these files of the node in another way than a start after a clean stop.
USED_AFTER_CRASH = ("journal", "meta.properties", "raft.entries", "recovery-point-offset-checkpoint", "checksums", "topicfs.pid")


class Case(NamedTuple):
    size: int
    moment: str
    family: str
    target: str
    fault: str
    second: str = ""  # Another fault at the same time.

    def __str__(self) -> str:
        return "/".join(map(str, self[:-1])) + (f"+{self.second}" if self.second else "")

    @property
    def is_of_node(self) -> bool:
        return self.family in (NODE, "bucket")

    @property
    def backup_repairs(self) -> bool:
        return (self.family, self.target) == ("tiered", "first.log") and \
            self.fault in ("missing", "empty", "cut", "cut-between", "zeroed", "flipped")


@dataclasses.dataclass
class Plan:
    """One trial. Its cases have the same moment and nature of fault, and each has a partition of its own."""
    image: Image
    cases: list[Case]


def older_files(image: Image, data: Path, file: Path) -> list[Path]:
    return [copy / file.relative_to(data) for copy in image.older_copies()]


def moments_of(family: str, target: str) -> tuple[str, ...]:
    if family == NODE:
        return ("stopped", "killed", "running") if target in USED_AFTER_CRASH else ("stopped", "running")
    return {"records": MOMENTS, "views": ("stopped", "serving"), "tiered": ("stopped", "serving"), "bucket": ("serving",),
            "schemas": ("stopped", "running")}.get(family, ("stopped", "killed", "running"))


def faults_of(family: str, target: str, moment: str) -> Iterator[str]:
    yield from OF_BYTES
    yield "unreadable"
    if family != "schemas":
        yield from OF_SEGMENTS
    if family == "records" and moment in ("killed", "serving") or family in ("schemas", "views"):
        return
    if family in (NODE, "records"):
        yield "forbidden"
    if (family, target) == ("records", "last.log"):
        yield from (f"{call}-{name}" for call in CALLS for name in ERRNOS)
    elif (family, target, moment) == (NODE, DIRECTORY, "running"):
        yield from (f"{call}-{name}" for call in CALLS for name in ("EIO", "ENODATA", "ENOSPC", "EROFS"))
    elif target == DIRECTORY and moment != "killed":
        yield from (f"{call}-EIO" for call in CALLS)
    elif kind_of(target).is_rewritten and not target.startswith(("first.", "middle.")) and (family == NODE or moment != "killed"):
        yield from ("write-EIO", "sync-EIO")


def pairs_of(family: str, target: str) -> Iterator[tuple[str, str]]:
    """A loss together with the files that would show it, or with a loss on another node."""
    if family == "tiered" and target in ("first.log", "pieces"):
        yield "missing", "no-list"
    elif family in ("records", "keys", "offsets") and target in SEGMENTS:
        yield from (("missing", second) for second in (*OF_LIST, *OF_DATA, OTHER_NODE) if second != "torn-list" or family == "records")
        yield "flipped", OTHER_NODE
        if target == "middle.log":
            yield "cut-between", "no-list"
    elif family in ("records", "keys", "offsets") and target == DIRECTORY:
        yield from ((fault, second) for fault in ("empty", "older") for second in OF_DATA)


def cases_of(image: Image) -> Iterator[Case]:
    for family in (family for family, layout in LAYOUT_OF.items() if layout == image.layout):
        subject = next((subject for subject in reversed(image.subjects) if subject.family == family), None)
        for moment in MOMENTS:
            data = image.data("stopped" if moment == "stopped" else "killed")
            if family == NODE:
                yield Case(image.size, moment, NODE, DIRECTORY, NO_FAULT)
            for target, file in targets_in(data, subject).items():
                if target in TARGETS.get(family, (target,)) and moment in moments_of(family, target):
                    yield from (Case(image.size, moment, family, target, fault) for fault in faults_of(family, target, moment)
                                if is_possible(file, fault, older_files(image, data, file)))
                    if moment in ("stopped", "killed"):
                        yield from (Case(image.size, moment, family, target, fault, second) for fault, second in pairs_of(family, target)
                                    if image.size > 1 or target == "middle.log" and second in (*OF_LIST, "no-era"))


def pack(image: Image, cases: list[Case]) -> list[Plan]:
    """Slot 0 of a family stays sound, unless it is the only one."""
    plans: dict[object, Plan] = {}
    taken: collections.Counter[object] = collections.Counter()
    for case in cases:
        group = (case.moment, nature_of(case.fault), "" if case.second in OF_LIST else case.second)
        turn = taken[group, case.family] // max(LAYOUTS[image.layout].get(case.family, 0) - 1, 1)
        taken[group, case.family] += 1
        # A bad ticket takes the node out of every ISR, which would hide the other faults of the trial.
        is_alone = case.is_of_node or case.target == "ticket" and case.moment == "killed"
        plans.setdefault(case if is_alone else (group, turn), Plan(image, [])).cases.append(case)
    return list(plans.values())
