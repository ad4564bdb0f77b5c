#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the product's functions that the product never calls, and the needless rows of tests/uncalled.exempt.

The source is that of the current directory. It goes by names, so a namesake that is called hides a function.
"""

import pathlib
import re
import sys
from fnmatch import fnmatchcase

sys.dont_write_bytecode = True
from house_rules.sources import functions_of

PRODUCT = ("broker", "fs", "replicate")
SUFFIXES = (".c", ".h", ".inc", ".cc", ".hh")
EXEMPT = pathlib.Path("tests/uncalled.exempt")
COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])+'""", re.DOTALL)
# An include, the name in a declaration or definition, a tag, or a member.
NO_CALL = re.compile(r"^#include.*|^(?:[a-z_][^\n;{}()=]*[ *])?[a-z]\w*\(|(?:\b(?:struct|enum|union) |\.|->)\w+", re.MULTILINE)


def find_uncalled() -> dict[str, str]:
    """The place of each such function, by its name."""
    places: dict[str, str] = {}
    named = {"main"}
    for path in sorted(path for folder in PRODUCT for path in pathlib.Path(folder).rglob("*") if path.suffix in SUFFIXES):
        code = COMMENT_OR_LITERAL.sub(lambda match: "\n" * match[0].count("\n"), path.read_text())
        named.update(re.findall(r"\w+", NO_CALL.sub(" ", code)))
        if path.suffix in (".c", ".h"):
            places.update((name, f"{path}:{line}") for line, _, name in functions_of(code.splitlines()))
    return {name: place for name, place in places.items() if name not in named}


def main() -> int:
    uncalled = find_uncalled()
    patterns = re.sub("#.*", "", EXEMPT.read_text()).split()
    faults = [f"{place}: the product never calls {name}: delete it, or move it into the tests"
              for name, place in uncalled.items() if not any(fnmatchcase(name, pattern) for pattern in patterns)]
    faults += [f"{EXEMPT}: {pattern} needs no exemption"
               for pattern in patterns if not any(fnmatchcase(name, pattern) for name in uncalled)]
    for fault in faults:
        print(fault)
    return int(bool(faults))


if __name__ == "__main__":
    sys.exit(main())
