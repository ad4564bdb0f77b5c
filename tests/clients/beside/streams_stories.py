# SPDX-License-Identifier: Apache-2.0
"""Stories of streams groups (KIP-1071) for group_calls.py. Each docstring names the check."""
from typing import Any, Callable

from group_broker import Answer, GroupBroker

API = "streams_group_heartbeat"
NO_TASKS: Answer = {"ActiveTasks": [], "StandbyTasks": [], "WarmupTasks": []}


def topology(*parts: Answer, epoch: int = 0) -> Answer:
    """Subtopologies numbered from 0."""
    return {"Epoch": epoch, "Subtopologies": [{"SubtopologyId": str(at)} | part for at, part in enumerate(parts)]}


def tasks(*partitions: int) -> list[Answer]:
    """Tasks of subtopology 0."""
    return [{"SubtopologyId": "0", "Partitions": list(partitions)}] if partitions else []


def owning(**lists: list[Answer]) -> Answer:
    """All three lists of tasks."""
    return NO_TASKS | lists


def join(one: GroupBroker, member: str, **fields: Any) -> Answer:
    """A heartbeat at epoch 0."""
    return one.heartbeat(API, 1, member, 0, NO_TASKS | {
        "RebalanceTimeoutMs": 60000, "ProcessId": "process of " + member,
        "Topology": topology({"SourceTopics": [one.topic]})} | fields)


def beat(one: GroupBroker, member: str, epoch: int | None = None, holds: Callable[[Answer], Any] | None = None,
         **fields: Any) -> Answer:
    """A later heartbeat."""
    return one.heartbeat(API, 1, member, epoch, fields, holds)


def streams_walk(one: GroupBroker) -> None:
    """a task has one active copy, and a standby in another process"""
    one.create(".in", 1)
    one.create(".log", 1)
    one.configure({"streams.num.standby.replicas": "1"})
    shape = topology({"SourceTopics": [one.topic + ".in"], "StateChangelogTopics": [{"Name": one.topic + ".log"}]})
    join(one, "a", Topology=shape, UserEndpoint={"Host": "a.example", "Port": 80}, RackId="north",
         ClientTags=[{"Key": "zone", "Value": "1"}])
    beat(one, "a", **owning(ActiveTasks=tasks(0)))
    join(one, "b", Topology=shape, UserEndpoint={"Host": "b.example", "Port": 81})
    epoch = beat(one, "a")["EndpointInformationEpoch"]
    beat(one, "a", EndpointInformationEpoch=epoch)
    one.described("streams", IncludeAuthorizedOperations=True)
    one.listed()
    beat(one, "a", epoch=-1)
    beat(one, "b")
    beat(one, "b", **NO_TASKS)
    one.described("streams")
    beat(one, "b", epoch=-1)
    one.described("streams")


def streams_bad_joins(one: GroupBroker) -> None:
    """malformed heartbeats and topologies of Kafka Streams are refused"""
    source = {"SourceTopics": [one.topic]}
    wrong: list[Answer] = [
        {"GroupId": ""}, {"MemberId": ""}, {"InstanceId": ""}, {"RackId": ""},
        {"RebalanceTimeoutMs": -1}, {"Topology": None}, {"ActiveTasks": None}, {"StandbyTasks": None},
        {"WarmupTasks": None}, {"ActiveTasks": tasks(0)}, {"StandbyTasks": tasks(0)}, {"WarmupTasks": tasks(0)},
        {"MemberEpoch": -3, "Topology": None},
        {"MemberEpoch": -2, "Topology": None}, {"MemberEpoch": -1, "Topology": None},
        {"MemberEpoch": 4, "Topology": None}]
    parts: list[Answer] = [
        {"SourceTopicRegex": ["a.*"]}, {"SourceTopics": ["__consumer_offsets"]}, {"SourceTopics": ["no topic!"]},
        source | {"RepartitionSinkTopics": ["__transaction_state"]},
        source | {"StateChangelogTopics": [{"Name": ".."}]},
        source | {"StateChangelogTopics": [{"Name": one.topic + ".log", "Partitions": 3}]},
        {"RepartitionSourceTopics": [{"Name": one.topic + ".unwritten"}]}]
    for fields in wrong + [{"Topology": topology(part)} for part in parts]:
        join(one, "a", **fields)
    one.described("streams", GroupIds=["", one.group])


def streams_bad_beats(one: GroupBroker) -> None:
    """wrong epochs, tasks and topologies of a streams member are refused"""
    source = {"SourceTopics": [one.topic]}
    join(one, "a", Topology=topology(source, epoch=1))
    beat(one, "a", epoch=9)
    beat(one, "a", epoch=1)
    beat(one, "stranger", epoch=2)
    beat(one, "stranger", epoch=-1)
    beat(one, "a", Topology=topology(source, epoch=1))
    beat(one, "a", ActiveTasks=tasks(0))
    beat(one, "a", **owning(ActiveTasks=tasks(3)))
    beat(one, "a", **owning(StandbyTasks=[{"SubtopologyId": "odd", "Partitions": [0]}]))
    beat(one, "a", **owning(WarmupTasks=tasks(3)))
    join(one, "b", Topology=topology(source, epoch=2))
    join(one, "b", Topology=topology({"SourceTopics": ["other"]}, epoch=1))
    join(one, "a", Topology=topology(source, epoch=1))
    join(one, "b", Topology=topology(source, epoch=0))


