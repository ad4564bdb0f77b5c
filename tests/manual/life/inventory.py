# SPDX-License-Identifier: Apache-2.0
"""Prints all that the user admin finds on a site, as lines of "NAME: VALUE": inventory.py PASSWORD

It uses only Kafka's protocol and the registry's API, so it also works with Apache Kafka.
The records and offsets of the running applications are left to model.bash.
"""
import base64
import itertools
import json
import os
import ssl
import sys
import urllib.request
from collections.abc import Iterator
from typing import Any

from confluent_kafka import (OFFSET_BEGINNING, Consumer, ConsumerGroupTopicPartitions, KafkaError, KafkaException,
                             Message, TopicPartition)
from confluent_kafka.admin import (AclBindingFilter, AclOperation, AclPermissionType, AdminClient, ConfigResource,
                                   ResourcePatternType, ResourceType)
from site_login import kafka_login

Facts = Iterator[tuple[str, object]]
LOGIN = kafka_login("admin", sys.argv[1]) | {"log_level": 0}
SECONDS = 60
# A setting is printed where the value in force is another one.
USUAL_SETTINGS = {"cleanup.policy": "delete", "retention.ms": "604800000", "retention.bytes": "-1",
                  "max.message.bytes": "1048588", "compression.type": "producer", "remote.storage.enable": "false",
                  "local.retention.bytes": "-2"}


def settings(admin: AdminClient, topics: list[str]) -> Facts:
    for topic, answer in admin.describe_configs([ConfigResource("topic", name) for name in topics]).items():
        for key, usual in USUAL_SETTINGS.items():
            if (value := answer.result()[key].value) != usual:
                yield f"{topic.name} {key}", value


def as_ranges(numbers: list[int]) -> str:
    """1 2 3 7 8 gives "1-3 7-8", so a gap, a repetition and another order all show."""
    runs = [list(run) for _, run in itertools.groupby(enumerate(numbers), lambda pair: pair[1] - pair[0])]
    return " ".join(f"{run[0][1]}-{run[-1][1]}" for run in runs)


def read_whole(topics: list[str]) -> dict[str, list[Message]]:
    consumer = Consumer(LOGIN | {"group.id": "inventory", "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING) for topic in topics])
    found: dict[str, list[Message]] = {topic: [] for topic in topics}
    unfinished = set(topics)
    while unfinished:
        record = consumer.poll(SECONDS)
        if record is None:
            raise TimeoutError(f"no end of {unfinished}")
        if not record.error():
            found[record.topic()].append(record)
        elif record.error().code() == KafkaError._PARTITION_EOF:
            unfinished.discard(record.topic())
        else:
            raise KafkaException(record.error())
    consumer.close()
    return found


def records(topics: list[str]) -> Facts:
    for topic, found in read_whole(topics).items():
        if numbers := [int(record.value()) for record in found if not record.key()]:
            yield f"{topic} records", as_ranges(numbers)
        latest = {record.key(): record.value() for record in found if record.key()}
        yield from ((f"{topic} key {key.decode()}", value.decode()) for key, value in latest.items() if value)


def offsets(admin: AdminClient) -> Facts:
    for group in {group.group_id for group in admin.list_consumer_groups().result().valid} - {"billing"}:
        answer = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result()
        yield from ((f"{one.topic} offset of {group}", one.offset) for one in answer.topic_partitions)


def access(admin: AdminClient) -> Facts:
    every_rule = AclBindingFilter(ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY,
                                  AclPermissionType.ANY)
    for rule in admin.describe_acls(every_rule).result():
        yield f"rule {rule.principal} {rule.operation.name} {rule.restype.name} {rule.name}", rule.permission_type.name
    yield "users", " ".join(sorted(admin.describe_user_scram_credentials().result()))


def ask_registry(path: str) -> Any:
    url = os.environ["REGISTRY"].split(",")[0]
    request = urllib.request.Request(url + path)
    if url.startswith("https:"):
        request.add_header("Authorization", "Basic " + base64.b64encode(f"admin:{sys.argv[1]}".encode()).decode())
    trust = ssl.create_default_context(cafile=os.environ["AUTHORITY"])
    with urllib.request.urlopen(request, timeout=SECONDS, context=trust) as answer:
        return json.load(answer)


def schemas() -> Facts:
    for subject in ask_registry("/subjects"):
        for version in ask_registry(f"/subjects/{subject}/versions"):
            fields = ask_registry(f"/subjects/{subject}/versions/{version}/schema")["fields"]
            yield f"schema {subject} {version}", " ".join(field["name"] for field in fields)


def everything() -> Facts:
    admin = AdminClient(LOGIN)
    topics = {name: topic for name, topic in admin.list_topics(timeout=SECONDS).topics.items() if name[0] != "_"}
    yield from ((f"{name} partitions", len(topic.partitions)) for name, topic in topics.items())
    yield from settings(admin, list(topics))
    yield from records([name for name in topics if name not in ("orders", "invoices")])
    yield from offsets(admin)
    yield from access(admin)
    yield from schemas()


if __name__ == "__main__":
    for name, value in everything():
        print(f"{name}: {value}")
