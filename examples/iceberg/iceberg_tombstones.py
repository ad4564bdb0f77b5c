# SPDX-License-Identifier: Apache-2.0
"""Finds the keys whose tombstones compaction has removed before a run could read them."""
import time
from typing import Iterator, NamedTuple

import pyarrow as arrow
from pyiceberg.expressions import And, EqualTo, GreaterThanOrEqual, LessThan
from pyiceberg.table import Table

from iceberg_identity import (BINARY, KEY_COLUMN, KEY_FIELDS, Row, column_names, former_keys, has_decoded_keys, key_of, keys_of,
                              table_rows, undecoded_ids)
from iceberg_messages import warn
from iceberg_progress import Progress
from iceberg_topic import TableFile, Topic


class Missed(NamedTuple):
    partition: int
    gap: int  # The first unread offset that has no record.
    last_rows: dict[str, Row]  # By key.

    def problem(self) -> str:
        example = next(iter(self.last_rows.values()))["_offset"]
        return (f"partition {self.partition}: compaction removed the tombstones of {len(self.last_rows)} of the table's keys "
                f"before they were appended. One is the key at offset {example}.")

    def tombstones(self, schema: arrow.Schema) -> arrow.RecordBatch:
        common = {"_partition": self.partition, "_offset": self.gap, "_tombstone": True,
                  "_error": "compaction removed this tombstone, so its offset and time are estimates"}
        key_type = arrow.struct([field for field in schema if field.name in KEY_FIELDS])
        rows = [fitted | common for row in self.last_rows.values() if (fitted := fit_key(row, key_type))]
        if count := len(self.last_rows) - len(rows):
            warn(f"partition {self.partition}: {count} of those keys get no tombstone, because the topic's keys now have another type")
        return arrow.RecordBatch.from_pylist(rows, schema)


def fit_key(row: Row, key_type: arrow.StructType) -> Row | None:
    """Moves a key of text to the column that now has such keys. Returns None if the topic's columns cannot hold the key."""
    text = row.get("_key_text", row.get("_key"))
    moved = row | {"_key": None, "_key_text" if "_key_text" in key_type.names else "_key": text}
    for candidate in row, moved:
        try:
            if key_of(arrow.scalar(candidate, key_type).as_py()) == key_of(row):
                return candidate
        except (arrow.ArrowException, TypeError, OverflowError):
            continue
    return None


def first_gap(files: list[TableFile], start: int, end: int) -> int:
    expected = start
    for file in files:
        for batch in file.batches(start, end):
            for offset in batch["_offset"].to_pylist():
                if offset != expected:
                    return expected
                expected += 1
    return expected


def living_keys(table: Table, partition: int, start: int, end: int) -> dict[str, Row]:
    names = column_names(table)
    condition = And(EqualTo(names["_partition"], partition), GreaterThanOrEqual(names["_offset"], start), LessThan(names["_offset"], end))
    fields = [KEY_COLUMN] if KEY_COLUMN in names else [*KEY_FIELDS, "_timestamp", "_tombstone"]
    latest: dict[str, Row] = {}
    for row in table_rows(table, condition, [*fields, "_offset", "_key_schema_id"]):
        key = row.get(KEY_COLUMN) or key_of(row)
        if key is not None and row["_offset"] >= latest.get(key, row)["_offset"]:
            latest[key] = row
    return {key: row for key, row in latest.items() if not row.get("_tombstone")}


def absent_keys(topic: Topic, files: list[TableFile], rows: dict[str, Row]) -> dict[str, Row]:
    """Returns the rows whose keys the files surely lack. It uses up `rows`."""
    has_binary_keys, undecoded = any(key.startswith(BINARY) for key in rows), set[int]()
    for file in files:
        for batch in file.batches(0, file.last + 1):
            former = former_keys(topic, batch) if has_binary_keys and has_decoded_keys(batch) else []
            for key in filter(None, [*keys_of(batch), *former]):
                rows.pop(key, None)
            if not rows:
                return {}
            undecoded |= undecoded_ids(batch)
    absent = {key: row for key, row in rows.items() if key.startswith(BINARY) or row.get("_key_schema_id") not in undecoded}
    if count := len(rows) - len(absent):
        warn(f"cannot tell whether {count} of the table's keys were deleted, because some of the topic's keys cannot be decoded")
    return absent


def missed_tombstones(topic: Topic, files: dict[int, list[TableFile]], table: Table, progress: Progress) -> Iterator[Missed]:
    """Compaction keeps a record of each living key. Comparing all keys is slow, so only a late run that meets a gap does it."""
    # The other half is a margin for clocks that differ, and for the time that this run takes.
    if not topic.is_compacted() or 0 <= time.time() * 1000 - progress.caught_up_ms < topic.delete_retention_ms() / 2:
        return
    for partition, position in progress.positions.items():
        start, end = topic.offset(partition, "start"), topic.offset(partition, "lso")
        if position.next <= start or (gap := first_gap(files[partition], position.next, end)) >= end:
            continue
        try:
            rows = living_keys(table, partition, start, position.next)
        except (ValueError, NotImplementedError) as error:
            # pyiceberg appends to a table with equality deletes, but cannot read it.
            if progress.is_current:
                raise
            warn(f"partition {partition}: cannot search the table for keys whose tombstones were missed: {error}")
            continue
        # This listing is new, because a key's only record may be later than the attempt's files.
        listing = topic.files()
        # A displaced row's record may now be in any partition.
        others = [file for other in listing if other != partition for file in listing[other]] if progress.displaced else []
        rows = absent_keys(topic, listing[partition] + others, rows)
        # Retention deletes no key, and may have gone on meanwhile.
        start = topic.offset(partition, "start")
        if rows := {key: row for key, row in rows.items() if row["_offset"] >= start}:
            yield Missed(partition, gap, rows)
