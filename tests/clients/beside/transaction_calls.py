# SPDX-License-Identifier: Apache-2.0
"""Tells the same stories of transactional requests to us and to Apache Kafka, and compares the answers field by field.

transaction_calls.py OURS APACHE PREFIX [STORY]. EXPECTED says where answers must differ and why; a line of it that no
longer holds fails the test. Producer ids are numbered in the order in which a story meets them.
"""
import sys
import time
from typing import Any, Callable

from comparison import Expected, check_same
from kafka.record import MemoryRecords
from kafka.record.default_records import DefaultRecordBatchBuilder
from protocol import Connection

EXPECTED = {
    r"(transactional batches without|repeated, missing and old).*produce 11.*LogStartOffset":
        "a refused batch has no offsets here",
    r"markers written from outside.*write_txn_markers 1.*ErrorCode: 47": "Apache Kafka names no reason",
}

# What no two runs share.
VARYING = {"ThrottleTimeMs", "TransactionStartTimeMs", "LastTimestamp", "CoordinatorEpoch", "LogAppendTimeMs", "NodeId",
           "Host", "Port", "SessionId", "TopicId", "CurrentLeader", "NodeEndpoints", "LeaderEpoch", "ErrorMessage",
           "CommittedLeaderEpoch"}
# Clients ask again after these: a coordinator is being found, or markers are on their way.
PASSING = {3, 5, 6, 14, 15, 16, 51, 88}
OLD, NEW = 11, 12  # Produce versions of the two flows.
SETTLE_SECONDS = 60.0


def errors_in(answer: Any) -> set[int]:
    """All error codes of an answer."""
    if isinstance(answer, dict):
        return {code for key, value in answer.items()
                for code in ({value} if key.endswith("ErrorCode") else errors_in(value))}
    return {code for one in answer for code in errors_in(one)} if isinstance(answer, list) else set()


def batch(producer: tuple[int, int], sequence: int, values: list[str], transactional: bool = True) -> bytes:
    """A record batch."""
    builder = DefaultRecordBatchBuilder(2, 0, transactional, producer[0], producer[1], sequence, 1 << 20)
    for offset, value in enumerate(values):
        builder.append(offset, 1000 + offset, None, value.encode(), [])
    return bytes(builder.build())


def records_of(raw: bytes) -> list[str]:
    """The records as "OFFSET VALUE", markers as what they are."""
    found = []
    memory = MemoryRecords(raw)
    while memory.has_next():
        one = memory.next_batch()
        kind = "marker" if one.is_control_batch else "transactional" if one.is_transactional else "plain"
        found += [f"{record.offset} {kind} {'' if one.is_control_batch else record.value.decode()}" for record in one]
    return found


