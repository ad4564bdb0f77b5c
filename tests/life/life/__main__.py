# SPDX-License-Identifier: Apache-2.0
"""Runs stories, each in a process and a network of its own, and prints their faults."""
import argparse
import multiprocessing
import os
import shutil
import sys
import textwrap
import time
import traceback
from collections import Counter
from multiprocessing.connection import wait
from multiprocessing.process import BaseProcess
from pathlib import Path
from random import Random
from typing import Iterator

from sweep.client import Failed, Wrong
from sweep.nodes import TEST_DIR, enter_own_network

from .draw import draw
from .events import EVENTS, missing_ends
from .known import explain
from .meetings import Meeting, Record, meetings_in
from .stage import USERS, Stage
from .story import Line, Story, parse, text_of
from .writers import WRITERS


def let_happen(stage: Stage, event: Line) -> None:
    for user in list(stage.users):
        stage.ask(user, user.expect_event)
        user.met.append(event.verb)
    EVENTS[event.verb].happen(stage, **event.options)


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
            let_happen(stage, line)
            stage.turn()
    for verb in missing_ends(stage):
        let_happen(stage, Line(verb, {}))
    stage.finish()


def run(name: str, story: Story, record: Record) -> None:
    enter_own_network()
    began, stage = time.time(), Stage(TEST_DIR / "memory" / name, story[0])
    kept = TEST_DIR / "failed" / name
    kept.mkdir(parents=True)
    (kept / "whole.story").write_text(text_of(story))
    try:
        play(stage, story)
    except (Failed, Wrong, AssertionError) as error:
        stage.note(stage.told[-1], str(error) or repr(error), [])
    except Exception:  # A fault of the test itself. The record must not leave that story out.
        stage.note(stage.told[-1], traceback.format_exc(), [])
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
        report += f"ok - {name} ({time.time() - began:.0f} s)\n"
    dropped = [fault.line for fault in stage.faults if fault.line.verb in USERS]  # A user leaves the story at a known fault.
    record.add(name, began, len(faults), meetings_in([line for line in story if line not in dropped]))
    print(report, end="", flush=True)
    sys.exit(bool(faults))


def stories(arguments: argparse.Namespace, record: Record) -> Iterator[tuple[str, Story]]:
    for name in arguments.stories:
        yield (name, draw(int(name), Counter(), arguments.writer)) if name.isdigit() else (Path(name).stem, parse(Path(name).read_text()))
    random, end = Random(os.environ["TEST_SEED"]), time.monotonic() + 60 * arguments.minutes
    drawn: dict[str, set[Meeting]] = {}
    while not arguments.stories and time.monotonic() < end:
        record.refresh()
        playing = Counter(meeting for process in multiprocessing.active_children() for meeting in drawn[process.name])
        story = draw(seed := random.randrange(1 << 32), record.counts + playing, arguments.writer)
        drawn[name := f"fresh-{seed:x}"] = meetings_in(story)
        yield name, story


def wait_for_stories(running: list[BaseProcess], most: int) -> int:
    """Waits until at most so many stories run. Returns the number of those that ended with a fault."""
    failed = 0
    while len(running) > most:
        wait([process.sentinel for process in running], 1)
        for process in [process for process in running if not process.is_alive()]:
            running.remove(process)
            failed += process.exitcode != 0
            process.close()  # Later stories would inherit its pipes, and select() takes no descriptor above 1023.
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(prog="fresh.sh", description=__doc__)
    parser.add_argument("stories", nargs="*", metavar="SEED|FILE", help="without any, fresh stories are drawn")
    parser.add_argument("--minutes", type=float, default=10, help="how long to begin fresh stories")
    parser.add_argument("--jobs", type=int, default=3, help="how many stories run at a time")
    parser.add_argument("--record", type=Path, default=TEST_DIR / "record", help="a file that keeps the played stories' meetings between runs")
    parser.add_argument("--writer", choices=list(WRITERS), help="each drawn story has this writer in at least half of its topics")
    parser.add_argument("--print", action="store_true", help="only print the named stories")
    arguments = parser.parse_args()
    if arguments.print and not arguments.stories:
        parser.error("--print needs a seed")
    running: list[BaseProcess] = []
    failed, record = 0, Record(arguments.record)
    for name, story in stories(arguments, record):
        if arguments.print:
            print(text_of(story))
            continue
        running.append(multiprocessing.get_context("fork").Process(target=run, args=(name, story, record), name=name))
        running[-1].start()
        failed += wait_for_stories(running, arguments.jobs - 1)
    failed += wait_for_stories(running, 0)
    if not arguments.stories:
        print(record.summary())
    return failed > 0


sys.exit(main())
