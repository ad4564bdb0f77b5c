# SPDX-License-Identifier: Apache-2.0
"""Sends the same calls to our registry and to a reference: registry_calls.py OURS THEIRS.

Every call has the answer that Confluent's API specifies, and ours must give it. The reference must give it
too, unless DIFFERENCES has a reason. Ids are compared by the order in which they first appear."""
import json
import sys
import typing
import urllib.error
import urllib.request

Json = typing.Any


def record(*fields: Json) -> Json:
    return {"schema": json.dumps({"type": "record", "name": "R", "fields": list(fields)}, separators=(",", ":"))}


def typed(kind: str, text: str) -> Json:
    return {"schemaType": kind, "schema": text}


ONE = record({"name": "a", "type": "int"})
TWO = record({"name": "a", "type": "long"}, {"name": "b", "type": "string", "default": ""})
WRONG = record({"name": "a", "type": "string"})
OUTER = {"schema": '["null","R"]', "references": [{"name": "R", "subject": "s", "version": 1}]}
CLOSED = '{"type":"object","additionalProperties":false,"properties":{"a":{"type":"%s"}}}'
PROTO = 'syntax = "proto3";\nmessage M {\n  %s\n}\n'

# A name, the request, and the answer: an error_code, or fields that the answer must have.
CALLS: list[tuple[str, str, str, Json, Json]] = [
    ("no subjects", "GET", "/subjects", None, []),
    ("types", "GET", "/schemas/types", None, ["AVRO", "JSON", "PROTOBUF"]),
    ("default level", "GET", "/config", None, {"compatibilityLevel": "BACKWARD"}),
    ("set the level", "PUT", "/config", {"compatibility": "BACKWARD"}, {"compatibility": "BACKWARD"}),
    ("bad level", "PUT", "/config", {"compatibility": "SIDEWAYS"}, 42203),
    ("unknown subject", "GET", "/subjects/s/versions", None, 40401),
    ("unknown id", "GET", "/schemas/ids/999", None, 40403),
    ("bad schema", "POST", "/subjects/s/versions", {"schema": '{"type":"strin"}'}, 42201),
    ("register", "POST", "/subjects/s/versions", ONE, {"id": 1}),
    ("register again", "POST", "/subjects/s/versions", ONE, {"id": 1}),
    ("by id", "GET", "/schemas/ids/{1}", None, ONE),
    ("look up", "POST", "/subjects/s", ONE, {"subject": "s", "version": 1, "id": 1} | ONE),
    ("look up another", "POST", "/subjects/s", TWO, 40403),
    ("compatible", "POST", "/compatibility/subjects/s/versions/latest", TWO, {"is_compatible": True}),
    ("not compatible", "POST", "/compatibility/subjects/s/versions/1", WRONG, {"is_compatible": False}),
    ("register incompatible", "POST", "/subjects/s/versions", WRONG, 409),
    ("evolve", "POST", "/subjects/s/versions", TWO, {"id": 2}),
    ("versions", "GET", "/subjects/s/versions", None, [1, 2]),
    ("latest", "GET", "/subjects/s/versions/latest", None, {"version": 2, "id": 2} | TWO),
    ("version -1", "GET", "/subjects/s/versions/-1", None, {"version": 2}),
    ("bare schema", "GET", "/subjects/s/versions/1/schema", None, json.loads(ONE["schema"])),
    ("unknown version", "GET", "/subjects/s/versions/9", None, 40402),
    ("bad version", "GET", "/subjects/s/versions/abc", None, 42202),
    ("one id in two subjects", "POST", "/subjects/t/versions", ONE, {"id": 1}),
    ("versions of an id", "GET", "/schemas/ids/{1}/versions", None,
     [{"subject": "s", "version": 1}, {"subject": "t", "version": 1}]),
    ("subject without a level", "GET", "/config/t", None, 40408),
    ("subject's level", "PUT", "/config/t", {"compatibility": "NONE"}, {"compatibility": "NONE"}),
    ("read it", "GET", "/config/t", None, {"compatibilityLevel": "NONE"}),
    ("anything under NONE", "POST", "/subjects/t/versions", WRONG, {"id": 3}),
    ("protobuf", "POST", "/subjects/p/versions", typed("PROTOBUF", PROTO % "int32 a = 1;"), {"id": 4}),
    ("protobuf grows", "POST", "/subjects/p/versions", typed("PROTOBUF", PROTO % "int32 a = 1; bool b = 2;"), {"id": 5}),
    ("protobuf retyped", "POST", "/subjects/p/versions", typed("PROTOBUF", PROTO % "string a = 1;"), 409),
    ("json", "POST", "/subjects/j/versions", typed("JSON", CLOSED % "integer"), {"id": 6}),
    ("json retyped", "POST", "/subjects/j/versions", typed("JSON", CLOSED % "string"), 409),
    ("json's type", "GET", "/subjects/j/versions/1", None, {"schemaType": "JSON"}),
    ("subjects", "GET", "/subjects", None, ["j", "p", "s", "t"]),
    ("delete a version", "DELETE", "/subjects/t/versions/2", None, 2),
    ("it is gone", "GET", "/subjects/t/versions", None, [1]),
    ("its id stays", "GET", "/schemas/ids/{3}", None, WRONG),
    ("for good too early", "DELETE", "/subjects/j?permanent=true", None, 40405),
    ("delete a subject", "DELETE", "/subjects/t", None, [1]),
    ("delete it again", "DELETE", "/subjects/t", None, 40404),
    ("for good", "DELETE", "/subjects/t?permanent=true", None, [1, 2]),
    ("reference", "POST", "/subjects/r/versions", OUTER, {"id": 7}),
    ("referenced by", "GET", "/subjects/s/versions/1/referencedby", None, ["{7}"]),
    ("delete a referenced version", "DELETE", "/subjects/s/versions/1", None, 42206),
    ("mode", "GET", "/mode", None, {"mode": "READWRITE"}),
    ("read only", "PUT", "/mode", {"mode": "READONLY"}, {"mode": "READONLY"}),
    ("register then", "POST", "/subjects/u/versions", ONE, 42205),
    ("unknown route", "GET", "/nothing", None, 404),
]

