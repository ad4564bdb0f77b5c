# SPDX-License-Identifier: Apache-2.0
"""A loop of transactions on three nodes. Their disks are so slow that its time counts the serial writes."""

import contextlib
import itertools
import pathlib
import statistics
import subprocess
import time
import typing

import scene
from table import Bench, Result

HERE = pathlib.Path(__file__).resolve().parent
WRITE_MS, PARTITIONS, WARM_TRANSACTIONS, TRANSACTIONS = 20, 12, 100, 11
# Java sends a full batch at once, so each node then gets its partitions in several requests.
SMALL_BYTES, FULL_BATCH_BYTES = 100, 16384


@contextlib.contextmanager
def running(*words: object) -> typing.Iterator[subprocess.Popen[str]]:
    with subprocess.Popen(list(map(str, words)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
        try:
            yield client
        finally:
            client.terminate()


def next_line(client: subprocess.Popen[str]) -> str:
    assert client.stdout
    line: str = client.stdout.readline()
    if not line:
        raise RuntimeError(f"{client.args!r} has ended")
    return line


def librdkafka_ms(bench: Bench, server: str, transactions: int) -> float:
    """The producer prints a line for each transaction. It aborts every fourth, which takes the same writes."""
    ends = []
    with running(bench.program("transactional_producer"), server, "narrow", 1, "librdkafka") as client:
        for _ in range(transactions + 1):
            next_line(client)
            ends.append(time.monotonic())
    return 1000 * statistics.median(end - begun for begun, end in itertools.pairwise(ends))


def java_ms(java: subprocess.Popen[str], transactions: int, size: int) -> float:
    """The first transaction does not count, because it waits for no markers."""
    print(transactions + 1, size, file=java.stdin, flush=True)
    return statistics.median(map(float, next_line(java).split()[1:]))


@contextlib.contextmanager
def serial_writes(bench: Bench) -> typing.Iterator[scene.Round]:
    def measure() -> Result:
        times = {"librdkafka, one partition": librdkafka_ms(bench, server, TRANSACTIONS),
                 f"Java, {PARTITIONS} partitions": java_ms(java, TRANSACTIONS, SMALL_BYTES),
                 f"Java, {PARTITIONS} full batches": java_ms(java, TRANSACTIONS, FULL_BATCH_BYTES)}
        return {f"a transaction: {client}, disk writes": ms / WRITE_MS for client, ms in times.items()}

    with scene.cluster_on_disks(bench) as (cluster, disks):
        server = f"127.0.0.1:{cluster.port}"
        cluster.start()
        cluster.create("narrow", 1)
        cluster.create("wide", PARTITIONS)
        librdkafka_ms(bench, server, WARM_TRANSACTIONS)
        with running(HERE / "kafka.sh", "tool", bench.folder, HERE / "TransactJava.java", server, "wide", PARTITIONS) as java:
            java_ms(java, WARM_TRANSACTIONS, FULL_BATCH_BYTES)
            for disk in disks:
                disk.limit(WRITE_MS, mib=0, operations=0)
            yield measure
