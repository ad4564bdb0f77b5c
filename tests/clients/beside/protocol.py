# SPDX-License-Identifier: Apache-2.0
"""Kafka's protocol as numbers and dictionaries, for tests that choose every version and field.

Reads the notation of broker/wire/schema; fields have Kafka's names: {"ProducerId": 7}.
"""
import functools
import pathlib
import socket
import struct
import sys
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "broker" / "wire"))

import schema as notation  # noqa: E402  pylint: disable=wrong-import-position

NUMBERS = {"int8": "b", "int16": "h", "uint16": "H", "int32": "i", "uint32": "I", "int64": "q",
           "float64": "d", "bool": "?"}


def uvarint(number: int) -> bytes:
    """Seven bits a byte, the lowest first."""
    out = b""
    while number >= 0x80:
        out += bytes([number & 0x7F | 0x80])
        number >>= 7
    return out + bytes([number])


def is_optional(field: notation.Field) -> bool:
    """Whether a byte before the struct says if it is there."""
    return field.nullable is not None and not field.is_array


class Encoder:
    """One message in one version."""

    def __init__(self, message: notation.Message, version: int) -> None:
        self.version, self.flexible = version, version >= message.flexible
        self.message = message

    def encode(self, values: dict[str, Any]) -> bytes:
        """The bytes of the message's body."""
        return self.fields(self.message, values)

    def is_here(self, field: notation.Field) -> bool:
        """Whether this version has the field."""
        return field.versions[0] <= self.version <= field.versions[1]

    def fields(self, group: notation.Struct, values: dict[str, Any]) -> bytes:
        """A struct's fields and its tags."""
        strange = values.keys() - {field.name for field in group.fields}
        assert not strange, f"{group.type} has no {strange}"
        out, tags = b"", {}
        for field in filter(self.is_here, group.fields):
            if field.tag is None:
                out += self.field(field, values.get(field.name, default_of(field)))
            elif field.name in values:
                tags[field.tag] = self.field(field, values[field.name])
        if self.flexible:
            out += uvarint(len(tags))
            out += b"".join(uvarint(tag) + uvarint(len(raw)) + raw for tag, raw in sorted(tags.items()))
        return out

    def length(self, size: int | None, short: bool, flexible: bool) -> bytes:
        """None is null."""
        if flexible:
            return uvarint(0 if size is None else size + 1)
        return struct.pack(">h" if short else ">i", -1 if size is None else size)

    def field(self, field: notation.Field, value: Any) -> bytes:
        """One value, or an array of them."""
        flexible = self.flexible and not field.inflexible
        if not field.is_array:
            return self.value(field, value, flexible)
        out = self.length(None if value is None else len(value), False, flexible)
        return out + b"".join(self.value(field, one, flexible) for one in value or [])

    def value(self, field: notation.Field, value: Any, flexible: bool) -> bytes:
        """One value."""
        if field.struct is not None:
            if value is None:
                return b"\xff"
            return (b"\x01" if is_optional(field) else b"") + self.fields(field.struct, value)
        if field.type in NUMBERS:
            return struct.pack(">" + NUMBERS[field.type], value)
        if field.type == "uuid":
            return bytes(value)
        raw = value.encode() if isinstance(value, str) else value
        return self.length(None if raw is None else len(raw), field.type == "string", flexible) + (raw or b"")


def default_of(field: notation.Field) -> Any:
    """What a field has when nobody says."""
    if field.default is not None:
        return {"true": True, "null": None}.get(field.default, None) if field.default in ("true", "null") \
            else int(field.default)
    if field.is_array:
        return []
    return {"string": "", "bytes": b"", "records": b"", "uuid": bytes(16), "bool": False}.get(field.type, 0)


