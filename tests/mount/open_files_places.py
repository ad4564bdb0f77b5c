# SPDX-License-Identifier: Apache-2.0
"""Arguments: MOUNT UID FILE... That user opens the files. Each line of input says how many bytes to read from each.

The answer is one line, with each file's text or error. A newline is shown as a comma, and a claim's id is left out."""

import errno
import os
import sys

mount, uid, *paths = sys.argv[1:]
os.setgroups([])
os.setgid(int(uid))
os.setuid(int(uid))
files = {path: os.open(f"{mount}/{path}", os.O_RDONLY) for path in paths}
is_in_id = {path: path.endswith("claim") for path in paths}


def read(path: str, count: int) -> str:
    text = ""
    try:
        while len(text) < count and (byte := os.read(files[path], 1).decode()):
            if is_in_id[path]:
                is_in_id[path] = byte != "\t"
            else:
                text += byte
                is_in_id[path] = byte == "\n" and path.endswith("claim")
    except OSError as error:
        text += errno.errorcode[error.errno or 0]
    return text.replace("\n", ",")


for line in sys.stdin:
    print(*(read(path, int(line)) for path in paths), flush=True)
