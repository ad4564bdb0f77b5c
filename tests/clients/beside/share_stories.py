# SPDX-License-Identifier: Apache-2.0
"""Stories of share groups (KIP-932) for group_calls.py. Each docstring names the check."""
import time
from typing import Any, Callable

from group_broker import NO_TOPIC, Answer, GroupBroker
from protocol import Connection
from transaction_calls import SETTLE_SECONDS, errors_in

API = "share_group_heartbeat"
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
Range = tuple[int, int, list[int]]


def join(one: GroupBroker, member: str, **fields: Any) -> Answer:
    """A heartbeat at epoch 0."""
    return one.heartbeat(API, 1, member, 0, {"SubscribedTopicNames": [one.topic]} | fields)


def beat(one: GroupBroker, member: str, epoch: int | None = None, holds: Callable[[Answer], Any] | None = None,
         **fields: Any) -> Answer:
    """A later heartbeat."""
    return one.heartbeat(API, 1, member, epoch, fields, holds)


def has_partitions(answer: Answer) -> bool:
    """Partitions are assigned only once their state is initialized."""
    return bool(answer["Assignment"] and answer["Assignment"]["TopicPartitions"])


def begin(one: GroupBroker, *batches: int, **settings: str) -> None:
    """A group that reads from the beginning, and batches of these sizes in partition 0."""
    # Apache Kafka's stored start offset may be one write behind. The lag is exact.
    one.varying.add("StartOffset")
    one.configure({"share.auto.offset.reset": "earliest"} |
                  {"share." + key.replace("_", "."): value for key, value in settings.items()})
    write(one, *batches)
    join(one, "a")
    beat(one, "a", holds=has_partitions)


def write(one: GroupBroker, *batches: int) -> None:
    """Batches of these sizes, to partition 0."""
    for size in batches:
        one.produce(0, *"v" * size, producer=(-1, -1), sequence=-1, name=None, transactional=False)


def acquired(answer: Answer) -> list[Answer]:
    """The ranges that a ShareFetch has acquired."""
    return [run for topic in answer["Responses"] for one in topic["Partitions"] for run in one["AcquiredRecords"]]


class Session:
    """A member's session for partition 0, on a connection of its own."""

    def __init__(self, one: GroupBroker, member: str) -> None:
        self.one, self.member, self.epoch = one, member, 0
        self.connection = Connection(one.address)

    def ask(self, api: str, ranges: tuple[Range, ...], fields: Answer) -> Answer:
        """Counts the epoch as a client does."""
        batches = [{"FirstOffset": first, "LastOffset": last, "AcknowledgeTypes": types}
                   for first, last, types in ranges]
        version = fields.pop("version", 2)
        body: Answer = {"GroupId": self.one.group, "MemberId": self.member, "ShareSessionEpoch": self.epoch, "Topics": [{
            "TopicId": self.one.id, "Partitions": [{"PartitionIndex": 0, "AcknowledgementBatches": batches}]}]} | fields
        answer = self.connection.ask(api, version, body)
        if answer["ErrorCode"] == 0:
            self.epoch = body["ShareSessionEpoch"] + 1
        self.one.said.append((f"{api} {version}", self.one.plain(answer)))
        return answer

    def fetch(self, *ranges: Range, **fields: Any) -> Answer:
        """ShareFetch, repeated until it acquires records: Apache Kafka's first answers may be empty."""
        deadline = time.monotonic() + SETTLE_SECONDS / 2
        while True:
            answer = self.look(*ranges, **fields)
            if acquired(answer) or errors_in(answer) != {0} or time.monotonic() > deadline:
                return answer
            self.one.said.pop()
            ranges = ()

    def look(self, *ranges: Range, **fields: Any) -> Answer:
        """One ShareFetch."""
        return self.ask("share_fetch", ranges, {"MaxWaitMs": 100, "MinBytes": 1, "MaxBytes": 1 << 20,
                                                "MaxRecords": 500, "BatchSize": 500} | fields)

    def acknowledge(self, *ranges: Range, **fields: Any) -> Answer:
        """ShareAcknowledge."""
        return self.ask("share_acknowledge", ranges, fields)


