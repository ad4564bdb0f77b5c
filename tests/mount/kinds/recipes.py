# SPDX-License-Identifier: Apache-2.0
"""A recipe for each kind of file in fs/kinds/kinds.c. samples.py explains the terms."""

import dataclasses
import os

from .node import Node
from .samples import (Reader, Sample, Steps, Writer, are_queues, counts, counts_in_queue, holds, holds_in_any_order,
                      logs_in, matches, shows_last, starts_at_last)

# ---- the exceptions, in the words of examples/manual/topicfs-files.7.md ----

APPENDERS = "In these cases writers take turns in the kernel instead"
FOLLOWER = "Any signal ends the wait"
UNSEEN_CLOSE = "a node that is killed at that moment stores nothing"
UNSEEN_SIGNAL = "Any signal interrupts a call that waits: it fails with **EINTR** or **ETIMEDOUT**"
PASSWORD = "A password that is still being written is not kept"
TRANSACTION = "aborts a transaction of **.tx** that was open, and refuses its lines"
AT_MOST_ONCE = "At most once: a record counts as done before it is given"
QUEUE_ORDER = "Records may be delivered and finished in any order"
DELETED_ALL = "its files can be read and copied, except those that merge its partitions"
OLD_KERNEL = "With a kernel before 6.9, a call that the node was handling when it ended fails"
DONE_TWICE = "If another reader gets one of them first, that job is done twice"
EXCEPTIONS = [APPENDERS, FOLLOWER, UNSEEN_CLOSE, UNSEEN_SIGNAL, PASSWORD, TRANSACTION, AT_MOST_ONCE, DELETED_ALL,
              QUEUE_ORDER, OLD_KERNEL, DONE_TWICE]

# ---- and of topicfs-mount.1.md ----

TRAILING_START = "may not include the last acknowledgement yet"
FAR_EXCEPTIONS = [TRAILING_START]

# ---- what the recipes share ----

APPEND, READ = ("open append",), ("open read",)
LINE, KV, JSON = "write <$N>\n", "write key$N\t<$N>\n", 'write {"payload":"<$N>"}\n'
BLOCKING = ("read",), READ
POLLING = ("poll", "read"), ("open nonblocking",)
OFFSET = ".groups/$P/$P/0"
GROUP = ("mkdir .groups/$P", "fill $P/0", f"put {OFFSET} 0\n")
QUEUE = ("mkdir .groups/$P", "type .groups/$P share", "fill $P/0", f"put {OFFSET} 0\n")
CLAIM = "join .groups/$P/$P/claim"
COMMIT = "write commit\n"
SCHEMA = '{"type":"fixed","name":"n","size":$N}\n'
ANY_SCHEMA = ("put .schemas/$P/compatibility NONE\n",)
STRINGS = ('put .schemas/$P-value/new "string"\n',)
KEY = ("put $P/.kv/0 k\tvalue\n",)
RULE = "TOPIC LITERAL $P ALLOW READ * User:u$N\n"
RULES = r"TOPIC LITERAL $P\sALLOW READ \* User:u(\d+)"

RECORDS = Writer("$P/0", (LINE,), APPEND)
ENCODED = Writer("$P/.decoded/0", (JSON,), APPEND, STRINGS, truth=holds("$P/.decoded/0"))
FAILURES = Writer("", ("fail <$N>",), truth=lambda *_: (0, 0), items_per_restart=4)


def appender(path: str, *steps: str) -> Writer:
    is_partition = not path.endswith("all")
    return Writer(path, steps, APPEND, piece="" if is_partition else "write {")  # See APPENDERS.


def unended(path: str) -> Writer:
    begin = ("open append", "write <$N>")
    return Writer(path, (*begin, "close"), truth=holds_in_any_order("$P/0"), needs_leader=False, before_stop=begin)


def tail(path: str, same_as: str = "") -> Reader:
    return Reader(path, ("read",), READ, feed=RECORDS, same_as=same_as or path)


def follower(path: str, same_as: str, polls: bool = False) -> Reader:
    steps, opening = POLLING if polls else BLOCKING
    return Reader(path, steps, opening, feed=RECORDS, same_as=same_as, ends_at_signal=FOLLOWER)


