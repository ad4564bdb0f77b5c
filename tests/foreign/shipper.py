# SPDX-License-Identifier: Apache-2.0
"""shipper.py FILE fd|name: follows FILE as log shippers do. It reads only after the size has grown."""
import os
import sys
import time

DEADLINE_S = 60 * float(os.environ.get("PATIENCE", "1"))


def wait_for_growth(file: int | str, position: int) -> int:
    deadline = time.monotonic() + DEADLINE_S
    while (size := os.stat(file).st_size) == position:
        assert time.monotonic() < deadline, "the file does not grow"
        time.sleep(0.05)
    assert size > position, "the file has shrunk"
    return size


def main() -> None:
    descriptor = os.open(sys.argv[1], os.O_RDONLY)
    position = 0
    while True:
        size = wait_for_growth(descriptor if sys.argv[2] == "fd" else sys.argv[1], position)
        position += os.write(1, os.read(descriptor, size - position))


if __name__ == "__main__":
    main()
