#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Compares our Protobuf format with protoc and the library for Python: protobuf_library.py DRIVER [RECORDS]"""

import base64
import decimal
import json
import pathlib
import random
import shutil
import struct
import subprocess
import sys
import tempfile
from typing import Any

try:
    from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
    from google.protobuf.message import DecodeError
except ImportError:
    print("needs python3-protobuf")
    sys.exit(77)

INTEGERS = {"int32": (-2**31, 2**31), "int64": (-2**63, 2**63), "uint32": (0, 2**32), "uint64": (0, 2**64),
            "sint32": (-2**31, 2**31), "sint64": (-2**63, 2**63), "fixed32": (0, 2**32), "fixed64": (0, 2**64),
            "sfixed32": (-2**31, 2**31), "sfixed64": (-2**63, 2**63)}
KEYS = [*INTEGERS, "bool", "string"]
TYPES = [*KEYS, "bytes", "float", "double", "Colour", "All"]
KNOWN = ["Any", "Timestamp", "Duration", "FieldMask", "Struct", "Value", "ListValue", "Empty", "Int64Value",
         "StringValue", "BoolValue", "BytesValue", "DoubleValue"]
IMPORTS = ["any", "timestamp", "duration", "field_mask", "struct", "empty", "wrappers"]

OPTIONS = '''syntax = "proto2"; package o; import "google/protobuf/descriptor.proto";
message Note { optional string text = 1; repeated int32 marks = 2; }
extend google.protobuf.FileOptions { repeated string owners = 5000; }
extend google.protobuf.MessageOptions { optional Note note = 5000; }
extend google.protobuf.FieldOptions { optional Note hint = 5000; }
extend google.protobuf.OneofOptions { optional double weight = 5000; }'''
SHAPES = r'''syntax = "proto2"; package p.q; import public "options.proto";
option java_package = "a.b"; option (o.owners) = "x\"y"; option (o.owners) = "é";
message A {
  option (o.note) = { text: "two\nlines" marks: [1, 2] };
  reserved 20 to 29, 31; reserved "old"; extensions 100 to max;
  message First {}
  map<string, First> m = 3;
  message Second { enum E { option allow_alias = true; X = 1; Y = 1; reserved 5 to 7; } }
  repeated group Pair = 2 { required bytes b = 1 [default = "\000\377"]; }
  oneof choice { option (o.weight) = 0.5; float f = 5 [default = inf]; group Inner = 4 { } }
  message Third {}
  optional Second.E the_e = 1 [json_name = "other", default = Y, (o.hint) = { text: "h" }];
  repeated int32 packed = 6 [packed = true, deprecated = true];
}
extend A { optional group Late = 100 { optional int32 n = 1; } }
message B {}
service S { rpc Call(stream A) returns (B) { option deprecated = true; } }'''

driver = subprocess.Popen([sys.argv[1]], stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
chance = random.Random(1)


def ask(**request: Any) -> Any:
    assert driver.stdin and driver.stdout
    print(json.dumps(request), file=driver.stdin, flush=True)
    return json.loads(driver.stdout.readline())


def in_base64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def compiled(text: str) -> Any:
    """The descriptors of the file's imports, and last its own."""
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "options.proto").write_text(OPTIONS, encoding="utf-8")
        pathlib.Path(folder, "default").write_text(text, encoding="utf-8")
        subprocess.run(["protoc", "-I.", "-I/usr/include", "--include_imports", "-oset", "default"], cwd=folder, check=True)
        return descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path(folder, "set").read_bytes()).file


def declarations(part: Any) -> Any:
    """A descriptor without the order of its lists, and without the messages that only hold a position."""
    if hasattr(part, "uninterpreted_option"):
        return sorted(part.SerializeToString())
    if hasattr(part, "ListFields"):
        return [(field.name, declarations(value)) for field, value in part.ListFields()]
    if isinstance(part, (str, int)):
        return part
    return sorted(repr(declarations(item)) for item in part if not getattr(item, "name", "").endswith("__position"))


def check_positions(messages: Any, scope: str, path: list[int]) -> None:
    """The sender of a descriptor counts all of its messages."""
    for index, message in enumerate(messages):
        name, indexes = f"{scope}.{message.name}", [*path, index]
        if message.name in ("First", "Second", "Third", "B"):
            assert ask(encode="{}", message=name) == in_base64(bytes(2 * n for n in [len(indexes), *indexes])), name
        check_positions(message.nested_type, name, indexes)


