#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints each reference such as "FILES in topicfs(1)" whose page lacks that heading: headings.py DIRECTORY..."""
import pathlib
import re
import sys
from collections.abc import Iterator

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "examples" / "manual"
REFERENCE = re.compile(r"""(?:\b([A-Z][A-Z' ]+)|"([A-Z][\w' ]+)") in \[?(topicfs[-a-z]*)\((\d)\)""")


def broken_references(path: pathlib.Path) -> Iterator[str]:
    # A message may be split into several C strings, and a page has its emphasis.
    text = re.sub(r'"\n\s*"|[\\*]', "", path.read_text(encoding="utf-8"))
    for capitals, quoted, name, section in REFERENCE.findall(text):
        page, heading = MANUAL / f"{name}.{section}.md", capitals or quoted
        if not page.exists() or f"# {heading}\n" not in page.read_text(encoding="utf-8"):
            yield f"{path.name}: {name}({section}) lacks {heading}"


def main() -> int:
    paths = [path for top in sys.argv[1:] for path in pathlib.Path(top).rglob("*") if path.suffix in {".c", ".md"}]
    broken = [line for path in sorted(paths) for line in broken_references(path)]
    for line in broken:
        print(line)
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
