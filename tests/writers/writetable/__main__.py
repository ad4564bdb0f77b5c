# SPDX-License-Identifier: Apache-2.0
"""Chooses the cells, and runs those of each state side by side. See ../README.md."""

import argparse
import collections
import fnmatch
import itertools
import os
import pathlib
import random
import re
import resource
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from . import cluster
from .cell import STUCK, Cell
from .cluster import STATES, State, Stuck
from .files import FILES
from .impossible import excuse
from .stored import LOST
from .writers import WRITERS

ROOT = pathlib.Path(__file__).resolve().parents[3]
AT_WORK, IN_FAULT = 12, 96  # Cells at a time. In a fault they mostly wait.
LATE_SECONDS = 5  # An unended line may appear just after the last close.


def every_cell() -> Iterator[Cell]:
    for state, file, writer, has_newline in itertools.product(STATES, FILES, WRITERS, (True, False)):
        if file.how == "inherited" and (not writer.can_inherit or state.name == "beside"):
            continue  # Nobody else can open that file.
        for mount, size in itertools.product(state.mounts, file.sizes):
            if mount == "node" or not file.needs_node:
                yield Cell(state, mount, file, writer, size, has_newline)
                if state.is_fault and writer.opens_early and size == "short" and not file.holds:
                    yield Cell(state, mount, file, writer, size, has_newline, is_early=True)


def slice_of(cells: list[Cell]) -> list[Cell]:
    """For each file it draws the writers and endings that the state has had least."""
    random.Random(os.environ["TEST_SEED"]).shuffle(cells)
    groups = collections.defaultdict(list)
    for cell in cells:
        if cell.writer.name != "dotnet":
            groups[cell.state, cell.mount_name, cell.file.name, cell.has_newline].append(cell)
    uses: collections.Counter[object] = collections.Counter()
    chosen = []
    for group in groups.values():
        chosen.append(min(group, key=lambda cell: uses[cell.state, cell.writer, cell.has_newline]))
        uses[chosen[-1].state, chosen[-1].writer, chosen[-1].has_newline] += 1
    return chosen


def kinds_without_row() -> list[str]:
    sys.path.insert(0, str(ROOT / "tests/mount"))
    from kinds import recipes, samples
    written = {kind for kind, rows in recipes.RECIPES.items() if any(isinstance(row, samples.Writer) for row in rows)}
    return sorted(written ^ {file.kind for file in FILES})


def for_each(cells: list[Cell], at_once: int, action: Callable[[Cell], object]) -> None:
    with ThreadPoolExecutor(at_once) as pool:
        try:
            list(pool.map(action, cells))
        finally:
            pool.shutdown(cancel_futures=True)


def make_places(cells: list[Cell]) -> list[str]:
    topics = {cell.place: (cell.file.partitions, cell.file.refusal.settings if cell.is_refused else {})
              for cell in cells if cell.file.partitions}
    cluster.create_topics(topics)
    for mount in cluster.JUDGE, *(mount.path for mount in cluster.MOUNTS):
        cluster.require(f"{mount} shows the topics", lambda: " ".join(topics.keys() - set(os.listdir(mount))))
    for_each(cells, AT_WORK, Cell.prepare)
    return list(topics)


def write_and_judge(cell: Cell) -> None:
    """What a writer has been told is stored is there when it ends, unless only its last close could store it."""
    cell.write()
    is_late = not (cell.has_newline or cell.file.keeps_newline or cell.file.kind == "value" or cell.file.how == "sync")
    if not (is_late or cell.is_refused or cell.problem) and cell.judge() == LOST:
        cell.problem = "succeeded, but another node does not see it yet"


