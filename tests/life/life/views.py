# SPDX-License-Identifier: Apache-2.0
"""The views of a partition: their paths, and how their bytes become keys and values."""
import itertools
import json
import os
from typing import Any, Callable, NamedTuple

from sweep.batches import records_of, split
from sweep.client import Failed, Wrong

from .judge import Pair

Parser = Callable[[bytes], tuple[list[Pair], bytes]]  # Gives the whole records, and the bytes after them.


def by_line(parse: Callable[[bytes], Pair]) -> Parser:
    def parse_line(line: bytes) -> Pair:
        try:
            return parse(line)
        except (ValueError, KeyError, TypeError) as error:
            raise Wrong(f"gets a torn line: {line!r:.300}") from error

    def parse_lines(data: bytes) -> tuple[list[Pair], bytes]:
        *lines, rest = data.split(b"\n")
        return list(map(parse_line, lines)), rest

    return parse_lines


def parse_kv(line: bytes) -> Pair:
    key, value = (None if field == b"\\N" else field for field in line.split(b"\t"))
    return key, value


def avro(schema_id: int, payload: dict[str, Any]) -> bytes:
    """Encodes a record of `schemas`. It has a text, and a number that is also in the name of its field."""
    def varint(number: int) -> bytes:
        return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number // 128)

    numbers = [number for name, number in payload.items() if name == f"v{number}"]
    if len(numbers) != 1 or len(payload) != 2 or "text" not in payload:
        raise Wrong(f"gets a record of the schema {schema_id} with the fields of another: {payload!r:.300}")
    text: bytes = payload["text"].encode()
    return schema_id.to_bytes(5, "big") + varint(2 * len(text)) + text + varint(2 * numbers[0])


def parse_json(line: bytes) -> Pair:
    fields = json.loads(line)
    key, value = fields["key"], fields.get("payload_text") or fields["payload"]
    if "payload_schema_id" in fields:
        return key and key.encode(), avro(fields["payload_schema_id"], value)
    if isinstance(value, dict):
        value = json.dumps(value, separators=(",", ":"))
    return key and key.encode(), value and value.encode()


def parse_bin(data: bytes) -> tuple[list[Pair], bytes]:
    pairs: list[Pair] = []
    at = 0
    while (end := at + 4 + max(int.from_bytes(data[at:at + 4], "big", signed=True), 0)) <= len(data):
        pairs.append((None, data[at + 4:end]))
        at = end
    return pairs, data[at:]


def parse_raw(data: bytes) -> tuple[list[Pair], bytes]:
    try:
        batches = [batch for _, batch in split(data)]
        return [(record.key, record.value) for batch in batches for record in records_of(batch)], data[sum(map(len, batches)):]
    except Failed as error:
        raise Wrong(f"gets a torn batch: {error}") from error


class View(NamedTuple):
    parse: Parser
    has_keys: bool = True
    has_lines: bool = True

    def parse_whole(self, data: bytes) -> list[Pair]:
        pairs, rest = self.parse(data)
        if rest:
            raise Wrong(f"gets a torn record at the end: {rest!r:.200}")
        return pairs


VIEWS = {
    "": View(by_line(lambda line: (None, line)), has_keys=False),
    ".kv": View(by_line(parse_kv)),
    ".json": View(by_line(parse_json)),
    ".parsed": View(by_line(parse_json)),
    ".decoded": View(by_line(parse_json)),
    ".bin": View(parse_bin, has_keys=False, has_lines=False),
    ".raw": View(parse_raw, has_lines=False),
}


def paths_in(folder: str) -> list[str]:
    """Each view with each selector. The common ones come several times, so that they are drawn more often."""
    paths = []
    for view, name, selector in itertools.product(["", "", ".json", *VIEWS], ["0", "0", "0", "all"],
                                                  ["", "", "", "", "@start", "@end", "@-10", "@-1h", "@50"]):
        if (name, selector) != ("all", "@50") and (view != ".raw" or (name == "0" and not folder)):
            path = os.path.join(folder, view, name)
            paths.append((".all" if path == "all" else path) + selector)
    return paths


class File:
    """A path below a topic, such as .follow/.json/all@-10."""

    def __init__(self, path: str) -> None:
        self.path = path
        name, _, selector = path.removeprefix(".follow/").partition("@")
        view, _, name = name.rpartition("/")
        self.view = VIEWS[view]
        self.partition = int(name) if name.isdigit() else None
        self.selector = selector or ("end" if path.startswith(".follow/") else "start")
