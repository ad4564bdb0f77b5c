# SPDX-License-Identifier: Apache-2.0
"""The users that read."""
import fcntl
import os
import re
import tempfile
from contextlib import suppress
from pathlib import Path
from random import Random
from typing import Mapping

from sweep.client import Failed, Wrong
from sweep.nodes import PATIENCE, TEST_DIR, Node, wait_until
from sweep.topics import fetch

from .consumers import draw_client, read_anew
from .judge import Reading, Record
from .settings import KEEP_ALL
from .story import Options
from .user import PACES, User, draw_place
from .views import VIEWS, File, paths_in
from .world import BAD_NODE_SECONDS, SECONDS, TOPICFS, Command, Topic, World, require
from .writers import CALLS

TOOLS = {name: TEST_DIR / name for name in ("gnu", "busybox", "rust")}  # The sets of coreutils.
QUEUE_UNDER_WAY = 101  # The manual allows 100 acknowledgements. The reader has one more record in hand.


def selection(world: World, topic: Topic, file: File, selector: str) -> Reading:
    """What the file owes to a program that opens it now."""
    reading = Reading(topic.ledger, file.partition, file.view.has_keys)
    for records in topic.ledger.partitions:
        if selector == "end":
            reading.unselected.update(records)
        elif selector == "-1h":
            reading.unselected.update(record for record in records if record.day < world.day)
        elif selector.startswith("-"):
            reading.unselected.update(records[:int(selector)])
            if file.partition is None and len(topic.places) > 1:
                reading.optional.update(records)  # The ledger does not know the order among partitions.
        elif selector != "start":
            reading.unselected.update(record for record in records if record.offset < int(selector))
    return reading


class Reader(User):
    """Reads one file of a topic."""
    files = paths_in("")
    choices: dict[str, list[str]] = {}  # The values of its other options.

    def __init__(self, world: World, topic: Topic, file: str = "0", at: str = "leader", tools: str = "gnu") -> None:
        super().__init__(world, topic)
        self.file, self.tools = File(file), tools
        self.mount: Path = world.mount_at(at, topic)
        self.path = self.mount / topic.name / file
        self.scratch = Path(tempfile.mkdtemp(dir=world.home))

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        return {"file": random.choice(cls.files), "at": draw_place(random, topic),
                **{key: random.choice(values) for key, values in cls.choices.items()}}

    def select(self, selector: str) -> Reading:
        return selection(self.world, self.topic, self.file, selector)


class Cat(Reader):
    """Reads the whole file anew after each event."""
    choices = {"tools": list(TOOLS)}

    def read(self) -> None:
        self.select(self.file.selector).take_whole(self.file.view.parse_whole(self.world.run(TOOLS[self.tools] / "cat", self.path)))

    def read_on_bad_node(self) -> None:
        text = self.world.run(TOOLS[self.tools] / "cat", self.path, seconds=BAD_NODE_SECONDS)
        self.select(self.file.selector).take_whole(self.file.view.parse_whole(text))


class Logtail(Reader):
    """Saves the inode number and a position, and closes the file. A run may begin anew if records were removed."""
    files = ["0", "0", ".kv/0", ".json/0"]

    def __init__(self, world: World, topic: Topic, **options: str) -> None:
        super().__init__(world, topic, **options)
        self.reading = self.select("start")

    def may_begin_at(self, first: Record) -> bool:
        """The replicas of a compacted topic lose their records at different times."""
        if self.topic.is_compacted:
            return any(record.may_be_gone for record in self.reading.selected())
        return any(record.may_be_gone and record.offset < first.offset for record in self.reading.got)

    def read(self) -> None:
        self.ship()
        # The manual lets a seek fail if the layout changes under it. logtail hides that, and goes on at its next run.
        if self.reading.missing() and self.topic.is_compacted and self.has_met_moved_text():
            self.ship()
        self.reading.require_all()

    def read_on_bad_node(self) -> None:
        """logtail hides a read that fails, so it only must not lose its place."""
        self.ship()

    def ship(self) -> None:
        lines = self.world.run("/usr/sbin/logtail", "-f", self.path, "-o", self.scratch / "position").splitlines(True)
        # Its warning about a file that has shrunk goes to standard output.
        pairs = self.file.view.parse_whole(b"".join(line for line in lines if not line.startswith(b"***")))
        first = next(filter(None, (self.topic.ledger.by_content.get(value or key) for key, value in pairs)), None)
        if first and first.offset <= self.reading.reached.get(0, -1) and self.may_begin_at(first):
            self.reading = self.select("start")
        self.reading.take(pairs)

    def has_met_moved_text(self) -> bool:
        name = re.escape(str(self.path.relative_to(self.mount)))
        return bool(re.search(f"{name}\t.*removed or moved", self.world.run("cat", self.mount / ".errors").decode()))


