# SPDX-License-Identifier: Apache-2.0
"""Runs the members of each client library through the same scenarios of consumer and share groups.

scenarios.py BOOTSTRAP PREFIX PIPES NAME=COMMAND...

PIPES is "-" for one node. For three it is a directory with two pipes: "kill N" or "start N" goes into `asks`, and its
status comes from `answers`. Each COMMAND gets BOOTSTRAP as its argument, and reads these lines:

  start MEMBER KIND GROUP TOPIC [INSTANCE]   KIND is classic, consumer, pattern (TOPIC is a regular expression), copier
                                             (to TOPIC.out, in transactions) or share
  stop MEMBER

It prints MEMBER and then one of these:

  assigned TOPIC PARTITION, revoked TOPIC PARTITION, stopped, error TEXT
  record TOPIC PARTITION OFFSET VALUE DELIVERY-COUNT
  settled VALUE                              the broker has confirmed that the record is accepted or rejected

A share member obeys the first word of a value: accept, reject, renew (then accept), release (at the first delivery,
then accept) or poison (always release).
"""
import concurrent.futures
import os
import sys
from typing import Callable

from group import PARTITIONS, Client, Cluster, Failure, Group

VERBS = ("accept", "release", "accept", "reject", "accept")


def rebalances(cluster: Cluster, client: Client) -> None:
    """members join and leave under load; only partitions that move are revoked, and each record is read once"""
    group = Group(cluster, client, "moves")
    group.start("a", "consumer")
    group.balance()
    for member, stopped in (("b", 3), ("c", 2)):
        group.moves.clear()
        group.start(member, "consumer")
        group.balance()
        group.require(len(group.moves) == 2 * stopped, f"{stopped} partitions move: {group.moves}")
    group.require(group.type() == "CONSUMER", "it is a consumer group")
    group.moves.clear()
    group.stop("a")
    group.balance()
    group.require(len(group.moves) == 4, f"two partitions move: {group.moves}")
    group.read_all()
    group.stop()
    group.write()
    group.start("d", "consumer")
    group.read_all()
    group.stop()
    group.require_once()


def patterns(cluster: Cluster, client: Client) -> None:
    """a pattern finds the topics that match it, also one that is created later"""
    group = Group(cluster, client, "pattern")
    cluster.create(group.name + ".other")
    group.start("a", "pattern", topic=group.name + "([.][0-9]+)?$")
    group.balance()
    cluster.create(group.name + ".17")
    group.write(topic=group.name + ".17")
    group.balance(2 * PARTITIONS)
    group.read_all()
    group.stop()
    group.require_once()


def static_members(cluster: Cluster, client: Client) -> None:
    """a static member is replaced, and the other member notices nothing"""
    group = Group(cluster, client, "static")
    group.start("a", "consumer", "first")
    group.balance()
    group.start("b", "consumer", "second")
    group.balance()
    group.moves.clear()
    group.stop("b")
    group.write()
    group.start("c", "consumer", "second")
    group.balance()
    group.read_all()
    group.require(all(member != "a" for member, _ in group.moves), f"a keeps its partitions: {group.moves}")
    group.stop()
    group.require_once()


def migration(cluster: Cluster, client: Client) -> None:
    """a classic group under load becomes a consumer group, member by member, and a classic one again"""
    group = Group(cluster, client, "migration")
    group.start("old1", "classic")
    group.start("old2", "classic")
    group.balance()
    for joins, leaves, kind in (("new1", "old1", "CONSUMER"), ("new2", "old2", "CONSUMER"),
                                ("old3", "new1", "CONSUMER"), ("old4", "new2", "CLASSIC")):
        group.start(joins, "consumer" if joins.startswith("new") else "classic")
        group.balance()
        group.stop(leaves)
        group.balance()
        group.require(group.type() == kind, f"the type is {kind} once {leaves} has left")
    group.read_all()
    group.stop()


def transactions(cluster: Cluster, client: Client) -> None:
    """transactions copy each record once while members join and leave"""
    group = Group(cluster, client, "copy")
    cluster.create(group.name + ".out")
    for member in "abc":
        group.start(member, "copier")
        group.balance()
    group.stop("a")
    group.balance()
    group.read_all()
    group.stop()
    group.require_copied()