def check_forms(text: str) -> None:
    descriptor = compiled(text)[-1]
    references = {"options.proto": OPTIONS}
    stored, normal, identity, serialized = ask(schema=text, references=references)
    assert stored == text
    assert ask(schema=normal, references=references)[1] == normal
    assert ask(schema=serialized, references=references)[2] == identity
    forms = ask(schema=in_base64(descriptor.SerializeToString()), references=references)
    check_positions(descriptor.message_type, descriptor.package, [])
    complete = normal if normal.startswith("syntax") else f'syntax = "proto2"; {normal}'
    assert declarations(compiled(complete)[-1]) == declarations(descriptor), normal
    assert declarations(compiled(forms[0])[-1]) == declarations(descriptor), forms[0]
    assert (forms[2] == identity) == (text != SHAPES), forms  # Only there do maps and groups move messages.


def schema_of_all() -> str:
    fields = [f"{label} {kind}" for label in ("", "optional", "repeated") for kind in TYPES]
    fields += [f"map<{key}, {TYPES[-1 - index]}>" for index, key in enumerate(KEYS)]
    fields += [f"{label} google.protobuf.{kind}" for label in ("", "repeated") for kind in KNOWN]
    members = " ".join(f"{kind} one_{kind.lower()} = {1000 + index};" for index, kind in enumerate(TYPES))
    return ('syntax = "proto3"; package t;' + "".join(f'import "google/protobuf/{name}.proto";' for name in IMPORTS) +
            "message All {" + "".join(f"{field} field_{number} = {number};" for number, field in enumerate(fields, 1)) +
            f"oneof one {{ {members} }} google.protobuf.Duration duration = 2000; }}"
            "enum Colour { RED = 0; BLUE = 1; DARK = -5; }")


def any_scalar(field: Any) -> Any:
    kind = descriptor_pb2.FieldDescriptorProto.Type.Name(field.type)[5:].lower()
    if kind in INTEGERS:
        low, end = INTEGERS[kind]
        return chance.choice([0, 1, low, end - 1, chance.randrange(low, end)])
    if kind in ("float", "double"):
        return chance.choice([0.0, 0.1, float("inf"), -float("inf"), chance.uniform(-1, 1) * 10**chance.randint(-30, 30)])
    choices: dict[str, list[Any]] = {
        "bool": [False, True], "enum": [0, 1, -5, 77], "string": ["", "a", 'é"\\\n😀', "long" * 50],
        "bytes": [b"", chance.randbytes(chance.randint(1, 200))]}
    return chance.choice(choices[kind])


