# SPDX-License-Identifier: Apache-2.0
"""Two programs that keep one file open, and make only plain calls: calls.py read|write FILE"""
import os
import sys
import time


def wait_for_bytes(file: int) -> bytes:
    while not (data := os.read(file, 3001)):  # Most reads end inside a record.
        time.sleep(0.1)
    return data


def read(path: str) -> None:
    file = os.open(path, os.O_RDONLY)
    while True:
        os.write(1, wait_for_bytes(file))


def write(path: str) -> None:
    """Its input is a line with a size and then that many bytes, for each write. It answers each with a line."""
    file = os.open(path, os.O_WRONLY | os.O_APPEND)
    while size := sys.stdin.buffer.readline():
        try:
            answer = "ok" if os.write(file, sys.stdin.buffer.read(int(size))) == int(size) else "a short write"
        except OSError as error:
            answer = str(error)
        os.write(1, answer.encode() + b"\n")


{"read": read, "write": write}[sys.argv[1]](sys.argv[2])
