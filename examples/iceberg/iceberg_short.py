# SPDX-License-Identifier: Apache-2.0
"""Names the short columns of an append-only table, which lack values of their field in some rows."""
import json
import re
from typing import Iterator

import pyarrow as arrow
import pyarrow.compute as compute
from pyiceberg.manifest import FileFormat
from pyiceberg.schema import Schema, index_by_id
from pyiceberg.table import Table
from pyiceberg.types import IcebergType, ListType, MapType, NestedField, StringType, StructType

from iceberg_columns import columns_by_field, field_of
from iceberg_earlier import read_file
from iceberg_forms import Forms
from iceberg_layout import loose_name, names_its_field
from iceberg_messages import warn
from iceberg_values import MIXED, PLACEHOLDERS

# The highest id of a column that was checked, and the ids of the columns that came too late for some rows.
LATE_KEY = "topicfs.late-columns"
PLACEHOLDER = r'"\s*(?:None|NaT|(?i:' + "|".join(re.escape(json.dumps(word, ensure_ascii=False)[1:-1]) for word in PLACEHOLDERS) + r'))\s*"'


def split_columns(schema: Schema) -> Iterator[int]:
    inner = [column.field_type for column in index_by_id(schema).values() if isinstance(column.field_type, StructType)]
    for struct in schema.as_struct(), *inner:
        added = {loose_name(field_of(column)) for column in struct.fields if names_its_field(column)}
        for field, columns in columns_by_field(struct).items():
            if len(columns) > 1 or (not names_its_field(columns[0]) and loose_name(field) in added):
                yield from (column.field_id for column in columns)


def count_values(values: arrow.Array, kind: IcebergType, field: str) -> int:
    """Counts at every depth, as a search in the text of the JSON does."""
    if isinstance(kind, StructType):
        return sum(count_values(child, column.field_type, field) + (len(child) - child.null_count) * (field_of(column) == field)
                   for column, child in zip(kind.fields, values.flatten()))
    if isinstance(kind, MapType):
        return count_values(values.items, kind.value_type, field)
    return count_values(values.flatten(), kind.element_type, field) if isinstance(kind, ListType) else 0


def count_written(texts: arrow.Array, column: NestedField) -> int:
    names = (re.escape(json.dumps(field_of(column), ensure_ascii=escapes)).replace("_", "[_.]") for escapes in (True, False))
    member = rf'(?:{"|".join(names)})\s*:\s*'
    nothing = r"null|\[\s*\]|\{\s*\}" + ("" if isinstance(column.field_type, StringType) else f"|{PLACEHOLDER}")
    found, empty = (compute.sum(compute.count_substring_regex(texts, pattern), min_count=0).as_py()
                    for pattern in (member, f"{member}(?:{nothing})"))
    return found - empty


def find_late(table: Table, checked_id: int, text: NestedField) -> Iterator[int]:
    schema = table.schema()
    suspects = [column for column in index_by_id(schema).values() if column.field_id > checked_id and names_its_field(column)]
    for task in table.scan().plan_files():
        nulls = task.file.null_value_counts or {}
        if (task.file.file_format != FileFormat.PARQUET or nulls.get(text.field_id) == task.file.record_count
                or all(nulls.get(column.field_id) == 0 for column in suspects)):
            continue
        for batch in read_file(table, task, schema):
            for column in list(suspects):
                if count_written(batch[text.name], column) > count_values(batch.to_struct_array(), schema.as_struct(), field_of(column)):
                    suspects.remove(column)
                    yield column.field_id


def late_columns(table: Table) -> list[int]:
    """Reads the table only once after columns were added."""
    schema = table.schema()
    if not (texts := columns_by_field(schema.as_struct()).get("_json")):
        return []
    first_id = min(old.highest_field_id for old in table.schemas().values() if old.highest_field_id >= texts[0].field_id)
    checked_id, *late = map(int, re.findall(r"\d+", table.properties.get(LATE_KEY, "")) or [first_id])
    if checked_id < schema.highest_field_id:
        try:
            late += find_late(table, checked_id, texts[0])
        except (ValueError, NotImplementedError) as error:
            # pyiceberg appends to a table with equality deletes, but cannot read it.
            warn(f"cannot search the earlier rows for short columns: {error}")
            return late
        table.transaction().set_properties({LATE_KEY: " ".join(map(str, [schema.highest_field_id, *late]))}).commit_transaction()
    return late


def warn_of_short_columns(table: Table) -> None:
    schema = table.schema()
    names: list[str] = list(filter(None, map(schema.find_column_name, sorted({*split_columns(schema), *late_columns(table)}))))
    mixed = [name for number, form in Forms(table).old.items() if form == MIXED and (name := schema.find_column_name(number))]
    if names:
        warn(f"these columns lack some values of their fields: {', '.join(names)}")
    if mixed:
        warn(f"these columns spell earlier and later values differently, such as text and JSON: {', '.join(mixed)}")
    if names or mixed:
        warn("To give each field one column with all values, run once with --mend. The table is then no longer append-only.")
