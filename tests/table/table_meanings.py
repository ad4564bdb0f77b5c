# SPDX-License-Identifier: Apache-2.0
"""Tables of plain JSON, and of decimals and times that only a name or a keyword declares."""
import base64
import json
import math
from datetime import date, datetime, time, timezone
from decimal import Decimal
from typing import Any

from table_job import AVRO, JSON, KEYS, PROTOBUF, Job, logical, record

DECIMAL = "org.apache.kafka.connect.data.Decimal"
TEN = datetime(2026, 8, 23, 10)
TEN_UTC = TEN.replace(tzinfo=timezone.utc)
SECONDS = int(TEN_UTC.timestamp())


def add_plain(job: Job, value: Any, row: dict[str, Any]) -> None:
    text = value if isinstance(value, str) else json.dumps(value)
    job.add(0, text.encode(), {"_json": json.loads(text), "_bytes": None, **row})


def unscaled(count: int) -> bytes:
    return count.to_bytes(count.bit_length() // 8 + 1, "big", signed=True)


def in_base64(count: int) -> str:
    return base64.b64encode(unscaled(count)).decode()


def wide(text: str) -> Decimal:
    return Decimal(text).quantize(Decimal("1e-18"))


def debezium(kind: str, name: str) -> Any:
    return {"type": kind, "connect.name": "io.debezium.time." + name}


def flawed_json(job: Job) -> None:
    for text, value in [('{"a":NaN,"b":[-Infinity,-1],"NaN\\"":"NaN"}', {"a": "NaN", "b": ["-Infinity", -1], 'NaN"': "NaN"}),
                        ('["\\ud83d\\ud83d\\ude00\\ude00\\\\ud800"]', ["\ufffd😀\ufffd\\ud800"])]:
        job.add(0, text.encode(), {"_text": text, "_json": value})
    job.add(0, b'{"a":1}\0', {"_bytes": b'{"a":1}\0', "_json": {"a": 1}})
    job.add(0, b'{"a":"\xe4"}', {"_error": "value: no JSON, line 1, column 7: the text is not UTF-8"})
    job.add(0, b"{'a': 1}", {"_text": "{'a': 1}", "_bytes": None,
                            "_error": "value: no JSON, line 1, column 2: expected a name in double quotes"})
    job.add(0, b"{main} started", {"_text": "{main} started"})


def plain_json_fills_the_fields_of_all_versions(job: Job) -> None:
    job.schema(JSON, {"properties": {"n": {"type": "integer"}, "old": {"type": "string"}}, "required": ["n", "old"]})
    job.schema(JSON, {"required": ["n"], "properties": {
        "n": {"type": "number"}, "N": {"type": "array", "items": {"type": "object", "additionalProperties": {"type": "boolean"}}}}})
    job.schema(JSON, {"properties": {"id": {"type": "integer"}}}, KEYS)
    add_plain(job, '{"N":[{"k":false,"k":true},null],"more":1,"old":"x","n":1}', {"n": 1.0, "old": "x", "N_2": [{"k": True}, None]})
    add_plain(job, {"n": "2.5"}, {"n": 2.5})
    add_plain(job, {"n": "many", "old": "x"}, {"old": "x", "_error": "value: n: expected a number"})
    add_plain(job, {"old": "x"}, {"old": "x", "_error": "value: n: the required field is missing"})
    add_plain(job, [1], {"_error": "value: the value has another type than its schema gives"})
    job.add(0, b'{"n":NaN}', {"n": math.nan, "_text": '{"n":NaN}', "_json": {"n": "NaN"}})
    job.add(0, b"\xff", {"_error": "value: no JSON, line 1, column 1: expected a value"})
    job.add(0, None, {"_key": {"id": 4}, "_key_text": '{"id":4}'}, b'{"id":4}')


def plain_json_beside_avro_says_why_it_has_no_fields(job: Job) -> None:
    job.schema(AVRO, record("R", n="int"))
    add_plain(job, {"n": 1}, {"_error": "value: it names no schema, and only a JSON Schema reads such records"})


def times_in_json(job: Job) -> None:
    job.schema(JSON, {"properties": {"at": {"type": "string", "format": "date-time"},
                                     **{name: {"x-topicfs-type": name} for name in ("date", "time", "timestamp", "timestamp_ms")}}})
    for value in ["2026-08-23T10:00:00", "2026-08-23 10:00", "2026-08-23T12:00+02:00[Europe/Oslo]", "2026-08-23 10:00:00 UTC",
                  [2026, 8, 23, 10, 0], [2026, 8, 23, 10, 0, 0, 999]]:
        add_plain(job, {"at": value}, {"at": TEN_UTC})
    for wrong in ["2026-08-23T10:00[Europe/Oslo]", "10:00:00", "2026-02-30", SECONDS, [2026, 8, 23, 10], True]:
        add_plain(job, {"at": wrong}, {"_error": "value: at: expected a time such as 2026-08-23T10:00:00Z"})
    add_plain(job, f'{{"at":{SECONDS}.250000000}}', {"at": TEN_UTC.replace(microsecond=250000)})
    add_plain(job, '{"at":-2.250000000}', {"at": datetime(1969, 12, 31, 23, 59, 58, 250000, timezone.utc)})
    add_plain(job, {"date": [2026, 8, 23], "time": "00:30:00+01:00", "timestamp": SECONDS, "timestamp_ms": SECONDS * 1000},
              {"date": TEN.date(), "time": time(23, 30), "timestamp": TEN_UTC, "timestamp_ms": TEN_UTC})
    add_plain(job, {"date": 20260823, "time": [10, 5]}, {"time": time(10, 5), "_error": "value: date: expected a date such as 2026-08-23"})
    for huge in (SECONDS * 1000, 1e300):
        add_plain(job, {"timestamp": huge}, {"_error": "value: timestamp: the time is out of its column's range"})
    add_plain(job, {"other": 1}, {"_error": "value: the record has no field of the schema"})


def the_keyword_replaces_the_type_of_earlier_versions(job: Job) -> None:
    old = job.schema(JSON, {"properties": {"cost": {"type": "string"}, "day": {"type": "array", "items": {"type": "integer"}}}})
    job.schema(JSON, {"properties": {"cost": {"type": "string", "x-topicfs-type": "decimal(6, 2)"}, "day": {"x-topicfs-type": "date"}}})
    job.add(old, b'{"cost":"99.5","day":[2026,8,23]}', {"cost": Decimal("99.50"), "day": TEN.date()})
    add_plain(job, {"cost": 1e3}, {"cost": Decimal("1000.00")})
    for text, rounded in [("-1.005", "-1.01"), ("0.005", "0.01"), ("9e-9999", "0.00")]:
        add_plain(job, {"cost": text}, {"cost": Decimal(rounded), "_error": "value: cost: the decimal was rounded to its column's scale"})
    for text in ["9999.999", "1e99"]:
        add_plain(job, {"cost": text}, {"_error": "value: cost: the decimal has more digits than its precision"})


def text_takes_any_value_and_a_misspelled_type_is_an_error(job: Job) -> None:
    old = job.schema(JSON, {"properties": {"id": {"type": "integer"}}})
    job.schema(JSON, {"properties": {"id": {"x-topicfs-type": "TEXT"}, "cost": {"type": "string", "x-topicfs-type": "decimel(6,2)"}}})
    job.add(old, b'{"id":1}', {"id": "1"})
    add_plain(job, {"id": [True]}, {"id": "[true]"})
    add_plain(job, {"id": "A1", "cost": "1.5"},
              {"id": "A1", "cost": "1.5", "_error": "value: cost: the schema's x-topicfs-type names no type of topicfs-tables(7)"})


def each_envelope_of_connect_gives_its_own_units(job: Job) -> None:
    job.schema(JSON, {"properties": {"payload": {"properties": {"cost": {"x-topicfs-type": "decimal(38,3)"}, "seen": {"x-topicfs-type": "local_timestamp"}}}}})
    for scale, name, ticks in [(1, "Timestamp", 1000), (3, "MicroTimestamp", 10 ** 6)]:
        fields = [{"field": "seen", "type": "int64", "name": "io.debezium.time." + name},
                  {"field": "cost", "type": "bytes", "name": DECIMAL, "parameters": {"scale": str(scale)}}]
        add_plain(job, {"schema": {"type": "struct", "fields": fields}, "payload": {"seen": SECONDS * ticks, "cost": in_base64(-7 * 10 ** scale)}},
                  {"payload": {"cost": Decimal("-7.000"), "seen": TEN}})


def titles_of_connect_in_json_schema(job: Job) -> None:
    for name, ticks in [("Timestamp", 1000), ("MicroTimestamp", 10 ** 6)]:
        schema = job.schema(JSON, {"properties": {
            "seen": {"oneOf": [{"type": "null"}, {"type": "integer", "title": "io.debezium.time." + name}]},
            "cost": {"type": "string", "title": DECIMAL, "connect.parameters": {"scale": "2"}},
            "free": {"type": "object", "title": "io.debezium.data.VariableScaleDecimal"}}})
        value = {"seen": SECONDS * ticks, "cost": in_base64(9950), "free": {"scale": -2, "value": in_base64(5)}}
        job.add(schema, json.dumps(value).encode(), {"seen": TEN, "cost": Decimal("99.50"), "free": wide("500")})
    add_plain(job, {"seen": 5}, {"_error": "value: seen: the versions of the schema differ in the unit, and the record names none"})


def names_of_connect_in_avro(job: Job) -> None:
    for kind, name, count in [("int", "Date", 1), ("long", "Timestamp", 86400 * 1000), ("long", "MicroTimestamp", 86400 * 10 ** 6)]:
        job.add_avro(record("R", seen=debezium(kind, name)), {"seen": count}, {"seen": datetime(1970, 1, 2)})
    job.add_avro(record("R", day=debezium("int", "Date")), {"day": 2 ** 31 - 1},
                 {"_json": {"day": 2 ** 31 - 1}, "_error": "value: day: the time is out of its column's range"})
    job.add_avro(record("R", zoned=debezium("string", "ZonedTimestamp"), odd=debezium("double", "Date"),
                        free=record("io.debezium.data.VariableScaleDecimal", scale="int", value="bytes"),
                        huge=logical("bytes", "decimal", precision=65, scale=30)),
                 dict(zoned="2026-08-23T10:00:00Z", odd=0.5, free={"scale": 1, "value": b"\xf1"}, huge=unscaled(-10 ** 45)),
                 dict(zoned=TEN_UTC, odd=0.5, free=wide("-1.5"), huge=wide("-1e15")))
    job.add_avro(record("R", n="long", x="double"), {"n": 1, "x": 0.5}, {"n": 1, "x": 0.5})
    job.add_avro(record("R", n=debezium("long", "Timestamp"), x=logical("bytes", "decimal", precision=4, scale=1)),
                 {"n": 2, "x": b"\x01"}, {"n": 2, "x": 0.1})
    job.add_avro(record("R", n=debezium("long", "MicroTimestamp")), {"n": 3},
                 {"_json": {"n": 3}, "_error": "value: n: the table has no column of this name and type"})


def messages_of_connect_in_protobuf(job: Job) -> None:
    schema = job.schema(PROTOBUF, """syntax = "proto3";
        import "confluent/type/decimal.proto"; import "google/type/date.proto"; import "google/type/timeofday.proto";
        message Value {
            confluent.type.Decimal cost = 1 [(confluent.field_meta) = { params: [{key: "scale", value: "2"}] }];
            confluent.type.Decimal free = 2; google.type.Date day = 3; google.type.TimeOfDay at = 4; }""")
    job.add(schema, b"\0\x0a\x07\x0a\1\xf1\x10\2\x18\1" b"\x12\3\x0a\1\7" b"\x1a\7\x08\xea\x0f\x10\x08\x18\x17" b"\x22\2\x10\5",
            {"cost": Decimal("-1.50"), "free": wide("7"), "day": date(2026, 8, 23), "at": time(0, 5)})


MEANINGS = [flawed_json, plain_json_fills_the_fields_of_all_versions, plain_json_beside_avro_says_why_it_has_no_fields, times_in_json,
            the_keyword_replaces_the_type_of_earlier_versions, each_envelope_of_connect_gives_its_own_units,
            text_takes_any_value_and_a_misspelled_type_is_an_error, titles_of_connect_in_json_schema,
            names_of_connect_in_avro, messages_of_connect_in_protobuf]
