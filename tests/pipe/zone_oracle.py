# SPDX-License-Identifier: Apache-2.0
"""Judges the pipe's zones by Python's zoneinfo: zone_oracle.py DRIVER SEED DATABASE. It prints each difference."""
import random
import subprocess
import sys
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta, timezone
from functools import partial
from pathlib import Path
from typing import NamedTuple
from zoneinfo import ZoneInfo

MS = timedelta(milliseconds=1)
EPOCH = datetime(1970, 1, 1)
SYSTEM = Path('/usr/share/zoneinfo')
HOUR, DAY = 3_600_000, 86_400_000
PLAIN, WEEKS, MONTHS = range(3)
MONTH = 31 * DAY
# A line for the driver, and the judge of its answer.
Question = tuple[str, Callable[[str], bool]]


class Shape(NamedTuple):
    calendar: int
    hop: int
    hops: int = 1


SHAPES = [Shape(PLAIN, DAY), Shape(PLAIN, HOUR), Shape(PLAIN, 6 * HOUR), Shape(PLAIN, HOUR // 4, 3), Shape(PLAIN, HOUR * 3 // 2, 2),
          Shape(PLAIN, DAY, 3), Shape(WEEKS, 7 * DAY), Shape(WEEKS, 14 * DAY), Shape(MONTHS, MONTH, 3), Shape(MONTHS, 12 * MONTH)]


def ms_of(clock: datetime) -> int:
    return (clock.replace(tzinfo=None) - EPOCH) // MS


def year(number: int) -> int:
    return ms_of(datetime(number, 1, 1))


def local(zone: ZoneInfo, time: int) -> datetime:
    return (EPOCH + time * MS).replace(tzinfo=timezone.utc).astimezone(zone)


def offset(zone: ZoneInfo, time: int) -> int:
    return ms_of(local(zone, time)) - time


def hop_number(zone: ZoneInfo, shape: Shape, time: int) -> int:
    clock = local(zone, time)
    if shape.calendar == MONTHS:
        return ((clock.year - 2000) * 12 + clock.month - 1) * MONTH // shape.hop
    return (ms_of(clock) - (ms_of(datetime(2000, 1, 3)) if shape.calendar == WEEKS else 0)) // shape.hop


def follow_the_clock(zone: ZoneInfo, shape: Shape, time: int, spans: list[tuple[int, int]]) -> bool:
    number = partial(hop_number, zone, shape)
    firsts = [number(start) for start, _ in spans]
    if not all(number(start - 1) < first and number(end - 1) < first + shape.hops <= number(end)
               for (start, end), first in zip(spans, firsts)):
        return False
    # No window is missing between them, before them or behind them. A time may read more only if it is set back later.
    return (all(number(start - 1) == first for (start, _), first in zip(spans[1:], firsts))
            and number(spans[0][0] - 1) + shape.hops <= firsts[-1]
            and (number(time) == firsts[-1] or number(time) > firsts[-1] and offset(zone, time + 2 * DAY) < offset(zone, time)))


def keep_their_length(zone: ZoneInfo, shape: Shape, spans: list[tuple[int, int]]) -> bool:
    def is_edge(time: int) -> bool:
        return ms_of(local(zone, time)) % shape.hop == 0 or offset(zone, time) != offset(zone, time - 1)

    length = shape.hop * shape.hops
    is_even = (offset(zone, spans[0][0] - length) - offset(zone, spans[-1][1] + length)) % shape.hop == 0
    return (all(is_edge(start) and is_edge(end) for start, end in spans)
            and (not is_even or len(spans) == shape.hops and all(end - start == length for start, end in spans)))


def are_windows(zone: ZoneInfo, shape: Shape, time: int, answer: str) -> bool:
    numbers = [int(word) for word in answer.split()]
    spans = list(zip(numbers[::2], numbers[1::2]))
    if not all(start <= time < end for start, end in spans) or numbers[::2] != sorted(set(numbers[::2])):
        return False
    return follow_the_clock(zone, shape, time, spans) if shape.hop > HOUR else keep_their_length(zone, shape, spans)


def text_questions(zone: ZoneInfo, time: int) -> Iterator[Question]:
    text = local(zone, time).isoformat(timespec='milliseconds')
    yield f'print {time}', text.__eq__
    yield f'parse {text}', str(time).__eq__


def local_question(zone: ZoneInfo, ms: int) -> Question:
    """Both a missing time and a double one are the later of their two readings."""
    clock = EPOCH + ms * MS
    later = max(ms_of(clock.replace(tzinfo=zone, fold=fold).astimezone(timezone.utc)) for fold in (0, 1))
    return f'parse {clock}', str(later).__eq__


def questions(zone: ZoneInfo, changes: list[int], draw: random.Random, seen: set[tuple[int, ...]]) -> Iterator[Question]:
    for _ in range(20):
        yield from text_questions(zone, draw.randrange(year(1850), year(draw.choice([2040, 9990]))))
    for change in changes:
        before, after = offset(zone, change - 1), offset(zone, change)
        for time in change - 1, change:
            yield f'print {time}', local(zone, time).isoformat(timespec='milliseconds').__eq__
        # Thousands of changes are alike.
        kind = (before, after, change % DAY, local(zone, change).day == 1)
        if kind in seen:
            continue
        seen.add(kind)
        for edge in change + before, change + after:
            yield from (local_question(zone, edge + step) for step in (-1, 0))
        for time in change - 1, change, change + draw.randrange(-2 * HOUR, 2 * HOUR):
            yield from text_questions(zone, time)
            for shape in SHAPES[:2] + draw.sample(SHAPES[2:], 2):
                yield f'windows {shape.calendar} {shape.hop * shape.hops} {shape.hop} {time}', partial(are_windows, zone, shape, time)


def main(driver: str, seed: str, database: str) -> None:
    def ask(lines: list[str]) -> list[str]:
        return subprocess.run([driver], input='\n'.join(lines) + '\n', stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()

    distinct = {path.read_bytes(): path for path in sorted(Path(database).glob('[A-Z]*')) + sorted(Path(database).glob('[A-Z]*/**/*'))
             if path.is_file()}.values()
    files = [path for path in distinct if (SYSTEM / path.relative_to(database)).exists()]
    assert len(files) > 300
    ranges = [f'changes {year(first)} {year(last)}' for first, last in ((1800, 2041), (2100, 2101), (9990, 9991))]
    draw = random.Random(seed)
    seen: set[tuple[int, ...]] = set()
    for path in files:
        with (SYSTEM / path.relative_to(database)).open('rb') as file:
            zone = ZoneInfo.from_file(file)
        changes = [int(word) for line in ask([f'zone {path}', *ranges]) for word in line.split()]
        asked = list(questions(zone, changes, draw, seen))
        for (line, judge), answer in zip(asked, ask([f'zone {path}'] + [line for line, _ in asked])[1:], strict=True):
            if not judge(answer):
                print(f'{path}: {line}: {answer}')


if __name__ == '__main__':
    main(*sys.argv[1:])
