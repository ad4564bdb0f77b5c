# SPDX-License-Identifier: Apache-2.0
"""A client that ends its sending side over TLS, for logins.sh: PORT fin|notify METHOD PATH LINES.

It reads until the node closes the connection, and prints the status and the number of lines."""

import base64
import contextlib
import http.client
import io
import socket
import ssl
import sys
import types
import typing


def exchange(port: int, ending: str, request: bytes) -> bytes:
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations("authority.crt")
    tls = context.wrap_bio(incoming, outgoing, server_hostname="127.0.0.1")
    with socket.create_connection(("127.0.0.1", port), timeout=100) as node:
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                tls.do_handshake()
                break
            node.sendall(outgoing.read())
            piece = node.recv(1 << 16)
            assert piece, "the node has ended the handshake"
            incoming.write(piece)
        tls.write(request)
        if ending == "notify":
            with contextlib.suppress(ssl.SSLWantReadError):
                tls.unwrap()
        node.sendall(outgoing.read())
        if ending == "fin":
            node.shutdown(socket.SHUT_WR)
        while piece := node.recv(1 << 16):
            incoming.write(piece)
    answer = b""
    with contextlib.suppress(ssl.SSLWantReadError, ssl.SSLZeroReturnError):
        while piece := tls.read(1 << 16):
            answer += piece
    return answer


def main() -> None:
    port, ending, method, path, lines = sys.argv[1:]
    body, login = "line\n" * int(lines), base64.b64encode(b"ann:secret-of-ann").decode()
    head = f"{method} /files/{path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}\r\nContent-Length: {len(body)}\r\n\r\n"
    received = io.BytesIO(exchange(int(port), ending, (head + body).encode()))
    answer = http.client.HTTPResponse(typing.cast(socket.socket, types.SimpleNamespace(makefile=lambda _: received)))
    answer.begin()
    try:
        print(answer.status, answer.read().count(b"\n"))
    except http.client.IncompleteRead:
        print(answer.status, "cut")


if __name__ == "__main__":
    main()
