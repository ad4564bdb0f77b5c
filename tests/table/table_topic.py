# SPDX-License-Identifier: Apache-2.0
"""A topic of a mounted node, and the comparison of its two tables with the values that a producer was given."""
import base64
import decimal
import json
import math
import traceback
import urllib.request
from pathlib import Path
from typing import Any, Callable, Iterable

import pyarrow as arrow
import pyarrow.parquet as parquet

from table_engines import ClickHouse, Reader, Rows, as_typed, check_agreement, leaves

FUNCTIONS: dict[str, Any] = {"sum": sum, "min": min, "max": max}


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def report(name: str, test: Callable[..., None], *arguments: Any) -> bool:
    """A failure does not hide the later tests, because the heavy ones take minutes to set up."""
    try:
        test(*arguments)
    except Exception:
        print(f"# {name} failed: {traceback.format_exc()}", flush=True)
        return False
    return True


class Topic:
    def __init__(self, mount: Path, registry: str, readers: list[Reader], name: str) -> None:
        self.name, self.registry, self.readers = name, registry, readers
        self.path = mount / name
        self.exact, self.portable = self.path / ".parquet", self.path / ".parquet-portable"
        self.path.mkdir(exist_ok=True)

    def append(self, values: Iterable[str | bytes], timestamp: int | None = None) -> None:
        with open(self.path / ".json/0", "a") as file:
            for value in values:
                data = value.encode() if isinstance(value, str) else value
                file.write(json.dumps({"ts": timestamp, "payload_b64": encoded(data)}) + "\n")

    def register(self, kind: str, schema: Any) -> bytes:
        """Returns the bytes with which a record names the schema."""
        body = json.dumps({"schemaType": kind, "schema": schema if isinstance(schema, str) else json.dumps(schema)})
        request = urllib.request.Request(f"{self.registry}/subjects/{self.name}-value/versions", body.encode(),
                                         {"Content-Type": "application/json"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            return json.load(answer)["id"].to_bytes(5, "big")

    def infer(self) -> None:
        (self.path.parent / f".schemas/{self.name}-value/new").write_bytes((self.path / ".inferred").read_bytes())

    def rows(self) -> Rows:
        return parquet.read_table(self.portable).to_pylist()

    def check_readers(self) -> None:
        check_agreement(self.readers, self.exact)
        check_agreement(self.readers, self.portable)

    def check_totals(self, originals: Rows, prefix: str = "") -> None:
        """Each reader computes the sums, minima and maxima itself. A name with dots is the path of a nested field."""
        schema = parquet.ParquetDataset(self.exact).schema
        totals, expected = [], []
        for name in originals[0]:
            values = [row[name] for row in originals if row[name] is not None]
            kind, path = schema, (prefix + name).split(".")
            for step in path:
                kind = kind.field(step).type
            for function in FUNCTIONS if isinstance(values[0], int | float | decimal.Decimal) else ("min", "max"):
                totals.append((function, path))
                expected.append((FUNCTIONS[function](values), kind))
        for reader in self.readers:
            # ClickHouse minds only the columns that a query names.
            takes_both = isinstance(reader, ClickHouse) or all(map(reader.takes, leaves(arrow.struct(schema))))
            for folder in [self.portable, self.exact] if takes_both else [self.portable]:
                for total, (wanted, kind), found in zip(totals, expected, reader.totals(folder, totals), strict=True):
                    assert math.isclose(found, wanted) if isinstance(wanted, float) else as_typed(found, kind) == wanted, \
                        f"{type(reader).__name__}, {folder}, {total}: expected {wanted!r}, found {found!r}"

    def check(self, originals: Rows, prefix: str = "") -> None:
        """Every value must be in its column."""
        rows = self.rows()
        errors = [row["_error"] for row in rows if "value: " in (row["_error"] or "")]
        assert len(rows) == len(originals) and not errors, f"{len(rows)} rows, with {errors[:3]}"
        self.check_totals(originals, prefix)
        self.check_readers()
