# SPDX-License-Identifier: Apache-2.0
"""One table for each rule of the section COLUMNS in topicfs-tables(7)."""
import json
from datetime import datetime, timezone
from decimal import Decimal
from typing import Any
from uuid import UUID

from table_job import AVRO, JSON, KEYS, PROTOBUF, UNLISTED, Job, avro_bytes, logical, record
from table_meanings import MEANINGS

SECOND = datetime(1970, 1, 1, 0, 0, 1, tzinfo=timezone.utc)


def no_rows(job: Job) -> None:
    job.schema(AVRO, record("R", a="int"))


def values_without_a_schema(job: Job) -> None:
    job.add(0, None, {"_key": "gone"}, b"gone")
    job.add(0, b"", {"_text": "", "_key": "", "_timestamp": SECOND}, b"", timestamp=1000)
    job.add(0, b"42", {"_text": "42", "_key": "{}"}, b"{}")
    job.add(0, b"[INFO] up", {"_text": "[INFO] up"})
    job.add(0, b'\xef\xbb\xbf{"a": 1}\r', {"_json": {"a": 1}})
    job.add(0, b' {"a": [1e999, "\\ud83d\\ude00"]}\n', {"_json": {"a": [1e999, "😀"]}})
    job.add(0, b"\xff", {"_bytes": b"\xff", "_key_bytes": b"\0\0\0\5"}, b"\0\0\0\5")
    job.add(9, b"text", {"_error": "value: not registered"})
    job.add(0, None, {"_error": f"timestamp: {2 ** 60} is out of range"}, timestamp=2 ** 60)
    job.add(0, None, {"_headers": [{"key": "a", "value": ""}, {"key": "a"}, {"key_bytes": b"\xfe", "value_bytes": b"\xff"}]},
            headers=[(b"a", b""), (b"a", None), (b"\xfe", b"\xff")])


def keys_with_a_schema(job: Job) -> None:
    schema = job.schema(JSON, {"properties": {"id": {"type": "integer"}}}, KEYS)
    job.add(0, None, {"_key": {"id": 1}, "_key_json": {"id": 1, "x": 2}}, b'{"id":1,"x":2}', schema)
    schema = job.schema(AVRO, record("K", id="long"), UNLISTED)
    job.add(0, b"v", {"_text": "v", "_key_bytes": b"\2xx", "_error": "key: 2 bytes follow the last field"}, b"\2xx", schema)
    job.add(0, None, {"_key": {"id": 2}}, b"\4", schema)
    job.add(0, None, {"_key_text": "plain", "_error": "key: no JSON, line 1, column 1: expected a value"}, b"plain")
    job.add(9, b"v", {"_key_bytes": b"k", "_error": "key: not registered; value: not registered"}, b"k", 9)


def names_that_collide(job: Job) -> None:
    names = {"id": "id", "ID": "ID_3", "id_2": "id_2", "_offset": "_offset_2", "_Error": "_Error_2", "": "_2", "a.b": "a.b"}
    schema = job.schema(JSON, {"properties": {name: {"type": "string"} for name in names}})
    job.add(schema, json.dumps(names).encode(), {name: name for name in names.values()})


def types_that_change(job: Job) -> None:
    job.add_avro(record("R", a="int", b="float", c="string", d=logical("bytes", "decimal", precision=4, scale=1), e="long",
                        f=logical("long", "timestamp-millis"), g="string", h="string", old="int"),
                 dict(a=1, b=0.5, c="x", d=Decimal("-1.5"), e=3, f=1000, g="7", h="none", old=1),
                 dict(a=1, b=0.5, c=b"x", d=Decimal("-1.500"), e=3.0, f=SECOND, g="7", h="none", old=1))
    new = dict(a=2 ** 40, b=0.1, c=b"\xff", d=Decimal("0.125"), e=0.5, f=SECOND, g={"n": 7}, h=str(UUID(int=1)), new=2)
    job.add_avro(record("R", a="long", b="double", c="bytes", d=logical("bytes", "decimal", precision=20, scale=3), e="double",
                        f=logical("long", "timestamp-micros"), g=record("G", n="int"), h=logical("string", "uuid"), new="int"),
                 new, new)
    job.add_avro(record("R", e="long"), {"e": 2 ** 53 + 1}, {"e": 2.0 ** 53, "_json": {"e": 2 ** 53 + 1}})
    job.add_avro(record("R", a="int"), {"a": 5}, {"a": 5}, UNLISTED)
    job.add_avro(record("R", a="string", new="int"), {"a": "x", "new": 1},
                 {"new": 1, "_json": {"a": "x", "new": 1}, "_error": "value: a: the table has no column of this name and type"},
                 UNLISTED)


def mixed_formats(job: Job) -> None:
    job.add_avro(record("R", n="int"), {"n": -1}, {"n": Decimal(-1), "_type": "R"})
    job.add(job.schema(PROTOBUF, 'syntax = "proto3"; message P { fixed64 n = 1; }'), b"\0\x09" + b"\xff" * 8,
            {"n": Decimal(2 ** 64 - 1), "_type": "P"})
    job.add(job.schema(JSON, {"properties": {"n": {"type": "integer"}}}), b'{"n":1e2}', {"n": Decimal(100)})
    job.add(job.schema(AVRO, "bytes"), b"raw", {"_value": b"raw", "_type": "bytes"})
    union = ["null", record("A", n="int"), record("Empty"), "string"]
    job.add_avro(union, {"n": 2}, {"n": Decimal(2), "_type": "A"})
    job.add_avro(union, {}, {"_type": "Empty"})
    job.add_avro(union, None, {"_type": "null"})
    job.add_avro(union, "s", {"_value": b"s", "_type": "string"})


