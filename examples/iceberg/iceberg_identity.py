# SPDX-License-Identifier: Apache-2.0
"""Identifies keys and records in the topic and in the table alike, although the types of their columns change."""
import hashlib
import json
from decimal import Decimal
from typing import Any, Collection, Iterator

import pyarrow as arrow
from pyiceberg.expressions import BooleanExpression
from pyiceberg.io.pyarrow import ArrowScan
from pyiceberg.table import Table
from pyiceberg.table.metadata import TableMetadata
from pyiceberg.types import IcebergType, ListType, MapType, StructType

from iceberg_columns import field_of
from iceberg_topic import Topic

Row = dict[str, Any]
# A table of the current state stores each row's key_of() in this column.
KEY_COLUMN = "_topicfs_key"
BINARY = "bytes:"
KEY_FIELDS = ("_key", "_key_text", "_key_json", "_key_bytes", "_key_messages", "_key_type")
PLAIN_FIELDS = ("_timestamp", "_headers", "_tombstone", "_json", "_text", "_bytes")
# A record that is written again may differ in these.
INCIDENTAL_FIELDS = ("_partition", "_offset", "_error", "_schema_id", "_key_schema_id", "_type")


def column_names(table: Table | TableMetadata) -> dict[str, str]:
    return {field_of(column): column.name for column in table.schema().fields}


def with_field_names(value: Any, kind: IcebergType) -> Any:
    if value is None or kind.is_primitive:
        return value
    if isinstance(kind, ListType):
        return [with_field_names(item, kind.element_type) for item in value]
    if isinstance(kind, MapType):
        return [(key, with_field_names(item, kind.value_type)) for key, item in value]
    return {field_of(column): with_field_names(value[column.name], column.field_type)
            for column in kind.fields if value[column.name] is not None}


def table_rows(table: Table, condition: BooleanExpression, fields: Collection[str] | None = None) -> Iterator[Row]:
    """Yields rows with the names of the topic's fields, and without their nulls. It holds one file at a time."""
    columns = [column for column in table.schema().fields if fields is None or field_of(column) in fields]
    scan, kind = table.scan(condition, tuple(column.name for column in columns)), StructType(*columns)
    for task in scan.plan_files():
        for batch in ArrowScan(table.metadata, table.io, scan.projection(), condition).to_record_batches([task]):
            yield from (with_field_names(row, kind) for row in batch.to_pylist())


def canonical(value: Any) -> Any:
    """Returns a form that stays the same when a number's type widens, or a struct gains fields. Stored keys depend on it."""
    if value is None or isinstance(value, str):
        return value
    if isinstance(value, dict):
        return {name: form for name in sorted(value) if (form := canonical(value[name])) is not None} or None
    if isinstance(value, (list, tuple)):
        return [canonical(item) for item in value] or None
    if isinstance(value, (float, Decimal)):
        digits = format(Decimal(str(value)), "f")
        return digits.rstrip("0").rstrip(".") if "." in digits else digits
    return value.hex() if isinstance(value, bytes) else str(value).lower()


def key_of(row: Row) -> str | None:
    """The text of a key moves from _key to another column when the topic's keys get a schema."""
    for field in ("_key_text", "_key_json", "_key", "_key_messages", "_key_bytes"):
        if (value := row.get(field)) is not None:
            form = canonical(value)
            if isinstance(value, bytes):
                return BINARY + form
            return f"text:{form}" if isinstance(form, str) else f"fields:{json.dumps(form)}"
    return None


def keys_of(batch: arrow.RecordBatch) -> list[str | None]:
    fields = [field for field in KEY_FIELDS if field in batch.schema.names and batch[field].null_count < batch.num_rows]
    return [key_of(row) for row in batch.select(fields or ["_key"]).to_pylist()]


def has_decoded_keys(batch: arrow.RecordBatch) -> bool:
    return "_key_schema_id" in batch.schema.names and batch["_key_schema_id"].null_count < batch.num_rows


def former_keys(topic: Topic, batch: arrow.RecordBatch) -> list[str]:
    """Returns what key_of() gave for the batch's keys before their schema was known."""
    return [BINARY + key.hex() for key in topic.raw_keys(batch)]


def undecoded_ids(batch: arrow.RecordBatch) -> set[int]:
    """Returns the schema ids at the start of the keys that the node shows only as bytes."""
    if batch["_key_bytes"].null_count == batch.num_rows:
        return set()
    return {int.from_bytes(raw[1:5], "big") for raw, key in zip(batch["_key_bytes"].to_pylist(), keys_of(batch))
            if raw and len(raw) >= 5 and raw[0] == 0 and key == BINARY + raw.hex()}


def digest_of(row: Row) -> bytes:
    """Identifies a record by its time, key, headers and value, at whatever offset it is."""
    fields = PLAIN_FIELDS if row.get("_schema_id") is None else row.keys() - {*KEY_FIELDS, *INCIDENTAL_FIELDS}
    content = json.dumps([key_of(row), canonical({field: row.get(field) for field in fields})])
    return hashlib.sha256(content.encode()).digest()[:16]
