# SPDX-License-Identifier: Apache-2.0
"""The table of logs and clients, and its judge. README.md has the options."""
import argparse
import itertools
import re
import subprocess
import sys
import traceback
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

import histories
import shapes
from histories import TEST_DIR, Shape
from written import CODECS, PATIENCE, Log

HERE = Path(__file__).parent
READS_AT_ONCE = 16
READ_SECONDS = 30 * PATIENCE

CLIENTS = {
    "java": ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx512M", "-Dslf4j.provider=Warnings",
             "-Dslf4j.internal.verbosity=WARN", "--enable-native-access=ALL-UNNAMED", "Read"],
    "kafka-python": [sys.executable, f"{HERE}/read.py", "kafka-python"],
    # kafkajs sets a timer to a negative time, whatever the broker does.
    "kafkajs": ["node", "--disable-warning=TimeoutNegativeWarning", f"{HERE}/read.js"],
    "kcat": [sys.executable, f"{HERE}/read.py", "kcat"],
    "librdkafka": [sys.executable, f"{HERE}/read.py", "librdkafka"],
    "sarama": [f"{TEST_DIR}/read", "sarama"],
    "franz-go": [f"{TEST_DIR}/read", "franz-go"],
}

# They do not pass empty batches at the log's end until a record follows, also on Apache Kafka.
STOP_AT_LAST_RECORD = {"kafkajs", "sarama"}

# Each shape is read as it was written, and after each history that its row names.
SHAPES: dict[str, tuple[Shape, str]] = {
    "young": (shapes.young, ""),
    "never_written": (shapes.never_written, ""),
    "segmented": (shapes.segmented, "tiered repaired lost_start lost_middle lost_end lost_and_mirrored"),
    "tiny_segments": (shapes.tiny_segments, "tiered"),
    "large_batch": (shapes.large_batch, "restored"),
    "start_inside_batch": (shapes.start_inside_batch, "mirrored restored taken_over"),
    "start_inside_zstd": (partial(shapes.start_inside_batch, codec="zstd"), ""),
    "start_inside_aborted": (shapes.start_inside_aborted, "mirrored restored tiered"),
    "start_inside_gap": (shapes.start_inside_gap, "upgraded mirrored restored"),
    "expired": (shapes.expired, "mirrored restored"),
    "emptied": (shapes.emptied, "upgraded mirrored tiered restored repaired taken_over"),
    "emptied_large": (partial(shapes.emptied, size=4000), "upgraded"),
    **{f"emptied_{codec}": (partial(shapes.emptied, codec=codec), "upgraded") for codec in CODECS[1:]},
    "thinned": (shapes.thinned, "taken_over"),
    "thinned_lz4": (partial(shapes.thinned, codec="lz4"), ""),
    "idle_producers": (shapes.idle_producers, "upgraded mirrored tiered restored taken_over"),
    "tombstones": (shapes.tombstones, ""),
    "expired_tombstones": (partial(shapes.tombstones, purges=True), "upgraded"),
    "emptied_end": (shapes.emptied_end, "upgraded mirrored restored"),
    "emptied_whole": (partial(shapes.emptied_end, kept=0), "upgraded"),
    "emptied_before_open": (shapes.emptied_before_open, "upgraded"),
    "markers": (shapes.markers, "mirrored tiered"),
    "only_markers": (partial(shapes.markers, has_records=False), ""),
    "compacted_transactions": (shapes.compacted_transactions, "upgraded mirrored tiered restored taken_over"),
    "expired_markers": (partial(shapes.compacted_transactions, purges=True), "upgraded taken_over"),
    "aborted": (shapes.aborted, "mirrored tiered restored repaired taken_over lost_start lost_middle lost_end"),
    "aborted_large": (partial(shapes.aborted, size=4000, segment_bytes=1500000), "tiered"),
    "interleaved": (shapes.interleaved, "mirrored tiered restored repaired taken_over"),
    "interleaved_whole": (partial(shapes.interleaved, segment_bytes=1 << 20), ""),
    "interleaved_compacted": (shapes.interleaved_compacted, "upgraded tiered"),
    "open_transaction": (shapes.open_transaction, "restored"),
}

SLICE = r"upgraded\.(emptied|emptied_end|compacted_transactions)$|written\.(idle_producers|interleaved)$|lost_end"


class Read(NamedTuple):
    log: Log
    isolation: str
    start: str
    time: int
    end: int
    records: list[str]


