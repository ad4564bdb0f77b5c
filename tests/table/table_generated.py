# SPDX-License-Identifier: Apache-2.0
"""Random schemas and records. The expected rows come from the deserializers: fastavro, protobuf and json."""
import base64
import datetime
import decimal
import io
import json
import math
import random
import uuid
from typing import Any, Callable, NamedTuple

import fastavro
from google.protobuf import descriptor_pb2, descriptor_pool, duration_pb2, message_factory, timestamp_pb2, wrappers_pb2

from table_job import AVRO, JSON, KEYS, PROTOBUF, Job, avro_bytes, logical, record

Field = descriptor_pb2.FieldDescriptorProto
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)


class Kind(NamedTuple):
    schema: Any
    make: Callable[[], Any]
    column: Callable[[Any], Any] = lambda value: value  # From a deserialized value to that of the column.


def integers(bits: int, signed: bool = True) -> Callable[[], int]:
    """Each column has its own range, so that deltas of all widths occur."""
    bits = random.choice([bits, bits - 1, bits - 2, random.randint(1, bits)])
    return lambda: random.choice([0, 2 ** bits - 1, random.getrandbits(bits)]) - signed * 2 ** (bits - 1)


def reals() -> Callable[[], float]:
    special: list[float] = random.choice([[0.0, -0.0], [math.nan, math.inf, -math.inf], []])
    return lambda: random.choice([*special, random.uniform(-1e6, 1e6)])


def text() -> str:
    return "".join(random.choices('ab "\\\n\x7fÿ€😀', k=random.choice([0, 1, 3, 9, 70])))


def texts() -> Callable[[], str]:
    few = [text() for _ in range(random.randint(1, 20))]
    return text if random.random() < 0.5 else lambda: random.choice(few)


def some_bytes() -> bytes:
    return random.randbytes(random.choice([0, 2, 70]))


def several() -> range:
    return range(random.choice([0, 1, 2, 4]))


def row_count() -> int:
    return random.choice([1, 2, 33, 129, 130, random.randint(3, 200)])


def new_name() -> str:
    return f"N{random.getrandbits(40):x}"


def list_of(schema: Any, inner: Kind) -> Kind:
    return Kind(schema, lambda: [inner.make() for _ in several()], lambda items: [inner.column(item) for item in items])


def map_of(schema: Any, inner: Kind) -> Kind:
    return Kind(schema, lambda: {text(): inner.make() for _ in several()},
                lambda items: {key: inner.column(item) for key, item in items.items()})


def nullable(schema: Any, inner: Kind) -> Kind:
    share = random.choice([0.03, 0.5, 0.97])
    return Kind(schema, lambda: None if random.random() < share else inner.make(),
                lambda value: None if value is None else inner.column(value))


def struct_of(schema: Any, fields: dict[str, Kind], share: float = 1) -> Kind:
    return Kind(schema, lambda: {name: kind.make() for name, kind in fields.items() if random.random() < share},
                lambda value: {name: fields[name].column(member) for name, member in value.items()})


def avro_scalar() -> Kind:
    digits = random.choice([1, 9, 10, 18, 19, 38])
    scale = random.randint(0, digits)
    holder = random.choice([{"type": "bytes"}, {"type": "fixed", "name": new_name(), "size": 20}])
    local = random.choice(["", "local-"])
    return random.choice([
        Kind("boolean", lambda: random.random() < 0.5), Kind("int", integers(32)), Kind("long", integers(64)),
        Kind("float", reals()), Kind("double", reals()), Kind("string", texts()), Kind("bytes", some_bytes),
        Kind({"type": "enum", "name": new_name(), "symbols": ["B", "A"]}, lambda: random.choice("AB")),
        Kind({"type": "fixed", "name": new_name(), "size": 3}, lambda: random.randbytes(3)),
        Kind(logical("bytes", "decimal", precision=digits, scale=scale) | holder,
             lambda: decimal.Decimal(f"{random.randrange(1 - 10 ** digits, 10 ** digits)}e-{scale}")),
        Kind(logical("string", "uuid"), lambda: uuid.UUID(int=random.getrandbits(128))),
        Kind(logical("int", "date"), integers(19)),
        Kind(logical("int", "time-millis"), integers(26, False)), Kind(logical("long", "time-micros"), integers(36, False)),
        Kind(logical("long", local + "timestamp-millis"), integers(44)),
        Kind(logical("long", local + "timestamp-micros"), integers(54))])


def avro_record(depth: int, count: int) -> Kind:
    fields = {f"f{i}": avro_kind(depth) for i in range(count)}
    return struct_of(record(new_name(), **{name: kind.schema for name, kind in fields.items()}), fields)


