# SPDX-License-Identifier: Apache-2.0
"""Writes each payload with open(), in a thread of its own if there are several. See ../README.md."""
import os
import sys
from collections.abc import Callable

how, path, *payloads = sys.argv[1:]


def wait_for_turn() -> None:
    os.write(2, b"pause\n")
    os.read(0, 1)


def write(payload: str, opened: Callable[[], object]) -> None:
    with open(payload, "rb") as source:
        data = source.read()
    try:
        file = open(1 if how == "inherited" else path, "wb" if how in ("replace", "inherited") else "ab")
    finally:
        opened()
    with file:
        file.write(data)
        if how == "sync":
            file.flush()
            os.fsync(file.fileno())


def write_in_thread(payload: str) -> None:
    try:
        write(payload, all_opened.wait)
        os.write(2, f"done {payload}\n".encode())
    except OSError as error:
        os.write(2, f"{error}\n".encode())


if len(payloads) == 1:
    write(payloads[0], wait_for_turn)
else:
    import threading

    all_opened = threading.Barrier(len(payloads), wait_for_turn)
    for name in payloads:
        threading.Thread(target=write_in_thread, args=(name,)).start()
