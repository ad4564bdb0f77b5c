# SPDX-License-Identifier: Apache-2.0
"""The users that read by HTTP: a follower of a stream, and a worker that claims and acknowledges batches."""
import itertools
import json
import queue
import socket
import tempfile
import threading
import time
from collections import defaultdict
from contextlib import suppress
from http.client import HTTPException, HTTPResponse
from pathlib import Path
from random import Random
from typing import Iterator, NamedTuple

from sweep.client import Failed, Wrong
from sweep.nodes import PATIENCE, Node, wait_until
from sweep.topics import EARLIEST

from .judge import Pair, Reading
from .readers import selection
from .story import Options
from .user import User, draw_place
from .views import VIEWS, File, parse_json, paths_in
from .web import Broken, Caller, Refused, is_outage
from .world import SECONDS, Topic, World, require

EVENTS = {"Accept": "text/event-stream"}
RETRY_SECONDS = 0.2  # A browser waits longer, and so would miss most of what a starting node does.
SILENT_SECONDS = 15
RANGE_RECORDS = 200  # More than a turn brings, so the range spans the last event.
DOUBT_SECONDS = 2  # A badly connected node gets so long for a download. An answer that is out of date needs less.
ENDS_OF_CLAIMS = {"restart", "kill", "stop", "upgrade", "away", "back", "absence", "lose", "days", "move", "elect", "add-partition",
                  "omit", "differ", "correct", "roll", "network", "heal"}
LONG_EVENTS = {"days", "absence", "roll"}  # They can end a claim that was made in one of their own turns.


class Event(NamedTuple):
    name: str
    id: str
    data: bytes


class Failure(NamedTuple):
    node: Node
    error: Failed | Wrong


def has_events(file: str) -> bool:
    return any(f"{view}/" in file for view in (".json", ".parsed", ".decoded"))


def events_in(pieces: Iterator[bytes]) -> Iterator[Event]:
    """As in a browser, an event counts only once its empty line has come."""
    rest = b""
    for piece in pieces:
        *blocks, rest = (rest + piece).split(b"\n\n")
        for block in blocks:
            fields = {name: value.removeprefix(b" ") for name, _, value in (line.partition(b":") for line in block.split(b"\n"))}
            yield Event(fields.get(b"event", b"").decode(), fields.get(b"id", b"").decode(), fields.get(b"data", b""))


def pieces_of(node: Node, response: HTTPResponse) -> Iterator[bytes]:
    try:
        while piece := response.read1(1 << 16):
            yield piece
    except (OSError, HTTPException) as error:
        raise Broken(f"node {node.number} breaks off the stream: {error!r:.100}") from error


class Stream:
    """A thread that reads a stream and queues its text, which begins with an empty piece. It resumes events by itself, also in the middle of a restart."""

    def __init__(self, user: "Http", node: Node) -> None:
        self.user, self.node, self.is_closed = user, node, threading.Event()
        self.socket: socket.socket | None = None
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def text_of(self, event: Event) -> bytes:
        if event.name == "failure":
            raise Refused(self.node, **json.loads(event.data))
        if event.name not in ("", "start", "progress"):
            raise Wrong(f"gets {event}")
        self.user.last_id = event.id
        return b"" if event.name else event.data + b"\n"

    def receive(self) -> None:
        user, connection = self.user, self.user.caller.connect(self.node, None)
        self.socket = connection.sock
        try:
            if self.is_closed.is_set():
                return
            headers = (EVENTS if user.has_events else {}) | ({"Last-Event-ID": user.last_id} if user.last_id else {})
            pieces = pieces_of(self.node, user.caller.begin(self.node, connection, user.path, None, headers))
            for text in map(self.text_of, events_in(pieces)) if user.has_events else itertools.chain([b""], pieces):
                user.news.put(text)
            raise Wrong(f"node {self.node.number} ends an endless stream as complete")
        finally:
            connection.close()

    def run(self) -> None:
        while not self.is_closed.is_set():
            try:
                self.receive()
            except (Failed, Wrong) as error:
                if self.is_closed.is_set():
                    return
                self.user.news.put(Failure(self.node, error))
                if isinstance(error, Wrong) or not is_outage(error) or not self.user.last_id:
                    return
            self.is_closed.wait(RETRY_SECONDS)
            if self.user.roams:
                self.node = self.user.world.nodes[self.node.number % len(self.user.world.nodes)]

    def close(self) -> None:
        self.is_closed.set()
        if self.socket:
            with suppress(OSError):  # The thread may have closed it.
                self.socket.shutdown(socket.SHUT_RDWR)
        self.thread.join()


