#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Copies the manual and its examples for the package and the archive: install_pages.py DIRECTORY

A link to a file that is not copied becomes text that names the file in the source.
"""
import os
import pathlib
import re
import sys

EXAMPLES = pathlib.Path(__file__).resolve().parent.parent
# These are of no use without the source tree.
SOURCE_ONLY = re.compile(r"(debian|iceberg|release)/|container/(?![^/]*\.yaml$)|(.*/)?(\.|__pycache__/|target/)"
                         r"|(add_to_path|archive|build_flags|install_packages|package|quickstart|release)\.sh$")
CODE_OR_LINK = re.compile(r"^ *```.*?^ *```$|`[^`\n]*`|!?\[(?P<text>(?:`[^`\n]*`|[^][`])*)\]\((?P<path>[^)\s#:]+)(#[^)\s]*)?\)",
                          re.DOTALL | re.MULTILINE)


def installed_text(page: pathlib.Path, copied: set[pathlib.Path]) -> str:
    def replace(match: re.Match[str]) -> str:
        if match["path"] is None:
            return match[0]
        if pathlib.Path(os.path.normpath(page.parent / match["path"])) in copied:
            return match[0]
        return f"{match['text']} (`{os.path.normpath(EXAMPLES.name / page.parent / match['path'])}` in the source)"

    return CODE_OR_LINK.sub(replace, (EXAMPLES / page).read_text(encoding="utf-8"))


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit("usage: install_pages.py DIRECTORY")
    found = (path.relative_to(EXAMPLES) for path in EXAMPLES.rglob("*") if path.is_file())
    files = {path for path in found if not SOURCE_ONLY.match(str(path))}
    copied = files.union(*(path.parents for path in files))
    for path in files:
        target = sys.argv[1] / path
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(installed_text(path, copied).encode() if path.suffix == ".md" else (EXAMPLES / path).read_bytes())
        target.chmod(0o755 if os.access(EXAMPLES / path, os.X_OK) else 0o644)


if __name__ == "__main__":
    main()
