#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The house rules that a machine can check: one line per violation, exit status 1 when there is any.

Run from anywhere: `python3 tests/tidy.py`, or `meson test --suite tidy`.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent

FILE_LINES_MAX = 600
FUNCTION_LINES_MAX = 70
COLUMNS_MAX = 100
SPDX = "/* SPDX-License-Identifier: Apache-2.0 */"
CLANG_FORMAT_MAJOR = "14"  # Debian 12's; others break lines elsewhere.

TOP_LEVEL = {"meson.build", "fs", "broker", "replicate", "tests", "examples", "README.md"}

# What each room may include besides itself. Downwards only: adding a row that closes a circle is
# refused below.
MAY_INCLUDE: dict[str, set[str]] = {
    "base": set(),
    "record": {"base"},
    "schema": {"base", "record"},
    "table": {"base", "record", "schema"},
    "wire": {"base"},
    "log": {"base", "record"},
    "partition": {"base", "record", "log"},
    "config": {"base"},
    "catalog": {"base"},
    # Coordinators keep their state in Kafka's own record schemas, which wire generates.
    "group": {"base", "record", "wire", "partition", "catalog"},
    "transaction": {"base", "record", "wire", "partition", "catalog"},
    "share": {"base", "record", "wire", "log", "partition", "catalog"},
    "secure": {"base", "catalog"},
    "handle": {"base", "record", "wire", "log", "partition", "catalog", "group", "transaction",
               "share", "secure"},
    "client": {"base", "record", "wire", "log", "partition", "catalog", "group", "share", "handle"},
    # The client's back end for a cluster that the process is no node of.
    "foreign": {"base", "record", "wire", "partition", "catalog", "handle", "client"},
    "transport": {"base", "wire", "secure"},
    "login": {"base", "wire", "catalog", "secure", "http"},
    "backup": {"base", "record", "wire", "log", "partition", "catalog", "transaction", "handle",
               "group", "secure", "client"},
    # The buckets of the real world.
    "s3": {"base", "catalog", "http"},
    # Each loop owns the codec contexts its connections decompress with.
    "net": {"base", "record", "wire", "secure", "handle"},
    "http": {"base"},
    "web": {"base", "wire", "catalog", "secure", "handle", "http", "page"},
    "registry": {"base", "record", "schema", "wire", "catalog", "secure", "handle", "client", "http", "web"},
    "mirror": {"base", "record", "wire", "log", "partition", "catalog", "group", "secure", "handle",
               "client", "foreign", "schema", "registry"},
    "aside": {"base", "record", "wire", "log", "partition", "catalog", "handle", "client", "schema", "registry"},
    # The controller implements what handlers ask of the cluster: handle/nodes/membership.h.
    "replicate": {"base", "record", "wire", "partition", "catalog", "secure", "handle", "transport"},
    "health": {"base", "catalog", "partition", "share", "handle"},
    # Looks at everything below it and changes nothing. Leaders elsewhere are asked in wire's structs.
    "page": {"base", "wire", "partition", "catalog", "group", "share", "handle", "client", "http",
             "health"},
    # A file operation is the handler call a request would be, with the request's own structs; reads of
    # committed bytes go to the log without a loop.
    "fs": {"base", "record", "wire", "log", "partition", "catalog", "group", "secure", "handle", "client",
           "health", "page", "schema", "registry", "table", "http", "web"},
    "pipe": {"base", "record", "wire", "schema", "table", "group", "handle", "client", "registry", "fs"},
    # A client of any Kafka cluster: a program of its own, and the connection of `topicfs backup`.
    "tools": {"base", "wire", "catalog", "secure", "login", "transport"},
    # What the keys mean for one node, in the structs of the rooms that it starts.
    "config/node": {"base", "catalog", "secure", "handle", "net", "replicate", "fs"},
    "daemon": {"base", "record", "wire", "log", "partition", "catalog", "group", "transaction",
               "share", "secure", "handle", "client", "net", "replicate", "fs", "http", "page",
               "schema", "registry", "backup", "s3", "login", "health", "config/node", "transport",
               "foreign", "mirror", "aside", "web"},
}
# The catalog stores settings, so its users know the keys.
for rooms_below in MAY_INCLUDE.values():
    if "catalog" in rooms_below:
        rooms_below.add("config")
MAY_INCLUDE["catalog"].add("config")
MAY_INCLUDE["commands"] = set(MAY_INCLUDE)

