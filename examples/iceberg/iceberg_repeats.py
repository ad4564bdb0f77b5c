# SPDX-License-Identifier: Apache-2.0
"""Leaves out records that the table has from other offsets: those that were put back after a cut, or copied to a new topic."""
from collections import Counter
from functools import cached_property

import pyarrow as arrow
import pyarrow.compute as compute
from pyiceberg.expressions import And, EqualTo, GreaterThanOrEqual, IsNull, LessThanOrEqual, Or
from pyiceberg.table import Table

from iceberg_identity import KEY_FIELDS, Row, column_names, digest_of, table_rows
from iceberg_messages import refuse_unless_accepted
from iceberg_progress import Period, Progress
from iceberg_topic import TableFile


def microseconds(times: arrow.Array) -> arrow.Array:
    """A record without a time counts as one of 1970."""
    return times.cast(arrow.timestamp("us", "UTC")).cast(arrow.int64()).fill_null(0)


def note_displaced(progress: Progress, table: Table, partition: int, start: int) -> None:
    """Widens the period in which records may repeat rows, so that it has the partition's rows from `start` on."""
    names = column_names(table)
    condition = And(EqualTo(names["_partition"], partition), GreaterThanOrEqual(names["_offset"], start))
    for batch in table.scan(condition, (names["_timestamp"],)).to_arrow_batch_reader():
        if batch.num_rows > 0:
            bounds = [*compute.min_max(microseconds(batch[0])).as_py().values(), *(progress.displaced or ())]
            progress.displaced = Period(min(bounds), max(bounds))


def digests_of(row: Row) -> list[bytes]:
    """A column's type may have altered a decoded value. So such a row also gets a digest without its value."""
    if row.get("_schema_id") is None:
        return [digest_of(row)]
    return [digest_of(row), digest_of({field: row.get(field) for field in (*KEY_FIELDS, "_timestamp", "_headers")})]


class Repeats:
    """Counts equal records, because a topic may rightly have several. Only a record within the period causes any reading."""

    def __init__(self, table: Table, files: dict[int, list[TableFile]], progress: Progress, period: Period, accepted: list[str]) -> None:
        self.accepted, self.has_warned = accepted, False
        self.table, self.files, self.positions, self.period = table, files, dict(progress.positions), period

    def in_period(self, batch: arrow.RecordBatch) -> arrow.Array:
        times = microseconds(batch["_timestamp"])
        return compute.and_(compute.greater_equal(times, self.period.earliest), compute.less_equal(times, self.period.latest))

    @cached_property
    def surplus(self) -> Counter[bytes]:
        """The table's rows, less the records that earlier attempts have read."""
        name = column_names(self.table)["_timestamp"]
        condition = And(GreaterThanOrEqual(name, self.period.earliest), LessThanOrEqual(name, self.period.latest))
        counts = Counter(digest for row in table_rows(self.table, Or(condition, IsNull(name))) for digest in digests_of(row))
        for partition, position in self.positions.items():
            for file in self.files[partition]:
                for batch in file.batches(0, position.next):
                    counts.subtract(digest for row in batch.filter(self.in_period(batch)).to_pylist() for digest in digests_of(row))
        return counts

    def new_rows(self, batch: arrow.RecordBatch) -> arrow.RecordBatch:
        indices = compute.indices_nonzero(self.in_period(batch))
        if len(indices) == 0:
            return batch
        is_new = [True] * batch.num_rows
        for index, row in zip(indices.to_pylist(), batch.take(indices).to_pylist()):
            digests = digests_of(row)
            if self.surplus[digests[0]] > 0:
                self.surplus.subtract(digests)
                is_new[index] = False
            elif self.surplus[digests[-1]] > 0 and not self.has_warned:
                problem = (f"partition {row['_partition']}: the record at offset {row['_offset']} has the time, key and headers of a row "
                           "from another offset, but other values. It may be the same record.")
                refuse_unless_accepted(self.accepted, [problem], "similar")
                self.has_warned = True
        return batch.filter(is_new)
