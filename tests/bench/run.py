#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures topicfs beside the machine's limits and, when asked, Apache Kafka: a table of ratios, each
with the one it should reach.

  large        acks=1, durability `replicated`, 64 KiB batches, 2 connections of 5 in flight; then
               fetch, 1 MiB at most each. Beside: bare_node, Kafka
  middle       16 KiB batches at 20 MiB/s. Beside: bare_node, Kafka
  small        one 1 KiB record a request at 2 MiB/s. Beside: bare_node, Kafka
  mount        write(2) of 100-byte lines on one open file; open, write, close; `dd bs=1M`; `cat`.
               Beside: bare_mount
  read         `cat` into `cat`, `grep -c` and `wc -l`; `tail -n 100000`, `tail -n 1000000`: 2 GB in
               1 KiB records. Beside: bare_mount with the same bytes
  head         `head -n 1` of the views of 1 GB in 1 KiB records, alone and while another program
               has the file open; the first `stat`, which counts the view. Beside: 50 ms
  size         the node's CPU for the size of each view of 1 GB in records of 100 and of 1,000
               bytes: the first time, and after a restart. Beside: 1.5 s; 0.05 s
  decoded      records a second of the node's CPU when Avro records of 100 bytes are read from
               `.decoded`, against `.json`. Beside: 0.5 times
  aborted      the node's CPU for reading 20,000 transactions of one record, every second one
               aborted: files and Fetch (needs kcat). Beside: the same with none aborted
  sync         durability `fsync`: 64 producers on 1 and on 8 partitions; one producer. Beside:
               bare_sync, Kafka with a flush a batch
  hold         for how long one produce request of 64 KiB, of 1 KiB holds the monitor:
               `hold_watch.c`, the best of the rounds
  busy         the longest hold of the monitor, and the longest `ls` of another topic, while `dd`
               writes 12 GB to the same disk and records come in
  echo         `echo >>` of a shell, durability `fsync`. Beside: open, write, fdatasync, close of a
               local file; bare_mount, which then writes and syncs each line
  killed       after `kill -9` and a new start: the first right answer of `wc -l` from when port and
               mount are there, and how many were wrong before it
  transactions Produce and EndTxn as clients of Kafka 4 send them (`drive_transactions`), durability
               `replicated`: one 1 KiB record, 10 ms between two transactions; 100 records, 4
               producers without a pause. Beside: Kafka
  tx           eight writers of `.tx` commit one record after another to one partition, durability
               `fsync`. Beside: one writer
  tls          400 MB in records of 1 KB through kcat, in and out, by a listener with TLS. Beside:
               the same by one without
  tls-port     large again, through TLS. Beside: the same in clear
  rules        one access decision among 10,000 rules on 2,500 names and prefixes (`drive_rules`)
  tls-kafka    large, middle and small again, all through TLS, with an RSA certificate. Beside:
               Kafka through TLS; the fetch also bare_encrypt
  handshakes   whole TLS 1.3 handshakes with X25519, each on a connection of its own, counted by the
               processor time that the node takes for them: with an ECDSA P-256 and with an RSA 2048
               certificate. Beside: bare_handshakes
  connections  latency of one client (1 KiB records, 512 a second, in and out) among 20,000 idle
               connections and 5,000 slow ones (`drive_crowd`); the node's memory with them and
               after them, and how many connections it closed. Fewer where a process may not open
               33,600 files. Beside: the same client alone
  connections-tls the same, all in TLS. Beside: the same client alone
  groups       `tar` of 5,000 groups with one offset each. Beside: `tar` of 500
  watch        `/metrics` with 10,000 partitions and the longest hold of a mutex meanwhile; the
               status page with 1,000 topics; memory by the port that serves them
  page         each kind of status page with 10,000 partitions in 1,000 topics and 5,000 groups that
               lag; the memory of the history, and its processor time in a minute
  before       large and small again. Beside: the program of `--before`
  restart      after `kill -9`, from the start until the node serves all that it had: 20,000
               partitions of one record; 100,000 transactional ids of one transaction. Time and CPU,
               the best of the rounds. Beside: the program of `--before`
  idle         memory and CPU of an empty node with its mount
  start        until the command returns: empty, and with 10,000 partitions after a clean stop

"Requests per disk flush" divides produce requests by the fewer of two counts: the flushes of the
whole disk meanwhile (`/proc/diskstats`: other writers are in it) and the node's own calls of
fdatasync and fsync (perf, where there is one: several of them can share a flush). Its own flushes
are at most either.

