# SPDX-License-Identifier: Apache-2.0
"""The requests that stories about every type of group need. Each story has a topic and a group of its own."""
import time
from typing import Any, Callable

from protocol import Decoder, Encoder, load_schema
from transaction_calls import PASSING, SETTLE_SECONDS, Broker, errors_in, records_of

Answer = dict[str, Any]
VARYING = {"ThrottleTimeMs", "ErrorMessage", "AcknowledgeErrorMessage", "StatusDetail", "Documentation",
           "LogAppendTimeMs", "ProducerId"}
NO_TOPIC = bytes(range(1, 17))
GROUP_RESOURCE = 32
SUBSCRIPTION, ASSIGNMENT = load_schema("consumer_protocol").messages


class GroupBroker(Broker):
    """One of the two brokers. Ids that it chose are replaced by names in the answers."""

    def __init__(self, address: str, topic: str) -> None:
        self.names: dict[Any, str] = {}
        self.varying = set(VARYING)
        super().__init__(address, topic)
        self.address, self.group = address, topic + ".group"
        self.epochs: dict[str, int] = {}
        self.ask("find_coordinator", 4, {"KeyType": 0, "CoordinatorKeys": [self.group]}, silent=True)
        self.id = self.learn_id(topic, 3)

    def plain(self, answer: Any, key: str = "") -> Any:
        """An answer without the parts that no two runs share."""
        if key in self.varying:
            return "..."
        if isinstance(answer, dict):
            return {name: self.plain(value, name) for name, value in answer.items()}
        if isinstance(answer, list):
            return sorted((self.plain(one) for one in answer), key=str)
        if key == "Records":
            return records_of(answer) if answer else answer
        if key in ("Assignment", "MemberAssignment") and answer:
            return self.plain(Decoder(ASSIGNMENT, answer[1], answer[2:]).decode() | {"Version": answer[1]})
        return self.names.get(answer, answer)

    def wait_for(self, holds: Callable[[Answer], Any], api: str, version: int, body: Answer,
                 silent: bool = False) -> Answer:
        """Repeats a request until its answer shows work that was done in the background. Notes the last answer."""
        deadline = time.monotonic() + SETTLE_SECONDS / 2
        while not holds(answer := self.connection.ask(api, version, body)) and time.monotonic() < deadline:
            time.sleep(0.02)
        if not silent:
            self.said.append((f"{api} {version}", self.plain(answer)))
        return answer

    def refuse(self, api: str, version: int, body: Answer) -> Answer:
        """A request about a missing topic, whose error must not be waited out."""
        return self.wait_for(lambda answer: not errors_in(answer) & {14, 15, 16}, api, version, body)

    # ---- topics and settings ----

    def learn_id(self, topic: str, partitions: int) -> bytes:
        """Waits until the topic has so many partitions. Apache Kafka's coordinator learns that later than its broker."""
        def assigned(answer: Answer) -> list[Answer]:
            return answer["Assignment"]["TopicPartitions"] if answer["Assignment"] else []
        answer = self.wait_for(lambda answer: any(len(one["Partitions"]) == partitions for one in assigned(answer)),
                            "consumer_group_heartbeat", 1, {
                                "GroupId": topic + ".probe", "MemberId": "probe", "RebalanceTimeoutMs": 1000,
                                "SubscribedTopicNames": [topic], "TopicPartitions": []}, silent=True)
        self.names[assigned(answer)[0]["TopicId"]] = topic
        return assigned(answer)[0]["TopicId"]

    def create(self, suffix: str, partitions: int) -> bytes:
        """Another topic; returns its id."""
        topic = {"Name": self.topic + suffix, "NumPartitions": partitions, "ReplicationFactor": 1}
        self.ask("create_topics", 5, {"Topics": [topic], "TimeoutMs": 30000}, silent=True)
        return self.learn_id(self.topic + suffix, partitions)

    def widen(self, partitions: int) -> None:
        """CreatePartitions."""
        topic = {"Name": self.topic, "Count": partitions, "Assignments": None}
        self.ask("create_partitions", 3, {"Topics": [topic], "TimeoutMs": 30000})
        self.learn_id(self.topic, partitions)

    def alter(self, settings: Answer, operation: int = 0, group: str | None = None,
              validate: bool = False) -> Answer:
        """IncrementalAlterConfigs for the group."""
        configs = [{"Name": key, "ConfigOperation": operation, "Value": value} for key, value in settings.items()]
        return self.ask("incremental_alter_configs", 1, {"ValidateOnly": validate, "Resources": [{
            "ResourceType": GROUP_RESOURCE, "ResourceName": self.group if group is None else group,
            "Configs": configs}]})

    def configure(self, settings: Answer) -> None:
        """Sets the group's keys and waits until they are in force.

        Apache Kafka shows a change a moment before it obeys it. It has obeyed once it shows a later change.
        """
        def wait_until_shown(group: str, keys: Answer) -> None:
            self.wait_for(lambda answer: {one["Name"]: one["Value"] for one in answer["Results"][0]["Configs"]} == keys,
                          "describe_configs", 4, self.settings_request(list(keys), group), silent=True)
        self.alter(settings)
        wait_until_shown(self.group, settings)
        later = {"streams.initial.rebalance.delay.ms": str(len(self.said))}
        self.alter(later, group=self.topic + ".later")
        self.said.pop()
        wait_until_shown(self.topic + ".later", later)

    def settings_request(self, keys: list[str] | None, group: str | None = None) -> Answer:
        """The body of DescribeConfigs for the group."""
        return {"Resources": [{"ResourceType": GROUP_RESOURCE, "ConfigurationKeys": keys,
                               "ResourceName": self.group if group is None else group}]}

    # ---- members ----

    def heartbeat(self, api: str, version: int, member: str, epoch: int | None, fields: Answer,
                  holds: Callable[[Answer], Any] | None = None) -> Answer:
        """Without `epoch` it sends the member's last. With `holds` it repeats until that is true of the answer."""
        def is_last(answer: Answer) -> Any:
            if answer["ErrorCode"] != 0:
                return answer["ErrorCode"] not in PASSING
            body["MemberEpoch"] = self.epochs[answer["MemberId"] or member] = answer["MemberEpoch"]
            return holds is None or holds(answer)
        body = {"GroupId": self.group, "MemberId": member,
                "MemberEpoch": self.epochs.get(member, 0) if epoch is None else epoch} | fields
        return self.wait_for(is_last, api, version, body)

    def classic_join(self, member: str, owned: list[int] | None = None, **fields: Any) -> Answer:
        """JoinGroup. A new member asks twice, as it gets its id first."""
        owned_partitions = [{"Topic": self.topic, "Partitions": owned}] if owned else []
        metadata = b"\0\3" + Encoder(SUBSCRIPTION, 3).encode({"Topics": [self.topic],
                                                              "OwnedPartitions": owned_partitions})
        body = {"GroupId": self.group, "SessionTimeoutMs": 45000, "RebalanceTimeoutMs": 60000,
                "MemberId": self.classic_id(member, ""), "ProtocolType": "consumer",
                "Protocols": [{"Name": "range", "Metadata": metadata}]} | fields
        answer = self.ask("join_group", 9, body, silent=True)
        if answer["MemberId"]:
            self.names[answer["MemberId"]] = member
        if answer["ErrorCode"] == 79:
            answer = self.ask("join_group", 9, body | {"MemberId": answer["MemberId"]}, silent=True)
        if answer["ErrorCode"] == 0:
            self.epochs[member] = answer["GenerationId"]
        self.said.append(("join_group 9", self.plain(answer)))
        return answer

    def classic_id(self, member: str, otherwise: str | None = None) -> str:
        """The id that the broker gave to this member."""
        ids = [key for key, name in self.names.items() if name == member]
        return ids[-1] if ids else member if otherwise is None else otherwise

    def classic_head(self, member: str) -> Answer:
        """The fields that name a classic member."""
        return {"GroupId": self.group, "GenerationId": self.epochs.get(member, 0), "MemberId": self.classic_id(member)}

    def classic_sync(self, member: str, partitions: list[int] | None = None, user_data: bytes | None = None,
                     **fields: Any) -> None:
        """SyncGroup; a leader gives itself `partitions`."""
        assignment = b"\0\3" + Encoder(ASSIGNMENT, 3).encode({
            "AssignedPartitions": [{"Topic": self.topic, "Partitions": partitions or []}], "UserData": user_data})
        assignments = [{"MemberId": self.classic_id(member), "Assignment": assignment}] if partitions else []
        self.ask("sync_group", 5, self.classic_head(member) | {
            "ProtocolType": "consumer", "ProtocolName": "range", "Assignments": assignments} | fields)

    def classic_beat(self, member: str, **fields: Any) -> None:
        """Heartbeat."""
        self.ask("heartbeat", 4, self.classic_head(member) | fields)

    def classic_leave(self, member: str, instance: str | None = None) -> None:
        """LeaveGroup."""
        self.ask("leave_group", 5, {"GroupId": self.group, "Members": [
            {"MemberId": self.classic_id(member), "GroupInstanceId": instance}]})

    # ---- offsets ----

    def commit(self, member: str, epoch: int, *partitions: int, version: int = 9, offset: int = 5,
               **fields: Any) -> None:
        """OffsetCommit."""
        offsets = [{"PartitionIndex": one, "CommittedOffset": offset, "CommittedMetadata": ""} for one in partitions]
        self.ask("offset_commit", version, {
            "GroupId": self.group, "MemberId": self.classic_id(member), "GenerationIdOrMemberEpoch": epoch,
            "Topics": [{"Name": self.topic, "TopicId": self.id, "Partitions": offsets}]} | fields)

    def committed(self, member: str | None = None, epoch: int = -1) -> None:
        """OffsetFetch."""
        self.ask("offset_fetch", 9, {"Groups": [{"GroupId": self.group, "MemberId": member, "MemberEpoch": epoch,
                                                 "Topics": [{"Name": self.topic, "PartitionIndexes": [0, 1, 2]}]}]})

    def delete_offset(self) -> None:
        """OffsetDelete."""
        self.ask("offset_delete", 0, {"GroupId": self.group,
                                      "Topics": [{"Name": self.topic, "Partitions": [{"PartitionIndex": 0}]}]})

    # ---- the group as a whole ----

    def listed(self, **filters: list[str]) -> None:
        """ListGroups, without the groups of other stories."""
        answer = self.ask("list_groups", 5, filters, silent=True)
        answer["Groups"] = [one for one in answer["Groups"] if one["GroupId"] == self.group]
        self.said.append(("list_groups 5", self.plain(answer)))

    def described(self, kind: str, version: int | None = None, **fields: Any) -> Answer:
        """The description of the group as one of this type."""
        if kind == "classic":
            return self.ask("describe_groups", 6 if version is None else version, {"Groups": [self.group]} | fields)
        latest = 0 if kind == "streams" else 1
        return self.ask(f"{kind}_group_describe", latest if version is None else version,
                        {"GroupIds": [self.group]} | fields)

    def wait_for_members(self, kind: str, count: int) -> None:
        """Waits until a timer has removed the others."""
        self.wait_for(lambda answer: len(answer["Groups"][0]["Members"]) == count, f"{kind}_group_describe",
                   0 if kind == "streams" else 1, {"GroupIds": [self.group]})

    def delete_group(self) -> None:
        """DeleteGroups."""
        self.ask("delete_groups", 2, {"GroupsNames": [self.group]})
