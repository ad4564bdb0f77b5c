# SPDX-License-Identifier: Apache-2.0
"""The browser's part of tests/web/page_clients.sh: visit_clients.py FOLDER MOUNT URL PORT."""

import json
import pathlib
import socket
import struct
import subprocess
import sys
import time

import records_page
from records_page import RecordsPage, expect

FOLDER, MOUNT, URL, PORT = pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]), sys.argv[3], int(sys.argv[4])
NOISY = "<b>import</b> é"
QUOTAS = MOUNT / ".users/ANONYMOUS/client-quotas"
QUOTA = QUOTAS / "%3Cb%3Eimport%3C%2Fb%3E%20%C3%A9"
NAMES = "td:first-child > a"


def produce(client_id: str, kib: int) -> float:
    """Returns the seconds that it took."""
    began = time.monotonic()
    subprocess.run(["kcat", "-b", f"127.0.0.1:{PORT}", "-P", "-t", "orders", "-X", f"client.id={client_id}",
                    "-X", "batch.size=10000", "-X", "max.in.flight=1"], input=(b"x" * 1023 + b"\n") * kib, check=True)
    return time.monotonic() - began


def throttle_of(client_id: str) -> int:
    """Returns the milliseconds of the client's last wait."""
    lines = map(json.loads, (MOUNT / ".cluster/clients").read_bytes().splitlines())
    return next(int(line.get("throttle", {}).get("ms", 0)) for line in lines if line["client_id"] == client_id)


def crowd(count: int) -> None:
    """Each client id asks for the metadata of no topic."""
    with socket.create_connection(("127.0.0.1", PORT)) as link, link.makefile("rb") as answers:
        for first in range(0, count, 100):
            link.sendall(b"".join(struct.pack(">ihhih11si", 25, 3, 1, number, 11, b"crowd-%05d" % number, 0)
                                  for number in range(first, first + 100)))
            for _ in range(100):
                answers.read(int.from_bytes(answers.read(4), "big"))


def look(page: RecordsPage, name: str) -> None:
    records_page.look(page, name)
    expect("a client id stays text", [], page.texts("main b"))


def limit_and_lift(page: RecordsPage) -> None:
    QUOTA.write_text("controller_mutation_rate=5\n")
    page.follow(NOISY)
    page.send("Limit the client", producer_byte_rate="20")
    page.send("Limit")
    page.shows("The limit is set")
    expect("the badge appears at once", True, "limited" in page.texts("main .badge"))
    expect("the quota keeps its other keys", "producer_byte_rate=20480,controller_mutation_rate=5\n", QUOTA.read_text())
    expect("the client is slowed after ten seconds' worth", True, produce(NOISY, 280) > 3)
    produce("shop", 280)
    expect("another client without a login is not", 0, throttle_of("shop"))
    page.view("clients", search="IMPORT")
    expect("the list shows the limit", ["limited", "throttled"], page.texts("main .badge")[1:])
    page.follow(NOISY)
    look(page, "client")
    page.send("Lift the limit")
    page.shows("The limit is lifted")
    expect("the badge is gone at once", False, "limited" in page.texts("main .badge"))
    before = throttle_of(NOISY)
    produce(NOISY, 2000)
    expect("the client is not throttled again", before, throttle_of(NOISY))
    expect("its other quota is listed", [QUOTA], list(QUOTAS.iterdir()))


def visit(page: RecordsPage) -> None:
    produce("shop", 10)
    produce(NOISY, 2000)
    page.view("clients")
    expect("the noisiest is first", [NOISY, "shop"], page.texts(NAMES)[:2])
    look(page, "clients")
    page.send("Client")
    page.send("Client")
    expect("a heading sorts", "shop", page.texts(NAMES)[0])
    limit_and_lift(page)
    page.view("topics/clients", name="orders")
    expect("a topic has its writers", [NOISY, "shop", "bash"], page.texts(f"#writes {NAMES}"))
    expect("and its groups", ["billing"], page.texts("#groups a"))
    look(page, "topic")
    crowd(16400)
    page.view("clients")
    page.shows("has dropped entries")
    page.shows("Search 16,384 clients")


def main() -> None:
    page = RecordsPage(FOLDER, URL)
    try:
        visit(page)
    finally:
        page.close()


main()