# The folders of fs/, from the top. A file includes its own folder and those below it.
FS_LAYERS = ["kernel", "web", "door", "kinds", "kinds/groups", "kinds/schemas", "kinds/transactions",
             "kinds/keys", "kinds/tables", "kinds/derived",
             "kinds/work", "kinds/status", "kinds/all", "kinds/records", "kinds/values", "sources",
             "tree", "formats", "process"]
FS_TABLE_OF_KINDS = "fs/kinds/kinds.h"
# The ways to learn which source or cluster a mount has. Only fs/sources/ may use them.
FS_SOURCE_IDENTITY = re.compile(
    r"broker(->|\.)foreign\b|\b(is_topicfs|FOREIGN_OWN_NODE_ID|(local|node|kafka)_source)\b"
    r"|\b(partition_table_find\w*|remote_find|remote_look_start)\(|(->|\.)replica\b|ops->protocol\b"
    r"|fs/sources/(rows|leader)\.h")

# Rooms that run in the simulator: no thread, lock, clock, socket or file but through the seams.
SIMULATED = {"record", "wire", "log", "partition", "group", "transaction", "share", "config", "catalog",
             "handle", "client", "foreign", "backup", "mirror", "aside",
             "replicate/core", "replicate/recovery"}
OUTSIDE_WORLD = re.compile(
    r"#include \"base/clock\.h|#include <(pthread|threads|time|unistd|fcntl|dirent|poll|uv|raft|semaphore|signal"
    r"|sys/(socket|stat|time|mman|uio|epoll|random|eventfd|file)|netinet/\w+|arpa/\w+)(\.h|/.*)>")


# Files that keep state of their own outside any struct, and why.
MUTABLE_GLOBALS = {
    "broker/base/memory.c": "the refusals that tests arm reach every allocation",
    "broker/base/coroutine.c": "stacks are the whole process's, like the heap",
    "broker/base/crash.c": "a signal handler gets no context",
    "broker/base/disk_gate.c": "the page cache is the whole process's, and any thread may start its read-ahead",
    "broker/base/host_names.c": "the last address of a name serves every thread and every kind of connection",
    "broker/base/json_document.c": "jansson passes no context to its allocator",
    "broker/base/shortage.c": "descriptors and memory are the whole process's",
    "broker/base/report.c": "anyone may report, before anything else is set up",
    "broker/base/report_output.c": "a process has one standard error",
    "broker/config/config.c": "the index of the keys is filled before main, and only read afterwards",
    "broker/http/client/shunned.c": "an address that does not answer fails every thread and every libcurl handle alike",
    "broker/log/producer_budget.c": "memory is the whole process's, and logs are rebuilt on any thread",
    "broker/record/codec_zstd.c": "idle decoders serve every thread, and most contexts live for one batch",
    "fs/kinds/derived/cache.c": "the trees of the mount and of the door share one directory",
    "fs/tree/op.c": "libfuse gives no room for a request's number: the thread that carries it out has it",
    "fs/tree/activity.c": "the same holds for the client of a request",
}

# Code that only one file of the product may have. `io->raft` is our own struct raft_io.
RESERVED = [
    ("broker/base/crash", re.compile(r"(pthread|thrd|uv_thread)_create\("),
     "creates threads, so that each can report a crash"),
    ("replicate/engine/raft_internals",
     re.compile(r"raft(?<!\wraft)(?<!io->raft)(->|\.)([\w.\[\]]|->)+( [-+|&]?= |\+\+|--)"),
     "writes into libraft's state"),
]

FILE_NAMES_REFUSED = {"util", "utils", "misc", "manager", "common", "helper", "helpers", "stuff"}

# Markers of unfinished work. In pieces, so that this file passes its own check.
UNFINISHED = re.compile(r"\b(" + "|".join(["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"]) +
                        r")\b")

# The tree speaks of the product: nothing in it names a place on the net or how it came about.
# A document that a comment cites may be named; a place to download from may not.
HOST = re.compile(r"(?:(?<=://)(?:[\w-]+\.)+\w+|\b(?:[a-z0-9-]+\.)+(?:com|dev|org))\b", re.IGNORECASE)
HOSTS_ALLOWED = re.compile(r"(^|\.)(example\.\w+|localhost|127(\.\d+){3}|opengroup\.org|rfc-editor\.org"
                           r"|kernel\.org|cwiki\.apache\.org|kafka\.apache\.org|amazonaws\.com"
                           r"|www\.w3\.org"  # The name space of SVG.
                           r"|monitoring\.coreos\.com)$", re.IGNORECASE)  # The last is the API group of a PodMonitor.