class Follower(Reader):
    """A program that keeps the file open, and prints into a pipe. The pipe holds back a slow or an idle one."""
    choices = {"pace": PACES}
    seconds = 15  # How long it may be silent while it lacks a record.

    def __init__(self, world: World, topic: Topic, pace: str = "keen", **options: str) -> None:
        super().__init__(world, topic, **options)
        self.pace = pace

    def command(self) -> Command:
        raise NotImplementedError

    def owed(self) -> Reading:
        return self.select(self.file.selector)

    def start(self) -> None:
        self.reading, self.rest = self.owed(), b""
        self.output, inlet = os.pipe()
        os.set_blocking(self.output, False)
        fcntl.fcntl(inlet, fcntl.F_SETPIPE_SZ, 1 << 20 if self.pace == "keen" else 4096)
        with (self.scratch / "said").open("wb") as said:
            self.program = self.world.spawn(self.command(), stdout=inlet, stderr=said)
        os.close(inlet)
        require("the file is open", lambda: self.program.poll() is not None or self.has_opened())

    def has_opened(self) -> bool:
        with suppress(FileNotFoundError):
            return any(os.readlink(link).startswith(str(self.path)) for link in Path(f"/proc/{self.program.pid}/fd").iterdir())
        return False

    def drain(self, size: int) -> None:
        with suppress(BlockingIOError):
            pairs, self.rest = self.file.view.parse(self.rest + os.read(self.output, size))
            self.reading.take(pairs)
        if self.program.poll() is not None:
            raise Failed(f"ends with status {self.program.returncode}")

    def gets_more(self) -> bool:
        count = len(self.reading.got)
        self.drain(1 << 20)
        return len(self.reading.got) > count

    def catch_up(self) -> None:
        self.drain(1 << 20)
        while self.reading.missing():
            if not wait_until(self.seconds, self.gets_more):
                self.reading.require_all()

    def read(self) -> None:
        try:
            if self.pace == "slow":
                self.drain(4096)
            elif self.pace == "keen":
                self.catch_up()
        except (Failed, Wrong) as error:
            said = (self.scratch / "said").read_bytes()[-300:]
            raise type(error)(f"{error}; it says {said!r}") if said else error

    def read_on_bad_node(self) -> None:
        if self.pace != "idle":
            self.drain(4096 if self.pace == "slow" else 1 << 20)

    def recover(self) -> None:
        """A program that has ended with an error is started again. Status 0 fails the next read."""
        if self.program.poll():
            with suppress(Failed):
                self.drain(1 << 20)
            self.stop()
            self.start()

    def stop(self) -> None:
        self.program.kill()
        os.close(self.output)

    def finish(self) -> None:
        self.pace = "keen"
        fcntl.fcntl(self.output, fcntl.F_SETPIPE_SZ, 1 << 20)
        self.read()


class ReadLoop(Follower):
    def command(self) -> Command:
        return [*CALLS, "read", self.path]


class Follow(Follower):
    files = paths_in(".follow")
    choices = Follower.choices | Cat.choices

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        """Rust's cat holds back what follows the last newline, whatever stream it reads."""
        options = super().draw(random, topic)
        if options["tools"] == "rust" and not File(options["file"]).view.has_lines:
            options["tools"] = "gnu"
        return options

    def command(self) -> Command:
        return [TOOLS[self.tools] / "cat", self.path]


class Tail(Follower):
    """Prints the whole file, or else seeks to its last ten lines."""
    choices = Follow.choices
    flag = "-f"

    def seeks(self) -> bool:
        """Only the first output proves that tail has found its place."""
        return self.pace == "keen" and self.file.view.has_lines and self.file.partition is not None and self.file.selector != "end"

    def owed(self) -> Reading:
        return self.select("-10") if self.seeks() else super().owed()

    def command(self) -> Command:
        pause = "1" if self.tools == "busybox" else "0.1"
        return [TOOLS[self.tools] / "tail", self.flag, "-s", pause, *([] if self.seeks() else ["-c", "+1"]), self.path]


class TailByName(Tail):
    flag = "-F"


