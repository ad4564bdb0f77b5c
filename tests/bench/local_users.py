#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Times a new local connection and its first answer, while 10,000 others are open, for one program beside another.

The node finds the Unix user of each. That may take 0.2 ms more than 0.7.0 needs. The clients are root and nobody, whom
topicfs.admit names. It needs root, and runs in a network of its own."""

import argparse
import contextlib
import os
import pathlib
import resource
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

NOBODY, ROUNDS, STEP = 65534, 20, 50
API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)
SUBJECTS = b"GET /subjects HTTP/1.1\r\nHost: localhost\r\n\r\n"


def ask(port: int, request: bytes) -> socket.socket:
    link = socket.socket()
    link.connect(("127.0.0.1", port))
    link.sendall(request)
    answer = link.recv(65536)
    assert answer.startswith(b"HTTP/1.1 200") if request == SUBJECTS else answer[8:10] == b"\0\0", answer[:200]
    return link


@contextlib.contextmanager
def node(program: pathlib.Path, port: int, others: int) -> Iterator[None]:
    """The registry has the next port. A child holds the other connections, so that each process needs fewer descriptors."""
    with tempfile.TemporaryDirectory() as folder:
        keys = [f"log.dirs={folder}/data", f"listeners=PLAINTEXT://127.0.0.1:{port}", f"topicfs.registry.listener=127.0.0.1:{port + 1}",
                "topicfs.http.listener=none", *(["topicfs.admit=nobody"] if b"topicfs.admit" in program.read_bytes() else [])]
        with subprocess.Popen([program, "-f", "--no-mount", *(f"--override={key}" for key in keys)], stderr=subprocess.PIPE, text=True) as process:
            try:
                assert process.stderr is not None and any("event=node_started" in line for line in process.stderr)
                with subprocess.Popen([sys.executable, __file__, "--hold", str(port), "--others", str(others), program, program],
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
                    assert holder.stdout is not None and holder.stdout.readline()
                    yield
            finally:
                process.terminate()


def milliseconds(port: int, request: bytes, uid: int) -> list[float]:
    times = []
    os.seteuid(uid)
    for _ in range(STEP):
        began = time.perf_counter()
        with ask(port, request):
            times.append((time.perf_counter() - began) * 1000)
    os.seteuid(0)
    return times


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=pathlib.Path)
    parser.add_argument("beside", type=pathlib.Path)
    parser.add_argument("--others", type=int, default=10000, help="the connections that stay open")
    parser.add_argument("--hold", type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.hold:
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        links = [ask(options.hold, API_VERSIONS) for _ in range(options.others)]
        print(len(links), flush=True)
        sys.stdin.read()
        return
    if "IS_IN_NAMESPACE" not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", sys.executable, *sys.argv], os.environ | {"IS_IN_NAMESPACE": "yes"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    ports = (19092, 19094)
    with node(options.program, ports[0], options.others), node(options.beside, ports[1], options.others):
        print("| a new connection, median | topicfs | beside | more |\n|---|---|---|---|")
        for name, offset, request in (("Kafka's port", 0, API_VERSIONS), ("the registry", 1, SUBJECTS)):
            for user, uid in (("root", 0), ("an admitted user", NOBODY)):
                times: dict[int, list[float]] = {port: [] for port in ports}
                for port in ports * ROUNDS:
                    times[port] += milliseconds(port + offset, request, uid)
                ours, theirs = (statistics.median(times[port]) for port in ports)
                print(f"| {name}, {user} | {ours:.3f} ms | {theirs:.3f} ms | {ours - theirs:+.3f} ms |")


if __name__ == "__main__":
    main()
