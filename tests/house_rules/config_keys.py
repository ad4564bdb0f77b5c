# SPDX-License-Identifier: Apache-2.0
"""Checks that the product reads each configuration key."""

import pathlib
import re
from collections.abc import Iterator

from house_rules.modules import room_of
from house_rules.sources import Tidy


def config_rows(tidy: Tidy) -> Iterator[tuple[pathlib.Path, int, str, str]]:
    """(path, line, scope, text) of each row of the table of configuration keys."""
    for path, text in tidy.texts.items():
        if path.parts[:2] != ("broker", "config") or path.suffix != ".inc":
            continue
        for row in re.finditer(r"^(NODE|TOPIC)_\w+\((.*?)\),$(?=\n\w|\n/\*|\Z)", text,
                               re.DOTALL | re.MULTILINE):
            yield path, text.count("\n", 0, row.start()) + 1, row.group(1), row.group(2)


def check_config_keys(tidy: Tidy) -> None:
    """A key is read somewhere, or its row says that it has no effect."""
    named = set()
    for path, text in tidy.texts.items():
        if room_of(path) is not None and path.suffix in (".c", ".h") and path.name not in (
                "config_check.c", "config_rows.c", "config_set.c"):
            named.update(re.findall(r'"([a-z][a-z0-9.]+)"', text))
    # A group's key is read with its node key and its bounds.
    for key, bounds in re.findall(r'^GROUP_(?:NUMBER|LIST)\("([a-z.]+)"(.*?)\),$', tidy.texts[
            pathlib.Path("broker/config/config_rows_group_types.inc")], re.DOTALL | re.MULTILINE):
        if key in named:
            named.update(["group." + key, *re.findall(r'"(group\.[a-z.]+)"', bounds)])
    # Keys that stand in for another: read with that.
    stands_for = {key: other for other, key in re.findall(
        r'\{"([a-z.]+)", "([a-z.]+)", \d+\}', tidy.texts[pathlib.Path("broker/config/config_set.c")])}
    rows = list(config_rows(tidy))
    if len(rows) < 150:
        tidy.say("broker/config/config_rows.c", 0, f"{len(rows)} rows found: tests/house_rules/config_keys.py cannot read them")
    for path, line, scope, text in rows:
        strings = re.findall(r'"([^"]*)"', text)
        key, flagged = strings[0], re.search(r"\b(NO_EFFECT|ACCEPTED|IGNORED)\b", text) is not None
        # The default of a topic's key is read with that.
        topics = [re.findall(r'"([^"]*)"', other)[0] for _, _, kind, other in rows
                  if kind == "TOPIC" and scope == "NODE" and f'"{stands_for.get(key, key)}"' in other]
        read = bool(named & {key, stands_for.get(key, key), *topics})
        one_value = len(strings) > 2 and strings[1] == strings[2]
        if read and flagged:
            tidy.say(path, line, f"{key} is read somewhere: its row says that it has no effect")
        if not read and not flagged and not one_value:
            tidy.say(path, line, f"nothing reads {key}: say so in its row, or take it out")