class Rsyslog(Follower):
    """Waits by inotify. After its mount has ended, it begins without its saved state."""
    files, choices = Logtail.files, {}

    def command(self) -> Command:
        home = Path(tempfile.mkdtemp(dir=self.scratch))
        (home / "conf").write_text(f"""
            global(workDirectory="{home}" parser.escapeControlCharactersOnReceive="off")
            module(load="imfile")
            template(name="line" type="string" string="%msg%\\n")
            ruleset(name="print") {{ action(type="omfile" file="/dev/stdout" template="line") }}
            input(type="imfile" file="{self.path}" tag="topic" ruleset="print")""")
        return ["/usr/sbin/rsyslogd", "-n", "-f", home / "conf", "-i", home / "pid"]


class Group(Follower):
    """The only member of a group. After its mount has ended, it goes on at the group's offsets.
    In each turn the group must commit what its reader has got. None of that may come again."""
    seconds = SECONDS
    files = ["next.json", "take.json"]
    choices = Cat.choices

    def __init__(self, world: World, topic: Topic, file: str = "next.json", **options: str) -> None:
        super().__init__(world, topic, file=".json/all", **options)
        self.group = self.mount / ".groups" / self.scratch.name
        self.path = self.group / topic.name / file
        self.reading = Reading(topic.ledger)
        self.upsets, self.settled = world.upsets, 0  # It had nothing under way after so many events.
        world.run("mkdir", self.group)

    def owed(self) -> Reading:
        return self.reading

    def command(self) -> Command:
        return [TOOLS[self.tools] / "cat", self.path]

    def repeats_for_upset(self) -> int:
        """An open file repeats nothing, unless a fault of the network or the machines' sleep ends its membership."""
        may_lapse = self.world.has_fault or self.world.has_slept or "heal" in self.met[self.settled:]
        return len(self.topic.places) if self.path.stem == "next" and may_lapse else 0

    def drain(self, size: int) -> None:
        self.reading.repeats_left += (self.world.upsets - self.upsets) * self.repeats_for_upset()
        self.upsets = self.world.upsets
        super().drain(size)

    def has_committed(self) -> bool:
        pairs = (word.split(b":") for word in self.world.run("cat", self.path.with_name("all")).split())
        offsets = {int(index): int(offset) for index, offset in pairs}
        self.drain(1 << 20)
        self.reading.note_commit(offsets)
        return self.reading.is_within(offsets)

    def read(self) -> None:
        super().read()
        require("the group has committed what its reader has got", self.has_committed)
        if not self.world.has_fault:
            self.reading.repeats_left, self.settled = 0, len(self.met)

    def stop(self) -> None:
        """The reader may have records of the event's earlier steps. Those that it has not committed come again."""
        self.program.kill()
        self.program.wait()
        with suppress(Failed):
            self.drain(1 << 20)
        if self.path.stem == "next" and not self.reading.is_within(self.reading.committed):
            self.reading.repeats_left += len(self.topic.places)
        super().stop()


class Queue(Group):
    files = ["next.json"]

    def __init__(self, world: World, topic: Topic, **options: str) -> None:
        super().__init__(world, topic, **options)
        self.reading.is_ordered = False
        world.make_queue(self.group)

    def repeats_for_upset(self) -> int:
        return QUEUE_UNDER_WAY

    def catch_up(self) -> None:
        try:
            super().catch_up()
        except Wrong as error:
            if any(re.search(f'event=share_delivery_limit .*"{self.group.name}"', line) for node in self.world.nodes for line in node.lines()):
                raise Wrong(f"{error}, after a leader has reported the delivery limit") from error
            raise


class Bookmark(User):
    """A group without members. In each turn it must have the offsets of the turn before, and gets new ones."""

    def __init__(self, world: World, topic: Topic) -> None:
        super().__init__(world, topic)
        self.name = Path(tempfile.mkdtemp(dir=world.home)).name
        self.offsets: dict[int, int] = {}
        self.deleted_after: int | None = None  # So many events.
        world.run("mkdir", self.groups() / self.name)

    def groups(self) -> Path:
        """After each event it uses another node."""
        nodes = self.world.running()
        return nodes[len(self.met) % len(nodes)].mount / ".groups"

    def delete(self) -> None:
        self.undelete()
        self.world.run("rmdir", self.groups() / self.name)
        self.deleted_after = len(self.met)

    def undelete(self) -> None:
        if self.deleted_after is not None:
            self.deleted_after = None
            self.world.run("sh", "-c", 'cd "$0" && mv ../.trash/.groups/"$1"@* "$1"', self.groups(), self.name)

    def read(self) -> None:
        if self.deleted_after == len(self.met):  # The deletion must outlast the next event.
            return
        self.undelete()
        folder = self.groups() / self.name / self.topic.name
        for index, offset in self.offsets.items():
            if (stored := self.world.run("cat", folder / str(index))) != b"%d\n" % offset:
                raise Wrong(f"has the offset {stored!r} in partition {index}, and had stored {offset}")
        self.offsets = {index: records[-1].offset + 1 for index, records in enumerate(self.topic.ledger.partitions) if records}
        for index, offset in self.offsets.items():
            self.world.write_file(folder / str(index), str(offset))

    def finish(self) -> None:
        self.undelete()
        self.read()