`connections` and `connections-tls` look at the slowest hundredth of requests, which on a busy
machine is other programs' doing: run them as `nice -n -15 tests/bench/run.py ...`. A row shows the
best of the rounds.
"""

import argparse
import os
import pathlib
import shutil
import subprocess
import sys

import contenders
import figures
import figures_connections
import figures_groups
import figures_page
import figures_reads
import figures_restart
import figures_tls
import figures_transactions
import figures_views
import figures_wait
import figures_watch

FIGURES = {**figures.FIGURES, "hold": figures_wait.figure_hold, "busy": figures_wait.figure_busy,
           "echo": figures_wait.figure_echo, "killed": figures_wait.figure_killed,
           "tls": figures_tls.figure_tls, "tls-kafka": figures_tls.figure_tls_kafka,
           "handshakes": figures_tls.figure_handshakes,
           "tls-port": figures_tls.figure_tls_port, "rules": figures_tls.figure_rules,
           "connections": figures_connections.figure_connections,
           "connections-tls": figures_connections.figure_connections_tls, "watch": figures_watch.figure_watch,
           "page": figures_page.figure_page,
           "restart": figures_restart.figure_restart,
           "groups": figures_groups.figure_groups,
           "head": figures_reads.figure_head, "aborted": figures_reads.figure_aborted,
           "size": figures_views.figure_size, "decoded": figures_views.figure_decoded,
           "transactions": figures_transactions.figure_transactions,
           "tx": figures_transactions.figure_tx,
           "before": figures_transactions.figure_before}
ROOT = pathlib.Path(__file__).resolve().parent.parent.parent


class Bench:
    def __init__(self, arguments):
        self.build = arguments.build.resolve()
        self.folder = arguments.dir.resolve() / f"topicfs-bench-{os.getpid()}"
        self.rounds = arguments.rounds
        self.scale = arguments.scale
        self.run_id = os.getpid()
        self.topicfs = arguments.topicfs or self.build / "broker/daemon/topicfs"
        self.bare_node = contenders.BareNode(self)
        self.bare_mount = contenders.BareMount(self, arguments.threads)
        self.topicfs_port = contenders.Topicfs(self)
        self.topicfs_mount = self.topicfs_port
        self.before = (contenders.Topicfs(self, "before", arguments.before) if arguments.before
                       else None)
        self.kafka = contenders.Kafka(self, arguments.kafka) if arguments.kafka else None

    def program(self, name):
        return self.build / "tests/bench" / name

    def kafka_warm(self):
        self.kafka.warm(warm_load)

    def close(self):
        close(self, (self.bare_node, self.bare_mount, self.topicfs_port, self.before, self.kafka))


def warm_load(kafka, topic):
    for batch, requests in ((65536, 4000), (1024, 20000)):
        kafka.drive("produce", "--topic", topic, "--partitions", 2, "--connections", 2,
                    "--in-flight", 5, "--batch-bytes", batch, "--requests", requests)
    kafka.drive("fetch", "--topic", topic, "--partitions", 2, "--connections", 2, "--requests", 500)


def close(bench, all_contenders):
    for contender in all_contenders:
        if contender is not None:
            try:
                contender.stop()
            except (OSError, subprocess.SubprocessError) as error:
                print(f"stop {contender.name}: {error}", file=sys.stderr)
    shutil.rmtree(bench.folder, ignore_errors=True)


def touch_memory(bytes_max: int = sys.maxsize) -> None:
    """The first touch of a guest's page costs more than anything measured here."""
    available = 0
    for line in pathlib.Path("/proc/meminfo").read_text().splitlines():
        if line.startswith("MemAvailable:"):
            available = int(line.split()[1]) * 1024
    size = min(available * 6 // 10, bytes_max)
    path = pathlib.Path("/dev/shm") / f"topicfs-bench-{os.getpid()}"
    block = bytes(1 << 20)
    try:
        with open(path, "wb", buffering=0) as file:
            for _ in range(size >> 20):
                file.write(block)
    finally:
        path.unlink()


def print_rows(rows):
    for row in rows:
        sign = "<=" if row.at_most else ">="
        target = "" if row.target is None else f"{sign} {row.target:g}"
        verdict = "" if row.target is None or row.reached() else "  missed"
        print(f"{row.figure:52} {row.ours:>14} {row.theirs:>14} {row.ratio:8.3f}  {target:8}{verdict}",
              flush=True)


def print_figures(bench, all_figures, names, stop):
    """The table; after a figure that could not be measured, stop() and the next one."""
    print(f"{'':52} {'topicfs':>14} {'beside':>14} {'ratio':>8}  target")
    for name in names:
        try:
            print_rows(all_figures[name](bench))
        except (RuntimeError, OSError, subprocess.SubprocessError) as error:
            print(f"{name}: not measured: {error}", flush=True)
            stop()


def parse_arguments(description, all_figures, more=None):
    """What both benchmarks take; the names of the figures wanted are in `names`."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build",
                        help="the build directory; a release build for figures that count")
    parser.add_argument("--topicfs", type=pathlib.Path, help="the program, when not the build's")
    parser.add_argument("--dir", type=pathlib.Path, default=pathlib.Path("/var/tmp"),
                        help="where data goes: a real disk")
    parser.add_argument("--kafka", help="a script that starts and stops Apache Kafka")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--scale", type=float, default=1, help="0.2: a fifth of the work")
    parser.add_argument("--no-touch", action="store_true", help="memory was touched already")
    parser.add_argument("--only", help="of " + ",".join(all_figures))
    if more is not None:
        more(parser)
    arguments = parser.parse_args()
    arguments.names = arguments.only.split(",") if arguments.only else list(all_figures)
    for name in arguments.names:
        if name not in all_figures:
            parser.error(f"no figure {name}: {', '.join(all_figures)}")
    return arguments


def main():
    def more(parser):
        parser.add_argument("--threads", type=int, default=2, help="of both mounts")
        parser.add_argument("--before", type=pathlib.Path, help="an older topicfs")

    arguments = parse_arguments(__doc__, FIGURES, more)
    bench = Bench(arguments)
    bench.folder.mkdir(parents=True)
    if not arguments.no_touch:
        touch_memory()

    def stop():
        bench.topicfs_port.stop()
        bench.bare_node.stop()
    try:
        print_figures(bench, FIGURES, arguments.names, stop)
    finally:
        bench.close()


if __name__ == "__main__":
    main()