GO_PACKAGE = re.compile(r"(?<!/)github\.com/twmb/franz-go/pkg/")  # The guide for Go imports it.
ORIGIN = re.compile(r"\b(l[l]m|chat[g]pt|co[-]authored|language mo[d]el|a[i] (tool|agent|model)"
                    r"|(your|the|this) pro[m]pt|sub-?a[g]ents?)\b", re.IGNORECASE)

SLEEP = re.compile(r"\b(sleep|usleep|nanosleep|clock_nanosleep)\s*\(|^\s*sleep\s+[\d$\"]")

# Sessions, elections, timeo and balancing. The key of a client (session.timeout.ms) has no prefix.
SETTING_OF_TIMING = re.compile(
    r"(?<![\w.])(timeo|(?:broker|group)\.[\w.{},]*(?:session\.timeout|heartbeat\.interval)\.ms"
    r"|controller\.quorum\.[a-z.]+\.ms|replica\.lag\.time\.max\.ms|auto\.leader\.rebalance\.enable"
    r"|leader\.imbalance\.[a-z.]+|topicfs\.balance\.[a-z.]+)=((?:\$\(\(.*?\)\)|[^\s,])*)")


class Tidy:
    def __init__(self):
        self.violations = []
        self.files = list_files()
        self.texts = {path: text for path in self.files
                      if (text := read_text(ROOT / path)) is not None}

    def say(self, path, line, what):
        self.violations.append((str(path), line, what))


def list_files():
    """Tracked and new files, relative to the root; everything where there is no git."""
    git = subprocess.run(["git", "-C", ROOT, "ls-files", "-z", "--cached", "--others",
                          "--exclude-standard"], capture_output=True, check=False)
    if git.returncode == 0:
        names = [pathlib.Path(os.fsdecode(name)) for name in git.stdout.split(b"\0") if name]
        return sorted(name for name in names if (ROOT / name).is_file())
    return sorted(path.relative_to(ROOT) for path in ROOT.rglob("*")
                  if path.is_file() and not path.relative_to(ROOT).parts[0].startswith((".", "build")))


def read_text(path):
    """None for a file that is not text (a fuzz seed)."""
    try:
        text = path.read_bytes().decode()
    except UnicodeDecodeError:
        return None
    return None if "\0" in text else text


def is_c(path):
    return path.suffix in (".c", ".h", ".inc", ".cc", ".hh")


def room_of_include(name: str) -> str:
    folder = name.rpartition("/")[0]
    return folder if folder in MAY_INCLUDE else name.split("/")[0]


def room_of(path):
    """The room a product file is in, None for tests and examples."""
    parts = path.parts
    if parts[0] == "broker" and len(parts) > 2:
        return room_of_include("/".join(parts[1:]))
    return parts[0] if parts[0] in ("fs", "replicate") else None


def room_folder(room):
    return pathlib.Path(room) if room in ("fs", "replicate") else pathlib.Path("broker") / room


def built_rooms():
    """Those the build knows; a folder of nothing but agreed headers is not a room yet."""
    return [room for room in MAY_INCLUDE if (ROOT / room_folder(room) / "meson.build").exists()]


def check_tree(tidy):
    for name in sorted({path.parts[0] for path in tidy.files}):
        if name not in TOP_LEVEL and not name.startswith("."):
            tidy.say(name, 0, "does not belong at the top level")
    for path in tidy.files:
        words = {word for part in path.parts for word in re.split(r"[._-]", part)}
        for word in sorted(words & FILE_NAMES_REFUSED):
            tidy.say(path, 0, f"'{word}' says nothing: name it for a noun it owns")
        room = room_of(path)
        if room is not None and room not in MAY_INCLUDE:
            tidy.say(path, 0, f"'{room}' is not a room")
    for room in built_rooms():
        if not (ROOT / room_folder(room.split("/")[0]) / "README.md").exists():
            tidy.say(room_folder(room), 0, "a room has a README.md with its rules")


def check_shape(tidy, path, lines):
    if len(lines) > FILE_LINES_MAX:
        tidy.say(path, len(lines), f"{len(lines)} lines; {FILE_LINES_MAX} is the most")
    for number, line in enumerate(lines, 1):
        if len(line) > COLUMNS_MAX:
            tidy.say(path, number, f"{len(line)} columns; {COLUMNS_MAX} is the most")


