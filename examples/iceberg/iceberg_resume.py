# SPDX-License-Identifier: Apache-2.0
"""Decides at which offsets a run goes on, and refuses if the topic no longer continues the table."""
from dataclasses import dataclass, field
from typing import Any, Collection, Iterator

import pyarrow as arrow
import pyarrow.compute as compute
from pyiceberg.expressions import And, EqualTo, GreaterThanOrEqual, LessThanOrEqual
from pyiceberg.table import Table
from pyiceberg.table.snapshots import ancestors_of

from iceberg_catalog import stored_progress
from iceberg_identity import Row, canonical, column_names, key_of, table_rows
from iceberg_messages import CURRENT_STATE_REMEDIES, REMEDIES, Refusal, refuse_unless_accepted, warn
from iceberg_progress import PROGRESS_KEY, Position, Progress, Span
from iceberg_repeats import note_displaced
from iceberg_topic import TableFile, Topic


def span_of(batch: arrow.RecordBatch) -> Span:
    offsets, times = batch["_offset"], batch["_timestamp"]
    earliest, latest = (None if times.null_count else bound(times).as_py().isoformat() for bound in (compute.min, compute.max))
    return Span(batch["_partition"][0].as_py(), offsets[0].as_py(), offsets[-1].as_py(), earliest, latest)


def rows_in(table: Table, span: Span) -> Iterator[Row]:
    names = column_names(table)
    terms = [EqualTo(names["_partition"], span.partition),
             GreaterThanOrEqual(names["_offset"], span.first), LessThanOrEqual(names["_offset"], span.last)]
    if span.earliest is not None:
        terms += [GreaterThanOrEqual(names["_timestamp"], span.earliest), LessThanOrEqual(names["_timestamp"], span.latest)]
    return table_rows(table, And(*terms))


def agree(one: Any, other: Any, nulls_count: bool) -> bool:
    """Compares only the parts that have the same type on both sides, because the schemas may have changed."""
    if type(one) is not type(other):
        return not nulls_count or (canonical(one) is None) == (canonical(other) is None)
    if isinstance(one, dict):
        return all(agree(value, other.get(name), nulls_count) for name, value in one.items())
    if isinstance(one, (list, tuple)):
        return len(one) == len(other) and all(agree(*items, nulls_count) for items in zip(one, other))
    return one == other or repr(one) == repr(other)  # NaN does not equal itself.


def same_record(in_log: Row, in_table: Row, columns: Collection[str] = ()) -> bool:
    """In the given columns a null also differs from a value, unless an _error may explain it."""
    is_plain = in_log["_schema_id"] is None
    names = {"_timestamp", "_key", "_headers", "_tombstone", "_json", "_text", "_bytes"} if is_plain else set(in_log) - {"_error"}
    if "_key" in columns and (key_of(in_log) is None) != (key_of(in_table) is None):
        return False
    if not is_plain and (in_log["_error"] is not None or "_error" in in_table):
        columns = ()
    # A key moves to other columns when it gets a schema.
    return all(agree(in_log.get(name), in_table.get(name), name in columns and not name.startswith("_key")) for name in names)


