# SPDX-License-Identifier: Apache-2.0
"""Fits rows to a layout: new rows from the topic, and earlier rows from the table. Only an unusual column goes value by value."""
import functools
import itertools
import re
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from typing import Any, Iterable

import pyarrow as arrow
import pyarrow.compute as compute
from pyiceberg.types import DoubleType, IcebergType, ListType, MapType, NestedField, StringType, StructType

import iceberg_values as values
from iceberg_arrays import Inexact, carry, fields_with_nulls, mentions, respells, unserved
from iceberg_columns import field_of
from iceberg_forms import Forms
from iceberg_layout import OWN_FIELDS, Layout, find_field, other_fields
from iceberg_messages import Refusal, refuse_unless_accepted
from iceberg_spelling import Spelling, read_spelling
from iceberg_values import TEXT, parse

MISFIT = "does not fit its column"
Columns = dict[str, arrow.Array]


@dataclass
class Job:
    """A column that is made value by value, in the rows of the mask. `known` has the values from before, in any type."""
    column: NestedField
    known: list[Any]
    mask: list[bool]
    keeps_known: bool = False
    is_from_table: bool = False


class Fitter:
    def __init__(self, layout: Layout, forms: Forms, topic: Path, accepted: list[str], is_strict: bool) -> None:
        self.layout, self.forms, self.accepted, self.is_strict = layout, forms, accepted, is_strict
        self.struct, self.arrow_schema = layout.schema.as_struct(), layout.schema.as_arrow()
        self.names = {field_of(column): column.name for column in self.struct.fields}
        self.spelling = functools.cache(lambda side: read_spelling(topic, side))
        self.first_misfits: dict[str, str] = {}
        self.respelled_ids: set[int] = set()
        # In a rewrite: the columns that no earlier run has tried to fill, so that no stored _error is about them.
        self.untried_ids: set[int] = set()
        # The row that is being read.
        self.place, self.had_error, self.was_misfit, self.still_fails = "", False, False, False
        self.reasons: list[str] = []

    def type_of(self, column: NestedField) -> arrow.DataType:
        return self.arrow_schema.field(column.name).type

    def from_topic(self, batch: arrow.RecordBatch) -> arrow.RecordBatch:
        return self.complete(*self.take_fields(batch, list(self.struct.fields)))

    def take_fields(self, batch: arrow.RecordBatch, wanted: list[NestedField]) -> tuple[Columns, list[Job]]:
        columns, jobs, fields = {}, [], dict.fromkeys(batch.schema.names)
        for column in wanted:
            field = find_field(column, self.struct, fields)
            source = arrow.nulls(len(batch)) if field is None else batch[field]
            if any(batch[other].null_count < len(batch) for other in other_fields(column, self.struct, fields)):
                others = other_fields(column, self.struct, fields, self.spelling("value").properties)
                lists = (array.to_pylist(maps_as_pydicts="strict") for array in (source, *batch.select(others).columns))
                jobs.append(Job(column, list(map(first_known, zip(*lists))), [True] * len(batch)))
                continue
            try:
                columns[column.name] = carry(source, column, self.type_of(column))
            except Inexact:
                jobs.append(Job(column, source.to_pylist(maps_as_pydicts="strict"), [True] * len(batch)))
                continue
            if field is None and self.layout.is_owned(column):
                jobs.append(Job(column, [None] * len(batch), mentions(batch["_json"], field_of(column)).to_pylist()))
            elif field not in OWN_FIELDS:
                masks = [source.is_valid() if field == "_key" else mentions(batch["_json"], field_of(member))
                         for member in unserved(source.type, column.field_type) if self.layout.is_owned(member)]
                if (texts := "_key_json" if field == "_key" else "_json") in fields:
                    masks += [respells(batch[texts], name) for name in fields_with_nulls(source, column, field)]
                if masks and (mask := functools.reduce(compute.or_, masks)).true_count > 0:
                    jobs.append(Job(column, source.to_pylist(maps_as_pydicts="strict"), mask.to_pylist(), keeps_known=True))
        return columns, jobs

    def complete(self, columns: Columns, jobs: list[Job], old_errors: arrow.Array | None = None) -> arrow.RecordBatch:
        if jobs := [job for job in jobs if any(job.mask)]:
            self.run_jobs(columns, jobs, old_errors)
        return arrow.RecordBatch.from_arrays([columns[name] for name in self.arrow_schema.names], schema=self.arrow_schema)

    def run_jobs(self, columns: Columns, jobs: list[Job], old_errors: arrow.Array | None) -> None:
        known = {job.column.name: job.known for job in jobs}
        own = {field: known[name] if name in known else columns[name].to_pylist()
               for field in ("_partition", "_offset", "_json", "_text", "_error", "_key_json", "_key_text")
               if (name := self.names.get(field))}
        errors = own["_error"]
        results: list[list[Any]] = [[] for _ in jobs]
        for index in (index for index, marks in enumerate(zip(*(job.mask for job in jobs))) if any(marks)):
            row = {field: column[index] for field, column in own.items()}
            self.place = f"partition {row['_partition']}, offset {row['_offset']}"
            self.had_error, self.still_fails, self.reasons = row["_error"] is not None, False, []
            self.was_misfit = old_errors is not None and MISFIT in (old_errors[index].as_py() or "")
            record, key = parse(row["_json"] or row["_text"]), row.get("_key_json") or row.get("_key_text")
            for job, result in zip(jobs, results):
                if job.mask[index]:
                    result.append(self.read_column(job, job.known[index], record, key))
                    if errors[index] and result[-1] != job.known[index] and is_about(errors[index], field_of(job.column)):
                        errors[index] = None
            if self.reasons and MISFIT not in (errors[index] or ""):
                errors[index] = "; ".join(filter(None, (errors[index], self.reasons[0])))
            elif self.still_fails:
                errors[index] = row["_error"]
        for job, result in zip(jobs, results):
            made = arrow.array(result, self.type_of(job.column))
            if len(result) < len(job.mask):
                places = iter(range(len(job.mask), 2 * len(job.mask)))
                order = [next(places) if is_made else index for index, is_made in enumerate(job.mask)]
                made = compute.take(arrow.concat_arrays([columns[job.column.name], made]), order)
            columns[job.column.name] = made
        columns[self.names["_error"]] = arrow.array(errors, arrow.large_string())

    def read_column(self, job: Job, known: Any, record: Any, key: str | None) -> Any:
        column, spelling = job.column, self.spelling("value")
        if field_of(column) == "_key":
            written, spelling = parse(key), self.spelling("key")
        elif field_of(column) == "_value":
            written = None if isinstance(record, dict) and spelling.properties else record
        else:
            written, spelling = member_of(None if field_of(column) in OWN_FIELDS else record, column, self.struct, spelling)
        return self.read(job, column, column, known, written, spelling)

    def read(self, job: Job, column: NestedField, part: NestedField, known: Any, written: Any, spelling: Spelling) -> Any:
        """`written` is the value in the record's JSON, if the row has that. The part is the column itself, or an entry of it."""
        try:
            value = None if known is None and written is None else self.read_value(job, column, part, known, written, spelling)
        except values.MISFITS as error:
            value = error.args[0] if isinstance(error, values.Rounded) else None
            # A proposal would have made room for a number, if the topic still had its record.
            is_unseen = spelling.is_proposed and part.field_id in self.untried_ids and values.NUMBER.fullmatch(values.to_text(written))
            self.note_misfit(column, known, written, job.is_from_table and (bool(is_unseen) if known is None else value != known))
        if value is None and part.required:
            raise Refusal(f"{self.place} has no value for the required column {self.layout.schema.find_column_name(part.field_id)}.\n"
                          "Make the column optional.")
        return value

    def read_leaf(self, job: Job, column: NestedField, part: NestedField, known: Any, written: Any, spelling: Spelling) -> Any:
        kind, form = part.field_type, self.forms.new.get(part.field_id, TEXT)
        if job.keeps_known and known is not None and spelling.thousands != "." and not spelling.date_order:
            written = None
        if written is None and isinstance(kind, StringType):
            if isinstance(known, str) and getattr(known, "form", TEXT if job.is_from_table else form) == form:
                return known
            if not job.is_from_table:
                known = values.as_written(known, spelling)
            elif form in (TEXT, "json") and not values.shows_spelling(known):
                self.note_spelling(part, known)
        value = read_primitive(kind, form, known, written, spelling)
        if isinstance(value, float) and part.field_id in self.untried_ids and not self.layout.is_owned(column):
            is_whole = spelling.is_proposed and re.fullmatch(r"-?[0-9]+", values.to_text(written))
            exact = known if isinstance(known, (int, Decimal)) else Decimal(written) if is_whole else None
            if exact is not None and float(exact) == value and exact not in (Decimal(value), Decimal(repr(value))):
                raise values.Rounded(value)
        return value

    def read_map(self, job: Job, column: NestedField, kind: MapType, old: Any, new: Any, spelling: Spelling) -> list[tuple[Any, Any]]:
        names = old or new
        if spelling.properties and not job.is_from_table:
            old = values.as_written(old, spelling)
            names = new or old
        return [(values.convert(name, kind.key_type, spelling),
                 self.read(job, column, kind.value_field, old.get(name), new.get(name),
                           spelling.member(name)[1] if name in spelling.properties else spelling.entries())) for name in names]

    def read_value(self, job: Job, column: NestedField, part: NestedField, known: Any, written: Any, spelling: Spelling) -> Any:
        kind = part.field_type
        if kind.is_primitive:
            return self.read_leaf(job, column, part, known, written, spelling)
        shape = list if isinstance(kind, ListType) else dict
        known = parse(known) if isinstance(known, str) else known
        values.require(isinstance(known, shape) or isinstance(written, shape))
        old: Any = known if isinstance(known, shape) else shape()
        new: Any = written if isinstance(written, shape) else shape()
        if isinstance(kind, StructType):
            return {child.name: self.read(job, child, child, known_member(old, child, kind, spelling), *member_of(new, child, kind, spelling))
                    for child in kind.fields}
        if isinstance(kind, MapType):
            return self.read_map(job, column, kind, old, new, spelling)
        return [self.read(job, column, kind.element_field, *pair, spelling.entries()) for pair in itertools.zip_longest(old, new)]

    def note_spelling(self, part: NestedField, known: Any) -> None:
        if part.field_id not in self.respelled_ids:
            problem = (f"{self.place}: the column {self.layout.schema.find_column_name(part.field_id)} now holds text or JSON, "
                       f"and the table does not show how the record spelled {values.to_json(known)[:80]}.")
            refuse_unless_accepted(self.accepted, [problem], "spelling")
            self.respelled_ids.add(part.field_id)

    def note_misfit(self, column: NestedField, known: Any, written: Any, is_loss: bool) -> None:
        was_tried = column.field_id not in self.untried_ids
        # The node names only a record's first misfit, and knows nothing of an owner's types.
        if known is None and self.had_error and was_tried and not self.layout.is_owned(column):
            self.still_fails = True
            return
        name = self.layout.schema.find_column_name(column.field_id)
        self.reasons.append(f"value: {name} {MISFIT}")
        if self.was_misfit and was_tried and self.layout.is_owned(column):
            return  # An earlier run has accepted it.
        shown = values.to_json(known if written is None else written)[:80]
        problem = f"{self.place}: {shown} does not fit the column {name}, which has the type {column.field_type}."
        if (self.is_strict or self.layout.is_owned(column) or written is None or is_loss) and "misfit" not in self.accepted:
            if written is not None and not self.layout.is_owned(column):
                problem += "\nTo keep the value, register a schema whose x-topicfs-type holds it: see topicfs-tables(7)."
            refuse_unless_accepted(self.accepted, [problem], "misfit")
        self.first_misfits.setdefault(name, problem)


