# SPDX-License-Identifier: Apache-2.0
"""Writers of one partition file, for a test that restarts the node under them.

writer_threads.py FILE DIRECTORY   writes until DIRECTORY/stop exists, and then prints the lines that are to be stored
"""
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

WRITERS = 12


def write(writer: int) -> bytes:
    """Every second writer opens the file for each line. Every third line takes two writes."""
    file = -1
    lines: list[bytes] = []
    while not (directory / "stop").exists():
        if file < 0:
            file = os.open(path, os.O_WRONLY | os.O_APPEND | (os.O_CREAT if writer % 4 < 2 else 0))
        lines.append(b"%02d %d\n" % (writer, len(lines)))
        for part in (lines[-1][:2], lines[-1][2:]) if len(lines) % 3 == 0 else lines[-1:]:
            assert os.write(file, part) == len(part)
        if writer % 2:
            os.close(file)
            file = -1
        (directory / "progress" / str(writer)).touch()
    return b"".join(lines)


path, directory = sys.argv[1], Path(sys.argv[2])
with ThreadPoolExecutor(WRITERS) as pool:
    sys.stdout.buffer.writelines(pool.map(write, range(WRITERS)))
