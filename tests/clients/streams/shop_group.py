# SPDX-License-Identifier: Apache-2.0
"""Runs two instances of Shop.java in a streams group with standbys, kills one, and checks every record.

shop_group.py ADDRESSES PREFIX DIRECTORY JAVA... The last arguments start a JVM that finds Shop and Kafka's tools.
With $KILL_COORDINATOR that command runs too when the instance is killed. Without it Kafka's tool is tried.
The first instance has static members. The second one runs the older release in $OLDER_JARS.
"""
import os
import pathlib
import re
import subprocess
import sys
import time
from collections.abc import Callable

from kafka.admin import ConfigResource
from shop import LIMIT_S, LINES, USERS, Shop, check

# Subtopology 0 splits the lines and has no state. The others count, sum and join.
STATEFUL = ["1_0", "1_1", "2_0", "2_1"]
TASKS = ["0_0", "0_1", *STATEFUL]
ADDRESSES, PREFIX, DIRECTORY, *JAVA = sys.argv[1:]
GROUP = f"{PREFIX}.shop"


class Instance:
    """One process of the application. Nothing listens at its endpoint."""

    def __init__(self, port: int, threads: int, java: list[str], *settings: str) -> None:
        self.directory = pathlib.Path(DIRECTORY) / f"{PREFIX}-{port}"
        self.directory.mkdir()
        with open(f"{self.directory}.log", "ab") as said:
            self.program = subprocess.Popen(
                [*java, "Shop", ADDRESSES, PREFIX, str(self.directory), "group.protocol=streams", *settings,
                 f"num.stream.threads={threads}", f"application.server=localhost:{port}"], stdout=said, stderr=said)

    def has(self, kind: str) -> list[str]:
        """Its active tasks, its standby tasks, or the endpoints that it knows."""
        path = self.directory / "tasks"
        return sorted(re.findall(f"^{kind} (.*)$", path.read_text() if path.exists() else "", re.MULTILINE))

    def kill(self) -> None:
        """As kill -9."""
        self.program.kill()
        self.program.wait()


def wait_until(words: str, instances: list[Instance], condition: Callable[[], bool]) -> bool:
    """One outcome, as soon as the condition holds or an instance has ended."""
    deadline = time.monotonic() + LIMIT_S
    while not condition():
        if time.monotonic() > deadline or any(one.program.poll() is not None for one in instances):
            return check(words, str([(one.has("active"), one.has("standby"), one.has("endpoint"),
                                      one.program.poll()) for one in instances]))
        time.sleep(0.1)
    return check(words, "")


def tool(words: str, arguments: list[str], *patterns: str) -> bool:
    """One outcome: kafka-streams-groups succeeds, and prints a match for each pattern."""
    result = subprocess.run([*JAVA, "org.apache.kafka.tools.streams.StreamsGroupCommand", "--bootstrap-server",
                             ADDRESSES, *arguments], capture_output=True, text=True, check=False, timeout=LIMIT_S)
    good = result.returncode == 0 and all(re.search(pattern, result.stdout) for pattern in patterns)
    return check(f"kafka-streams-groups {words}", "" if good else repr(result.stdout + result.stderr))


def run(shop: Shop, first: Instance, second: Instance) -> list[bool]:
    """A third of the records before the kill, a third during it, and a third after it."""
    both = [first, second]
    kill_coordinator = os.environ.get("KILL_COORDINATOR")
    outcomes = [wait_until(
        "each stateful task is active in one instance and a standby in the other", both,
        lambda: sorted(first.has("active") + second.has("active")) == TASKS and len(second.has("active")) == 2 and all(
            sorted({*one.has("active"), *one.has("standby")} - {"0_0", "0_1"}) == STATEFUL for one in both))]
    outcomes.append(wait_until("both instances know both endpoints", both,
                               lambda: all({*one.has("endpoint")} == {"1", "2"} for one in both)))
    if not all(outcomes):
        return outcomes
    early = shop.size(shop.wait_for_records(LINES))
    outcomes.append(check("they work", "" if early >= LINES else f"{early} records"))
    if not kill_coordinator:
        outcomes.append(tool("shows members and tasks", ["--describe", "--group", GROUP, "--members"],
                             r"ACTIVE: ", r"STANDBY: ", r"StreamThread-2"))
    shop.write(LINES // 3, 2 * LINES // 3)
    second.kill()
    if kill_coordinator:
        outcomes.append(check("the coordinator is killed", subprocess.getoutput(kill_coordinator)))
    outcomes.append(wait_until("the other instance takes over the tasks of a killed one", [first],
                               lambda: first.has("active") == TASKS and not first.has("standby")))
    shop.write(2 * LINES // 3, LINES)
    shop.expect_counts()
    outcomes.append(shop.compare(shop.wait_for_records(shop.size(shop.expected))))
    return outcomes


def group_state(shop: Shop) -> str:
    """Empty text: there is no such group."""
    return "".join(group["group_state"] for group in shop.admin.list_groups() if group["group_id"] == GROUP)


def administer(shop: Shop, first: Instance) -> list[bool]:
    """The rest of Kafka's tool. The killed instance's members leave when their sessions end."""
    outcomes = [tool("shows the offsets", ["--describe", "--group", GROUP], rf"{PREFIX}\.orders +1 +0\b")]
    first.kill()
    outcomes.append(wait_until("the group becomes empty", [], lambda: group_state(shop) == "Empty"))
    outcomes.append(tool("lists the group", ["--list", "--state"], rf"{GROUP} +Empty"))
    outcomes.append(tool("resets offsets", ["--reset-offsets", "--group", GROUP, "--all-input-topics", "--to-earliest",
                                            "--execute"], rf"{PREFIX}\.lines +1 +0\b"))
    outcomes.append(tool("deletes the group", ["--delete", "--group", GROUP, "--delete-all-internal-topics"],
                         "was successful"))
    left = [name for name in shop.admin.list_topics() if name.startswith(GROUP)]
    outcomes.append(check("the group and its internal topics are gone", group_state(shop) + " ".join(left)))
    return outcomes


def main() -> None:
    """No instance outlives it."""
    shop = Shop(ADDRESSES, PREFIX)
    shop.admin.alter_configs([ConfigResource("GROUP", GROUP, {"streams.num.standby.replicas": "1"})],
                             raise_on_unknown=False)
    for user in range(USERS):
        shop.send("users", f"user{user}", f"name of user{user}", 0)
    shop.write(0, LINES // 3)
    first = Instance(1, 2, JAVA, "group.instance.id=first")
    second = Instance(2, 1, [*JAVA, "-cp", f"{DIRECTORY}/classes:{os.environ['OLDER_JARS']}/*"])
    try:
        outcomes = run(shop, first, second)
        if all(outcomes) and "KILL_COORDINATOR" not in os.environ:
            outcomes += administer(shop, first)
    finally:
        first.kill()
        second.kill()
    sys.exit(0 if all(outcomes) else 1)


main()
