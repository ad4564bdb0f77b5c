# SPDX-License-Identifier: Apache-2.0
"""Records in the forms of Connect's converters, without Java. The second version has finer units, as after ALTER COLUMN."""
import json
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from typing import Any, NamedTuple

from table_job import avro_bytes, record
from table_topic import Topic, encoded

CONNECT, DEBEZIUM = "org.apache.kafka.connect.data.", "io.debezium."
EPOCH = datetime(1970, 1, 1)
MILLISECOND, MICROSECOND = timedelta(milliseconds=1), timedelta(microseconds=1)


class Field(NamedTuple):
    kind: str
    name: str
    value: Any
    parameters: dict[str, str] = {}


def original(price: str, time: str) -> dict[str, Any]:
    local = datetime.fromisoformat(time)
    zoned = local.replace(tzinfo=timezone.utc)
    return dict(price=Decimal(price), free=Decimal(price), day=local.date(), clock=local.time(), local=local, zoned=zoned,
                instant=zoned.replace(microsecond=0))


# Each row has the scale of its version.
CHANGES = [(2, original("99.5", "2024-01-05 10:00:00.123")), (2, original("1200", "1969-12-31 23:59:59.999")),
           (4, original("-0.0001", "2023-03-01 00:00:00.000001"))]
ORIGINALS = [row for _, row in CHANGES]


def unscaled(value: Decimal, scale: int) -> bytes:
    whole = int(value.scaleb(scale))
    return whole.to_bytes(whole.bit_length() // 8 + 1, "big", signed=True)


def fields_of(scale: int, row: dict[str, Any]) -> dict[str, Field]:
    since = row["local"] - EPOCH
    own_scale = -row["free"].as_tuple().exponent
    prefix, unit = ("", MILLISECOND) if scale == 2 else ("Micro", MICROSECOND)
    return dict(
        price=Field("bytes", CONNECT + "Decimal", unscaled(row["price"], scale), {"scale": str(scale)}),
        free=Field("struct", DEBEZIUM + "data.VariableScaleDecimal", {"scale": own_scale, "value": unscaled(row["free"], own_scale)}),
        day=Field("int32", DEBEZIUM + "time.Date", since.days),
        clock=Field("int32" if scale == 2 else "int64", f"{DEBEZIUM}time.{prefix}Time", since % timedelta(days=1) // unit),
        local=Field("int64", f"{DEBEZIUM}time.{prefix}Timestamp", since // unit),
        zoned=Field("string", DEBEZIUM + "time.ZonedTimestamp", row["local"].isoformat() + "Z"),
        instant=Field("int64", CONNECT + "Timestamp", int(row["instant"].timestamp()) * 1000))


def values_of(fields: dict[str, Field]) -> dict[str, Any]:
    return {name: field.value for name, field in fields.items()}


def connect_json(topic: Topic) -> None:
    parts = {"fields": [{"field": "scale", "type": "int32"}, {"field": "value", "type": "bytes"}]}
    for scale, row in CHANGES:
        fields = fields_of(scale, row)
        schema = {"type": "struct", "optional": False, "fields": [
            {"field": name, "type": field.kind, "optional": True, "name": field.name, "parameters": field.parameters,
             **(parts if field.kind == "struct" else {})} for name, field in fields.items()]}
        topic.append([json.dumps({"schema": schema, "payload": values_of(fields)}, default=encoded)])
        topic.infer()
    topic.check(ORIGINALS, "payload.")


def connect_avro(topic: Topic) -> None:
    for scale, row in CHANGES:
        kinds: dict[str, Any] = {
            "int32": {"type": "int"}, "int64": {"type": "long"}, "string": {"type": "string"},
            "bytes": {"type": "bytes", "logicalType": "decimal", "precision": 64, "scale": scale},
            "struct": record(DEBEZIUM + "data.VariableScaleDecimal", scale="int", value="bytes")}
        fields = fields_of(scale, row)
        schema = record("Value", **{
            name: ["null", {**kinds[field.kind], "connect.name": field.name, "connect.parameters": field.parameters}]
            for name, field in fields.items()})
        topic.append([topic.register("AVRO", schema) + avro_bytes(schema, values_of(fields))])
    topic.check(ORIGINALS)


def connect_json_schema(topic: Topic) -> None:
    """Confluent's converter declares a decimal as a number, and writes it in base64."""
    kinds: dict[str, Any] = {
        "int32": {"type": "integer", "connect.type": "int32"}, "int64": {"type": "integer", "connect.type": "int64"},
        "string": {"type": "string"}, "bytes": {"type": "number", "connect.type": "bytes"},
        "struct": {"type": "object", "properties": {"scale": {"type": "integer"}, "value": {"type": "string", "connect.type": "bytes"}}}}
    for scale, row in CHANGES:
        fields = fields_of(scale, row)
        schema = {"type": "object", "properties": {
            name: {"oneOf": [{"type": "null"}, {**kinds[field.kind], "title": field.name, "connect.parameters": field.parameters}]}
            for name, field in fields.items()}}
        topic.append([topic.register("JSON", schema) + json.dumps(values_of(fields), default=encoded).encode()])
    topic.check(ORIGINALS)


def varint(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value % 128 + 128]) + varint(value // 128)


def message(*values: int | bytes) -> bytes:
    return b"".join(varint(number * 8) + varint(value % 2 ** 64) if isinstance(value, int)
                    else varint(number * 8 + 2) + varint(len(value)) + value for number, value in enumerate(values, 1))


def connect_protobuf(topic: Topic) -> None:
    """Confluent's converter drops the names of Debezium's times. These are the types of time.precision.mode=connect."""
    schema = """syntax = "proto3";
        import "confluent/meta.proto"; import "confluent/type/decimal.proto"; import "google/protobuf/timestamp.proto";
        import "google/type/date.proto"; import "google/type/timeofday.proto";
        message Value {
          confluent.type.Decimal price = 1 [(confluent.field_meta) = {params: [{key: "scale", value: "%d"}]}];
          VariableScaleDecimal free = 2; google.type.Date day = 3; google.type.TimeOfDay clock = 4;
          google.protobuf.Timestamp instant = 5;
          message VariableScaleDecimal { int32 scale = 1; bytes value = 2; } }"""
    for scale, row in CHANGES:
        values, time = values_of(fields_of(scale, row)), row["local"]
        topic.append([topic.register("PROTOBUF", schema % scale) + b"\0" + message(
            message(values["price"], 6, scale), message(*values["free"].values()), message(time.year, time.month, time.day),
            message(time.hour, time.minute, time.second, time.microsecond * 1000), message(values["instant"] // 1000))])
    topic.check([{name: value for name, value in row.items() if name not in ("local", "zoned")} for row in ORIGINALS])


CONVERTERS = [connect_json, connect_avro, connect_json_schema, connect_protobuf]
