# SPDX-License-Identifier: Apache-2.0
"""Holds the table GUARANTEES of topicfs-files(7): each row's files, with each way for a writer to end."""

import fcntl
import os
import pathlib
import re
import resource
import signal
import socket
import subprocess
import termios
import threading
from collections.abc import Callable
from dataclasses import dataclass
from multiprocessing.connection import Connection

from .callers import Caller, Script, batch_of, make_places
from .node import Node
from .recipes import KEY, OFFSET, STRINGS
from .results import Stuck, check, require, wait_for
from .samples import Sample, Steps, contents, expand

MANUAL = pathlib.Path(__file__).resolve().parents[3] / "examples/manual/topicfs-files.7.md"


@dataclass(frozen=True)
class Case:
    """A writer gives `text` to `path`. `shown` then has the items `ended`, or `killed` after a kill."""
    path: str
    text: bytes
    ended: str = "1 2"
    killed: str = "1"
    shown: str = "$P/0"
    prepare: Steps = ()
    item: bytes = rb"<(\d)>"
    opening: str = "append"

    def items(self, data: bytes) -> str:
        return b" ".join(re.findall(self.item, data)).decode()

    def differs(self, node: Node, place: str, expected: str) -> list[str]:
        found = self.items(contents(node, self.shown, place))
        return [f"{expand(self.path, place)}: expected {expected!r}, found {found!r}"] * (found != expected)

    def text_for(self, place: str) -> bytes:
        return self.text.replace(b'"$P"', f'"{place}"'.encode())


JSON = b'{"payload":"<1>"}\n{"payload":"<2>"}'
TX = b'{"topic":"$P","payload":"<1>"}\ncommit\n{"topic":"$P","payload":"<2>"}\n'
GROUP = ("mkdir .groups/$P", "put $P/0 a\nb\n", f"put {OFFSET} 0\n")
SETTING = "$P/.config/retention.ms"
ACK = Case(".groups/$P/$P/ack", b"0:0\n0:1", "2", "1", OFFSET, GROUP, rb"\d+")
KEY_APPEND = Case("$P/.keys/k", b"<1>\n<2>", "1 2", "", "$P/.keys/k", KEY)

# By the first two cells of the table.
ROWS = {
    "lines: *N*, **.all** and their views | its whole lines": [
        Case("$P/0", b"<1>\n<2>"), Case("$P/.all", b"<1>\n<2>"), Case("$P/.json/0", JSON), Case("$P/.parsed/all", JSON),
        Case("$P/.kv/all", b"k\t<1>\nk\t<2>", "2", "1", "$P/.keys/k", KEY), Case("$P/.decoded/0", JSON, prepare=STRINGS)],
    "files in **.buffered** | as in the row for its view": [
        Case("$P/.buffered/0", b"<1>\n<2>"), Case("$P/.buffered/.json/all", JSON),
        Case("$P/.buffered/.bin/0", b"\0\0\0\3<1>\0\0\0\4<2>", "1")],
    "**.bin**, **.raw** | its whole records or batches": [
        Case("$P/.bin/0", b"\0\0\0\3<1>\0\0\0\4<2>", "1"),
        Case("$P/.raw/0", batch_of(b"<1>", 0) + batch_of(b"<2>", 1)[:-1], "1")],
    "a blob, a key | nothing": [
        Case("$P/.blob/0", b"<1>\n<2>", killed=""), KEY_APPEND,
        Case("$P/.keys/k", b"<1>\n<2>", "1 2", "", "$P/.keys/k", KEY, opening="replace")],
    "**.tx** | the transactions whose **commit** it wrote": [
        Case(".tx", TX, "1"), Case(".tx", TX + b"commit", killed="1 2")],
    "**ack** | its whole lines": [ACK],
    "a setting, an offset, a password | the old value; if it had written a whole line, the old or the new value": [
        Case(SETTING, b"777777777", "777777777", "", SETTING, item=rb"7{9}"), Case(OFFSET, b"2", "2", "0", OFFSET, GROUP, rb"\d+")],
    "a schema, access rules | nothing, unless a write completed the schema's JSON": [
        Case(".schemas/$P/new", b'"long"', "long", "long", ".schemas/$P/latest", ('put .schemas/$P/new "int"\n',), rb"int|long"),
        Case(".schemas/$P/new", b"message A { optional bool second = 1; }", "second", "first", ".schemas/$P/latest",
             ("put .schemas/$P/new message A { optional bool first = 1; }\n",), rb"first|second")],
}
RULES = Case(".acls", b"TOPIC LITERAL guarded ALLOW READ * User:u\n", "guarded", "", ".acls", item=rb"guarded")
REMOTE_ROWS = ["**topicfs files** | records and transactions as above, but no setting or other value",
               "HTTP | nothing, unless the whole body has arrived"]


