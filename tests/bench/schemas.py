#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The schema registry: look-ups beside Apicurio, a start with many schemas, decoded files, and checks on write.
It needs wrk, kcat, and a Python with the packages of tests/clients/serializers/requirements.txt.

    tests/bench/schemas.py --build build-release --apicurio ~/.cache/topicfs-tests/apicurio-2.3.1.Final --python PYTHON

It measures look-ups by id with `wrk`, `.decoded` beside `.json` and a Python consumer, checks on
write with kcat, and a start with 100,000 versions. `tests/clients/registry_calls.sh` fetches
Apicurio. PYTHON needs the packages of `tests/clients/serializers/requirements.txt`.
"""

import argparse
import json
import pathlib
import random
import re
import statistics
import subprocess
import time
import typing
import urllib.request

import contenders
import table
from table import Bench, Result

REQUESTS_PER_SECOND = table.Unit("requests/s", True)
CPU_PER_MILLION = table.Unit("CPU ms per million records", False)
MIB = table.Unit("MiB", False)
RECORDS = 2_000_000
ORDER = {"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "long"}, {"name": "customer", "type": "string"}, {"name": "price", "type": "double"},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "note", "type": ["null", "string"]}, {"name": "tags", "type": {"type": "array", "items": "string"}}]}
CONSUMER = """
import sys, time
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import SerializationContext
decode = AvroDeserializer(SchemaRegistryClient({"url": sys.argv[2]}))
context = SerializationContext("orders", "value")
consumer = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "unused", "enable.auto.commit": False})
consumer.assign([TopicPartition("orders", 0, 0)])
decode(consumer.poll(30).value(), context)
count, begun = 0, time.monotonic()
while time.monotonic() - begun < 2 and (messages := consumer.consume(1000, 1)):
    count += len([decode(message.value(), context) for message in messages])
print(count / (time.monotonic() - begun))
"""


def call(url: str, body: object = None) -> typing.Any:
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(),
                                     {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=60) as answer:
        return json.load(answer)


class Node(contenders.Topicfs):
    def __init__(self, bench: Bench, name: str = "topicfs", program: pathlib.Path | None = None, port_offset: int = 0) -> None:
        super().__init__(bench, name, program, bench.arguments.port + port_offset)
        self.address = f"127.0.0.1:{self.port}"
        self.url = f"http://127.0.0.1:{self.port + 1}"

    def begin(self) -> None:
        self.start(None, True, [f"topicfs.registry.listener={self.url[len('http://'):]}"])
        contenders.wait_for("the registry's port", lambda: contenders.port_open(self.port + 1))


class Apicurio(contenders.Contender):
    def __init__(self, bench: Bench) -> None:
        super().__init__(bench, "apicurio", bench.arguments.port + 2)
        self.url = f"http://127.0.0.1:{self.port}/apis/ccompat/v6"

    def begin(self) -> None:
        jar = next(self.bench.arguments.apicurio.glob("apicurio-*-runner.jar"))
        self.launch(["java", "-Dquarkus.http.host=127.0.0.1", f"-Dquarkus.http.port={self.port}", "-jar", jar])
        contenders.wait_for("Apicurio's port", lambda: self.alive() and contenders.port_open(self.port))


def look_up(side: Node | Apicurio, seconds: int = 3) -> Result:
    number = call(f"{side.url}/subjects/orders-value/versions", {"schema": json.dumps(ORDER)})["id"]
    output = table.output_of("wrk", "-t1", "-c16", f"-d{seconds}s", f"{side.url}/schemas/ids/{number}")
    if "Non-2xx" in output:
        raise RuntimeError(f"{side.name} refused look-ups")
    return {"rate": float(re.findall(r"Requests/sec:\s*([\d.]+)", output)[0])}


def measure_look_ups(bench: Bench, node: Node) -> None:
    others = [Apicurio(bench)] if bench.arguments.apicurio else []
    with table.stopped_afterwards(*others):
        for other in others:
            other.begin()
            look_up(other, 20)  # The JVM compiles.
        table.print_row("look-ups by id on 16 connections, beside Apicurio",
                        bench.take_turns([node, *others], look_up), lambda run: run["rate"], REQUESTS_PER_SECOND, 10)


def fill_orders(bench: Bench, node: Node) -> int:
    records = int(RECORDS * bench.scale)
    if (node.mount / "orders").exists():
        return records
    call(f"{node.url}/subjects/orders-value/versions", {"schema": json.dumps(ORDER)})
    (node.mount / "orders").mkdir()
    with open(node.mount / "orders/.decoded/0", "a", encoding="utf-8") as file:
        for number in range(records):
            order = {"id": number, "customer": f"customer-{number % 9973}", "price": number % 10000 / 100,
                     "at": 1_790_000_000_000 + number, "note": "leave it at the door" if number % 2 else None,
                     "tags": ["web", "gift"]}
            print(json.dumps({"payload": order}), file=file)
    return records


def measure_decoding(bench: Bench, node: Node) -> None:
    records = fill_orders(bench, node)

    def read(view: str) -> Result:
        node.stop()  # Nothing is left in a cache but the log's pages.
        node.begin()
        begun = time.monotonic()
        lines = int(table.output_of("sh", "-c", 'cat "$0" | wc -l', node.mount / "orders" / view / "0"))
        if lines != records:
            raise RuntimeError(f"{view} has {lines} lines, not {records}")
        return {"rate": records / (time.monotonic() - begun)}

    decoded, plain = ([read(view) for _ in range(bench.arguments.rounds)] for view in (".decoded", ".json"))
    python = [{"rate": float(table.output_of(bench.arguments.python, "-c", CONSUMER, node.address, node.url))}
              for _ in range(bench.arguments.rounds)]
    for title, other, goal in (("`.json`", plain, 0.5), ("a Python consumer with Confluent's deserializer", python, 10)):
        table.print_row(f"`.decoded` of Avro, beside {title}", [decoded, other], lambda run: run["rate"],
                        table.RECORDS_PER_SECOND, goal)


def measure_checks(bench: Bench, node: Node) -> None:
    """kcat sends the same records of 100 bytes to topics with and without a check. The first use of a page can
    double a run's CPU time, so the figure is the median of many short runs, which take turns."""
    records = int(RECORDS * bench.scale / 20)
    schema = {"schema": json.dumps({"type": "fixed", "name": "Bytes", "size": 95})}
    settings: dict[str, dict[str, str]] = {
        "plain": {}, "ids": {"confluent.value.schema.validation": "true"},
        "payloads": {"topicfs.schema.payload.validation": "value"}}
    source = bench.folder / "records"
    results: dict[str, list[Result]] = {topic: [] for topic in settings}
    for topic, keys in settings.items():
        number = call(f"{node.url}/subjects/{topic}-value/versions", schema)["id"]
        (node.mount / topic).mkdir()
        for key, value in keys.items():
            (node.mount / topic / ".config" / key).write_text(value)
    source.write_bytes((b"\0" + number.to_bytes(4, "big") + b"x" * 95 + b"|") * records)
    for _ in range(20 * bench.arguments.rounds):
        for topic, runs in random.sample(list(results.items()), len(results)):
            before = contenders.cpu_seconds(node.pid)
            table.output_of("kcat", "-P", "-b", node.address, "-t", topic, "-p", 0, "-D", "|", "-l", source)
            runs.append({"cpu": (contenders.cpu_seconds(node.pid) - before) * 1e9 / records})
    source.unlink()
    medians = {topic: [{"cpu": statistics.median(run["cpu"] for run in runs)}] for topic, runs in results.items()}
    for topic, goal in (("ids", 1.03), ("payloads", None)):
        table.print_row(f"produce with a check of {topic}, beside none: the node's CPU",
                        [medians[topic], medians["plain"]], lambda run: run["cpu"], CPU_PER_MILLION, goal)


