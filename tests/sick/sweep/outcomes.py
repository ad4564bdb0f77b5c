# SPDX-License-Identifier: Apache-2.0
"""How a case can end, and which ends are allowed."""
import enum
import fnmatch
from typing import NamedTuple

from .cases import NO_FAULT, Case
from .kinds import kind_of


class Outcome(enum.Enum):
    """From the best to the worst. A case has the worst that its trial saw."""
    UNMET = "right, and the node never met the fault"
    RIGHT = "right"
    RIGHT_LATER = "right, after a read on the sick node's mount had failed"
    REFUSED = "refused to start, naming the step"
    ERROR = "error"
    NO_STEP = "refused to start, naming no step"
    NOT_REPAIRED = "not repaired"
    ENDED = "crashed or hung"
    UNDETECTABLE = "wrong, and no node can detect it"
    WRONG = "wrong with status 0"
    SPREAD = "spread"

    @property
    def rank(self) -> int:
        return list(Outcome).index(self)


# Patterns of cases, with the reason why no node can detect them. The manual's page on durability lists the same.
UNDETECTABLE: dict[str, str] = {
    "1/*/node/directory/missing": "a node without a data directory looks like a new one",
    "1/*/node/directory/empty": "a node with an empty data directory looks like a new one",
    "1/*/node/directory/older": "all files of an old copy of the data directory agree with each other",
    **{f"1/killed/*/{fault}": "behind the last checkpoint and the journal's last entry, lost bytes look like a torn write"
       for fault in ("last.log/cut*", "last.log/older", "last.log/empty", "last.log/missing",
                     "last.log/zeroed", "directory/empty", "directory/older")},
}


class Result(NamedTuple):
    case: Case
    outcome: Outcome
    detail: str

    def excused(self) -> "Result":
        if "with the fault:" in self.detail and self.case.moment == "running":
            return self  # Until it restarts, the node knows what it had.
        for pattern, reason in UNDETECTABLE.items():
            if self.outcome is Outcome.WRONG and fnmatch.fnmatchcase(str(self.case), pattern):
                return Result(self.case, Outcome.UNDETECTABLE, reason)
        return self

    def is_allowed(self) -> bool:
        if self.case.fault == NO_FAULT:
            return self.outcome is Outcome.RIGHT
        if self.outcome is Outcome.REFUSED:
            is_read_at_start = self.case.is_of_node or (self.case.target, self.case.moment) == ("ticket", "killed")
            return self.case.size == 1 or is_read_at_start and kind_of(self.case.target).is_vital
        if self.outcome is Outcome.ERROR:
            return self.case.size == 1
        return self.outcome in (Outcome.UNMET, Outcome.RIGHT, Outcome.RIGHT_LATER, Outcome.UNDETECTABLE)