def exit_beside_threads() -> None:
    """The kernel kills the other threads, and the last one closes the file."""
    for _ in range(8):
        threading.Thread(target=signal.pause).start()
    os._exit(0)


def exit_after_killed_child() -> None:
    child = os.fork()
    if child == 0:
        os.kill(os.getpid(), signal.SIGKILL)
    os.waitpid(child, 0)


# True: the writer counts as killed.
Ending = tuple[str, bool, Callable[[], object]]
KILL: Ending = ("is killed", True, lambda: os.kill(os.getpid(), signal.SIGKILL))
EXIT: Ending = ("exits with running threads", False, exit_beside_threads)
ENDINGS: list[Ending] = [KILL, EXIT, ("crashes", True, os.abort), ("exits as Java does after Ctrl-C", True, lambda: os._exit(130))]


def cases_of(node: Node) -> list[Case]:
    return [case for cases in ROWS.values() for case in cases
            if (node.way != "far" or ".raw" not in case.path) and not (node.is_kafka and case is KEY_APPEND)]


def places_for(node: Node, cases: list[Case]) -> list[str]:
    return make_places(node, [Sample(case.path, (), prepare=case.prepare) for case in cases])


def start_caller(node: Node, case: Case, place: str, steps: Steps, end: Callable[[], object]) -> Caller:
    """Without steps it writes the case's text, in a thread that ends before the process does."""
    script = Script(node, Sample(case.path, ()), place)

    def write() -> None:
        script.run((f"open {case.opening}",))
        text = case.text_for(place)
        while text:  # A write to .tx ends behind a commit.
            text = text[os.write(script.file, text):]

    def body(link: Connection) -> None:
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        thread = threading.Thread(target=(lambda: script.run(steps)) if steps else write)
        thread.start()
        thread.join()
        link.send(True)
        link.recv()
        end()

    caller = Caller(node.caller, body)
    require("a caller gets ready", lambda: [] if caller.messages() else [case.path])
    return caller


def let_end(caller: Caller) -> None:
    caller.link.send(True)
    os.waitpid(caller.pid, 0)  # No polling: the next read is to race with the release.
    caller.has_ended = True


def test_ending(node: Node, cases: list[Case], ending: Ending, is_node_away: bool = False) -> None:
    words, is_killed, end = ending
    is_dropped = is_killed and node.way != "container"
    placed = list(zip(cases, places_for(node, cases)))
    claims = [start_caller(node, case, place, ("join .groups/$P/$P/claim", "claim", "claim"), lambda: None)
              for case, place in placed if case is ACK]
    writers = [start_caller(node, case, place, (), end) for case, place in placed]
    if is_node_away:
        node.end(signal.SIGKILL)
        for writer in writers:
            let_end(writer)
        node.start()
    problems = []
    for (case, place), writer in zip(placed, writers):
        expected = case.killed if is_dropped else case.ended
        if is_node_away:  # The kernel repeats the releases in any order with other requests.
            problems += wait_for(10, lambda: case.differs(node, place, expected))
        else:
            let_end(writer)
            problems += case.differs(node, place, expected)
        line = re.escape(expand(case.path, place)) + r"\t.*the writer was killed"
        if expected != case.ended and not re.search(line, contents(node, ".errors", "").decode()):
            problems.append(f"{case.path}: .errors has no line")
    check(f"guarantees: a writer that {words}{' while no node runs' * is_node_away} ({len(cases)} files)", problems)
    for claim in claims:
        let_end(claim)


def test_reads_after_close(node: Node) -> None:
    (place,) = places_for(node, [Case("", b"")])
    topic, problems = pathlib.Path(node.mount, place), []
    readers: dict[str, Callable[[], int]] = {
        "a partition": lambda: (topic / "0").read_text().count("\n"),
        "all": lambda: (topic / ".json/all").read_text().count("\n"),
        "a selector": lambda: int((topic / "0@-1").read_text()),
        "the keys": lambda: len(os.listdir(topic / ".keys")),
    }
    if node.way != "far":  # There a size need not be exact.
        readers["the size"] = lambda: (topic / "0").stat().st_size // 4
    for count, name in enumerate([*readers] * 10, 1):
        with open(topic / ".kv/0", "a") as file:
            file.write(f"{count}\t{count:03}")
        problems += [f"{name} lacks line {count}"] * (readers[name]() != count)
    check("guarantees: a read after the close has the last line", problems)


