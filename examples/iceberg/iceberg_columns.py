# SPDX-License-Identifier: Apache-2.0
"""Names and types the columns of a topic's fields, and adds columns to an append-only table.

A column's comment names its field. So users can rename columns, and in an append-only table a field can have several.
"""
import itertools
import re

import pyarrow as arrow
from pyiceberg import types
from pyiceberg.io.pyarrow import schema_to_pyarrow
from pyiceberg.schema import Schema, make_compatible_name
from pyiceberg.table.update.schema import UpdateSchema
from pyiceberg.types import DecimalType, IcebergType, ListType, MapType, NestedField, StructType

from iceberg_messages import Failure

COMMENT = "topicfs field: "
PARTITION = "_kafka_partition"
# Iceberg's metadata columns. Spark refuses some queries of a table that uses these names.
RESERVED = {"_partition", "_file", "_pos", "_deleted", "_spec_id", "_row_id", "_last_updated_sequence_number",
            "_change_type", "_change_ordinal", "_commit_snapshot_id"}
# Every topic has these columns, so queries may name them before they have a value.
OWN_TEXT = {"_key", "_text", "_json", "_headers", "_error"}
FIRST_SCHEMA = Schema(NestedField(1, PARTITION, types.IntegerType(), doc=COMMENT + "_partition"),
                      NestedField(2, "_offset", types.LongType(), doc=COMMENT + "_offset"),
                      NestedField(3, "_timestamp", types.TimestamptzType(), doc=COMMENT + "_timestamp"))
PRIMITIVES = {arrow.bool_(): types.BooleanType(), arrow.int32(): types.IntegerType(), arrow.int64(): types.LongType(),
              arrow.uint64(): DecimalType(20, 0), arrow.float32(): types.FloatType(), arrow.float64(): types.DoubleType(),
              arrow.string(): types.StringType(), arrow.binary(): types.BinaryType(), arrow.date32(): types.DateType()}


def field_of(column: NestedField) -> str:
    if column.doc and column.doc.startswith(COMMENT):
        return column.doc.removeprefix(COMMENT)
    return "_partition" if column.name == PARTITION else column.name


def columns_by_field(struct: StructType) -> dict[str, list[NestedField]]:
    columns: dict[str, list[NestedField]] = {}
    for column in struct.fields:
        columns.setdefault(field_of(column), []).append(column)
    return columns


def stored_name(name: str) -> str:
    """Two names collide if pyiceberg escapes them alike, or if they differ only in case."""
    return make_compatible_name(name.lower()).lower()


def take_name(wanted: str, taken: set[str]) -> str:
    names = itertools.chain([wanted], (f"{wanted}_{number}" for number in itertools.count(2)))
    name = next(name for name in names if stored_name(name) not in taken)
    taken.add(stored_name(name))
    return name


def known_type(chunks: list[arrow.Array]) -> arrow.DataType | None:
    """Returns the chunks' type without the text fields that have no value, or None if nothing is left."""
    source = chunks[0].type
    if arrow.types.is_struct(source):
        fields = [(field.name, kind) for field, *children in zip(source, *(chunk.flatten() for chunk in chunks))
                  if (kind := known_type(children)) is not None]
        return arrow.struct(fields) if fields else None
    if arrow.types.is_list(source):
        element = known_type([chunk.flatten() for chunk in chunks])
        return None if element is None else arrow.list_(element)
    return None if arrow.types.is_string(source) and all(chunk.null_count == len(chunk) for chunk in chunks) else source


def wanted_columns(batches: list[arrow.RecordBatch]) -> StructType:
    """A field of plain JSON is text until a proposal finds a value. An empty column of text would take the real column's name."""
    is_plain = all(batch["_schema_id"].null_count == batch.num_rows for batch in batches)
    fields = []
    for field in batches[0].schema:
        kind = known_type([batch[field.name] for batch in batches]) if is_plain and field.name not in OWN_TEXT else field.type
        if kind is not None:
            fields.append((field.name, kind))
    return iceberg_type(arrow.struct(fields))


def iceberg_type(source: arrow.DataType) -> IcebergType:
    """The ids are 0, because pyiceberg assigns them when it adds a column."""
    if arrow.types.is_struct(source):
        taken: set[str] = set()
        return StructType(*(NestedField(0, take_name(field.name, taken), iceberg_type(field.type), doc=COMMENT + field.name)
                            for field in source))
    if arrow.types.is_map(source):
        return MapType(0, iceberg_type(source.key_type), 0, iceberg_type(source.item_type), False)
    if arrow.types.is_list(source):
        return ListType(0, iceberg_type(source.value_type), False)
    if arrow.types.is_decimal(source):
        return DecimalType(source.precision, source.scale)
    if arrow.types.is_timestamp(source):
        return types.TimestamptzType() if source.tz else types.TimestampType()
    if source not in PRIMITIVES:
        raise Failure(f"this release of topicfs-iceberg does not know the type {source}")
    return PRIMITIVES[source]


