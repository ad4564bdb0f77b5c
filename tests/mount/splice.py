# SPDX-License-Identifier: Apache-2.0
"""The calls of splice.sh: splice.py mounts MOUNT... | splice.py inherited NEXT_RECORD DESCRIPTOR..."""
import concurrent.futures
import errno
import json
import os
import pathlib
import subprocess
import sys
from collections.abc import Callable

Call = Callable[[int, int, int], int]
SPLICE = getattr(os, "splice")  # The mypy of Debian 12 does not know it.
CALLS: list[Call] = [SPLICE, lambda file, to, size: os.sendfile(to, file, None, size), os.copy_file_range]
RECORDS = b"".join(b"%d\n" % number for number in range(1, 101))


def copy(call: Call, file: int, size: int) -> bytes:
    """One call, and read(2) if that is refused, as programs do it. Linux before 6.5 serves the calls from a stream."""
    if call is os.copy_file_range:
        reader = os.memfd_create("copy")
        writer = os.open(f"/proc/self/fd/{reader}", os.O_WRONLY)
    else:
        reader, writer = os.pipe()
    try:
        return os.read(reader, call(file, writer, size))
    except OSError as error:
        if error.errno not in (errno.EINVAL, errno.EXDEV):
            raise
        return os.read(file, size)
    finally:
        os.close(reader)
        os.close(writer)


def same(words: str, expected: object, got: object) -> None:
    assert got == expected, f"{words}: expected {expected!r:.200}, got {got!r:.200}"


def stream(path: pathlib.Path, text: bytes, first_line: bytes = b"") -> None:
    """Before the calls, this program or another does each thing that tells the kernel a size."""
    file = os.open(path, os.O_RDWR if first_line else os.O_RDONLY)
    if first_line:
        os.write(file, first_line)

    def seek() -> None:
        position = os.lseek(file, 0, os.SEEK_CUR)
        same(f"the end of {path}", 0, os.lseek(file, 0, os.SEEK_END))
        os.lseek(file, position, os.SEEK_SET)
        got.extend(os.read(file, 1))

    steps: dict[str, Callable[[], object]] = {
        "open": lambda: None,
        "fstat": lambda: same(f"the size of {path}", 0, os.fstat(file).st_size),
        "stat": lambda: same(f"the size of {path}", 0, path.stat().st_size),
        "a look-up": lambda: os.close(os.open(path, os.O_PATH)),
        "a listing": lambda: os.listdir(path.parent),
        "a seek and a read": seek,
    }
    got = bytearray()
    for name, step in steps.items():
        step()
        for call in CALLS:
            piece = copy(call, file, 4)
            assert piece, f"{path} seems to end after {name}"
            got.extend(piece)
    same(str(path), text[:len(got)], got)
    os.close(file)
    same(f"the size of {path} after its close", 0, path.stat().st_size)


def streams(mount: pathlib.Path) -> list[tuple[pathlib.Path, bytes, bytes]]:
    topic = mount / mount.name
    topic.mkdir()
    (topic / "0").write_bytes(RECORDS)
    in_json = (topic / ".json/0").read_bytes()
    views = ["", ".kv", ".json", ".parsed", ".bin"] + [".decoded"] * (mount.name == "mount")  # The others have no registry.
    found = [(topic / ".follow" / view / f"{name}@start", (topic / view / "0").read_bytes(), b"")
             for view in views for name in ("0", "all")]
    claims = b"".join(b"0:%d\t%d\n" % (offset, offset + 1) for offset in range(100))
    for kind in "classic", "share":
        for name, text in ("next", RECORDS), ("take", RECORDS), ("claim", claims), ("next.json", in_json):
            group = mount / ".groups" / f"{topic.name}-{kind}-{name}"
            group.mkdir()
            (group / ".config/topicfs.share.retry.delay.ms").write_text("0\n")
            (group / ".type").write_text(kind + "\n")
            (group / topic.name / "0").write_text("0\n")
            found.append((group / topic.name / name, text, b""))
    (mount / ".groups" / topic.name).mkdir()
    return [*found, (mount / ".tx", in_json, json.dumps({"group": topic.name, "topic": topic.name}).encode() + b"\n")]


def small_file(path: pathlib.Path, change: Callable[[int], object]) -> None:
    """Readers of a long, a short and a longer text take turns."""
    for call in CALLS:
        got: dict[int, bytes] = {}
        for digits in 12, 9, 15:
            change(digits)
            got[os.open(path, os.O_RDONLY)] = b""
        for size in 2, 65536, 65536:
            for file in got:
                subprocess.run(["stat", "-", path], stdin=file, stdout=subprocess.DEVNULL, check=True)
                got[file] += copy(call, file, size)
        for file, text in got.items():
            same(str(path), os.pread(file, 65536, 0), text)
            os.close(file)
        same(f"the texts of {path}", 3, len(set(got.values())))


def small_files(mount: pathlib.Path) -> None:
    topic = mount / f"{mount.name}-small"
    topic.mkdir()

    def append(digits: int) -> None:
        with open(topic / ".kv/0", "a") as file:
            file.write(f"k\t{'9' * digits}\n")

    setting = topic / ".config/segment.ms"
    small_file(setting, lambda digits: setting.write_text("9" * digits + "\n"))
    for name in ".info", ".keys/.history/k", ".keys/k":
        small_file(topic / name, append)


def main() -> None:
    if sys.argv[1] == "inherited":
        for file in map(int, sys.argv[3:]):
            for number, call in enumerate(CALLS, int(sys.argv[2])):
                same(f"descriptor {file}", b"%d\n" % number, copy(call, file, 2))
        return
    mounts = [pathlib.Path(name) for name in sys.argv[2:]]
    with concurrent.futures.ThreadPoolExecutor(64) as pool:  # Each new group waits for more members.
        jobs = [pool.submit(stream, *each) for mount in mounts for each in streams(mount)]
    failures = [repr(job.exception()) for job in jobs if job.exception()]
    assert not failures, "\n".join(failures)
    for mount in mounts:
        small_files(mount)


main()