def avro_choice(depth: int) -> Kind:
    inner = avro_record(depth, 2)
    branches = {str: Kind("string", text), int: Kind("long", integers(64)), dict: inner}
    schema = random.sample(["null", "string", "long", inner.schema], 4)
    return nullable(schema, Kind(None, lambda: random.choice(list(branches.values())).make(), lambda value: {
        inner.schema["name"] if isinstance(value, dict) else branches[type(value)].schema: branches[type(value)].column(value)}))


def avro_kind(depth: int) -> Kind:
    choice = random.randrange(8) if depth > 0 else 7
    if choice == 0:
        return avro_choice(depth - 1)
    kind = avro_record(depth - 1, 3) if choice == 1 else avro_kind(depth - 1) if choice < 4 else avro_scalar()
    if choice == 2:
        kind = list_of({"type": "array", "items": kind.schema}, kind)
    if choice == 3:
        kind = map_of({"type": "map", "values": kind.schema}, kind)
    return nullable(random.sample(["null", kind.schema], 2), kind) if random.random() < 0.4 else kind


def fill_avro(job: Job) -> None:
    kinds = [avro_kind(1), avro_record(3, 12)]
    kinds[0] = struct_of(record("Key", part=kinds[0].schema), {"part": kinds[0]})
    key_id, value_id = job.schema(AVRO, kinds[0].schema, KEYS), job.schema(AVRO, kinds[1].schema)
    schemas = [fastavro.parse_schema(kind.schema) for kind in kinds]
    for _ in range(row_count()):
        data = [avro_bytes(schema, kind.make()) for schema, kind in zip(schemas, kinds)]
        key, row = [kind.column(fastavro.schemaless_reader(io.BytesIO(datum), schema))
                    for kind, datum, schema in zip(kinds, data, schemas)]
        if random.random() < 0.05:  # All of its cells must be taken back.
            data[1], row = data[1] + b"xx", {"_error": "value: 2 bytes follow the last field"}
        job.add(value_id, data[1], {**row, "_key": key}, data[0], key_id)


def json_object(depth: int, count: int, definitions: dict[str, Any]) -> Kind:
    fields = {f"é {i}": json_kind(depth, definitions) for i in range(count)}
    schema = random.choice([{"type": "object", "properties": {name: kind.schema for name, kind in fields.items()}},
                            {"allOf": [{"properties": {name: kind.schema}} for name, kind in fields.items()]}])
    return struct_of(schema, fields, 0.8)


def json_kind(depth: int, definitions: dict[str, Any]) -> Kind:
    def moment() -> datetime.datetime:
        zone = datetime.timezone(datetime.timedelta(hours=random.randint(-9, 9)))
        return (EPOCH + datetime.timedelta(microseconds=integers(54)())).astimezone(zone)

    kind = random.choice([
        Kind({"type": "boolean"}, lambda: random.random() < 0.5), Kind({"type": "integer"}, integers(64)),
        Kind({"type": "number"}, lambda: random.choice([3, random.uniform(-9, 9)]), float), Kind({"type": "string"}, texts()),
        Kind({"enum": ["a", "b"]}, lambda: random.choice("ab")),
        Kind({"type": ["string", "array"]}, lambda: random.choice([text(), [1.5, {"a": None}]])),
        Kind({"type": "string", "format": "date-time"}, lambda: moment().isoformat(), datetime.datetime.fromisoformat),
        Kind({"type": "string", "format": "date"}, lambda: moment().date().isoformat(), datetime.date.fromisoformat)])
    choice = random.randrange(6) if depth > 0 else 5
    if choice == 0:
        kind = json_object(depth - 1, 3, definitions)
    elif choice < 3:
        inner = json_kind(depth - 1, definitions)
        kind = (list_of({"type": "array", "items": inner.schema}, inner) if choice == 1
                else map_of({"type": "object", "additionalProperties": inner.schema}, inner))
    if random.random() < 0.3:
        name = new_name()
        definitions[name] = kind.schema
        kind = kind._replace(schema={"$ref": f"#/definitions/{name}"})
    return nullable({"oneOf": [{"type": "null"}, kind.schema]}, kind) if random.random() < 0.4 else kind


def fill_json(job: Job) -> None:
    definitions: dict[str, Any] = {}
    kind = json_object(3, 10, definitions)
    schema = job.schema(JSON, {**kind.schema, "definitions": definitions})
    for _ in range(row_count()):
        datum = json.dumps(kind.make(), ensure_ascii=random.random() < 0.5).encode()
        job.add(schema, datum, kind.column(json.loads(datum)))


def protobuf_scalars() -> dict[int, Callable[[], Any]]:
    whole = {Field.Type.Value(f"TYPE_{name}{bits}"): integers(bits, name not in ("UINT", "FIXED"))
             for name in ("INT", "SINT", "SFIXED", "UINT", "FIXED") for bits in (32, 64)}
    return {**whole, Field.TYPE_BOOL: lambda: random.random() < 0.5, Field.TYPE_STRING: texts(), Field.TYPE_BYTES: some_bytes,
            Field.TYPE_FLOAT: reals(), Field.TYPE_DOUBLE: reals(), Field.TYPE_ENUM: lambda: random.choice([0, -5])}


