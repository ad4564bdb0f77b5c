# SPDX-License-Identifier: Apache-2.0
"""Stories of consumer groups (KIP-848) for group_calls.py. Each docstring names the check.

Members ask for the assignor `range`: it has one right result, and `uniform` has many.
"""
from typing import Any, Callable

from group_broker import NO_TOPIC, Answer, GroupBroker

API = "consumer_group_heartbeat"


def join(one: GroupBroker, member: str, version: int = 1, **fields: Any) -> Answer:
    """A heartbeat at epoch 0."""
    return one.heartbeat(API, version, member, 0, {"RebalanceTimeoutMs": 60000, "SubscribedTopicNames": [one.topic],
                                                   "TopicPartitions": [], "ServerAssignor": "range"} | fields)


def beat(one: GroupBroker, member: str, owned: list[int] | None = None, epoch: int | None = None,
         holds: Callable[[Answer], Any] | None = None, **fields: Any) -> Answer:
    """A later heartbeat."""
    partitions = None if owned is None else [{"TopicId": one.id, "Partitions": owned}] if owned else []
    return one.heartbeat(API, 1, member, epoch, {"TopicPartitions": partitions} | fields, holds)


def two_members(one: GroupBroker) -> None:
    """Member a has partitions 0 and 1 since epoch 2, and b has 2 since epoch 3. Both are at epoch 3."""
    join(one, "a")
    join(one, "b")
    beat(one, "a")
    beat(one, "a", [0, 1])
    beat(one, "b")


def consumer_walk(one: GroupBroker) -> None:
    """a partition moves only after its owner has given it up"""
    join(one, "a", RackId="north")
    beat(one, "a", [0, 1, 2])
    one.described("consumer", IncludeAuthorizedOperations=True)
    join(one, "b")
    one.described("consumer", 0)
    beat(one, "a")
    one.described("consumer")
    one.listed()
    for owned in (None, [0, 1, 2]):
        beat(one, "a", owned)
        beat(one, "b")
    beat(one, "a", [0, 1])
    beat(one, "b")
    beat(one, "b", [2], RebalanceTimeoutMs=60000, SubscribedTopicNames=[one.topic])
    beat(one, "b", [2], RebalanceTimeoutMs=60000, SubscribedTopicRegex="")
    one.described("consumer")
    beat(one, "a", epoch=-1)
    one.described("consumer")
    beat(one, "b")
    beat(one, "b", epoch=-1)
    one.described("consumer")


def consumer_bad_joins(one: GroupBroker) -> None:
    """malformed heartbeats of a consumer are refused"""
    wrong: list[Answer] = [
        {"GroupId": ""}, {"GroupId": " "}, {"MemberId": ""}, {"MemberId": " "}, {"InstanceId": ""}, {"RackId": ""},
        {"RebalanceTimeoutMs": -1}, {"TopicPartitions": None}, {"SubscribedTopicNames": None},
        {"TopicPartitions": [{"TopicId": one.id, "Partitions": [0]}]}, {"ServerAssignor": "odd"},
        {"ServerAssignor": ""}, {"MemberEpoch": -3}, {"MemberEpoch": -2}, {"MemberEpoch": -1}, {"MemberEpoch": 4},
        {"MemberEpoch": -2, "InstanceId": "i"}]
    for fields in wrong:
        join(one, "a", **fields)
    one.described("consumer")
    one.described("consumer", GroupIds=["", one.group, one.group])
    one.listed()


def consumer_odd_joins(one: GroupBroker) -> None:
    """a consumer may join without an id, without topics, or with a missing topic"""
    member = one.ask(API, 0, {"GroupId": one.group, "RebalanceTimeoutMs": 1000, "SubscribedTopicNames": [],
                              "TopicPartitions": []}, silent=True)["MemberId"]
    one.names[member] = "unnamed"
    one.described("consumer")
    one.heartbeat(API, 0, "", 2, {})
    one.heartbeat(API, 0, member, -1, {})
    join(one, "m" * 300, SubscribedTopicNames=[one.topic + ".missing", "no topic!"], ServerAssignor=None)
    join(one, "b", SubscribedTopicNames=[one.topic, one.topic], ServerAssignor="uniform")
    beat(one, "b", TopicPartitions=[{"TopicId": NO_TOPIC, "Partitions": [-1, 7, 7]}])
    one.described("consumer")