def check_opening(tidy, path, lines):
    if not lines or lines[0] != SPDX:
        tidy.say(path, 1, "the first line is the licence: " + SPDX)
        return
    text = "\n".join(lines[1:])
    comment = re.match(r"/\* (.*?)\*/", text, re.DOTALL)
    if comment is None or not re.search(r"\w[^.]*[.:]", comment.group(1)):
        tidy.say(path, 2, "a file opens with a sentence that says what it is")


def functions_of(lines):
    """(first line, last line, name) of each function: its body is between braces in column one."""
    start = None
    for number, line in enumerate(lines, 1):
        if line == "{" and not lines[number - 2].startswith(("class ", "namespace")):
            start = number
            while start > 1 and re.match(r"[\w\s*(),.\[\]\"]", lines[start - 2]) and \
                    lines[start - 2].strip() and not lines[start - 2].startswith(("}", "#")):
                start -= 1
                if not lines[start - 1][0].isspace() and (
                        start < 2 or not re.match(r"\w", lines[start - 2])):
                    break
        elif line == "}" and start is not None:
            head = " ".join(lines[start - 1:number]).split("{")[0]
            names = re.findall(r"(\w+)\s*\(", re.sub(r"__attribute__\s*\(\(.*?\)\)\)?", "", head))
            yield start, number, names[0] if names else "?"
            start = None


def check_functions(tidy, path, lines):
    for first, last, name in functions_of(lines):
        if last - first + 1 > FUNCTION_LINES_MAX:
            tidy.say(path, first, f"{name} has {last - first + 1} lines; "
                                  f"{FUNCTION_LINES_MAX} is the most")


def closing_bracket(text: str, opening: int) -> int:
    depth = 0
    for position in range(opening, len(text)):
        depth += (text[position] in "({") - (text[position] in ")}")
        if depth == 0:
            return position
    return len(text)


def catalog_pointers_across_awaits(code: str, awaits: set[str]) -> set[str]:
    """Follows the text of a function, and a loop once more from its head.

    tests/sim/borrowed.h finds more kinds of pointer, but the simulator runs neither fs/ nor the commands.
    """
    names = re.findall(r"struct catalog_(?:topic|partition|node) \*(\w+)\b(?!\()", code)
    loops = [(loop.start(), loop.end(), closing_bracket(code, head_end + 2))
             for loop in re.finditer(r"\b(?:while (?=\()|for \([^;]*;)", code)
             if code.startswith(" {", (head_end := closing_bracket(code, code.index("(", loop.start()))) + 1)]
    stale = set()
    for call in re.finditer(r"(?<!return )\b(\w+_await)\(", code):
        if call.start() < code.index("{") or call.group(1) not in awaits:
            continue
        end = closing_bracket(code, call.end() - 1)
        ways = [code[end:]] + [code[end:last] + code[head:end] for first, head, last in loops if first < end < last]
        for name in names:
            word = rf"(?<![\w.>]){name}\b"
            for way in ways:
                use = re.search(word, way)
                if use and not re.match(rf" =\s((?!{word})[^;{{])*[;{{]", way[use.end():]) and \
                        way[use.start() - 1] not in "&*":
                    stale.add(name)
    return stale


def check_awaits(tidy: Tidy) -> None:
    """The first two rules of broker/base/procedure.h. An await is a function that reaches one of that file's."""
    comment_or_literal = re.compile(r"""/\*.*?\*/|"(\\.|[^"\\])*"|'(\\.|[^'\\])'""", re.DOTALL)
    functions = []
    for path, text in tidy.texts.items():
        lines = text.splitlines() if is_c(path) and "_await(" in text else []
        for first, last, name in functions_of(lines):
            code = comment_or_literal.sub("", "\n".join(lines[first - 1:last]))
            functions.append((path, first, name, code, set(re.findall(r"(\w+_await)\(", code.partition("{")[2]))))
    statics = {(path, name) for path, _, name, code, _ in functions if code.startswith("static") and path.suffix == ".c"}

    def symbol(path: pathlib.Path, name: str) -> str:
        return f"{path}:{name}" if (path, name) in statics else name

    awaits = {"operation_await", "pause_await", "signal_await", "children_await", "each_await", "item_await"}
    while more := {symbol(path, name) for path, _, name, _, calls in functions
                   if any(symbol(path, call) in awaits for call in calls)} - awaits:
        awaits |= more
    exempt = set(tidy.texts[pathlib.Path("tests/lint.exempt")].splitlines())
    for path, first, name, code, calls in functions:
        if name.endswith("_await") and symbol(path, name) not in awaits and str(path) not in exempt:
            tidy.say(path, first, f"{name} never suspends a procedure, so its name does not end in _await")
        waits = {call for call in calls if symbol(path, call) in awaits}
        if not waits or room_of(path) is None:
            continue
        if not name.endswith(("_await", "_run")):
            tidy.say(path, first, f"{name} waits, so its name ends in _await, or in _run for a procedure's body")
        if re.search(r"\berrno\b", code):
            tidy.say(path, first, f"{name} may change its thread, and errno would be the former thread's")
        for pointer in catalog_pointers_across_awaits(code, waits):
            tidy.say(path, first, f"{name} uses {pointer} after an await: look it up again")


