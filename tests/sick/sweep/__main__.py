# SPDX-License-Identifier: Apache-2.0
"""Gives one node a fault or two at a time, and counts the outcomes. README.md says how."""
import argparse
import collections
import fnmatch
import multiprocessing
import os
import random
import sys
from concurrent import futures

from .cases import LAYOUT_OF, Plan, cases_of, pack
from .image import LAYOUTS, Image, build
from .kinds import unknown_files
from .outcomes import Outcome, Result
from .trial import run_plan

SIZES = (3, 1)
SLICE = {"logs": 3, "node": 5}  # The number of trials for each size of cluster.


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/sick/whole.sh", description=__doc__)
    parser.add_argument("patterns", nargs="*", default=["*"], metavar="NODES/MOMENT/FAMILY/FILE/FAULT",
                        help="the cases to run; each part may have wildcards, and the last parts may be left out")
    parser.add_argument("--slice", action="store_true", help="run only a few trials, which TEST_SEED chooses")
    parser.add_argument("--list", action="store_true", help="print the cases, and run none")
    parser.add_argument("--jobs", type=int, default=6 * len(os.sched_getaffinity(0)), help="the clusters that run at once")
    parser.add_argument("--seconds", type=int, default=45, help="how long three nodes may take for a right answer or a repair")
    return parser.parse_args()


def is_chosen(patterns: list[str], *parts: object) -> bool:
    """A part that is None matches anything."""
    return any(all(part is None or fnmatch.fnmatchcase(str(part), wanted) for part, wanted in zip(parts, pattern.split("/")))
               for pattern in patterns)


def plans_for(image: Image, options: argparse.Namespace) -> list[Plan]:
    for data in (image.data("stopped"), image.data("killed"), *image.older_copies()):
        if unknown := unknown_files(data):
            sys.exit(f"not ok - kinds.py knows every kind of file (it lacks {unknown[0].relative_to(data)})")
    cases = [case for case in cases_of(image) if is_chosen(options.patterns, *str(case).split("/"))]
    if not options.slice:
        return pack(image, cases)
    cases.sort(key=lambda case: random.Random(f"{os.environ['TEST_SEED']} slice {case}").random())
    # Every slice has the clean-up that operators of Kafka are used to: `rm -r *-delete` and old segments.
    clean_up = [case for case in cases if (case.moment, case.second) == ("stopped", "no-era")]
    return pack(image, [case for case in cases if case not in clean_up])[:SLICE[image.layout]] + pack(image, clean_up)


def run_plans(pool: futures.Executor, plans: list[Plan], seconds: int) -> list[Result]:
    results = []
    pending = {pool.submit(run_plan, plan, seconds) for plan in plans}
    while pending:
        done, pending = futures.wait(pending, return_when=futures.FIRST_COMPLETED)
        for job in done:
            if job.exception():  # Otherwise all other trials would run before the error shows.
                pool.shutdown(cancel_futures=True)
            found, smaller = job.result()
            pending |= {pool.submit(run_plan, plan, seconds) for plan in smaller}
            for result in found:
                print(f"{'#' if result.is_allowed() else 'not ok -'} {result.case}: {result.outcome.value}: {result.detail}".rstrip(": "))
            results += found
    return results


def print_counts(results: list[Result]) -> None:
    counts = collections.Counter((result.outcome, result.case.size) for result in results)
    print("# 3 nodes  1 node")
    for outcome in Outcome:
        print(f"# {counts[outcome, 3]:7} {counts[outcome, 1]:7}  {outcome.value}")
    print(f"# {len(results)} cases, of which {sum(not result.is_allowed() for result in results)} failed")


def main() -> int:
    options = parse_arguments()
    images = [Image(size, layout) for size in SIZES for layout in (list(SLICE) if options.slice else list(LAYOUTS))
              if any(is_chosen(options.patterns, size, None, family) for family in LAYOUT_OF if LAYOUT_OF[family] == layout)]
    with futures.ProcessPoolExecutor(options.jobs, multiprocessing.get_context("fork")) as pool:
        plans = [plan for image in list(pool.map(build, images)) for plan in plans_for(image, options)]
        if not plans:
            sys.exit("no case has such a name")
        print(f"# {sum(len(plan.cases) for plan in plans)} cases in {len(plans)} trials")
        if options.list:
            print(*(case for plan in plans for case in plan.cases), sep="\n")
            return 0
        random.Random(0).shuffle(plans)  # Trials that compute then run beside trials that wait. The long ones begin first.
        plans.sort(key=lambda plan: len(plan.cases) < 10)
        results = run_plans(pool, plans, options.seconds)
    print_counts(results)
    return 0 if all(result.is_allowed() for result in results) else 1


sys.exit(main())
