# SPDX-License-Identifier: Apache-2.0
"""The servers of names.sh, in its network namespace: names.py KAFKA_PORT. They use the files of the current directory.

A name server gives each name below example.org one address. A web server is the identity provider (8443), a schema registry
and a proxy (8080). Relays lead to Kafka (9092, 9093) and to the bucket (9000). GET /cut ends all relayed connections.
So does GET /become/ANSWER, and from then on the name server gives ANSWER: an address, "gone", "failing" or "dead".
The file `seen` has a line for each use since that answer began: the address, and the port or the path.
"""

import contextlib
import http.server
import json
import pathlib
import select
import socket
import socketserver
import ssl
import struct
import sys
import threading

TARGETS = {9092: int(sys.argv[1]), 9093: 9094, 9000: 9001}
SEEN = pathlib.Path("seen")
changed = threading.Condition()
state = {"answer": "127.0.0.2"}
relayed: list[socket.socket] = []


def note(connection: socket.socket, what: object) -> None:
    with changed, SEEN.open("a") as seen:
        print(connection.getsockname()[0], what, file=seen)


class Names(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        query, server = self.request
        with changed:
            changed.wait_for(lambda: state["answer"] != "dead")
            answer = state["answer"]
        end = query.index(0, 12) + 5
        exists = answer not in ("gone", "failing") and query[:end - 4].endswith(b"\x07example\x03org\0")
        record = b""
        if exists and query[end - 3] == 1:
            record = b"\xc0\x0c" + struct.pack(">HHIH", 1, 1, 30, 4) + socket.inet_aton(answer)
        flags = 0x8180 if exists else 0x8182 if answer == "failing" else 0x8183
        header = struct.pack(">5H", flags, 1, bool(record), 0, 0)
        server.sendto(query[:2] + header + query[12:end] + record, self.client_address)


class Relay(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        port = self.request.getsockname()[1]
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", TARGETS[port])) as target:
            relayed.append(self.request)
            is_used = False
            while True:
                source = select.select([self.request, target], [], [])[0][0]
                if not (data := source.recv(65536)):
                    return
                with changed:
                    if not is_used and self.request in relayed:
                        note(self.request, port)
                is_used = True
                (self.request if source is target else target).sendall(data)


class Web(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        body = b""
        if self.path.startswith(("/become/", "/cut")):
            with changed:
                if self.path != "/cut":
                    state["answer"] = self.path.split("/")[2]
                    SEEN.write_text("")
                while relayed:
                    with contextlib.suppress(OSError):
                        relayed.pop().shutdown(socket.SHUT_RDWR)
                changed.notify_all()
        else:
            note(self.request, self.path)
            body = pathlib.Path("provider/keys.json" if self.path == "/keys" else "subjects").read_bytes()
        self.answer(body)

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        note(self.request, self.path)
        self.answer(json.dumps({"access_token": pathlib.Path("token").read_text().strip(), "expires_in": 1}).encode())

    def answer(self, body: bytes) -> None:
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def main() -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("web.pem", "key.pem")
    secure = socketserver.ThreadingTCPServer(("", 8443), Web)
    secure.socket = tls.wrap_socket(secure.socket, server_side=True)
    servers = [secure, socketserver.ThreadingUDPServer(("127.0.0.1", 53), Names),
               *(socketserver.ThreadingTCPServer(("", port), Relay) for port in TARGETS),
               socketserver.ThreadingTCPServer(("", 8080), Web)]
    for server in servers:
        threading.Thread(target=server.serve_forever).start()


main()