@dataclass
class Resumption:
    """The files must be listed first. Then the checks also notice records that were removed just before the listing."""
    topic: Topic
    topic_id: str
    partitions: list[int]
    files: dict[int, list[TableFile]]
    table: Table
    accepted: list[str]
    is_current: bool
    # A table of the current state drops each partition's rows from this offset on.
    read_again: dict[int, int] = field(default_factory=dict)

    def refuse(self, problems: list[str], *kinds: str) -> None:
        refuse_unless_accepted(self.accepted, problems, *kinds, remedies=CURRENT_STATE_REMEDIES if self.is_current else REMEDIES)

    def decide(self) -> tuple[Progress, str | None]:
        """Returns where to go on, and the JSON that the table has stored."""
        # A snapshot's copy follows a rollback. The property outlives the expiry of snapshots.
        ancestors = ancestors_of(self.table.current_snapshot(), self.table.metadata)
        in_snapshot = next(filter(None, map(stored_progress, ancestors)), None)
        stored = in_snapshot or self.table.properties.get(PROGRESS_KEY)
        if stored is None:
            return self.begin(), None
        progress = Progress.from_json(stored)
        if progress.is_current != self.is_current:
            raise Refusal("the table has the topic's current state. Add --current, or name another table." if progress.is_current else
                          "the table has every record of the topic. For --current, name another table.")
        if in_snapshot is None:
            self.check_rollback(progress)
        self.check_identity(progress)
        self.check_cuts(progress)
        if in_snapshot is None and self.is_current:
            # No missing row reveals the rollback of a deletion.
            self.restart(progress)
        self.check_retention(progress)
        return progress, stored

    def begin(self) -> Progress:
        if self.table.scan().plan_files():
            raise Refusal("the table has rows, but no offsets of topicfs-iceberg. Name a new or an empty table.")
        positions = {partition: Position(self.topic.offset(partition, "start")) for partition in self.partitions}
        for partition, position in positions.items():
            if position.next > 0:
                warn(f"partition {partition}: the new table begins at offset {position.next}, where the log starts")
        return Progress(self.topic.path.name, self.topic_id, positions, is_current=self.is_current)

    def check_rollback(self, progress: Progress) -> None:
        """A rollback leaves the property as it is, but always removes the rows of the last commit."""
        span = progress.last_rows
        if span is None or (any(rows_in(self.table, span)) and not self.are_displaced(progress, span)):
            return
        problem = (f"the table lacks its last rows, offsets {span.first} to {span.last} of partition {span.partition}. "
                   "It was rolled back, or they were deleted.")
        self.refuse([problem], "rollback", "deleted-rows")
        progress.last_rows = None
        if "rollback" in self.accepted:
            self.rewind(progress, list(progress.positions))

    def are_displaced(self, progress: Progress, span: Span) -> bool:
        """True if the span's rows are only those of lost records, which had the same offsets and times."""
        if progress.displaced is None or progress.topic_id != self.topic_id:
            return False
        return any(not is_common for offset in (span.first, span.last)
                   for _, is_common in self.compare(span.partition, offset, offset + 1))

    def check_identity(self, progress: Progress) -> None:
        if progress.topic_id != self.topic_id:
            problem = (f"{self.topic.path.name} was made anew, or is another topic: its id is {self.topic_id}, "
                       f"and the table is from {progress.topic} with the id {progress.topic_id}.")
            self.refuse([problem], "new-topic")
            self.rewind(progress, list(progress.positions))
        progress.topic, progress.topic_id = self.topic.path.name, self.topic_id

    def check_cuts(self, progress: Progress) -> None:
        cut = [partition for partition, position in progress.positions.items() if self.is_cut(partition, position)]
        problems = [f"partition {partition}: the log was cut below offset {progress.positions[partition].next}, "
                    "up to which the table has read it." for partition in cut]
        self.refuse(problems, "cut")
        self.rewind(progress, cut)

    def is_cut(self, partition: int, position: Position) -> bool:
        if partition not in self.partitions or self.topic.offset(partition, "hwm") < position.next:
            return True
        if (mark := position.mark) is not None:
            if self.topic.first_mark(partition, mark.offset + 1, position.next) is not None:
                return True
            if self.topic.first_mark(partition, mark.offset, mark.offset + 1) == mark:
                return False
            if self.topic.has_lost(partition, mark):
                return True
        return self.last_record_differs(partition, position.next)

    def last_record_differs(self, partition: int, end: int) -> bool:
        """Compaction can remove the marked record. Then the last record that is left is compared with its row."""
        for file in reversed(self.files[partition]):
            if records := [batch[-1:].to_pylist()[0] for batch in file.batches(0, end)]:
                offset = records[-1]["_offset"]
                rows = list(rows_in(self.table, Span(partition, offset, offset, None, None)))
                if not rows:
                    return not self.topic.is_compacted()
                return not any(same_record(records[-1], row) for row in rows)
        return False

    def check_retention(self, progress: Progress) -> None:
        problems = []
        for partition in self.partitions:
            position = progress.positions.setdefault(partition, Position(0))
            start = self.topic.offset(partition, "start")
            if start > position.next:
                problems.append(f"partition {partition}: retention or a purge removed offsets {position.next} to {start - 1} "
                                "before they were appended.")
                progress.positions[partition] = Position(start)
        self.refuse(problems, "retention")

    def rewind(self, progress: Progress, partitions: list[int]) -> None:
        """Goes back to the end of the records that both the log and the table have. So a restored topic repeats no rows."""
        if partitions and self.is_current:
            self.restart(progress)
            return
        for partition in partitions:
            end = progress.positions.pop(partition).next
            if partition in self.partitions:
                progress.positions[partition] = self.after_common_records(partition, end)
                warn(f"partition {partition} goes on at offset {progress.positions[partition].next}")
            note_displaced(progress, self.table, partition, progress.positions.get(partition, Position(0)).next)

    def restart(self, progress: Progress) -> None:
        """A lost record may have replaced any earlier one, so the current state needs the whole topic again."""
        for partition in list(progress.positions):
            end = progress.positions.pop(partition).next
            self.read_again[partition] = 0
            if partition in self.partitions:
                self.read_again[partition] = min(end, self.topic.offset(partition, "start"))
                progress.positions[partition] = Position(self.read_again[partition])

    def after_common_records(self, partition: int, end: int) -> Position:
        """A common record proves nothing about the earlier ones: a corrected program repeats most of its output."""
        last_common = first_missing = None
        missing = skipped = 0
        for offset, is_common in self.compare(partition, 0, end):
            if is_common:
                last_common, skipped = offset, missing
            else:
                first_missing, missing = first_missing if missing else offset, missing + 1
        if skipped > 0:
            assert first_missing is not None
            problem = (f"partition {partition}: the table has the record at offset {last_common}, but lacks {skipped} of the earlier ones, "
                       f"first at offset {first_missing}. They are new, or their rows were changed or deleted.")
            self.refuse([problem], "missing-rows", "deleted-rows")
            if "missing-rows" in self.accepted:
                return Position(first_missing)
        if last_common is None:
            return Position(0)
        return Position(last_common + 1, self.topic.first_mark(partition, last_common, last_common + 1))

    def compare(self, partition: int, start: int, end: int) -> Iterator[tuple[int, bool]]:
        """Yields each record's offset, and whether the table has that record there."""
        columns = column_names(self.table).keys()
        for file in self.files[partition]:
            for batch in file.batches(start, end):
                records: dict[int, Row] = {}
                common = set()
                for row in rows_in(self.table, span_of(batch)):
                    records = records or {record["_offset"]: record for record in batch.to_pylist()}
                    if row["_offset"] in records and same_record(records[row["_offset"]], row, columns):
                        common.add(row["_offset"])
                yield from ((offset, offset in common) for offset in batch["_offset"].to_pylist())
