#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures the backup against an S3 server on this machine, and prints Markdown.

    AWS_ENDPOINT_URL=http://127.0.0.1:9000 AWS_ACCESS_KEY_ID=... AWS_SECRET_ACCESS_KEY=... \\
        tests/bench/backup.py --build build-release --url s3://BUCKET    # about 7 minutes

It needs an S3 server with that bucket, and leaves 4 GiB there. `backup_idle_server.sh --build
build-release --only load` starts its own, at idle priority and in memory. All settings are the
defaults, so every record is synced.

  load         one node takes 20 MiB/s in 16 KiB batches into 6 partitions for 25 s, in turns with a
               node without a backup. The age is read twice a second
  requests     three nodes; each of 1,000 partitions gets a record every 5 s for a minute. Then the
               cluster is idle for 30 s
  read         `drive_port` fetches 1 GiB of a tiered partition with an empty cache. curl downloads
               the same pieces, 8 at a time, and keeps nothing
  restore      `topicfs backup restore` of 1 GiB in 4 partitions onto an empty node, until all is
               synced; beside curl as above, and beside curl that writes files, followed by `sync`
"""

import argparse
import concurrent.futures
import os
import re
import subprocess
import time
import urllib.parse

import contenders
import table
from figures import latency
from table import Bench, Contender, Result

MIB = 1 << 20
TOPIC_BYTES = 1024 * MIB
DOWNLOADS = 8
LOAD_SECONDS = 25
SLOW_SECONDS = 60
TIERED = {"remote.storage.enable": "true", "local.retention.bytes": 1, "segment.bytes": 16 * MIB}


def start(bench: Bench, node: Contender, prefix: str | None, *settings: str) -> None:
    """Starts the node. With a prefix it has a backup there."""
    place = [f"topicfs.backup.url={bench.arguments.url}/{os.getpid()}/{prefix}"] if prefix else []
    node.start(durability=None, mount=True, extra=[*place, "topicfs.http.listener=none", *settings])


def backup(node: Contender, verb: str) -> float:
    return table.seconds_of(node.program, "backup", verb, "--bootstrap-server", f"127.0.0.1:{node.port}")


def metric(mount: os.PathLike[str], name: str) -> float:
    with open(os.path.join(mount, ".metrics"), encoding="utf-8") as file:
        found = re.search(rf"^{name} (\S+)$", file.read(), re.MULTILINE)
    if found is None:
        raise RuntimeError(f"no metric {name}")
    return float(found.group(1))


def load(bench: Bench, side: Contender) -> Result:
    """20 MiB/s, while the age of the backup is watched."""
    ages = [0.0]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        driven = pool.submit(side.drive, "produce", "--topic", "load", "--partitions", 6, "--in-flight", 5,
                             "--acks", -1, "--batch-bytes", 16384, "--rate", 20,
                             "--milliseconds", int(LOAD_SECONDS * bench.scale * 1000))
        while not concurrent.futures.wait([driven], timeout=0.5).done:
            # Both sides answer it, so that it costs them the same.
            age = re.search(r"age_seconds (\d+)", (side.mount / ".cluster/backup").read_text())
            ages.append(float(age.group(1)) if age else 0.0)
    if side.name != "plain":
        backup(side, "now")  # Its last upload must not fall into the other side's turn.
    return {**driven.result(), "age": max(ages)}


def measure_load(bench: Bench) -> None:
    port = bench.arguments.port
    sides = [contenders.Topicfs(bench, "saved", port=port), contenders.Topicfs(bench, "plain", port=port + 1)]
    with bench.attempt("load"), table.stopped_afterwards(*sides):
        start(bench, sides[0], "load")
        start(bench, sides[1], None)
        for side in sides:
            contenders.create_replicated(side, "load", 6, 1, {})
        results = bench.take_turns(sides, lambda side: load(bench, side), 2048 * MIB)
        table.print_head("20 MiB/s", "with a backup", "without", "ratio", "goal")
        table.print_row("p50 of produce", results, latency("p50_ms"), table.MILLISECONDS, None)
        table.print_row("p99 of produce", results, latency("p99_ms"), table.MILLISECONDS, 2)
        table.print_cells("largest age of the backup", f"{max(result['age'] for result in results[0]):.0f} s",
                          "", "", "at most 30 s")


def wait_and_count(mounts: list[os.PathLike[str]], seconds: float, work: subprocess.Popen[bytes] | None) -> str:
    """The requests a minute of each node."""
    name = "topicfs_backup_requests_total"
    before = [metric(mount, name) for mount in mounts]
    time.sleep(seconds)
    if work is not None and work.poll() is not None:
        raise RuntimeError("the producer has ended")
    return ", ".join(f"{(metric(mount, name) - count) * 60 / seconds:.0f}" for mount, count in zip(mounts, before))


def measure_requests(bench: Bench) -> None:
    cluster = contenders.TopicfsCluster(
        bench, None, port=bench.arguments.port, mounts=True,
        extra=[f"topicfs.backup.url={bench.arguments.url}/{os.getpid()}/requests", "topicfs.http.listener=none"])
    with bench.attempt("requests"), table.stopped_afterwards(cluster):
        cluster.start()
        cluster.create("slow", 1000)
        table.print_head("three nodes, 1,000 partitions", "requests a minute of each node", "goal")
        with cluster.drive_beside("produce", "--topic", "slow", "--partitions", 1000, "--connections", 1000,
                                  "--leaders", "--acks", -1, "--batch-bytes", 1024, "--rate", 0.2,
                                  "--milliseconds", 3600000) as work:
            try:
                backup(cluster, "now")
                table.print_cells("a record in each every 5 s",
                                  wait_and_count(cluster.mounts, SLOW_SECONDS * bench.scale, work), "under 30")
            finally:
                work.kill()
        backup(cluster, "now")
        table.print_cells("idle", wait_and_count(cluster.mounts, SLOW_SECONDS * bench.scale / 2, None), "0")


def curl(*words: object) -> list[str]:
    user = f"{os.environ['AWS_ACCESS_KEY_ID']}:{os.environ['AWS_SECRET_ACCESS_KEY']}"
    return ["curl", "-sSf", "--aws-sigv4", f"aws:amz:{os.environ.get('AWS_REGION', 'us-east-1')}:s3", "-u", user,
            "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", *map(str, words)]


def plain_download(bench: Bench, prefix: str, keeps: bool) -> Result:
    """curl fetches all pieces under the prefix. If it keeps them, they are synced too."""
    url = urllib.parse.urlsplit(bench.arguments.url)
    bucket = f"{os.environ['AWS_ENDPOINT_URL']}/{url.netloc}"
    folder = urllib.parse.quote(f"{url.path}/{os.getpid()}/{prefix}/".lstrip("/"), safe="")
    listing = table.output_of(*curl(f"{bucket}?list-type=2&prefix={folder}"))
    pieces = re.findall(r"<Key>([^<]*/pieces/[^<]*)</Key>.*?<Size>(\d+)</Size>", listing)
    if not pieces:
        raise RuntimeError("the bucket lists no piece")
    paths = [bench.folder / f"piece-{number}" for number in range(len(pieces))]
    files = [word for (key, _), path in zip(pieces, paths)
             for word in ("-o", path if keeps else os.devnull, f"{bucket}/{key}")]
    bench.settle(2 * TOPIC_BYTES if keeps else 0)
    seconds = table.seconds_of(*curl("--parallel", "--parallel-immediate", "--parallel-max", DOWNLOADS, *files))
    if keeps:
        seconds += table.seconds_of("sync", "-f", bench.folder)
        for path in paths:
            path.unlink()
    return {"rate": sum(int(size) for _, size in pieces) / MIB / seconds}


def fill(bench: Bench, node: Contender, partitions: int, configs: dict[str, object]) -> int:
    """Makes the topic "old", saves it, and returns its batches of 64 KiB."""
    batches = int(TOPIC_BYTES * bench.scale) // 65536
    node.create("old", partitions, **configs)
    node.drive("produce", "--topic", "old", "--partitions", partitions, "--in-flight", 5, "--acks", -1,
               "--requests", batches)
    backup(node, "now")
    return batches


def compare(bench: Bench, title: str, prefix: str, ours: list[Result], keeps: bool = False) -> None:
    plain = [plain_download(bench, prefix, keeps) for _ in ours]
    table.print_row(title, [ours, plain], latency("rate"), table.MIB_PER_SECOND, 0.7)


def measure_read(bench: Bench) -> None:
    node = contenders.Topicfs(bench, port=bench.arguments.port)

    def read(side: Contender) -> Result:
        side.stop()  # A start empties the cache.
        start(bench, side, "read", "remote.fetch.max.wait.ms=9000")  # The driver takes no empty answer.
        result = side.drive("fetch", "--topic", "old", "--requests", batches // 16)
        return {"rate": result["bytes"] / MIB / result["seconds"]}

    with bench.attempt("read"), table.stopped_afterwards(node):
        start(bench, node, "read", "log.retention.check.interval.ms=200")
        batches = fill(bench, node, 1, dict(TIERED))
        contenders.wait_for("the records to leave the disk",
                            lambda: len(list(node.folder.glob("data/old-0/*.log"))) <= 3, pause_s=0.1)
        compare(bench, "a consumer reads a tiered partition", "read", bench.take_turns([node], read, TOPIC_BYTES)[0])


def measure_restore(bench: Bench) -> None:
    node = contenders.Topicfs(bench, port=bench.arguments.port)

    def restore(side: Contender) -> Result:
        side.stop()
        side.clear()
        start(bench, side, "restore", "topicfs.backup.read.only=true")
        bench.settle(2 * TOPIC_BYTES)
        return {"rate": batches / 16 / backup(side, "restore")}

    with bench.attempt("restore"), table.stopped_afterwards(node):
        start(bench, node, "restore")
        batches = fill(bench, node, 4, {})
        ours = bench.take_turns([node], restore)[0]
        compare(bench, "a node restores 4 partitions", "restore", ours)
        compare(bench, "the same; curl writes files, which are synced", "restore", ours, keeps=True)


FIGURES = {"load": measure_load, "requests": measure_requests, "read": measure_read, "restore": measure_restore}


def measure_all(bench: Bench) -> None:
    downloads = [name for name in bench.arguments.names if name in ("read", "restore")]
    for name in bench.arguments.names:
        if [name] == downloads[:1]:
            table.print_head("work", "topicfs", f"{DOWNLOADS} downloads of curl", "ratio", "goal")
        FIGURES[name](bench)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--url", required=True,
                        help="s3://BUCKET on the server of AWS_ENDPOINT_URL; what is written there stays")


if __name__ == "__main__":
    table.main(__doc__, FIGURES, add_options, measure_all)
