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


TODAY = [
    Known("a compacted partition gets a new inode number with a new mount, leader or replica, even if it has lost no record",
          "logtail", "repeats", r"policy=compact.*JOINS.*\n(stop|away|lose|move|elect|restart|kill|upgrade|omit|differ|correct|roll)"),
]
# These count only for a user that has joined under the last release, and so may still have a file that it opened.
LAST_RELEASE: list[Known] = []


def explain(fault: Fault) -> str | None:
    before = fault.story[:fault.story.index(fault.line)]
    is_old = (fault.story[0].options.get("release") == "yes" and all(line.verb != "upgrade" for line in before)
              and fault.line.options.get("at") != "client")  # `topicfs mount` is always today's program.
    return next((known.name for known in TODAY + LAST_RELEASE * is_old if known.matches(fault)), None)