def reads_of(client: str, log: Log) -> list[Read]:
    """Both later starts lie in the widest gap. A committed offset must not lie below the log's start."""
    reads = []
    time = next((record.time for record in log.written if record.offset >= log.hard_offset()), log.clock + 1)
    for isolation in "read_committed", "read_uncommitted":
        is_committed = isolation == "read_committed"
        visible = log.visible(is_committed)
        end = log.end_of_records(is_committed) if client in STOP_AT_LAST_RECORD else log.end_for(is_committed)
        for start, records in {"start": visible,
                               "time": [record for record in visible if record.time >= time],
                               "commit": [record for record in visible if record.offset >= committed_offset(log)]}.items():
            reads.append(Read(log, isolation, start, time, end, [f"{record.offset} {record.value or 'NULL'}" for record in records]))
    return reads


def committed_offset(log: Log) -> int:
    return min(max(log.hard_offset(), log.start + 1), log.end)


def faults_of(read: Read, printed: dict[str, list[str]]) -> list[str]:
    faults = [f"says {words}" for words in list(dict.fromkeys(printed["says"]))[:3]]
    for wanted, got in itertools.zip_longest(read.records, printed["record"], fillvalue="nothing"):
        if wanted != got:
            faults.append(f"gets {len(printed['record'])} of {len(read.records)} records: {got[:20]} in place of {wanted[:20]}")
            break
    return faults if printed["end"] else [*faults, f"does not reach the end at {read.end}"]


def run_client(client: str, reads: dict[str, Read]) -> bool:
    rows = "".join(f"{name} {read.log.site.address} {read.log.topic} {read.isolation} {read.start} {read.time} {read.end} {READ_SECONDS}\n"
                   for name, read in reads.items())
    done = subprocess.run([*CLIENTS[client], str(READS_AT_ONCE)], input=rows, capture_output=True, text=True)
    (TEST_DIR / f"{client}.out").write_text(done.stdout + done.stderr)
    printed: dict[str, dict[str, list[str]]] = {name: defaultdict(list) for name in reads}
    faults: dict[str, list[str]] = {"all logs": [f"ends with status {done.returncode}"] if done.returncode else []}
    for line in (done.stdout + done.stderr).splitlines():
        name, kind, text, *_ = *line.split(" ", 2), "", ""
        if name in printed:
            printed[name][kind].append(text)
        else:
            faults["all logs"].append(line)
    for name, read in reads.items():
        faults.setdefault(read.log.topic, []).extend(f"{read.isolation} from {read.start}: {fault}" for fault in faults_of(read, printed[name]))
    print("".join(f"{'not ok' if found else 'ok'} - {client} reads {topic}\n" + "".join(f"  {fault[:300]}\n" for fault in found[:12])
                  for topic, found in faults.items()), end="", flush=True)
    return not any(faults.values())


def make_logs(history: str, rows: histories.Rows) -> list[Log]:
    """The other logs are still read if this fails."""
    try:
        return list(getattr(histories, history)(rows))
    except (AssertionError, OSError):
        print(f"not ok - the logs of {history} are made\n{traceback.format_exc()}", flush=True)
        return []


def main() -> bool:
    parser = argparse.ArgumentParser()
    parser.add_argument("--logs", default="")
    parser.add_argument("--slice", action="store_const", dest="logs", const=SLICE)
    parser.add_argument("--clients", default="")
    parser.add_argument("--apache-kafka", action="store_true")
    options = parser.parse_args()
    rows: dict[str, histories.Rows] = defaultdict(dict)
    for name, (shape, later) in SHAPES.items():
        for history in ["on_apache_kafka"] if options.apache_kafka else ["written", *later.split()]:
            if re.search(options.logs, f"{history}.{name}"):
                rows[history][f"{history}.{name}"] = shape
    logs = [log for history in rows for log in make_logs(history, rows[history])]
    # The name of a read is also that of its group.
    reads = {client: {f"{client}-{number}": read for number, read in enumerate(read for log in logs for read in reads_of(client, log))}
             for client in CLIENTS if re.search(options.clients, client)}
    assert logs and reads, "the options choose nothing"
    for name, read in (pair for named in reads.values() for pair in named.items()):
        if read.start == "commit":
            read.log.commit(name, committed_offset(read.log))
    with ThreadPoolExecutor(3) as pool:
        return all(list(pool.map(run_client, reads, reads.values()))) and len(logs) == sum(map(len, rows.values()))


sys.exit(not main())
