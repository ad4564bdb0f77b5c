# SPDX-License-Identifier: Apache-2.0
"""PORT TOPIC FIRST LAST SEQUENCE: each of these producer ids sends one record. Prints how many were acknowledged."""
import sys

from kafka import Connection, batch, produce

REQUEST_TIMED_OUT = 7


def main() -> None:
    first, last, sequence = map(int, sys.argv[3:])
    with Connection(int(sys.argv[1]), timeout=60) as connection:
        errors = [produce(connection, sys.argv[2], batch(producer=10**6 + number, epoch=0, sequence=sequence))[0]
                  for number in range(first, last + 1)]
    assert set(errors) <= {0, REQUEST_TIMED_OUT}, set(errors)
    print(errors.count(0))


main()