def worker(name: str, may_miss: str = "", polls: bool = False, group_type: str = "classic") -> Reader:
    steps, opening = POLLING if polls else BLOCKING
    group = f".groups/$P-{group_type}-{name}"
    return Reader(f"{group}/$P/{name}", steps, opening, (f"mkdir {group}", f"type {group} {group_type}"),
                  feed=RECORDS, ends_at_signal=FOLLOWER, may_miss=may_miss,
                  any_order=QUEUE_ORDER if group_type == "share" else "")


def text(path: str, prepare: Steps = (), needs_rules: bool = False) -> Reader:
    return Reader(path, ("read",), READ, prepare, needs_rules)


def of_node(sample: Sample) -> Sample:
    return dataclasses.replace(sample, needs_node=True)


def replace(*pieces: str) -> Steps:
    return ("open replace", *(f"write {piece}" for piece in pieces), "close")


RECIPES: dict[str, list[Sample]] = {
    "partition": [
        appender("$P/0", LINE),
        appender("$P/0", "write <$N", "write >", "fsync"),
        appender("$P/.kv/0", KV),
        appender("$P/.json/0", JSON),
        ENCODED,
        appender("$P/.bin/0", "bin <$N>"),
        of_node(appender("$P/.raw/0", "batch <$N>")),
        unended("$P/0"),
        Writer("$P/0", ("truncate",), APPEND, truth=lambda *_: (0, 0), needs_leader=False),
        tail("$P/0"), tail("$P/.kv/0"), tail("$P/.json/0"), tail("$P/.bin/0"), tail("$P/.raw/0"),
        tail("$P/0@start"), tail("$P/.json/0@-1h"),
        follower("$P/.follow/0", "$P/0"),
        follower("$P/.follow/.json/0@start", "$P/.json/0"),
        follower("$P/.follow/.kv/0", "$P/.kv/0", polls=True),
        Reader("$P/.decoded/0", ("read",), READ, STRINGS, feed=ENCODED, same_as="$P/.decoded/0"),
    ],
    "all": [
        appender("$P/.all", LINE),
        appender("$P/.all", "write <$N", "write >", "fsync"),
        appender("$P/.kv/all", KV),
        appender("$P/.json/all", JSON),
        unended("$P/.all"),
        tail("$P/.all"), tail("$P/.json/all"), tail("$P/.kv/all@-1h"),
        follower("$P/.follow/all", "$P/0"),
        follower("$P/.follow/.json/all", "$P/.json/0", polls=True),
        Reader("$P/.follow/.decoded/all", *POLLING, STRINGS, feed=ENCODED, same_as="$P/.decoded/0",
               ends_at_signal=FOLLOWER),
    ],
    "blob": [
        Writer("$P/.blob/0", replace("<$N", ">"), piece="write x", may_be_lost_unseen=UNSEEN_CLOSE),
        Writer("$P/.blob/all", replace("<$N", ">"), piece="write x", may_be_lost_unseen=UNSEEN_CLOSE),
        Writer("$P/.blob/0", ("write <$N>", "read", "fsync"), ("open both",), piece="write x"),
        Writer("$P/.blob/all", ("open replace", "truncate", "set_key <$N>", "write value", "fsync", "close"),
               truth=holds("$P/.kv/0")),
    ],
    "key": [
        Writer("$P/.keys/k", replace("<$N", ">"), may_be_lost_unseen=UNSEEN_CLOSE),
        Writer("$P/.keys/k", ("truncate", "write <$N>", "fsync"), APPEND, KEY, piece="write x"),
        Writer("", ("put $P/.kv/0 <$N>\tv\n", "unlink $P/.keys/<$N>"), truth=matches("$P/.kv/0", r"<(\d+)>\t\\N")),
        of_node(Writer("$P/.keys/.versioned/k", ("put $P/.keys/.versioned/k$N none <$N>\n",))),
        text("$P/.keys/k", KEY), text("$P/.keys/.versioned/k", KEY), text("$P/.keys/.history/k", KEY),
    ],
    "queue": [
        Writer(".groups/$P/$P/next", ("line", "write ack\n"), ("open both",), GROUP, truth=counts(OFFSET),
               needs_leader=False, before_stop=("open both", "line", "write ack\n"), ends_at_signal=FOLLOWER),
        Writer(".groups/$P/$P/next", ("truncate",), ("open both",), GROUP, truth=lambda *_: (0, 0), needs_leader=False),
        worker("next"), worker("next.json", polls=True), worker("take", AT_MOST_ONCE),
        Writer(".groups/$P/$P/next", ("line", "write ack\n"), ("open both",), QUEUE, truth=counts_in_queue(OFFSET),
               needs_leader=False, before_stop=("open both", "line", "write ack\n"), ends_at_signal=FOLLOWER),
        worker("next", group_type="share"), worker("next.json", polls=True, group_type="share"),
        worker("take", AT_MOST_ONCE, group_type="share"),
    ],
    "ack": [
        Writer(".groups/$P/$P/ack", ("claim", "write $I\n", "fsync"), (CLAIM, *APPEND), GROUP, truth=counts(OFFSET),
               needs_leader=False, ends_at_signal=FOLLOWER),
        Writer(".groups/$P/$P/ack", ("claim", *replace("$I")), (CLAIM,), GROUP, truth=counts(OFFSET),
               needs_leader=False, ends_at_signal=FOLLOWER),
        Writer(".groups/$P/$P/ack", ("truncate",), APPEND, GROUP, truth=lambda *_: (0, 0), needs_leader=False),
        Writer(".groups/$P/$P/ack", ("claim", "write ack $I\n"), (CLAIM, *APPEND), QUEUE, truth=counts_in_queue(OFFSET),
               needs_leader=False, ends_at_signal=FOLLOWER),
    ],
    "transaction": [
        Writer(".tx", ('write {"topic":"$P","payload":"<$N>"}\n', COMMIT), APPEND, piece="write {",
               after_failure=("write abort\n",), may_fail=TRANSACTION),
        Writer(".tx", ("truncate",), APPEND, truth=lambda *_: (0, 0), needs_leader=False),
        Writer(".tx", ("open replace", 'write {"topic":"$P","payload":"<$N>"}\ncommit', "fsync", "close"),
               may_fail=TRANSACTION),
        Writer(".tx", ("poll", "line", COMMIT), ("open both", 'write {"group":"$P","topic":"$P"}\n'), GROUP,
               truth=counts(OFFSET), needs_leader=False, after_failure=("write abort\n",), may_fail=TRANSACTION,
               ends_at_signal=FOLLOWER),
    ],
    "value": [
        Writer("$P/.config/retention.ms", replace("90000000", "$N\n"),
               prepare=("put $P/.config/retention.ms 900000000\n",),
               truth=shows_last("$P/.config/retention.ms", "90000000$N\n"), needs_leader=False),
        Writer(OFFSET, replace("+1\n"), prepare=GROUP, truth=counts(OFFSET), piece="write " + " " * 1024),
        Writer(OFFSET, ("truncate", "write +1", "fsync"), APPEND, GROUP, truth=counts(OFFSET)),
        Writer(OFFSET, replace("+1", " "), prepare=GROUP, truth=counts(OFFSET), may_be_lost_unseen=UNSEEN_CLOSE),
        Writer(OFFSET, replace("$N\n") + replace("none\n") + replace("$N\n"), prepare=GROUP,
               truth=shows_last(OFFSET, "$N\n")),
        Writer(".acls", replace(RULE), needs_rules=True, truth=matches(".acls", RULES), needs_leader=False,
               may_be_lost_unseen=UNSEEN_CLOSE),
        Writer(".acls", (f"write {RULE}", "fsync", f"write remove {RULE}", "fsync"), APPEND, needs_rules=True,
               truth=matches(".acls", RULES, has_items=False), needs_leader=False),
        Writer(".users/$P/password", replace("secret$N\n"), (), ("put .users/$P/password secret0\n",), True,
               truth=logs_in, needs_leader=False, may_fail=PASSWORD),
        of_node(Writer(".users/$P/client-quotas/app", replace("producer_byte_rate=1$N\n"), needs_rules=True,
                       prepare=("put .users/$P/client-quotas/app producer_byte_rate=10\n",),
                       truth=shows_last(".users/$P/client-quotas/app", "producer_byte_rate=1$N\n"), needs_leader=False)),
        Writer(".schemas/$P/new", replace(SCHEMA), prepare=ANY_SCHEMA, truth=matches(".schemas/$P", r"(\d+)"),
               needs_leader=False),
        of_node(Writer(".mirrors/$P/.ctl", ("write pause", "write \n"), APPEND, ("mkdir .mirrors/$P",), True,
                       truth=shows_last(".mirrors/$P/state", "paused\n"), needs_leader=False)),
        of_node(Writer("$P/.ctl", replace("delete-before 0:$N", "\n"), prepare=("fill $P/0",), needs_rules=True,
                       truth=starts_at_last)),
        of_node(Writer("$P/.ctl", ("write delete-before 0:$N\n",), APPEND, ("fill $P/0",), needs_rules=True,
                       truth=starts_at_last)),
        Writer(".brokers/1/.ctl", replace("undrain\n"), needs_rules=True,
               truth=shows_last(".brokers/1/state", "online\n"), needs_leader=False),
        text("$P/.config/cleanup.policy"), text(OFFSET, GROUP), text(".groups/$P/.config/share.isolation.level", GROUP),
        Writer("", ("mkdir .groups/$P-$N", "put .groups/$P-$N/.type share\n"), truth=are_queues, needs_leader=False,
               may_be_lost_unseen=UNSEEN_CLOSE),
    ],
    "report": [
        text("$P/.info"), text(".help"), of_node(text(".metrics")), text(".groups/$P/.lag", GROUP),
        text(".schemas/$P/latest", ('put .schemas/$P/new "string"\n',)),
        text("$P/.inferred", ('put $P/0 {"n":1}\n',)),
    ],
    "clients": [
        of_node(text(".cluster/clients", ("fill $P/0",))),
    ],
    "table": [
        text("$P/.parquet/*", ("fill $P/0",)), text("$P/.parquet-portable/*", ("fill $P/0",)),
    ],
    "growing": [
        Reader(".errors", ("read",), READ, feed=FAILURES, same_as=".errors"),
    ],
}

