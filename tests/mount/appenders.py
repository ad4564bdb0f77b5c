# SPDX-License-Identifier: Apache-2.0
"""Writers of every kind of record file, for tests that restart the node under them.

appenders.py write MOUNT DIRECTORY   writes until DIRECTORY/stop exists; one topic for each writer
appenders.py check MOUNT DIRECTORY   prints the writers whose records are not there exactly once
"""
import json
import os
import sys
import threading
from collections import Counter
from pathlib import Path
from typing import Callable, NamedTuple

PARTITIONS = 3


def line(number: int) -> bytes:
    return b"%d\n" % number


def keyed(number: int) -> bytes:
    return b"%s\t%d\n" % (b"k%d" % number if number % 3 else b"\\N", number)


def document(number: int) -> bytes:
    return json.dumps({"key": f"k{number}", "payload": str(number)}).encode() + b"\n"


def measured(number: int) -> bytes:
    return len(str(number)).to_bytes(4, "big") + b"%d" % number


class Writer(NamedTuple):
    name: str
    encode: Callable[[int], bytes]
    records: int = 1  # In one write.
    end: str = "newline"  # Or "fsync" or "close", which end a record that has no newline.


WRITERS = {
    "many": Writer("1", line, 200),
    "many-all": Writer(".all", line, 200),
    "many-kv": Writer(".kv/all", keyed, 200),
    "many-json": Writer(".json/all", document, 200),
    "many-bin": Writer(".bin/2", measured, 200),
    "close": Writer("0", line, end="close"),
    "close-all": Writer(".all", line, end="close"),
    "close-kv": Writer(".kv/all", keyed, end="close"),
    "fsync-all": Writer(".all", line, end="fsync"),
    "buffered": Writer(".buffered/1", line, 200),
    "buffered-kv": Writer(".buffered/.kv/all", keyed, 200),
    "buffered-close": Writer(".buffered/0", line, 3, end="close"),
    "blob": Writer(".blob/1", line, end="close"),
    "blob-all": Writer(".blob/all", line, end="close"),
}


def write(topic: Path, writer: Writer, directory: Path) -> None:
    count = 0
    file = -1
    while not (directory / "stop").exists():
        if file < 0:
            file = os.open(topic / writer.name, os.O_WRONLY | os.O_APPEND)
        data = b"".join(writer.encode(count + i) for i in range(writer.records))
        data = data if writer.end == "newline" else data[:-1]
        assert os.write(file, data) == len(data)
        if writer.end == "fsync":
            os.fsync(file)
        if writer.end == "close":
            os.close(file)
            file = -1
        count += writer.records
        with open(directory / "progress", "a") as progress:
            progress.write(topic.name + "\n")
        if writer.end == "close":  # Nothing else holds this writer back.
            threading.Event().wait(0.002)
        elif writer.name.startswith(".buffered") and count % 2000 == 0:
            os.fsync(file)
    if file >= 0:
        os.close(file)
    (directory / topic.name).write_text(str(count))


def write_all(mount: Path, directory: Path) -> None:
    for name in WRITERS:
        (mount / name).mkdir()
        (mount / name / ".config/partitions").write_text(f"{PARTITIONS}\n")
        # One write then has more batches than a leader remembers.
        (mount / name / ".config/max.message.bytes").write_text("150\n")

    def give_up(failure: threading.ExceptHookArgs) -> None:
        print(f"{failure.exc_value!r}\n{(mount / '.errors').read_text()[-1000:]}", file=sys.stderr)
        (directory / "stop").touch()

    threading.excepthook = give_up
    threads = [threading.Thread(target=write, args=(mount / name, writer, directory)) for name, writer in WRITERS.items()]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def check(mount: Path, directory: Path) -> None:
    for name in WRITERS:
        if not (directory / name).exists():
            print(f"{name}: a call failed")
            continue
        wanted = Counter(range(int((directory / name).read_text())))
        found = Counter(int(text) for index in range(PARTITIONS) for text in (mount / name / str(index)).read_text().split())
        if found != wanted:
            print(f"{name}: {(wanted - found).total()} lost, {(found - wanted).total()} doubled")


if __name__ == "__main__":
    {"write": write_all, "check": check}[sys.argv[1]](Path(sys.argv[2]), Path(sys.argv[3]))
