# SPDX-License-Identifier: Apache-2.0
"""Reads a table's earlier rows in bounded memory, and finds the same records in the topic."""
from typing import Iterator

import pyarrow as arrow
import pyarrow.compute as compute
import pyarrow.parquet as parquet
from pyiceberg.io.pyarrow import _read_all_delete_files, _to_requested_schema, pyarrow_to_schema
from pyiceberg.manifest import FileFormat
from pyiceberg.schema import Schema
from pyiceberg.table import FileScanTask, Table

from iceberg_arrays import equal_or_null
from iceberg_messages import Refusal
from iceberg_topic import CELLS_IN_BATCH, TableFile

BATCH_BYTES = 8 << 20
OPEN_FILES = 16


def project(batch: arrow.RecordBatch, source: Schema, target: Schema) -> arrow.RecordBatch:
    """Returns what a reader of the target schema sees. Columns are matched by their ids."""
    return _to_requested_schema(target, source, batch, downcast_ns_timestamp_to_us=True).cast(target.as_arrow())


def read_file(table: Table, task: FileScanTask, schema: Schema) -> Iterator[arrow.RecordBatch]:
    """Yields the rows that are not deleted. pyiceberg's scan would hold a whole file in memory."""
    path, start = task.file.file_path, 0
    if task.file.file_format != FileFormat.PARQUET:
        raise Refusal(f"cannot read the earlier rows in {path}. Rewrite that file as Parquet.")
    deletes = _read_all_delete_files(table.io, [task]).get(path, [])
    with table.io.new_input(path).open() as file:
        reader = parquet.ParquetFile(file, pre_buffer=False, buffer_size=1 << 16)
        stored = pyarrow_to_schema(reader.schema_arrow, table.name_mapping(), downcast_ns_timestamp_to_us=True)
        size = sum(reader.metadata.row_group(group).total_byte_size for group in range(reader.num_row_groups))
        count = 1 + min(CELLS_IN_BATCH // len(schema.field_ids), BATCH_BYTES * task.file.record_count // (size + 1))
        for batch in reader.iter_batches(count, use_threads=False):
            start += len(batch)
            if deletes:
                positions = arrow.array(range(start - len(batch), start))
                deleted = arrow.chunked_array(chunk for part in deletes for chunk in part.chunks)
                batch = batch.filter(compute.invert(compute.is_in(positions, deleted)))
            if len(batch) > 0:
                yield project(batch, stored, schema)


def is_number(kind: arrow.DataType) -> bool:
    return arrow.types.is_integer(kind) or arrow.types.is_floating(kind) or arrow.types.is_decimal(kind)


def same_records(rows: dict[str, arrow.Array], records: arrow.RecordBatch) -> arrow.Array:
    """After a cut, an offset may have another record than its row. The rows' columns have the names of their fields."""
    same = has_same_fields = equal_or_null(rows["_timestamp"], records["_timestamp"])
    for field in rows.keys() & set(records.schema.names) - {"_error"}:
        old, new = rows[field], records[field]
        if field in ("_json", "_text", "_bytes"):
            same = compute.and_(same, equal_or_null(old, new))
            continue
        if is_number(old.type) and is_number(new.type):
            old, new = (numbers.cast(arrow.float64(), safe=False) for numbers in (old, new))
            agrees = compute.invert(compute.greater(compute.abs(compute.subtract(old, new)), compute.abs(compute.multiply(old, 1e-15))))
        elif arrow.types.is_large_string(old.type) and arrow.types.is_string(new.type):
            agrees = compute.or_(compute.equal(old, new), compute.starts_with(new, '"'))  # Text may have become JSON.
        elif old.type == new.type and not arrow.types.is_nested(old.type):
            agrees = compute.equal(old, new)
        else:
            continue
        has_same_fields = compute.and_(has_same_fields, agrees.fill_null(True))
        if field in ("_key", "_tombstone"):
            same = compute.and_(same, agrees.fill_null(True))
    return compute.if_else(records["_schema_id"].is_null(), same, has_same_fields)


class Records:
    """A table has many small files for each file of the topic. So the topic's files stay open at the batch that was read last."""

    def __init__(self, files: dict[int, list[TableFile]]) -> None:
        self.files = files
        self.cursors: dict[TableFile, tuple[int, arrow.RecordBatch | None, Iterator[arrow.RecordBatch]]] = {}

    def between(self, file: TableFile, first: int, last: int) -> Iterator[arrow.RecordBatch]:
        cursor = self.cursors.pop(file, None)
        if cursor is None or cursor[0] > first:
            rest = file.batches(first, file.last + 1)
            cursor = first, next(rest, None), rest
        start, batch, rest = cursor
        while batch is not None:
            yield batch
            if (reached := batch["_offset"][-1].as_py()) >= last:
                break
            start, batch = reached + 1, next(rest, None)
        self.cursors[file] = start, batch, rest
        if len(self.cursors) > OPEN_FILES:
            del self.cursors[next(iter(self.cursors))]

    def find(self, partitions: arrow.Array, offsets: arrow.Array) -> Iterator[tuple[arrow.Array, arrow.RecordBatch]]:
        """Yields indices of rows, with the record at each row's offset."""
        for partition in partitions.unique().to_pylist():
            wanted = compute.if_else(compute.equal(partitions, partition), offsets, None)
            first, last = compute.min_max(wanted).as_py().values()
            for file in self.files.get(partition, []):
                if first is None or file.last < first or last < file.first:
                    continue
                for batch in self.between(file, first, last):
                    places = compute.index_in(wanted, batch["_offset"])
                    if places.null_count < len(places):
                        yield compute.indices_nonzero(places.is_valid()), batch.take(places.drop_null())