def widens(narrow: IcebergType, wide: IcebergType) -> bool:
    """The changes that Iceberg's specification allows. pyiceberg allows more, which would spoil old rows."""
    if isinstance(narrow, DecimalType) and isinstance(wide, DecimalType):
        return narrow.scale == wide.scale and narrow.precision < wide.precision
    return (type(narrow), type(wide)) in ((types.IntegerType, types.LongType), (types.FloatType, types.DoubleType))


def can_hold(column: IcebergType, wanted: IcebergType) -> bool:
    """True if the column holds the wanted type, at least after a change that Iceberg allows."""
    if type(column) is not type(wanted) or column.is_primitive:
        return str(column) == str(wanted) or widens(column, wanted) or widens(wanted, column)
    if isinstance(column, ListType):
        return can_hold(column.element_type, wanted.element_type)
    if isinstance(column, MapType):
        return column.key_type == wanted.key_type and can_hold(column.value_type, wanted.value_type)
    return True


def choose(columns: list[NestedField], wanted: IcebergType) -> NestedField | None:
    return next((column for column in columns if can_hold(column.field_type, wanted)), None)


def evolve(update: UpdateSchema, kind: IcebergType, wanted: IcebergType, path: tuple[str, ...] = ()) -> list[str]:
    """Widens and adds columns until `kind` holds `wanted`. Returns a warning for each field that got another column."""
    if isinstance(kind, ListType):
        return evolve(update, kind.element_type, wanted.element_type, (*path, "element"))
    if isinstance(kind, MapType):
        return evolve(update, kind.value_type, wanted.value_type, (*path, "value"))
    if isinstance(kind, StructType):
        return evolve_struct(update, kind, wanted, path)
    if widens(kind, wanted):
        update.update_column(path, wanted)
    return []


def evolve_struct(update: UpdateSchema, struct: StructType, wanted: StructType, path: tuple[str, ...]) -> list[str]:
    warnings = []
    columns = columns_by_field(struct)
    taken = {stored_name(column.name) for column in struct.fields} | (set() if path else RESERVED)
    for field in wanted.fields:
        earlier = columns.get(field_of(field), [])
        if (column := choose(earlier, field.field_type)) is not None:
            warnings += evolve(update, column.field_type, field.field_type, (*path, column.name))
            continue
        if earlier:
            type_name = re.split(r"\W", str(field.field_type))[0]
            name = take_name(f"{field.name}_{type_name}", taken)
            prefix = "".join(f"{part}." for part in path)
            names = ", ".join([prefix + column.name for column in earlier] + [prefix + name])
            warnings.append(f"{prefix}{field.name} has a new type, so new rows have it in the column {prefix}{name}.\n"
                            f"Queries must now combine these columns: {names}")
        else:
            name = take_name(PARTITION if (*path, field.name) == ("_partition",) else field.name, taken)
        update.add_column((*path, name), field.field_type, field.doc)
    return warnings


def added_fields(old: IcebergType, new: IcebergType, prefix: str = "") -> list[str]:
    """Names the columns of `new` whose field has no column in `old`, except those that every topic may have."""
    if isinstance(old, ListType):
        return added_fields(old.element_type, new.element_type, prefix)
    if not isinstance(old, StructType):
        return []
    names, earlier = [], columns_by_field(old)
    for column in new.fields:
        if (same := old.field(column.field_id)) is not None:
            names += added_fields(same.field_type, column.field_type, f"{prefix}{column.name}.")
        elif field_of(column) not in earlier and prefix + field_of(column) not in OWN_TEXT:
            names.append(prefix + column.name)
    return names


def convert(values: arrow.Array, kind: IcebergType) -> arrow.Array:
    """Returns the values with the names and types of `kind`, which has evolved to hold them. They must not be a slice."""
    if isinstance(kind, StructType):
        columns, children = columns_by_field(kind), {}
        for field, child in zip(values.type, values.flatten()):
            if (column := choose(columns.get(field.name, []), iceberg_type(field.type))) is not None:
                children[column.name] = convert(child, column.field_type)
            else:
                assert known_type([child]) is None
        if not children:
            return arrow.nulls(len(values), schema_to_pyarrow(kind, include_field_ids=False))
        return arrow.StructArray.from_arrays(list(children.values()), list(children), mask=values.is_null())
    if isinstance(kind, MapType):
        return arrow.MapArray.from_arrays(values.offsets, convert(values.keys, kind.key_type),
                                          convert(values.items, kind.value_type), mask=values.is_null())
    if isinstance(kind, ListType):
        return arrow.ListArray.from_arrays(values.offsets, convert(values.values, kind.element_type), mask=values.is_null())
    return values.cast(schema_to_pyarrow(kind))
