# SPDX-License-Identifier: Apache-2.0
"""usage: own_closes.py CASE MOUNT OTHER_MOUNT TOPIC. The cases of own_closes.sh."""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Barrier

case, mount, other, name = sys.argv[1:]
topic, seen = Path(mount, name), Path(other, name)
# The last bytes of each are refused only by a close: a full buffer is not judged at its write.
WRONG = {".config/retention.ms": b"soon".ljust(1024), ".kv/all": b"no tab"}


def begin(path: str, text: bytes) -> int:
    file = os.open(topic / path, os.O_WRONLY | os.O_CREAT | (os.O_TRUNC if path.startswith(".keys") else 0))
    os.write(file, text)
    return file


def fails(file: int) -> bool:
    try:
        os.close(file)
    except OSError:
        return True
    return False


def records() -> list[bytes]:
    return (seen / "0").read_bytes().split()


def overlapping() -> None:
    for path, text in WRONG.items():
        assert all([fails(file) for file in [begin(path, text) for _ in range(4)]]), path
    for path in ".blob/0", ".keys/k":
        for number, file in enumerate([begin(path, b"%d" % number) for number in range(8)]):
            os.close(os.dup(file))
            assert b"%d" % number not in records()[-1:], "the close of a copy has stored"
            os.close(file)
            assert records()[-1] == b"%d" % number, path
    files = [begin(path, b"late") for path in (".blob/0", ".keys/k") for _ in range(4)]
    Path(other if name.startswith("remote") else mount, name).rmdir()
    assert all([fails(file) for file in files]), "a close has hidden that the topic is gone"


def threads() -> None:
    together = Barrier(8, timeout=60)

    def save(number: int) -> None:
        file = begin(".config/retention.ms", WRONG[".config/retention.ms"])
        together.wait()
        assert fails(file)
        file = begin(".blob/0", b"%d" % number)
        together.wait()
        with ThreadPoolExecutor(1) as closer:
            closer.submit(os.close, file).result()
        assert b"%d" % number in records()

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(save, range(32)))
    assert len(records()) == 32


def children() -> None:
    """A child that is being started has a copy, and closes it while its parent's close is under way."""
    for _ in range(10):
        for path, text in WRONG.items():
            file = begin(path, text)
            parents = f"/proc/{os.getpid()}/fd/{file}"
            if (child := os.fork()) == 0:
                while os.path.lexists(parents):
                    os.sched_yield()
                os.execvp("true", ["true"])
            assert fails(file), path
            os.waitpid(child, 0)


def many_closes_and_a_child() -> None:
    """More closes wait for the child than the mount has threads, and the child's closes need one."""
    files = [begin(".config/retention.ms", WRONG[".config/retention.ms"]) for _ in range(64)]
    parents = [f"/proc/{os.getpid()}/fd/{file}" for file in files]
    if (child := os.fork()) == 0:
        while any(os.path.lexists(path) for path in parents):
            os.sched_yield()
        os.execvp("true", ["true"])
    with ThreadPoolExecutor(len(files)) as pool:
        assert all(list(pool.map(fails, files)))
    os.waitpid(child, 0)


def handed_on() -> None:
    """One thread gives the file to a child, and another closes it."""
    file = begin(".blob/0", b"begun,")
    with ThreadPoolExecutor(1) as starter:
        child = starter.submit(lambda: subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=file)).result()
        os.close(file)
        child.communicate(b"ended")
    assert records() == [b"begun,ended"]


def same_inode() -> None:
    """Opens that overlap for long may get one inode, as those through /proc do."""
    first = begin(".blob/0", b"first")
    with ThreadPoolExecutor(1) as opener:
        second = opener.submit(begin, f"/proc/self/fd/{first}", b"second").result()
        os.close(os.dup(first))
        assert records() == []
        os.close(first)
        assert records() == [b"first"]
        opener.submit(os.close, second).result()
    assert records() == [b"first", b"second"]


topic.mkdir()
globals()[case]()
