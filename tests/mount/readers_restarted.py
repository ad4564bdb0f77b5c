# SPDX-License-Identifier: Apache-2.0
"""Readers for readers_restarted.sh: MODE FILE copies the file to standard output."""
import os
import select
import sys


def polled(file: int) -> None:
    """Reads only when poll(2) says so. A read that would then wait shows as a line."""
    poll = select.poll()
    poll.register(file, select.POLLIN)
    os.set_blocking(file, False)
    while True:
        poll.poll()
        try:
            os.write(1, os.read(file, 7))
        except BlockingIOError:
            os.write(2, b"ready without a record\n")


def in_pieces(file: int) -> None:
    """Reads so little at a time that a restart meets the middle of a record."""
    while piece := os.read(file, 3):
        os.write(1, piece)


{"polled": polled, "in_pieces": in_pieces}[sys.argv[1]](os.open(sys.argv[2], os.O_RDONLY))
