# SPDX-License-Identifier: Apache-2.0
"""Which tokens a listener takes: judge.py HOST:PORT < "NAME, tab, TOKEN" lines; prints each name and the verdict.

Speaks SaslHandshake 1 and SaslAuthenticate 1 by hand, so that a refusal is seen as it comes."""

import socket
import struct
import sys


def text(value: bytes) -> bytes:
    return struct.pack(">h", len(value)) + value


def ask(connection: socket.socket, key: int, body: bytes) -> bytes:
    """The body of the answer."""
    request = struct.pack(">hhih", key, 1, 7, -1) + body
    connection.sendall(struct.pack(">i", len(request)) + request)
    stream = connection.makefile("rb")
    if not stream.peek(1):
        raise ConnectionResetError
    size = struct.unpack(">i", stream.read(4))[0]
    return stream.read(size)[4:]


def authenticate(connection: socket.socket, message: bytes) -> tuple[int, bytes]:
    """The error, and the bytes of the mechanism."""
    answer = ask(connection, 36, struct.pack(">i", len(message)) + message)
    error, size = struct.unpack(">hh", answer[:4])
    rest = answer[4 + max(size, 0):]
    return error, rest[4:4 + struct.unpack(">i", rest[:4])[0]]


def judge(address: str, token: str) -> str:
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), timeout=30) as connection:
        chosen = ask(connection, 17, text(b"OAUTHBEARER"))
        if chosen[:2] != b"\0\0":
            return "not offered"
        # To act as ann is allowed to nobody else.
        error, answer = authenticate(connection, f"n,a=ann,\1auth=Bearer {token}\1\1".encode())
        if error == 0 and answer == b"":
            return "ann"
        if error == 0 and answer == b'{"status":"invalid_token"}' and authenticate(connection, b"\1")[0] == 58:
            return "refused"
        return f"error {error}, {answer!r}"


for line in sys.stdin:
    name, given = line.rstrip("\n").split("\t")
    try:
        print(f"{name}: {judge(sys.argv[1], given)}")
    except ConnectionResetError:
        print(f"{name}: no verdict")