def judge_at_end(cells: list[Cell]) -> None:
    """Looks at every place again, because a write that has failed might be stored later."""
    deadline = time.monotonic() + LATE_SECONDS * cluster.PATIENCE

    def judge(cell: Cell) -> None:
        verdicts = []

        def is_missing() -> str:
            verdicts.append(cell.judge())
            return LOST * (verdicts[-1] == LOST and not cell.is_refused and time.monotonic() < deadline)
        unread = cluster.wait_for(30, is_missing)
        if cell.problem != STUCK:
            cell.problem = unread or verdicts[-1] or cell.problem
    for_each(cells, AT_WORK, judge)


def run_state(state: State, cells: list[Cell]) -> None:
    topics = make_places(cells)
    used = [mount for mount in cluster.MOUNTS if not state.is_fault or any(cell.mount is mount for cell in cells)]
    for mount in used:
        mount.forget_errors()
    if state.is_fault:
        for_each([cell for cell in cells if cell.holds or cell.is_early], AT_WORK, Cell.start)
        cluster.ask_shell(f"enter_{state.name}")
        for_each(cells, IN_FAULT, Cell.write)
        cluster.ask_shell(f"leave_{state.name}")
        cluster.await_health()
    else:
        for_each(cells, AT_WORK, write_and_judge)
    for mount in used:
        mount.read_errors()
    judge_at_end(cells)
    for mount in used:
        mount.read_errors()
    cluster.delete_topics(topics)


def check(words: str, problems: list[str]) -> bool:
    print(f"{'not ok' if problems else 'ok'} - {words}", *problems, sep="\n  ")
    return not problems


def report(state: State, cells: list[Cell]) -> bool:
    passed = True
    for mount, file in itertools.product(state.mounts, FILES):
        row = [cell for cell in cells if cell.mount_name == mount and cell.file is file]
        failed = collections.defaultdict(list)
        for cell in row:
            if cell.problem and not excuse(cell):
                failed[cell.problem].append(cell)
        problems = [f"{problem}: {' '.join(sorted(str(cell).split('/', 3)[3] for cell in alike))}\n"
                    f"    {alike[0]}: {alike[0].evidence():.700}" for problem, alike in failed.items()]
        passed &= not row or check(f"{state.name}/{mount}/{file.name}: {len(row)} cells", problems)
    return passed


def main() -> bool:
    parser = argparse.ArgumentParser(prog="tests/writers/whole.sh")
    parser.add_argument("--slice", action="store_true")
    parts = ("states", "mounts", "files", "writers", "sizes", "endings")
    for part in parts:
        parser.add_argument(f"--{part}", default="*", metavar="PATTERN,...")
    options = parser.parse_args()
    wanted = [re.compile("|".join(map(fnmatch.translate, getattr(options, part).split(",")))) for part in parts]
    cells = [cell for cell in every_cell() if all(map(re.Pattern.match, wanted, str(cell).split("/")))]
    cells = slice_of(cells) if options.slice else cells
    random.Random(os.environ["TEST_SEED"]).shuffle(cells)
    for number, cell in enumerate(cells):
        cell.place = f"p{number:05}"
    passed = check("the options choose a cell", [] if cells else ["none"])
    passed &= check("each kind of file that takes writes has a row", kinds_without_row())

    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    (cluster.DIRECTORY / "payloads").mkdir()
    cluster.create_topics({"jobs": (1, {}), "probe": (3, {})})
    cluster.await_health()
    cluster.run_step("put jobs/0 " + "job\n" * 20)
    cluster.run_step("put .schemas/.compatibility NONE\n")
    for state in STATES:
        began, own = time.monotonic(), [cell for cell in cells if cell.state is state]
        if own:
            run_state(state, own)
            passed &= report(state, own)
            excused = collections.Counter(excuse(cell) for cell in own if cell.problem and excuse(cell))
            print(f"# {state.name}: {len(own)} cells in {time.monotonic() - began:.0f} s, "
                  f"{sum(not cell.has_succeeded() for cell in own)} with a failed write; impossible: {dict(excused)}")
    return passed


try:
    sys.exit(not main())
except Stuck as stuck:
    sys.exit(f"not ok - {stuck}")
