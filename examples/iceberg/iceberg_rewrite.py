# SPDX-License-Identifier: Apache-2.0
"""Gives earlier rows their values in a new layout, and replaces the data files in which a value changes.

The table's rows decide which rows there are. The node converts a record that the topic still has, and this program any other.
"""
import uuid
from typing import Any, Iterator

import pyarrow as arrow
import pyarrow.compute as compute
from pyiceberg.io.pyarrow import _dataframe_to_data_files
from pyiceberg.manifest import DataFile
from pyiceberg.schema import Schema, index_by_id
from pyiceberg.table import FileScanTask, Table, Transaction
from pyiceberg.types import IcebergType, ListType, MapType, NestedField, StringType, StructType

from iceberg_arrays import are_equal, mentions, unserved
from iceberg_catalog import last_own_snapshot
from iceberg_columns import columns_by_field, field_of
from iceberg_earlier import Records, project, read_file, same_records
from iceberg_layout import OWN_FIELDS, find_field, names_its_field
from iceberg_messages import refuse_unless_accepted
from iceberg_rows import Fitter, Job
from iceberg_topic import TableFile
from iceberg_values import TEXT, is_placeholder, with_form

FILE_BYTES = 64 << 20


def bound(bounds: dict[int, bytes] | None, column: NestedField, default: int) -> int:
    return int.from_bytes(bounds[column.field_id], "little") if bounds and column.field_id in bounds else default


