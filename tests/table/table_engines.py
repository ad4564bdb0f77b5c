# SPDX-License-Identifier: Apache-2.0
"""The five readers behind one interface. Each reads a directory of Parquet files with its default settings."""
import datetime
import decimal
import functools
import json
import uuid
from pathlib import Path
from typing import Any, Iterator, Protocol, Sequence

import duckdb
import polars
import pyarrow as arrow
import pyarrow.parquet as parquet

types = arrow.types
Rows = list[dict[str, Any]]
Totals = list[tuple[str, list[str]]]  # Each has "sum", "min" or "max", and the path of a field.


class Reader(Protocol):
    def takes(self, kind: Any) -> bool:
        """False for a type that needs .parquet-portable."""

    def rows(self, folder: Path) -> Rows: ...

    def totals(self, folder: Path, totals: Totals) -> Sequence[Any]: ...


def as_sql(totals: Totals, quote: str) -> str:
    return ", ".join(f"{function}({'.'.join(quote + name + quote for name in path)}) as total{number}"
                     for number, (function, path) in enumerate(totals))


class DuckDB:
    def __init__(self) -> None:
        duckdb.sql("set TimeZone = 'UTC'; set autoinstall_known_extensions = false")

    def takes(self, kind: Any) -> bool:
        return True

    def rows(self, folder: Path, columns: str = "*") -> Rows:
        query = duckdb.sql(f"select {columns} from '{folder}/*.parquet'")
        return [dict(zip(query.columns, row)) for row in query.fetchall()]

    def totals(self, folder: Path, totals: Totals) -> Sequence[Any]:
        return list(self.rows(folder, as_sql(totals, '"'))[0].values())


class Polars:
    def takes(self, kind: Any) -> bool:
        return True

    def rows(self, folder: Path) -> Rows:
        return polars.read_parquet(folder).to_dicts()

    def totals(self, folder: Path, totals: Totals) -> Sequence[Any]:
        return polars.scan_parquet(folder).select(
            getattr(descend(polars.col(path[0]), path[1:]), function)().alias(str(number))
            for number, (function, path) in enumerate(totals)).collect().row(0)


class Pandas:
    def __init__(self) -> None:
        import pandas
        # NumPy's types would turn integers into floats wherever one is null.
        self.read = functools.partial(pandas.read_parquet, dtype_backend="pyarrow")

    def takes(self, kind: Any) -> bool:
        return True

    def rows(self, folder: Path) -> Rows:
        return self.read(folder).to_dict("records")

    def totals(self, folder: Path, totals: Totals) -> Sequence[Any]:
        frame = self.read(folder)
        return [getattr(descend(frame[path[0]], path[1:]), function)() for function, path in totals]


