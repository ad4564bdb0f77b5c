#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writers that act on fstat(2), or truncate after the open. Usage: writer_stat.py CASE NEW_TOPIC"""

import os
import pathlib
import struct
import subprocess
import sys
import typing

VIEWS = {"0": b"%s\n", ".kv/0": b"k\t%s\n", ".json/0": b'{"payload":"%s"}\n', ".parsed/0": b'{"payload":"%s"}\n',
         ".decoded/0": b'{"payload":"%s"}\n', ".bin/0": struct.pack(">I", 4) + b"%s", ".buffered/0": b"%s\n"}


def records() -> int:
    return len((topic / "0").read_bytes().splitlines())


def other() -> None:
    file = os.open(topic / "0", os.O_WRONLY | os.O_APPEND)  # open() would ask for the size.
    os.write(file, b"tick\n")
    os.close(file)


def refused(call: typing.Callable[..., object], *arguments: object) -> None:
    try:
        call(*arguments)
    except PermissionError:
        return
    sys.exit(f"{call.__name__}{arguments} has succeeded")


def told_sizes() -> None:
    for name, form in VIEWS.items():
        before = records()
        files = [os.open(topic / name, os.O_WRONLY | os.O_CREAT) for _ in range(2)]
        for value in b"tick", b"tock":  # The first equals the record that lies there.
            other()
            sizes = [os.fstat(file).st_size for file in files]
            other()
            for file, size in zip(files, sizes):
                size += os.pwrite(file, form % value, size)
                assert os.pwrite(file, form % value, size) == len(form % value)
        for file in files:
            os.close(file)
        assert records() == before + 12, name


def many_sizes() -> None:
    file = os.open(topic / "0", os.O_WRONLY)
    sizes = []
    for _ in range(30):
        other()
        sizes.append(os.fstat(file).st_size)
    for size in sizes:
        assert os.pwrite(file, b"tick\n", size) == 5
    assert records() == 60


def other_positions() -> None:
    other()
    file = os.open(topic / "0", os.O_WRONLY)
    other()
    other()
    size = os.fstat(file).st_size
    other()
    for position in 0, 10:
        assert os.pwrite(file, b"tick\n", position) == 5
        refused(os.pwrite, file, b"tock\n", position)
    assert records() == 4
    assert os.pwrite(file, b"head\n", size) + os.pwrite(file, b"body\n", size + 5) == 10
    refused(os.pwrite, file, b"HEAD\n", size)


def restart() -> None:
    file = os.open(topic / "0", os.O_WRONLY)
    other()
    size = os.fstat(file).st_size
    other()
    print("told", flush=True)
    sys.stdin.readline()
    assert os.pwrite(file, b"tick\n", size) == 5 and records() == 3


def block_sizes() -> None:
    for name in *VIEWS, ".all", ".json/all", ".buffered/all", "../.tx":
        for _ in range(3):  # The kernel keeps the attributes of a look-up for a clock tick.
            with open(topic / name, "ab") as file:
                assert os.fstat(file.fileno()).st_blksize == 4096, name
    with open(topic / "0", "ab") as log:
        program = "import os; print(os.fstat(1).st_blksize, os.fstat(os.open('0', os.O_RDONLY)).st_blksize)"
        subprocess.run([sys.executable, "-c", program], stdout=log, cwd=topic, check=True)
    assert (topic / "0").read_text() == f"4096 {1 << 20}\n"


def saved(path: pathlib.Path, text: bytes) -> int:
    file = os.open(path, os.O_WRONLY | os.O_CREAT)
    os.ftruncate(file, 0)
    assert os.write(file, text) == len(text)
    return file


def truncation() -> None:
    for end, name in enumerate(name for name in VIEWS if "buffered" not in name):
        file = saved(topic / f"{name}@{2 * end}", VIEWS[name] % b"tick")
        refused(os.ftruncate, file, 0)
        os.pwrite(file, VIEWS[name] % b"tock", os.fstat(file).st_size)
        os.close(file)
    try:
        saved(topic / "0@1", b"lost\n")
        sys.exit("a truncation has lifted the condition")
    except FileExistsError:
        pass
    before = records()
    file = saved(topic.parent / ".tx", b'{"topic":"%s","payload":"tick"}\n' % topic.name.encode())
    refused(os.ftruncate, file, 0)
    os.write(file, b"commit\n")
    assert records() == before + 1
    group = topic.parent / ".groups" / topic.name
    (group / topic.name).mkdir(parents=True)
    with open(group / topic.name / "claim", "rb", buffering=0) as claim:
        os.close(saved(group / topic.name / "ack", claim.readline()))
    assert (group / topic.name / "0").read_text() == "1\n"
    (topic / "1").touch()
    refused(os.ftruncate, saved(topic / "1", b"unended"), 0)


topic = pathlib.Path(sys.argv[2])
topic.mkdir()
if not (topic / ".decoded").is_dir():  # topicfs mount has no registry here.
    del VIEWS[".decoded/0"]
globals()[sys.argv[1]]()
