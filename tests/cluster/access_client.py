# SPDX-License-Identifier: Apache-2.0
"""Tokens and requests for the tests of groups and ranges. The requests print their error codes.

access_client.py keys DIRECTORY                     makes a provider's key, and keys.json
access_client.py token DIRECTORY CLAIMS             prints a token of ann with these claims, which are JSON
access_client.py fetch HOST:PORT TOPIC [TOKEN...]   logs in with each token on one connection, and fetches in one session
access_client.py rules HOST:PORT RULE...            CreateAcls for READ; a rule is "TOPIC ALLOW|DENY HOST PRINCIPAL"
"""
import json
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parent.parent / name) for name in ("hostile", "clients/oauthbearer")]
import kafka
import provider

SASL_HANDSHAKE, CREATE_ACLS, SASL_AUTHENTICATE = 17, 30, 36
TOPIC, LITERAL, READ = 2, 3, 3


def log_in(connection: kafka.Connection, token: str) -> int:
    connection.ask(SASL_HANDSHAKE, 1, kafka.string("OAUTHBEARER"), header_version=1)
    for message in (f"n,,\1auth=Bearer {token}\1\1".encode(), b"\1"):
        reader = connection.ask(SASL_AUTHENTICATE, 1, kafka.blob(message), header_version=1)
        error, _, refusal = reader.int16(), reader.string(), reader.blob()
        if not refusal:
            break
    return error


def fetch(connection: kafka.Connection, topic: str, *tokens: str) -> list[int]:
    errors, session = [], 0
    for epoch, token in enumerate(tokens or [""]):
        error = log_in(connection, token) if token else 0
        if not error:
            body = kafka.fetch_body({} if session else {topic: [(0, -1, 0, 1 << 20)]}, session=session, epoch=epoch)
            error, session, topics = kafka.read_fetch(connection.ask(kafka.FETCH, 11, body))
            error = topics[topic][0][1] if topics else error
        errors.append(error)
    return errors


def create(connection: kafka.Connection, *rules: str) -> list[int]:
    entries = [kafka.int8(TOPIC) + kafka.string(topic) + kafka.int8(LITERAL) + kafka.string(principal) +
               kafka.string(host) + kafka.int8(READ) + kafka.int8(3 if permission == "ALLOW" else 2)
               for topic, permission, host, principal in map(str.split, rules)]
    reader = connection.ask(CREATE_ACLS, 1, kafka.array(entries), header_version=1)
    reader.int32()
    return [error for error, _ in reader.items(lambda result: (result.int16(), result.string()))]


def main() -> None:
    command, place, *words = sys.argv[1:]
    if command == "keys":
        provider.run("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", f"{place}/ec.key")
        provider.publish(Path(place), "ec")
    elif command == "token":
        print(provider.token(Path(place), "ec", **json.loads(words[0])))
    else:
        host, port = place.split(":")
        with kafka.Connection(int(port), timeout=60, host=host) as connection:
            print(*(fetch(connection, *words) if command == "fetch" else create(connection, *words)))


main()