class Http(User):
    """Follows a file below .follow. In each turn it also downloads that file as it is outside .follow, and a range."""
    files = paths_in(".follow")

    def __init__(self, world: World, topic: Topic, file: str = ".follow/.json/0@start", at: str = "leader", form: str = "events",
                 resumes: str = "same", sleeps: str = "no") -> None:
        super().__init__(world, topic)
        self.caller, self.file, self.path = Caller(world, topic, "READ"), File(file), f"/files/{topic.name}/{file}"
        self.has_events, self.roams, self.sleeps = form == "events" and has_events(file), resumes == "other", sleeps == "yes"
        mount = world.mount_at(at.replace("client", "leader"), topic)
        self.node = next(node for node in world.nodes if node.mount == mount)
        self.stream: Stream | None = None
        self.steady = self.processes()
        self.forget()

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        place = {"at": draw_place(random, topic).replace("client", "leader")}
        if random.random() < 0.25:
            return place | {"file": random.choice(cls.files), "form": "plain"}
        return place | {"file": random.choice(list(filter(has_events, cls.files))), "resumes": random.choice(["same", "other"]),
                        "sleeps": random.choice(["no", "no", "yes"])}

    def processes(self) -> set[object]:
        return {node.process for node in self.world.running()}

    def hang_up(self) -> None:
        if self.stream:
            self.stream.close()
            self.node, self.stream = self.stream.node, None

    def forget(self) -> None:
        """The next stream is a new one."""
        self.hang_up()
        self.news: queue.SimpleQueue[Failure | bytes] = queue.SimpleQueue()
        self.last_id, self.rest, self.has_begun = "", b"", False
        self.reading = selection(self.world, self.topic, self.file, self.file.selector)

    def take(self, pairs: list[Pair]) -> None:
        """Unlike a reader on a mount, a stream must fail where retention has left a gap."""
        before = dict(self.reading.reached)
        self.reading.take(pairs)
        for index, first in before.items():
            for record in self.topic.ledger.partitions[index] if not self.topic.is_compacted else []:
                if first < record.offset < self.reading.reached[index] and record not in self.reading.got:
                    raise Wrong(f"passes the removed record {record} without a failure")

    def has_gap(self) -> bool:
        """Whether an event has removed an offset that the stream has not passed."""
        indexes = [index for _, index in self.topic.places if self.file.partition in (None, index)]
        places = dict(zip(indexes, map(int, self.last_id.split(".")[2:]))) or {index: at + 1 for index, at in self.reading.reached.items()}
        return any(places.get(index, 0) < self.world.offset_at((self.topic.name, index), EARLIEST) for index in indexes)

    def judge(self, failure: Failure) -> None:
        """Only a node that has ended or was badly connected since the last turn may fail."""
        node, error = failure
        is_gone = isinstance(error, Refused) and error.status == 410
        if isinstance(error, Wrong) or (node.process in self.steady & self.processes() if is_outage(error) else not is_gone):
            if self.has_events or not isinstance(error, Broken) or not self.has_gap():  # A plain stream cannot tell its reason.
                raise error
        if is_gone and not (self.has_begun and self.has_gap()):
            raise Wrong(f"{error}, after the id {self.last_id!r}")
        if is_gone or not self.last_id:
            self.forget()

    def has_news(self) -> bool:
        """Opens a stream if there is none, and leaves a node that owes no service."""
        if self.news.empty() and self.stream and self.stream.node not in self.world.running():
            self.hang_up()
            if not self.last_id:
                self.forget()
        if self.news.empty() and not self.stream:
            is_staying = self.node in self.world.running() and not (self.roams and self.has_begun)
            self.stream = Stream(self, self.node if is_staying else self.caller.balance())
        return not self.news.empty()

    def receive(self, deadline: float) -> None:
        if time.monotonic() > deadline or not wait_until(SILENT_SECONDS, self.has_news):
            self.reading.require_all()
            raise Failed("the stream does not begin")
        item: Failure | bytes | None = self.news.get()
        while isinstance(item, bytes):
            self.has_begun, self.rest = True, self.rest + item
            item = None if self.news.empty() else self.news.get()
        pairs, self.rest = self.file.view.parse(self.rest)
        self.take(pairs)
        if item:
            self.judge(item)

    def download(self, node: Node, seconds: float = SECONDS * PATIENCE) -> None:
        file = File(name := self.file.path.removeprefix(".follow/").replace("all", ".all", self.file.view is VIEWS[""]))
        text = self.caller.ask(node, f"/files/{self.topic.name}/{name}", seconds=seconds)
        try:
            selection(self.world, self.topic, file, file.selector).take_whole(file.view.parse_whole(text))
        except Wrong as error:
            raise Wrong(f"its download from node {node.number} {error}") from error

    def check_range(self, node: Node) -> None:
        """The events of a range must be whole, and `end` must follow them."""
        records = self.topic.ledger.partitions[0][-RANGE_RECORDS:]
        path = f"/files/{self.topic.name}/.follow/.json/0@{records[0].offset}:{records[-1].offset + 1}"
        *events, last = events_in(iter([self.caller.ask(node, path, headers=EVENTS)]))
        reading = Reading(self.topic.ledger, 0, unselected=set(self.topic.ledger.partitions[0][:-RANGE_RECORDS]))
        try:
            reading.take_whole(parse_json(event.data) for event in events if not event.name)
            if last.name != "end":
                raise Wrong(f"ends with {last}")
        except Wrong as error:
            raise Wrong(f"{path} at node {node.number} {error}") from error

    def read(self) -> None:
        deadline = time.monotonic() + SECONDS * PATIENCE
        while not self.news.empty() or not self.has_begun or self.reading.missing():
            self.receive(deadline)
        if self.sleeps and self.has_events:  # It resumes after the next event.
            self.hang_up()
        self.steady = self.processes()
        for node in self.world.running():
            self.download(node)
            self.check_range(node)
        for node in self.world.bad_nodes:
            with suppress(Failed):
                self.download(node, DOUBT_SECONDS)


