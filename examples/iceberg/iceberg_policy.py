# SPDX-License-Identifier: Apache-2.0
"""The two ways in which a table follows its topic's columns: with one column for each field, or by only appending."""
from dataclasses import dataclass
from pathlib import Path

import pyarrow as arrow
from pyiceberg.table import Table, Transaction
from pyiceberg.table.update import AddSchemaUpdate, AssertCurrentSchemaId, SetCurrentSchemaUpdate

from iceberg_catalog import last_own_snapshot
from iceberg_columns import added_fields, convert, evolve, iceberg_type, wanted_columns
from iceberg_forms import FORMS_KEY, Forms
from iceberg_layout import Layout, find_field
from iceberg_messages import Failure, Refusal, warn
from iceberg_progress import PROGRESS_KEY
from iceberg_rewrite import Rewrite
from iceberg_rows import Fitter
from iceberg_short import warn_of_short_columns
from iceberg_topic import TableFile

MODE_KEY, ONE_EACH, APPEND_ONLY = "topicfs.columns", "one-each", "append-only"
# The columns up to this id were there before the first run.
OWNED_KEY = "topicfs.last-owned-column"
# In a snapshot's summary: the topic's schemas and the table's schema for which all rows have their values.
FILLED_KEY = "topicfs.filled-for"
# An append-only table has this property once it has plain JSON that no proposal of the same run has seen.
UNPROPOSED_KEY = "topicfs.unproposed"


@dataclass
class Options:
    mode: str | None
    rewrite_mib: int
    accepted: list[str]
    is_strict: bool
    proposes: bool