class Spark:
    def __init__(self, scratch: Path) -> None:
        from pyspark.sql import SparkSession
        self.session = SparkSession.builder.master("local[1]").config(map={
            "spark.ui.enabled": "false", "spark.ui.showConsoleProgress": "false", "spark.log.level": "ERROR",
            "spark.driver.host": "127.0.0.1", "spark.local.dir": str(scratch), "spark.sql.warehouse.dir": str(scratch),
            "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}).getOrCreate()
        self.read = functools.cache(self.session.read.parquet)

    def takes(self, kind: Any) -> bool:
        return not (isinstance(kind, arrow.UuidType) or types.is_time(kind) or types.is_timestamp(kind) and kind.unit == "ns")

    def rows(self, folder: Path) -> Rows:
        return self.read(str(folder)).select("*").toArrow().to_pylist()

    def totals(self, folder: Path, totals: Totals) -> Sequence[Any]:
        return self.session.sql(f"select {as_sql(totals, '`')} from {{rows}}", rows=self.read(str(folder))).collect()[0]


class ClickHouse:
    def __init__(self) -> None:
        import chdb.session
        self.session = chdb.session.Session()
        self.session.query("set output_format_arrow_string_as_string = 0")  # Its strings also hold bytes.

    def takes(self, kind: Any) -> bool:
        return not isinstance(kind, arrow.JsonType)  # Its own JSON type holds only objects, and drops their nulls.

    def rows(self, folder: Path, columns: str = "*") -> Rows:
        answer = self.session.query(f"select {columns} from file('{folder}/*.parquet')", "Arrow").bytes()
        return arrow.ipc.open_file(answer).read_all().to_pylist()

    def totals(self, folder: Path, totals: Totals) -> Sequence[Any]:
        return list(self.rows(folder, as_sql(totals, "`"))[0].values())


def descend(column: Any, path: list[str]) -> Any:
    return descend(column.struct.field(path[0]), path[1:]) if path else column


def leaves(kind: Any) -> Iterator[Any]:
    if kind.num_fields == 0:
        yield kind
    for index in range(kind.num_fields):
        yield from leaves(kind.field(index).type)


def as_typed(value: Any, kind: Any) -> Any:
    """Undoes the spellings of a scalar that a reader or .parquet-portable chose."""
    if isinstance(value, bytes) and (types.is_string(kind) or types.is_time(kind)):
        value = value.decode()
    if isinstance(value, datetime.datetime):
        assert not value.utcoffset(), value
        return datetime.datetime.combine(value.date(), value.time(), datetime.timezone.utc if kind.tz else None)
    if isinstance(value, str) and types.is_time(kind):
        return datetime.time.fromisoformat(value)
    if isinstance(value, str) and isinstance(kind, arrow.UuidType):
        return uuid.UUID(value)
    return int(value) if isinstance(value, decimal.Decimal) and types.is_uint64(kind) else value


def plain(value: Any, kind: Any, is_read: bool = True) -> Any:
    """One form for the values of all readers, in which 1, 1.0 and True differ and NaN equals itself."""
    if value is None:
        return None
    if isinstance(kind, arrow.JsonType):
        return json.dumps(json.loads(value) if is_read else value)
    if types.is_struct(kind):
        # Fields are read by their position, because .parquet-portable changes some names.
        members = zip(kind.names, value.values(), strict=True) if is_read else value.items()
        return {name: plain(member, kind.field(name).type, is_read) for name, member in members if member is not None}
    if types.is_map(kind):
        pairs = value.items() if isinstance(value, dict) else [pair.values() if isinstance(pair, dict) else pair for pair in value]
        return {plain(key, kind.key_type, is_read): plain(item, kind.item_type, is_read) for key, item in pairs}
    if types.is_list(kind):
        return [plain(item, kind.value_type, is_read) for item in value]
    value = as_typed(value, kind) if is_read else value
    if isinstance(value, datetime.datetime) and value.tzinfo is not None:
        value = value.astimezone(datetime.timezone.utc)
    return repr(value.bytes if isinstance(value, uuid.UUID) else value)


def without_empty(value: Any) -> Any:
    """ClickHouse cannot tell a null list, map or struct from an empty one."""
    if isinstance(value, dict):
        return {name: rest for name, member in value.items() if (rest := without_empty(member)) is not None} or None
    return [without_empty(item) for item in value] or None if isinstance(value, list) else value


def check_same(title: str, expected: Rows, found: Rows) -> None:
    assert len(expected) == len(found), f"{title}: expected {len(expected)} rows, found {len(found)}"
    for wanted, row in zip(expected, found):
        for name in wanted.keys() | row.keys():
            assert wanted.get(name) == row.get(name), \
                f"{title}, row {row['_offset']}, {name}: expected {wanted.get(name)!s:.2000}, found {row.get(name)!s:.2000}"


def check_agreement(readers: list[Reader], folder: Path) -> None:
    """`select *` gives each reader the rows that pyarrow finds. Only .parquet-portable must suit every reader."""
    table = parquet.read_table(folder)
    kind = arrow.struct(table.schema)
    expected = [plain(row, kind) for row in table.to_pylist()]
    for reader in readers:
        if folder.name != ".parquet-portable" and not all(map(reader.takes, leaves(kind))):
            continue
        title = f"{type(reader).__name__}, {folder}"
        rows = sorted(reader.rows(folder), key=lambda row: (row["_partition"], row["_offset"]))
        assert not rows or list(rows[0]) == table.column_names, f"{title}: the columns are {list(rows[0])}"
        sides = [expected, [plain(row, kind) for row in rows]]
        if isinstance(reader, ClickHouse):
            sides = [[without_empty(row) for row in side] for side in sides]
        check_same(title, *sides)
