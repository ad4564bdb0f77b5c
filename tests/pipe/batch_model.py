# SPDX-License-Identifier: Apache-2.0
"""The answers of a database to the jobs of totals.sh. It knows no watermark, and zoneinfo gives its days.

    batch_model.py SEED zone               prints a time zone
    batch_model.py SEED orders|shuffled    prints the input for a mount's .tx, in the order of arrival or in none
    batch_model.py SEED JOB < RESULTS      prints the differences, and fails if there are any

The orders are up to 20 minutes out of order. Some have a fast clock, or lack their shop or their tip."""

import collections
import datetime
import decimal
import json
import random
import sys
import zoneinfo
from typing import Any, Iterable, Iterator

# Each but the last changes its clock in March or April: at midnight, by half an hour, or in the usual way.
ZONES = ["Europe/Berlin", "America/New_York", "America/Havana", "America/Santiago", "Australia/Lord_Howe", "Asia/Kathmandu"]
BEGIN = 1740700000
SESSION = 3 * 3600
Row = dict[str, Any]
Window = tuple[str, int, int]


def orders_make(chance: random.Random) -> Iterator[Row]:
    now = BEGIN
    for number in range(900):
        now += chance.randrange(chance.choice([60, 60, 30000]))
        is_fast = number > 100 and chance.random() < 0.03
        payload = {"at": now + (chance.randrange(7200, 300000) if is_fast else -chance.randrange(1200)),
                   "paid": chance.random() < 0.7, "total": f"{chance.uniform(-9, 99):.2f}",
                   "shop": chance.choice(["north", "north", "south", "east", 7, None, ...]),
                   "tip": chance.choice([1, "0.25", 2.5, None, "", ...])}
        yield {"partition": chance.randrange(3), "ts": now * 1000, "key": f"customer-{chance.randrange(20)}",
               "payload": {name: value for name, value in payload.items() if value is not ...}}


def window_of(at: int, length: str, zone: zoneinfo.ZoneInfo) -> tuple[int, int]:
    day = datetime.datetime.fromtimestamp(at, zone).date()
    if length == "1mo":
        first = day.replace(day=1)
        days = first, (first + datetime.timedelta(31)).replace(day=1)
    else:
        first = day - datetime.timedelta(day.weekday() if length == "1w" else 0)
        days = first, first + datetime.timedelta(7 if length == "1w" else 1)
    start, end = (int(datetime.datetime.combine(one, datetime.time(), zone).timestamp()) for one in days)
    return start, end


def shop_of(order: Row) -> str:
    return "null" if order.get("shop") is None else str(order["shop"])


def sessions_of(orders: list[Row]) -> dict[Window, list[Row]]:
    runs: list[list[Row]] = []
    for order in sorted(orders, key=lambda one: (shop_of(one), one["at"])):
        if not runs or shop_of(runs[-1][-1]) != shop_of(order) or order["at"] > runs[-1][-1]["at"] + SESSION:
            runs.append([])
        runs[-1].append(order)
    return {(shop_of(run[0]), run[0]["at"], run[-1]["at"] + SESSION): run for run in runs}


def windows_of(rows: Iterable[Row], length: str, zone: zoneinfo.ZoneInfo) -> dict[Window, list[Row]]:
    windows = collections.defaultdict(list)
    for row in rows:
        windows[(shop_of(row), *window_of(row["at"], length, zone))].append(row)
    return windows


def figures_of(orders: list[Row]) -> Row:
    tips = [decimal.Decimal(str(order["tip"])) for order in orders if order.get("tip") not in (None, "")]
    return {"count": len(orders), "sum_total": sum(decimal.Decimal(order["total"]) for order in orders),
            "count_tip": len(tips), "sum_tip": sum(tips) if tips else None, "max_tip": max(tips, default=None)}


def answer_of(job: str, paid: list[Row], zone: zoneinfo.ZoneInfo) -> dict[Window, Row]:
    if job == "sessions":
        return {window: figures_of(rows) for window, rows in sessions_of(paid).items()}
    if job == "session-days":
        ends = ({"shop": shop, "at": end, "count": len(rows)} for (shop, _, end), rows in sessions_of(paid).items())
        return {window: {"count": len(rows), "sum": sum(row["count"] for row in rows)}
                for window, rows in windows_of(ends, "1d", zone).items()}
    if job == "day-months":
        return {window: {"count": len(windows_of(rows, "1d", zone)), "sum": len(rows)}
                for window, rows in windows_of(paid, "1mo", zone).items()}
    return {window: figures_of(rows) for window, rows in windows_of(paid, job, zone).items()}


def results_check(answer: dict[Window, Row]) -> bool:
    faults = []
    for line in sys.stdin:
        result = json.loads(line, parse_float=decimal.Decimal)
        start, end = (int(datetime.datetime.fromisoformat(result.pop(name)).timestamp()) for name in ("start", "end"))
        if (expected := answer.pop((result.pop("key"), start, end), None)) != result:
            faults.append(f"{line.strip()} is not {expected}")
    faults += [f"{window} is missing" for window in answer]
    for fault in faults[:10]:
        print(fault)
    return not faults


def main(seed: str, job: str) -> None:
    chance = random.Random(seed)
    zone = chance.choice(ZONES)
    orders = list(orders_make(chance))
    if job == "zone":
        print(zone)
    elif job in ("orders", "shuffled"):
        for order in orders if job == "orders" else chance.sample(orders, len(orders)):
            print(json.dumps({**order, "topic": job, "payload": json.dumps(order["payload"])}))
    else:
        paid = [order["payload"] for order in orders if order["payload"]["paid"]]
        sys.exit(not results_check(answer_of(job, paid, zoneinfo.ZoneInfo(zone))))


if __name__ == "__main__":
    main(*sys.argv[1:])
