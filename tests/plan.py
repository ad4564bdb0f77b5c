#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Chooses the tests for the arguments of tests/run.sh, from the table in tests/plan.txt.

Prints "TURN NAME" a line, in the order in which the tests should begin. TURN is one of:

    light   a step, or a script that mostly waits
    heavy   a script that needs a processor for itself
    alone   a script that needs all processors, so no other script runs beside it
    idle    a test that only computes, so it gets the processor time that the others leave

It also prints "release COMMIT" for each release that these tests start, and "lint FILE" for each file of tidy/changes.
`plan.py --source` prints the name under which run.sh records a pass in the file $TEST_HISTORY.
"""

import dataclasses
import functools
import hashlib
import os
import pathlib
import re
import signal
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
TESTS = ROOT / "tests"
MARKS = {"quick", "ci", "all", "long", "heavy", "alone", "idle", "power"}
# Each run of CI has this many turns for heavy tests. A long test uses several.
TURNS = 6
TURNS_OF_LONG = 3
# The scripts that take a release, and the first data format that has their subject.
UPGRADES = {"node/upgrade": 1, "cluster/upgrade": 1, "crash/journal_upgrade": 4, "mirror/upgrade": 5}
# Release 0.7.0. The package has a step of its own for the upgrade from it.
SHARED_PIPE_USER = "abed9fd9"
# The README names these, Debian 12 and 13.
DEBIANS = ("bookworm", "trixie")
# A change to one of these may change the verdict on any file.
LINT_RULES = {".clang-tidy", ".shellcheckrc", "tests/.clang-tidy", "tests/lint_model.h"}
# The paths of the code that makes records durable begin so. Only a power cut shows a missing sync.
DURABILITY = ("broker/base/storage", "broker/base/file_cache", "broker/base/reclaimer", "broker/base/syncfs",
              "broker/log/journal", "broker/log/log_journal", "broker/log/log_sync", "broker/log/checkpoint",
              "broker/log/directory", "broker/partition/journal", "broker/partition/sync", "broker/partition/flush")


@dataclasses.dataclass(eq=False)
class Test:
    name: str
    marks: set[str] = dataclasses.field(default_factory=set)
    paths: list[str] = dataclasses.field(default_factory=list)

    def is_named_by(self, name: str) -> bool:
        return self.name == name or self.name.startswith((name + "/", name + "@"))

    def is_about(self, path: pathlib.Path) -> bool:
        return any(path.is_relative_to(one) for one in self.paths)

    def turn(self) -> str:
        return next((turn for turn in ("idle", "alone", "heavy") if turn in self.marks), "light")


def is_script(path: pathlib.Path) -> bool:
    return path.suffix == ".sh" and path.parent.parent == TESTS and os.access(path, os.X_OK)


def read_table(path: pathlib.Path) -> list[list[str]]:
    lines = path.read_text().replace("\\\n", " ").splitlines()
    return [line.split() for line in lines if line.strip() and not line.startswith("#")]


def git(*arguments: str) -> str | None:
    """None where git refuses, or is not there."""
    try:
        done = subprocess.run(["git", "-C", ROOT, *arguments], capture_output=True, text=True, check=False)
    except FileNotFoundError:
        return None
    return done.stdout.strip() if done.returncode == 0 else None


def releases(from_format: int = 1) -> list[str]:
    return [row[0] for row in read_table(TESTS / "releases.txt") if int(row[2]) >= from_format]


@functools.cache
def script_text(name: str) -> str:
    script = TESTS / (name + ".sh")
    return script.read_text() if script.exists() else ""


def script_tests(name: str) -> list[Test]:
    """A script that takes an argument is one test for each: NAME@ARGUMENT."""
    if name in UPGRADES:
        *older, last = releases(UPGRADES[name])
        return [Test(f"{name}@{last}"), *(Test(f"{name}@{one}", {"heavy", "long"}) for one in older)]
    if name == "package/package":
        return [Test(name), Test(f"{name}@{SHARED_PIPE_USER}", {"all"})]
    if name == "debian/fresh":
        return [Test(f"{name}@{codename}") for codename in DEBIANS]
    if name == "sim/seeds":
        return [Test(f"{name}@{row[0]}") for row in read_table(TESTS / "sim/scenarios.txt")]
    if name == "sim/planted":
        return [Test(f"{name}@{folder.name.removeprefix('planted_')}") for folder in sorted(TESTS.glob("sim/planted_*/"))]
    return [Test(name)]


def load_tests() -> list[Test]:
    rows = read_table(TESTS / "plan.txt")
    tests = [Test(row[0].removeprefix("+")) for row in rows if row[0].startswith("+")]
    for suite in [row[0] for row in rows if (TESTS / row[0]).is_dir()]:
        for script in sorted(filter(is_script, (TESTS / suite).iterdir())):
            tests += script_tests(f"{suite}/{script.stem}") if script.name != "run_seeds.sh" else []
    for name, marks, *paths in rows:
        named = [test for test in tests if test.is_named_by(name.removeprefix("+"))]
        missing = [path for path in paths if not (ROOT / path).exists()]
        wrong = ([] if named else [name]) + missing + sorted(set(marks.split(",")) - MARKS - {"-"})
        if wrong:
            sys.exit(f"tests/plan.txt: the row {name} has unknown names: {' '.join(wrong)}")
        for test in named:
            test.marks |= set(marks.split(",")) - {"-"}
            test.paths += paths
    return tests


def source() -> str:
    """The commit of a clean checkout. Any other tree is named by a digest of its files."""
    commit = git("rev-parse", "HEAD")
    if commit and git("status", "--porcelain") == "":
        return commit
    digest = hashlib.sha256()
    tops = (".ci", ".github", "broker", "examples", "fs", "replicate", "tests")
    below = [path for top in tops for path in (ROOT / top).rglob("*")]
    for path in sorted([*ROOT.iterdir(), *below]):
        if path.is_file() and "__pycache__" not in path.parts:
            digest.update(bytes(path.relative_to(ROOT)) + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()


def passes() -> list[list[str]]:
    """The rows [test, source] of the tests that have passed on this machine, the oldest first."""
    history = pathlib.Path(os.environ.get("TEST_HISTORY", ""))
    return [row for row in read_table(history) if len(row) == 2] if history.is_file() else []


def since() -> str | None:
    name = os.environ.get("SINCE")
    if not name:
        return None
    return git("rev-parse", "--verify", name + "^{commit}") or sys.exit(f"run.sh: SINCE={name} is no commit of this checkout")


def files_to_lint() -> list[str]:
    """The files that changed since the lint last passed. An empty list means the whole tree."""
    linted = {commit for name, commit in passes() if name in ("tidy/lint", "tidy/changes")}
    linted |= {row[0] for row in read_table(TESTS / "lint.passed")}
    # A run on a clean checkout judges its commit, also when it is repeated.
    earlier = git("rev-list", "HEAD" if git("status", "--porcelain") else "HEAD^@") or ""
    last_linted = next((commit for commit in earlier.split() if commit in linted), releases()[-1])
    changed = git("diff", "--name-only", "--no-renames", since() or last_linted, "--")
    if changed is None or LINT_RULES & set(changed.splitlines()):
        return []
    paths = changed.splitlines() + (git("ls-files", "--others", "--exclude-standard") or "").splitlines()
    return [path for path in paths if (ROOT / path).is_file()] or ["tests/lint.sh"]


def releases_started_by(test: Test) -> set[str]:
    name, _, argument = test.name.partition("@")
    text = script_text(name)
    if "released.sh" not in text and "upgrade" not in name:
        return set()
    return {one for one in releases() if one == argument or f"release={one}" in text} or {releases()[-1]}


def without_older_builds(tests: list[Test]) -> list[Test]:
    """A release takes minutes to build. This keeps the tests of the last one, and of those that are built already."""
    cache = pathlib.Path(os.environ.get("TEST_HISTORY", "")).parent
    at_hand = {releases()[-1], *(one for one in releases() if (cache / f"topicfs-{one}").exists())}
    return [test for test in tests if releases_started_by(test) <= at_hand]


def choose_for_ci(tests: list[Test]) -> list[Test]:
    tests = without_older_builds([test for test in tests if "all" not in test.marks])
    chosen = [test for test in tests if test.turn() == "light" or test.marks & {"quick", "ci", "power"}]
    last_pass = {name: index for index, (name, _) in enumerate(passes())}
    # A machine without a history must not choose the same tests for every commit.
    salt = source()
    waiting = sorted((test for test in tests if test not in chosen),
                     key=lambda test: (last_pass.get(test.name, -1), hashlib.sha256((salt + test.name).encode()).digest()))
    turns = 0
    for test in waiting:
        turns += TURNS_OF_LONG if "long" in test.marks else 1
        if turns > TURNS:
            break
        chosen.append(test)
    return chosen


def choose_shard(tests: list[Test], shard: str) -> list[Test]:
    match = re.fullmatch(r"([0-9]{1,4})/([0-9]{1,4})", shard)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        sys.exit(f"run.sh: all takes a shard such as 2/4, and --resume, but not {shard}")
    # The tests under the address sanitizer share a costly build, so they stay in one shard.
    sanitized = [test for test in tests if test.is_named_by("asan") or test.is_named_by("fuzz")]
    by_cost = sorted(tests, key=lambda test: ("all" not in test.marks, "long" not in test.marks, test.turn()))
    groups = [sanitized, *([test] for test in by_cost if test not in sanitized)]
    return [test for group in groups[int(match[1]) - 1::int(match[2])] for test in group]


def choose_for_all(tests: list[Test], options: list[str]) -> list[Test]:
    tests = [test for test in tests if test.name != "tidy/changes"]  # tidy/lint includes it.
    if shard := " ".join(option for option in options if option != "--resume"):
        tests = choose_shard(tests, shard)
    if "--resume" not in options:
        return tests
    sources = {source()}
    if start := since():
        sources |= {start, *(git("rev-list", "--ancestry-path", f"{start}..HEAD") or "").split()}
    passed = {name for name, where in passes() if where in sources}
    left = [test for test in tests if test.name not in passed]
    print(f"run.sh: {len(tests) - len(left)} of {len(tests)} tests have passed already", file=sys.stderr)
    return left


def choose_units(name: str) -> list[Test]:
    """For FOLDER, FOLDER/PROGRAM or PROGRAM below tests/."""
    if (TESTS / name / "meson.build").exists() and any((TESTS / name).glob("*_test.c")):
        return [Test("unit/" + name)]
    sources = TESTS.glob(f"**/{name}.c") if re.fullmatch(r"[\w/]+_test", name) else []
    return [Test(f"unit/{source.relative_to(TESTS).with_suffix('')}") for source in sources]


def choose_for_path(tests: list[Test], path: pathlib.Path) -> list[Test]:
    """A test by its source; or the unit tests of a module, and the quick scripts that are about it."""
    top, *below = path.parts
    if top == "tests":
        name = str(pathlib.Path(*below)).removesuffix(".sh").removesuffix(".c")
        return choose_units(name) + [test for test in tests if test.is_named_by(name)]
    if path == pathlib.Path("broker"):
        return [test for module in sorted((ROOT / path).glob("*/"))
                for test in choose_for_path(tests, module.relative_to(ROOT))]
    scripts = [test for test in tests if "all" not in test.marks and test.is_about(path)]
    quick = [test for test in scripts if "quick" in test.marks]
    chosen = choose_units(below[0] if top == "broker" else top) + quick or scripts
    if any(str(path).startswith(start) or start.startswith(f"{path}/") for start in DURABILITY):
        chosen += [test for test in tests if "power" in test.marks]
    return chosen


def choose_named(tests: list[Test], name: str) -> list[Test]:
    name = name.rstrip("/")
    path = pathlib.Path(os.environ.get("CALLED_FROM", ROOT), name).resolve()
    named = [test for test in tests if test.is_named_by(name)]
    if name.startswith("unit/"):
        named = choose_units(name.removeprefix("unit/"))
    elif name.startswith("fuzz/"):
        named = [Test(name)] if re.search(rf"'{re.escape(name[5:].removesuffix('_fuzz'))}(_fuzz)?'",
                                          (TESTS / "fuzz/meson.build").read_text()) else []
    elif not named and path.exists() and ROOT in path.parents:
        named = choose_for_path(tests, path.relative_to(ROOT))
    if name in ("ci", "all", "--list"):
        sys.exit(f"run.sh: {name} does not go with other names here; see --help")
    return named or sys.exit(f"run.sh: no test is called {name}; see --help and --list all")


def main(arguments: list[str]) -> None:
    if arguments == ["--source"]:
        print(source())
        return
    tests = load_tests()
    if not arguments:
        chosen = [test for test in tests if "quick" in test.marks]
    elif arguments[0] == "all":
        chosen = choose_for_all(tests, arguments[1:])
    elif arguments == ["ci"]:
        chosen = choose_for_ci(tests)
    else:
        chosen = list({test.name: test for name in arguments for test in choose_named(tests, name)}.values())
    # Begun last, a long test would run alone at the end.
    for test in sorted(chosen, key=lambda test: "long" not in test.marks):
        print(test.turn(), test.name)
    for release in sorted({release for test in chosen for release in releases_started_by(test)}):
        print("release", release)
    if any(test.name == "tidy/changes" for test in chosen):
        for path in files_to_lint():
            print("lint", path)


if __name__ == "__main__":
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    main(sys.argv[1:])
