# SPDX-License-Identifier: Apache-2.0
"""Keeps each key's latest row in a table. pyiceberg writes no delete files, so a run rewrites the files that have a changed key.

A run is one commit. Otherwise a key's old value in one partition could follow its tombstone from another.
"""
from functools import cached_property

import pyarrow as arrow
import pyarrow.compute as compute
from pyiceberg.expressions import AlwaysTrue, NotStartsWith, StartsWith
from pyiceberg.io.pyarrow import ArrowScan, _dataframe_to_data_files
from pyiceberg.table import DataScan, Transaction

from iceberg_append import Attempt, Run, count_rows
from iceberg_debezium import TRUNCATE, operations_of
from iceberg_identity import BINARY, KEY_COLUMN, Row, column_names, former_keys, has_decoded_keys, keys_of, table_rows, undecoded_ids
from iceberg_messages import Changed, Refusal, refuse_unless_accepted
from iceberg_progress import PROGRESS_KEY
from iceberg_repeats import microseconds
from iceberg_resume import span_of
from iceberg_tombstones import Missed

BUFFER_BYTES = 64 << 20
OPERATION = "_topicfs_operation"
PLACE = [KEY_COLUMN, "_partition", "_offset", "_timestamp"]


def keep_last(batches: list[arrow.RecordBatch], group: list[str], order: list[str]) -> list[arrow.RecordBatch]:
    """Keeps the last row of each group. It empties `batches` as it goes, to save memory."""
    if not batches:
        return []
    places = arrow.Table.from_batches(batch.select(PLACE) for batch in batches)
    numbers = arrow.array(range(places.num_rows), arrow.int64())
    places = places.set_column(PLACE.index("_timestamp"), "_timestamp", microseconds(places["_timestamp"]))
    places = places.append_column("number", numbers).sort_by([(name, "ascending") for name in order])
    is_last = compute.is_in(numbers, places.group_by(group, use_threads=False).aggregate([("number", "last")])["number_last"])
    kept = []
    while batches:
        batch = batches.pop(0)
        kept.append(batch.filter(is_last[:batch.num_rows]))
        is_last = is_last[batch.num_rows:]
    return [batch for batch in kept if batch.num_rows > 0]


def precedes(rows: arrow.Table, event: Row) -> arrow.Array:
    """Offsets order only one partition."""
    return compute.if_else(compute.equal(rows["_partition"], event["_partition"]), compute.less(rows["_offset"], event["_offset"]),
                           compute.less(microseconds(rows["_timestamp"]), microseconds(arrow.array([event["_timestamp"]]))[0]))


class CurrentRun(Run):
    is_current = True
    removed = 0

    def attempt(self) -> Attempt:
        return CurrentAttempt(self)

    def summary(self) -> str:
        return f"wrote {count_rows(self.rows)} to {self.table_name}, and removed {self.removed}"