def protobuf_message(file: Any, depth: int, count: int) -> str:
    message = file.message_type.add(name=new_name())
    message.oneof_decl.add(name="choice")
    scalars = list(protobuf_scalars())
    for number in range(1, count + 1):
        field = message.field.add(name=f"f{number}", number=number * 7, label=Field.LABEL_OPTIONAL)
        form = random.choice(["single", "single", "list", "map"])
        if number <= 2:
            field.oneof_index = 0
        elif form != "single":
            field.label = Field.LABEL_REPEATED
        if number > 2 and form == "map":
            entry = message.nested_type.add(name=f"F{number}Entry", options={"map_entry": True})
            field.type, field.type_name = Field.TYPE_MESSAGE, f".{message.name}.{entry.name}"
            entry.field.add(name="key", number=1, label=Field.LABEL_OPTIONAL, type=random.choice(scalars[:12]))
            field = entry.field.add(name="value", number=2, label=Field.LABEL_OPTIONAL)
        field.type = Field.TYPE_MESSAGE if random.random() < 0.3 else random.choice(scalars)
        if field.type == Field.TYPE_ENUM:
            field.type_name = ".Color"
        elif field.type == Field.TYPE_MESSAGE:
            known = ".google.protobuf." + random.choice(["Timestamp", "Duration", "UInt64Value", "StringValue"])
            field.type_name = "." + protobuf_message(file, depth - 1, 4) if depth > 0 and random.random() < 0.6 else known
    return message.name


def is_map(field: Any) -> bool:
    return field.message_type is not None and field.message_type.GetOptions().map_entry


def protobuf_make(descriptor: Any, scalars: dict[int, Callable[[], Any]]) -> Any:
    def single(field: Any) -> Any:
        return protobuf_make(field.message_type, scalars) if field.message_type else scalars[field.type]()

    def whole(field: Any) -> Any:
        if is_map(field):
            return {single(field.message_type.fields[0]): single(field.message_type.fields[1]) for _ in several()}
        return [single(field) for _ in several()] if field.is_repeated else single(field)

    made = message_factory.GetMessageClass(descriptor)
    if descriptor.name == "Timestamp":
        return made(seconds=integers(34)(), nanos=random.randrange(10 ** 6) * 1000)
    return made(**{field.name: whole(field) for field in descriptor.fields if random.random() < 0.7})


def protobuf_columns(message: Any) -> Any:
    def single(field: Any, value: Any) -> Any:
        if field.enum_type:
            return field.enum_type.values_by_number[value].name
        return protobuf_columns(value) if field.message_type else value

    def whole(field: Any, value: Any) -> Any:
        if is_map(field):
            return {key: single(field.message_type.fields[1], value[key]) for key in value}
        return [single(field, item) for item in value] if field.is_repeated else single(field, value)

    if message.DESCRIPTOR.name == "Timestamp":
        return message.ToDatetime(datetime.timezone.utc)
    if message.DESCRIPTOR.name.endswith("Value"):
        return message.value
    return {field.name: whole(field, getattr(message, field.name)) for field in message.DESCRIPTOR.fields
            if not field.has_presence or message.HasField(field.name)}


def fill_protobuf(job: Job) -> None:
    pool = descriptor_pool.DescriptorPool()
    file = descriptor_pb2.FileDescriptorProto(name="made.proto", syntax=random.choice(["proto2", "proto3"]))
    for module in (duration_pb2, timestamp_pb2, wrappers_pb2):
        file.dependency.append(pool.AddSerializedFile(module.DESCRIPTOR.serialized_pb).name)
    file.enum_type.add(name="Color", value=[{"name": "RED", "number": 0}, {"name": "BLUE", "number": -5}])
    protobuf_message(file, 2, 14)
    pool.Add(file)
    schema = job.schema(PROTOBUF, base64.b64encode(file.SerializeToString()).decode())
    scalars = protobuf_scalars()
    for _ in range(row_count()):
        index = random.choice([0, 0, random.randrange(len(file.message_type))])
        name = file.message_type[index].name
        message = protobuf_make(pool.FindMessageTypeByName(name), scalars)
        datum = message.SerializeToString(deterministic=True)
        row = protobuf_columns(message.FromString(datum))
        job.add(schema, b"\2" + avro_bytes("int", index) + datum,
                {**(row if index == 0 else {"_messages": {name: row}}), "_type": name if len(file.message_type) > 1 else None})


GENERATORS = [fill_avro, fill_protobuf, fill_json]
