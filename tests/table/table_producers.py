# SPDX-License-Identifier: Apache-2.0
"""table_producers.py MOUNT REGISTRY SEED: DuckDB and polars find the values that producers in Python were given."""
import decimal
import json
import math
import random
import sys
from datetime import date, datetime, time, timedelta, timezone
from pathlib import Path
from typing import Literal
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
                 price=decimal.Decimal(random.randrange(-10 ** 4, 10 ** 6)).scaleb(-2),
                 discount=decimal.Decimal(number) / 2 if number % 3 else None, day=local.date(), clock=local.time(), local=local,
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


def check_producers(mount: Path, registry: str, readers: list[Reader]) -> bool:
    return all([report(test.__name__, test, Topic(mount, registry, readers, test.__name__))
                for test in [python_json, pydantic_inferred, *CONVERTERS, *WILD]])


if __name__ == "__main__":
    random.seed(int(sys.argv[3]))
    decimal.getcontext().prec = 80
    sys.exit(not check_producers(Path(sys.argv[1]), sys.argv[2], [DuckDB(), Polars()]))
