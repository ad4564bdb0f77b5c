# SPDX-License-Identifier: Apache-2.0
"""What TLS costs: beside the same work in clear, beside Apache Kafka's, and to begin it. What access rules cost."""

import json
import os
import subprocess
import time
import typing

from contenders import BareHandshakes, cpu_seconds, port_open, wait_for
from figures import (LARGE, MIDDLE, SMALL, Row, compare, cpu_per_gib, interleave, median, mib_rate)

Result = dict[str, typing.Any]
Results = dict[str, list[Result]]

RECORD_BYTES = 1000
RECORDS = 400_000
TLS_PORT = 19998
KAFKA_TLS_PORT = 19098


KEYS = {"rsa": ("rsa:2048",), "ec": ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")}


def certificate_make(folder: typing.Any, key: str = "rsa") -> str:
    """A key and a certificate that vouches for itself; the path of both."""
    path = folder / "node.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", *KEYS[key], "-nodes", "-keyout", f"{path}.key",
                    "-out", f"{path}.crt", "-subj", "/CN=node", "-addext", "subjectAltName=IP:127.0.0.1"],
                   check=True, capture_output=True)
    path.write_bytes(b"".join((folder / f"node.pem.{part}").read_bytes() for part in ("key", "crt")))
    return str(path)


def result_of(bench: typing.Any, program: str, *words: object) -> Result:
    command = [str(word) for word in (bench.program(program), *words)]
    return json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)


def tls_settings(port: int, store: str) -> tuple[str, ...]:
    """Two listeners, one with TLS."""
    return (f"listeners=PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:{TLS_PORT}", f"ssl.keystore.location={store}")


def kcat(bench: typing.Any, lines: typing.Any, *words: str) -> Result:
    """Runs kcat between a file of lines and the node: how long, and what it cost the node."""
    pid = bench.topicfs_port.pid
    cpu, begin = cpu_seconds(pid), time.monotonic()
    with open(lines, "rb") as given, open(os.devnull, "wb") as taken:
        subprocess.run(["kcat", *words], stdin=given, stdout=taken, stderr=subprocess.DEVNULL, check=True)
    return {"bytes": lines.stat().st_size, "seconds": time.monotonic() - begin,
            "cpu_seconds": cpu_seconds(pid) - cpu}


def clear_rows(client: str, produced: Results, fetched: Results) -> list[Row]:
    rows = []
    for name, results, target in (("produce", produced, 0.5), ("fetch", fetched, 0.35)):
        rows += [compare(f"{name} by {client} in TLS, rate, in clear", results["tls"], results["clear"], mib_rate,
                         "MiB/s", target, False),
                 compare(f"{name} by {client} in TLS, CPU, in clear", results["tls"], results["clear"], cpu_per_gib,
                         "s/GiB", None, True)]
    return rows


def figure_tls(bench: typing.Any) -> list[Row]:
    """Produce, then fetch, of records of 1 KB."""
    node = bench.topicfs_port
    store = certificate_make(bench.folder)
    lines = bench.folder / "lines"
    with open(lines, "wb") as file:
        for number in range(int(RECORDS * bench.scale)):
            file.write(b"%0*d\n" % (RECORD_BYTES - 1, number))
    node.start(extra=tls_settings(node.port, store))
    wait_for("the port with TLS", lambda: port_open(TLS_PORT))
    ways = {"clear": ["-b", f"127.0.0.1:{node.port}"],
            "tls": ["-b", f"127.0.0.1:{TLS_PORT}", "-X", "security.protocol=ssl",
                    "-X", f"ssl.ca.location={store}.crt"]}
    produced: Results = {way: [] for way in ways}
    fetched: Results = {way: [] for way in ways}
    for number in range(bench.rounds):
        for way in sorted(ways, reverse=number % 2 == 1):
            topic = ["-t", f"{way}-{number}", "-p", "0"]
            produced[way].append(kcat(bench, lines, "-P", *ways[way], *topic, "-X", "linger.ms=5"))
            fetched[way].append(kcat(bench, lines, "-C", "-q", "-e", "-o", "beginning", *ways[way], *topic))
    node.stop()
    return clear_rows("kcat", produced, fetched)


def figure_tls_port(bench: typing.Any) -> list[Row]:
    """The same by ready-made requests, where no client library sets the pace."""
    node, store = bench.topicfs_port, certificate_make(bench.folder)
    ways: dict[str, list[typing.Any]] = {"clear": [], "tls": ["--port", TLS_PORT, "--tls"]}
    produced: Results = {way: [] for way in ways}
    fetched: Results = {way: [] for way in ways}
    for number in range(bench.rounds):
        for way in sorted(ways, reverse=number % 2 == 1):
            node.clear()
            node.start(extra=tls_settings(node.port, store))
            node.create("large", 2)
            words = [*ways[way], "--topic", "large", "--partitions", 2, "--connections", 2]
            produced[way].append(node.drive("produce", *words, "--in-flight", 5, "--batch-bytes", 65536,
                                            "--requests", int(24000 * bench.scale)))
            fetched[way].append(node.drive("fetch", *words, "--requests", int(3000 * bench.scale)))
            node.stop()
    node.clear()
    return clear_rows("drive_port", produced, fetched)


# ---- beside Apache Kafka ----

