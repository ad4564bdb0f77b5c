# SPDX-License-Identifier: Apache-2.0
"""The stories of all_exact.sh: all_exact.py removal|restart MOUNT [OTHER_MOUNT...]

Each story has a topic of its own. It yields where the node may restart, so all share the restarts.
"""
import errno
import itertools
import mmap
import os
import random
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Callable, Iterator
from pathlib import Path

Story = Iterator[None]
MODE, MOUNT = sys.argv[1], Path(sys.argv[2])
PATIENCE = int(os.environ.get("PATIENCE", "1"))
BLOCK = 8192
NUMBERS = itertools.count()


class Topic:
    """Two partitions. Each addition is older than the one before, so a later merge has another order."""

    def __init__(self, mount: Path, name: str) -> None:
        self.mount, self.name = mount, name
        self.home = MOUNT / f"{MODE}{next(NUMBERS)}"
        self.home.mkdir()
        (self.home / "1").touch()
        self.path = mount / self.home.name / name
        self.count = 0
        self.time = int(time.time() * 1000) - 60000
        self.files: list[int] = []

    def add(self, count: int, width: int = 900) -> None:
        self.time -= 10
        for partition in range(2):
            with (self.home / f".json/{partition}").open("a", buffering=1 << 22) as out:
                for offset in range(self.count, self.count + count):
                    value = f"<{partition}:{offset}>" + "x" * (width + offset % 97)
                    stamp = self.time + offset - self.count
                    out.write(f'{{"ts":{stamp},"key":"{offset % 2 * offset}","payload":"{value}"}}\n')
        self.count += count

    def remove(self, before: int) -> None:
        (self.home / ".ctl").write_text(f"delete-before 0:{before} 1:{before}\n")

    def open(self) -> int:
        self.files.append(os.open(self.path, os.O_RDONLY))
        return self.files[-1]

    def lines(self, first: int = 0) -> list[bytes]:
        """Reads the partitions' own files in the same view."""
        view = self.home / (".json" if ".json" in self.name else "")
        at = f"@{first}" if first else ""
        return sorted(b"".join((view / f"{index}{at}").read_bytes() for index in range(2)).splitlines(True))


def read_rest(file: int) -> bytes:
    return b"".join(iter(lambda: os.read(file, 1 << 17), b""))


def read_count(file: int, count: int) -> bytes:
    got = b""
    while len(got) < count and (more := os.read(file, min(count - len(got), 1 << 17))):
        got += more
    return got


def read_through(file: int, last: list[bytes]) -> bytes:
    """Reads on behind one end, until these lines have come."""
    got = b""
    while not all(line in got for line in last):
        more = os.read(file, 1 << 17) or os.read(file, 1 << 17)
        assert more, "the last records are missing"
        got += more
    return got


def judge(got: bytes, written: list[bytes], left: list[bytes]) -> None:
    lines = got.splitlines(True)
    assert set(lines) <= set(written), "a line is torn"
    assert len(set(lines)) == len(lines), "lines are repeated"
    assert set(left) <= set(lines), f"{len(set(left) - set(lines))} lines are skipped"


def same_or_stale(topic: Topic, file: int, whole: bytes, at: int) -> bool:
    try:
        assert os.pread(file, BLOCK, at) == whole[at:at + BLOCK], f"other bytes at {at}"
    except OSError as error:
        if error.errno != errno.ESTALE:
            raise
        assert "a seek cannot find the same bytes" in (topic.mount / ".errors").read_text().splitlines()[-1]
        return False
    return True


def stated_sizes_are_readable(topic: Topic) -> Story:
    topic.add(4)
    file = topic.open()
    sizes = []
    for _ in range(3):
        topic.add(20)
        sizes.append(os.fstat(file).st_size)
    yield
    with mmap.mmap(file, sizes[-1], mmap.MAP_PRIVATE, mmap.PROT_READ) as mapped:
        got = os.read(file, sizes[-1])
        assert len(got) == sizes[-1], "the read is short"
        assert mapped[:] == got, "the mapping differs"
    assert [got[:size].splitlines(True)[-1][-1:] for size in sizes] == [b"\n"] * 3
    assert sorted(got.splitlines(True)) == topic.lines()


