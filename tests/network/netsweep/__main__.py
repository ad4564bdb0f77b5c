# SPDX-License-Identifier: Apache-2.0
"""Gives three nodes one fault of the network at a time. README.md says how."""
import argparse
import fnmatch
import os
import shutil
import subprocess
import sys
from concurrent import futures
from pathlib import Path

from .cases import NAMES
from .hosts import CONTAINED


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/network/whole.sh", description=__doc__)
    parser.add_argument("patterns", nargs="*", default=["*"], metavar="FAULT[/PLACE]", help="the cases to run, with wildcards")
    parser.add_argument("--list", action="store_true", help="print the cases, and run none")
    parser.add_argument("--jobs", type=int, default=2 * len(os.sched_getaffinity(0)), help="the clusters that run at once")
    parser.add_argument("--seconds", type=float, default=0, help="how long a fault lasts at least")
    parser.add_argument("--keep", type=Path, metavar="DIRECTORY", help="keep the logs of all cases there")
    return parser.parse_args()


def run_case(name: str, options: argparse.Namespace) -> bool:
    home = (options.keep or Path(os.environ["TEST_DIR"]) / "failed").resolve() / name.replace("/", ".")
    shutil.rmtree(home, ignore_errors=True)
    home.mkdir(parents=True)
    trial = subprocess.run([*CONTAINED, sys.executable, "-Bum", "netsweep.trial", name, home, str(options.seconds)],
                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    is_passed = trial.returncode == 0
    lines = trial.stdout.splitlines() + ([] if is_passed else [f"the logs are in {home}"])
    sys.stdout.write(f"{'ok' if is_passed else 'not ok'} - {name}: " + "\n#   ".join(lines) + "\n")
    if is_passed and not options.keep:
        shutil.rmtree(home)
    return is_passed


def main() -> int:
    options = parse_arguments()
    names: list[str] = []
    for pattern in options.patterns:
        found = fnmatch.filter(NAMES, pattern if "/" in pattern else f"{pattern}/*")
        if not found:
            sys.exit(f"no case has the name {pattern}")
        names += [name for name in found if name not in names]
    if options.list:
        print(*names, sep="\n")
        return 0
    print("# Each case gives the longest stall of each client in seconds. Those in brackets have no deadline.")
    with futures.ThreadPoolExecutor(options.jobs) as pool:
        passed = list(pool.map(lambda name: run_case(name, options), names))
    print(f"# {len(names)} cases, of which {passed.count(False)} failed")
    return 0 if all(passed) else 1


sys.exit(main())