class Pipe(User):
    """Copies the topic exactly once."""

    def start(self) -> None:
        self.output = f"{self.topic.name}-piped{len(self.world.programs)}"
        self.skips: dict[int, int] = {}
        self.prepare()
        self.launch()

    def create(self, name: str, settings: Mapping[str, object]) -> None:
        self.world.create_topic(name, [node.number for node in self.world.nodes], 1, dict(settings))

    def prepare(self) -> None:
        self.reading, self.offset = Reading(self.topic.ledger), 0
        self.create(self.output, KEEP_ALL)

    def arguments(self) -> Command:
        return ["--view", "json", self.topic.name, self.output, "--", "cat"]

    def launch(self) -> None:
        with (self.world.home / f"{self.output}.log").open("wb") as log:
            self.program = self.world.spawn([
                TOPICFS, "pipe", "-b", self.world.brokers, *("--skip=%d@%d" % skip for skip in self.skips.items()), *self.arguments()],
                stderr=log)

    def follow_advice(self) -> None:
        """A pipe stops if an event has removed an offset that it had not read, such as one of an open transaction."""
        said = (self.world.home / f"{self.output}.log").read_text()
        advice = re.search(r"deleted before this pipe read them.* --skip (\d+)@(\d+)", said)
        if not advice or int(advice[2]) >= self.topic.ledger.start_limits.get(int(advice[1]), 0):
            raise Wrong(f"ends with status {self.program.returncode}: {said[-400:]!r}")
        self.skips[int(advice[1])] = int(advice[2])
        self.launch()

    def has_all(self) -> bool:
        if self.program.poll() is not None:
            self.follow_advice()
        if records := list(fetch(self.world.client, (self.output, 0), self.offset, True)):
            self.offset = records[-1].offset + 1
            self.reading.take((record.key, record.value) for record in records)
        return not self.reading.missing()

    def read(self) -> None:
        require("the copy has all records", self.has_all)


class Replicas(User):
    """At the end, and during a fault of the network, each node's mount must show the whole topic. Every topic has this user."""

    def compare(self, name: str, nodes: list[Node] | None = None, seconds: float = SECONDS * PATIENCE) -> None:
        for node in nodes or self.world.nodes:
            files = (node.mount / name / ".kv" / str(index) for _, index in self.topic.places)
            try:
                Reading(self.topic.ledger).take_whole(VIEWS[".kv"].parse_whole(self.world.run("cat", *files, seconds=seconds)))
            except Wrong as error:
                raise Wrong(f"{error}, on node {node.number}") from error

    def read(self) -> None:
        if self.world.has_fault:
            self.compare(self.topic.name, self.world.running())

    def read_on_bad_node(self) -> None:
        for node in self.world.bad_nodes:
            with suppress(Failed):
                self.compare(self.topic.name, [node], BAD_NODE_SECONDS)

    def finish(self) -> None:
        self.compare(self.topic.name)


class Restore(Replicas):
    """At the end it restores the topic from the backup, under another name. A group with a member gets no offsets there.
    It wants the topic as it is, without the records that the story has removed."""
    needs = {"backup": "yes"}

    def __init__(self, world: World, topic: Topic, client: str = "kcat", isolation: str = "committed") -> None:
        super().__init__(world, topic)
        self.client, self.isolation = client, isolation

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        return draw_client(random)

    def finish(self) -> None:
        name = f"{self.topic.name}-restored{len(self.world.programs)}"
        for words in ["now"], ["restore", "--topic", self.topic.name, "--as", name, "--accept", "groups,records,retention"]:
            self.world.run(TOPICFS, "backup", *words, "--bootstrap-server", self.world.brokers)
        self.compare(name)
        read_anew(self, Reading(self.topic.ledger), self.client, self.isolation, name=name)


READERS: dict[str, type[User]] = {
    "cat": Cat, "logtail": Logtail, "read": ReadLoop, "follow": Follow, "tail-f": Tail, "tail-F": TailByName,
    "rsyslog": Rsyslog, "group": Group, "queue": Queue, "bookmark": Bookmark, "pipe": Pipe, "restore": Restore}
