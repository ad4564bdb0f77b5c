# SPDX-License-Identifier: Apache-2.0
"""Requests that curl cannot make, for bodies.sh: PORT large, PORT stall LOGIN, or PORT half METHOD PATH LINES."""

import base64
import http.client
import socket
import sys

LIMIT = 16 << 20


def post(login: str, body: bytes, length: int, method: str = "POST", path: str = "logs/0") -> http.client.HTTPConnection:
    node = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]), timeout=100)
    headers = {"Authorization": "Basic " + base64.b64encode(login.encode()).decode(), "Content-Length": str(length)}
    node.request(method, "/files/" + path, body, headers)
    return node


def half_closed(method: str, path: str, body: bytes) -> None:
    """Prints the status of the answer, and the number of its lines."""
    node = post("ann:secret", body, len(body), method, path)
    node.sock.shutdown(socket.SHUT_WR)
    answer = node.getresponse()
    try:
        print(answer.status, answer.read().count(b"\n"))
    except http.client.IncompleteRead:
        print(answer.status, "cut")


def main() -> None:
    if sys.argv[2] == "half":
        half_closed(sys.argv[3], sys.argv[4], b"line\n" * int(sys.argv[5]))
        return
    if sys.argv[2] == "large":
        answer = post("ann:secret", bytes(2 * LIMIT), 2 * LIMIT).getresponse()
        print(answer.status, answer.read().decode().strip())
        return
    stalled = [post(sys.argv[3], bytes(LIMIT - 1), LIMIT) for _ in range(12)]
    lines = b"line\n" * 10000
    print(post("ann:secret", lines, len(lines)).getresponse().status, stalled[0].getresponse().status)


if __name__ == "__main__":
    main()
