# SPDX-License-Identifier: Apache-2.0
"""What can happen to a file. failing_disk.c makes the calls fail."""
import collections
import errno
import fnmatch
import os
import random
import re
import shutil
import stat
import tempfile
from pathlib import Path

from .batches import split
from .nodes import TEST_DIR, Node, copy_tree

OF_BYTES = ("missing", "empty", "cut", "zeroed", "flipped", "flipped-id", "older")
# A batch's checksum leaves out these fields. Each has the position of its lowest byte here.
FIELDS = {"flipped-offset": 7, "flipped-length": 11, "flipped-epoch": 15}
OF_SEGMENTS = ("cut-between", *FIELDS)
CALLS = ("read", "write", "sync")
# Linux's block layer gives the first row (blk_errors in block/blk-core.c), and filesystems add the second.
ERRNOS = ("EIO", "ENODATA", "ENOSPC", "ETIMEDOUT", "ENOLINK", "EREMOTEIO", "EBADE", "EILSEQ", "ENODEV", "EOPNOTSUPP", "EINVAL", "ENOMEM",
          "EROFS", "EDQUOT", "EUCLEAN", "EBADMSG", "ESTALE")
SECTOR_BYTES = 512
OTHER_USER = 61002
OLDER_DIRECTORY = 1  # The step of the image from which an older directory comes.
# Second faults. Those of the list are faults of `topicfs.segments`, and those of the node remove these files.
OF_LIST = {"no-list": "missing", "torn-list": "cut", "older-list": "older"}
OF_DATA = {"no-era": ("*-delete",), "no-checkpoints": ("*-delete", "*-checkpoint")}
OTHER_NODE = "other-node"


def nature_of(fault: str) -> str:
    return "bytes" if fault in OF_BYTES + OF_SEGMENTS else fault.partition("-")[0]


def passes(fault: str) -> bool:
    """Whether the fault ends in the middle of a trial. No node can repair it while it lasts."""
    return nature_of(fault) in (*CALLS, "forbidden")


def flipped(content: bytes, at: int, bit: int) -> bytes:
    return content[:at] + bytes([content[at] ^ 1 << bit]) + content[at + 1:]


def spoiled(content: bytes, fault: str, olders: list[Path], draw: random.Random) -> bytes:
    """Gives the same content if this file cannot have the fault."""
    if fault == "older":
        return next((old for old in (file.read_bytes() for file in olders if file.exists()) if old != content), content)
    if fault == "empty" or not content:
        return b""
    used = len(content.rstrip(b"\0")) or len(content)  # Some files have room reserved at their end.
    at = draw.randrange(used)
    if fault == "cut":
        return content[:max(at, 1)]
    if fault == "zeroed":
        at = used - len(content[at:used].lstrip(b"\0"))
        begin = at - at % SECTOR_BYTES
        return (content[:begin] + bytes(SECTOR_BYTES) + content[begin + SECTOR_BYTES:])[:len(content)]
    if fault == "flipped":
        # In a text, a changed digit is the worst: the file still parses.
        digits = [found.start() for found in re.finditer(rb"\d$", content, re.M)] if b"\0" not in content else []
        return flipped(content, draw.choice(digits), 0) if digits else flipped(content, at, draw.randrange(8))
    if fault == "flipped-id":
        # The id stays well-formed.
        letters = [found.end() - 1 for found in re.finditer(rb"^[a-z._]*id(=|: )(?=\S{22}$)\S*?[b-yB-Y]", content[:SECTOR_BYTES], re.M)]
        return flipped(content, draw.choice(letters), 0) if letters else content
    starts = [start for start, _ in split(content)]
    if fault == "cut-between":
        return content[:draw.choice(starts[1:])] if starts[1:] else content
    return flipped(content, draw.choice(starts) + FIELDS[fault], draw.randrange(3))


def is_possible(file: Path, fault: str, olders: list[Path]) -> bool:
    if file.is_dir():
        return fault in ("missing", "empty", "older", "forbidden") or nature_of(fault) in CALLS
    if fault in OF_SEGMENTS and file.suffix != ".log":
        return False
    if fault in ("older", "zeroed", "flipped-id", "cut-between"):
        content = file.read_bytes()
        return spoiled(content, fault, olders, random.Random(0)) != content
    return file.stat().st_size > 0 or fault == "missing" or nature_of(fault) in ("forbidden", "write", "sync")