class Decoder:
    """One message in one version."""

    def __init__(self, message: notation.Message, version: int, raw: bytes) -> None:
        self.version, self.flexible = version, version >= message.flexible
        self.message, self.raw, self.at = message, raw, 0

    def decode(self) -> dict[str, Any]:
        """All of the body."""
        values = self.fields(self.message)
        assert self.at == len(self.raw), f"{len(self.raw) - self.at} bytes behind {self.message.type}"
        return values

    def take(self, size: int) -> bytes:
        """The next bytes."""
        assert size <= len(self.raw) - self.at, f"{self.message.type} is cut short"
        self.at += size
        return self.raw[self.at - size:self.at]

    def uvarint(self) -> int:
        """Seven bits a byte."""
        number = shift = 0
        while True:
            byte = self.take(1)[0]
            number |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return number

    def fields(self, group: notation.Struct) -> dict[str, Any]:
        """A struct."""
        values, tagged = {}, {}
        for field in group.fields:
            if field.versions[0] <= self.version <= field.versions[1]:
                if field.tag is None:
                    values[field.name] = self.field(field)
                else:
                    tagged[field.tag] = field
                    values[field.name] = default_of(field)
        for _ in range(self.uvarint() if self.flexible else 0):
            tag, size = self.uvarint(), self.uvarint()
            end = self.at + size
            if tag in tagged:
                values[tagged[tag].name] = self.field(tagged[tag])
            self.at = end
        return values

    def length(self, short: bool, flexible: bool) -> int:
        """-1 is null."""
        if flexible:
            return self.uvarint() - 1
        return struct.unpack(">h" if short else ">i", self.take(2 if short else 4))[0]

    def field(self, field: notation.Field) -> Any:
        """One value, or an array of them."""
        flexible = self.flexible and not field.inflexible
        if not field.is_array:
            return self.value(field, flexible)
        count = self.length(False, flexible)
        return None if count < 0 else [self.value(field, flexible) for _ in range(count)]

    def value(self, field: notation.Field, flexible: bool) -> Any:
        """One value."""
        if field.struct is not None:
            if is_optional(field) and self.take(1) == b"\xff":
                return None
            return self.fields(field.struct)
        if field.type in NUMBERS:
            code = ">" + NUMBERS[field.type]
            return struct.unpack(code, self.take(struct.calcsize(code)))[0]
        if field.type == "uuid":
            return self.take(16)
        size = self.length(field.type == "string", flexible)
        if size < 0:
            return None
        return self.take(size).decode() if field.type == "string" else self.take(size)


@functools.cache
def load_schema(name: str) -> notation.Schema:
    """The schema file of this name."""
    return notation.load(str(ROOT / "broker" / "wire" / "schema" / f"{name}.schema"))


class Connection:
    """Asks one node."""

    def __init__(self, address: str) -> None:
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout=60)
        self.number = 0

    def ask(self, name: str, version: int, body: dict[str, Any]) -> dict[str, Any]:
        """The answer to one request; `name` is that of the schema file."""
        return self.ask_all(name, version, [body])[0]

    def ask_all(self, name: str, version: int, bodies: list[dict[str, Any]]) -> list[dict[str, Any]]:
        """Sends all requests before it reads an answer, so they must fit the socket's buffers."""
        api = load_schema(name)
        flexible = version >= api.request.flexible
        frames, answers = [], []
        for number, body in enumerate(bodies, self.number + 1):
            frame = struct.pack(">hhih", api.key, version, number, 4) + b"test" + (b"\0" if flexible else b"")
            frame += Encoder(api.request, version).encode(body)
            frames.append(struct.pack(">i", len(frame)) + frame)
        self.socket.sendall(b"".join(frames))
        self.number += len(bodies)
        for number in range(self.number + 1 - len(bodies), self.number + 1):
            raw = self.receive(struct.unpack(">i", self.receive(4))[0])
            assert struct.unpack(">i", raw[:4])[0] == number
            has_tags = version >= api.response.flexible and name != "api_versions"
            answers.append(Decoder(api.response, version, raw[5 if has_tags else 4:]).decode())
        return answers

    def receive(self, size: int) -> bytes:
        """So many bytes."""
        raw = b""
        while len(raw) < size:
            piece = self.socket.recv(size - len(raw))
            if not piece:
                raise ConnectionError("the node closed the connection")
            raw += piece
        return raw