def store_versions(node: Node, subjects: range) -> None:
    """Ten versions a subject, as another registry would have written them."""
    lines = []
    for subject in subjects:
        for version in range(1, 11):
            key = {"keytype": "SCHEMA", "subject": f"s{subject}", "version": version, "magic": 1}
            schema = json.dumps(ORDER | {"name": f"S{subject}", "doc": str(version)}, separators=(",", ":"))
            value = {"subject": key["subject"], "version": version, "id": 1000 + 10 * subject + version,
                     "schema": schema, "deleted": False}
            lines.append(f"{json.dumps(key)}\t{json.dumps(value)}\n")
    subprocess.run(["kcat", "-P", "-b", node.address, "-t", "_schemas", "-p", "0", "-K", "\t"],
                   input="".join(lines), text=True, check=True)


def measure_starts(bench: Bench, node: Node) -> None:
    def start(last: int) -> Result:
        node.stop()
        begun = time.monotonic()
        node.begin()
        if call(f"{node.url}/subjects/s{last}/versions/latest")["version"] != 10:
            raise RuntimeError("a version is missing")
        return {"ms": (time.monotonic() - begun) * 1000, "mib": contenders.memory_bytes(node.pid) / 2**20}

    call(f"{node.url}/subjects/orders-value/versions", {"schema": json.dumps(ORDER)})
    stored = 0
    for subjects in (int(2500 * bench.scale), int(10000 * bench.scale)):
        store_versions(node, range(stored, subjects))
        stored = subjects
        runs = [[start(subjects - 1) for _ in range(bench.arguments.rounds)]]
        table.print_row(f"from a start to the last of {10 * subjects:,} versions", runs, lambda run: run["ms"],
                        table.MILLISECONDS, None)
        table.print_row("the same: the node's memory", runs, lambda run: run["mib"], MIB, None)


WORKS = {"look-ups": measure_look_ups, "decoding": measure_decoding, "checks": measure_checks, "starts": measure_starts}


def measure_all(bench: Bench) -> None:
    node = Node(bench)
    table.print_head("work", "topicfs", "beside", "ratio", "goal")
    with table.stopped_afterwards(node):
        node.begin()
        for name in bench.arguments.names:
            with bench.attempt(name):
                WORKS[name](bench, node)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--apicurio", type=pathlib.Path, help="where tests/clients/registry_calls.sh has unpacked it")
    parser.add_argument("--python", default="python3", help="the Python that has confluent-kafka")


if __name__ == "__main__":
    table.main(__doc__, WORKS, add_options, measure_all)
