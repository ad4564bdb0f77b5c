# SPDX-License-Identifier: Apache-2.0
"""The rows of pipe.py that compare this worker with that of an earlier release."""

import functools
import pathlib
from collections.abc import Callable

import contenders
import table
from pipe_node import COUNT, DAILY_SUM, FILTER, Node, expect, records
from table import Bench, Result


def take_turns(bench: Bench, measure: Callable[[pathlib.Path], Result]) -> list[list[Result]]:
    if not bench.arguments.older:
        raise RuntimeError("name the earlier program with --older")
    return bench.take_turns([bench.topicfs, bench.arguments.older], measure)


def print_rate(work: str, runs: list[list[Result]], count: int) -> None:
    table.print_row(f"{work}, beside the older worker", runs, lambda run: count / run["s"], table.RECORDS_PER_SECOND, 0.95)


def measure_copy(work: str, words: tuple[str, ...], full_count: int, passing: float, bench: Bench, node: Node) -> None:
    count, source = 2 * max(1, int(full_count * bench.scale / 2)), node.topic(6)
    node.append(source, records(count, count))

    def measure(program: pathlib.Path) -> Result:
        target = node.topic(6)
        seconds = table.seconds_of(*node.pipe(source, target, "--until-end", *words, program=program))
        expect("records of output", node.count(target), int(count * passing))
        return {"s": seconds}

    print_rate(work, take_turns(bench, measure), count)


def measure_windows(bench: Bench, node: Node) -> None:
    count, source = int(1_200_000 * bench.scale), node.topic(6)
    node.append(source, records(count, 1000))

    def measure(program: pathlib.Path) -> Result:
        target = node.topic(1)
        seconds = table.seconds_of(*node.pipe(source, target, *DAILY_SUM, program=program))
        expect("counted records", node.counted(target), count)
        return {"s": seconds}

    print_rate("a sum by key and day", take_turns(bench, measure), count)


def measure_state(bench: Bench, node: Node) -> None:
    keys, source = int(100_000 * bench.scale), node.topic(6)
    node.append(source, records(keys, keys) * 10)

    def measure(program: pathlib.Path) -> Result:
        state = next(node.names)
        seconds = table.seconds_of(*node.pipe(source, "--state", state, "--view", "kv", "--until-end", "--", *COUNT,
                                              program=program))
        expect("a count", int((node.mount / state / ".keys/user-0").read_text()), 10)
        return {"s": seconds}

    print_rate("awk with `--state`", take_turns(bench, measure), 10 * keys)


def measure_latency(bench: Bench, node: Node) -> None:
    def measure(program: pathlib.Path) -> Result:
        source, state = node.topic(1), next(node.names)
        node.append(source, records(1, 1))
        with node.worker(node.pipe(source, "--state", state, "--view", "kv", "--", *COUNT, program=program)) as worker:
            node.catch_up(worker, f"{source}:{state}", source, 1)
            contenders.wait_for("the first count", lambda: node.count(state) == 1)
            return {"ms": node.median_ms(source, state, records(max(10, int(100 * bench.scale)), 1), 0.03)}

    table.print_row("p50 from input to committed state, beside the older worker", take_turns(bench, measure),
                    lambda run: run["ms"], table.MILLISECONDS, 1.05)


WORKS: dict[str, Callable[[Bench, Node], None]] = {
    "older-cat": functools.partial(measure_copy, "`cat`", ("--", "cat"), 800_000, 1),
    "older-filter": functools.partial(measure_copy, "a jq filter", ("--", *FILTER), 300_000, 0.5),
    "older-windows": measure_windows,
    "older-state": measure_state,
    "older-each": functools.partial(measure_copy, "`cat` with `--each`", ("--each", "--", "cat"), 3000, 1),
    "older-latency": measure_latency,
}