def check_includes(tidy, path, lines):
    room = room_of(path)
    simulated = room in SIMULATED or "/".join(path.parts[:2]) in SIMULATED
    for number, line in enumerate(lines, 1):
        if simulated and OUTSIDE_WORLD.match(line):
            tidy.say(path, number, f"{line}: this room reaches the world only through the seams")
        included = re.match(r'#include "([^"]+)"', line)
        if included is None:
            continue
        name = included.group(1)
        if ".." in name.split("/"):
            tidy.say(path, number, f"{name}: an include is written from its room")
        elif room is not None:
            target = room_of_include(name) if "/" in name else None
            if target is None:
                tidy.say(path, number, f"{name}: an include is written with its room")
            elif target not in MAY_INCLUDE:
                tidy.say(path, number, f"{name}: '{target}' is not a room")
            elif room in MAY_INCLUDE and target != room and target not in MAY_INCLUDE[room]:
                tidy.say(path, number, f"{name}: {room} may not use {target}")
            elif re.match(r"\w+/journal/(?!journal\.h)", name) and pathlib.Path("broker", name).parent != path.parent:
                tidy.say(path, number, f"{name}: code outside that folder includes only its journal.h")


def fs_layer_of(name: str) -> str:
    return name.removeprefix("fs/").rpartition("/")[0]


def check_fs_layers(tidy: Tidy, path: pathlib.Path, lines: list[str]) -> None:
    """No include points upwards. Only fs/kinds/ knows the kinds, and only fs/sources/ the sources."""
    if room_of(path) != "fs":
        return
    layer = fs_layer_of(str(path))
    if layer not in FS_LAYERS:
        tidy.say(path, 0, "its folder is not in FS_LAYERS")
        return
    for number, line in enumerate(lines, 1):
        if re.match(r"#include <(fuse|linux/fuse)", line) and layer != "kernel":
            tidy.say(path, number, "only fs/kernel/ includes libfuse")
        if layer != "sources" and (asked := FS_SOURCE_IDENTITY.search(line)):
            tidy.say(path, number, f"{asked.group()}: ask for an ability, not which source it is")
        included = re.match(r'#include "(fs/[^"]+)"', line)
        if included is None:
            continue
        name = included.group(1)
        if fs_layer_of(name) not in FS_LAYERS[FS_LAYERS.index(layer):]:
            tidy.say(path, number, f"{name}: the include points upwards from fs/{layer}/")
        elif layer in ("kernel", "web", "door") and name.startswith("fs/kinds/") and name != FS_TABLE_OF_KINDS:
            tidy.say(path, number, f"{name}: fs/{layer}/ knows the kinds only by {FS_TABLE_OF_KINDS}")


def check_globals(tidy, path, lines):
    if room_of(path) is None or path.suffix != ".c" or str(path) in MUTABLE_GLOBALS:
        return
    for number, line in enumerate(lines, 1):
        variable = re.match(r"(static |_Thread_local |struct |atomic_|u?int|char|bool|long|size_t)"
                            r"[^()]*(;|=)", line)
        if variable and not re.search(r"\bconst\b|^struct \w+;", line):
            tidy.say(path, number, f"state outside any struct: {line.strip()}")


def check_reserved(tidy: Tidy, path: pathlib.Path, lines: list[str]) -> None:
    for owner, pattern, what in RESERVED:
        if room_of(path) is None or str(path.with_suffix("")) == owner:
            continue
        for number, line in enumerate(lines, 1):
            if pattern.search(line):
                tidy.say(path, number, f"only {owner}.c {what}")