def slow_reader(topic: Topic) -> Story:
    topic.add(1200)
    written = topic.lines()
    file = topic.open()
    got = read_count(file, 250000)
    size = os.fstat(file).st_size
    topic.remove(1000)
    yield
    os.lseek(file, -BLOCK, os.SEEK_CUR)
    assert read_count(file, BLOCK) == got[-BLOCK:], "a step back gives other bytes"
    got += read_through(file, topic.lines(1199))
    yield
    assert os.fstat(file).st_size >= size, "the size has shrunk"
    topic.add(1)
    assert ".follow" in topic.name or os.fstat(file).st_size > size, "the size does not grow"
    got += read_through(file, topic.lines(1200))
    judge(got, written + topic.lines(), topic.lines())


def large_record_is_finished(topic: Topic) -> Story:
    file = topic.open()
    topic.add(2, 850000)
    written = topic.lines()
    got = os.read(file, 100) or os.read(file, 100)
    topic.remove(2)
    yield
    topic.add(1)
    judge(got + read_through(file, topic.lines()), written + topic.lines(), topic.lines())


def compacted_meanwhile(topic: Topic) -> Story:
    topic.add(1200)
    whole = topic.path.read_bytes()
    file, seeker = topic.open(), topic.open()
    got = read_count(file, 250000)
    assert read_rest(seeker) == whole
    for key, value in ("min.cleanable.dirty.ratio", 0), ("segment.ms", 1), ("cleanup.policy", "compact"):
        (topic.home / ".config" / key).write_text(f"{value}\n")
    topic.time += 60000
    topic.add(1)
    subprocess.run(["sh", "-c", "while grep -q :1196 0 1; do sleep 0.1; done"], cwd=topic.home, check=True)
    yield
    judge(got + read_through(file, topic.lines(1200)), whole.splitlines(True) + topic.lines(), topic.lines())
    assert not same_or_stale(topic, seeker, whole, 100000)
    fresh = topic.open()
    os.lseek(fresh, -100, os.SEEK_END)
    assert read_rest(fresh) == topic.path.read_bytes()[-100:]


def end_was_only_sought(topic: Topic) -> Story:
    topic.add(30)
    file = topic.open()
    topic.add(2)
    size = os.lseek(file, 0, os.SEEK_END)
    topic.remove(32)
    yield
    assert os.fstat(file).st_size == size, "the size has changed"
    topic.add(7)
    assert os.fstat(file).st_size == size + len(b"".join(topic.lines())), "the size has not grown by the new records"
    yield
    assert sorted(read_rest(file).splitlines(True)) == topic.lines()


def last_records_stay_the_same(topic: Topic) -> Story:
    topic.add(30)
    file = topic.open()
    os.fstat(file)
    topic.remove(25)
    yield
    assert sorted(read_rest(file).splitlines(True)) == topic.lines()


def removal_overtakes_the_open(topic: Topic) -> Story:
    """The first of so many last records is still being sought when the earlier ones go."""
    topic.add(50000, 0)
    file = topic.open()
    topic.remove(25000)
    yield
    assert sorted(read_rest(file).splitlines(True)) == topic.lines()


def read_backwards(topic: Topic) -> Story:
    topic.add(2000)
    whole = topic.path.read_bytes()
    file = topic.open()
    blocks = range(0, os.lseek(file, 0, os.SEEK_END), BLOCK)[::-1]
    assert same_or_stale(topic, file, whole, blocks[0])
    topic.remove(100)
    yield
    count = sum(1 for _ in itertools.takewhile(lambda at: same_or_stale(topic, file, whole, at), blocks[1:]))
    assert 100 < count < len(blocks) - 1, f"{count} blocks were read"
    os.lseek(file, 0, os.SEEK_SET)
    assert sorted(read_rest(file).splitlines(True)) == topic.lines(), "a rewind gives other records"


