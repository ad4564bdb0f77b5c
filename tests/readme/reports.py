# SPDX-License-Identifier: Apache-2.0
"""reports.py ROOT < REFERENCE: prints where the text of --help=reports differs from the code and from the manual."""

import pathlib
import re
import sys

root = pathlib.Path(sys.argv[1])
reference = sys.stdin.read()
lines, events = ({name for names in re.findall(r"^[a-z].*", part, re.MULTILINE) for name in names.split(", ")}
                 for part in reference.split("\nREPORTS\n"))
# Not the whole tree: the mounts of other tests come and go below build-logs.
sources = {path: path.read_text(encoding="utf-8") for top in ("broker", "fs", "replicate")
           for path in (root / top).rglob("*.c") if not path.match("broker/health/reference*.c")}
code = "".join(sources.values())
kinds = {words: name for name, words in
         re.findall(r'X\((\w+), "(.+)",', (root / "broker/health/lines.h").read_text(encoding="utf-8"))}

# The event is the first name after the level, or one of two in a conditional.
NAME = r'"([a-z]+(?:_[a-z]+)+)"'
warned = {name for names in re.findall(rf"REPORT_(?:WARNING|ERROR)(?: : \w+)?,[^;]*?{NAME}(?:\s*: {NAME})?", code)
          for name in names if name}
for name in sorted(warned - events):
    print(f"not explained: {name}")
for name in sorted(set(kinds) - lines):
    print(f"not explained: {name}")
for name in sorted(events):
    if f'"{name}"' not in code:
        print(f"never reported: {name}")
for name in sorted(lines):
    if name not in kinds or f"HEALTH_{kinds[name]}" not in code:
        print(f"never reported: {name}")
for heading, page, number in sorted(set(re.findall(r'("[^"\n]+"|[A-Z][A-Z ]+) in (topicfs[a-z-]*)\((\d)\)', reference))):
    title = heading.strip('"')
    if f"# {title}\n" not in (root / f"examples/manual/{page}.{number}.md").read_text(encoding="utf-8"):
        print(f"no heading in {page}: {title}")
