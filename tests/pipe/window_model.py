# SPDX-License-Identifier: Apache-2.0
"""A plain model of a merged pipe, which takes one record at a time. model.sh compares the worker with it.

    window_model.py SEED input                           prints TOPIC/PARTITION and a value, in the merged order
    window_model.py SEED sum|trail LENGTH HOP GRACE      prints the results, and then the ids of the dead letters

The times are in seconds, and a HOP of 0 stands for --expire."""

import datetime
import decimal
import json
import random
import sys
from typing import Any, Callable, Iterator

SOURCES = ["a/0", "a/1", "b/0"]
BEGIN = 1790000000
Record = dict[str, Any]
Value = tuple[Any, ...] | None


def merged_records(seed: str) -> Iterator[Record]:
    chance = random.Random(seed)
    queues: list[list[Record]] = [[] for _ in SOURCES]
    now = BEGIN
    for number in range(300):
        now += chance.choices([0, 1, 30], [40, 40, 1])[0]
        source = chance.randrange(len(SOURCES))
        queues[source].append({
            "id": number, "source": source, "key": chance.choice("kkkkllmmnop") if number % 40 != 7 else None,
            "at": now - chance.randrange(25 if chance.random() < 0.1 else 4),
            "price": f"{chance.uniform(-9, 99):.2f}"})
    while any(queues):
        yield min(filter(None, queues), key=lambda queue: queue[0]["at"] if queue[0]["key"] else 0).pop(0)


def turns(records: list[Record], grace: int, sorts: bool) -> Iterator[tuple[Record, int]]:
    """Yields each record with the watermark at its turn."""
    watermark = 0
    held: list[Record] = []
    for record in records:
        bound = max(watermark, record["at"] - grace)
        held = sorted([*held, record], key=lambda one: (one["at"], one["source"], one["id"]))
        while held and (not sorts or held[0]["at"] < bound):
            first = held.pop(0)
            yield first, max(watermark, first["at"]) if sorts else bound
        watermark = bound
    yield from ((record, record["at"]) for record in held)


def add_to_sum(value: Value, record: Record) -> Value:
    count, total = value or (0, 0)
    return count + 1, total + decimal.Decimal(record["price"])


def add_to_trail(value: Value, record: Record) -> Value:
    return None if record["id"] % 7 == 0 else (f"{value[0] if value else ''}+{record['id']}",)


def print_results(records: list[Record], add: Callable[[Value, Record], Value], length: int, hop: int, grace: int) -> None:
    dead = [record["id"] for record in records if not record["key"]]
    state: dict[tuple[str, int | None], tuple[int, str, int, Any]] = {}
    closed = []
    margin = 0 if hop else 1  # A record at the end of a session still belongs to it.
    for record, watermark in turns([one for one in records if one["key"]], grace, not hop and grace > 0):
        closed += [state.pop(name) for name in list(state) if state[name][0] + margin <= watermark]
        at, key = record["at"], record["key"]
        starts = [start for start in range(at - length + 1, at + 1) if start % hop == 0] if hop else [at]
        if starts[0] + length + margin <= watermark:
            dead.append(record["id"])
            continue
        for start in starts:
            name = (key, start if hop else None)
            end, _, first, value = state.get(name, (0, key, start, None))
            state[name] = (max(end, start + length), key, min(first, start), add(value, record))
    for end, key, start, value in sorted(one for one in [*closed, *state.values()] if one[3]):
        print(key, *(f"{datetime.datetime.fromtimestamp(at, datetime.UTC):%FT%T}Z" for at in (start, end)), *value)
    print(*sorted(dead))


def main(seed: str, kind: str, *numbers: str) -> None:
    records = list(merged_records(seed))
    if kind == "input":
        for record in records:
            print(SOURCES[record["source"]], json.dumps(record))
    else:
        print_results(records, {"sum": add_to_sum, "trail": add_to_trail}[kind], *map(int, numbers))


if __name__ == "__main__":
    main(*sys.argv[1:])
