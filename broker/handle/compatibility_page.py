#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rewrites the two tables of APIs in apis.md from the handler table and the wire schemas.

The rest of the page is edited by hand. With --check nothing is written, and a stale page is exit status 1.
"""
import argparse
import difflib
import pathlib
import re
import sys

HERE = pathlib.Path(__file__).resolve().parent
PAGE = HERE.parents[1] / "examples/manual/apis.md"

sys.dont_write_bytecode = True
sys.path.insert(0, str(HERE.parent / "wire"))

import schema  # noqa: E402

# The APIs that a broker of Apache Kafka 4.4 offers for features that began without a handler here.
# One that gets a handler leaves the page's list. tests/wire/facts_test.py compares the page with Kafka's jars.
FEATURES = {
    "client metrics": {71: "GetTelemetrySubscriptions", 72: "PushTelemetry"},
}


def served_apis() -> list[schema.Schema]:
    """The schema of each API that has a row for clients, by key."""
    table = (HERE / "request.c").read_text(encoding="utf-8")
    names = re.findall(r"\{API_(\w+),\s+handle_\w+,\s+FOR_CLIENTS\b", table)
    schemas = map(schema.load, (HERE.parent / "wire" / "schema").glob("*.schema"))
    by_name = {schema.snake(api.name).upper(): api for api in schemas if api.key is not None}
    return sorted((by_name[name] for name in names), key=lambda api: api.key)


def versions_of(api: schema.Schema) -> str:
    first, last = api.request.versions
    return str(first) if first == last else f"{first}-{last}"


def with_table(page: str, columns: str, rows: list[str]) -> str:
    """The page with these rows in the table that has these columns."""
    head = f"{columns}\n|---|---|---|\n"
    before, found, rest = page.partition(head)
    if not found:
        sys.exit(f"{PAGE} has no table with the columns {columns}")
    return before + head + "".join(f"{row}\n" for row in rows) + re.sub(r"\A(\|.*\n)*", "", rest)


def current(page: str) -> str:
    served = served_apis()
    keys = {api.key for api in served}
    missing = sorted((key, name, feature) for feature, apis in FEATURES.items()
                     for key, name in apis.items() if key not in keys)
    page = with_table(page, "| key | API | versions |",
                      [f"| {api.key} | {api.name} | {versions_of(api)} |" for api in served])
    return with_table(page, "| key | API | feature |",
                      [f"| {key} | {name} | {feature} |" for key, name, feature in missing])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="only compare")
    arguments = parser.parse_args()
    page = PAGE.read_text(encoding="utf-8")
    wanted = current(page)
    if wanted == page:
        return 0
    if not arguments.check:
        PAGE.write_text(wanted, encoding="utf-8")
        return 0
    print("\n".join(difflib.unified_diff(page.splitlines(), wanted.splitlines(), "page", "code", lineterm="", n=0)))
    print(f"{PAGE} is stale: run {pathlib.Path(__file__).resolve()}")
    return 1


if __name__ == "__main__":
    sys.exit(main())
