# SPDX-License-Identifier: Apache-2.0
"""The node's CPU for the size of a view: the first time, and after a restart. And for reading `.decoded`."""

import json
import typing

from contenders import cpu_seconds
from figures import Row

FIRST_SECONDS = 1.5
RESTARTED_SECONDS = 0.05
FORMATS = ("json", "kv", "bin")
ITEM = {"type": "record", "name": "Item", "fields": [{"name": "sku", "type": "string"}, {"name": "count", "type": "int"}]}
ORDER_FIELDS = {"id": "long", "customer": "string", "email": "string", "amount": "double",
                "state": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]},
                "at": {"type": "long", "logicalType": "timestamp-millis"}, "note": ["null", "string"],
                "items": {"type": "array", "items": ITEM}}


def size_rows(node: typing.Any, topic: str, when: str, goal: float) -> list[Row]:
    rows = []
    (node.mount / topic / "0").stat()  # Opens the log.
    for name in FORMATS:
        before = cpu_seconds(node.pid)
        (node.mount / topic / f".{name}/0").stat()
        spent = cpu_seconds(node.pid) - before
        rows.append(Row(f"size of .{name}, {topic} records, {when}, CPU", f"{spent:.2f} s",
                        f"{goal} s", spent / goal, 1, True))
    return rows


def figure_size(bench: typing.Any) -> list[Row]:
    """1 GB of values that are JSON themselves, so that they have quotes to escape."""
    node = bench.topicfs_mount
    rows = []
    for size in (100, 1000):
        topic = f"{size}-byte"
        line = (b'{"id":1234567,"state":"paid","note":"left at door"},' * 20)[:size - 1] + b"\n"
        node.clear()
        node.start(mount=True)
        try:
            node.create(topic)
            with open(node.file(topic), "ab") as file:
                file.writelines(line * (100000 // size) for _ in range(int(1e4 * bench.scale)))
            rows += size_rows(node, topic, "first", FIRST_SECONDS)
            node.stop()
            node.start(mount=True)
            rows += size_rows(node, topic, "restarted", RESTARTED_SECONDS)
        finally:
            node.stop()
            node.clear()
    return rows


def order_line(number: int) -> bytes:
    order = {"id": 1000000 + number, "customer": f"customer-{number * 7}", "email": f"user{number * 13}@example.com",
             "amount": number * 37 % 50000 / 100, "state": "PAID", "at": 1797739831020 + number * 77,
             "note": "left at the door", "items": [{"sku": "A-1234", "count": 2}, {"sku": "B-99881", "count": 1}]}
    return json.dumps({"key": f"order-{number}", "payload": order}).encode() + b"\n"


def read_seconds(node: typing.Any, name: str) -> float:
    before = cpu_seconds(node.pid)
    with open(node.mount / "orders" / name, "rb", buffering=0) as file:
        while file.read(128 << 10):
            pass
    return cpu_seconds(node.pid) - before


def figure_decoded(bench: typing.Any) -> list[Row]:
    """Avro records of about 100 bytes and 11 values. `.json` has them in base64."""
    node = bench.topicfs_mount
    schema = {"type": "record", "name": "Order",
              "fields": [{"name": name, "type": kind} for name, kind in ORDER_FIELDS.items()]}
    lines, rounds = b"".join(map(order_line, range(10000))), max(20, int(200 * bench.scale))
    rows = []
    node.clear()
    node.start(mount=True)
    try:
        node.create("orders")
        (node.mount / ".schemas/orders-value/new").write_text(json.dumps(schema) + "\n")
        with open(node.mount / "orders/.decoded/0", "ab") as file:
            file.writelines(lines for _ in range(rounds))
        for name in ("0", "all"):
            plain, decoded = (min(read_seconds(node, f"{view}/{name}") for _ in range(3))
                              for view in (".json", ".decoded"))
            rows.append(Row(f".decoded/{name} against .json/{name}, records a CPU second",
                            f"{rounds * 10000 / decoded:,.0f}", f"{rounds * 10000 / plain:,.0f}", plain / decoded,
                            0.5, False))
    finally:
        node.stop()
        node.clear()
    return rows