def kafka_settings(port: int, store: str) -> tuple[str, ...]:
    """The listeners of kafka.sh and one with TLS, by the same certificate."""
    clients = f"PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:{KAFKA_TLS_PORT}"
    return (f"listeners={clients},CONTROLLER://127.0.0.1:{port + 1}", f"advertised.listeners={clients}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
            "ssl.keystore.type=PEM", f"ssl.keystore.location={store}")


def tls_load(bench: typing.Any, contender: typing.Any, topic: str) -> dict[str, Result]:
    """Everything but the making of topics goes through TLS."""
    results = {}
    port = KAFKA_TLS_PORT if contender is bench.kafka else TLS_PORT
    for shape in (LARGE, MIDDLE, SMALL):
        name = f"{topic}-{shape['name']}"
        words = ["--port", port, "--tls", "--topic", name, "--partitions", shape["partitions"],
                 "--connections", shape["connections"]]
        contender.create(name, shape["partitions"])
        results[shape["name"]] = contender.drive(
            "produce", *words, "--in-flight", 5, "--batch-bytes", shape["batch_bytes"], "--rate", shape["rate"],
            "--requests", int(shape["requests"] * bench.scale),
            "--requests-before", int(shape["before"] * bench.scale))
        if shape["fetch"]:
            results["fetch"] = contender.drive("fetch", *words, "--requests", int(1200 * bench.scale),
                                               "--requests-before", int(100 * bench.scale))
    return results


def figure_tls_kafka(bench: typing.Any) -> list[Row]:
    """The same requests through TLS on both; with --kafka alone."""
    ours, kafka = bench.topicfs_port, bench.kafka
    if kafka is None:
        return []
    store = certificate_make(bench.folder)
    kafka.stop()  # It may run without TLS.
    kafka.warm(lambda contender, topic: tls_load(bench, contender, f"{topic}-{time.monotonic_ns()}"),
               extra=kafka_settings(kafka.port, store))

    def body(contender: typing.Any, number: int) -> dict[str, Result]:
        if contender is ours:
            ours.clear()
            ours.start(extra=tls_settings(ours.port, store))
            wait_for("the port with TLS", lambda: port_open(TLS_PORT))
        results = tls_load(bench, contender, f"tls-{number}-{bench.run_id}")
        if contender is ours:
            ours.stop()
            segment = max(ours.folder.glob("data/*/*.log"), key=lambda path: path.stat().st_size)
            results["bare"] = result_of(bench, "bare_encrypt", store, segment)
        return results

    try:
        results = interleave(bench, [ours, kafka], body)
    finally:
        kafka.stop()  # Other figures want it as it comes.
        ours.clear()
    rows = []
    for load, name in (("64k", "produce 64 KiB"), ("fetch", "fetch"), ("16k", "produce 16 KiB at 20 MiB/s"),
                       ("1k", "produce 1 KiB at 2 MiB/s")):
        mine, theirs = ([result[load] for result in results[who.name]] for who in (ours, kafka))
        rows.append(compare(f"{name} in TLS, CPU, Kafka", mine, theirs, cpu_per_gib, "s/GiB", 0.4, True))
    bare = [result["bare"] for result in results[ours.name]]
    mine, theirs = ([result["fetch"] for result in results[who.name]] for who in (ours, kafka))
    return rows + [compare("fetch in TLS, CPU", mine, bare, cpu_per_gib, "s/GiB", None, True),
                   compare("bare_encrypt itself, CPU, Kafka's fetch", bare, theirs, cpu_per_gib, "s/GiB", None, True)]


# ---- handshakes ----

def handshakes(bench: typing.Any, port: int, pid: int) -> Result:
    return result_of(bench, "drive_handshakes", port, int(4000 * bench.scale), pid)


def cpu_each_us(result: Result) -> float:
    return result["cpu_seconds"] / result["requests"] * 1e6


def figure_handshakes(bench: typing.Any) -> list[Row]:
    """Whole ones, nothing resumed, by the processor time that they take of the server."""
    node, bare, rows = bench.topicfs_port, BareHandshakes(bench), []
    for key, name in (("ec", "ECDSA P-256"), ("rsa", "RSA 2048")):
        store = certificate_make(bench.folder, key)
        node.clear()
        try:
            bare.start(store)
            node.start(extra=tls_settings(node.port, store))
            wait_for("the port with TLS", lambda: port_open(TLS_PORT))
            results = interleave(bench, [node, bare], lambda contender, _round_number: handshakes(
                bench, bare.port if contender is bare else TLS_PORT, contender.pid))
        finally:
            node.stop()
            bare.stop()
            node.clear()
        ours = results[node.name]
        per_core = 1e6 / median(ours, cpu_each_us)
        rows += [Row(f"TLS handshakes a second of a core, {name}", f"{per_core:.4g} /s", "500 /s", per_core / 500, 1,
                     False),
                 compare(f"TLS handshake, {name}, CPU", ours, results[bare.name], cpu_each_us, "us", None, True)]
    return rows


# ---- access rules ----

def figure_rules(bench: typing.Any) -> list[Row]:
    def each_us(*groups: int) -> float:
        results = [result_of(bench, "drive_rules", 10_000, int(2_000_000 * bench.scale), *groups)
                   for _ in range(bench.rounds)]
        return median(results, lambda result: result["seconds"] / result["requests"] * 1e6)

    alone, in_groups = each_us(), each_us(200)
    return [Row("access decision among 10,000 rules", f"{alone:.3g} us", "1 us", alone, 1, True),
            Row("access decision with 200 groups", f"{in_groups:.3g} us", "2 us", in_groups, 2, True)]
