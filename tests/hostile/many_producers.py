# SPDX-License-Identifier: Apache-2.0
"""HOST:PORT TOPIC FIRST LAST SEQUENCE: each of these producer ids sends one record. Prints how many were acknowledged.

The records are old, as in a backfill, and each producer's is a minute newer than the one before."""
import sys

from kafka import Connection, batch, now_ms, produce

REQUEST_TIMED_OUT = 7


def main() -> None:
    first, last, sequence = map(int, sys.argv[3:])
    start_ms = now_ms() - 3 * 86400000
    host, port = sys.argv[1].rsplit(":", 1)
    with Connection(int(port), timeout=60, host=host) as connection:
        errors = [produce(connection, sys.argv[2], batch(producer=10**6 + number, epoch=0, sequence=sequence,
                                                         timestamp=start_ms + number * 60000))[0]
                  for number in range(first, last + 1)]
    assert set(errors) <= {0, REQUEST_TIMED_OUT}, set(errors)
    print(errors.count(0))


main()