class Rewrite:
    def __init__(self, table: Table, fitter: Fitter, files: dict[int, list[TableFile]]) -> None:
        self.table, self.fitter, self.records = table, fitter, Records(files)
        self.log_start = min(file.first for of_partition in files.values() for file in of_partition)
        self.new, self.new_ids = fitter.layout.schema, index_by_id(fitter.layout.schema)
        # A rollback keeps the current schema. The values are then in columns that only the snapshot's schema has.
        self.old: Schema = table.schemas().get(table.current_snapshot().schema_id, table.schema())
        self.old_columns = columns_by_field(self.old.as_struct())
        self.dropped_ids = index_by_id(self.old).keys() - self.new_ids.keys()
        self.changed_ids = self.dropped_ids | (fitter.forms.changed_ids() & index_by_id(self.old).keys())
        dropped = columns_by_field(StructType(*(column for column in self.old.fields if column.field_id in self.dropped_ids)))
        kept = {column.field_id: [column] for column in self.old.fields}
        self.sources = {column.name: kept.get(column.field_id, []) + dropped.get(find_field(column, fitter.struct, dropped) or "", [])
                        for column in self.new.fields}
        self.last_own = last_own_snapshot(table)
        filled = table.schemas().get(self.last_own.schema_id, self.old) if self.last_own else self.old
        fitter.untried_ids = self.new_ids.keys() - index_by_id(filled).keys()
        # If another writer commits after a rollback, the snapshot's schema lacks the replaced columns too.
        old_ids = index_by_id(self.old)
        comments = {column.doc for column in old_ids.values() if names_its_field(column)}
        self.hidden = {number: schema.find_column_name(number) for schema in ([filled] if self.last_own else table.schemas().values())
                       for column in index_by_id(schema).values() if column.field_id not in old_ids and column.doc in comments
                       for number in index_by_id(StructType(column))}

    def changed_files(self) -> Iterator[FileScanTask]:
        tasks = filter(self.may_change, self.table.scan().plan_files())
        for task in sorted(tasks, key=lambda task: bound(task.file.lower_bounds, self.old_columns["_offset"][0], 0)):
            if not all(all(map(are_equal, before.columns, after.columns)) for before, after in self.refill_file(task)):
                yield task

    def may_change(self, task: FileScanTask) -> bool:
        """False if the file's statistics show that neither the topic nor its own rows have any further value."""
        file = task.file
        texts = [column.field_id for field in ("_json", "_text", "_key_json", "_key_text") for column in self.old_columns.get(field, [])]
        return (bool(self.changed_ids or self.hidden)
                or bound(file.upper_bounds, self.old_columns["_offset"][0], self.log_start) >= self.log_start
                or any((file.null_value_counts or {}).get(text) != file.record_count for text in texts))

    def refill_file(self, task: FileScanTask) -> Iterator[tuple[arrow.RecordBatch, arrow.RecordBatch]]:
        """Yields rows as a reader would see them without a rewrite, and as they must be."""
        for batch in read_file(self.table, task, self.old):
            fields = {field: batch[columns[0].name] for field, columns in self.old_columns.items()}
            lost = set(range(len(batch)))
            for indices, records in self.records.find(fields["_partition"], fields["_offset"]):
                same = same_records({field: column.take(indices) for field, column in fields.items()}, records)
                if records["_error"].null_count < len(records):
                    same = compute.and_not(same, self.would_lose(batch.take(indices), records))
                if len(indices := indices.filter(same)) > 0:
                    lost.difference_update(indices.to_pylist())
                    yield self.refill(batch.take(indices), records.filter(same))
            if lost:
                rows = batch.take(sorted(lost))
                self.check_hidden(task.file, rows)
                yield self.refill(rows, None)

    def would_lose(self, rows: arrow.RecordBatch, records: arrow.RecordBatch) -> arrow.Array:
        """Marks the rows with a value for which the node now has only null and an _error."""
        has_error, marks = records["_error"].is_valid(), []
        pairs = [(source, field) for column in self.new.fields for source in self.sources[column.name]
                 if (field := find_field(column, self.fitter.struct, records.schema.names)) and field not in OWN_FIELDS]
        for row, record in zip(rows.filter(has_error).to_pylist(), records.filter(has_error).to_pylist(maps_as_pydicts="strict")):
            marks.append(any(lacks(record[field], self.by_field(row[source.name], source)) for source, field in pairs
                             if field != "_key" or record.get("_key_text") is None))
        return compute.replace_with_mask(has_error, has_error, arrow.array(marks))

    def check_hidden(self, file: DataFile, rows: arrow.RecordBatch) -> None:
        """A row whose record is lost can get a hidden column's value only from its _json."""
        counts, nulls = file.value_counts or {}, file.null_value_counts or {}
        names = [name for number, name in self.hidden.items() if self.last_own or counts.get(number, 0) > nulls.get(number, 0)]
        if names and all(rows[text.name].null_count > 0 for text in self.old_columns.get("_json", [])):
            problem = (f"the table was rolled back past a change of the column {names[0]}, and another writer has committed since. "
                       "So rows lack values that the topic no longer has.")
            if self.last_own:
                problem += f" The snapshot {self.last_own.snapshot_id} has them, and a run right after a rollback to it keeps them."
            refuse_unless_accepted(self.fitter.accepted, [problem], "lost-values")
            self.hidden = {}

    def refill(self, rows: arrow.RecordBatch, records: arrow.RecordBatch | None) -> tuple[arrow.RecordBatch, arrow.RecordBatch]:
        before = project(rows, self.old, self.new)
        columns = dict(zip(before.schema.names, before.columns))
        rest, jobs = {column.name: column for column in self.new.fields}, list[Job]()
        if records is not None:
            fields = dict(zip(records.schema.names, records.schema.types))
            served = [rest.pop(column.name) for column in self.new.fields
                      if (field := find_field(column, self.fitter.struct, fields))
                      and not any(unserved(fields[field], column.field_type))]
            taken, jobs = self.fitter.take_fields(records, served)
            columns.update(taken)
        elif (key_text := self.fitter.names.get("_key_text")) and "_key_text" not in self.old_columns:
            for key in self.old_columns.get("_key", []):
                if isinstance(key.field_type, StringType):
                    columns[key_text] = rows[key.name]
        jobs += filter(None, (self.job_for(column, rows, before) for column in rest.values()))
        after = self.fitter.complete(columns, jobs, before[self.fitter.names["_error"]])
        kept = list(map(self.keep_owned, self.new.fields, before.columns, after.columns))
        return before, arrow.RecordBatch.from_arrays(kept, schema=after.schema)

    def keep_owned(self, column: NestedField, old: arrow.Array, new: arrow.Array) -> arrow.Array:
        """An owner may have filled a column before the topic had its field. So no null replaces a value there."""
        if field_of(column) in OWN_FIELDS or old.null_count == len(old) or old.equals(new):
            return new
        structs = (part.field_type for part in index_by_id(StructType(column)).values() if isinstance(part.field_type, StructType))
        if not any(map(self.fitter.layout.is_owned, [column, *(member for struct in structs for member in struct.fields)])):
            return new
        return arrow.array([self.merge(column, column.field_type, *pair) for pair in zip(old.to_pylist(), new.to_pylist())], new.type)

    def merge(self, column: NestedField, kind: IcebergType, old: Any, new: Any) -> Any:
        if new is None and self.fitter.layout.is_owned(column):
            new = old
        if isinstance(kind, StructType) and (old or new):
            members = {child.name: self.merge(child, child.field_type, (old or {}).get(child.name), (new or {}).get(child.name))
                       for child in kind.fields}
            return members if new or any(member is not None for member in members.values()) else None
        if isinstance(kind, ListType) and new:
            return [self.merge(column, kind.element_type, *pair) for pair in zip(old if len(old or []) == len(new) else new, new)]
        if isinstance(kind, MapType) and new:
            items = dict(old or [])
            return [(key, self.merge(column, kind.value_type, items.get(key), item)) for key, item in new]
        return new.bytes if isinstance(new, uuid.UUID) else new

    def job_for(self, column: NestedField, rows: arrow.RecordBatch, before: arrow.RecordBatch) -> Job | None:
        sources, field = self.sources[column.name], field_of(column)
        is_replaced = not self.changed_ids.isdisjoint(index_by_id(StructType(*sources)))
        if is_replaced or field == "_value" or (field == "_key" and "_key_text" in self.fitter.names):
            mask = arrow.repeat(True, len(rows))
        elif field in OWN_FIELDS or field == "_key":
            return None
        else:
            texts, spelling = before[self.fitter.names["_json"]], self.fitter.spelling("value").member(field)[1]
            if column.field_type.is_primitive and spelling.thousands != "." and not spelling.date_order:
                texts = compute.if_else(before[column.name].is_null(), texts, None)
            mask = mentions(texts, field)
        if mask.true_count == 0:
            return None
        known = [None] * len(rows)
        for source in sources:
            known = [first_value(earlier, self.by_field(value, source))
                     for earlier, value in zip(known, rows[source.name].to_pylist())]
        return Job(column, known, mask.to_pylist(), keeps_known=not is_replaced, is_from_table=True)

    def by_field(self, value: Any, part: NestedField) -> Any:
        """Gives a value of the old schema the names of its fields, and joins the columns of each field."""
        kind = part.field_type
        if isinstance(value, str):
            return with_form(value, self.fitter.forms.old.get(part.field_id, TEXT))
        if value is None or kind.is_primitive:
            return value
        if isinstance(kind, ListType):
            return [self.by_field(element, kind.element_field) for element in value]
        if isinstance(kind, MapType):
            return {key: self.by_field(item, kind.value_field) for key, item in value}
        members: dict[str, Any] = {}
        for column in (column for column in kind.fields if value[column.name] is not None):
            field = field_of(self.new_ids.get(column.field_id, column))
            members[field] = first_value(members.get(field), self.by_field(value[column.name], column))
        return members

    def refilled_tables(self, tasks: list[FileScanTask]) -> Iterator[arrow.Table]:
        batches, size = [], 0
        for task in tasks:
            for _, batch in self.refill_file(task):
                batches.append(batch)
                size += batch.nbytes
                if size >= FILE_BYTES:
                    yield arrow.Table.from_batches(batches)
                    batches, size = [], 0
        if batches:
            yield arrow.Table.from_batches(batches)

    def replace(self, transaction: Transaction, tasks: list[FileScanTask], summary: dict[str, str]) -> None:
        written: list[DataFile] = []
        try:
            for rows in self.refilled_tables(tasks):
                written += _dataframe_to_data_files(transaction.table_metadata, rows, self.table.io)
        except BaseException:
            for file in written:
                self.table.io.delete(file.file_path)
            raise
        with transaction.update_snapshot(summary).overwrite() as overwrite:
            for task in tasks:
                overwrite.delete_data_file(task.file)
            for file in written:
                overwrite.append_data_file(file)


def lacks(new: Any, old: Any) -> bool:
    """True if the new value has a null, at any depth, where the old one has a value."""
    if isinstance(new, dict) and isinstance(old, dict):
        return any(lacks(member, old.get(name)) for name, member in new.items())
    if isinstance(new, list) and isinstance(old, list):
        return any(map(lacks, new, old))
    return new is None and old not in (None, [], {}) and not is_placeholder(old)


def first_value(one: Any, other: Any) -> Any:
    """An empty list or map may be a null that release 0.5.0 has written."""
    return other if other is not None and one in (None, [], {}) else one