def avro_corners(job: Job) -> None:
    chain = {"next": {"next": None, "empty": {}, "nothing": None}, "empty": {}, "nothing": None}
    job.add_avro(record("R", next=["null", "R"], empty=record("E"), nothing="null"), chain, chain)
    job.add_avro(record("R", wide=logical("bytes", "decimal", precision=50, scale=1)), {"wide": b"\xf1"}, {"wide": Decimal("-1.5")})
    job.add(job.schema(AVRO, record("R", id=logical("fixed", "uuid", size=16) | {"name": "U"})), bytes(16), {"id": UUID(int=0)})
    job.add_avro(record("R", nanos=logical("long", "timestamp-nanos")), {"nanos": 10 ** 9}, {"nanos": SECOND})
    job.add_avro(record("R", d=logical("bytes", "decimal", precision=2)), {"d": b"\x64"},
                 {"_json": {"d": "100"}, "_error": "value: d: the decimal has more digits than its precision"})
    job.add_avro(record("R", t={"type": "array", "items": logical("long", "timestamp-millis")}), {"t": [2 ** 62, 1000]},
                 {"t": [None, SECOND], "_json": {"t": [2 ** 62, "1970-01-01T00:00:01.000Z"]},
                  "_error": "value: t[]: the time is out of its column's range"})
    schema = job.schema(AVRO, record("R", m={"type": "map", "values": "int"}))
    job.add(schema, b"\4\2a\2\2a\4\0", {"_error": "value: m: the map has a key twice"})
    job.add(schema, b"\1\6\2a\2\2\2b\4\0", {"m": {"a": 1, "b": 2}})
    job.add(schema, b"\4\2a\2\2\xff\4\0", {"_error": "value: m: the string is not UTF-8"})
    schema = job.schema(AVRO, record("R", e={"type": "array", "items": {"type": "enum", "name": "L", "symbols": ["s" * 10 ** 5]}}))
    job.add(schema, avro_bytes("int", 9000) + bytes(9001), {"_error": "value: the record has more than 67108864 bytes as columns"})


def deep_nesting(job: Job) -> None:
    schema: Any = "int"
    value: Any = 1
    for level in range(30):
        schema = {"type": "map", "values": schema} if level % 4 == 0 else {"type": "array", "items": schema}
        value = {"k": value} if level % 4 == 0 else [value]
    job.add_avro(schema, value, {"_value": value})


def protobuf_corners(job: Job) -> None:
    schema = job.schema(PROTOBUF, """syntax = "proto3"; package p;
        import "google/protobuf/struct.proto"; import "google/protobuf/timestamp.proto";
        message A { int32 n = 1; A next = 2; google.protobuf.Timestamp at = 3; google.protobuf.Value any = 4;
                    message In { string n = 1; int32 m = 2; } }
        message B { enum E { ZERO = 0; } E e = 1; oneof o { int32 x = 2; int32 y = 3; } }""")
    job.add(schema, b"\0", {"_type": "p.A", "n": 0})
    job.add(schema, b"\0\x12\2\x08\5\x08\1\x08\2\x22\2\x20\1", {"_type": "p.A", "n": 2, "next": {"n": 5}, "any": True})
    job.add(schema, b"\0\x48\1", {"_type": "p.A", "n": 0, "_json": {"n": 0, "@unknown": "SAE="}})
    job.add(schema, b"\0\x1a\4\x08\1\x10\1",
            {"_type": "p.A", "n": 0, "at": SECOND, "_json": {"n": 0, "at": "1970-01-01T00:00:01.000000001Z"}})
    job.add(schema, b"\2\2\x08\x09\x18\1\x10\2", {"_type": "p.B", "e": "9", "x": 2})
    job.add(schema, b"\4\0\0\x0a\1x\x10\x80\x80\x80\x80\x10", {"_error": "value: m: the number has more than 32 bits; expected int32"})
    job.add(schema, b"\4\0\0\x0a\1s", {"_type": "p.A.In", "_messages": {"A.In": {"n": "s", "m": 0}}})
    job.add(schema, b"\0\x08\1\x12\1\x08", {"_error": "value: next.n: the value is cut off or damaged; expected int32"})


def json_corners(job: Job) -> None:
    schema = job.schema(JSON, {"type": "object", "properties": {
        "n": {"type": "integer"}, "x": {"type": "number"}, "self": {"$ref": "#"}, "open": {"type": "object"},
        "at": {"type": "string", "format": "date-time"}, "in": {"properties": {"a": {"type": "boolean"}}}}})
    job.add(schema, b'{"self":{"n":1},"open":{"k":12345678901234567890123}}', {"self": {"n": 1}, "open": {"k": 12345678901234567890123}})
    row: Any
    for value, row in [({"in": {"a": True, "b": 1}}, {"in": {"a": True}}), ({"x": 2 ** 53 + 1}, {"x": 2.0 ** 53}),
                       ({"n": 2 ** 63}, {"_error": "value: n: expected an integer of 64 bits"}),
                       ({"n": 1, "at": "noon"}, {"n": 1, "_error": "value: at: expected a time such as 2026-08-23T10:00:00Z"}),
                       ([1], {"_error": "value: the value has another type than its schema gives"})]:
        job.add(schema, json.dumps(value).encode(), {"_json": value, **row})


RULES = [no_rows, values_without_a_schema, keys_with_a_schema, names_that_collide, types_that_change, mixed_formats, avro_corners,
         deep_nesting, protobuf_corners, json_corners, *MEANINGS]
