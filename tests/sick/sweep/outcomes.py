# SPDX-License-Identifier: Apache-2.0
"""How a case can end, and which ends are allowed."""
import enum
from typing import NamedTuple

from .cases import NO_FAULT, Case
from .kinds import kind_of


class Outcome(enum.Enum):
    """From the best to the worst. A case has the worst that its trial saw."""
    UNMET = "right, and the node never met the fault"
    RIGHT = "right"
    RIGHT_LATER = "right, after a read on the sick node's mount had failed"
    ADMITTED = "right, but for a loss that the manual admits"
    REFUSED = "refused to start, naming the step"
    ERROR = "error"
    NO_STEP = "refused to start, naming no step"
    NOT_REPAIRED = "not repaired"
    ENDED = "crashed or hung"
    WRONG = "wrong with status 0"
    SPREAD = "spread"

    @property
    def rank(self) -> int:
        return list(Outcome).index(self)


class Result(NamedTuple):
    case: Case
    outcome: Outcome
    detail: str

    def is_allowed(self) -> bool:
        if self.case.fault == NO_FAULT:
            return self.outcome is Outcome.RIGHT
        if self.outcome is Outcome.REFUSED:
            is_read_at_start = self.case.is_of_node or (self.case.target, self.case.moment) == ("ticket", "killed")
            return self.case.size == 1 or is_read_at_start and kind_of(self.case.target).is_vital
        if self.outcome in (Outcome.ERROR, Outcome.ADMITTED):
            return self.case.size == 1 and not self.case.backup_repairs
        return self.outcome in (Outcome.UNMET, Outcome.RIGHT, Outcome.RIGHT_LATER)
