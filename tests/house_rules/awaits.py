# SPDX-License-Identifier: Apache-2.0
"""The rules for functions that suspend a procedure."""

import pathlib
import re

from house_rules.modules import room_of
from house_rules.sources import Tidy, functions_of, is_c


def closing_bracket(text: str, opening: int) -> int:
    depth = 0
    for position in range(opening, len(text)):
        depth += (text[position] in "({") - (text[position] in ")}")
        if depth == 0:
            return position
    return len(text)


def catalog_pointers_across_awaits(code: str, awaits: set[str]) -> set[str]:
    """Follows the text of a function, and a loop once more from its head.

    tests/sim/borrowed.h finds more kinds of pointer, but the simulator runs neither fs/ nor the commands.
    """
    names = re.findall(r"struct catalog_(?:topic|partition|node) \*(\w+)\b(?!\()", code)
    loops = [(loop.start(), loop.end(), closing_bracket(code, head_end + 2))
             for loop in re.finditer(r"\b(?:while (?=\()|for \([^;]*;)", code)
             if code.startswith(" {", (head_end := closing_bracket(code, code.index("(", loop.start()))) + 1)]
    stale = set()
    for call in re.finditer(r"(?<!return )\b(\w+_await)\(", code):
        if call.start() < code.index("{") or call.group(1) not in awaits:
            continue
        end = closing_bracket(code, call.end() - 1)
        ways = [code[end:]] + [code[end:last] + code[head:end] for first, head, last in loops if first < end < last]
        for name in names:
            word = rf"(?<![\w.>]){name}\b"
            for way in ways:
                use = re.search(word, way)
                if use and not re.match(rf" =\s((?!{word})[^;{{])*[;{{]", way[use.end():]) and \
                        way[use.start() - 1] not in "&*":
                    stale.add(name)
    return stale


def check_awaits(tidy: Tidy) -> None:
    """The first two rules of broker/base/procedure.h. An await is a function that reaches one of that file's."""
    comment_or_literal = re.compile(r"""/\*.*?\*/|"(\\.|[^"\\])*"|'(\\.|[^'\\])'""", re.DOTALL)
    functions = []
    for path, text in tidy.texts.items():
        lines = text.splitlines() if is_c(path) and "_await(" in text else []
        for first, last, name in functions_of(lines):
            code = comment_or_literal.sub("", "\n".join(lines[first - 1:last]))
            functions.append((path, first, name, code, set(re.findall(r"(\w+_await)\(", code.partition("{")[2]))))
    statics = {(path, name) for path, _, name, code, _ in functions if code.startswith("static") and path.suffix == ".c"}

    def symbol(path: pathlib.Path, name: str) -> str:
        return f"{path}:{name}" if (path, name) in statics else name

    awaits = {"operation_await", "pause_await", "signal_await", "children_await", "each_await", "item_await"}
    while more := {symbol(path, name) for path, _, name, _, calls in functions
                   if any(symbol(path, call) in awaits for call in calls)} - awaits:
        awaits |= more
    exempt = set(tidy.texts[pathlib.Path("tests/lint.exempt")].splitlines())
    for path, first, name, code, calls in functions:
        if name.endswith("_await") and symbol(path, name) not in awaits and str(path) not in exempt:
            tidy.say(path, first, f"{name} never suspends a procedure, so its name does not end in _await")
        waits = {call for call in calls if symbol(path, call) in awaits}
        if not waits or room_of(path) is None:
            continue
        if not name.endswith(("_await", "_run")):
            tidy.say(path, first, f"{name} waits, so its name ends in _await, or in _run for a procedure's body")
        if re.search(r"\berrno\b", code):
            tidy.say(path, first, f"{name} may change its thread, and errno would be the former thread's")
        for loop in re.finditer(r"^( +)catalog_for_\w+\(.*\n(?:\1 .*\n|\n)*", code, re.MULTILINE):
            if waits.intersection(re.findall(r"(?<!return )\b(\w+_await)\(", loop.group())):
                tidy.say(path, first, f"{name} awaits inside a loop over the catalog, which may change meanwhile")
        for pointer in catalog_pointers_across_awaits(code, waits):
            tidy.say(path, first, f"{name} uses {pointer} after an await: look it up again")