def check_words(tidy, path, lines):
    for number, line in enumerate(lines, 1):
        if UNFINISHED.search(line):
            tidy.say(path, number, f"unfinished: {line.strip()}")
        if ORIGIN.search(line):
            tidy.say(path, number, f"not about the product: {line.strip()}")
        for host in HOST.findall(GO_PACKAGE.sub("", line)):
            # Go modules and XML name spaces are called after hosts; nothing is fetched from the name.
            if path.name not in ("go.mod", "go.sum", "pom.xml") and path.suffix not in (".go", ".svg") and \
                    not HOSTS_ALLOWED.search(host):
                tidy.say(path, number, f"names a host: {host}")


def enclosing_waits(path, lines):
    """The numbers of the lines inside a function that says it waits: wait_for_it, node_wait."""
    inside = set()
    if is_c(path):
        for first, last, name in functions_of(lines):
            if "wait" in name.split("_"):
                inside.update(range(first, last + 1))
        return inside
    waiting_indent = None  # Python and shell: until a line that is not deeper than the header.
    for number, line in enumerate(lines, 1):
        indent = len(line) - len(line.lstrip())
        if waiting_indent is not None and line.strip() and indent <= waiting_indent and \
                line.strip() not in ("}", ")"):
            waiting_indent = None
        if re.match(r"\s*((async\s+)?def\s+(\w+_)?wait(_\w+)?\b|(\w+_)?wait(_\w+)?\s*\(\))", line):
            waiting_indent = indent
        if waiting_indent is not None:
            inside.add(number)
    return inside


def check_sleeps(tidy, path, lines):
    if path.parts[0] != "tests" or path.suffix not in (".c", ".h", ".py", ".sh"):
        return
    waits = enclosing_waits(path, lines)
    for number, line in enumerate(lines, 1):
        if SLEEP.search(line) and number not in waits and path != pathlib.Path("tests/tidy.py"):
            tidy.say(path, number, "a test waits for a condition with a deadline (wait_...)")


def check_settings(tidy: Tidy, path: pathlib.Path, lines: list[str]) -> None:
    """A script runs the product as users have it, except for a setting that it tests."""
    if path.parts[0] != "tests" or path.suffix not in (".sh", ".bash") or path.parts[1] == "bench":
        return
    for number, line in enumerate(lines, 1):
        if line.lstrip().startswith("#"):
            continue
        for key, value in SETTING_OF_TIMING.findall(line):
            if "PATIENCE" in value:
                tidy.say(path, number, f"{key}: PATIENCE lengthens a test's deadline, never a setting")
            elif not any(re.search(r"# (Tests [^:]*" + re.escape(key.rpartition("min.")[2]) +
                                   "|Apache Kafka's own)", near)
                         for near in lines[max(number - 3, 0):number]):
                tidy.say(path, number, f"{key} keeps its default, or a comment says: # Tests {key}: why")


def check_room_table(tidy):
    """Every room's rooms are below it: walking down never comes back."""
    def below(room, seen):
        for target in MAY_INCLUDE[room]:
            if target not in seen:
                seen.add(target)
                below(target, seen)
        return seen
    for room in MAY_INCLUDE:
        if room in below(room, set()):
            tidy.say("tests/tidy.py", 0, f"{room} includes itself through another room")


def config_rows(tidy):
    """(path, line, scope, text) of each row of the table of configuration keys."""
    for path, text in tidy.texts.items():
        if path.parts[:2] != ("broker", "config") or path.suffix != ".inc":
            continue
        for row in re.finditer(r"^(NODE|TOPIC)_\w+\((.*?)\),$(?=\n\w|\n/\*|\Z)", text,
                               re.DOTALL | re.MULTILINE):
            yield path, text.count("\n", 0, row.start()) + 1, row.group(1), row.group(2)


