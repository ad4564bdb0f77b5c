# SPDX-License-Identifier: Apache-2.0
# A DeleteRecords request, for the scripts of several suites.
# shellcheck shell=bash

# delete_records HOST:PORT TOPIC OFFSET: moves the start of partition 0.
delete_records() {
    python3 - "$@" << 'PYTHON'
import socket, struct, sys
host, port = sys.argv[1].split(":")
topic = sys.argv[2].encode()
request = struct.pack(f">hhihih{len(topic)}siiqi", 21, 0, 1, 0, 1, len(topic), topic, 1, 0, int(sys.argv[3]), 60000)
with socket.create_connection((host, int(port))) as link, link.makefile("rb") as answers:
    link.sendall(struct.pack(">i", len(request)) + request)
    sys.exit(answers.read(int.from_bytes(answers.read(4), "big"))[-2:] != b"\0\0")
PYTHON
}
