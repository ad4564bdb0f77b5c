# SPDX-License-Identifier: Apache-2.0
"""Checks and deadlines, as tests/harness.sh has them."""

import os
import time
from collections.abc import Callable

PATIENCE = int(os.environ.get("PATIENCE", "1"))
POLL_SECONDS = 0.01

failures: list[str] = []


class Stuck(Exception):
    """The test cannot go on."""


def check(words: str, problems: list[str]) -> None:
    print(f"{'not ok' if problems else 'ok'} - {words}")
    for problem in problems:
        print(f"  {problem[:400]}")
    if problems:
        failures.append(words)


def wait_for(seconds: float, problems: Callable[[], list[str]]) -> list[str]:
    """Repeats until there are no problems, and returns those that are left at the deadline."""
    deadline = time.monotonic() + seconds * PATIENCE
    while True:
        began = time.monotonic()
        left = problems()
        if not left or began > deadline:
            return left
        time.sleep(max(POLL_SECONDS, time.monotonic() - began))


def require(words: str, problems: Callable[[], list[str]]) -> None:
    left = wait_for(30, problems)
    if left:
        raise Stuck(f"{words}: {'; '.join(left)}")
