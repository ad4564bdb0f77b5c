# SPDX-License-Identifier: Apache-2.0
"""What a look at files tells: their inode numbers, and nothing to a user without the right."""

import errno
import os
import pathlib
import stat
from collections import defaultdict
from collections.abc import Callable, Iterator
from multiprocessing.connection import Connection

from .callers import Caller, Script
from .node import NEAR, ONLOOKER, STRANGER, Node
from .recipes import GROUP, every_sample
from .results import check, require
from .samples import Sample, expand

UNLISTED = [".acls", ".all", ".bin", ".blob", ".compatibility", ".ctl", ".decoded", ".follow", ".info", ".json", ".kv",
            ".list", ".metrics", ".mode",
            ".contracts", ".parsed", ".raw", ".schemas", ".trash", ".tx", ".users", ".versions", "all", "new",
            "next", "next.json", "take", "take.json", "0", "0@start", "0@0:1", "all@start"]
SECRET = "<4711>"


def fill(node: Node, place: str) -> None:
    """Gives the place a topic, a group, a subject and a deleted topic."""
    node.create_topics([place, f"{place}-old"], NEAR)
    Script(node, Sample("", ()), place).run((
        f"put $P/0 {SECRET}\n", *GROUP, "create $P/1", f"put $P-old/0 {SECRET}\n", "rmdir $P-old",
        f'put .schemas/$P/new {{"type":"fixed","name":"n","size":1,"doc":"{SECRET}"}}\n',
        *(("put .users/$P/password secret\n", "put .acls TOPIC LITERAL $P ALLOW READ * User:$P\n") * node.has_rules)))


def walk(directory: str, depth: int = 0) -> Iterator[tuple[str, os.stat_result]]:
    for name in sorted({*os.listdir(directory), *UNLISTED}):
        path = f"{directory}/{name}"
        try:
            status = os.stat(path)
        except OSError as error:
            is_excepted = error.errno == errno.ESTALE and "/.trash/" in path and "all" in name  # See DELETED_ALL.
            if error.errno == errno.ENOENT or is_excepted:
                continue
            raise
        yield path, status
        if stat.S_ISDIR(status.st_mode) and depth < 5:
            yield from walk(path, depth + 1)


def test_inode_numbers(node: Node) -> None:
    """After `fill` of the places one and two."""
    for group, topic in ("one", "two"), ("two", "one"):
        pathlib.Path(f"{node.mount}/.groups/{group}/{topic}/0").write_text("1\n")
    numbers = {path: status.st_ino for path, status in walk(node.mount)}
    numbers[node.mount] = os.stat(node.mount).st_ino
    for path in (f"{node.mount}/{expand(sample.path, 'one')}" for _, sample in every_sample() if sample.path):
        if os.path.exists(path):
            numbers[path] = os.stat(path).st_ino
    paths = defaultdict(list)
    for path, number in numbers.items():
        paths[number].append(path.removeprefix(node.mount))
    shared = [" ".join(same) for same in paths.values() if len(same) > 1]
    check(f"different files have different inode numbers ({len(numbers)} files)", shared[:10])


def read_some(path: str) -> bytes:
    file = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
    try:
        return os.read(file, 1 << 20)
    finally:
        os.close(file)


def attributes(path: str) -> object:
    status = os.stat(path)
    return status.st_mode, status.st_size, status.st_blocks, status.st_nlink


PROBES: dict[str, Callable[[str], object]] = {
    "stat": attributes,
    "access": lambda path: [os.access(path, mode) for mode in (os.F_OK, os.R_OK, os.W_OK)],
    "listdir": lambda path: sorted(os.listdir(path)),
    "read": read_some,
    "xattrs": lambda path: {name: os.getxattr(path, name) for name in os.listxattr(path)},
    "append": lambda path: os.close(os.open(path, os.O_WRONLY | os.O_APPEND)),
    "create": lambda path: os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL)),
    "truncate": lambda path: os.truncate(path, 0),
    "set_key": lambda path: os.setxattr(path, "user.kafka.key", b"key"),
    "mkdir": os.mkdir,
    "rename": lambda path: os.rename(path, path + "-moved"),
    "unlink": os.unlink,
    "rmdir": os.rmdir,
}


def view(node: Node, uid: int, paths: list[str]) -> dict[str, str]:
    """The result of each probe of each path, for that user."""
    def probe_all(link: Connection) -> None:
        seen = {}
        for path in paths:
            for name, probe in PROBES.items():
                try:
                    seen[f"{name} {path}"] = repr(probe(f"{node.mount}/{path}"))
                except OSError as error:
                    seen[f"{name} {path}"] = errno.errorcode[error.errno or errno.EIO]
        link.send(seen)

    caller = Caller(uid, probe_all)
    require("a user probes the files", lambda: [] if caller.link.poll() else ["no result"])
    seen: dict[str, str] = caller.link.recv()
    require("that user ends", lambda: [] if caller.reap() else ["it runs"])
    return seen


def test_secrecy(node: Node) -> None:
    samples = [sample for _, sample in every_sample() if sample.path]
    files = {pathlib.PurePath(expand(sample.path, "hidden")) for sample in samples}
    files |= {pathlib.PurePath(".trash/.list"), pathlib.PurePath(".health")}
    # .errors grows with the user's own probes.
    paths = sorted({str(path) for file in files for path in (file, *file.parents)} - {".errors"})
    before = view(node, STRANGER, paths)
    fill(node, "hidden")
    for step in {step for sample in samples for step in sample.prepare if step.startswith("mkdir .groups/$P-")}:
        Script(node, samples[0], "hidden").run((step,))
    Script(node, samples[0], "hidden").run((f"fail {SECRET}",))
    after = view(node, STRANGER, paths)
    check(f"a user without rules sees no change when a topic, group, subject and user appear ({len(after)} probes)",
          [f"{probe}: {before[probe]}, then {after[probe]}" for probe in after if before[probe] != after[probe]])

    pathlib.Path(node.mount, ".acls").write_text(
        "".join(f"{resource} PREFIXED hidden ALLOW DESCRIBE * User:otto\n" for resource in ("TOPIC", "GROUP")))
    described = view(node, ONLOOKER, [*paths, ".errors"])
    check("a user who may only describe sees the topic", [] if "hidden" in described["listdir ."] else ["it is hidden"])
    check("and no contents, there or in .errors",
          [probe for probe, result in (described | view(node, STRANGER, [".errors"])).items() if SECRET in result])
