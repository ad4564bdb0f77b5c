# SPDX-License-Identifier: Apache-2.0
"""The cluster that table.bash has started: its mounts, their .errors, its ports and its states."""

import collections
import http.client
import os
import pathlib
import re
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

import kafka

PATIENCE = int(os.environ.get("PATIENCE", "1"))
DIRECTORY = pathlib.Path(os.environ["TEST_DIR"])
HOST = "127.0.0.1"  # The table runs in the network of node 2.
KAFKA_PORT, LOGIN_PORT, HTTP_PORT = 9092, 9093, 8082
SASL_HANDSHAKE, SASL_AUTHENTICATE = 17, 36
JUDGE = DIRECTORY / "2/mount"


class Stuck(Exception):
    """The table cannot go on."""


def wait_for(seconds: float, problem: Callable[[], str]) -> str:
    """Repeats until there is no problem, and returns the one that is left at the deadline."""
    deadline = time.monotonic() + seconds * PATIENCE
    while True:
        began = time.monotonic()
        try:
            left = problem()
        except OSError as error:
            left = str(error)
        if not left or began > deadline:
            return left
        time.sleep(max(0.02, time.monotonic() - began))


def require(words: str, problem: Callable[[], str]) -> None:
    if left := wait_for(60, problem):
        raise Stuck(f"{words}: {left}")


def ask_shell(function: str) -> None:
    os.write(3, f"{function}\n".encode())
    if sys.stdin.readline() != "0\n":
        raise Stuck(f"{function} of table.bash has failed")


class Mount:
    # The words with which .errors admits that a failed write has stored something.
    DOUBT = re.compile(r"may be stored|may have been|all the same|may still|(?<!nothing )(?<!line )(?<!record )(is|are) stored")

    def __init__(self, name: str) -> None:
        self.path = DIRECTORY / name
        self.lock = threading.Lock()
        self.seen = b""
        self.reasons: dict[str, list[str]] = collections.defaultdict(list)
        self.doubts: collections.Counter[str] = collections.Counter()

    def forget_errors(self) -> None:
        self.read_errors()
        self.reasons.clear()
        self.doubts.clear()

    def read_errors(self) -> None:
        """The file drops its older half when it is full, so it is read after each cell, behind the text seen last."""
        with self.lock:
            text = (self.path / ".errors").read_bytes()
            new = text.rpartition(self.seen)[2] if self.seen else text
            self.seen = text[-4096:]
            for fields in (line.split("\t") for line in new.decode().splitlines()):
                if len(fields) == 5:
                    self.reasons[fields[2]].append(f"{fields[1]}: {fields[3]}: {fields[4]}")
                    self.doubts[fields[2]] += bool(self.DOUBT.search(fields[4]))

    def take_doubt(self, path: str) -> bool:
        """One line covers one failed write, also where many cells share a path."""
        with self.lock:
            self.doubts[path] -= 1
            return self.doubts[path] >= 0


PATIENT = {"node": Mount("3/mount"), "client": Mount("patient")}
HASTY = {"node": Mount("1/mount"), "client": Mount("hasty")}
MOUNTS = [*PATIENT.values(), *HASTY.values()]


@dataclass(frozen=True)
class State:
    name: str
    is_fault: bool = False  # table.bash has the functions enter_NAME and leave_NAME.
    mounts: tuple[str, ...] = ("node", "client")


STATES = [State("sound"), State("beside"), State("refused"), State("full_disk", True), State("no_majority", True),
          State("no_broker", True, ("client",))]


def current(path: str) -> str:
    """Reads over HTTP, which is up to date or fails. A mount may show another node's setting a moment later."""
    connection = http.client.HTTPConnection(HOST, HTTP_PORT, timeout=60 * PATIENCE)
    try:
        connection.request("GET", f"/files/{path}")
        answer = connection.getresponse()
        text = answer.read().decode()
    finally:
        connection.close()
    if answer.status not in (200, 404):
        raise OSError(f"GET {path}: {answer.status} {text}")
    return text if answer.status == 200 else ""


def logs_in(user: str, password: str) -> bool:
    with kafka.Connection(LOGIN_PORT, 60 * PATIENCE, HOST) as connection:
        connection.ask(SASL_HANDSHAKE, 1, kafka.string("PLAIN"))
        return bool(connection.ask(SASL_AUTHENTICATE, 1, kafka.blob(f"\0{user}\0{password}".encode())).int16() == 0)


def change_topics(api: int, version: int, entries: list[bytes], rest: bytes = b"") -> None:
    """One request for many topics is much quicker than mkdir(2) or rmdir(2) for each."""
    for first in range(0, len(entries), 200):
        with kafka.Connection(KAFKA_PORT, 120 * PATIENCE, HOST) as connection:
            answer = connection.ask(api, version, kafka.array(entries[first:first + 200]) + kafka.int32(100000) + rest)
        answer.int32()
        for _ in range(answer.int32()):
            name, error, reason = answer.string(), answer.int16(), api == kafka.CREATE_TOPICS and answer.string()
            if error:
                raise Stuck(f"the topic {name}: error {error} {reason}")


def create_topics(topics: dict[str, tuple[int, dict[str, str]]]) -> None:
    """Given the partitions and the settings of each."""
    change_topics(kafka.CREATE_TOPICS, 4, [
        kafka.string(name) + kafka.int32(partitions) + kafka.int16(3) + kafka.array([])
        + kafka.array([kafka.string(key) + kafka.string(text) for key, text in settings.items()])
        for name, (partitions, settings) in topics.items()], kafka.int8(0))


def delete_topics(names: list[str]) -> None:
    change_topics(kafka.DELETE_TOPICS, 3, [kafka.string(name) for name in names])


def run_step(step: str) -> None:
    verb, path, *text = step.split(" ", 2)
    if verb == "mkdir":
        (PATIENT["node"].path / path).mkdir()
    else:
        (PATIENT["node"].path / path).write_text(text[0])


def await_health() -> None:
    """Until each node has every replica in sync, and each mount takes writes for each node."""
    def unwell() -> str:
        said = ((DIRECTORY / f"{node}/mount/.health").read_text() for node in (1, 2, 3))
        return next((text for text in said if re.search("^(?!ok|note|disk)", text.rstrip(), re.MULTILINE)), "")

    def probe() -> str:
        for mount in MOUNTS:
            for partition in range(3):
                with open(mount.path / f"probe/{partition}", "ab") as file:
                    file.write(b"probe\n")
        return ""
    require("the cluster is sound", unwell)
    require("the mounts take writes", probe)
