# SPDX-License-Identifier: Apache-2.0
"""The files that take writes. A new one is a row of FILES.

In a row's texts `$P` is the cell's place: the name of its own topic, group, subject or user. `$V` is a text that no other
write has, `$N` counts the writes to the place from 1, and `$I` from 0. `$_` stands for blanks that give a payload its size."""

import struct
from collections.abc import Callable
from dataclasses import dataclass, field

import kafka

from . import stored
from .stored import Stored

SIZES = {"short": 0, "1k": 1024, "4k": 4096, "large": 70000, "lines": 70000}  # `lines` has many records.
SHORT, BUFFERS, ONE_RECORD, EVERY_SIZE = (tuple(SIZES)[:count] for count in (1, 3, 4, 5))


@dataclass(frozen=True)
class Refusal:
    """How a cell of the state `refused` differs from the others."""
    form: str = ""
    settings: dict[str, str] = field(default_factory=dict)  # Of its topic.
    prepare: tuple[str, ...] = ()
    holds: str = ""
    is_beginning: bool = False  # Without the newline, more bytes could make the payload right.


@dataclass(frozen=True)
class File:
    name: str
    kind: str  # As in tests/mount/kinds/recipes.py.
    path: str
    form: str  # What is written, without the final newline.
    stored: Stored
    refusal: Refusal
    item: str = "$V"  # What `stored` then finds.
    how: str = "append"  # See Writer.
    sizes: tuple[str, ...] = SHORT
    partitions: int = 1  # Of its topic. 0: it needs none of its own.
    prepare: tuple[str, ...] = ()  # `mkdir PATH` or `put PATH TEXT`.
    holds: str = ""  # The writer's shell runs this first, before any fault.
    encode: Callable[[bytes], bytes] | None = None
    keeps_newline: bool = False  # It is a part of the value.
    needs_newline: bool = False  # The manual says that a write without one is refused.
    has_losers: bool = False  # The manual says that one write can rule another out.
    needs_node: bool = False  # `topicfs mount` lacks it.


def with_length(value: bytes) -> bytes:
    return struct.pack(">i", len(value)) + value


def as_batch(value: bytes) -> bytes:
    batch: bytes = kafka.batch([value])
    return batch


RECORDS, DECODED = stored.records(".json"), stored.records(".decoded")
KV, JSON, KEYED = "k\t$V", '{"key":"k","payload":"$V"}', "k=$V"
NO_KEY = Refusal(settings={"cleanup.policy": "compact"})
TOO_LARGE = Refusal(form="$V" + "x" * 300, settings={"max.message.bytes": "200"})
UNKNOWN_FIELD = Refusal(form='{"key":"k","paylaod":"$V"}')
CUT_JSON = Refusal(form='{"key":"k","payload":"$V"', is_beginning=True)
HAS_KEY = ("put $P/.kv/0 k\t<old>\n",)

GROUP = ".groups/$P"
OFFSET = f"{GROUP}/jobs/0"
IN_GROUP = (f"mkdir {GROUP}", f"put {OFFSET} 0\n")
IN_QUEUE = (f"mkdir {GROUP}", f"put {GROUP}/.config/errors.deadletterqueue.topic.name \n", f"put {GROUP}/.type share\n",
            f"put {OFFSET} 0\n")
CLAIMS = f'exec 3< "$mount/{GROUP}/jobs/claim" && for _ in {{1..12}}; do read -r -u 3 _ || exit; done'
NEXT = f'exec 3<> "$mount/{GROUP}/jobs/next" && read -r -u 3 _'
FIXED = '$_{"type":"fixed","name":"n","size":$N}'
RULE = "TOPIC LITERAL $P ALLOW READ * User:u$N"


def value(name: str, path: str, form: str, wrong: str | Refusal, **more: object) -> File:
    """A small file that shows the last value written. It needs no topic unless its path is in one."""
    more = {"item": form.replace("$_", ""), "stored": stored.last(path), "partitions": int(path.startswith("$P")), **more}
    return File(name, "value", path, form, refusal=Refusal(wrong) if isinstance(wrong, str) else wrong, how="replace",
                **more)  # type: ignore[arg-type]


