# SPDX-License-Identifier: Apache-2.0
"""Programs that make only plain calls: calls.py [UID] read FILE | write FILE | crowd FILE WAY... | halves FOLDER COPIES | try MOUNT ACT..."""
import os
import sys
import time

ECHO_LOOP = 'while IFS= read -r line; do echo "$line" >> "$0" && echo ok; done 2>&1'


def wait_for_bytes(file: int) -> bytes:
    while not (data := os.read(file, 3001)):  # Most reads end inside a record.
        time.sleep(0.1)
    return data


def read(path: str) -> None:
    file = os.open(path, os.O_RDONLY)
    while True:
        os.write(1, wait_for_bytes(file))


def write(path: str) -> None:
    """Its input is a line with a size and then that many bytes, for each write. It answers each with a line.
    The size 0 stands for the close of a copy of the file."""
    file = os.open(path, os.O_WRONLY | os.O_APPEND)
    while size := sys.stdin.buffer.readline():
        try:
            if int(size) == 0:
                os.close(os.dup(file))
            answer = "ok" if os.write(file, sys.stdin.buffer.read(int(size))) == int(size) else "a short write"
        except OSError as error:
            answer = str(error)
        os.write(1, answer.encode() + b"\n")


def write_lines(path: str, way: str, shared: int) -> None:
    """One program of a crowd. It appends each line of its input, and answers with a line."""
    if way == "echo":
        os.execvp("bash", ["bash", "-c", ECHO_LOOP, path])
    try:
        file = shared if way == "shared" else os.open(path, os.O_WRONLY | os.O_APPEND)
        for line in sys.stdin.buffer:
            os.write(1, b"ok\n" if os.write(file, line) == len(line) else b"a short write\n")
        os.close(file)
    except OSError as error:
        os.write(1, f"{error} ({way} descriptor)\n".encode())


def start_programs(path: str, ways: tuple[str, ...]) -> list[int]:
    """Returns the pipes that lead to them."""
    inlets: list[int] = []
    shared = -1
    for way in ways:
        if way == "shared" and shared < 0:
            try:
                shared = os.open(path, os.O_WRONLY | os.O_APPEND)
            except OSError as error:
                os.write(1, f"{error} (shared descriptor)\n".encode())
                sys.exit(1)
        outlet, inlet = os.pipe()
        inlets.append(inlet)
        if os.fork() == 0:
            os.dup2(outlet, 0)
            for file in outlet, *inlets:
                os.close(file)
            write_lines(path, way, shared)
            sys.exit(0)
        os.close(outlet)
    if shared >= 0:
        os.close(shared)
    return inlets


def crowd(path: str, *ways: str) -> None:
    """Starts a program for each way: own, echo or shared. A line of its input has the number of a program, and a line for it."""
    from concurrent.futures import ThreadPoolExecutor

    inlets = start_programs(path, ways)
    feeders = [ThreadPoolExecutor(1) for _ in ways]  # A program that hangs must hold up neither the others nor the story.
    for line in sys.stdin.buffer:
        number, _, text = line.partition(b" ")
        feeders[int(number)].submit(os.write, inlets[int(number)], text)
    for feeder, inlet in zip(feeders, inlets):
        feeder.shutdown()
        os.close(inlet)
    sys.exit(any([os.wait()[1] for _ in ways]))


def halves(folder: str, copies: str) -> None:
    """Reads half of each file and answers. At the end of its input, which names a second folder, it reads the rest into a copy.
    Then it reads the same name whole in both folders. It prints the three hashes or errors of each name."""
    import hashlib  # The other verbs start faster without these.
    import json

    def rest_of(file: int) -> bytes:
        os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)  # Otherwise the kernel would answer from its pages.
        with open(file, "rb") as stream:
            return stream.read()

    try:
        files = {name: os.open(f"{folder}/{name}", os.O_RDONLY) for name in os.listdir(folder)}
        heads = {name: os.read(file, os.fstat(file).st_size // 2) for name, file in files.items()}
    except OSError as error:
        print(error)
        return
    print("ok", flush=True)
    other = sys.stdin.read()
    results: dict[str, list[dict[str, str | None]]] = {name: [] for name in files}
    for name, file in files.items():
        for place in None, folder, other:
            try:
                data = rest_of(os.open(f"{place}/{name}", os.O_RDONLY)) if place else heads[name] + rest_of(file)
            except OSError as error:
                results[name].append({"error": error.strerror})
                continue
            results[name].append({"hash": f"{len(data)} {hashlib.sha256(data).hexdigest()[:16]}"})
            if not place:
                with open(f"{copies}/{name}", "wb") as copy:
                    copy.write(data)
    print(json.dumps(results))


def act(root: int, verb: str, path: str, text: str = "") -> None:
    if verb == "rmdir":
        os.rmdir(path, dir_fd=root)
        return
    file = os.open(path, {"cat": os.O_RDONLY, "append": os.O_WRONLY | os.O_APPEND, "write": os.O_WRONLY | os.O_TRUNC}[verb], dir_fd=root)
    try:
        if verb == "cat":
            os.read(file, 100)
        else:
            os.write(file, text.encode() + b"\n")
    finally:
        os.close(file)


def try_acts(mount: str, *acts: str) -> None:
    """An act is written as for `topicfs files`. It answers each with a line."""
    root = os.open(mount, os.O_PATH)  # A user who is not admitted cannot enter it.
    if os.fstat(root).st_dev == os.stat(os.path.dirname(mount)).st_dev:
        sys.exit("nothing is mounted")  # An empty directory would seem to refuse.
    for words in acts:
        try:
            act(root, *words.split(" ", 2))
            print("ok")
        except OSError as error:
            print(error.strerror)


arguments = sys.argv[1:]
if arguments[0].isdigit():  # The user changes only now, because it may have no right to run this Python.
    os.setgroups([])
    os.setgid(uid := int(arguments.pop(0)))
    os.setuid(uid)
if arguments[0] == "try":
    try_acts(*arguments[1:])
elif arguments[0] == "crowd":
    crowd(*arguments[1:])
elif arguments[0] == "halves":
    halves(*arguments[1:])
else:
    {"read": read, "write": write}[arguments[0]](arguments[1])
