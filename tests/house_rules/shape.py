# SPDX-License-Identifier: Apache-2.0
"""The names, sizes and formatting of files."""

import pathlib
import re
import shutil
import subprocess

from house_rules.modules import MAY_INCLUDE, built_rooms, room_folder, room_of
from house_rules.sources import ROOT, Tidy, functions_of

FILE_LINES_MAX = 600
FUNCTION_LINES_MAX = 70
COLUMNS_MAX = 100
SPDX = "/* SPDX-License-Identifier: Apache-2.0 */"
CLANG_FORMAT_MAJOR = "14"  # Debian 12's; others break lines elsewhere.

TOP_LEVEL = {"meson.build", "fs", "broker", "replicate", "tests", "examples", "README.md"}

FILE_NAMES_REFUSED = {"util", "utils", "misc", "manager", "common", "helper", "helpers", "stuff"}


def check_tree(tidy: Tidy) -> None:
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


def check_shape(tidy: Tidy, path: pathlib.Path, lines: list[str]) -> None:
    if len(lines) > FILE_LINES_MAX:
        tidy.say(path, len(lines), f"{len(lines)} lines; {FILE_LINES_MAX} is the most")
    for number, line in enumerate(lines, 1):
        if len(line) > COLUMNS_MAX:
            tidy.say(path, number, f"{len(line)} columns; {COLUMNS_MAX} is the most")


def check_opening(tidy: Tidy, path: pathlib.Path, lines: list[str]) -> None:
    if not lines or lines[0] != SPDX:
        tidy.say(path, 1, "the first line is the licence: " + SPDX)
        return
    text = "\n".join(lines[1:])
    comment = re.match(r"/\* (.*?)\*/", text, re.DOTALL)
    if comment is None or not re.search(r"\w[^.]*[.:]", comment.group(1)):
        tidy.say(path, 2, "a file opens with a sentence that says what it is")


def check_functions(tidy: Tidy, path: pathlib.Path, lines: list[str]) -> None:
    for first, last, name in functions_of(lines):
        if last - first + 1 > FUNCTION_LINES_MAX:
            tidy.say(path, first, f"{name} has {last - first + 1} lines; "
                                  f"{FUNCTION_LINES_MAX} is the most")


def check_format(tidy: Tidy) -> None:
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
    first: dict[str, int] = {}
    for match in re.finditer(r"^(\S+?):(\d+):\d+: warning:", result.stderr, re.MULTILINE):
        first.setdefault(match.group(1), int(match.group(2)))
    for name, line in first.items():
        tidy.say(name, line, "clang-format would change it")