class Policy:
    def __init__(self, table: Table, topic: Path, files: dict[int, list[TableFile]], options: Options) -> None:
        self.table, self.topic, self.files, self.options = table, topic, files, options
        self.sample = min((file for of_partition in files.values() for file in of_partition),
                          key=lambda file: file.last - file.first, default=None)
        self.mode = options.mode or self.stored_mode()
        self.summary: dict[str, str] = {}
        self.warnings: list[str] = []
        self.said: set[str] = set()

    def stored_mode(self) -> str:
        """Release 0.5.0 stored no mode."""
        mode = self.table.properties.get(MODE_KEY, APPEND_ONLY if PROGRESS_KEY in self.table.properties else ONE_EACH)
        if mode not in (ONE_EACH, APPEND_ONLY):
            raise Failure(f"the table's property {MODE_KEY} must be {ONE_EACH} or {APPEND_ONLY}, but is {mode!r}")
        return mode

    def is_of_earlier_release(self) -> bool:
        return self.mode == self.stored_mode() == APPEND_ONLY and MODE_KEY not in self.table.properties

    def stamp(self, schema_id: int) -> str:
        assert self.sample is not None
        return f"{self.sample.schemas_hash()} {schema_id}"

    def is_filled(self, schema_id: int) -> bool:
        last = last_own_snapshot(self.table)
        return last is not None and last.summary.get(FILLED_KEY) == self.stamp(schema_id)

    def needs_commit(self) -> bool:
        """Columns can change without a new record."""
        return self.mode != self.stored_mode() or (self.mode == ONE_EACH and self.sample is not None
                                                   and not self.is_filled(self.table.schema().schema_id))

    def prepare(self, transaction: Transaction, batches: list[arrow.RecordBatch], stored: str | None) -> arrow.Table:
        """Changes the columns and the earlier rows. Returns the rows to append, in a snapshot with `summary`."""
        owned = self.table.properties.get(OWNED_KEY, "0")
        if stored is None:
            owned = str(self.table.metadata.last_column_id)
        if stored is None or self.mode != self.stored_mode():
            transaction.set_properties({MODE_KEY: self.mode, OWNED_KEY: owned})
        if self.mode == APPEND_ONLY and batches:
            return self.add_columns(transaction, batches)
        if self.mode == ONE_EACH and self.sample is not None:
            return self.keep_one_column(transaction, batches[0].schema if batches else self.sample.schema(), batches, int(owned), stored)
        if self.mode == ONE_EACH != self.stored_mode():
            raise Refusal("the topic has no record that shows its columns. Run --mend when it has one.")
        return self.table.schema().as_arrow().empty_table()

    def follow_forms(self, transaction: Transaction, fields: arrow.Schema) -> Forms:
        assert self.sample is not None
        forms, schema = Forms(self.table), transaction.table_metadata.schema()
        forms.follow(self.sample, fields, schema, self.stamp(schema.schema_id), self.mode == APPEND_ONLY)
        self.summary[FORMS_KEY] = forms.to_json()
        if self.table.properties.get(FORMS_KEY) != self.summary[FORMS_KEY]:
            transaction.set_properties({FORMS_KEY: self.summary[FORMS_KEY]})
        return forms

    def add_columns(self, transaction: Transaction, batches: list[arrow.RecordBatch]) -> arrow.Table:
        with transaction.update_schema() as update:
            self.warnings += evolve(update, self.table.schema().as_struct(), wanted_columns(batches))
        self.follow_forms(transaction, batches[0].schema)
        struct = transaction.table_metadata.schema().as_struct()
        if UNPROPOSED_KEY in self.table.properties and (added := added_fields(self.table.schema().as_struct(), struct)):
            self.warnings.append(f"new columns: {', '.join(added)}. Rows from runs without --propose may have these fields only in _json.")
        if not self.options.proposes and any(batch["_json"].null_count < batch.num_rows for batch in batches):
            transaction.set_properties({UNPROPOSED_KEY: "true"})
        return arrow.Table.from_batches(arrow.RecordBatch.from_struct_array(convert(batch.to_struct_array(), struct)) for batch in batches)

    def keep_one_column(self, transaction: Transaction, fields: arrow.Schema, batches: list[arrow.RecordBatch],
                        last_owned_id: int, stored: str | None) -> arrow.Table:
        layout = Layout(self.table, iceberg_type(arrow.struct(fields)), last_owned_id, self.mode != self.stored_mode())
        schema_id = self.table.schema().schema_id
        if layout.schema != self.table.schema():
            # update_schema() cannot put a column in the place of one with the same name.
            transaction._apply((AddSchemaUpdate(schema=layout.schema), SetCurrentSchemaUpdate(schema_id=-1)),
                               (AssertCurrentSchemaId(current_schema_id=schema_id),))
            schema_id = layout.schema.schema_id
        fitter = Fitter(layout, self.follow_forms(transaction, fields), self.topic, self.options.accepted, self.options.is_strict)
        rows = arrow.Table.from_batches(map(fitter.from_topic, batches), fitter.arrow_schema)
        self.summary[FILLED_KEY] = self.stamp(schema_id)
        if stored is not None and self.table.current_snapshot() is not None and not self.is_filled(schema_id):
            self.rewrite(transaction, fitter, stored)
        self.warnings += [f"{problem} Such rows have an _error." for problem in fitter.first_misfits.values()]
        if unfilled := [column.name for column in layout.schema.fields if layout.is_owned(column)
                        and find_field(column, fitter.struct, fields.names) is None and 0 < len(rows) == rows[column.name].null_count]:
            self.warnings.append(f"the topic has no field for these columns, so new rows have null there: {', '.join(unfilled)}")
        return rows

    def rewrite(self, transaction: Transaction, fitter: Fitter, stored: str) -> None:
        rewrite, tasks, size = Rewrite(self.table, fitter, self.files), [], 0
        for task in rewrite.changed_files():
            tasks.append(task)
            size += task.file.file_size_in_bytes
            if size > self.options.rewrite_mib << 20:
                total = sum(each.file.file_size_in_bytes for each in self.table.scan().plan_files())
                raise Refusal(f"the columns have changed, and over {self.options.rewrite_mib} MiB of data files must be rewritten.\n"
                              f"To allow that, add --rewrite-limit {(total >> 20) + 1}, which is the size of the whole table.\n"
                              "To leave the earlier rows without their values, add --append-only.")
        if tasks:
            rewrite.replace(transaction, tasks, {PROGRESS_KEY: stored, **self.summary})
            self.warnings.append(f"the columns have changed, so {len(tasks)} data file{' was' if len(tasks) == 1 else 's were'} rewritten")

    def report_commit(self) -> None:
        for warning in self.warnings:
            if warning not in self.said:
                warn(warning)
        self.said.update(self.warnings)
        self.warnings = []

    def report_table(self) -> None:
        if self.mode == APPEND_ONLY:
            warn_of_short_columns(self.table)
