# SPDX-License-Identifier: Apache-2.0
"""A meeting is a kind of user with an ordered pair of events that act on its topic. The record keeps those of the played stories."""
import itertools
import json
import time
from collections import Counter
from pathlib import Path
from typing import Any, Iterable

from .events import EVENTS
from .stage import USERS
from .story import Story

DRAWN_EVENTS = [name for name in EVENTS if name not in ("back", "correct", "enforce", "heal")]
Meeting = tuple[str, str, str]


def can_follow(first: str, second: str) -> bool:
    """True if one topic can meet these two events in this order."""
    return not first == second == "upgrade" and not set(EVENTS[first].policies).isdisjoint(EVENTS[second].policies)


def possible_meetings() -> list[Meeting]:
    return [(user, *pair) for pair in itertools.product(DRAWN_EVENTS, DRAWN_EVENTS) if can_follow(*pair) for user in USERS]


def meetings_in(story: Story) -> set[Meeting]:
    policies = {line.options["topic"]: line.options.get("policy", "delete") for line in story if line.verb == "create"}
    met: set[Meeting] = set()
    for at, user in enumerate(story):
        if user.verb in USERS:
            policy = policies[user.options["topic"]]
            events = [line.verb for line in story[at:] if line.verb in DRAWN_EVENTS and policy in EVENTS[line.verb].policies]
            met.update((user.verb, *pair) for pair in itertools.combinations(events, 2))
    return met


class Record:
    """A file with a line for each played story. Several runs may share it."""

    def __init__(self, file: Path) -> None:
        self.file, self.position = file, 0
        self.stories: list[dict[str, Any]] = []
        self.counts: Counter[Meeting] = Counter()  # Only a story without a fault counts.
        file.touch()

    def add(self, name: str, began: float, faults: int, met: Iterable[Meeting]) -> None:
        line = {"name": name, "began": round(began), "ended": round(time.time()), "faults": faults, "met": [] if faults else sorted(met)}
        with self.file.open("ab", buffering=0) as file:
            file.write(json.dumps(line).encode() + b"\n")

    def refresh(self) -> None:
        with self.file.open("rb") as file:
            file.seek(self.position)
            for line in file.read().split(b"\n")[:-1]:
                self.position += len(line) + 1
                self.stories.append(story := json.loads(line))
                self.counts.update((user, first, second) for user, first, second in story.pop("met"))

    def summary(self) -> str:
        """The hours leave out the pauses between runs."""
        self.refresh()
        seconds = reached = 0
        played: Counter[int] = Counter()
        failed: Counter[int] = Counter()
        for story in sorted(self.stories, key=lambda story: int(story["began"])):
            played[seconds // 3600] += 1
            failed[seconds // 3600] += story["faults"] > 0
            seconds += max(story["ended"] - max(story["began"], reached), 0)
            reached = max(reached, story["ended"])
        possible = possible_meetings()
        return "".join([*(f"# hour {hour + 1}: {failed[hour]} of {count} stories failed\n" for hour, count in played.items()),
                        f"# {len(self.stories)} stories in {seconds / 3600:.1f} hours had ",
                        f"{sum(meeting in self.counts for meeting in possible)} of the {len(possible)} possible meetings"])