def offsets(one: GroupBroker, lag: int | None = None, version: int = 1) -> None:
    """DescribeShareGroupOffsets for all partitions; with `lag` it waits until partition 0 has that."""
    def holds(answer: Answer) -> bool:
        found = [partition.get("Lag") for topic in answer["Groups"][0]["Topics"]
                 for partition in topic["Partitions"] if partition["PartitionIndex"] == 0]
        return not errors_in(answer) & {14, 15, 16} and (lag is None or found == [lag])
    one.wait_for(holds, "describe_share_group_offsets", version, {"Groups": [{"GroupId": one.group, "Topics": None}]})


def set_offset(one: GroupBroker, offset: int, partition: int = 0, topic: str | None = None, **fields: Any) -> None:
    """AlterShareGroupOffsets."""
    one.refuse("alter_share_group_offsets", 0, {"GroupId": one.group, "Topics": [{
        "TopicName": topic or one.topic, "Partitions": [{"PartitionIndex": partition, "StartOffset": offset}]}]} | fields)


def delete_offsets(one: GroupBroker, topic: str | None = None, **fields: Any) -> None:
    """DeleteShareGroupOffsets."""
    one.refuse("delete_share_group_offsets", 0,
               {"GroupId": one.group, "Topics": [{"TopicName": topic or one.topic}]} | fields)


def share_members(one: GroupBroker) -> None:
    """members of a share group take their target at once"""
    one.create(".one", 1)
    topics = [one.topic + ".one"]
    join(one, "a", SubscribedTopicNames=topics, RackId="north")
    beat(one, "a", holds=has_partitions)
    join(one, "b", SubscribedTopicNames=topics)
    one.described("share", IncludeAuthorizedOperations=True)
    beat(one, "a")
    beat(one, "a", epoch=one.epochs["a"] - 1)
    beat(one, "a", epoch=one.epochs["a"] + 1)
    beat(one, "a", epoch=1)
    beat(one, "a", SubscribedTopicNames=topics)
    beat(one, "stranger", epoch=3)
    beat(one, "stranger", epoch=-1)
    join(one, "a", SubscribedTopicNames=topics)
    beat(one, "b", SubscribedTopicNames=[one.topic + ".missing"])
    one.listed()
    one.delete_group()
    beat(one, "b", epoch=-1)
    one.configure({"share.heartbeat.interval.ms": "200", "share.session.timeout.ms": "1000"})
    beat(one, "a")
    one.wait_for_members("share", 0)
    one.delete_group()
    one.described("share")


def share_bad_joins(one: GroupBroker) -> None:
    """malformed heartbeats of a share consumer are refused, and a full group takes no new member"""
    wrong: list[Answer] = [
        {"GroupId": ""}, {"MemberId": ""}, {"MemberId": "m" * 37}, {"RackId": ""}, {"SubscribedTopicNames": None},
        {"SubscribedTopicNames": []}, {"MemberEpoch": -2}, {"MemberEpoch": -1}, {"MemberEpoch": 4}]
    for fields in wrong:
        join(one, "a", **fields)
    one.described("share", GroupIds=["", one.group])
    for number in range(11):
        join(one, f"m{number}", SubscribedTopicNames=[one.topic + ".missing"])