class CurrentAttempt(Attempt):
    run: CurrentRun

    def __init__(self, run: CurrentRun) -> None:
        super().__init__(run)
        if KEY_COLUMN not in column_names(self.table) and self.table.scan().plan_files():
            raise Refusal(f"the table has lost its column {KEY_COLUMN}, by which a run finds a key's row. Name a new table.")
        self.changed_keys: list[arrow.Array] = []
        self.truncations: dict[int, Row] = {}
        self.has_keyless = False
        self.reduced_bytes = self.removed = 0

    def add_missed(self, missed: list[Missed]) -> None:
        self.changed_keys += [arrow.array(list(of_partition.last_rows)) for of_partition in missed]

    @cached_property
    def has_binary_keys(self) -> bool:
        name = column_names(self.table).get(KEY_COLUMN)
        return name is not None and any(table_rows(self.table, StartsWith(name, BINARY), [KEY_COLUMN]))

    @cached_property
    def decoded_ids(self) -> set[int | None]:
        names = column_names(self.table)
        if not {KEY_COLUMN, "_key_schema_id"} <= names.keys():
            return set()
        return {row.get("_key_schema_id") for row in table_rows(self.table, NotStartsWith(names[KEY_COLUMN], BINARY), ["_key_schema_id"])}

    def match_other_forms(self, batch: arrow.RecordBatch) -> None:
        """A key is bytes while its schema is unknown, and a decoded value otherwise."""
        if has_decoded_keys(batch) and self.has_binary_keys:
            self.changed_keys.append(arrow.array(former_keys(self.topic, batch), arrow.string()))
        for schema_id in undecoded_ids(batch):
            if schema_id in self.decoded_ids:
                problem = (f"partition {batch['_partition'][0]}: a key with the schema id {schema_id} cannot be decoded, "
                           "so its row cannot be found. Check that the schema exists, and that you may read it.")
                refuse_unless_accepted(self.run.accepted, [problem], "undecoded-keys")
                self.decoded_ids.remove(schema_id)

    def collect(self, batch: arrow.RecordBatch) -> None:
        self.match_other_forms(batch)
        keys, operations = arrow.array(keys_of(batch), arrow.string()), operations_of(batch)
        batch = batch.append_column(KEY_COLUMN, keys).append_column(OPERATION, operations)
        if self.batches and batch.schema != self.batches[0].schema:
            raise Changed("the topic's columns have changed")
        is_truncation = compute.equal(operations, TRUNCATE)
        for event in batch.select(PLACE).filter(is_truncation).to_pylist():
            self.truncations[event["_partition"]] = event
        keyless = batch.select(PLACE).filter(compute.and_not(keys.is_null(), is_truncation))
        if keyless.num_rows > 0 and not self.has_keyless:
            problem = f"partition {keyless['_partition'][0]}: the record at offset {keyless['_offset'][0]} has no key."
            refuse_unless_accepted(self.run.accepted, [problem], "keyless")
            self.has_keyless = True
        self.batches.append(batch.filter(compute.and_not(keys.is_valid(), is_truncation)))
        self.bytes += batch.nbytes
        if self.bytes > BUFFER_BYTES + 2 * self.reduced_bytes:
            self.reduce()

    def reduce(self) -> None:
        self.batches = keep_last(self.batches, [KEY_COLUMN, "_partition"], ["_offset"])
        self.bytes = self.reduced_bytes = sum(batch.nbytes for batch in self.batches)

    def has_changes(self) -> bool:
        return bool(self.changed_keys or self.resumption.read_again) or super().has_changes()

    def commit(self) -> None:
        self.reduce()
        latest = keep_last(self.batches, [KEY_COLUMN], ["_timestamp", "_offset", "_partition"])
        while latest:
            batch = latest.pop(0)
            self.changed_keys.append(batch[KEY_COLUMN])
            is_living = compute.equal(batch[OPERATION], "")
            for event in self.truncations.values():
                is_living = compute.and_not(is_living, precedes(batch, event))
            if is_living.true_count > 0:
                self.batches.append(batch.drop_columns([OPERATION]).filter(is_living))
        if self.changed_keys or self.truncations or self.resumption.read_again:
            self.progress.last_rows = span_of(self.batches[-1]) if self.batches else None
        super().commit()

    def count_commit(self) -> None:
        super().count_commit()
        self.run.removed += self.removed

    def is_outdated(self, places: arrow.Table) -> arrow.Array:
        outdated = compute.is_in(places[KEY_COLUMN].cast(arrow.string()), arrow.chunked_array(self.changed_keys, arrow.string()))
        for event in self.truncations.values():
            outdated = compute.or_(outdated, precedes(places, event))
        for partition, start in self.resumption.read_again.items():
            is_read = compute.and_(compute.equal(places["_partition"], partition), compute.greater_equal(places["_offset"], start))
            outdated = compute.or_(outdated, is_read)
        return outdated

    def remove_outdated(self, transaction: Transaction) -> None:
        metadata, io = transaction.table_metadata, self.table.io
        tasks = list(DataScan(metadata, io).plan_files())
        if not tasks:
            return
        names = [column_names(metadata)[field] for field in PLACE]
        # The old offsets make this snapshot one that expires, and from which a run can go on.
        overwrite = transaction.update_snapshot({PROGRESS_KEY: self.stored}).overwrite()
        kept: list[arrow.Table] = []
        for task in tasks:
            places = ArrowScan(metadata, io, metadata.schema().select(*names), AlwaysTrue()).to_table([task])
            outdated = self.is_outdated(places.select(names).rename_columns(PLACE))
            if count := compute.sum(outdated).as_py():
                self.removed += count
                overwrite.delete_data_file(task.file)
                if count < places.num_rows:
                    kept.append(ArrowScan(metadata, io, metadata.schema(), AlwaysTrue()).to_table([task]).filter(compute.invert(outdated)))
            # Joining the remainders keeps the files few.
            if kept and (task is tasks[-1] or sum(rows.nbytes for rows in kept) >= BUFFER_BYTES // 2):
                for file in _dataframe_to_data_files(metadata, arrow.concat_tables(kept, promote_options="permissive"), io):
                    overwrite.append_data_file(file)
                kept = []
        if self.removed > 0:
            overwrite.commit()