REASONS = {
    "Apicurio's default level is NONE": ["default level"],
    "Apicurio refuses too, but without Confluent's error_code":
        ["bad level", "bad version", "look up another", "register incompatible", "protobuf retyped", "json retyped",
         "unknown route"],
    "Apicurio knows only the word latest": ["version -1"],
    "Apicurio shows NONE for a subject without a level, and fails to set NONE":
        ["subject without a level", "subject's level"],
    "Apicurio lacks this version, because it could not set NONE":
        ["anything under NONE", "delete a version", "its id stays"],
    "Apicurio has no soft deletion": ["for good too early", "delete it again", "for good"],
    "this API of Apicurio ignores references": ["reference", "referenced by", "delete a referenced version"],
    "Apicurio has no modes": ["mode", "read only", "register then"],
}
DIFFERENCES = {name: reason for reason, names in REASONS.items() for name in names}


class Registry:
    def __init__(self, url: str) -> None:
        self.url = url
        self.ids: dict[int, int] = {}  # By their number in CALLS.

    def ask(self, method: str, path: str, body: Json) -> tuple[int, Json]:
        for number, own in self.ids.items():
            path = path.replace("{%d}" % number, str(own))
        request = urllib.request.Request(self.url + path, None if body is None else json.dumps(body).encode(),
                                         {"Content-Type": "application/vnd.schemaregistry.v1+json"}, method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as answer:
                status, text = answer.status, answer.read()
        except urllib.error.HTTPError as error:
            status, text = error.code, error.read()
        try:
            return status, json.loads(text)
        except ValueError:
            return status, text[:80]

    def agrees(self, status: int, got: Json, expected: Json) -> bool:
        if isinstance(expected, int) and expected >= 400:
            code = str(got.get("error_code")) if isinstance(got, dict) else ""
            return code.startswith(str(expected)) and status == int(code[:3])
        if status != 200 or not isinstance(got, type(expected)):
            return False
        if isinstance(expected, list):
            wanted = [self.ids.get(7) if each == "{7}" else each for each in expected]
            return len(got) == len(wanted) and all(each in got for each in wanted)
        if not isinstance(expected, dict):
            return bool(got == expected)
        if "id" in expected and got.get("id") not in self.ids.values():
            self.ids.setdefault(expected["id"], got.get("id"))
        return all(got.get(key) == (self.ids.get(value) if key == "id" else value) for key, value in expected.items())


def main() -> int:
    ours, theirs = Registry(sys.argv[1]), Registry(sys.argv[2])
    failed = 0
    for name, method, path, body, expected in CALLS:
        own, other = ours.ask(method, path, body), theirs.ask(method, path, body)
        is_right, is_alike = ours.agrees(*own, expected), theirs.agrees(*other, expected)
        if is_right and is_alike != (name in DIFFERENCES):
            print(f"ok - {name}" + ("" if is_alike else f"; the reference differs: {DIFFERENCES[name]}"))
        else:
            failed += 1
            print(f"not ok - {name}: expected {expected!r:.150}, ours {own!r:.200}, theirs {other!r:.200}")
    return int(failed > 0)


sys.exit(main())
