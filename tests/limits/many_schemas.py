# SPDX-License-Identifier: Apache-2.0
"""Registers the subjects s0, s1, ... at PORT with schemas of BYTES bytes, until one is refused.

It prints the number of subjects, and then the refusal.
"""

import http.client
import itertools
import json
import sys


def main(port: int, size: int) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    for number in itertools.count():
        schema = {"type": "record", "name": f"R{number}", "doc": "d" * size, "fields": []}
        body = json.dumps({"schema": json.dumps(schema)})
        connection.request("POST", f"/subjects/s{number}/versions", body, {"Content-Type": "application/json"})
        response = connection.getresponse()
        answer = response.read().decode()
        if response.status != 200:
            print(number, answer, sep="\n")
            return


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]))