class Broker:
    """One of the two, and one story told to it."""

    def __init__(self, address: str, topic: str) -> None:
        self.connection = Connection(address)
        self.topic, self.name = topic, topic + ".id"
        self.said: list[tuple[str, Any]] = []
        self.ids: list[int] = []
        self.producer = (-1, -1)
        self.sequences: dict[int, int] = {}
        self.ask("create_topics", 5, {"Topics": [{"Name": topic, "NumPartitions": 3, "ReplicationFactor": 1}],
                                      "TimeoutMs": 30000}, silent=True)
        # Apache Kafka says that a topic is made before its broker knows it.
        self.ask("metadata", 4, {"Topics": [{"Name": topic}], "AllowAutoTopicCreation": False}, silent=True)

    def plain(self, answer: Any, key: str = "") -> Any:
        """An answer without what no two runs share."""
        if key in VARYING:
            return "..."
        if key in ("ProducerId", "CurrentProducerId") and answer >= 0:
            if answer not in self.ids:
                self.ids.append(answer)
            return f"producer {self.ids.index(answer)}"
        if isinstance(answer, dict):
            return {name: self.plain(value, name) for name, value in answer.items()}
        if isinstance(answer, list):
            return sorted((self.plain(one) for one in answer), key=str)
        return records_of(answer) if key == "Records" and answer else answer

    def wait_for_answer(self, api: str, version: int, body: dict[str, Any]) -> dict[str, Any]:
        """The first answer that does not ask to come again."""
        deadline = time.monotonic() + SETTLE_SECONDS
        while True:
            answer = self.connection.ask(api, version, body)
            if not errors_in(answer) & PASSING or time.monotonic() > deadline:
                return answer
            time.sleep(0.02)

    def ask(self, api: str, version: int, body: dict[str, Any], silent: bool = False,
            settle: bool = True) -> dict[str, Any]:
        """Notes the answer; with `settle` the first that a client would take."""
        answer = self.wait_for_answer(api, version, body) if settle else self.connection.ask(api, version, body)
        if not silent:
            self.said.append((f"{api} {version}", self.plain(answer)))
        return answer

    # ---- the requests of a producer ----

    def init(self, version: int = 4, timeout: int = 60000, name: str | None = None,
             known: tuple[int, int] = (-1, -1)) -> tuple[int, int]:
        """InitProducerId; its answer is this producer from now on."""
        self.ask("find_coordinator", 4, {"KeyType": 1, "CoordinatorKeys": [name or self.name]}, silent=True)
        body = {"TransactionalId": self.name if name is None else name, "TransactionTimeoutMs": timeout}
        if version >= 3:
            body |= {"ProducerId": known[0], "ProducerEpoch": known[1]}
        answer = self.ask("init_producer_id", version, body)
        if answer["ErrorCode"] == 0:
            self.producer, self.sequences = (answer["ProducerId"], answer["ProducerEpoch"]), {}
        return self.producer

    def head(self, producer: tuple[int, int] | None, name: str | None = None) -> dict[str, Any]:
        """Who asks."""
        number, epoch = producer or self.producer
        return {"TransactionalId": name or self.name, "ProducerId": number, "ProducerEpoch": epoch}

    def add(self, *partitions: int, version: int = 3, producer: tuple[int, int] | None = None,
            name: str | None = None, topics: list[dict[str, Any]] | None = None) -> None:
        """AddPartitionsToTxn as clients send it."""
        topics = topics or [{"Name": self.topic, "Partitions": list(partitions)}]
        self.ask("add_partitions_to_txn", version,
                 {"V3AndBelow" + key: value for key, value in self.head(producer, name).items()}
                 | {"V3AndBelowTopics": topics})

    def enrol(self, *partitions: int, verify: bool, version: int = 5) -> None:
        """AddPartitionsToTxn as nodes send it."""
        topics = [{"Name": self.topic, "Partitions": list(partitions)}]
        self.ask("add_partitions_to_txn", version,
                 {"Transactions": [self.head(None) | {"VerifyOnly": verify, "Topics": topics}]})

    def produce(self, partition: int, *values: str, version: int = OLD, producer: tuple[int, int] | None = None,
                sequence: int | None = None, name: str | None = "", transactional: bool = True) -> None:
        """One batch; `name` None: without the transactional id."""
        at = self.sequences.get(partition, 0) if sequence is None else sequence
        raw = batch(producer or self.producer, at, list(values), transactional)
        data = {"Name": self.topic, "PartitionData": [{"Index": partition, "Records": raw}]}
        answer = self.ask("produce", version, {"TransactionalId": self.name if name == "" else name, "Acks": -1,
                                               "TimeoutMs": 30000, "TopicData": [data]})
        if not errors_in(answer) - {0}:
            self.sequences[partition] = at + len(values)

    def end(self, commits: bool, version: int = 3, producer: tuple[int, int] | None = None,
            name: str | None = None) -> None:
        """EndTxn; from version 5 on the answer is this producer from now on."""
        answer = self.ask("end_txn", version, self.head(producer, name) | {"Committed": commits})
        if version >= 5 and answer["ErrorCode"] == 0:
            self.sequences = {}
            self.producer = answer["ProducerId"], answer["ProducerEpoch"]

    def add_offsets(self, version: int = 3, producer: tuple[int, int] | None = None) -> None:
        """AddOffsetsToTxn."""
        self.ask("find_coordinator", 4, {"KeyType": 0, "CoordinatorKeys": [self.topic + ".group"]}, silent=True)
        self.ask("add_offsets_to_txn", version, self.head(producer) | {"GroupId": self.topic + ".group"})

    def commit_offset(self, offset: int, version: int = 3, producer: tuple[int, int] | None = None,
                      **fields: Any) -> None:
        """TxnOffsetCommit."""
        partition = {"PartitionIndex": 0, "CommittedOffset": offset, "CommittedMetadata": "note"}
        self.ask("find_coordinator", 4, {"KeyType": 0, "CoordinatorKeys": [self.topic + ".group"]}, silent=True)
        self.ask("txn_offset_commit", version, self.head(producer) | {
            "GroupId": self.topic + ".group", "Topics": [{"Name": self.topic, "Partitions": [partition]}]} | fields)

    # ---- what others see ----

    def fetch(self, partition: int, isolation: int = 1, offset: int = 0) -> None:
        """What a consumer gets, however many answers it comes in."""
        records: list[str] = []
        aborted: list[Any] = []
        while True:
            data = {"Partition": partition, "FetchOffset": offset, "PartitionMaxBytes": 1 << 20}
            answer = self.ask("fetch", 11, {
                "ReplicaId": -1, "MaxWaitMs": 0, "MinBytes": 0, "MaxBytes": 1 << 20, "IsolationLevel": isolation,
                "SessionEpoch": -1, "Topics": [{"Topic": self.topic, "Partitions": [data]}]}, silent=True)
            found = self.plain(answer["Responses"][0]["Partitions"][0])
            aborted += [one for one in found["AbortedTransactions"] or [] if one not in aborted]
            records += found["Records"] or []
            offset = int(records[-1].split()[0]) + 1 if found["Records"] else offset
            if not found["Records"] or offset >= found["LastStableOffset" if isolation else "HighWatermark"]:
                break
        found |= {"Records": records, "AbortedTransactions": None if found["AbortedTransactions"] is None else aborted}
        self.said.append(("fetch 11", found))

    def offsets(self, partition: int, isolation: int = 1, timestamp: int = -1) -> None:
        """ListOffsets."""
        data = {"PartitionIndex": partition, "Timestamp": timestamp}
        self.ask("list_offsets", 7, {"ReplicaId": -1, "IsolationLevel": isolation,
                                     "Topics": [{"Name": self.topic, "Partitions": [data]}]})

    def group_offset(self, stable: bool = True) -> None:
        """OffsetFetch, without waiting for a transaction to end."""
        self.ask("offset_fetch", 7, {"GroupId": self.topic + ".group", "RequireStable": stable,
                                     "Topics": [{"Name": self.topic, "PartitionIndexes": [0]}]}, settle=False)

    def describe(self, name: str | None = None) -> dict[str, Any]:
        """DescribeTransactions."""
        return self.ask("describe_transactions", 0, {"TransactionalIds": [name or self.name]})

    def producers(self, partition: int) -> None:
        """DescribeProducers."""
        self.ask("describe_producers", 0, {"Topics": [{"Name": self.topic, "PartitionIndexes": [partition]}]})

    def wait_until(self, state: str) -> None:
        """Waits for the transaction's state, as markers are written after the answer."""
        deadline = time.monotonic() + SETTLE_SECONDS
        while time.monotonic() < deadline:
            answer = self.ask("describe_transactions", 0, {"TransactionalIds": [self.name]}, silent=True)
            if answer["TransactionStates"][0]["TransactionState"] == state:
                return
            time.sleep(0.02)
        self.said.append(("wait", f"never {state}"))


