# SPDX-License-Identifier: Apache-2.0
"""How far a table has read its topic. Each commit stores this as JSON, which later releases must be able to read."""
import json
from dataclasses import asdict, dataclass
from typing import NamedTuple

from iceberg_messages import Failure
from iceberg_topic import Mark

PROGRESS_KEY = "topicfs.progress"
VERSION = 1
# Releases without --current must not append to a table of the current state.
CURRENT_STATE_VERSION = 2


class Position(NamedTuple):
    next: int
    mark: Mark | None = None  # The last record before `next`. Transactions leave a gap between the two.


class Span(NamedTuple):
    """The bounds of some rows of one partition, by which a scan finds them. The times are in ISO 8601."""
    partition: int
    first: int
    last: int
    earliest: str | None
    latest: str | None


class Period(NamedTuple):
    """In microseconds since 1970."""
    earliest: int
    latest: int


@dataclass
class Progress:
    topic: str
    topic_id: str
    positions: dict[int, Position]
    last_rows: Span | None = None
    displaced: Period | None = None  # The times of the rows whose offsets the topic has given up.
    caught_up_ms: int = 0  # Every unread record became visible after this time.
    is_current: bool = False

    def to_json(self) -> str:
        version = CURRENT_STATE_VERSION if self.is_current else VERSION
        return json.dumps({"version": version, **asdict(self)}, separators=(",", ":"))

    @staticmethod
    def from_json(text: str) -> "Progress":
        try:
            stored = json.loads(text)
            if stored["version"] not in (VERSION, CURRENT_STATE_VERSION):
                raise Failure("a later release of topicfs-iceberg has written this table")
            positions = {int(partition): Position(offset, mark and Mark(*mark))
                         for partition, (offset, mark) in stored["positions"].items()}
            return Progress(stored["topic"], stored["topic_id"], positions, stored["last_rows"] and Span(*stored["last_rows"]),
                            stored.get("displaced") and Period(*stored["displaced"]), int(stored.get("caught_up_ms", 0)),
                            stored.get("is_current", False))
        except (KeyError, TypeError, ValueError) as error:
            raise Failure(f"the table's {PROGRESS_KEY} is damaged: {error!r}") from error