def check_config_keys(tidy):
    """A key is read somewhere, or its row says that it has no effect."""
    named = set()
    for path, text in tidy.texts.items():
        if room_of(path) is not None and path.suffix in (".c", ".h") and path.name not in (
                "config_check.c", "config_rows.c", "config_set.c"):
            named.update(re.findall(r'"([a-z][a-z0-9.]+)"', text))
    # A group's key is read with its node key and its bounds.
    for key, bounds in re.findall(r'^GROUP_(?:NUMBER|LIST)\("([a-z.]+)"(.*?)\),$', tidy.texts[
            pathlib.Path("broker/config/config_rows_group_types.inc")], re.DOTALL | re.MULTILINE):
        if key in named:
            named.update(["group." + key, *re.findall(r'"(group\.[a-z.]+)"', bounds)])
    # Keys that stand in for another: read with that.
    stands_for = {key: other for other, key in re.findall(
        r'\{"([a-z.]+)", "([a-z.]+)", \d+\}', tidy.texts[pathlib.Path("broker/config/config_set.c")])}
    rows = list(config_rows(tidy))
    if len(rows) < 150:
        tidy.say("broker/config/config_rows.c", 0, f"{len(rows)} rows found: tests/tidy.py cannot read them")
    for path, line, scope, text in rows:
        strings = re.findall(r'"([^"]*)"', text)
        key, flagged = strings[0], re.search(r"\b(NO_EFFECT|ACCEPTED|IGNORED)\b", text) is not None
        # The default of a topic's key is read with that.
        topics = [re.findall(r'"([^"]*)"', other)[0] for _, _, kind, other in rows
                  if kind == "TOPIC" and scope == "NODE" and f'"{stands_for.get(key, key)}"' in other]
        read = bool(named & {key, stands_for.get(key, key), *topics})
        one_value = len(strings) > 2 and strings[1] == strings[2]
        if read and flagged:
            tidy.say(path, line, f"{key} is read somewhere: its row says that it has no effect")
        if not read and not flagged and not one_value:
            tidy.say(path, line, f"nothing reads {key}: say so in its row, or take it out")


def check_format(tidy):
    program = shutil.which(f"clang-format-{CLANG_FORMAT_MAJOR}") or shutil.which("clang-format")
    if program is None:
        return
    version = subprocess.run([program, "--version"], capture_output=True, text=True, check=False)
    found = re.search(r"version (\d+)", version.stdout)
    if found is None or found.group(1) != CLANG_FORMAT_MAJOR:
        return
    sources = [str(path) for path in tidy.files if path.suffix in (".c", ".h", ".cc", ".hh")]
    if not sources:
        return
    result = subprocess.run([program, "--dry-run", *sources], cwd=ROOT, capture_output=True,
                            text=True, check=False)
    first = {}
    for match in re.finditer(r"^(\S+?):(\d+):\d+: warning:", result.stderr, re.MULTILINE):
        first.setdefault(match.group(1), int(match.group(2)))
    for name, line in first.items():
        tidy.say(name, line, "clang-format would change it")


def check_planted(tidy):
    """A change moves the bugs that are planted in its lines along."""
    program = shutil.which("patch")
    if program is None:
        return
    for path in sorted(ROOT.glob("tests/*/planted*/*.patch")):
        result = subprocess.run([program, "-p1", "--dry-run", "--force", "-i", str(path)], cwd=ROOT,
                                capture_output=True, text=True, check=False)
        if result.returncode != 0:
            tidy.say(path.relative_to(ROOT), 0, "the planted bug does not apply any more")


def check_unit_tests(tidy: Tidy) -> None:
    """run.sh looks for a unit test's program in the folder of its source."""
    for path, text in tidy.texts.items():
        if path.name == "meson.build":
            for source in re.findall(r"'(\.\./[\w/]+_test\.c)'", text):
                tidy.say(path, 0, f"{source} must be built by the meson.build of its own folder")


def main():
    tidy = Tidy()
    check_room_table(tidy)
    check_tree(tidy)
    for path, text in tidy.texts.items():
        lines = text.splitlines()
        if is_c(path):
            check_shape(tidy, path, lines)
            check_opening(tidy, path, lines)
            check_includes(tidy, path, lines)
            check_fs_layers(tidy, path, lines)
            check_globals(tidy, path, lines)
            check_reserved(tidy, path, lines)
        if path.suffix in (".c", ".cc", ".hh"):
            check_functions(tidy, path, lines)
        check_words(tidy, path, lines)
        check_sleeps(tidy, path, lines)
        check_settings(tidy, path, lines)
    check_awaits(tidy)
    check_config_keys(tidy)
    check_planted(tidy)
    check_unit_tests(tidy)
    check_format(tidy)

    for path, line, what in sorted(tidy.violations):
        print(f"{path}:{line}: {what}" if line else f"{path}: {what}")
    return 1 if tidy.violations else 0


if __name__ == "__main__":
    sys.exit(main())
