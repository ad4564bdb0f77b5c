#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the product's functions that no test has executed: untested.py MARKS_DIRECTORY PROGRAM...

tests/function_marker.c makes the marks. The source is that of the current directory.
"""

import pathlib
import re
import subprocess
import sys

sys.dont_write_bytecode = True
from house_rules.sources import functions_of

PRODUCT = ("broker", "fs", "replicate")


def readelf(option: str, program: str) -> str:
    return subprocess.run(["readelf", "-W", option, program], capture_output=True, text=True, check=True).stdout


def executed_in(program: str, directory: pathlib.Path) -> set[tuple[str, str]]:
    """Pairs of a file's name and a function. A function that is not static has the name ""."""
    build_id = re.search(r"Build ID: (\w+)", readelf("--notes", program))
    if build_id is None or not (directory / build_id[1]).exists():
        return set()
    marks = (directory / build_id[1]).read_bytes()
    executed = set()
    file = ""
    for line in readelf("--syms", program).splitlines():
        match line.split():
            case [_, _, _, "FILE", _, _, _, name]:
                file = name
            case [_, value, _, "FUNC", binding, _, _, name]:
                address = int(value, 16)
                if address < len(marks) and marks[address]:
                    executed.add((file if binding == "LOCAL" else "", name.partition(".")[0]))
    return executed


def main(directory: str, *programs: str) -> None:
    executed = set().union(*(executed_in(program, pathlib.Path(directory)) for program in programs))
    total = untested = 0
    for path in sorted(path for top in PRODUCT for path in pathlib.Path(top).rglob("*.c")):
        for line, _, name in functions_of(path.read_text().splitlines()):
            total += 1
            if not executed & {(path.name, name), ("", name)}:
                untested += 1
                print(f"{path}:{line}: {name}")
    print(f"no test has executed {untested} of {total} functions")


if __name__ == "__main__":
    main(*sys.argv[1:])
