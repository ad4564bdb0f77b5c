# SPDX-License-Identifier: Apache-2.0
"""The terms in which recipes.py describes a kind of file.

A sample works on a place of its own: `$P` is the name of its topic, group, subject and user.
The name `*` is the first one that its directory lists.
A step is a system call and its argument; see Script in callers.py. `$N` numbers the items that a
writer writes, and `<$N>` is how an item is recognised in a file of any format."""

import os
import pathlib
import re
import subprocess
from collections.abc import Callable
from dataclasses import dataclass

from .node import Node

Steps = tuple[str, ...]


def expand(text: str, place: str, number: int = 0) -> str:
    return text.replace("$P", place).replace("$N", str(number))


def items_in(data: bytes) -> list[int]:
    return [int(number) for number in re.findall(rb"<(\d+)>", data)]


def contents(node: Node, path: str, place: str) -> bytes:
    return pathlib.Path(node.mount, expand(path, place)).read_bytes()


# Given the node, the place and the items that were reported as written: what is expected, and what is found.
Truth = Callable[[Node, str, list[int]], tuple[object, object]]


def holds(path: str) -> Truth:
    """The file has each item once, in order."""
    return lambda node, place, done: (done, items_in(contents(node, path, place)))


def holds_in_any_order(path: str) -> Truth:
    """For items that are stored after their close has returned."""
    return lambda node, place, done: (done, sorted(items_in(contents(node, path, place))))


def shows_last(path: str, text: str) -> Truth:
    """The file shows the value of the last item."""
    return lambda node, place, done: (expand(text, place, max(done, default=0)), contents(node, path, place).decode())


def counts(path: str, first: int = 0) -> Truth:
    """Each item has added one to the number in the file."""
    return lambda node, place, done: (first + len(done), int(contents(node, path, place)))


def counts_in_queue(path: str) -> Truth:
    """See TRAILING_START and DONE_TWICE in recipes.py."""
    def truth(node: Node, place: str, done: list[int]) -> tuple[object, object]:
        found = int(contents(node, path, place))
        return len(done), len(done) if 0 <= len(done) - found <= node.is_kafka + node.brokers_killed else found
    return truth


def starts_at_last(node: Node, place: str, done: list[int]) -> tuple[object, object]:
    """The last item is the first offset of partition 0."""
    names, row = (line.split("\t") for line in contents(node, "$P/.info", place).decode().splitlines()[:2])
    return max(done, default=0), int(row[names.index("start")])


def matches(path: str, pattern: str, has_items: bool = True) -> Truth:
    """The lines of the file, or the names in the directory, that match are the items; or none match."""
    def truth(node: Node, place: str, done: list[int]) -> tuple[object, object]:
        full = pathlib.Path(node.mount, expand(path, place))
        lines = os.listdir(full) if full.is_dir() else full.read_text().splitlines()
        found = (re.fullmatch(expand(pattern, place), line) for line in lines)
        return done if has_items else [], sorted(int(match[1]) for match in found if match)
    return truth


def are_queues(node: Node, place: str, done: list[int]) -> tuple[object, object]:
    """Each item is a share group."""
    return done, [item for item in done if contents(node, f".groups/$P-{item}/.type", place) == b"share\n"]


def logs_in(node: Node, place: str, done: list[int]) -> tuple[object, object]:
    """The password of the last item is in force, for both mechanisms."""
    options = ["security.protocol=SASL_PLAINTEXT", f"sasl.username={place}",
               f"sasl.password=secret{max(done, default=0)}"]
    command = ["kcat", "-L", "-m", "2", "-b", f"127.0.0.1:{node.login_port}", "-t", place]
    command += [word for option in options for word in ("-X", option)]
    logins = [[*command, "-X", f"sasl.mechanisms=SCRAM-SHA-{bits}"] for bits in (256, 512)]
    return [0, 0], [subprocess.run(login, capture_output=True).returncode for login in logins]


@dataclass(frozen=True)
class Sample:
    path: str
    steps: Steps  # For each item.
    opening: Steps = ()  # Once, for a file that stays open.
    prepare: Steps = ()  # Once, by the owner of the mount.
    needs_rules: bool = False  # Without access rules only the owner may use it, or nobody.
    needs_node: bool = False  # `topicfs mount` lacks the file.
    ends_at_signal: str = ""  # An exception: it quotes the sentence of the manual that states it.

    def calls(self) -> set[str]:
        return {step.split()[0] for step in self.opening + self.steps}

    def writes_in_two_pieces(self) -> bool:
        return [step.split()[0] for step in self.steps] == ["open", "write", "write", "close"]

    def __str__(self) -> str:
        words = self.steps if not self.path else [step.split()[0] for step in self.steps]
        return f"{self.path} ({', '.join(' '.join(word.split()[:2]) for word in words)})".strip()


@dataclass(frozen=True)
class Writer(Sample):
    truth: Truth = holds("$P/0")
    needs_leader: bool = True  # An item is not done while the leader of `$P/0` is stopped.
    piece: str = ""  # A write for a second open file, which stores nothing by itself.
    before_stop: Steps = ()  # After these an orderly stop of the node completes the first item.
    after_failure: Steps = ()
    items_per_restart: int = 1000
    # Exceptions, as above.
    may_fail: str = ""  # An item may fail at a restart. It is not applied then.
    may_be_lost_unseen: str = ""  # An item may be lost at a restart, if the node cannot see the writer.


@dataclass(frozen=True)
class Reader(Sample):
    feed: Writer | None = None  # None: the text is fixed at open(2).
    same_as: str = ""  # A file that has the same bytes in the end.
    # Exceptions, as above.
    may_miss: str = ""  # One item for each restart.
    any_order: str = ""