def change_on_disk(file: Path, content: bytes, new: bytes) -> None:
    """As with a real disk, the file keeps its inode and time, and the change shows once its pages have left the cache."""
    before = file.stat()
    with file.open("r+b", buffering=0) as opened:
        for at in range(0, len(new), 4096):
            if new[at:at + 4096] != content[at:at + 4096]:
                os.pwrite(opened.fileno(), new[at:at + 4096], at)
        if len(new) < len(content):
            opened.truncate(len(new))
        os.utime(opened.fileno(), ns=(before.st_atime_ns, before.st_mtime_ns))
        os.fdatasync(opened.fileno())
        os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Disk:
    """The sick node's disk."""

    def __init__(self, node: Node, home: Path) -> None:
        self.node, self.data, self.rules, self.trace = node, node.data, home / "rules", home / "trace"
        self.patterns: dict[Path, str] = {}
        self.forbidden: list[tuple[int, int]] = []
        self.trace.touch()

    def intercept_calls(self) -> None:
        self.node.environment = {"LD_PRELOAD": str(TEST_DIR / "failing_disk.so"), "SICK_DATA": str(self.data),
                                 "SICK_RULES": str(self.rules), "SICK_TRACE": str(self.trace)}

    def spoil(self, file: Path, fault: str, olders: list[Path], draw: random.Random) -> bool:
        """False: nothing has changed."""
        if nature_of(fault) in CALLS:
            self.add_rule(file, *fault.split("-"))
        elif fault == "forbidden":
            self.forbidden.append((os.open(file, os.O_RDONLY), file.stat().st_mode))
            os.chown(file, OTHER_USER, OTHER_USER)
            file.chmod(0o700)
        elif fault == "unreadable":
            self.patterns[file] = str(file.relative_to(self.data))
            change_on_disk(file, b"", b"")
            file.chmod(file.stat().st_mode | stat.S_ISVTX)
        elif file.is_dir():
            self.spoil_directory(file, fault, olders)
        elif fault == "missing":
            file.unlink()
        else:
            content = file.read_bytes()
            new = spoiled(content, fault, olders, draw)
            change_on_disk(file, content, new)
            return new != content
        return True

    def spoil_directory(self, directory: Path, fault: str, olders: list[Path]) -> None:
        """A running node may add and remove files meanwhile."""
        for entry in list(directory.iterdir()) if fault == "empty" else [directory]:
            while entry.is_dir():
                shutil.rmtree(entry, ignore_errors=True)
            entry.unlink(missing_ok=True)
        if fault == "older":
            self.put_back(olders[OLDER_DIRECTORY], directory)

    def put_back(self, older: Path, directory: Path) -> None:
        """The node may be making the same files anew. A rename replaces them, where cp would fail."""
        with tempfile.TemporaryDirectory(dir=self.data.parent) as scratch:
            copy = Path(scratch, "copy")
            copy_tree(older, copy)
            while copy.exists():
                shutil.rmtree(directory, ignore_errors=True)
                try:
                    copy.rename(directory)
                except OSError as error:
                    if error.errno != errno.ENOTEMPTY:
                        raise

    def add_rule(self, file: Path, call: str, name: str) -> None:
        """A rule for writes also covers the next files of that kind, and their temporary names."""
        path = "" if file == self.data else str(file.relative_to(self.data))
        self.patterns[file] = (path if call == "read" else re.sub(r"\d{20}|(?<=[./])\d+$", "*", path)) + "*"
        with self.rules.open("a") as rules:
            rules.write(f"{call} {getattr(errno, name)} {self.patterns[file]}\n")
        for one in ([*file.rglob("*.log")] if file.is_dir() else [file]) if call == "read" else []:
            change_on_disk(one, b"", b"")

    def heal(self) -> None:
        self.rules.unlink(missing_ok=True)
        while self.forbidden:
            descriptor, mode = self.forbidden.pop()
            os.fchown(descriptor, 0, 0)
            os.fchmod(descriptor, mode)
            os.close(descriptor)

    def events(self) -> list[list[str]]:
        return [line.split(" ", 4) for line in self.trace.read_text().splitlines()]

    def unmet(self) -> list[Path]:
        """The files that should make a call fail, and on which the node has made no such call."""
        failed = {path for event, *_, path in self.events() if event.startswith("failed")}
        return [file for file, pattern in self.patterns.items() if not fnmatch.filter(failed, pattern)]

    def lose_unsynced_bytes(self) -> None:
        """After a failed sync Linux keeps the pages as clean ones. They last until a reboot, unless they are written again."""
        dirty: dict[tuple[int, str], set[int]] = collections.defaultdict(set)
        lost: dict[tuple[int, str], set[int]] = collections.defaultdict(set)
        for event, inode, at, size, path in self.events():
            key, positions = (int(inode), path), range(int(at), int(at) + int(size))
            if event == "written":
                dirty[key].update(positions)
                lost[key].difference_update(positions)
            elif event == "failed_sync":
                lost[key] |= dirty.pop(key, set())
            elif event == "synced":
                dirty.pop(key, None)
            elif event == "synced_all":
                dirty.clear()
        for (number, path), gone in lost.items():
            file = self.data / path
            if gone and file.exists() and file.stat().st_ino == number:
                content = file.read_bytes()
                change_on_disk(file, content, bytes(0 if at in gone else byte for at, byte in enumerate(content)))
