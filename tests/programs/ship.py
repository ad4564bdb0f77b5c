# SPDX-License-Identifier: Apache-2.0
"""One run of a log shipper with the rules of Filebeat's log input and Fluent Bit's tail: ship.py FILE REGISTRY.

A file is known by its inode number. The shipper goes on at the position that it remembers; a file that is smaller than
that was truncated, and is read from the start. Only whole lines are shipped."""
import json
import os
import sys
from pathlib import Path

registry = Path(sys.argv[2])
positions: dict[str, int] = json.loads(registry.read_text()) if registry.exists() else {}
named = os.stat(sys.argv[1])
with open(sys.argv[1], 'rb') as file:
    opened = os.fstat(file.fileno())
    assert os.path.samestat(named, opened), 'the file counts as rotated'
    position = positions.get(str(opened.st_ino), 0)
    position = file.seek(position if position <= opened.st_size else 0)
    for line in file:
        if line.endswith(b'\n'):
            position += sys.stdout.buffer.write(line)
    assert os.fstat(file.fileno()).st_size >= position, 'the file counts as truncated'
registry.write_text(json.dumps(positions | {str(opened.st_ino): position}))
