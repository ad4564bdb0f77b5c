# SPDX-License-Identifier: Apache-2.0
"""The commands of coreutils.sh: coreutils.py MOUNT BOOTSTRAP DIRECTORY_OF_PROGRAMS..."""
import contextlib
import json
import os
import pathlib
import select
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

from kinds.recipes import RECIPES

MOUNT, BOOTSTRAP, SETS = pathlib.Path(sys.argv[1]), sys.argv[2], [pathlib.Path(name) for name in sys.argv[3:]]
WAIT_S = 15 * int(os.environ.get("PATIENCE", "1"))
T = MOUNT.name
LARGE, LIVE = f"{T}-large", f"{T}-live"
HAS_NODE = T == "mount"
VIEWS = [".kv", ".json", ".parsed", ".bin"] + [".decoded"] * HAS_NODE

# The files that have an end, for each kind. A tail seeks only in a file that is larger than its block.
ENDING: dict[str, list[str]] = {
    "partition": [f"{T}/0", f"{T}/0@-5", f"{T}/0@end", f"{T}/.follow/0@2:9", f"{T}/.raw/0", *(f"{T}/{view}/0" for view in VIEWS),
                  f"{LARGE}/0", f"{LARGE}/.kv/0"],
    "all": [f"{T}/.all", f"{T}/.json/all@-5", f"{LARGE}/.all"],
    "blob": [],  # It is only written, as `ack` is.
    "key": [f"{T}/.keys/k", f"{T}/.keys/.history/k"],
    "value": [f"{T}/.config/cleanup.policy"],
    "report": [".help", f"{T}/.info"],
    "clients": [],  # See `clients`.
    "table": [f"{T}/.parquet/*"],
    "growing": [".errors"],
    "queue": [],  # See `streams`.
    "ack": [],
    "transaction": [],  # It gives records only to a program that has written to it.
}


def lines(text: bytes, first: int) -> bytes:
    *whole, rest = text.split(b"\n")
    return b"".join(([line + b"\n" for line in whole] + [rest] * bool(rest))[first:])


COMMANDS: dict[str, Callable[[bytes], bytes]] = {
    "cat": lambda text: text,
    "tail -n 3": lambda text: lines(text, -3),
    "tail -n +3": lambda text: lines(text, 2),
    "tail -c 5": lambda text: text[-5:],
    "tail -c +5": lambda text: text[4:],
}
failures = 0


def judge(programs: pathlib.Path, command: str, path: str, expected: object, got: object) -> None:
    global failures
    if got != expected:
        failures += 1
        print(f"not ok - {programs.name}: {command} {path}\n  expected: {expected!r:.150}\n  got:      {got!r:.150}", flush=True)


def words(programs: pathlib.Path, command: str, path: str) -> list[str]:
    name, *options = command.split()
    return [str(programs / name), *options, path]


def read(path: str) -> bytes:
    return pathlib.Path(path).read_bytes()


def produce(topic: str, numbers: range, width: int = 1) -> None:
    subprocess.run(["kcat", "-P", "-b", BOOTSTRAP, "-t", topic, "-p", "0", "-k", "k"], check=True,
                   input=b"".join(b"%0*d\n" % (width, number) for number in numbers))


def ending(path: str) -> None:
    """The programs choose their calls by whether they write to a pipe or to a file."""
    text = read(path)
    for programs in SETS:
        for command, part in COMMANDS.items():
            done = subprocess.run(words(programs, command, path), stdout=subprocess.PIPE, timeout=WAIT_S)
            judge(programs, command, path, (0, part(text)), (done.returncode, done.stdout))
        with tempfile.TemporaryFile() as file:
            status = subprocess.call(words(programs, "cat", path), stdout=file, timeout=WAIT_S)
            file.seek(0)
            judge(programs, "cat > file", path, (0, text), (status, file.read()))


