# SPDX-License-Identifier: Apache-2.0
"""half_handshakes.py PORT COUNT: so many clients send a TLS hello and nothing more. Fails unless the node serves
another client meanwhile, and then closes them."""

import contextlib
import resource
import socket
import ssl
import struct
import sys

API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)


def client_hello(context: ssl.SSLContext) -> bytes:
    sent = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), sent).do_handshake()
    return sent.read()


def main(port: int, count: int) -> None:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    context = ssl.create_default_context(cafile="own.pem")
    context.check_hostname = False
    hello = client_hello(context)
    halves = []
    for _ in range(count):
        halves.append(socket.create_connection(("127.0.0.1", port), timeout=60))
        halves[-1].sendall(hello)
        assert halves[-1].recv(1), "a hello was not answered"
    with context.wrap_socket(socket.create_connection(("127.0.0.1", port), timeout=60)) as whole:
        whole.sendall(API_VERSIONS)
        assert whole.recv(4), "a whole client was not answered"
        for half in halves:
            with half:
                while half.recv(4096):
                    pass


main(int(sys.argv[1]), int(sys.argv[2]))
