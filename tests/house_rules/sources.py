# SPDX-License-Identifier: Apache-2.0
"""The files of the tree, and the violations that were found in them."""

import os
import pathlib
import re
import subprocess
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Tidy:
    def __init__(self) -> None:
        self.violations: list[tuple[str, int, str]] = []
        self.files = list_files()
        self.texts = {path: text for path in self.files
                      if (text := read_text(ROOT / path)) is not None}

    def say(self, path: pathlib.Path | str, line: int, what: str) -> None:
        self.violations.append((str(path), line, what))


def list_files() -> list[pathlib.Path]:
    """Tracked and new files, relative to the root; everything where there is no git."""
    git = subprocess.run(["git", "-C", ROOT, "ls-files", "-z", "--cached", "--others",
                          "--exclude-standard"], capture_output=True, check=False)
    if git.returncode == 0:
        names = [pathlib.Path(os.fsdecode(name)) for name in git.stdout.split(b"\0") if name]
        return sorted(name for name in names if (ROOT / name).is_file())
    return sorted(path.relative_to(ROOT) for path in ROOT.rglob("*")
                  if path.is_file() and not path.relative_to(ROOT).parts[0].startswith((".", "build")))


def read_text(path: pathlib.Path) -> str | None:
    """None for a file that is not text (a fuzz seed)."""
    try:
        text = path.read_bytes().decode()
    except UnicodeDecodeError:
        return None
    return None if "\0" in text else text


def is_c(path: pathlib.Path) -> bool:
    return path.suffix in (".c", ".h", ".inc", ".cc", ".hh")


def functions_of(lines: list[str]) -> Iterator[tuple[int, int, str]]:
    """(first line, last line, name) of each function: its body is between braces in column one."""
    start = None
    for number, line in enumerate(lines, 1):
        if line == "{" and not lines[number - 2].startswith(("class ", "namespace")):
            start = number
            while start > 1 and re.match(r"[\w\s*(),.\[\]\"]", lines[start - 2]) and \
                    lines[start - 2].strip() and not lines[start - 2].startswith(("}", "#")):
                start -= 1
                if not lines[start - 1][0].isspace() and (
                        start < 2 or not re.match(r"\w", lines[start - 2])):
                    break
        elif line == "}" and start is not None:
            head = " ".join(lines[start - 1:number]).split("{")[0]
            names = re.findall(r"(\w+)\s*\(", re.sub(r"__attribute__\s*\(\(.*?\)\)\)?", "", head))
            names = re.findall(r"^TEST(?:_WITH)?\(\s*(\w+)", head) or names
            yield start, number, names[0] if names else "?"
            start = None
