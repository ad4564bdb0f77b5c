# SPDX-License-Identifier: Apache-2.0
"""What happens to logs between their writing and their reading. Each function gets its rows, and returns their logs."""
import inspect
import itertools
import os
import shlex
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from written import Log, Site, wait_until

Shape = Callable[[Log], Any]
Rows = dict[str, Shape]  # By the name of the topic.
TEST_DIR = Path(os.environ["TEST_DIR"])


def shell(*words: str) -> str:
    """Has table.bash run a command, because its functions own the nodes. Returns the command's $answer."""
    (TEST_DIR / "asks").write_text(shlex.join(words) + "\n")
    status, _, answer = (TEST_DIR / "answers").read_text().strip().partition(" ")
    assert status == "0", f"{words} fails"
    return answer


def start(name: str, *settings: str, program: str = "today") -> Site:
    command = ["start_site", program, name, *settings]
    return Site(name, shell(*command), TEST_DIR / name / "data", ["site_stop", name], command)


def restart(logs: list[Log], *settings: str, meanwhile: Callable[[Log], object] = lambda log: None) -> None:
    shell(*logs[0].site.stop)
    for log in logs:
        meanwhile(log)
    move(logs, start(logs[0].site.name, *settings))


def move(logs: list[Log], site: Site) -> None:
    for log in logs:
        log.move(site)
        log.await_ends()


def write(site: Site, rows: Rows) -> list[Log]:
    """The shapes that need restarts come first, because they make the node compact all its logs again."""
    logs = [Log(topic, site) for topic in rows]
    early = [log for log in logs if inspect.isgeneratorfunction(rows[log.topic])]
    for changes in itertools.zip_longest(*(rows[log.topic](log) for log in early), fillvalue=lambda: None):
        shell(*site.stop)
        for change in changes:
            change()
        shell(*site.start)
        for log in logs:
            log.move(site)
    with ThreadPoolExecutor(len(rows)) as pool:
        list(pool.map(lambda log: rows[log.topic](log), [log for log in logs if log not in early]))
    for log in logs:
        log.epoch = log.ask("metadata", 9, Topics=[{"Name": log.topic}])["Topics"][0]["Partitions"][0]["LeaderEpoch"]
    return logs


def stop_compaction(logs: list[Log]) -> None:
    for log in logs:
        log.configure({"min.compaction.lag.ms": 1 << 40, "max.compaction.lag.ms": 1 << 40})


def backup_settings(name: str) -> list[str]:
    (TEST_DIR / f"{name}-bucket").mkdir(exist_ok=True)
    return [f"topicfs.backup.url={TEST_DIR}/{name}-bucket", "topicfs.backup.interval.ms=200", "topicfs.backup.piece.bytes=5000",
            "topicfs.backup.piece.ms=1000"]


def remove_segments(log: Log, which: slice) -> tuple[int, int]:
    """Returns the offsets at which the hole begins and ends."""
    segments = log.segments()
    offsets = [*(int(segment.stem) for segment in segments), log.end]
    first, end, _ = which.indices(len(segments))
    assert first < end
    for segment in segments[which]:
        for file in segment.parent.glob(f"{segment.stem}.*"):
            file.unlink()
    return offsets[first], offsets[end]


def written(rows: Rows) -> list[Log]:
    return write(start("written"), rows)


def on_apache_kafka(rows: Rows) -> list[Log]:
    return write(Site("apache-kafka", shell("start_peer"), TEST_DIR / "apache-kafka" / "data", ["stop_peer"], ["run_apache_kafka"]), rows)


def upgraded(rows: Rows) -> list[Log]:
    """The older release writes and compacts them, and today's program compacts nothing."""
    logs = write(start("upgraded", program="older"), rows)
    stop_compaction(logs)
    restart(logs)
    return logs


def taken_over(rows: Rows) -> list[Log]:
    logs = on_apache_kafka(rows)
    stop_compaction(logs)
    shell(*logs[0].site.stop)
    (TEST_DIR / "taken").mkdir()
    logs[0].site.data.rename(TEST_DIR / "taken" / "data")
    move(logs, start("taken", "node.id=1"))
    return logs


def mirror(logs: list[Log]) -> list[Log]:
    source = logs[0].site.name
    stop_compaction(logs)
    copy = start(f"{source}-copy")
    shell("at", copy.name, "mirror", "start", source)
    move(logs, copy)
    shell("at", copy.name, "mirror", "switch", source)
    return logs


def mirrored(rows: Rows) -> list[Log]:
    return mirror(write(start("source"), rows))


def tiered(rows: Rows) -> list[Log]:
    """A compacted topic cannot be tiered, so its policy changes first."""
    logs = write(start("tiered", *backup_settings("tiered")), rows)
    for log in logs:
        log.configure({"cleanup.policy": "delete"})
        log.configure({"remote.storage.enable": "true", "local.retention.bytes": 1})
    for log in logs:
        wait_until(f"{log.topic} leaves the disk", lambda: int(log.segments()[0].stem) > log.hard_offset())
    return logs


def restored(rows: Rows) -> list[Log]:
    """The backup begins after the compaction, so it has the same gaps."""
    logs = write(start("saved"), rows)
    stop_compaction(logs)
    restart(logs, *backup_settings("saved"))
    shell("at", "saved", "backup", "now")
    shell("site_stop", "saved")
    site = start("restored", *backup_settings("saved"))
    shell("at", "restored", "backup", "restore")
    for log in logs:  # A restore aborts the open transactions.
        for producer in log.producers:
            if producer.open_at is not None:
                log.note_marker(producer, commits=False)
    move(logs, site)
    return logs


def repaired(rows: Rows) -> list[Log]:
    """The backup fills the hole that lost segments have left."""
    logs = write(start("repaired"), rows)
    stop_compaction(logs)
    restart(logs, *backup_settings("repaired"))
    shell("at", "repaired", "backup", "now")
    restart(logs, *backup_settings("repaired"), meanwhile=lambda log: remove_segments(log, slice(1, -1)))
    for log in logs:
        wait_until(f"{log.topic} is repaired", log.stores_what_is_left)
    shell("at", "repaired", "wait_for", "60", "health_lacks", "^damaged")
    return logs


def lose(name: str, rows: Rows, which: slice) -> list[Log]:
    """The operator accepts the loss of some segments."""
    logs = write(start(name), rows)
    restart(logs, meanwhile=lambda log: log.lose(*remove_segments(log, which)))
    for log in logs:
        shell("at", name, "accept_as_told", log.topic)
    return logs


def lost_start(rows: Rows) -> list[Log]:
    return lose("lost_start", rows, slice(12))


def lost_middle(rows: Rows) -> list[Log]:
    return lose("lost_middle", rows, slice(2, 14))


def lost_end(rows: Rows) -> list[Log]:
    return lose("lost_end", rows, slice(-12, None))


def lost_and_mirrored(rows: Rows) -> list[Log]:
    return mirror(lose("lost_source", rows, slice(-12, None)))
