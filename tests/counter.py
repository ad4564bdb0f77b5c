# SPDX-License-Identifier: Apache-2.0
"""Raises the key `counter` by reading and writing conditionally: counter.py WAY TOPIC NAME GOAL

WAY is offset, json, versioned or http. TOPIC is a directory or a URL, whose partition 0 has only this key.
Each value is a number and the id of its write. The program prints each value with its outcome: `acknowledged` or `refused`.
If the outcome was unknown at first, it prints `found` or `absent`. Any error that the manual does not foresee ends it.
"""
import http.client
import itertools
import json
import os
import sys
import time
from contextlib import suppress
from email.message import Message
from typing import Callable, NamedTuple, TypeVar
from urllib.parse import urlsplit

OUTAGE_SECONDS = 300
Result = TypeVar("Result")


class Latest(NamedTuple):
    end: int = 0  # One above the offset of the key's latest record.
    number: int = 0
    version: str = "none"


def latest_of(version: str, value: str) -> Latest:
    return Latest(int(version.split(":")[1]) + 1, int(value.split()[0]), version)


class ByOffset:
    """A loser gets FileExistsError. TimeoutError leaves the outcome unknown."""

    def __init__(self, topic: str) -> None:
        self.topic = topic

    def get(self, name: str) -> str:
        with open(f"{self.topic}/{name}") as file:
            return file.read()

    def put(self, name: str, text: str) -> None:
        with open(os.open(f"{self.topic}/{name}", os.O_WRONLY | os.O_APPEND), "wb", buffering=0) as file:
            assert file.write(text.encode()) == len(text)

    def read(self) -> Latest:
        if not (lines := self.get(".json/0@-1").splitlines()):
            return Latest()
        record = json.loads(lines[-1])
        return latest_of(f"0:{record['offset']}", record["payload"])

    def write(self, latest: Latest, value: str) -> None:
        self.put(f".kv/0@{latest.end}", f"counter\t{value}\n")


class ByJson(ByOffset):
    def write(self, latest: Latest, value: str) -> None:
        self.put(".json/0", json.dumps({"key": "counter", "payload": value, "if_version": latest.version}) + "\n")


class ByVersionedKey(ByOffset):
    def read(self) -> Latest:
        version, *value = self.get(".keys/.versioned/counter").split()
        return Latest() if version == "none" else latest_of(version, value[0])

    def write(self, latest: Latest, value: str) -> None:
        self.put(".keys/.versioned/counter", f"{latest.version} {value}\n")


class ByHttp(ByOffset):
    def ask(self, method: str, name: str, headers: dict[str, str], body: str | None = None) -> tuple[int, Message, str]:
        url = urlsplit(f"{self.topic}/{name}")
        connection = http.client.HTTPConnection(url.netloc)
        try:
            connection.request(method, url.path, body, headers)
            answer = connection.getresponse()
            text = answer.read().decode()
        except (ConnectionError, http.client.IncompleteRead) as error:
            raise TimeoutError from error
        finally:
            connection.close()
        if answer.status in (503, 504):
            raise TimeoutError(text)
        if answer.status == 412:
            raise FileExistsError(text)
        assert answer.status < 300 or (method, answer.status) == ("GET", 404), f"{method} {name}: {answer.status} {text}"
        return answer.status, answer.headers, text

    def get(self, name: str) -> str:
        status, _, text = self.ask("GET", name, {})
        assert status == 200, text
        return text

    def read(self) -> Latest:
        status, headers, text = self.ask("GET", ".keys/counter", {})
        return Latest() if status == 404 else latest_of(headers["ETag"].strip('"'), text)

    def write(self, latest: Latest, value: str) -> None:
        self.ask("PUT", ".keys/counter", {"If-Match": f'"{latest.version}"'} if latest.end else {"If-None-Match": "*"}, value)


def wait_for(attempt: Callable[[], Result | None]) -> Result:
    """Repeats the attempt while it times out, or has no result."""
    deadline = time.monotonic() + OUTAGE_SECONDS
    while time.monotonic() < deadline:
        with suppress(TimeoutError):
            if (result := attempt()) is not None:
                return result
        time.sleep(0.1)
    sys.exit(f"the topic has not answered for {OUTAGE_SECONDS} s")


def outcome_of(way: ByOffset, latest: Latest, value: str) -> str:
    """As the manual says, it repeats a write whose outcome is unknown. If that loses, it looks at the winner."""
    def is_stored() -> bool:
        with suppress(FileExistsError):
            way.write(latest, value)
            return True
        return False

    with suppress(TimeoutError):
        return "acknowledged" if is_stored() else "refused"
    if wait_for(is_stored):
        return "acknowledged"
    winner = wait_for(lambda: way.get(f"0@{latest.end}") or None).splitlines()[0]
    return "found" if winner == value else "absent"


def main(kind: str, topic: str, name: str, goal: str) -> None:
    way = {"offset": ByOffset, "json": ByJson, "versioned": ByVersionedKey, "http": ByHttp}[kind](topic)
    for serial in itertools.count():
        if (latest := wait_for(way.read)).number >= int(goal):
            return
        value = f"{latest.number + 1} {name}-{serial}"
        print(outcome_of(way, latest, value), value, flush=True)


main(*sys.argv[1:])