# List here the kinds, directories, paths and steps of a kind that the last release lacks, because the test of the upgrade begins with it.
UNRELEASED: set[str] = {"queue truncate", "ack truncate", "transaction truncate"}

# Directories have no table of operations, but their changes are writes too.
NAMES: list[Sample] = [
    Writer("", ("mkdir $P-$N",), truth=matches("", r"$P-(\d+)"), needs_leader=False),
    Writer("", ("mkdir $P-$N", "rmdir $P-$N"), truth=matches("", r"$P-(\d+)", has_items=False), needs_leader=False),
    Writer("", ("create $P/$N",), truth=counts("$P/.config/partitions", 1), needs_leader=False),
    Writer("", ("mkdir .groups/$P-$N",), truth=matches(".groups", r"$P-(\d+)"), needs_leader=False),
    Writer("", ("mkdir .groups/$P-$N", "rmdir .groups/$P-$N"), truth=matches(".groups", r"$P-(\d+)", has_items=False),
           needs_leader=False),
    Writer("", ("rmdir $P", "restore $P"), prepare=("put $P/0 kept\n",), truth=shows_last("$P/0", "kept\n"),
           needs_leader=False, needs_node=True),
    Writer("", (f"put .schemas/$P/new {SCHEMA}", "unlink .schemas/$P/$N"), prepare=ANY_SCHEMA,
           truth=matches(".schemas/$P", r"(\d+)", has_items=False), needs_leader=False),
]


def every_sample() -> list[tuple[str, Sample]]:
    """KINDS in the environment narrows them down, to look into a failure."""
    wanted = os.environ.get("KINDS", "").split()
    return [(kind, sample) for kind, samples in [*RECIPES.items(), ("names", NAMES)] for sample in samples
            if kind in wanted or not wanted]


def all_samples(node: Node) -> list[tuple[str, Sample]]:
    return [(kind, sample) for kind, sample in every_sample()
            if (node.has_rules or not sample.needs_rules) and not (node.way == "far" and sample.needs_node)
            and not (node.way == "upgrade" and UNRELEASED & {kind, sample.path, *sample.path.split("/"),
                                                            *(f"{kind} {step}" for step in sample.steps)})]