class Worker(User):
    """Claims batches and acknowledges them. A record must come once, unless its acknowledgement was refused."""

    def __init__(self, world: World, topic: Topic, type: str = "share", holds: str = "no") -> None:
        super().__init__(world, topic)
        group = Path(tempfile.mkdtemp(dir=world.home)).name
        self.caller, self.folder = Caller(world, topic, "READ", group), f"/files/.groups/{group}/{topic.name}"
        self.is_queue, self.holds = type == "share", holds == "yes"
        self.reading = Reading(topic.ledger, is_ordered=not self.is_queue)
        self.node = world.running()[0]
        self.held: list[bytes] = []  # It works on them during the next event.
        self.held_since = 0
        self.doubtful: list[bytes] = []  # Their acknowledgement got 503, so their claims may last for the whole hold.
        world.run("mkdir", self.node.mount / ".groups" / group)
        if self.is_queue:
            world.make_queue(Path(".groups", group))

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        return {"type": random.choice(["share", "share", "classic"]), "holds": random.choice(["no", "yes"])}

    def claim(self) -> list[bytes]:
        """The manual advises a load balancer only for a share group."""
        if self.is_queue or self.node not in self.world.running():
            self.node = self.caller.balance()
        try:
            return self.caller.ask(self.node, f"{self.folder}/claim.json?max=100&wait=5&hold=3600", b"").splitlines()
        except Refused as error:
            if error.status == 503 and "has not joined" in str(error):
                return []
            raise

    def acknowledge(self) -> None:
        """It sends one request for each partition, because a request may fail in part."""
        lines: dict[int, list[bytes]] = defaultdict(list)
        for line in self.held:
            lines[json.loads(line)["partition"]].append(line)
        self.held = []
        for index, claims in lines.items():
            pairs = list(map(parse_json, claims))
            try:
                ids = "".join(f"{index}:{json.loads(line)['offset']}\n" for line in claims)
                self.caller.ask(self.caller.balance(), f"{self.folder}/ack", ids.encode())
                self.reading.take(pairs)
            except Refused as error:
                if error.status not in (410, 503) or ENDS_OF_CLAIMS.isdisjoint(self.met[self.held_since:]):
                    raise
                if error.status == 503:  # The acknowledgement may be stored all the same.
                    self.reading.optional.update(self.topic.ledger.by_content[value or key] for key, value in pairs)
                    self.doubtful.append(ids.encode())
        if not self.world.bad_nodes:
            self.doubtful = [ids for ids in self.doubtful if not self.is_settled(ids)]

    def is_settled(self, ids: bytes) -> bool:
        try:
            self.caller.ask(self.caller.balance(), f"{self.folder}/ack", ids)
        except Refused as error:
            if error.status not in (410, 503):
                raise
            return error.status == 410
        return True

    def has_all(self) -> bool:
        try:
            while True:
                self.acknowledge()
                if not self.reading.missing():
                    return True
                self.held, self.held_since = self.claim(), len(self.met) - len(LONG_EVENTS.intersection(self.met[-1:]))
                claimed = {self.topic.ledger.by_content.get(value or key) for key, value in map(parse_json, self.held)}
                if not claimed or (self.holds and claimed.issuperset(self.reading.missing())):
                    return bool(claimed)
        except Failed as error:  # No error is waited out.
            raise Wrong(str(error)) from error

    def read(self) -> None:
        require("the worker has all records", self.has_all)

    def finish(self) -> None:
        self.holds = False
        self.read()
