# SPDX-License-Identifier: Apache-2.0
"""Converts, searches and compares whole columns of Arrow."""
import re
from typing import Iterator

import pyarrow as arrow
import pyarrow.compute as compute
from pyiceberg.types import IcebergType, ListType, MapType, NestedField, StructType

from iceberg_columns import can_hold, iceberg_type
from iceberg_layout import find_field, loose_name, names_its_field, other_fields


class Inexact(Exception):
    """A cast might change a value, or leave a required one null."""


def carry(values: arrow.Array, column: NestedField, target: arrow.DataType) -> arrow.Array:
    """Gives a field of the topic the names and types of its column. The values must not be a slice."""
    kind, source = column.field_type, values.type
    if column.required and values.null_count > 0:
        raise Inexact
    if arrow.types.is_null(source):
        return arrow.nulls(len(values), target)
    if isinstance(kind, StructType) and arrow.types.is_struct(source):
        fields = dict(zip(source.names, values.flatten()))
        if any(fields[other].null_count < len(values) for child in kind.fields for other in other_fields(child, kind, fields)):
            raise Inexact
        sources = [arrow.nulls(len(values)) if (name := find_field(child, kind, fields)) is None else fields[name] for child in kind.fields]
        children = [carry(array, child, field.type) for array, child, field in zip(sources, kind.fields, target)]
        return arrow.StructArray.from_arrays(children, fields=list(target), mask=values.is_null())
    if isinstance(kind, MapType) and arrow.types.is_map(source):
        return arrow.MapArray.from_arrays(values.offsets, carry(values.keys, kind.key_field, target.key_type),
                                          carry(values.items, kind.value_field, target.item_type), target, mask=values.is_null())
    if isinstance(kind, ListType) and arrow.types.is_list(source):
        elements = carry(values.values, kind.element_field, target.value_type)
        return arrow.LargeListArray.from_arrays(values.offsets, elements, target, mask=values.is_null())
    if not can_hold(kind, iceberg_type(source)) or (source, target) == (arrow.float64(), arrow.float32()):
        raise Inexact
    try:
        return values.cast(target)
    except arrow.ArrowInvalid as error:
        raise Inexact from error


def unserved(source: arrow.DataType, kind: IcebergType) -> Iterator[NestedField]:
    """Yields the members of structs that no field of the source fills."""
    if isinstance(kind, StructType) and arrow.types.is_struct(source):
        for child in kind.fields:
            name = find_field(child, kind, source.names)
            yield from [child] if name is None else unserved(source.field(name).type, child.field_type)
    elif isinstance(kind, MapType) and arrow.types.is_map(source):
        yield from unserved(source.item_type, kind.value_type)
    elif isinstance(kind, ListType) and arrow.types.is_list(source):
        yield from unserved(source.value_type, kind.element_type)


def mentions(texts: arrow.Array, field: str) -> arrow.Array:
    """Marks at least the JSON texts that have a value for the field, however its name is spelled there."""
    letters = re.findall("[A-Za-z0-9]", re.sub(r"_\d+$", "", field))
    pattern = "[^a-z0-9]*".join([*letters, r'"\s*:\s*[^n\s]']) + r'|(?:\\[^"]|[^\x00-\x7f])[^"]*"\s*:'
    return compute.match_substring_regex(texts, pattern, ignore_case=True).fill_null(False)


def fields_with_nulls(values: arrow.Array, column: NestedField, field: str | None) -> Iterator[str]:
    """Yields the fields that leave a null in an owner's column, at any depth. The entries of a list or map have no field."""
    kind = column.field_type
    if field and values.null_count > 0 and not names_its_field(column):
        yield field
    if isinstance(kind, StructType) and arrow.types.is_struct(values.type):
        fields = dict(zip(values.type.names, values.flatten()))
        for child in kind.fields:
            if (name := find_field(child, kind, fields)) is not None:
                yield from fields_with_nulls(fields[name], child, name)
    elif isinstance(kind, MapType) and arrow.types.is_map(values.type):
        yield from fields_with_nulls(values.items, kind.value_field, None)
    elif isinstance(kind, ListType) and arrow.types.is_list(values.type):
        yield from fields_with_nulls(values.values, kind.element_field, None)


def respells(texts: arrow.Array, field: str) -> arrow.Array:
    """Marks at least the JSON texts that have the field's name in another spelling."""
    if not field.isascii():
        return mentions(texts, field)
    loose = "".join(re.escape(letter) + "[_ .-]*" for letter in loose_name(field))
    counts = (compute.count_substring_regex(texts, rf'"{name}"\s*:') for name in (f"(?i:{loose})", re.escape(field)))
    return compute.greater(*counts).fill_null(False)


def equal_or_null(one: arrow.Array, other: arrow.Array) -> arrow.Array:
    return compute.coalesce(compute.equal(one, other.cast(one.type)), compute.and_(one.is_null(), other.is_null()))


def are_equal(one: arrow.Array, other: arrow.Array) -> bool:
    return one.equals(other) or repr(one.to_pylist()) == repr(other.to_pylist())  # NaN does not equal itself.