def fill(message: Any, depth: int, root: Any) -> None:
    name = message.DESCRIPTOR.name
    message.SetInParent()
    nanos = chance.choice([0, 5000000, 123456000, 1])
    if name == "Timestamp":
        message.seconds, message.nanos = chance.randint(-62135596800, 253402300799), nanos
    elif name == "Duration":
        sign = -1 if depth % 2 else 1  # Two that are merged must agree.
        message.seconds, message.nanos = sign * chance.choice([0, 3, 315576000000]), sign * nanos
    elif name == "FieldMask":
        message.paths.extend(chance.sample(["a", "user.display_name", "b2"], chance.randint(0, 3)))
    elif name in ("Struct", "ListValue", "Value"):
        items: list[Any] = [None, 1.5, "s", True, {"k": [{}]}, []]
        values = {"Struct": {"a": items}, "ListValue": items, "Value": chance.choice(items)}
        json_format.ParseDict(values[name], message)
    elif name == "Any":
        inner = chance.choice([root(), root().duration])
        fill(inner, depth + 1, root)
        message.Pack(inner)
    elif depth < 3:
        fields = list(message.DESCRIPTOR.fields)
        for field in chance.sample(fields, min(len(fields), 20 // (depth + 1))):
            fill_field(message, field, depth + 1, root)


def fill_field(message: Any, field: Any, depth: int, root: Any) -> None:
    target = getattr(message, field.name)
    if field.message_type and field.message_type.GetOptions().map_entry:
        key, value = field.message_type.fields
        if value.message_type:
            fill(target[any_scalar(key)], depth, root)
        else:
            target.update({any_scalar(key): any_scalar(value) for _ in range(3)})
    elif field.label == field.LABEL_REPEATED and field.message_type:
        for _ in range(2):
            fill(target.add(), depth, root)
    elif field.label == field.LABEL_REPEATED:
        target.extend(any_scalar(field) for _ in range(3))
    elif field.message_type:
        target.Clear()
        fill(target, depth, root)
    else:
        setattr(message, field.name, any_scalar(field))


def are_equal(ours: Any, theirs: Any) -> bool:
    """Two texts of one float may differ in their last digit."""
    if isinstance(ours, dict) and isinstance(theirs, dict):
        return ours.keys() == theirs.keys() and all(are_equal(ours[key], theirs[key]) for key in ours)
    if isinstance(ours, list) and isinstance(theirs, list):
        return len(ours) == len(theirs) and all(map(are_equal, ours, theirs))
    if isinstance(ours, float) and isinstance(theirs, float) and ours != theirs:
        return len(repr(theirs)) < 16 and struct.pack("f", ours) == struct.pack("f", theirs)
    return bool(ours == theirs)


def check_records(count: int) -> None:
    pool = descriptor_pool.DescriptorPool()
    for file in compiled(schema_of_all()):
        pool.Add(file)
    root = message_factory.MessageFactory(pool).GetPrototype(pool.FindMessageTypeByName("t.All"))

    def shown(data: bytes) -> Any:
        return json_format.MessageToDict(root.FromString(data), including_default_value_fields=True,
                                         preserving_proto_field_name=True, descriptor_pool=pool)

    ask(schema=schema_of_all())
    before = b""
    for _ in range(count):
        message = root()
        fill(message, 0, root)
        data = message.SerializeToString()
        ours = ask(decode=in_base64(b"\0" + data))
        assert are_equal(ours, shown(data)), (ours, shown(data))
        for text in (json.dumps(ours), json_format.MessageToJson(message, descriptor_pool=pool)):
            assert shown(base64.b64decode(ask(encode=text))[1:]) == shown(data), text
        unknown = b"\xf8\xff\x03" + bytes([chance.randrange(128)])
        copy = base64.b64decode(ask(encode=json.dumps(ask(decode=in_base64(b"\0" + unknown + data)))))
        assert copy.endswith(unknown) and shown(copy[1:]) == shown(data), data
        # Two records in a row are one, merged.
        assert are_equal(ask(decode=in_base64(b"\0" + before + data)), shown(before + data)), (before, data)
        before = data
        cut = data[:chance.randrange(len(data))]
        try:
            expected = shown(cut)
        except DecodeError:
            expected = None
        ours = ask(decode=in_base64(b"\0" + cut))
        assert "error" in ours if expected is None else are_equal(ours, expected), cut


def any_number() -> str:
    whole = chance.choice([-1, 1]) * (2**chance.choice([0, 7, 24, 31, 32, 53, 63, 64]) + chance.randint(-1, 1))
    digits = chance.randrange(10**chance.randint(1, 20))
    return chance.choice([f"{whole}", f"{whole}.0", f"{whole}.00000000000000000001", f"{whole * 10}e-1",
                          f"{digits}e{chance.randint(-50, 40)}", f"0.{digits}", "1e400", "1e-400"])


def nearest(kind: str, text: str) -> float | None:
    """The value that a field of this type stores for the number. None: it would differ in a written digit."""
    exact = decimal.Decimal(text).normalize()
    if kind in INTEGERS:
        return int(exact) if exact == int(exact) and int(exact) in range(*INTEGERS[kind]) else None
    value: float = struct.unpack(kind[0], struct.pack(kind[0], float(text)))[0]
    return value if 2 * abs(decimal.Decimal(value) - exact) <= decimal.Decimal(10)**int(exact.as_tuple().exponent) else None


def check_numbers(count: int) -> None:
    """A number is stored as written or refused, in every place that takes one."""
    decimal.getcontext().prec = 1000
    for kind in [*INTEGERS, "float", "double"]:
        ask(schema='syntax = "proto3"; import "google/protobuf/struct.proto";'
                   f"message M {{ {kind} one = 1; repeated {kind} list = 2; map<bool, {kind}> map = 3; google.protobuf.Value value = 4; }}")
        places = ['{"one":%s}', '{"one":"%s"}', '{"list":[%s]}', '{"map":{"true":%s}}'] + ['{"value":%s}'] * (kind == "double")
        for _ in range(count):
            text, place = any_number(), chance.choice(places)
            record, expected = ask(encode=place % text), nearest(kind, text)
            assert isinstance(record, dict) == (expected is None), (kind, text, record)
            if expected is not None:
                shown = ask(decode=record)
                value = [*shown["list"], *shown["map"].values(), shown.get("value", shown["one"])][0]
                assert nearest(kind, str(value)) == expected, (kind, text, shown)
                assert ask(encode=json.dumps(shown)) == record, (kind, text, shown)


if not shutil.which("protoc"):
    print("needs protobuf-compiler")
    sys.exit(77)
for sample in (SHAPES, OPTIONS, schema_of_all(), pathlib.Path("/usr/include/google/protobuf/descriptor.proto").read_text()):
    check_forms(sample)
check_records(int(sys.argv[2]) if len(sys.argv) > 2 else 40)
check_numbers(200)
driver.communicate()
sys.exit(driver.returncode)
