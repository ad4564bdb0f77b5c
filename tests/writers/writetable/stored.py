# SPDX-License-Identifier: Apache-2.0
"""Reads through node 2 what a place holds, and says which contents the writes to it allow."""

import collections
import json
import os
import re
from collections.abc import Callable
from dataclasses import dataclass

from . import cluster

Items = list[str]


@dataclass
class Write:
    """What one command or thread has written."""
    payload: bytes
    items: Items
    has_succeeded: bool = False
    may_be_stored: bool = False  # It has failed, and .errors says so.


@dataclass(frozen=True)
class Stored:
    read: Callable[[str, list[Write]], Items]  # Given the place.
    problem: Callable[[Items, Items, list[Write]], str]  # Given what was read before and after the writes.


LOST, GHOST, WRONG = "succeeded, but is not stored", "failed, but is stored", "stored something else"


def problem_of_log(before: Items, after: Items, writes: list[Write]) -> str:
    """Each write adds its items once, in their order. The calls before a failed one may have stored whole lines."""
    new = collections.Counter(after) - collections.Counter(before)
    known = {item for write in writes for item in write.items}
    if len(after) != len(before) + new.total() or any(item not in known or count > 1 for item, count in new.items()):
        return WRONG
    for write in writes:
        own = set(write.items)
        found = [item for item in after if item in own]
        if found != write.items[:len(found)]:
            return WRONG
        if write.has_succeeded and found != write.items:
            return LOST
        if not write.has_succeeded and not write.may_be_stored and found == write.items:
            return GHOST
    return ""


def problem_of_value(before: Items, after: Items, writes: list[Write]) -> str:
    """The file has the value of one of the writes that succeeded, or else its old one."""
    sure = [write.items for write in writes if write.has_succeeded]
    if after in (sure or [before]) or any(write.may_be_stored and write.items == after for write in writes):
        return ""
    return LOST if after == before else GHOST if any(write.items == after for write in writes) else WRONG


def problem_of_offset(_: Items, after: Items, writes: list[Write]) -> str:
    """Write number N acknowledges record N, and a group commits up to the oldest one that is not acknowledged."""
    least = [*(write.has_succeeded for write in writes), False].index(False)
    most = [*(write.has_succeeded or write.may_be_stored for write in writes), False].index(False)
    return LOST if int(after[0]) < least else GHOST if int(after[0]) > most else ""


def lines_of(path: str) -> Items:
    return (cluster.JUDGE / path).read_text().splitlines()


def records(view: str) -> Stored:
    """An item is `KEY=VALUE`, or the value of a record without a key."""
    def read(place: str, _: list[Write]) -> Items:
        partitions = sorted(name for name in os.listdir(cluster.JUDGE / place) if name.isdigit())
        found = (json.loads(line) for name in partitions for line in lines_of(f"{place}/{view}/{name}"))
        return [f"{record['key']}={record['payload']}" if record["key"] else str(record["payload"]) for record in found]
    return Stored(read, problem_of_log)


def last(path: str) -> Stored:
    return Stored(lambda place, _: cluster.current(path.replace("$P", place)).splitlines(), problem_of_value)


def done(path: str) -> Stored:
    return Stored(lambda place, _: lines_of(path.replace("$P", place)), problem_of_offset)


def parts_of_key(place: str, _: list[Write]) -> Items:
    return re.split("(?<=.)(?=<)", (cluster.JUDGE / place / ".keys/k").read_text(), flags=re.DOTALL)


def start_offset(place: str, _: list[Write]) -> Items:
    names, row = (line.split("\t") for line in cluster.current(f"{place}/.info").splitlines())
    return [row[names.index("start")]]


def rules(place: str, _: list[Write]) -> Items:
    return [" ".join(line.split()) for line in cluster.current(".acls").splitlines() if place in line.split()]


def schemas(place: str, _: list[Write]) -> Items:
    versions = [name for name in cluster.current(f".schemas/{place}/").split() if name.isdigit()]
    return [str(json.loads(cluster.current(f".schemas/{place}/{name}"))["size"]) for name in versions]


def password(place: str, writes: list[Write]) -> Items:
    if not cluster.current(f".users/{place}/mechanisms").strip():
        return []
    return next((write.items for write in writes if cluster.logs_in(place, write.items[0])), ["another password"])


PARTS_OF_KEY = Stored(parts_of_key, problem_of_log)
START = Stored(start_offset, problem_of_value)
RULES = Stored(rules, problem_of_log)
SCHEMAS = Stored(schemas, problem_of_log)
PASSWORD = Stored(password, problem_of_value)