def share_acknowledgements(one: GroupBroker) -> None:
    """records are accepted, released, rejected and renewed"""
    begin(one, 6)
    offsets(one)
    a, b = Session(one, "a"), Session(one, "b")
    a.fetch()
    b.look()
    a.acknowledge((0, 1, [ACCEPT]), (2, 4, [RELEASE, REJECT, GAP]))
    offsets(one)
    offsets(one, version=0)
    b.fetch(version=1)
    a.acknowledge((5, 5, [RENEW]), IsRenewAck=True)
    a.look((5, 5, [RENEW]), IsRenewAck=True, MaxWaitMs=0, MinBytes=0, MaxBytes=0, MaxRecords=0)
    b.look((2, 2, [ACCEPT]))
    a.acknowledge((0, 1, [REJECT]), version=1)
    a.acknowledge((4, 5, [ACCEPT]))
    offsets(one, 0)


def share_bad_acknowledgements(one: GroupBroker) -> None:
    """wrong acknowledgements are refused, and none of the partition's count"""
    begin(one, 3, 3)
    a, b = Session(one, "a"), Session(one, "b")
    a.fetch(MaxRecords=3)
    b.fetch()
    wrong: list[list[Range]] = [
        [(2, 2, [ACCEPT]), (0, 0, [ACCEPT])], [(0, 1, [ACCEPT]), (1, 2, [ACCEPT])], [(2, 1, [ACCEPT])],
        [(0, 2, [ACCEPT, ACCEPT])], [(0, 2, [])], [(0, 0, [5])], [(0, 0, [-1])], [(0, 0, [RENEW])],
        [(9, 9, [ACCEPT])], [(0, 0, [ACCEPT]), (3, 3, [ACCEPT])], [(0, 5, [RELEASE])]]
    for ranges in wrong:
        a.acknowledge(*ranges)
    b.acknowledge((3, 9, [ACCEPT]))
    a.look((0, 0, [5]))
    a.look((3, 3, [ACCEPT]))
    a.acknowledge((0, 0, [RENEW]), version=1)
    a.acknowledge((1, 1, [ACCEPT]))
    a.acknowledge((1, 1, [ACCEPT]))
    one.configure({"share.renew.acknowledge.enable": "false"})
    a.acknowledge((0, 0, [RENEW]), IsRenewAck=True)
    a.acknowledge((0, 0, [ACCEPT]), (2, 2, [ACCEPT]))
    offsets(one, 3)


def share_sessions(one: GroupBroker) -> None:
    """a share session counts its epochs, and releases its records when it ends"""
    begin(one, 2)
    a = Session(one, "a")
    a.look(ShareSessionEpoch=1)
    a.look(ShareSessionEpoch=-1)
    for epoch in (0, 1, -1):
        a.acknowledge((0, 0, [ACCEPT]), ShareSessionEpoch=epoch)
    a.look((0, 0, [ACCEPT]))
    a.fetch()
    for epoch in (a.epoch + 1, -2):
        a.look(ShareSessionEpoch=epoch)
        a.acknowledge((0, 0, [ACCEPT]), ShareSessionEpoch=epoch)
    a.acknowledge((0, 0, [ACCEPT]), ShareSessionEpoch=0)
    a.look(Topics=[])
    a.acknowledge(Topics=[])
    a.acknowledge((0, 0, [ACCEPT]), ShareSessionEpoch=-1)
    a.look(ShareSessionEpoch=1)
    b = Session(one, "b")
    b.fetch()
    b.connection.socket.close()
    one.varying.add("DeliveryCount")  # Kafka does not always count the delivery to a connection that broke.
    c = Session(one, "c")
    c.fetch()
    write(one, 1)
    c.look(Topics=[], ForgottenTopicsData=[{"TopicId": one.id, "Partitions": [0]}])
    c.look((1, 1, [ACCEPT]), ShareSessionEpoch=-1)
    offsets(one, 1)


