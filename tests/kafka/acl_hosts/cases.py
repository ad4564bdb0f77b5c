# SPDX-License-Identifier: Apache-2.0
"""Hosts of access rules in many spellings: alone, and in rules that decide on a client."""

import ipaddress
import pathlib
import random
import re
from collections.abc import Iterator

Address = ipaddress.IPv4Address | ipaddress.IPv6Address
NO_ADDRESSES = ["localhost", "a.example.com", "::ffff:10.0.0.0/104", "10.0.0.*", "**", "/10.0.0.7", "10.0.0.7:9092", "10.7",
                "0.0.0.0", "::", "[10.0.0.7]", "10.0.0.7\r"]
LOOPBACK = ipaddress.ip_address("::1").packed


def some_address(rng: random.Random) -> Address:
    if rng.random() < 0.4:
        return ipaddress.IPv4Address(bytes([rng.choice([10, 127, 192]), *rng.choices([0, 1, 7, 99, 255], k=3)]))
    groups = [rng.choice([0, 0, 0, 1, 0xab, 0xdb8, 0xfe80, 0xfd00]) for _ in range(7)] + [rng.randrange(1, 0x10000)]
    return ipaddress.IPv6Address(b"".join(group.to_bytes(2, "big") for group in groups))


def java_spelling(address: Address) -> str:
    if address.version == 4:
        return str(address)
    return ":".join(f"{int(group, 16):x}" for group in address.exploded.split(":"))


def spelling(rng: random.Random, address: Address) -> str:
    if rng.random() < 0.5:
        return java_spelling(address)
    if address.version == 4:
        return rng.choice([f"::ffff:{address}", f"::FFFF:{address.packed.hex(':', 2)}", f"::{address}",
                           f"[0:0:0:0:0:ffff:{address}]"])
    dotted = f"{java_spelling(address).rsplit(':', 2)[0]}:{ipaddress.IPv4Address(address.packed[12:])}"
    return rng.choice([address.compressed, address.exploded, address.compressed.upper(), f"[{address}]", dotted])


def mistyped(rng: random.Random, host: str) -> str:
    at = rng.randrange(len(host))
    return host[:at] + rng.choice(["", ":", "::", ".", "0", "f", "g", "]"]) + host[at + rng.randrange(2):]


def rule_host(rng: random.Random, client: Address) -> str:
    if rng.random() < 0.2:
        address = rng.choice([client, some_address(rng)])
        return f"{address}/{rng.randrange(address.max_prefixlen + 2)}"
    host = spelling(rng, rng.choice([client, client, some_address(rng)]))
    return rng.choices([host, "*", mistyped(rng, host), rng.choice(NO_ADDRESSES), f"{host}%2"], [12, 4, 1, 2, 1])[0]


def generate(rng: random.Random, _directory: pathlib.Path) -> Iterator[list[bytes]]:
    yield [b"address", b"010.0.0.7"]
    yield [b"decide", LOOPBACK, b"ALLOW", b"::1"]
    yield [b"decide", LOOPBACK, b"ALLOW", b"*", b"DENY", b"0:0:0:0:0:0:0:1%2"]
    for unstorable in (b"", b"a b", b"a" * 101):
        yield [b"decide", LOOPBACK, b"DENY", unstorable]
    for _ in range(1500):
        host = spelling(rng, some_address(rng))
        yield [b"address", (mistyped(rng, host) if rng.random() < 0.4 else host).encode()]
    for _ in range(2000):
        client = some_address(rng)
        mapped = client.version == 4 and rng.random() < 0.3  # As a listener on :: sees it.
        rules = {(rng.choice(["ALLOW", "ALLOW", "DENY"]), rule_host(rng, client)) for _ in range(rng.randint(1, 4))}
        yield [b"decide", (bytes(10) + b"\xff\xff" if mapped else b"") + client.packed,
               *(field.encode() for rule in sorted(rules) for field in rule)]


def address_of(host: str | bytes) -> Address | None:
    if isinstance(host, str) and re.fullmatch(r"\[.*:.*\]", host):
        host = host[1:-1]
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return None
    if isinstance(address, ipaddress.IPv6Address):
        return None if address.scope_id else address.ipv4_mapped or address
    return address


def matches(host: str, client: Address | None) -> bool:
    if "/" in host:
        return client is not None and client in ipaddress.ip_network(host, strict=False)
    return host == "*" or address_of(host) == client


def decision(client: Address | None, rules: list[tuple[str, str]]) -> str:
    """By Python's reading of the addresses."""
    matching = {permission for permission, host in rules if matches(host, client)}
    return "ALLOWED" if matching == {"ALLOW"} else "DENIED"


def difference(fields: list[bytes], kafka: str, topicfs: str) -> str | None:
    if fields[0] == b"address":
        is_padded = re.search(rb"(^|[.:\[])0\d+\.|\.0\d|(^|[:\[])0[0-9a-fA-F]{4}", fields[1])
        return "leading_zero" if is_padded and topicfs == "refused" else None
    rules = [(permission.decode(), host.decode()) for permission, host in zip(fields[2::2], fields[3::2], strict=True)]
    if topicfs == "refused":
        return "unstorable" if any(not host or " " in host or len(host) > 100 for _, host in rules) else None
    client = address_of(fields[1])
    zoneless = [(permission, re.sub(r"(?<!])%\d+$", "", host) if permission == "DENY" and ":" in host else host)
                for permission, host in rules]
    if kafka == "refused" or topicfs != decision(client, zoneless):
        return None
    if all("/" in host or host == "*" for _, host in rules):
        return None
    return "spelling" if topicfs == decision(client, rules) else "zone"