def first_known(candidates: Iterable[Any]) -> Any:
    return next((value for value in candidates if value is not None), None)


def known_member(known: Any, column: NestedField, struct: StructType, spelling: Spelling) -> Any:
    value = known.get(find_field(column, struct, known))
    return first_known(map(known.get, other_fields(column, struct, known, spelling.properties))) if value is None else value


def is_about(error: str, field: str) -> bool:
    """True if the error's only reason is this field, or that the record had no columns."""
    name = re.escape(field).replace("_", "[_.]")
    return "; " not in error and re.match(rf"value: (\W*{name}(?!\w)|.*no field of the schema)", error, re.IGNORECASE) is not None


def member_of(record: Any, column: NestedField, struct: StructType, spelling: Spelling) -> tuple[Any, Spelling]:
    members = record if isinstance(record, dict) else {}
    name, inner = spelling.member(find_field(column, struct, members) or field_of(column))
    if members.get(name) is None:
        for other in other_fields(column, struct, members, members):
            if members[other] is not None:
                return members[other], spelling.member(other)[1]
    return members.get(name), inner


def read_primitive(kind: IcebergType, form: str, known: Any, written: Any, spelling: Spelling) -> Any:
    """The record's JSON comes first, because it has the leading zeros and all digits. But only the node knows every encoding."""
    if written is None:
        return values.convert(known, kind, spelling, form)
    if isinstance(kind, StringType) and form in (TEXT, "json"):
        return values.convert(written, kind, spelling, form)
    if values.is_placeholder(written) and not (isinstance(kind, DoubleType) and "nan" in written.lower() and not spelling.is_proposed):
        return None
    try:
        return values.convert(written, kind, spelling, form)
    except values.MISFITS as error:
        if known is None or isinstance(error, values.Rounded):
            raise
    return values.convert(known, kind, spelling, form)
