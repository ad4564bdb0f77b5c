#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes a data directory as Apache Kafka leaves it, also in states that Kafka is hard to bring into.

    kafka_directory.py DIRECTORY [VARIANT...]
    kafka_directory.py DIRECTORY many TOPICS PARTITIONS

Each partition has ten records that are 30 days old. real_kafka.sh tests what Kafka itself writes.
"""
import base64
import hashlib
import hmac
import pathlib
import struct
import sys
import time

OLD_MS = int(time.time() - 30 * 86400) * 1000
TOPIC, BROKER, GROUP = 2, 4, 32


def crc_row(value: int) -> int:
    for _ in range(8):
        value = value >> 1 ^ 0x82F63B78 * (value & 1)
    return value


CRC_ROWS = [crc_row(value) for value in range(256)]


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ CRC_ROWS[(crc ^ byte) & 255]
    return crc ^ 0xFFFFFFFF


def varint(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + varint(value >> 7)


def sized(data: bytes | None) -> bytes:
    return b"\1" if data is None else varint(2 * len(data)) + data


def compact(text: str | bytes) -> bytes:
    data = text.encode() if isinstance(text, str) else text
    return varint(len(data) + 1) + data


def batch(offset: int, pairs: list[tuple[bytes | None, bytes]], attributes: int = 0) -> bytes:
    records = b"".join(sized(b"\0\0" + varint(2 * i) + sized(key) + sized(value) + b"\0")
                       for i, (key, value) in enumerate(pairs))
    body = struct.pack(">hiqqqhii", attributes, len(pairs) - 1, OLD_MS, OLD_MS, -1, -1, -1, len(pairs)) + records
    return struct.pack(">qiibI", offset, len(body) + 9, 0, 2, crc32c(body)) + body


def uuid(name: str) -> bytes:
    return hashlib.sha256(name.encode()).digest()[:16]


def uuid_text(name: str) -> str:
    return base64.urlsafe_b64encode(uuid(name)).decode().rstrip("=")


def record(kind: int, body: bytes, version: int = 0) -> bytes:
    return bytes([1, kind, version]) + body + b"\0"


def setting(resource: int, name: str, key: str, value: str) -> bytes:
    return record(4, bytes([resource]) + compact(name) + compact(key) + compact(value))


def rule(topic: str, user: str) -> bytes:
    """Allows the user to read the topic."""
    return record(18, uuid(topic + user) + b"\2" + compact(topic) + b"\3" + compact("User:" + user) + compact("*") + b"\3\3")


def password(user: str, secret: bytes, iterations: int = 4096) -> bytes:
    salted = hashlib.pbkdf2_hmac("sha256", secret, b"salt", iterations)
    stored = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    return record(11, compact(user) + b"\1" + compact(b"salt") + compact(stored)
                  + compact(hmac.digest(salted, b"Server Key", "sha256")) + struct.pack(">i", iterations))


def quota(part: str, name: str, key: str, value: float) -> bytes:
    return record(14, b"\2" + compact(part) + compact(name) + b"\0" + compact(key) + struct.pack(">d?", value, False))


def token(expiry_ms: int) -> bytes:
    return record(10, compact("User:ann") * 2 + b"\1" + struct.pack(">qqq", 0, expiry_ms, expiry_ms) + compact(str(expiry_ms)))


def feature(level: int) -> bytes:
    return record(12, compact("metadata.version") + struct.pack(">h", level))


def topic(name: str, count: int, replicas: tuple[int, ...] = (1,), disk: str = "disk") -> list[bytes]:
    nodes = varint(len(replicas) + 1) + struct.pack(f">{len(replicas)}i", *replicas)
    return [record(2, compact(name) + uuid(name))] + [
        record(3, struct.pack(">i", index) + uuid(name) + nodes + nodes + b"\1\1" + struct.pack(">iii", replicas[0], 7, 0)
               + varint(len(replicas) + 1) + uuid(disk) * len(replicas), 1) for index in range(count)]


RECORDS = batch(0, [(b"key", b"%d" % number) for number in range(10)])


def partitions_write(root: pathlib.Path, name: str, count: int) -> None:
    for index in range(count):
        directory = root / f"{name}-{index}"
        directory.mkdir()
        (directory / "partition.metadata").write_text(f"version: 0\ntopic_id: {uuid_text(name)}")
        (directory / "leader-epoch-checkpoint").write_text("0\n1\n0 0\n")
        (directory / f"{0:020}.log").write_bytes(RECORDS)


VARIANTS = {
    "newer_version": [feature(34)],
    "newer_record": [record(30, b"")],
    "other_broker": topic("far", 1, (2,)),
    "replicated": topic("far", 1, (1, 2)),
    "other_disk": topic("far", 1, disk="second"),
    "tiered": [setting(TOPIC, "ledger", "remote.storage.enable", "true"), setting(TOPIC, "ledger", "local.retention.ms", "1")],
    "unknown_policy": [setting(TOPIC, "clicks", "cleanup.policy", "archive")],
    "keystore": [setting(BROKER, "1", "listener.name.outside.ssl.keystore.password", "hunter2")],
    "kafka_4": [feature(30), setting(BROKER, "", "min.insync.replicas", "1")],
    "retention": [setting(BROKER, "", "log.retention.ms", "86400000")],
    "long_rule": [rule("x" * 600, "ann")],
    "odd_user": [password("eve", b"secret", 20000)],
    "host_quota": [quota("ip", "localhost", "connection_creation_rate", 5)],
    "token": [token(2 ** 50)],
}


def stock(root: pathlib.Path) -> list[bytes]:
    records = []
    for name, count in ("customers", 1), ("ledger", 3), ("clicks", 1), ("gone", 1):
        records += topic(name, count)
        partitions_write(root, name, count)
    return records + [
        setting(TOPIC, "customers", "cleanup.policy", "compact"),
        setting(TOPIC, "customers", "min.compaction.lag.ms", str(2 ** 40)),
        setting(TOPIC, "ledger", "retention.ms", "-1"),
        setting(TOPIC, "ledger", "segment.bytes", "5000"),
        setting(TOPIC, "ledger", "message.format.version", "3.0"),
        setting(TOPIC, "ledger", "message.timestamp.difference.max.ms", "900000"),
        setting(BROKER, "", "message.max.bytes", "2000000"),
        setting(GROUP, "readers", "consumer.session.timeout.ms", "50000"),
        record(9, uuid("gone")),
        rule("customers", "ann"),
        password("ann", b"secret"),
        quota("user", "ann", "producer_byte_rate", 1e6),
        token(OLD_MS),
        record(15, struct.pack(">iqq", 1, 1, 5000)),
    ]


def many(root: pathlib.Path, topics: int, partitions: int) -> list[bytes]:
    records = []
    for name in (f"topic{number}" for number in range(topics)):
        records += [*topic(name, partitions), setting(TOPIC, name, "retention.ms", "-1"), rule(name, "ann")]
        partitions_write(root, name, partitions)
    return records


def main(root: pathlib.Path, words: list[str]) -> None:
    root.mkdir()
    (root / "meta.properties").write_text(
        f"version=1\nnode.id=1\ncluster.id={uuid_text('cluster')}\ndirectory.id={uuid_text('disk')}\n")
    if words == ["formatted"]:
        (root / "bootstrap.checkpoint").write_bytes(
            batch(0, [(b"\0\0\0\3", b"")], 32) + batch(1, [(None, feature(21)), (None, password("ann", b"secret"))])
            + batch(3, [(b"\0\0\0\4", b"")], 32))
        return
    if words[:1] == ["many"]:
        records = many(root, int(words[1]), int(words[2]))
    else:
        records = stock(root) + [one for word in words for one in VARIANTS[word]]
    (root / "__cluster_metadata-0").mkdir()
    (root / "__cluster_metadata-0" / f"{0:020}.log").write_bytes(
        b"".join(batch(offset, [(None, one)]) for offset, one in enumerate([feature(21), *records])))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), sys.argv[2:])
