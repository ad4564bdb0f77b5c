# SPDX-License-Identifier: Apache-2.0
"""Runs stories, each in a process and a network of its own, and prints their faults."""
import argparse
import json
import multiprocessing
import os
import shutil
import sys
import textwrap
import time
from collections import Counter
from multiprocessing.connection import wait
from pathlib import Path
from random import Random
from typing import Iterator

from sweep.client import Failed, Wrong
from sweep.nodes import TEST_DIR, enter_own_network

from .draw import draw, meetings, next_seed, possible_meetings
from .events import EVENTS, back, correct, heal
from .known import explain
from .stage import USERS, Stage
from .story import Story, parse, text_of


def play(stage: Stage, story: Story) -> None:
    stage.open()
    for line in story[1:]:
        stage.told.append(line)
        with (stage.home / "programs.log").open("a") as log:
            print(time.strftime("%T", time.gmtime()), line, file=log)
        if line.verb == "create":
            stage.create(**line.options)
        elif line.verb in USERS:
            stage.join(line)
        else:
            for user in stage.users:
                user.met.append(line.verb)
            EVENTS[line.verb].happen(stage, **line.options)
            stage.turn()
    heal(stage)  # A shortened story may end during a fault, or while a node is away.
    back(stage)
    correct(stage)
    stage.finish()


def run(name: str, story: Story) -> None:
    enter_own_network()
    began, stage = time.monotonic(), Stage(TEST_DIR / "memory" / name, story[0])
    kept = TEST_DIR / "failed" / name
    kept.mkdir(parents=True)
    (kept / "whole.story").write_text(text_of(story))
    try:
        play(stage, story)
    except (Failed, Wrong, AssertionError) as error:
        stage.note(stage.told[-1], str(error) or repr(error), [])
    finally:
        stage.close()
        for log in stage.home.glob("*.log"):
            shutil.copy(log, kept)
        shutil.rmtree(stage.cluster.stored)
    report = "".join(f"# {name}: {fault.line}: {fault.words}. Known: {explain(fault)}\n" for fault in stage.faults if explain(fault))
    faults = [fault for fault in stage.faults if not explain(fault)]
    for number, fault in enumerate(faults, 1):
        (kept / f"{number}.story").write_text(text_of(fault.story))
        report += f"not ok - {name}/{number}: {fault.line}: {fault.words}\n{textwrap.indent(text_of(fault.story), '    ')}"
    if not faults:
        shutil.rmtree(kept)
        report += f"ok - {name} ({time.monotonic() - began:.0f} s)\n"
    print(report, end="", flush=True)
    sys.exit(bool(faults))


def stories(arguments: argparse.Namespace) -> Iterator[tuple[str, Story]]:
    for name in arguments.stories:
        yield (name, draw(int(name))) if name.isdigit() else (Path(name).stem, parse(Path(name).read_text()))
    if arguments.stories:
        return
    counts = Counter(json.loads(arguments.counts.read_text()) if arguments.counts.exists() else {})
    random, end = Random(os.environ["TEST_SEED"]), time.monotonic() + 60 * arguments.minutes
    while time.monotonic() < end:
        story = draw(seed := next_seed(random, counts))
        counts.update(meetings(story))
        arguments.counts.write_text(json.dumps(counts, indent=0, sort_keys=True))
        yield str(seed), story
    print(f"# {len(counts)} of {possible_meetings()} meetings of a kind of user with an ordered pair of events were drawn")


def main() -> int:
    parser = argparse.ArgumentParser(prog="fresh.sh", description=__doc__)
    parser.add_argument("stories", nargs="*", metavar="SEED|FILE", help="without any, fresh stories are drawn")
    parser.add_argument("--minutes", type=float, default=10, help="how long to begin fresh stories")
    parser.add_argument("--jobs", type=int, default=3, help="how many stories run at a time")
    parser.add_argument("--counts", type=Path, default=TEST_DIR / "counts", help="a file that keeps the counts between runs")
    parser.add_argument("--print", action="store_true", help="only print the named stories")
    arguments = parser.parse_args()
    if arguments.print and not arguments.stories:
        parser.error("--print needs a seed")
    processes = []
    for name, story in stories(arguments):
        if arguments.print:
            print(text_of(story))
            continue
        processes.append(multiprocessing.get_context("fork").Process(target=run, args=(name, story), name=name))
        processes[-1].start()
        while len(running := multiprocessing.active_children()) >= arguments.jobs:
            wait([process.sentinel for process in running], 1)
    for process in processes:
        process.join()
    return any(process.exitcode != 0 for process in processes)


sys.exit(main())
