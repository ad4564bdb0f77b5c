# SPDX-License-Identifier: Apache-2.0
"""Computes the schema in which each field has one column. The columns of the table's owner stay as they are."""
import functools
import itertools
import re
from typing import Collection

from pyiceberg.schema import Schema, assign_fresh_schema_ids, index_by_id
from pyiceberg.table import Table
from pyiceberg.types import IcebergType, ListType, MapType, NestedField, StructType

from iceberg_columns import COMMENT, PARTITION, RESERVED, can_hold, columns_by_field, field_of, stored_name, take_name, widens
from iceberg_identity import KEY_COLUMN
from iceberg_messages import Refusal

# A later run finds and reads earlier rows by these fields, so an owner cannot choose their types.
FIXED_FIELDS = ("_partition", "_offset", "_timestamp", "_schema_id", "_json", "_text", "_bytes", "_error")
# No field of a record's value fills these columns.
OWN_FIELDS = {*FIXED_FIELDS, "_tombstone", "_headers", "_type", "_messages", "_key_text", "_key_json", "_key_bytes", "_key_type",
              "_key_schema_id", "_key_messages", KEY_COLUMN}


def names_its_field(column: NestedField) -> bool:
    return (column.doc or "").startswith(COMMENT)


@functools.lru_cache(maxsize=1 << 15)
def loose_name(name: str) -> str:
    """A leading underscore counts, so that a column `offset` does not get the field `_offset`."""
    return name[:1].lower() + re.sub(r"[_ .-]", "", name[1:].lower())


def find_field(column: NestedField, struct: StructType, fields: Collection[str]) -> str | None:
    """Chooses the field for a column of the struct. An owner's `item_count` takes `itemCount`, unless that has its own column."""
    name = field_of(column)
    if name in fields:
        return name
    if names_its_field(column):
        return None
    return next((field for field in fields
                 if loose_name(field) == loose_name(name) and field not in map(field_of, struct.fields)), None)


def other_fields(column: NestedField, struct: StructType, fields: Collection[str], declared: Collection[str] = ()) -> list[str]:
    """Returns the further spellings of an owner's column, which fill it where its field is null.

    The node gives `ID` beside `id` the name `ID_2`. A name among the declared ones has no such suffix.
    """
    def matches(field: str) -> bool:
        stem, _, suffix = field.rpartition("_")
        return loose_name(field) == wanted or (suffix.isdigit() and loose_name(stem) == wanted and field not in declared
                                               and stem not in fields and stem.lower() in map(str.lower, fields))

    if names_its_field(column) or field_of(column) in OWN_FIELDS:
        return []
    wanted, first = loose_name(column.name), find_field(column, struct, fields)
    return [field for field in fields if field != first and matches(field)
            and not any(field_of(rival) == field and (rival.field_id < column.field_id or not names_its_field(rival))
                        for rival in struct.fields)]


class Layout:
    def __init__(self, table: Table, wanted: StructType, last_owned_id: int, mends: bool) -> None:
        self.last_owned_id, self.mends = last_owned_id, mends
        self.ids = itertools.count(table.metadata.last_column_id + 1)
        old = table.schema()
        struct = self.follow_struct(old.as_struct(), wanted, RESERVED)
        # Iceberg cannot read a table that has lost the column of a former partitioning either.
        used = {field.source_id for user in (*table.specs().values(), table.sort_order()) for field in user.fields}
        for lost in used.union(old.identifier_field_ids).intersection(index_by_id(old)).difference(index_by_id(struct)):
            raise Refusal(f"the column {old.find_column_name(lost)} needs a new type, but it partitions, sorts or identifies the rows.\n"
                          "To keep the column's type, remove its comment. Or append the topic to a new table.")
        self.schema = Schema(*struct.fields, schema_id=max(table.schemas()) + 1, identifier_field_ids=old.identifier_field_ids)
        columns = columns_by_field(struct)
        for field in (field for field in wanted.fields if field_of(field) in FIXED_FIELDS):
            if not any(can_hold(column.field_type, field.field_type) for column in columns.get(field_of(field), [])):
                raise Refusal(f"the table's column for {field.name} must have exactly that name, and the type {field.field_type}")

    def is_owned(self, column: NestedField) -> bool:
        return column.field_id <= self.last_owned_id or not names_its_field(column)

    def new_column(self, name: str, field: NestedField) -> NestedField:
        return NestedField(next(self.ids), name, assign_fresh_schema_ids(field.field_type, self.ids.__next__), doc=field.doc)

    def follow(self, kind: IcebergType, wanted: IcebergType, is_owned: bool) -> IcebergType | None:
        """Returns None if only a new column can hold the wanted type."""
        if isinstance(kind, StructType) and isinstance(wanted, StructType):
            struct = self.follow_struct(kind, wanted, set())
            # A reader takes a struct for null if a file has none of its columns.
            return struct if any(kind.field(column.field_id) for column in struct.fields) else None
        if isinstance(kind, ListType) and isinstance(wanted, ListType):
            element = self.follow(kind.element_type, wanted.element_type, is_owned)
            return None if element is None else ListType(kind.element_id, element, kind.element_required)
        if isinstance(kind, MapType) and isinstance(wanted, MapType) and (is_owned or kind.key_type == wanted.key_type):
            value = self.follow(kind.value_type, wanted.value_type, is_owned)
            return None if value is None else MapType(kind.key_id, kind.key_type, kind.value_id, value, kind.value_required)
        if is_owned:
            return kind
        return wanted if widens(kind, wanted) else kind if can_hold(kind, wanted) else None

    def follow_struct(self, struct: StructType, wanted: StructType, reserved: set[str]) -> StructType:
        fields = {field_of(field): field for field in wanted.fields}
        # An append-only table may have got `itemCount_2` beside its owner's `itemcount`, which now takes the field.
        rivals = StructType(*filter(self.is_owned, struct.fields)) if self.mends else struct
        columns, served = [], set()
        for column in struct.fields:
            name = find_field(column, rivals, fields)
            if name is None:
                columns.append(column)
            elif name not in served or self.is_owned(column):
                served.add(name)
                kind = self.follow(column.field_type, fields[name].field_type, self.is_owned(column))
                columns.append(self.new_column(column.name, fields[name]) if kind is None
                               else column.model_copy(update={"field_type": kind}))
        taken = {stored_name(column.name) for column in columns} | reserved
        for name, field in fields.items():
            if name not in served:
                columns.append(self.new_column(take_name(PARTITION if reserved and name == "_partition" else field.name, taken), field))
        return StructType(*columns)
