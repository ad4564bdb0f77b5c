# SPDX-License-Identifier: Apache-2.0
"""Writes measured rows into the tables of the Markdown pages."""

import argparse
import pathlib
import re
import statistics
import sys
import typing

import run
from table import Bench

FIGURES = pathlib.Path("tests/bench/figures.md")
README = pathlib.Path("README.md")


def add_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--write", action="store_true", help="puts the results into the pages")
    parser.add_argument("--tree", type=pathlib.Path, help="a copy of the source tree, for a trial of --write")


def root_for(bench: Bench) -> pathlib.Path | None:
    """The tree whose pages get the results, if any."""
    if not bench.arguments.write:
        return None
    if not bench.arguments.tree and (bench.scale != 1 or bench.arguments.rounds < 3):
        sys.exit("--write needs the full work and three rounds, as the pages describe. For a trial, add --tree")
    return bench.arguments.tree or run.ROOT


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 10 else f"{value:.1f}" if value >= 1 else f"{value:.2g}"


def median_and_range(values: list[float]) -> str:
    low, middle, high = (number(value) for value in (min(values), statistics.median(values), max(values)))
    return middle if low == high else f"{middle} ({low}–{high})"


def write_row(page: pathlib.Path, name: str, head: typing.Sequence[str], cells: typing.Sequence[str]) -> None:
    """Changes the table below the line <!--NAME-->. The row replaces the one with the same first cell, or is
    appended. A table with other columns is replaced as a whole."""
    text = page.read_text()
    found = re.search(rf"^<!--{name}-->\n((?:\n(?:\|.*\n)+)?)", text, re.M)
    if found is None:
        raise RuntimeError(f"{page} lacks the line <!--{name}-->")
    top = [f"|{'|'.join(head)}|", "|---" * len(head) + "|"]
    lines = found[1].strip().splitlines()
    rows = {line.split("|")[1]: line for line in lines[2:]} if lines[:2] == top else {}
    rows[cells[0]] = f"|{'|'.join(cells)}|"
    page.write_text(text[:found.start(1)] + "\n".join(["", *top, *rows.values(), ""]) + text[found.end(1):])
