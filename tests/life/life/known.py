# SPDX-License-Identifier: Apache-2.0
"""The faults of the product that are known. A story names them, and does not fail for them."""
import re
from typing import NamedTuple

from .stage import Fault
from .story import text_of


class Known(NamedTuple):
    """A fault must match all three patterns."""
    name: str
    user: str  # The user's line.
    words: str  # What the judge says.
    story: str  # The story up to the fault, in which the user's line ends with JOINS.

    def matches(self, fault: Fault) -> bool:
        story = text_of(fault.story).replace(f"{fault.line}\n", f"{fault.line} JOINS\n")
        user = re.sub("^schemas .*reader=", "", str(fault.line))  # It has the faults of its reader.
        return bool(re.match(self.user, user) and re.match(self.words, fault.words) and re.search(self.story, story, re.S))


REMOVAL = r"\n(retention|delete-records|compaction|days|absence|roll)"
HAND_OVER = r"\n(restart|kill|upgrade|omit|differ|correct|roll)"
BEFORE_UPGRADE = r"JOINS(?!.*\nupgrade)"
MISPLACED = "skips|lacks|repeats|goes back|gets a torn|gets more empty|gets .* not selected"

TODAY = [
    Known("a compacted partition gets a new inode number with a new mount, leader or replica, even if it has lost no record",
          "logtail", "repeats", r"policy=compact.*JOINS.*\n(stop|away|lose|move|elect|restart|kill|upgrade|omit|differ|correct|roll)"),
]
# These count only for a user that has joined under the last release, and so may still have a file that it opened.
LAST_RELEASE = [
    Known("a mirror copies no offsets for five minutes after its machine has slept",
          "standby", "waits in vain until the standby has the offsets", BEFORE_UPGRADE + r".*\ndays"),
    Known("an idle registry misses a tombstone that compaction has removed", "", ".* deleted for good", r"asks=one.*JOINS.*\ndays"),
    Known("inotify reports no remote record", "rsyslog|tail.*tools=rust", "lacks", BEFORE_UPGRADE),
    Known("splice and sendfile read nothing from a stream", "(follow|group|queue).*tools=(rust|busybox)", "ends with status 0", ""),
    Known("splice stops at an earlier size once the node has lost its replica", "cat.*tools=rust", "lacks", BEFORE_UPGRADE + r".*\nmove"),
    Known("the name of an open file has a smaller size after a removal", "tail.*tools=rust", ".*file truncated", f"JOINS.*{REMOVAL}"),
    Known("each fstat resolves a selector anew", r"tail.*0@", MISPLACED, ""),
    Known("a restart loses the place of an open file after a removal",
          "read|follow|tail|rsyslog", MISPLACED, f"JOINS.*{REMOVAL}.*{HAND_OVER}"),
    Known("a restart loses the place in .raw after the gap of a transaction's marker",
          r"(read|follow|tail).*file=\S*\.raw/", MISPLACED, rf"\n(produce-)?tx .*JOINS.*{HAND_OVER}"),
    Known("the rest of a half-read record is not handed over",
          "(read|follow|tail).*pace=(idle|slow)", "gets a torn", rf"JOINS.*\nupgrade.*{REMOVAL}"),
    Known("a file keeps its number after a removal while another program has it open",
          "logtail", MISPLACED, rf"\n(read|tail|rsyslog).*{REMOVAL}"),
    Known("a file without a replica keeps its number after compaction",
          "logtail.*at=no-replica", MISPLACED, r"JOINS.*\n(compaction|days)"),
]


def explain(fault: Fault) -> str | None:
    before = fault.story[:fault.story.index(fault.line)]
    is_old = (fault.story[0].options.get("release") == "yes" and all(line.verb != "upgrade" for line in before)
              and fault.line.options.get("at") != "client")  # `topicfs mount` is always today's program.
    return next((known.name for known in TODAY + LAST_RELEASE * is_old if known.matches(fault)), None)
