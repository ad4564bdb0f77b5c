# SPDX-License-Identifier: Apache-2.0
"""The rules for tests: no sleeps, default settings, and planted bugs that still apply."""

import pathlib
import re
import shutil
import subprocess

from house_rules.sources import ROOT, Tidy, functions_of, is_c

SLEEP = re.compile(r"\b(sleep|usleep|nanosleep|clock_nanosleep)\s*\(|^\s*sleep\s+[\d$\"]")

# Sessions, elections, timeo and balancing. The key of a client (session.timeout.ms) has no prefix.
SETTING_OF_TIMING = re.compile(
    r"(?<![\w.])(timeo|(?:broker|group)\.[\w.{},]*(?:session\.timeout|heartbeat\.interval)\.ms"
    r"|controller\.quorum\.[a-z.]+\.ms|replica\.lag\.time\.max\.ms|auto\.leader\.rebalance\.enable"
    r"|leader\.imbalance\.[a-z.]+|topicfs\.balance\.[a-z.]+)=((?:\$\(\(.*?\)\)|[^\s,])*)")


def enclosing_waits(path: pathlib.Path, lines: list[str]) -> set[int]:
    """The numbers of the lines inside a function that says it waits: wait_for_it, node_wait."""
    inside: set[int] = set()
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


def check_sleeps(tidy: Tidy, path: pathlib.Path, lines: list[str]) -> None:
    if path.parts[0] != "tests" or path.suffix not in (".c", ".h", ".py", ".sh"):
        return
    waits = enclosing_waits(path, lines)
    for number, line in enumerate(lines, 1):
        if SLEEP.search(line) and number not in waits:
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


def check_planted(tidy: Tidy) -> None:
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