# ---- the stories: each docstring names the check ----

def old_flow_commits(one: Broker) -> None:
    """a transaction of an old client commits"""
    one.init()
    one.add(0, 1)
    one.produce(0, "a", "b")
    one.produce(1, "c")
    one.fetch(0)
    one.fetch(0, isolation=0)
    one.offsets(0)
    one.offsets(0, isolation=0)
    one.producers(0)
    one.describe()
    one.end(True)
    one.wait_until("CompleteCommit")
    one.fetch(0)
    one.offsets(0)
    one.producers(0)
    one.describe()


def old_flow_aborts(one: Broker) -> None:
    """a transaction of an old client aborts, and the next commits"""
    one.init()
    one.add(0)
    one.produce(0, "dropped")
    one.end(False)
    one.wait_until("CompleteAbort")
    one.add(0)
    one.produce(0, "kept")
    one.end(True)
    one.wait_until("CompleteCommit")
    one.fetch(0)
    one.fetch(0, offset=2)
    one.fetch(0, isolation=0)


def new_flow(one: Broker) -> None:
    """transactions of a new client, a commit and an abort"""
    one.init(version=5)
    one.produce(0, "a", version=NEW)
    one.produce(1, "b", version=NEW)
    one.describe()
    one.end(True, version=5)
    one.wait_until("CompleteCommit")
    one.produce(0, "c", version=NEW)
    one.end(False, version=5)
    one.wait_until("CompleteAbort")
    one.fetch(0)
    one.describe()


def ends_again(one: Broker) -> None:
    """the end of a transaction is asked for again, and otherwise than before"""
    one.init()
    one.add(0)
    one.end(True)
    one.wait_until("CompleteCommit")
    one.end(True)
    one.end(False)
    one.add(0)
    one.end(False)
    one.wait_until("CompleteAbort")
    one.end(False)
    one.end(True)


