# SPDX-License-Identifier: Apache-2.0
"""table_producers.py MOUNT REGISTRY SEED: DuckDB and polars find the values that producers in Python were given."""
import decimal
import json
import math
import random
import sys
from datetime import date, datetime, time, timedelta, timezone
from pathlib import Path
from typing import Any, Literal
from uuid import UUID

import pydantic

from table_connect import CONVERTERS
from table_engines import DuckDB, Polars, Reader, Rows
from table_topic import Topic, report
from table_wild import WILD


class Item(pydantic.BaseModel):
    token: UUID
    wait: timedelta


class Order(pydantic.BaseModel):
    id: int
    status: Literal["paid", "open"]
    ratio: float
    price: decimal.Decimal
    fee: decimal.Decimal = pydantic.Field(json_schema_extra={"x-topicfs-type": "decimal(12,2)"})
    discount: decimal.Decimal | None = pydantic.Field(max_digits=6, decimal_places=2)
    day: date
    clock: time
    local: datetime
    zoned: datetime
    items: list[Item] = [Item(token=UUID(int=1), wait=timedelta(hours=1))]


def orders() -> Rows:
    """The first is on a full second, where Python leaves out the fraction."""
    times = [datetime(1969, 12, 31) + timedelta(microseconds=number * random.getrandbits(46)) for number in range(50)]
    return [dict(id=2 ** 53 + number, status=random.choice(["paid", "open"]), ratio=random.random(),
                 price=decimal.Decimal(random.randrange(-10 ** 4, 10 ** 6)).scaleb(-2), fee=decimal.Decimal(number) / 4,
                 discount=decimal.Decimal(number).scaleb(-2) if number % 3 else None, day=local.date(), clock=local.time(), local=local,
                 zoned=local.replace(tzinfo=timezone(timedelta(hours=random.randint(-9, 9)))))
            for number, local in enumerate(times)]


def python_json(topic: Topic) -> None:
    rows = orders()
    topic.append(json.dumps({**row, "score": random.choice([math.nan, -math.inf, 0.5])}, default=str) for row in rows)
    topic.infer()
    topic.check(rows)


def pydantic_inferred(topic: Topic) -> None:
    rows = orders()
    topic.append(Order(**row).model_dump_json() for row in rows)
    topic.infer()
    topic.check(rows)


def check_own_schema(topic: Topic, schema: Any, marks_decimals: bool) -> None:
    """Some records name the schema, or all. It gives both kinds of times one format, so those without a zone count as UTC."""
    rows = orders()
    start = topic.register("JSON", schema)
    topic.append(start * (row["id"] % 2 or not marks_decimals) + Order(**row).model_dump_json().encode() for row in rows)
    if not marks_decimals:
        topic.infer()
    topic.check([{**row, "local": row["local"].replace(tzinfo=timezone.utc), "clock": row["clock"].isoformat()} for row in rows])


def pydantic_schema(topic: Topic) -> None:
    check_own_schema(topic, Order.model_json_schema(), marks_decimals=True)


def pydantic_output_schema(topic: Topic) -> None:
    check_own_schema(topic, Order.model_json_schema(mode="serialization"), marks_decimals=False)


def pydantic_patterns(topic: Topic) -> None:
    class WithPatterns(pydantic.json_schema.GenerateJsonSchema):
        get_decimal_pattern = pydantic.json_schema.GenerateJsonSchema.build_decimal_pattern

    # A column is a decimal only if both versions say so.
    (topic.path.parent / f".schemas/{topic.name}-value/compatibility").write_text("NONE\n")
    topic.register("JSON", Order.model_json_schema(schema_generator=WithPatterns, mode="serialization"))
    check_own_schema(topic, Order.model_json_schema(schema_generator=WithPatterns), marks_decimals=True)


def pydantic_whole_amounts(topic: Topic) -> None:
    model = pydantic.create_model("Fare", yen=decimal.Decimal)
    rows = [{"yen": decimal.Decimal(yen)} for yen in (990, 1200)]
    topic.register("JSON", model.model_json_schema())
    topic.append(model(**row).model_dump_json() for row in rows)
    topic.check(rows)


def check_producers(mount: Path, registry: str, readers: list[Reader]) -> bool:
    return all([report(test.__name__, test, Topic(mount, registry, readers, test.__name__))
                for test in [python_json, pydantic_inferred, pydantic_schema, pydantic_output_schema, pydantic_patterns,
                             pydantic_whole_amounts, *CONVERTERS, *WILD]])


if __name__ == "__main__":
    random.seed(int(sys.argv[3]))
    decimal.getcontext().prec = 80
    sys.exit(not check_producers(Path(sys.argv[1]), sys.argv[2], [DuckDB(), Polars()]))
