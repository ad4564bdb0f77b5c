#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The house rules that a machine can check: one line per violation, exit status 1 when there is any.

Run from anywhere: `python3 tests/tidy.py`, or `meson test --suite tidy`.
"""

import sys

from house_rules import awaits, blocks, config_keys, modules, shape, testing, words
from house_rules.sources import Tidy, is_c


def main() -> int:
    tidy = Tidy()
    modules.check_room_table(tidy)
    shape.check_tree(tidy)
    for path, text in tidy.texts.items():
        lines = text.splitlines()
        if is_c(path):
            shape.check_shape(tidy, path, lines)
            shape.check_opening(tidy, path, lines)
            modules.check_includes(tidy, path, lines)
            modules.check_fs_layers(tidy, path, lines)
            modules.check_globals(tidy, path, lines)
            modules.check_reserved(tidy, path, lines)
        if path.suffix in (".c", ".cc", ".hh"):
            shape.check_functions(tidy, path, lines)
        words.check_words(tidy, path, lines)
        testing.check_sleeps(tidy, path, lines)
        testing.check_settings(tidy, path, lines)
    awaits.check_awaits(tidy)
    blocks.check_fixed_blocks(tidy)
    config_keys.check_config_keys(tidy)
    testing.check_planted(tidy)
    testing.check_unit_tests(tidy)
    shape.check_format(tidy)

    for name, line, what in sorted(tidy.violations):
        print(f"{name}:{line}: {what}" if line else f"{name}: {what}")
    return 1 if tidy.violations else 0


if __name__ == "__main__":
    sys.exit(main())
