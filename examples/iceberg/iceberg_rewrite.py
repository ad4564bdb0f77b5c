# SPDX-License-Identifier: Apache-2.0
"""Gives earlier rows their values in a new layout, and replaces the data files in which a value changes.

The table's rows decide which rows there are. The node converts a record that the topic still has, and this program any other.
"""
from typing import Any, Iterator

import pyarrow as arrow
import pyarrow.compute as compute
from pyiceberg.io.pyarrow import _dataframe_to_data_files
from pyiceberg.manifest import DataFile
from pyiceberg.schema import Schema, index_by_id
from pyiceberg.table import FileScanTask, Table, Transaction
from pyiceberg.types import IcebergType, ListType, MapType, NestedField, StringType, StructType

from iceberg_arrays import are_equal, covers, mentions
from iceberg_columns import columns_by_field, field_of
from iceberg_earlier import Records, project, read_file, same_records
from iceberg_layout import find_field
from iceberg_rows import OWN_FIELDS, Fitter, Job
from iceberg_topic import TableFile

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
        dropped = columns_by_field(StructType(*(column for column in self.old.fields if column.field_id in self.dropped_ids)))
        kept = {column.field_id: [column] for column in self.old.fields}
        self.sources = {column.name: kept.get(column.field_id, []) + dropped.get(find_field(column, fitter.struct, dropped) or "", [])
                        for column in self.new.fields}

    def changed_files(self) -> Iterator[FileScanTask]:
        tasks = filter(self.may_change, self.table.scan().plan_files())
        for task in sorted(tasks, key=lambda task: bound(task.file.lower_bounds, self.old_columns["_offset"][0], 0)):
            # pyiceberg writes a null list of structs as an empty one. The projection does that to both sides.
            if not all(before.equals(after) or all(map(are_equal, *(project(rows, self.new, self.new).columns for rows in (before, after))))
                       for before, after in self.refill_file(task)):
                yield task

    def may_change(self, task: FileScanTask) -> bool:
        """False if the file's statistics show that neither the topic nor its own rows have any further value."""
        file = task.file
        texts = [column.field_id for field in ("_json", "_text", "_key_json", "_key_text") for column in self.old_columns.get(field, [])]
        return (bool(self.dropped_ids) or bound(file.upper_bounds, self.old_columns["_offset"][0], self.log_start) >= self.log_start
                or any((file.null_value_counts or {}).get(text) != file.record_count for text in texts))

    def refill_file(self, task: FileScanTask) -> Iterator[tuple[arrow.RecordBatch, arrow.RecordBatch]]:
        """Yields rows as a reader would see them without a rewrite, and as they must be."""
        for batch in read_file(self.table, task, self.old):
            fields = {field: batch[columns[0].name] for field, columns in self.old_columns.items()}
            lost = set(range(len(batch)))
            for indices, records in self.records.find(fields["_partition"], fields["_offset"]):
                same = same_records({field: column.take(indices) for field, column in fields.items()}, records)
                if len(indices := indices.filter(same)) > 0:
                    lost.difference_update(indices.to_pylist())
                    yield self.refill(batch.take(indices), records.filter(same))
            if lost:
                yield self.refill(batch.take(sorted(lost)), None)

    def refill(self, rows: arrow.RecordBatch, records: arrow.RecordBatch | None) -> tuple[arrow.RecordBatch, arrow.RecordBatch]:
        before = project(rows, self.old, self.new)
        columns = dict(zip(before.schema.names, before.columns))
        rest, jobs = {column.name: column for column in self.new.fields}, list[Job]()
        if records is not None:
            fields = dict(zip(records.schema.names, records.schema.types))
            served = [rest.pop(column.name) for column in self.new.fields
                      if (field := find_field(column, self.fitter.struct, fields)) and covers(fields[field], column.field_type)]
            taken, jobs = self.fitter.take_fields(records, served)
            columns.update(taken)
        elif (key_text := self.fitter.names.get("_key_text")) and "_key_text" not in self.old_columns:
            for key in self.old_columns.get("_key", []):
                if isinstance(key.field_type, StringType):
                    columns[key_text] = rows[key.name]
        jobs += filter(None, (self.job_for(column, rows, before) for column in rest.values()))
        return before, self.fitter.complete(columns, jobs, before[self.fitter.names["_error"]])

    def job_for(self, column: NestedField, rows: arrow.RecordBatch, before: arrow.RecordBatch) -> Job | None:
        sources, field = self.sources[column.name], field_of(column)
        is_replaced = not self.dropped_ids.isdisjoint(index_by_id(StructType(*sources)))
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
            known = [first_value(earlier, self.by_field(value, source.field_type))
                     for earlier, value in zip(known, rows[source.name].to_pylist())]
        return Job(column, known, mask.to_pylist(), keeps_known=not is_replaced)

    def by_field(self, value: Any, kind: IcebergType) -> Any:
        """Gives a value of the old schema the names of its fields, and joins the columns of each field."""
        if value is None or kind.is_primitive:
            return value
        if isinstance(kind, ListType):
            return [self.by_field(element, kind.element_type) for element in value]
        if isinstance(kind, MapType):
            return {key: self.by_field(item, kind.value_type) for key, item in value}
        members: dict[str, Any] = {}
        for column in (column for column in kind.fields if value[column.name] is not None):
            field = field_of(self.new_ids.get(column.field_id, column))
            members[field] = first_value(members.get(field), self.by_field(value[column.name], column.field_type))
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


def first_value(one: Any, other: Any) -> Any:
    """An empty list or map may be a null that pyiceberg has written."""
    return other if other is not None and one in (None, [], {}) else one