def seeks_in_a_grown_file(topic: Topic) -> Story:
    file = topic.open()
    whole = b""
    for _ in range(6):
        topic.add(200)
        whole += read_through(file, topic.lines(topic.count - 1))
    yield
    assert all(same_or_stale(topic, file, whole, random.randrange(len(whole) + BLOCK)) for _ in range(15))
    assert os.pread(file, len(whole), 0) == whole
    topic.remove(100)
    assert not same_or_stale(topic, file, whole, 5000)
    topic.add(1)
    assert sorted(read_through(file, topic.lines(1200)).splitlines(True)) == topic.lines(1200)


def more_sizes_than_are_remembered(topic: Topic) -> Story:
    topic.add(1)
    idle, busy = topic.open(), topic.open()
    os.lseek(idle, 0, os.SEEK_END)
    whole = b""
    for _ in range(300):
        topic.add(1)
        os.fstat(idle)
        whole += os.read(busy, os.fstat(busy).st_size - len(whole))
    yield
    assert sorted(whole.splitlines(True)) == topic.lines()
    assert sorted(read_rest(idle).splitlines(True)) == topic.lines(1)
    for at in range(BLOCK, len(whole), 9 * BLOCK):
        same_or_stale(topic, busy, whole, at)


def half_read_job(topic: Topic) -> Story:
    group = MOUNT / ".groups" / topic.home.name
    group.mkdir()
    topic.path = group / topic.home.name / topic.name
    (topic.home / ".blob/0").write_text("first\nsecond")
    file = topic.open()
    got = os.read(file, BLOCK)
    (topic.home / ".ctl").write_text("delete-before 0:1\n")
    (topic.home / ".blob/0").write_text("third")
    yield
    os.lseek(file, -7, os.SEEK_CUR)
    assert os.read(file, 3) == got[-7:-4], "the second line is lost"
    yield
    assert os.read(file, BLOCK) == got[-4:]
    assert b"third" in os.read(file, BLOCK)


Cast = list[tuple[Callable[[Topic], Story], str]]
ON_EACH_MOUNT: Cast = [
    (stated_sizes_are_readable, ".all .json/all .all@-10"),
    (slow_reader, ".all .json/all@-1h .follow/all@start"),
    (end_was_only_sought, ".all .json/all .all@-10 .all@end .all@-1h"),
    (read_backwards, ".all .json/all"),
    (seeks_in_a_grown_file, ".all"),
]
CASTS: dict[str, Cast] = {
    "removal": ON_EACH_MOUNT,
    "restart": [*ON_EACH_MOUNT, (large_record_is_finished, ".all .follow/all"), (compacted_meanwhile, ".all"),
                (last_records_stay_the_same, ".all@-10"), (removal_overtakes_the_open, ".all@-50000"),
                (more_sizes_than_are_remembered, ".all"), (half_read_job, "next take claim")],
}
RESTARTS: dict[str, list[list[str]]] = {"removal": [], "restart": [["KILL", "USR2"], ["KILL"]]}


def advance(title: str, topic: Topic, story: Story) -> bool:
    """False: the story has ended."""
    signal.alarm(20 * PATIENCE)
    try:
        next(story)
    except StopIteration:
        print("pass", title, flush=True)
    except (AssertionError, OSError, KeyboardInterrupt) as error:
        print("fail", f"{title}: line {traceback.extract_tb(error.__traceback__)[1].lineno}: {error!r}", flush=True)
    else:
        return True
    finally:
        signal.alarm(0)
    for file in topic.files:
        os.close(file)
    return False


def main() -> None:
    random.seed(os.environ["TEST_SEED"])
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    running = []
    for mount, (story, names) in itertools.product(map(Path, sys.argv[2:]), CASTS[MODE]):
        for name in names.split():
            topic = Topic(mount, name)
            running.append((f"{MODE}, {mount.name}/{name}: {story.__name__.replace('_', ' ')}", topic, story(topic)))
    rounds: list[list[str]] = [*RESTARTS[MODE], [], [], []]
    for restarts in rounds:
        running = [each for each in running if advance(*each)]
        for order in restarts:
            print(order, flush=True)
            sys.stdin.readline()
    assert not running


main()
