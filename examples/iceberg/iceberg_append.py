# SPDX-License-Identifier: Apache-2.0
"""Appends a topic's new rows in commits of bounded size. Each commit has the rows, their columns and the offsets."""
from dataclasses import dataclass

import pyarrow as arrow
from pyiceberg.catalog import Catalog

from iceberg_catalog import expire_snapshots, open_table, stored_progress
from iceberg_messages import Changed, Failure, Refusal, warn
from iceberg_policy import Options, Policy
from iceberg_progress import PROGRESS_KEY, Position
from iceberg_resume import Resumption, span_of
from iceberg_topic import Topic

COMMIT_BYTES = 64 << 20
ATTEMPTS_WITHOUT_PROGRESS = 10


def count_rows(count: int) -> str:
    return "1 row" if count == 1 else f"{count} rows"


def first_error(batch: arrow.RecordBatch) -> str:
    row = batch.select(["_partition", "_offset", "_error"]).drop_null()[:1].to_pylist()[0]
    return f"partition {row['_partition']}, offset {row['_offset']}: {row['_error']!r}"


def count_errors(batch: arrow.RecordBatch) -> int:
    return batch.num_rows - batch["_error"].null_count


@dataclass
class Run:
    topic: Topic
    catalog: Catalog
    table_name: str
    accepted: list[str]
    is_strict: bool
    proposes: bool
    mode: str | None
    rewrite_mib: int
    rows: int = 0
    errors: int = 0
    first_error: str = ""

    def complete(self) -> None:
        try:
            self.repeat_attempts()
        finally:
            if self.errors > 0:
                warn(f"appended {count_rows(self.errors)} with an _error, first at {self.first_error}")
        print(f"appended {count_rows(self.rows)} to {self.table_name}")

    def repeat_attempts(self) -> None:
        failures, last_stored = 0, None
        while True:
            stored = last_stored
            try:
                attempt = Attempt(self)
                stored = attempt.stored
                attempt.append_all()
                attempt.policy.report_table()
                return
            except Changed as change:
                failures = failures + 1 if stored == last_stored else 1
                last_stored = stored
                if failures == ATTEMPTS_WITHOUT_PROGRESS:
                    raise Failure(f"gave up after {failures} attempts: {change}") from change

    def count(self, batch: arrow.RecordBatch) -> None:
        self.rows += batch.num_rows
        self.errors += count_errors(batch)
        if self.errors > 0 and not self.first_error:
            self.first_error = first_error(batch)


class Attempt:
    """Appends the records that the topic has at the attempt's start, unless the topic or the table changes under it."""

    def __init__(self, run: Run) -> None:
        self.run, self.topic = run, run.topic
        # The order matters. The table is read first, so that another run's offsets are never beyond these ends.
        # The last records are marked before the listing and checked before each commit, which reveals a cut in between.
        self.table = open_table(run.catalog, run.table_name)
        topic_id, partitions = self.topic.id(), self.topic.partitions()
        self.stable_ends = {partition: self.topic.offset(partition, "lso") for partition in partitions}
        self.last_records = {partition: self.topic.last_mark(partition) for partition in partitions}
        # A proposal at this point has seen every record that the attempt appends.
        if run.proposes and any(self.last_records.values()):
            self.topic.register_proposal()
        self.files = self.topic.files()
        self.progress, self.stored = Resumption(self.topic, topic_id, partitions, self.files, self.table, run.accepted).decide()
        options = Options(run.mode, run.rewrite_mib, run.accepted, run.is_strict, run.proposes)
        self.policy = Policy(self.table, self.topic.path, self.files, options)
        self.batches: list[arrow.RecordBatch] = []
        self.bytes = 0

    def append_all(self) -> None:
        for partition, last in self.last_records.items():
            end = 0 if last is None else last.offset + 1
            for file in self.files[partition]:
                for batch in file.batches(self.progress.positions[partition].next, end):
                    self.add(partition, batch)
            # Only transaction markers and aborted records follow. It is no loss when retention removes those.
            position = self.progress.positions[partition]
            if end <= position.next < self.stable_ends[partition]:
                self.progress.positions[partition] = Position(self.stable_ends[partition], position.mark)
        if self.batches or self.progress.to_json() != self.stored or self.policy.needs_commit():
            self.commit()

    def add(self, partition: int, batch: arrow.RecordBatch) -> None:
        if self.run.is_strict and count_errors(batch) > 0:
            raise Refusal(f"a row has an _error at {first_error(batch)}\nRegister a schema that fits, or run once without --strict.")
        if self.batches and (self.bytes >= COMMIT_BYTES or batch.schema != self.batches[0].schema):
            self.commit()
        self.batches.append(batch)
        self.bytes += batch.nbytes
        span = self.progress.last_rows = span_of(batch)
        self.progress.positions[partition] = Position(span.last + 1, self.topic.first_mark(partition, span.last, span.last + 1))

    def check_topic(self) -> None:
        if self.topic.id() != self.progress.topic_id:
            raise Changed("the topic was made anew")
        for partition in {batch["_partition"][0].as_py() for batch in self.batches}:
            last = self.last_records[partition]
            assert last is not None
            if self.topic.has_lost(partition, last):
                raise Changed(f"the log of partition {partition} was cut")

    def commit(self) -> None:
        self.check_topic()
        stored = self.progress.to_json()
        with self.table.transaction() as transaction:
            rows = self.policy.prepare(transaction, self.batches, self.stored)
            # Offsets without rows get a snapshot too, because only snapshots make two commits conflict.
            transaction.append(rows, {PROGRESS_KEY: stored, **self.policy.summary})
            transaction.set_properties({PROGRESS_KEY: stored})
        self.policy.report_commit()
        for batch in self.batches:
            self.run.count(batch)
        self.batches, self.bytes, self.stored = [], 0, stored
        expire_snapshots(self.table)
        # A commit returns the newest metadata, which may include another run's commit or a rollback.
        if stored_progress(self.table.current_snapshot()) != stored:
            raise Changed("another writer has changed the table")