def share_bad_fetches(one: GroupBroker) -> None:
    """share fetches that name no group, member or partition are refused"""
    begin(one, 1)
    a = Session(one, "a")
    wrong: list[Answer] = [{"GroupId": None}, {"GroupId": ""}, {"MemberId": None}, {"MemberId": ""},
                           {"MemberId": "m" * 37}]
    for fields in wrong:
        a.look(**fields, ShareSessionEpoch=0)
        a.acknowledge(**fields, ShareSessionEpoch=1)
    a = Session(one, "a")
    a.fetch()
    batches = [{"FirstOffset": 0, "LastOffset": 0, "AcknowledgeTypes": [ACCEPT]}]
    for topic, partition in ((NO_TOPIC, 0), (one.id, 7), (one.id, 1)):
        a.acknowledge(Topics=[{"TopicId": topic, "Partitions": [{"PartitionIndex": partition,
                                                                 "AcknowledgementBatches": batches}]}])
    for topic, partition in ((NO_TOPIC, 0), (one.id, 7), (one.id, -1)):
        Session(one, "b").look(Topics=[{"TopicId": topic, "Partitions": [{"PartitionIndex": partition}]}])
    a.look((0, 0, [RENEW]), IsRenewAck=True)


def share_limits(one: GroupBroker) -> None:
    """MaxRecords, BatchSize and the width of the window bound a share fetch"""
    begin(one, 4, 4, 4, 4, 84, 20, partition_max_record_locks="100")
    a = Session(one, "a")
    a.fetch(MaxRecords=2)
    a.fetch(MaxRecords=2, ShareAcquireMode=1)
    a.fetch(MaxRecords=10, BatchSize=4)
    a.fetch(MaxRecords=84)
    a.look((1, 99, [ACCEPT]))
    a.fetch((0, 0, [ACCEPT]))


def share_no_bytes(one: GroupBroker) -> None:
    """a share fetch may ask for one byte, or for none"""
    begin(one, 4, 4)
    a = Session(one, "a")
    a.fetch(MaxBytes=1)
    a.look(MaxBytes=0)


def share_delivery_limit(one: GroupBroker) -> None:
    """records come in smaller numbers as their count rises, and are archived at the limit"""
    begin(one, 8, delivery_count_limit="4")
    a = Session(one, "a")
    for _ in range(5):
        a.acknowledge(*((run["FirstOffset"], run["LastOffset"], [RELEASE]) for run in acquired(a.fetch())))
        offsets(one)


def share_locks(one: GroupBroker) -> None:
    """a record goes to another member when its lock ends"""
    begin(one, 1, record_lock_duration_ms="1000", delivery_count_limit="2")
    a, b = Session(one, "a"), Session(one, "b")
    a.fetch()
    # The second lock is long, so that b still holds it when a acknowledges. A renewal then shortens it.
    one.configure({"share.record.lock.duration.ms": "60000"})
    b.fetch()
    a.acknowledge((0, 0, [ACCEPT]))
    one.configure({"share.record.lock.duration.ms": "1000"})
    b.acknowledge((0, 0, [RENEW]), IsRenewAck=True)
    offsets(one, 0)


def share_committed(one: GroupBroker) -> None:
    """under read_committed a share group gets no aborted or open transaction"""
    begin(one, isolation_level="read_committed")
    one.init()
    for value, commits in (("aborted", False), ("committed", True)):
        one.add(0)
        one.produce(0, value, value)
        one.end(commits)
        one.wait_until("CompleteCommit" if commits else "CompleteAbort")
    one.add(0)
    one.produce(0, "open")
    a = Session(one, "a")
    a.fetch()
    a.look((3, 5, [ACCEPT, ACCEPT, GAP]))
    offsets(one)
    one.end(True)
    one.wait_until("CompleteCommit")
    a.fetch()


def share_trimmed(one: GroupBroker) -> None:
    """the window of a share group follows the start of the log"""
    begin(one, 2, 2, 2)
    a = Session(one, "a")
    a.fetch(MaxRecords=2)
    a.acknowledge((0, 1, [RELEASE]))
    one.ask("delete_records", 2, {"TimeoutMs": 30000, "Topics": [
        {"Name": one.topic, "Partitions": [{"PartitionIndex": 0, "Offset": 4}]}]})
    a.fetch()
    a.acknowledge((0, 1, [ACCEPT]), (4, 5, [ACCEPT]))
    offsets(one, 0)