def test_open_transaction(node: Node) -> None:
    (place,) = places_for(node, [Case("", b"")])
    topic, problems = pathlib.Path(node.mount, place), []
    record = '{"topic":"%s","key":"k","payload":"%%s"}\n' % place
    with open(f"{node.mount}/.tx", "ab", 0) as other:
        other.write((record % "open").encode())
        appends = [] if node.is_kafka else [("$P/.keys/k", "5", "45")]
        for path, text, value in [(".tx", record % 1 + "commit\n", "1"), (".tx", record % 2 + "abort\n", "1"),
                                  (".tx", record % 3 + "commit", "3"), ("$P/.kv/0", "k\t4\n", "4"), *appends]:
            Script(node, Sample("", ()), place).run((f"put {path} {text}",))
            found = [key.read_text() for key in (topic / ".keys").iterdir()], (topic / "0").read_text()
            problems += [f"after {text!r}: {found}"] * (found != ([value], ""))
    check("guarantees: behind an open transaction .keys shows the mount's writes, and the partition does not", problems)


def files_write(node: Node, case: Case, place: str, is_killed: bool) -> None:
    command = [os.environ["TOPICFS_FAR"], "files", "-b", f"127.0.0.1:{node.port}", "append", expand(case.path, place)]
    with subprocess.Popen(command, bufsize=0, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        assert process.stdin is not None
        pipe = process.stdin.fileno()
        os.write(pipe, case.text_for(place))
        if is_killed:
            require("the command reads", lambda: [case.path] * any(fcntl.ioctl(pipe, termios.FIONREAD, bytes(4))))
            require("the whole lines arrive", lambda: case.differs(node, place, case.killed))
            process.kill()


def http_write(node: Node, case: Case, place: str, is_killed: bool) -> None:
    port = re.findall(r"event=files_http_started.* port=(\d+)", (node.directory / "node.log").read_text())[-1]
    body = case.text_for(place)
    head = f"POST /files/{expand(case.path, place)} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: {len(body) + is_killed}\r\n\r\n"
    with socket.create_connection(("127.0.0.1", int(port))) as connection:
        connection.sendall(head.encode() + body)
        if is_killed:
            connection.shutdown(socket.SHUT_WR)
        answer = connection.recv(4096)
    if answer.startswith(b"HTTP/1.1 2") == is_killed:
        raise Stuck(f"{case.path}: HTTP answers {answer[:12]!r} ... {answer[-200:]!r}")


def test_without_mount(node: Node) -> None:
    cases = [case for case in cases_of(node) if case.ended != case.killed and case is not ACK] + [Case(".tx", TX + b"commit")]
    for name, write in ("topicfs files", files_write), ("HTTP", http_write):
        killed = list(zip(cases, places_for(node, cases)))
        before = [case.items(contents(node, case.shown, place)) for case, place in killed]
        for case, place in killed:
            write(node, case, place, True)
        problems = []
        for case, place in zip(cases, places_for(node, cases)):
            write(node, case, place, False)
            problems += case.differs(node, place, case.ended)
        for (case, place), old in zip(killed, before):
            problems += case.differs(node, place, old if write is http_write else case.killed)
        check(f"guarantees: {name} with a whole input and with a cut one ({len(cases)} files)", problems)


def test_guarantees_of_rules(node: Node) -> None:
    for ending in KILL, EXIT:
        test_ending(node, [RULES], ending)


def test_guarantees(node: Node, restarts: bool) -> None:
    section = MANUAL.read_text().partition("\n# GUARANTEES\n")[2].partition("\n# ")[0]
    rows = re.findall(r"^\| (.*? \| .*?) \|", section, re.MULTILINE)[1:]
    check("guarantees: the manual has the rows that are tested", sorted({*rows} ^ {*ROWS, *REMOTE_ROWS}))
    lines = next(iter(ROWS.values()))
    for ending in ENDINGS[:2] if node.way in ("far", "container") else ENDINGS:
        test_ending(node, cases_of(node), ending)
    test_ending(node, lines, ("outlives a killed child", False, exit_after_killed_child))
    test_reads_after_close(node)
    test_open_transaction(node)
    if node.way in ("root", "service"):
        test_without_mount(node)
    for ending in (KILL, EXIT) if restarts else ():
        test_ending(node, lines, ending, is_node_away=True)
