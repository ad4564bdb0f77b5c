# SPDX-License-Identifier: Apache-2.0
"""Samples nodes with perf, and sorts the samples into stages: the monitor, the journal, and each
kind of thread."""

import bisect
import collections
import contextlib
import dataclasses
import pathlib
import re
import subprocess
import typing

import holds
import table

PERIOD_NS = 499_000  # Not in step with any timer.

# Work that runs on a pool, but on one thread at a time, by the function that does it.
SERIAL_WORK = {"record_run": "journal"}
WHOLE = "all threads"

# For the stages that several threads share: how many a machine with so many cores has.
THREADS: dict[str, typing.Callable[[int], int]] = {
    WHOLE: lambda cores: cores,
    "pools": lambda cores: cores,
    "io-N": lambda cores: cores // 2,
    "replica-N": lambda cores: min(cores // 2, 32),
}

HEAD = re.compile(r"\s*(.*?)\s+(\d+)/(\d+)\s+(\d+)\.(\d{9}):")


@dataclasses.dataclass
class Sample:
    thread_name: str
    process: int
    thread: int
    time_ns: int
    stack: list[str]  # The innermost function first.


@contextlib.contextmanager
def recording(pids: list[int], path: pathlib.Path) -> typing.Iterator[None]:
    """perf records for as long as its command runs, and that is until its input ends."""
    words = ["perf", "record", "-q", "-B", "-N", "--no-bpf-event", "-m", "8M", "-e", "cpu-clock",
             "-c", str(PERIOD_NS), "-k", "monotonic", "--call-graph", "dwarf,4096", "-o", str(path),
             "-p", ",".join(map(str, pids)), "--", "sh", "-c", "echo; exec cat"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as perf:
        assert perf.stdout is not None
        if not perf.stdout.readline():
            raise RuntimeError("perf cannot record the nodes")
        yield


def samples_read(path: pathlib.Path) -> list[Sample]:
    samples: list[Sample] = []
    for line in table.output_of("perf", "script", "-i", path, "--ns", "--no-inline", "-F",
                                "comm,pid,tid,time,ip,sym").splitlines():
        if line.startswith("\t"):
            samples[-1].stack.append(line.split()[1].partition(".")[0])
        elif head := HEAD.match(line):
            samples.append(Sample(head[1], int(head[2]), int(head[3]), int(head[4] + head[5]), []))
    return sorted(samples, key=lambda sample: sample.time_ns)


def inside_monitor(samples: list[Sample], spans_path: pathlib.Path) -> list[Sample]:
    """Of one node. The monitor is the mutex under which most samples were taken."""
    held: dict[int, list[Sample]] = collections.defaultdict(list)
    times = [sample.time_ns for sample in samples]
    for begun, ended, thread, mutex in holds.spans(spans_path):
        for sample in samples[bisect.bisect(times, begun):bisect.bisect(times, ended)]:
            if sample.thread == thread:
                held[mutex].append(sample)
    if not held:
        raise RuntimeError("no sample fell inside the monitor")
    return max(held.values(), key=len)


def sort(samples: list[Sample], spans_paths: list[pathlib.Path]) -> dict[str, list[Sample]]:
    """A sample can belong to several stages."""
    stages: dict[str, list[Sample]] = collections.defaultdict(list, {WHOLE: samples})
    pooled = {sample.thread for sample in samples if "pool_thread" in sample.stack}
    for path in spans_paths:
        stages["monitor"] += inside_monitor(samples, path)
    for sample in samples:
        name = "main" if sample.thread == sample.process else re.sub(r"\d+$", "N", sample.thread_name)
        stages["pools" if sample.thread in pooled else name].append(sample)
        for stage in {SERIAL_WORK[function] for function in SERIAL_WORK.keys() & sample.stack}:
            stages[stage].append(sample)
    return stages


def profile(samples: list[Sample], count: int) -> str:
    """The largest functions, by themselves and with those that they call."""
    alone = collections.Counter(name for sample in samples for name in sample.stack[:1])
    whole = collections.Counter(name for sample in samples for name in set(sample.stack))
    return "\n".join("".join(f"{hits / len(samples):7.1%} {name:40}" for name, hits in pair).rstrip()
                     for pair in zip(alone.most_common(count), whole.most_common(count)))