def share_offsets(one: GroupBroker) -> None:
    """start offsets of a share group are read, set and deleted"""
    offsets(one)
    delete_offsets(one)
    write(one, 2, 2)
    set_offset(one, 2)
    one.described("share")
    offsets(one, 2)
    set_offset(one, 0, partition=7)
    set_offset(one, 0, topic="missing")
    set_offset(one, 0, GroupId="")
    set_offset(one, 0, Topics=[])
    for topic, partitions in ((one.topic, [0, 1]), ("missing", [0]), (one.topic, [])):
        one.refuse("describe_share_group_offsets", 1, {"Groups": [
            {"GroupId": one.group, "Topics": [{"TopicName": topic, "Partitions": partitions}]}]})
    a = Session(one, "a")
    a.fetch()
    a.acknowledge((2, 3, [ACCEPT]), ShareSessionEpoch=-1)
    join(one, "a", SubscribedTopicNames=["missing"])
    set_offset(one, 0)
    delete_offsets(one)
    one.commit("", -1, 0)
    one.committed()
    one.delete_offset()
    beat(one, "a", epoch=-1)
    one.create(".unread", 1)
    for topic in ("missing", one.topic + ".unread", one.topic, one.topic):
        delete_offsets(one, topic)
    delete_offsets(one, GroupId="")
    delete_offsets(one, Topics=[])
    offsets(one)


def share_state(one: GroupBroker) -> None:
    """the share coordinator stores state, and fences older epochs"""
    def state(api: str, version: int = 0, topic: bytes = one.id, group: str = one.group, **fields: Any) -> None:
        one.refuse(api, version, {"GroupId": group, "Topics": [{"TopicId": topic, "Partitions": [fields]}]})

    read, store, initialize = (f"{verb}_share_group_state" for verb in ("read", "write", "initialize"))
    summary = "read_share_group_state_summary"
    for key in (one.group, f"{one.group}:odd:0"):
        one.ask("find_coordinator", 6, {"KeyType": 2, "CoordinatorKeys": [key]})
    begin(one)
    one.varying.remove("StartOffset")
    group = one.group + ".bare"
    state(summary, 1, group=group)
    state(read, group=group)
    state(store, group=group)
    state(initialize, group=group, StateEpoch=5, StartOffset=10)
    state(initialize, group=group, StateEpoch=4, StartOffset=0)
    state(read, group=group, LeaderEpoch=3)
    for first, last, kind in ((10, 19, 0), (12, 13, 2)):
        state(store, 1, group=group, StateEpoch=5, LeaderEpoch=3, StartOffset=11, DeliveryCompleteCount=2, StateBatches=[
            {"FirstOffset": first, "LastOffset": last, "DeliveryState": kind, "DeliveryCount": 1}])
    state(store, group=group, StateEpoch=5, LeaderEpoch=2, StartOffset=11)
    state(store, group=group, StateEpoch=4, LeaderEpoch=3, StartOffset=11)
    state(read, group=group, LeaderEpoch=2)
    state(read, group=group, LeaderEpoch=3)
    state(summary, 1, group=group, LeaderEpoch=3)
    for api in (initialize, read, store, summary, "delete_share_group_state"):
        state(api, group=group, topic=NO_TOPIC)
        state(api, group=group, Partition=7)
        state(api, group=group, Partition=-1)
        state(api, group="")
        one.refuse(api, 0, {"GroupId": group, "Topics": []})
    state("delete_share_group_state", group=group)
    state(summary, group=group)


STORIES = [share_members, share_bad_joins, share_acknowledgements, share_bad_acknowledgements, share_sessions,
           share_bad_fetches, share_limits, share_delivery_limit, share_locks, share_committed, share_trimmed,
           share_no_bytes, share_offsets, share_state]