def consumer_epochs(one: GroupBroker) -> None:
    """a consumer with a wrong epoch is fenced, unless only an answer was lost"""
    two_members(one)
    beat(one, "a", epoch=4)
    beat(one, "a", [0], epoch=1)
    beat(one, "a", None, epoch=2)
    beat(one, "a", [0, 1, 2], epoch=2)
    beat(one, "a", [0, 1], epoch=2)
    beat(one, "a", [], epoch=2)
    beat(one, "stranger", epoch=3)
    beat(one, "stranger", epoch=-1)
    join(one, "a")
    one.described("consumer")


def consumer_subscriptions(one: GroupBroker) -> None:
    """new subscriptions, partitions and topics raise the epoch"""
    join(one, "a", SubscribedTopicNames=[one.topic, one.topic + ".late"])
    one.widen(4)
    beat(one, "a", holds=lambda answer: answer["Assignment"])
    late = one.create(".late", 1)
    beat(one, "a", holds=lambda answer: answer["Assignment"])
    beat(one, "a", SubscribedTopicNames=[one.topic + ".late"])
    one.described("consumer")
    beat(one, "a", TopicPartitions=[{"TopicId": late, "Partitions": [0]}])
    beat(one, "a", RackId="south")
    one.ask("delete_topics", 5, {"TopicNames": [one.topic + ".late"], "TimeoutMs": 30000})
    beat(one, "a", holds=lambda answer: answer["Assignment"])
    one.described("consumer")
    beat(one, "a", [])


def consumer_static(one: GroupBroker) -> None:
    """a static consumer keeps its partitions for its successor"""
    join(one, "a", InstanceId="i")
    join(one, "b", InstanceId="i")
    beat(one, "b", epoch=2, InstanceId="i")
    beat(one, "b", epoch=-2, InstanceId="i")
    beat(one, "a", InstanceId="other")
    beat(one, "a", epoch=-2, InstanceId="other")
    beat(one, "a", epoch=-2, InstanceId="i")
    one.described("consumer")
    beat(one, "a", epoch=2, InstanceId="i")
    join(one, "b", InstanceId="i")
    beat(one, "a", epoch=2, InstanceId="i")
    one.commit("a", 2, 0, GroupInstanceId="i")
    one.commit("b", 1, 0, GroupInstanceId="i")
    one.described("consumer")
    beat(one, "b", epoch=-1, InstanceId="i")
    join(one, "c", InstanceId="i")
    one.classic_leave("stranger")
    one.classic_leave("", "other")
    one.classic_leave("b", "i")
    one.classic_leave("", "i")
    one.described("consumer")


def consumer_patterns(one: GroupBroker) -> None:
    """patterns are those of RE2, and match whole names"""
    for pattern in ("(", "[a", "*a", r"(a)\1", "(?=a)a", "(?<!a)b", "(?>a)", "a++", "a**", "(?R)", "(?(1)a)", "(*ANY)a",
                    "a{1001}", "a{2,1}", "a\\", r"\Qa\E\Z", r"\h", "(?x)a", "[z-a]"):
        join(one, "a", SubscribedTopicNames=None, SubscribedTopicRegex=pattern)
    one.create(".x", 1)
    one.create(".xy", 1)
    join(one, "a", SubscribedTopicNames=None, SubscribedTopicRegex=f"(^{one.topic}[.]x)|(^none.*)")
    beat(one, "a", holds=lambda answer: answer["Assignment"] and answer["Assignment"]["TopicPartitions"])
    beat(one, "a", SubscribedTopicRegex="(")
    one.described("consumer")
    beat(one, "a", SubscribedTopicRegex="")
    beat(one, "a", [])
    one.described("consumer")


def consumer_timers(one: GroupBroker) -> None:
    """a consumer is removed when it revokes too slowly, or falls silent"""
    join(one, "a", RebalanceTimeoutMs=300)
    join(one, "b")
    beat(one, "a")
    one.wait_for_members("consumer", 1)
    beat(one, "a")
    one.configure({"consumer.heartbeat.interval.ms": "200", "consumer.session.timeout.ms": "1000"})
    beat(one, "b")
    one.wait_for_members("consumer", 0)
    beat(one, "b")


def consumer_full(one: GroupBroker) -> None:
    """a full consumer group takes no new member"""
    for number in range(11):
        join(one, f"m{number}", SubscribedTopicNames=[])
    join(one, "m0", SubscribedTopicNames=[])
    one.classic_join("classic")


