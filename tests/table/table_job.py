# SPDX-License-Identifier: Apache-2.0
"""Schemas and records for table_driver, and the rows that its file must have."""
import io
import json
import struct
import subprocess
from pathlib import Path
from typing import Any, Sequence

import fastavro

AVRO, PROTOBUF, JSON = range(3)
KEYS, VALUES, UNLISTED = range(3)


def avro_bytes(schema: Any, value: Any) -> bytes:
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, value)
    return out.getvalue()


def record(name: str, /, **fields: Any) -> Any:
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


def logical(kind: str, name: str, **more: Any) -> Any:
    return {"type": kind, "logicalType": name, **more}


def numbers(*values: int) -> bytes:
    return struct.pack(f"<{len(values)}q", *values)


def sized(data: bytes | None) -> bytes:
    return numbers(-1) if data is None else numbers(len(data)) + data


class Job:
    def __init__(self, name: str) -> None:
        self.name = name
        self.schemas: list[bytes] = []
        self.records: list[bytes] = []
        self.rows: list[dict[str, Any]] = []

    def schema(self, kind: int, schema: Any, use: int = VALUES) -> int:
        """Returns the id."""
        self.schemas.append(numbers(kind, use) + sized((schema if kind == PROTOBUF else json.dumps(schema)).encode()))
        return len(self.schemas)

    def add(self, schema: int, value: bytes | None, row: dict[str, Any], key: bytes | None = None, key_schema: int = 0,
            timestamp: int = -1, headers: Sequence[tuple[bytes, bytes | None]] = ()) -> None:
        """Columns that `row` does not name must be null. A row with an error in its value must keep the bytes."""
        encoded = b"".join(b"\1" if part is None else avro_bytes("bytes", part) for header in headers for part in header)
        self.records.append(numbers(timestamp, len(headers)) + sized(encoded) + numbers(key_schema) + sized(key)
                            + numbers(schema) + sized(value))
        self.rows.append({"_partition": 7, "_offset": len(self.rows), "_tombstone": value is None, "_headers": [],
                          "_schema_id": schema or None, "_key_schema_id": key_schema or None,
                          "_bytes": value if "value: " in row.get("_error", "") else None, **row})

    def add_avro(self, schema: Any, value: Any, row: dict[str, Any], use: int = VALUES) -> None:
        self.add(self.schema(AVRO, schema, use), avro_bytes(schema, value), row)

    def write(self, driver: str, folder: Path, is_portable: bool = False) -> Path:
        path = folder / self.name / (".parquet-portable" if is_portable else ".parquet") / "rows.parquet"
        path.parent.mkdir(parents=True)
        job = b"".join([numbers(len(self.schemas)), *self.schemas, numbers(len(self.records)), *self.records])
        path.write_bytes(subprocess.run([driver] + ["portable"] * is_portable, input=job, stdout=subprocess.PIPE, check=True).stdout)
        return path