def queue(cluster: Cluster, client: Client) -> None:
    """share members accept, release, reject and renew; a record that always fails ends at the delivery limit"""
    group = Group(cluster, client, "queue", (*VERBS, "renew", "poison"),
                  {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "3"})
    for member in "abc":
        group.start(member, "share")
    # The Java client drops its acknowledgements for a partition that it has just lost, so only later records count.
    group.wait(group.is_shared_evenly, "each member has two partitions")
    group.wait(lambda: group.readers == group.running, "each member gets records", group.write)
    group.read_all()
    group.wait(lambda: group.lags() == [0] * PARTITIONS, "the first records are finished")
    early = len(group.written)
    group.write(28)
    group.read_all()
    group.wait(lambda: group.lags() == [0] * PARTITIONS, "the lag is 0")
    group.stop()
    for value in group.written[early:]:
        verb, counts = value.split(":")[0], group.counts[value]
        group.require(counts == {"release": [1, 2], "poison": [1, 2, 3]}.get(verb, [1]), f"{value} came with {counts}")
        group.require((value in group.settled) == (verb != "poison"), f"{value} is settled")


def failover(cluster: Cluster, clients: list[Client], pipes: str) -> None:
    """Kills each node in turn, and so every coordinator and leader. A member joins and one leaves while it is down.

    No lock is renewed: the Java client 4.3.1 stops for good when commitSync goes to two nodes and only the first to
    answer had a renewal. librdkafka has no copier here: if the group's coordinator dies just before
    send_offsets_to_transaction, it drops that broker, never looks for the new coordinator, and never returns
    (librdkafka's issue 5511).
    """
    def ask(words: str) -> None:
        with open(f"{pipes}/asks", "w", encoding="ascii") as asks:
            print(words, file=asks)
        with open(f"{pipes}/answers", encoding="ascii") as answers:
            if answers.readline() != "0\n":
                raise Failure(words)

    def begin(client: Client, kind: str) -> tuple[Group, str]:
        # Kills and closes use up deliveries, and no record may reach the limit.
        settings = {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "10",
                    "share.record.lock.duration.ms": "6000"}
        group = Group(cluster, client, kind, VERBS, settings if kind == "share" else None)
        group.loses_locks = True
        if kind == "copier":
            cluster.create(group.name + ".out")
        group.start("stays", kind)
        return group, kind

    def replace(group: Group, kind: str, number: int) -> None:
        if number == 0 and kind != "share":
            # librdkafka may tell the coordinator that it owns nothing while its first callback is still to come.
            group.balance()
        group.start(f"m{number}", kind)
        if kind == "share":
            group.wait(lambda: f"m{number}" in group.readers, "the new member gets records", group.write)
            group.wait(group.is_shared_evenly, "each member has found the coordinator")
        else:
            group.balance()
        # Not sooner: a member that has not found the new coordinator cannot leave, and stays until its session ends.
        if number > 0:
            group.stop(f"m{number - 1}")
        group.write()
        group.read_all()

    def end(group: Group, kind: str) -> None:
        group.read_all()
        if kind == "share":
            group.wait(lambda: group.lags() == [0] * PARTITIONS, "the lag is 0")
        group.stop()
        if kind == "copier":
            group.require_copied()

    groups = [begin(client, kind) for client in clients for kind in ("consumer", "copier", "share")
              if (client.name, kind) != ("librdkafka", "copier")]
    for number in range(4):
        if number > 0:
            for group, _ in groups:
                group.write(50)
            for group, _ in groups:
                group.note_kill()
            cluster.live_address = cluster.bootstrap.split(",")[number % 3]
            ask(f"kill {number}")
        when = f"kill {number} of 3" if number else "three nodes"
        run_all({f"{when}: {group.client.name}: the {kind} group takes a member and gets every record":
                 (replace, group, kind, number) for group, kind in groups})
        if number > 0:
            ask(f"start {number}")
    run_all({f"{group.client.name}: the {kind} group ends with all its work done": (end, group, kind)
             for group, kind in groups})


def run_all(checks: dict[str, tuple]) -> None:
    """Calls each function with the arguments behind it, all at once. Ends the program if one fails."""
    with concurrent.futures.ThreadPoolExecutor(len(checks)) as pool:
        futures = {words: pool.submit(*call) for words, call in checks.items()}
    for words, future in futures.items():
        print(f"not ok - {words}: {future.exception()!r}" if future.exception() else f"ok - {words}", flush=True)
    if any(future.exception() for future in futures.values()):
        os._exit(1)


def main() -> None:
    """The clients end when their input does."""
    bootstrap, prefix, pipes, *commands = sys.argv[1:]
    cluster = Cluster(bootstrap, prefix)
    clients = [Client(name, command, bootstrap) for name, _, command in (one.partition("=") for one in commands)]
    if pipes != "-":
        failover(cluster, clients, pipes)
        return
    scenarios: list[Callable[[Cluster, Client], None]] = [rebalances, patterns, static_members, migration,
                                                          transactions, queue]
    run_all({f"{client.name}: {scenario.__doc__}": (scenario, cluster, client)
             for client in clients for scenario in scenarios})


if __name__ == "__main__":
    main()