def consumer_offsets(one: GroupBroker) -> None:
    """offsets are committed and read by member epoch"""
    one.commit("a", 2, 0)
    one.commit("a", 2, 0, version=8)
    two_members(one)
    one.commit("a", 3, 0, version=8)
    one.commit("a", 3, 2, offset=1)
    one.commit("a", 3, 1, version=10, offset=2)
    one.commit("a", 2, 0, offset=3)
    one.commit("a", 2, 0, 2, offset=9)
    for member, epoch, partition in (("a", 4, 0), ("a", 1, 0), ("b", 2, 2), ("a", -1, 0), ("", -1, 0), ("", 3, 0),
                                     ("stranger", 3, 0)):
        one.commit(member, epoch, partition, offset=9)
    for asker, epoch in ((None, -1), ("a", 3), ("a", 2), ("a", 4), ("a", -1), ("stranger", 3), ("", -1), (None, 3)):
        one.committed(asker, epoch)
    one.delete_offset()
    one.delete_group()
    beat(one, "a", epoch=-1)
    beat(one, "b", epoch=-1)
    one.commit("", -1, 1, version=2, offset=7)
    one.commit("a", 3, 1)
    one.delete_offset()
    one.committed()
    one.delete_group()
    one.committed()
    one.listed()


def consumer_transactions(one: GroupBroker) -> None:
    """transactions commit offsets by member epoch"""
    one.init()
    one.add_offsets()
    one.commit_offset(1, MemberId="a", GenerationIdOrMemberEpoch=2)
    two_members(one)
    for offset, (member, epoch) in enumerate((("", -1), ("a", 3), ("a", 2), ("a", 1), ("a", 4), ("b", 2), ("a", -1),
                                              ("stranger", 3), ("", 3))):
        one.commit_offset(offset, MemberId=member, GenerationIdOrMemberEpoch=epoch)
    one.group_offset()
    one.end(True)
    one.wait_until("CompleteCommit")
    one.committed("a", 3)


def consumer_migrates(one: GroupBroker) -> None:
    """a live classic group turns into a consumer group and back"""
    one.classic_join("old", GroupInstanceId="i")
    one.classic_sync("old", [0, 1, 2])
    one.commit("old", 1, 0)
    join(one, "new")
    one.listed()
    one.described("consumer")
    one.described("classic")
    one.classic_beat("old")
    one.commit("old", 1, 1, version=8)
    one.commit("old", 7, 1)
    one.classic_join("old", [0, 1, 2], GroupInstanceId="i")
    one.classic_sync("old")
    one.classic_join("old", [0, 1], GroupInstanceId="i")
    one.classic_sync("old", GenerationId=1)
    one.classic_sync("old", ProtocolName="odd")
    one.classic_sync("old")
    one.classic_beat("old")
    one.classic_beat("old", GenerationId=9)
    one.classic_beat("stranger")
    one.classic_beat("stranger", GroupInstanceId="i")
    one.classic_beat("new")
    one.classic_join("odd", ProtocolType="connect")
    one.classic_join("odd", Protocols=[{"Name": "sticky", "Metadata": b""}])
    beat(one, "new")
    one.described("consumer")
    beat(one, "new", epoch=-1)
    one.listed()
    one.classic_beat("old")
    one.classic_join("old", [0, 1], GroupInstanceId="i")
    one.classic_sync("old", [0, 1, 2])
    one.described("classic")
    one.committed()


def consumer_takes_classic(one: GroupBroker) -> None:
    """a classic member joins and leaves a consumer group"""
    join(one, "new", InstanceId="i")
    one.classic_join("bad", Protocols=[{"Name": "range", "Metadata": b"\0"}])
    one.classic_join("old")
    one.classic_sync("old")
    one.classic_beat("old")
    beat(one, "new")
    beat(one, "new", [0, 1])
    one.classic_beat("old")
    one.classic_join("old")
    one.classic_sync("old")
    one.classic_leave("old")
    one.described("consumer")


def consumer_cannot_migrate(one: GroupBroker) -> None:
    """a classic group with user data, or of another protocol, is not converted"""
    one.classic_join("old")
    one.classic_sync("old", [0], user_data=b"mine")
    join(one, "new")
    one.classic_leave("old")
    one.classic_join("worker", ProtocolType="connect")
    join(one, "new")
    one.listed()


STORIES = [consumer_walk, consumer_bad_joins, consumer_odd_joins, consumer_epochs, consumer_subscriptions,
           consumer_static, consumer_patterns, consumer_timers, consumer_full, consumer_offsets, consumer_transactions,
           consumer_migrates, consumer_takes_classic, consumer_cannot_migrate]