def streams_topics(one: GroupBroker) -> None:
    """a streams group waits for its sources, and gets its internal topics"""
    middle, log = one.topic + ".middle", one.topic + ".log"
    join(one, "a", Topology=topology(
        {"SourceTopics": [one.topic + ".in"], "RepartitionSinkTopics": [middle]},
        {"SourceTopics": [one.topic], "RepartitionSourceTopics": [{"Name": middle}],
         "StateChangelogTopics": [{"Name": log, "TopicConfigs": [{"Key": "cleanup.policy", "Value": "compact"}]}],
         "CopartitionGroups": [{"SourceTopics": [0], "RepartitionSourceTopics": [0]}]}))
    one.described("streams")
    one.listed()
    one.create(".in", 2)
    # The number of epochs that pass depends on whether the two topics appear between the same heartbeats.
    one.varying |= {"MemberEpoch", "GroupEpoch", "AssignmentEpoch", "EndpointInformationEpoch"}
    beat(one, "a", holds=lambda answer: answer["ActiveTasks"])
    one.described("streams")
    one.ask("describe_configs", 4, {"Resources": [
        {"ResourceType": 2, "ResourceName": log, "ConfigurationKeys": ["cleanup.policy"]}]})


def streams_statuses(one: GroupBroker) -> None:
    """unequal sources and a shutdown are statuses of a streams group"""
    one.create(".narrow", 2)
    shape = topology({"SourceTopics": [one.topic, one.topic + ".narrow"], "CopartitionGroups": [{"SourceTopics": [0, 1]}]})
    join(one, "a", Topology=shape)
    join(one, "b", Topology=shape)
    beat(one, "a", epoch=-1, ShutdownApplication=True)
    beat(one, "b")
    beat(one, "b", epoch=-1)
    join(one, "c", Topology=shape)


def streams_delayed(one: GroupBroker) -> None:
    """the first assignment of a streams group is delayed, and a silent member is removed"""
    one.configure({"streams.initial.rebalance.delay.ms": "1500"})
    join(one, "a")
    beat(one, "a", holds=lambda answer: answer["ActiveTasks"])
    one.configure({"streams.heartbeat.interval.ms": "200", "streams.session.timeout.ms": "1000"})
    beat(one, "a")
    one.wait_for_members("streams", 0)


def streams_offsets(one: GroupBroker) -> None:
    """a streams group commits offsets by member epoch"""
    join(one, "a")
    join(one, "idle")
    beat(one, "idle", epoch=-1)
    beat(one, "a")
    for member, epoch in (("a", 4), ("a", 2), ("a", 1), ("a", 5), ("", -1), ("stranger", 4)):
        one.commit(member, epoch, 0, offset=epoch + 10)
        one.committed(member, epoch)
    one.commit("a", 4, 0, version=8)
    one.delete_offset()
    one.delete_group()
    beat(one, "a", epoch=-1)
    one.delete_offset()
    one.delete_group()


def streams_static(one: GroupBroker) -> None:
    """a static member of a streams group keeps its tasks while it restarts"""
    pod = {"InstanceId": "pod", "ProcessId": "disk"}
    join(one, "a", **pod)
    join(one, "b", **pod)
    beat(one, "a", InstanceId="unknown")
    beat(one, "a", epoch=-2, InstanceId="pod")
    one.described("streams")
    join(one, "b", RebalanceTimeoutMs=70000, **pod)
    beat(one, "a", epoch=2, InstanceId="pod")
    one.commit("b", 2, 0)
    beat(one, "b", epoch=-2, InstanceId="pod")
    join(one, "c", RackId="north", **pod)
    one.described("streams")
    beat(one, "c", epoch=-1, InstanceId="pod")
    one.described("streams")


def streams_reports(one: GroupBroker) -> None:
    """a streams member reports offsets, is told of missing tags, and cannot store a description"""
    offsets = [{"SubtopologyId": "0", "Partition": 0, "Offset": 7}]
    one.configure({"streams.rack.aware.assignment.tags": "zone,row"})
    join(one, "a", ClientTags=[{"Key": "row", "Value": "1"}])
    one.heartbeat(API, 0, "a", None, {"TaskOffsets": offsets})
    beat(one, "a", TaskEndOffsets=offsets, ClientTags=[{"Key": key, "Value": "1"} for key in ("row", "zone")])
    one.ask("streams_group_topology_description_update", 0,
            {"GroupId": one.group, "MemberId": "a", "TopologyDescription": {}})
    for wanted in (False, True):
        one.ask("streams_group_describe", 1, {"GroupIds": [one.group, "none"], "IncludeTopologyDescription": wanted})
    one.ask("delete_groups", 3, {"GroupsNames": [one.group, "none"]})


STORIES = [streams_walk, streams_bad_joins, streams_bad_beats, streams_topics, streams_statuses, streams_delayed,
           streams_offsets, streams_static, streams_reports]