def clients() -> None:
    """The list differs at each open, so this checks that its lines are whole."""
    path = ".cluster/clients"
    for programs in SETS:
        for command in "cat", "tail -n 3":
            got = subprocess.check_output(words(programs, command, path), timeout=WAIT_S)
            judge(programs, command, path, [True] * 3, ["user" in json.loads(line) for line in got.splitlines()][-3:])


def growing_meanwhile() -> None:
    """A record arrives while cat waits for its pipe. Through the page cache it would be missing, or sometimes zeros."""
    path = f"{LARGE}/.kv/0"
    for programs in SETS:
        with subprocess.Popen(words(programs, "cat", path), stdout=subprocess.PIPE) as cat:
            assert cat.stdout
            got = cat.stdout.read(1)
            produce(LARGE, range(1))
            got += cat.stdout.read()
        judge(programs, "cat", f"{path} while it grows", (0, read(path)), (cat.returncode, got))


class Follower:
    """A program that prints the file `like`, from its line `first` on, while that grows."""

    def __init__(self, programs: pathlib.Path, command: str, path: str, like: str, first: int = 0) -> None:
        self.name, self.like, self.got = (programs, command, path), like, b""
        text = read(like)
        self.start = len(text) - len(lines(text, first))
        self.process = subprocess.Popen(words(*self.name), stdout=subprocess.PIPE)

    def check(self, deadline: float) -> None:
        assert self.process.stdout
        expected, pipe = read(self.like)[self.start:], self.process.stdout.fileno()
        while len(self.got) < len(expected) and select.select([pipe], [], [], max(0, deadline - time.monotonic()))[0]:
            if not (piece := os.read(pipe, 65536)):
                break
            self.got += piece
        judge(*self.name, (len(expected), expected), (len(self.got), self.got))


def streams(programs: pathlib.Path) -> list[tuple[str, str]]:
    """Each stream, and the file that has the same text."""
    found = [(f"{LIVE}/.follow/{view}/{name}@start", f"{LIVE}/{view}/0") for view in (".", ".json") for name in ("0", "all")]
    for name, kind in ("next", "classic"), ("take", "classic"), ("take", "share"):
        group = pathlib.Path(f".groups/{T}-{programs.name}-{name}-{kind}")
        group.mkdir()
        (group / ".config/topicfs.share.retry.delay.ms").write_text("0\n")
        (group / ".type").write_text(kind + "\n")
        (group / LIVE / "0").write_text("0\n")
        found.append((f"{group}/{LIVE}/{name}", f"{LIVE}/0"))
    return found


def add_error() -> None:
    with contextlib.suppress(PermissionError):
        os.truncate(f"{T}/0", 1)


def follow() -> None:
    growing = [(f"{LIVE}/{name}", f"{LIVE}/{like}") for name, like in (
        ("0", "0"), ("0@-5", "0"), (".json/0", ".json/0"), (".kv/0@-1h", ".kv/0"), (".all", "0"), (".json/all@-5", ".json/0"))]
    followers: list[Follower] = []
    try:
        for programs in SETS:
            followers += [Follower(programs, "cat", *each) for each in streams(programs)]
            followers += [Follower(programs, "tail -n 2 -f", *each, first=-2) for each in [*growing, (".errors", ".errors")]]
        for turn in range(3):
            if turn > 0:
                produce(LIVE, range(100 * turn, 100 * turn + 7))
                add_error()
            deadline = time.monotonic() + WAIT_S
            for follower in followers:
                follower.check(deadline)
            if failures:
                break
    finally:
        for follower in followers:
            follower.process.kill()
            follower.process.wait()


def main() -> None:
    assert ENDING.keys() == RECIPES.keys(), "each kind of file needs a row"
    os.chdir(MOUNT)
    for topic, count, width in (T, 20, 1), (LIVE, 20, 1), (LARGE, 1500, 1000):
        os.mkdir(topic)
        produce(topic, range(count), width)
    add_error()
    for paths in ENDING.values():
        for path in paths:
            ending(str(next(MOUNT.glob(path))) if "*" in path else path)
    if HAS_NODE:
        clients()
        growing_meanwhile()
    follow()
    sys.exit(failures > 0)


main()
