#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Speaks GSSAPI to the node on PORT with the tickets of the cache, and prints accepted, refused or closed.

exchange.py PORT PRINCIPAL [CASE]       one login; see log_in for the cases
exchange.py PORT PRINCIPAL crowd COUNT  for each line of standard input, so many logins at once
"""

import socket
import struct
import sys

import gssapi

NO_LAYER = b"\1\0\0\0"


class Ended(Exception):
    pass


class Link:
    def __init__(self, bare: bool = False) -> None:
        self.bare = bare
        self.socket = socket.create_connection(("127.0.0.1", int(sys.argv[1])), 60)
        self.answers = self.socket.makefile("rb")

    def write(self, frame: bytes) -> None:
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def read(self) -> bytes:
        size = self.answers.read(4)
        if not size:
            raise Ended("closed")
        return self.answers.read(int.from_bytes(size, "big"))

    def ask(self, api: int, version: int, body: bytes) -> None:
        self.write(struct.pack(">hhih", api, version, 7, -1) + body)

    def send(self, message: bytes) -> None:
        if self.bare:
            self.write(message)
        else:
            self.ask(36, 0, struct.pack(">i", len(message)) + message)

    def receive(self) -> bytes:
        answer = self.read()
        if not self.bare and answer[4:6] != b"\0\0":
            raise Ended("refused")
        return answer if self.bare else answer[12:]


def context_new(mutual: bool = True) -> gssapi.SecurityContext:
    flags = [gssapi.RequirementFlag.integrity] + [gssapi.RequirementFlag.mutual_authentication] * mutual
    return gssapi.SecurityContext(name=gssapi.Name(sys.argv[2], gssapi.NameType.kerberos_principal), usage="initiate", flags=flags)


def send_all(links: list[Link], messages: list[bytes]) -> list[bytes]:
    for link, message in zip(links, messages):
        link.send(message)
    return [link.receive() for link in links]


def begin(links: list[Link], tickets: list[bytes]) -> list[bytes]:
    for link in links:
        link.ask(17, 0 if link.bare else 1, b"\0\6GSSAPI")
    assert all(link.read()[4:6] == b"\0\0" for link in links)
    return send_all(links, tickets)


def log_in(links: list[Link], case: str) -> None:
    contexts = [context_new(case != "one_way") for _ in links]
    tickets = [context.step() for context in contexts]
    wrong_tickets = {"empty": [b""], "cut": [tickets[0][:100]], "huge": [tickets[0] + bytes(200_000)]}
    answers = begin(links, wrong_tickets.get(case, tickets))
    if case == "replay":
        begin([Link()], tickets)
    if case != "one_way":
        for context, proof in zip(contexts, answers):
            context.step(proof)
        answers = send_all(links, [b"x" if case == "disorder" else b""] * len(links))
    assert all(context.unwrap(offer).message == NO_LAYER for context, offer in zip(contexts, answers))
    choice = {"layer": b"\4\0\1\0", "short": b"\1"}.get(case, NO_LAYER)
    choices = [choice if case == "unwrapped" else context.wrap(choice, False).message for context in contexts]
    if case == "bare":
        links[0].send(choices[0])
    elif case != "unfinished":
        send_all(links, choices)
    for link in links:
        link.ask(3, 1, bytes(4))  # Metadata needs the login.
    assert all(link.read()[:4] == b"\0\0\0\7" for link in links)


def attempt(case: str, count: int) -> str:
    links = [Link(case == "bare") for _ in range(count)]
    try:
        for _ in range(2 if case == "again" else 1):
            log_in(links, case)
    except Ended as end:
        return str(end)
    return "accepted"


if sys.argv[3:4] == ["crowd"]:
    for _ in sys.stdin:
        print(attempt("", int(sys.argv[4])), flush=True)
else:
    print(attempt("".join(sys.argv[3:]), 1))