def ends_again_new(one: Broker) -> None:
    """a new client that missed the answer to its end asks again"""
    before = one.init(version=5)
    one.produce(0, "a", version=NEW)
    one.end(True, version=5)
    one.wait_until("CompleteCommit")
    one.end(True, version=5, producer=before)
    one.end(False, version=5, producer=before)


def ends_nothing(one: Broker) -> None:
    """a transaction that never began is ended"""
    one.init()
    one.end(True)
    one.end(False)
    one.init(version=5)
    one.end(True, version=5)
    one.end(False, version=5)


def strangers(one: Broker) -> None:
    """a transactional id that nobody began with, and a producer id that is not its own"""
    for version in (0, 3):
        one.add(0, version=version, producer=(1, 0))
        one.end(True, version=version, producer=(1, 0))
        one.add_offsets(version=version, producer=(1, 0))
    one.describe()
    number, epoch = one.init()
    for version in (0, 3):
        one.add(0, version=version, producer=(number + 1000, epoch))
        one.end(True, version=version, producer=(number + 1000, epoch))
        one.add_offsets(version=version, producer=(number + 1000, epoch))
    one.end(True, version=5, producer=(number + 1000, epoch))


def fenced(one: Broker) -> None:
    """a producer is fenced by the next one of its transactional id"""
    old = one.init()
    one.add(0)
    one.produce(0, "old")
    one.init()
    one.fetch(0)
    for version in (0, 1, 2, 3):
        one.add(0, version=version, producer=old)
        one.end(True, version=version, producer=old)
        one.add_offsets(version=version, producer=old)
    one.end(True, version=4, producer=old)
    one.end(True, version=5, producer=old)
    one.produce(0, "older", producer=old, sequence=1)
    one.produce(0, "older", producer=old, sequence=1, version=NEW)
    one.init(known=old, version=3)
    one.init(known=old, version=4)


def begins_again(one: Broker) -> None:
    """a producer begins again with the id that it has"""
    first = one.init()
    second = one.init(known=first)
    one.init(known=second, version=5)
    one.init(known=first)
    one.init(known=(first[0] + 1000, 0))
    one.init(version=1)


def begins_wrongly(one: Broker) -> None:
    """InitProducerId with what it does not take"""
    one.init(timeout=0)
    one.init(timeout=-1)
    one.init(timeout=1000000000)
    one.ask("init_producer_id", 4, {"TransactionalId": "", "TransactionTimeoutMs": 1000})
    one.ask("init_producer_id", 4, {"TransactionalId": None, "TransactionTimeoutMs": 1000}, silent=True)
    one.init(known=(-1, 5))
    one.init(known=(5, -1))


def not_added(one: Broker) -> None:
    """an old client writes to a partition that is not part of its transaction"""
    one.init()
    one.produce(0, "early")
    one.add(0)
    one.produce(1, "elsewhere")
    one.produce(0, "right")
    one.end(True)
    one.wait_until("CompleteCommit")
    one.produce(0, "late")
    one.fetch(0)


def bad_partitions(one: Broker) -> None:
    """one of the partitions does not exist"""
    one.init()
    one.ask("add_partitions_to_txn", 3, {
        "V3AndBelowTransactionalId": one.name, "V3AndBelowProducerId": one.producer[0],
        "V3AndBelowProducerEpoch": one.producer[1],
        "V3AndBelowTopics": [{"Name": one.topic, "Partitions": [0, 77]}]}, settle=False)
    one.describe()


def asked_by_nodes(one: Broker) -> None:
    """partitions are verified and added as nodes do it"""
    one.init()
    one.enrol(0, verify=True)
    one.enrol(0, verify=True, version=4)
    one.enrol(0, 1, verify=False)
    one.enrol(0, 2, verify=True)
    one.describe()
    one.end(True)


def without_its_name(one: Broker) -> None:
    """transactional batches without the transactional id, and plain ones within a transaction"""
    one.init()
    one.add(0)
    one.produce(0, "nameless", name=None)
    one.produce(0, "right")
    one.produce(0, "plain", transactional=False)
    one.end(False)
    one.wait_until("CompleteAbort")
    one.produce(0, "after", transactional=False)
    one.fetch(0)


def sequences(one: Broker) -> None:
    """repeated, missing and old sequences within a transaction"""
    one.init()
    one.add(0)
    one.produce(0, "a", "b")
    one.produce(0, "a", "b", sequence=0)
    one.produce(0, "gap", sequence=9)
    one.produce(0, "c")
    number, epoch = one.producer
    one.produce(0, "newer", producer=(number, epoch + 1), sequence=0)
    one.end(True)
    one.wait_until("CompleteCommit")
    one.fetch(0)


