#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Chooses the tests for the arguments of tests/run.sh, from the table in tests/plan.txt.

Prints "TURN NAME" a line, in the order in which the tests should begin. TURN is one of:

    must    a test that runs in any case
    heavy   the same, but it needs a processor for itself
    idle    the same, but it only computes, so it gets the processor time that the others leave
    spare   a test that runs if the time of CI allows it

`ci` also prints "lint FILE" for each changed file. $SINCE names the commit that the change began at.
"""

import dataclasses
import fnmatch
import os
import pathlib
import re
import signal
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
TESTS = ROOT / "tests"
MARKS = {"quick", "ci", "rare", "all", "long", "heavy", "idle"}
# A commit runs one in so many of the tests that its change does not touch.
ROTATION = 8
TOUCHED_MAX = 180  # More tests do not fit into a run of CI.
# The scripts that take a release, and the first data format that has their subject.
UPGRADES = {"node/upgrade": 1, "cluster/upgrade": 1, "mirror/upgrade": 5}
# The README names these, Debian 12 and 13.
DEBIANS = ("bookworm", "trixie")
# A change to one of these may change the verdict on any file.
LINT_RULES = {".clang-tidy", ".shellcheckrc", "tests/.clang-tidy", "tests/lint_model.h"}


@dataclasses.dataclass
class Test:
    name: str
    marks: set[str] = dataclasses.field(default_factory=set)
    paths: list[str] = dataclasses.field(default_factory=list)
    # The first path of each of its rows: the modules that it is mainly about.
    subjects: list[str] = dataclasses.field(default_factory=list)

    def is_named_by(self, name: str) -> bool:
        return self.name == name or self.name.startswith((name + "/", name + "@"))

    def is_touched_by(self, path: str) -> bool:
        script = "tests/" + self.name.partition("@")[0] + ".sh"
        if path == script:
            return True
        if path.endswith((".md", "_test.c")) or is_script(ROOT / path):
            # These belong to no module: only a row that names such files is touched.
            return any(fnmatch.fnmatch(path, one) for one in self.paths)
        suite = "tests/" + self.name.partition("/")[0]
        return is_below(path, [suite, *self.paths])


def is_below(path: str, folders: list[str]) -> bool:
    return any(path == folder or path.startswith(folder + "/") for folder in folders)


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


def planted_modules(folder: pathlib.Path) -> list[str]:
    patches = "".join(patch.read_text() for patch in folder.glob("*.patch"))
    return sorted(set(re.findall(r"^\+\+\+ b/(broker/\w+|\w+)/", patches, re.MULTILINE)))


def script_tests(name: str) -> list[Test]:
    """A script that takes an argument is one test for each: NAME@ARGUMENT."""
    if name in UPGRADES:
        *older, last = releases(UPGRADES[name])
        return [Test(f"{name}@{last}", {"ci"}), *(Test(f"{name}@{one}", {"rare"}) for one in older)]
    if name == "debian/fresh":
        return [Test(f"{name}@{codename}") for codename in DEBIANS]
    if name == "sim/seeds":
        return [Test(f"{name}@{row[0]}") for row in read_table(TESTS / "sim/scenarios.txt")]
    if name == "sim/planted":
        return [Test(f"{name}@{folder.name.removeprefix('planted_')}", paths=planted_modules(folder))
                for folder in sorted(TESTS.glob("sim/planted_*/"))]
    return [Test(name)]


def load_tests() -> list[Test]:
    rows = read_table(TESTS / "plan.txt")
    tests = [Test(row[0].removeprefix("+")) for row in rows if row[0].startswith("+")]
    for suite in [row[0] for row in rows if (TESTS / row[0]).is_dir()]:
        for script in sorted(filter(is_script, (TESTS / suite).iterdir())):
            tests += script_tests(f"{suite}/{script.stem}") if script.name != "run_seeds.sh" else []
    for name, marks, *paths in rows:
        named = [test for test in tests if name == "*" or test.is_named_by(name.removeprefix("+"))]
        missing = [path for path in paths if "*" not in path and not (ROOT / path).exists()]
        wrong = ([] if named else [name]) + missing + sorted(set(marks.split(",")) - MARKS - {"-"})
        if wrong:
            sys.exit(f"tests/plan.txt: the row {name} has unknown names: {' '.join(wrong)}")
        for test in named:
            if "rare" in marks:
                test.paths = paths
            elif "rare" not in test.marks:
                test.paths = test.paths + paths
            test.marks |= set(marks.split(",")) - {"-"}
            test.subjects += paths[:1]
    return tests


def changed_since(commit: str) -> list[str] | None:
    changed = git("diff", "--name-only", "--no-renames", commit, "--")
    new = git("ls-files", "--others", "--exclude-standard")
    return None if changed is None or new is None else changed.splitlines() + new.splitlines()


def last_passed() -> str | None:
    """The newest earlier commit that has passed `ci` or `all` on this machine."""
    record = pathlib.Path(os.environ.get("PASSED_COMMITS", ""))
    passed = set(record.read_text().split()) if record.is_file() else set()
    # A run on a clean checkout judges its commit, also when it is repeated.
    newest = "HEAD" if git("status", "--porcelain") else "HEAD^@"
    return next((commit for commit in (git("rev-list", newest) or "").split() if commit in passed), None)


def rotated(tests: list[Test]) -> list[Test]:
    """The tests in ROTATION parts, beginning with the part of this commit."""
    first = int(git("rev-parse", "HEAD") or "0", 16) % ROTATION
    return [test for part in range(ROTATION) for test in tests[(first + part) % ROTATION::ROTATION]]


def choose_for_ci(tests: list[Test]) -> tuple[list[Test], list[Test], list[str]]:
    """The tests that must run, those for spare time, and the files to lint. No file means all."""
    since = os.environ.get("SINCE") or last_passed()
    changed = changed_since(since or releases()[-1])
    if since and changed is None:
        sys.exit(f"run.sh: SINCE={since} is no commit of this checkout")
    always = [test for test in tests if test.marks & {"quick", "ci"}]
    rest = [test for test in tests if not test.marks & {"quick", "ci", "all"}]
    touched = [test for test in rotated(rest) if any(map(test.is_touched_by, changed or []))]
    runs_all_touched = bool(os.environ.get("SINCE") or (since and len(touched) <= TOUCHED_MAX))
    must = always + (touched if runs_all_touched else [])
    others = rotated([test for test in rest if test not in must and "rare" not in test.marks])
    must += others[:-(-len(others) // ROTATION)]
    spare = [] if runs_all_touched else touched + [test for test in others if test not in touched]
    spare = [test for test in spare if test not in must and not test.marks & {"long", "idle", "rare"}]
    if since:
        print(f"run.sh: the change since {since[:12]} touches {len(touched)} more tests"
              + ("" if runs_all_touched else ", so the time decides; SINCE runs them all"), file=sys.stderr)
    else:
        print("run.sh: the start of the change is unknown (SINCE), so the time decides", file=sys.stderr)
    if changed is None or LINT_RULES & set(changed):
        return must, spare, []
    return must, spare, [path for path in changed if (ROOT / path).is_file()] or ["tests/lint.sh"]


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
    quick = [test for test in tests if "quick" in test.marks and is_below(str(path), test.subjects)]
    own = choose_units(below[0] if top == "broker" else top) + quick
    return own or [test for test in tests if not test.marks & {"rare", "all"} and test.is_touched_by(str(path))]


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
    tests = load_tests()
    spare: list[Test] = []
    lint: list[str] = []
    if not arguments:
        must = [test for test in tests if "quick" in test.marks]
    elif arguments == ["all"]:
        must = tests
    elif arguments == ["ci"]:
        must, spare, lint = choose_for_ci(tests)
    else:
        must = list({test.name: test for name in arguments for test in choose_named(tests, name)}.values())
    # Begun last, a long test would run alone at the end.
    for test in sorted(must, key=lambda test: "long" not in test.marks):
        print(next((turn for turn in ("idle", "heavy") if turn in test.marks), "must"), test.name)
    for test in spare:
        print("spare", test.name)
    for path in lint:
        print("lint", path)


if __name__ == "__main__":
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    main(sys.argv[1:])