FILES = [
    File("partition", "partition", "$P/0", "$V", RECORDS, NO_KEY, sizes=EVERY_SIZE),
    File("kv", "partition", "$P/.kv/0", KV, RECORDS, Refusal("k\t\\q$V"), KEYED),
    File("json", "partition", "$P/.json/0", JSON, RECORDS, UNKNOWN_FIELD, KEYED),
    File("parsed", "partition", "$P/.parsed/0", '{"payload":["$V"]}', RECORDS, CUT_JSON, '["$V"]'),
    File("decoded", "partition", "$P/.decoded/0", JSON, DECODED, Refusal('{"payload":7}'), KEYED,
         prepare=('put .schemas/$P-value/new "string"\n',)),
    File("bin", "partition", "$P/.bin/0", "$V", RECORDS, NO_KEY, encode=with_length, keeps_newline=True),
    File("raw", "partition", "$P/.raw/0", "$V", RECORDS, NO_KEY, encode=as_batch, keeps_newline=True, has_losers=True,
         needs_node=True),
    File("buffered", "partition", "$P/.buffered/0", "$V", RECORDS, NO_KEY, how="sync", sizes=("short", "lines")),
    File("at-offset", "partition", "$P/0@0", "$V", RECORDS, Refusal(prepare=HAS_KEY), how="replace", sizes=ONE_RECORD,
         needs_newline=True, has_losers=True),
    File("if-version", "partition", "$P/.json/0", '{"key":"k","payload":"$V","if_version":"none"}', RECORDS,
         Refusal(prepare=HAS_KEY), KEYED, sizes=("short", "1k"), needs_newline=True, has_losers=True),
    File("all", "all", "$P/.all", "$V", RECORDS, TOO_LARGE, partitions=2),
    File("json-all", "all", "$P/.json/all", '{"payload":"$V"}', RECORDS, NO_KEY),
    File("kv-all", "all", "$P/.kv/all", KV, RECORDS, Refusal("$V", is_beginning=True), KEYED),
    File("buffered-all", "all", "$P/.buffered/.json/all", JSON, RECORDS, CUT_JSON, KEYED, how="sync"),
    File("blob", "blob", "$P/.blob/0", "$V", RECORDS, TOO_LARGE, how="replace", sizes=("short", "4k", "large"),
         keeps_newline=True),
    File("blob-all", "blob", "$P/.blob/all", "$V", RECORDS, TOO_LARGE, keeps_newline=True),
    File("key", "key", "$P/.keys/k", "$V", RECORDS, TOO_LARGE, KEYED, how="replace", sizes=("short", "4k", "large"),
         keeps_newline=True),
    File("key-append", "key", "$P/.keys/k", "$V", stored.PARTS_OF_KEY, TOO_LARGE, prepare=HAS_KEY, keeps_newline=True),
    File("versioned", "key", "$P/.keys/.versioned/k", "none $V", RECORDS, Refusal(prepare=HAS_KEY), KEYED, how="replace",
         sizes=BUFFERS, needs_newline=True, has_losers=True),
    File("tx", "transaction", ".tx", '{"topic":"$P","payload":"$V"}\ncommit', RECORDS,
         Refusal('{"topic":"$P","paylaod":"$V"}\ncommit'), how="replace", sizes=("short", "4k")),
    File("ack", "ack", f"{GROUP}/jobs/ack", "0:$I", stored.done(OFFSET), Refusal("0:99"), "$I", partitions=0,
         prepare=IN_GROUP, holds=CLAIMS),
    File("queue-ack", "ack", f"{GROUP}/jobs/ack", "ack 0:$I", stored.done(OFFSET), Refusal("akc 0:$I"), "$I", how="replace",
         partitions=0, prepare=IN_QUEUE, holds=CLAIMS),
    File("next", "queue", f"{GROUP}/jobs/next", "ack", stored.done(OFFSET), Refusal("akc"), "$I", how="inherited",
         partitions=0, prepare=IN_GROUP, holds=NEXT),
    File("queue-next", "queue", f"{GROUP}/jobs/next", "ack", stored.done(OFFSET), Refusal("akc"), "$I", how="inherited",
         partitions=0, prepare=IN_QUEUE, holds=NEXT),
    value("setting", "$P/.config/retention.ms", "$_9000000$N", "$_6M", sizes=BUFFERS),
    value("partitions", "$P/.config/partitions", "$N", "0", has_losers=True),
    value("delete-before", "$P/.ctl", "delete-before 0:$N", "delete-before 0:99", item="$N", stored=stored.START,
          prepare=("put $P/0 " + "old\n" * 20,), needs_node=True),
    value("offset", OFFSET, "$N", Refusal(holds=NEXT), prepare=IN_GROUP),
    value("offsets", f"{GROUP}/jobs/all", "0:$N", "7:$N", prepare=IN_GROUP),
    value("group-type", f"{GROUP}/.type", "share", "shared", prepare=IN_QUEUE[:2]),
    value("group-setting", f"{GROUP}/.config/share.record.lock.duration.ms", "2000$I", "soon", prepare=IN_GROUP),
    value("rules", ".acls", "$_" + RULE, "$_" + RULE.replace("READ", "REED"), stored=stored.RULES, sizes=("short", "4k"),
          needs_node=True),
    value("password", ".users/$P/password", "$V", "$V\0", stored=stored.PASSWORD, needs_node=True),
    value("quota", ".users/$P/quota", "producer_byte_rate=1000$N", "producer_rate=1", needs_node=True),
    value("schema", ".schemas/$P/new", FIXED, Refusal(FIXED[:-1], is_beginning=True), item="$N", stored=stored.SCHEMAS,
          sizes=("short", "4k")),
    value("compatibility", ".schemas/$P/compatibility", "FULL", "FOOL", prepare=('put .schemas/$P/new "string"\n',)),
]
