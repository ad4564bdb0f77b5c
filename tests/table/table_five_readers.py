# SPDX-License-Identifier: Apache-2.0
"""table_five_readers.py MOUNT REGISTRY SEED DRIVER FOLDER CONVERTER...: five readers read the topics that the programs in
producers/ wrote, and all tables of the quicker tests. One process does it all, because Spark starts slowly."""
import decimal
import functools
import json
import random
import sys
from datetime import date, datetime, time
from pathlib import Path
from typing import Any, Callable

from table_engines import ClickHouse, DuckDB, Pandas, Polars, Reader, Rows, Spark, check_agreement
from table_producers import check_producers
from table_readers import write_jobs
from table_topic import Topic, report

# The types of PostgreSQL, MySQL and Java.
PARSERS: dict[tuple[str, ...], Callable[[str], Any]] = {
    ("int2", "int8", "TINYINT", "INT UNSIGNED", "BIGINT", "long"): int,
    ("float8", "DOUBLE", "double"): float,
    ("numeric", "DECIMAL", "BigDecimal"): decimal.Decimal,
    ("money",): lambda text: decimal.Decimal(text.replace("$", "").replace(",", "")),
    ("date", "DATE", "LocalDate"): date.fromisoformat,
    ("time", "TIME", "LocalTime"): time.fromisoformat,
    ("timestamp", "timestamptz", "DATETIME", "LocalDateTime", "Instant", "OffsetDateTime"): datetime.fromisoformat,
    ("TIMESTAMP",): lambda text: datetime.fromisoformat(text + "Z"),
    ("text", "TEXT", "String"): str}


def originals_in(file: Path) -> Rows:
    parsers = {kind: parse for kinds, parse in PARSERS.items() for kind in kinds}
    return [{name: parsers[kind](text) for name, (kind, text) in row.items()} for row in json.loads(file.read_text())]


def debezium_orders(topic: Topic, originals: Rows) -> None:
    is_plain = topic.name.endswith(".json")
    if is_plain:
        topic.infer()
    if topic.name.endswith(".protobuf"):  # This converter drops the names of Debezium's times.
        originals = [{name: value for name, value in row.items() if not isinstance(value, date | time)} for row in originals]
    topic.check(originals, "payload.after." if is_plain else "after.")


def debezium_odd(topic: Topic) -> None:
    """The first row is ordinary. The second has values that no column holds, and keeps its other fields."""
    if topic.name.endswith(".json"):
        topic.infer()
    rows = topic.rows()
    ordinary, huge = [row.get("payload", row)["after"] for row in rows[:2]]
    assert None not in ordinary.values() and rows[0]["_error"] is None, (ordinary, rows[0]["_error"])
    assert huge["id"] == 2 and huge["wide"] is None and rows[1]["_error"] and rows[1]["_json"], huge
    assert rows[-1]["_tombstone"]
    topic.check_readers()


def check_long_keys(topic: Topic, originals: Rows) -> None:
    """A window's time follows the key."""
    assert [int.from_bytes(row["_key_bytes"][:8], "big") for row in topic.rows()] == \
        [(row["id"] % 20 << 24) + 0x808001 for row in originals]


def spring_orders(topic: Topic, originals: Rows) -> None:
    topic.infer()
    topic.check(originals)
    check_long_keys(topic, originals)


def streams_counts(topic: Topic, originals: Rows) -> None:
    check_long_keys(topic, originals)
    assert [int.from_bytes(row["_bytes"], "big") for row in topic.rows()] == [row["id"] // 20 + 1 for row in originals]
    topic.check_readers()


def check_java(topic: Callable[[str], Topic], folder: Path, converters: list[str]) -> bool:
    tests: list[Any] = []
    for database in ("postgres", "mysql"):
        for converter in converters:
            tests += [(f"{database}.orders.{converter}", debezium_orders, originals_in(folder / f"{database}.json")),
                      (f"{database}.odd.{converter}", debezium_odd)]
    orders = originals_in(folder / "spring.json")
    tests += [(name, spring_orders, orders) for name in ("spring.jackson2", "spring.jackson3", "streams-latest-changelog")]
    tests += [(name, streams_counts, orders) for name in ("streams-counts-changelog", "streams-hours-changelog")]
    return all([report(name, test, topic(name), *arguments) for name, test, *arguments in tests])


def main(mount: str, registry: str, seed: str, driver: str, folder: str, *converters: str) -> None:
    random.seed(int(seed))
    decimal.getcontext().prec = 80
    readers: list[Reader] = [DuckDB(), Polars(), Pandas(), Spark(Path(folder, "spark")), ClickHouse()]
    passed = [check_java(functools.partial(Topic, Path(mount), registry, readers), Path(folder), list(converters)),
              check_producers(Path(mount), registry, readers)]
    for job, files in write_jobs(driver, Path(folder), 2).items():
        passed += [report(job.name, check_agreement, readers, file.parent) for file in files]
    sys.exit(not all(passed))


if __name__ == "__main__":
    main(*sys.argv[1:])
