# SPDX-License-Identifier: Apache-2.0
"""Tracks the form of each string column: text, JSON, UUIDs or times of day. A form can change while Iceberg's type stays."""
import json
import os
from typing import Any, Iterator

import pyarrow as arrow
from pyiceberg.schema import Schema, index_by_id
from pyiceberg.table import Table
from pyiceberg.types import IcebergType, ListType, MapType, StringType, StructType

from iceberg_catalog import last_own_snapshot
from iceberg_columns import field_of
from iceberg_layout import OWN_FIELDS, find_field
from iceberg_messages import Changed, Failure
from iceberg_topic import TableFile, Topic
from iceberg_values import MIXED, TEXT, UNSURE

# In a snapshot's summary, so that a rollback restores it, and in the properties, so that it outlasts expiry.
FORMS_KEY = "topicfs.text-forms"
TIME_FORMS = {"milliseconds": "time3", "microseconds": "time6", "nanoseconds": "time9"}


def form_of(logical: dict[str, Any]) -> str:
    return TIME_FORMS[logical["timeUnit"]] if logical["Type"] == "Time" else {"JSON": "json", "UUID": "uuid"}.get(logical["Type"], TEXT)


def read_forms(sample: TableFile) -> list[str]:
    """Returns the form of each leaf of the sample. Only .parquet declares them, and it has the same leaves."""
    topic = Topic(sample.path.parent.parent)
    names = os.listdir(topic.path / ".parquet")
    if any("listing-failed" in name for name in names):
        raise Failure(f"cannot list {topic.path / '.parquet'}. See .errors in the mount.")
    hashes = {file.schemas_hash() for files in topic.files().values() for file in files}
    if not names or hashes != {sample.schemas_hash()}:
        raise Changed("the topic's columns have changed")
    name = next((name for name in names if name.split("-")[:2] == sample.path.name.split("-")[:2]), names[0])
    with sample._replace(path=topic.path / ".parquet" / name).reader() as reader:
        return [form_of(json.loads(leaf.logical_type.to_json())) for leaf in reader.schema]


def count_leaves(source: arrow.DataType) -> int:
    return sum(count_leaves(source.field(index).type) for index in range(source.num_fields)) or 1


def string_leaves(source: arrow.DataType, leaf: int, kind: IcebergType, column_id: int) -> Iterator[tuple[int, int]]:
    """Yields the id of each string column that a string fills, and the index of that leaf."""
    if isinstance(kind, StructType) and arrow.types.is_struct(source):
        members = {}
        for field in source:
            members[field.name] = field.type, leaf
            leaf += count_leaves(field.type)
        for column in kind.fields:
            if (name := find_field(column, kind, members)) is not None:
                yield from string_leaves(*members[name], column.field_type, column.field_id)
    elif isinstance(kind, MapType) and arrow.types.is_map(source):
        yield from string_leaves(source.item_type, leaf + 1, kind.value_type, kind.value_id)
    elif isinstance(kind, ListType) and arrow.types.is_list(source):
        yield from string_leaves(source.value_type, leaf, kind.element_type, kind.element_id)
    elif isinstance(kind, StringType) and arrow.types.is_string(source):
        yield column_id, leaf


class Forms:
    """`old` has the forms of the table's rows, and `new` those after the commit, by the columns' ids. The default is text."""

    def __init__(self, table: Table) -> None:
        self.table, last = table, last_own_snapshot(table)
        stored = (last and last.summary.get(FORMS_KEY)) or table.properties.get(FORMS_KEY)
        self.stamp, forms = json.loads(stored) if stored else (None, {})
        self.old: dict[int, str] = {int(number): form for number, form in forms.items()}
        self.new = dict(self.old)

    def follow(self, sample: TableFile, fields: arrow.Schema, schema: Schema, stamp: str, only_appends: bool) -> None:
        stamp += " appended" * only_appends
        if stamp == self.stamp:
            return
        fixed = OWN_FIELDS if "_key_text" in fields.names else {*OWN_FIELDS, "_key"}
        columns = StructType(*(column for column in schema.fields if field_of(column) not in fixed))
        leaves = dict(string_leaves(arrow.struct(fields), 0, columns, 0))
        forms = read_forms(sample) if leaves else []
        snapshot = self.table.current_snapshot()
        filled = index_by_id(self.table.schema()) if snapshot and snapshot.summary.get("total-records") != "0" else {}
        for number, leaf in leaves.items():
            self.new[number] = forms[leaf]
            if number in filled and self.stamp is None:
                self.old[number] = forms[leaf] + UNSURE
            if number in filled and only_appends:
                old = self.old.get(number, TEXT)
                self.new[number] = old if old.removesuffix(UNSURE) == forms[leaf] else MIXED
        self.stamp = stamp

    def changed_ids(self) -> set[int]:
        return {number for number, form in self.new.items() if form != self.old.get(number, TEXT)}

    def to_json(self) -> str:
        return json.dumps([self.stamp, {number: form for number, form in self.new.items() if form != TEXT}])