def group_offsets(one: Broker) -> None:
    """offsets of a group within a transaction"""
    one.init()
    one.add_offsets()
    one.group_offset()
    one.commit_offset(7)
    one.group_offset()
    one.group_offset(stable=False)
    one.describe()
    one.end(True)
    one.wait_until("CompleteCommit")
    one.group_offset()
    one.add_offsets()
    one.commit_offset(9)
    one.end(False)
    one.wait_until("CompleteAbort")
    one.group_offset()


def group_offsets_new(one: Broker) -> None:
    """offsets of a group within a transaction of a new client"""
    one.init(version=5)
    one.commit_offset(7, version=5)
    one.describe()
    one.end(True, version=5)
    one.wait_until("CompleteCommit")
    one.group_offset()


def group_offsets_refused(one: Broker) -> None:
    """offsets of a group from who may not commit them"""
    number, epoch = one.init()
    one.commit_offset(1)
    one.add_offsets()
    one.commit_offset(2, GenerationIdOrMemberEpoch=5, MemberId="nobody")
    one.commit_offset(2, GroupInstanceId="nobody", MemberId="nobody", GenerationIdOrMemberEpoch=5)
    one.commit_offset(3)
    one.commit_offset(4, producer=(number, epoch + 1))
    one.end(True)
    one.wait_until("CompleteCommit")
    one.group_offset()


def times_out(one: Broker) -> None:
    """a transaction that takes too long is aborted"""
    one.init(timeout=3000)
    one.add(0)
    one.produce(0, "slow")
    one.wait_until("CompleteAbort")
    one.fetch(0)
    one.produce(0, "slower")
    one.produce(0, "slower", version=NEW)
    one.end(True)
    one.end(True, version=5)
    one.describe()
    one.init()


def listed(one: Broker) -> None:
    """transactions are listed by state, producer, age and name"""
    one.init()
    one.add(0)
    everything: dict[str, Any] = {"StateFilters": [], "ProducerIdFilters": []}
    own = {"TransactionalIdPattern": one.name.replace(".", "[.]")}
    one.ask("list_transactions", 2, everything | own)
    one.ask("list_transactions", 2, everything | own | {"StateFilters": ["Ongoing", "Odd"]})
    one.ask("list_transactions", 2, everything | own | {"StateFilters": ["Empty"]})
    one.ask("list_transactions", 2, everything | own | {"DurationFilter": 1000000})
    one.ask("list_transactions", 2, everything | {"TransactionalIdPattern": "("})
    one.ask("list_transactions", 1, everything | {"ProducerIdFilters": [one.producer[0]]})
    one.end(False)


def marked(one: Broker) -> None:
    """markers written from outside end what hangs"""
    number, epoch = one.init(timeout=900000)  # It stays open, and taken_over.py must find it so.
    one.add(0)
    one.produce(0, "hangs")
    for producer_epoch, partition in ((epoch - 1, 0), (epoch, 77), (epoch, 0), (epoch, 0)):
        one.ask("write_txn_markers", 1, {"Markers": [{
            "ProducerId": number, "ProducerEpoch": producer_epoch, "TransactionResult": False, "CoordinatorEpoch": 0,
            "Topics": [{"Name": one.topic, "PartitionIndexes": [partition]}]}]}, settle=False)
    one.producers(0)
    one.fetch(0)


STORIES: list[Callable[[Broker], None]] = [
    old_flow_commits, old_flow_aborts, new_flow, ends_again, ends_again_new, ends_nothing, strangers, fenced,
    begins_again, begins_wrongly, not_added, bad_partitions, asked_by_nodes, without_its_name, sequences, group_offsets,
    group_offsets_new, group_offsets_refused, times_out, listed, marked]


def tell(story: Callable[[Broker], None], address: str, topic: str) -> dict[str, Any]:
    """The answers by their place in the story."""
    one = Broker(address, topic)
    try:
        story(one)
    except (OSError, AssertionError) as error:
        one.said.append(("ends with", type(error).__name__))
    return {f"{number:02} {words}": answer for number, (words, answer) in enumerate(one.said, 1)}


def main() -> None:
    """Every story to both."""
    ours, theirs, prefix = sys.argv[1:4]
    expected = Expected(EXPECTED)
    failed = 0
    for story in STORIES:
        if sys.argv[4:] and story.__name__ not in sys.argv[4:]:
            continue
        answers = [tell(story, address, f"{prefix}.{story.__name__}") for address in (ours, theirs)]
        failed += not check_same(str(story.__doc__), answers[0], answers[1], expected)
    failed += 0 if sys.argv[4:] else expected.check_all_used()
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
