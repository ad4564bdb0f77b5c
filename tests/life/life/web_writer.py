# SPDX-License-Identifier: Apache-2.0
"""A writer that posts its batches to any node. HTTP has no safe retry, so after a failure it reads what is stored."""
import base64
import json
import re
from random import Random

from sweep.client import Failed, Wrong
from sweep.nodes import Node, wait_until
from sweep.topics import EARLIEST, LATEST, fetch

from .judge import Record
from .story import Options
from .web import Broken, Caller, is_outage
from .world import Topic, World, require
from .writers import Writer

BINARY = {"Content-Type": "application/vnd.kafka.binary.v2+json"}
READ_COMMITTED = 1
OPEN_TRANSACTION_SECONDS = 80  # That of a killed node may last for 70.


def in_base64(data: bytes | None) -> str | None:
    return None if data is None else base64.b64encode(data).decode()


class Post(Writer):
    def __init__(self, world: World, topic: Topic, to: str = "lines") -> None:
        self.is_transactional = to == "tx"
        super().__init__(world, topic)
        self.caller = Caller(world, topic, "WRITE")
        self.send = {"lines": self.send_lines, "tx": self.send_transaction, "topics": self.send_to_topics}[to]
        if self.is_transactional:
            self.caller.headers = {}  # The account lacks the right to a transactional id.
        self.unsent: list[list[Record]] = []
        self.is_in_doubt = False  # The first of them may be stored.
        self.failures: list[tuple[Node, Failed]] = []
        self.promised: dict[Record, int] = {}  # The offsets that the answers have named.
        self.steady = {node.process for node in world.running()}

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        return {"to": random.choice(["lines", "lines", "tx", "topics"])}

    def send_lines(self, node: Node, batch: list[Record]) -> None:
        view = ".kv/" if self.topic.is_compacted else ""
        body = b"".join((record.key + b"\t" if record.key else b"") + (record.value or b"\\N") + b"\n" for record in batch)
        self.caller.ask(node, f"/files/{self.topic.name}/{view}{batch[0].partition}", body)

    def send_transaction(self, node: Node, batch: list[Record]) -> None:
        lines = (json.dumps({"topic": self.topic.name, "partition": record.partition, "key": record.key, "payload": record.value},
                            default=bytes.decode) for record in batch)
        self.caller.ask(node, "/files/.tx", "\n".join([*lines, "commit"]).encode())

    def send_to_topics(self, node: Node, batch: list[Record]) -> None:
        body = json.dumps({"records": [{"key": in_base64(record.key), "value": in_base64(record.value)} for record in batch]})
        answer = self.caller.ask(node, f"/topics/{self.topic.name}/partitions/{batch[0].partition}", body.encode(), BINARY)
        self.promised.update(zip(batch, (place["offset"] for place in json.loads(answer)["offsets"]), strict=True))

    def has_no_open_transaction(self, index: int) -> bool:
        place = (self.topic.name, index)
        asked = {"ReplicaId": -1, "IsolationLevel": READ_COMMITTED,
                 "Topics": [{"Name": place[0], "Partitions": [{"PartitionIndex": index, "Timestamp": LATEST}]}]}
        stable = self.world.client.insist(place, "list_offsets", 5, asked)["Topics"][0]["Partitions"][0]["Offset"]
        return bool(stable == self.world.offset_at(place, LATEST))

    def resolve(self) -> bool:
        """Drops the stored records from the batch in doubt. The replicas are in sync again, so no more can appear."""
        batch = self.unsent[0]
        place, known = (self.topic.name, batch[0].partition), self.topic.ledger.partitions[batch[0].partition]
        if not wait_until(OPEN_TRANSACTION_SECONDS, lambda: self.has_no_open_transaction(place[1])):
            raise Wrong(f"{self.failures[-1][1]}, and its transaction stays open")
        first = max([self.world.offset_at(place, EARLIEST), *(record.offset + 1 for record in known)])
        stored = {(record.key, record.value) for record in fetch(self.world.client, place, first, True)}
        count = sum((record.key, record.value) in stored for record in batch)
        if self.is_transactional and count not in (0, len(batch)):
            raise Wrong(f"{self.failures[-1][1]}, and only {count} records of the transaction are stored")
        self.topic.ledger.acknowledge(batch[:count])
        self.unsent[:1] = [batch[count:]] if batch[count:] else []
        return True

    def post_first(self) -> bool:
        """Goes on at the next node only if the failure says that nothing is stored."""
        for node in (self.caller.balance() for _ in self.world.nodes):
            try:
                self.send(node, self.unsent[0])
                return True
            except Failed as error:
                if not is_outage(error):
                    raise
                self.failures.append((node, error))
                self.is_in_doubt = isinstance(error, Broken) or bool(re.search("(are|be) stored|may have been made", str(error)))
                if self.is_in_doubt:
                    break
        return False

    def flush(self) -> None:
        """What it cannot send waits for its next call."""
        if self.is_in_doubt:
            require("a consumer tells what the failed request has stored", self.resolve)
            self.is_in_doubt = False
        while self.unsent and self.post_first():
            self.topic.ledger.acknowledge(self.unsent.pop(0))

    def write(self) -> None:
        self.flush()
        if not self.unsent:
            self.unsent = list(self.batches())
            self.flush()

    def read(self) -> None:
        """Only a node that has ended since the last turn may have failed, and none ends during a turn."""
        for node, error in reversed(self.failures):
            if self.unsent or node.process in self.steady:
                raise error
        self.failures, self.steady = [], {node.process for node in self.world.running()}
        super().read()
        for record, offset in self.promised.items():
            if record.offset != offset:
                raise Wrong(f"was told the offset {offset} for {record}")
        self.promised = {}
