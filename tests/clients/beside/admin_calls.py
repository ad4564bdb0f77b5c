# SPDX-License-Identifier: Apache-2.0
"""Makes the same calls of kafka-python's admin client to us and to Apache Kafka, and compares.

admin_calls.py OURS APACHE PREFIX. Where answers must differ EXPECTED says why; a line of it that no
longer holds fails the test.
"""
import enum
import re
import sys
import time
from typing import Any, Callable

from comparison import Expected, check_same
from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import (ACLFilter, ACLOperation, ACLPermissionType, ConfigResource, KafkaAdminClient,
                         NewPartitions, OffsetSpec, ResourcePatternFilter, ResourceType)
from kafka.structs import OffsetAndMetadata

TOPIC, GROUP = "", ""
PLACES: list[TopicPartition] = []

# What no two clusters share.
VARYING = {"port", "cluster_id", "topic_id", "host", "log_dir", "total_bytes", "usable_bytes", "size",
           "throttle_time_ms", "last_timestamp", "member_id", "client_host", "producer_id", "timestamp",
           "leader_epoch", "session_id", "replica_directory_id", "log_end_offset", "high_watermark",
           "last_caught_up_timestamp", "finalized_epoch", "last_fetch_timestamp"}

# What differs, as "CALL PLACE-IN-THE-ANSWER", and why.
EXPECTED = {
    r".*\.topicfs\.": "this is ours",
    r".*\.confluent\.(key|value)\.": "Apache Kafka does not check records against schemas",
    r".*\.min\.insync\.replicas\.config_source": "Apache Kafka sets it for the cluster when it formats",
    r"create_topics.*\.retention\.ms\.value": "records stay for ever here unless a limit is set",
    r"create_topics, validated only .*\.num_partitions": "the test sets num.partitions=3",
    r"alter_configs with a bad value .*must be a whole number": "our words say what is right",
    r"describe_features .*\.(kraft|metadata|eligible\.leader\.replicas)\.version": "we have our own controller",
    r"describe_metadata_quorum .*\.name: 'PLAINTEXT'": "nodes talk over the client listener",
}


def any_acl() -> ACLFilter:
    """Matches all."""
    return ACLFilter(principal=None, host="*", operation=ACLOperation.ANY,
                     permission_type=ACLPermissionType.ANY,
                     resource_pattern=ResourcePatternFilter(ResourceType.ANY, None, None))


def topic_config(*keys: str, **settings: str) -> ConfigResource:
    """Of the topic, with keys to ask for or settings to make."""
    return ConfigResource("topic", TOPIC, configs=settings or list(keys) or None)


Call = Callable[[KafkaAdminClient], Any]


def calls() -> list[tuple[str, Call]]:
    """In this order, since later ones build on earlier ones."""
    first = PLACES[0]
    settings = {"retention.ms": "123456"}
    return [
        ("create_topics", lambda a: a.create_topics({TOPIC: {"num_partitions": 2, "replication_factor": 1}})),
        ("create_topics again", lambda a: a.create_topics({TOPIC: {"num_partitions": 2, "replication_factor": 1}})),
        ("create_topics with a bad name", lambda a: a.create_topics(["a/b"])),
        ("create_topics with more replicas than nodes", lambda a: a.create_topics(
            {TOPIC + "x": {"num_partitions": 1, "replication_factor": 9}})),
        ("create_topics with a bad setting", lambda a: a.create_topics(
            {TOPIC + "x": {"num_partitions": 1, "replication_factor": 1, "configs": {"retention.ms": "soon"}}})),
        ("create_topics, validated only", lambda a: a.create_topics([TOPIC + "x"], validate_only=True)),
        ("list_topics", lambda a: sorted(set(a.list_topics()) & {TOPIC, TOPIC + "x"})),
        ("describe_topics", lambda a: a.describe_topics([TOPIC])),
        ("describe_topics of none", lambda a: a.describe_topics([TOPIC + "none"])),
        ("describe_topic_partitions", lambda a: a.describe_topic_partitions([TOPIC])),
        ("create_partitions", lambda a: a.create_partitions({TOPIC: NewPartitions(3)})),
        ("create_partitions, fewer", lambda a: a.create_partitions({TOPIC: NewPartitions(1)})),
        ("create_partitions of none", lambda a: a.create_partitions({TOPIC + "none": NewPartitions(3)})),
        ("alter_configs", lambda a: a.alter_configs([ConfigResource("topic", TOPIC, configs=settings)])),
        ("describe_configs", lambda a: a.describe_configs([ConfigResource("topic", TOPIC)])),
        ("describe_configs, all", lambda a: a.describe_configs(
            [ConfigResource("topic", TOPIC)], config_filter="all")),
        ("alter_configs with a bad value", lambda a: a.alter_configs(
            [ConfigResource("topic", TOPIC, configs={"retention.ms": "soon"})])),
        ("alter_configs of none", lambda a: a.alter_configs(
            [ConfigResource("topic", TOPIC + "none", configs=settings)])),
        ("reset_configs", lambda a: a.reset_configs([ConfigResource("topic", TOPIC, configs=["retention.ms"])])),
        ("reset_configs of a key that is not set", lambda a: a.reset_configs(
            [ConfigResource("topic", TOPIC, configs=["retention.ms"])])),
        ("list_config_resources", lambda a: [one for one in plain(a.list_config_resources()) if TOPIC in str(one)]),
        ("write", write),
        ("list_partition_offsets, latest", lambda a: a.list_partition_offsets({first: OffsetSpec.LATEST})),
        ("list_partition_offsets, earliest", lambda a: a.list_partition_offsets({first: OffsetSpec.EARLIEST})),
        ("list_partition_offsets, by time", lambda a: a.list_partition_offsets({first: 5000})),
        ("delete_records", lambda a: a.delete_records({first: 4})),
        ("delete_records beyond the end", lambda a: a.delete_records({first: 400})),
        ("list_partition_offsets after that", lambda a: a.list_partition_offsets({first: OffsetSpec.EARLIEST})),
        ("describe_producers", lambda a: a.describe_producers([first])),
        ("describe_log_dirs", lambda a: a.describe_log_dirs([first])),
        ("alter_replica_log_dirs", lambda a: a.alter_replica_log_dirs({(TOPIC, 0, 1): "/none"})),
        ("describe_user_scram_credentials", lambda a: a.describe_user_scram_credentials()),
        ("elect_leaders", lambda a: a.elect_leaders("PREFERRED", {TOPIC: [0]})),
        ("list_partition_reassignments", lambda a: a.list_partition_reassignments([first])),
        ("alter_partition_reassignments", lambda a: a.alter_partition_reassignments({first: [1]})),
        ("read in a group", read),
        ("describe_groups", lambda a: a.describe_groups([GROUP])),
        ("describe_groups of none", lambda a: a.describe_groups([GROUP + "none"])),
        ("list_groups", lambda a: [one for one in plain(a.list_groups()) if GROUP in str(one)]),
        ("list_group_offsets", lambda a: a.list_group_offsets([GROUP])),
        ("alter_group_offsets", lambda a: a.alter_group_offsets(GROUP, {first: OffsetAndMetadata(5, "by hand", -1)})),
        ("reset_group_offsets", lambda a: a.reset_group_offsets(GROUP, {first: OffsetSpec.EARLIEST})),
        ("list_group_offsets after that", lambda a: a.list_group_offsets([GROUP])),
        ("delete_group_offsets", lambda a: a.delete_group_offsets(GROUP, [first])),
        ("delete_groups", lambda a: a.delete_groups([GROUP])),
        ("delete_groups of none", lambda a: a.delete_groups([GROUP + "none"])),
        ("describe_cluster", lambda a: a.describe_cluster()),
        ("describe_features", lambda a: a.describe_features()),
        ("describe_metadata_quorum", lambda a: a.describe_metadata_quorum()),
        ("describe_acls", lambda a: a.describe_acls(any_acl())),
        ("list_transactions", lambda a: a.list_transactions()),
        ("describe_transactions of none", lambda a: a.describe_transactions(["none"])),
        ("delete_topics", lambda a: a.delete_topics([TOPIC])),
        ("delete_topics of none", lambda a: a.delete_topics([TOPIC + "none"])),
    ]


def write(admin: KafkaAdminClient) -> list[int]:
    """Ten records with times, and their offsets."""
    producer = KafkaProducer(bootstrap_servers=admin.config["bootstrap_servers"])
    sent = [producer.send(TOPIC, b"%d" % n, partition=0, timestamp_ms=n * 1000) for n in range(10)]
    offsets = [future.get(30).offset for future in sent]
    producer.close()
    return offsets


def read(admin: KafkaAdminClient) -> list[tuple[int, bytes]]:
    """What a group reads, and commits."""
    consumer = KafkaConsumer(TOPIC, bootstrap_servers=admin.config["bootstrap_servers"], group_id=GROUP,
                             auto_offset_reset="earliest")
    records: list[tuple[int, bytes]] = []
    deadline = time.monotonic() + 60
    while len(records) < 6 and time.monotonic() < deadline:
        for batch in consumer.poll(timeout_ms=500).values():
            records += [(record.offset, record.value) for record in batch]
    consumer.close()
    return records


def plain(answer: Any) -> Any:
    """An answer as numbers, texts, lists and dictionaries, without what no two clusters share."""
    if isinstance(answer, enum.Enum):
        return answer.name
    if isinstance(answer, dict):
        return {str(key): "..." if key in VARYING else plain(value) for key, value in answer.items()}
    if hasattr(answer, "_asdict"):
        return plain(answer._asdict())
    if hasattr(answer, "to_dict"):
        return plain(answer.to_dict())
    if isinstance(answer, (list, tuple, set, frozenset)):
        parts = [plain(value) for value in answer]
        return sorted(parts, key=str)
    if answer is None or isinstance(answer, (int, float, bool, str, bytes)):
        return answer
    return re.sub(r"0x[0-9a-f]+", "", repr(answer))


def ask(call: Call, admin: KafkaAdminClient) -> Any:
    """The answer, or the name of the error."""
    try:
        return plain(call(admin))
    except Exception as error:  # pylint: disable=broad-except
        return f"raises {type(error).__name__}"


def has_retention(admin: KafkaAdminClient) -> bool:
    """Whether the topic has the value that alter_configs sets."""
    return "123456" in str(ask(lambda a: a.describe_configs([ConfigResource("topic", TOPIC)]), admin))


# Apache Kafka answers these calls before its broker knows of the change. Each has a sign that it does.
KNOWN: dict[str, Call] = {
    "create_topics": lambda a: TOPIC in a.list_topics(),
    "create_partitions": lambda a: len(a.describe_topics([TOPIC])[0]["partitions"]) == 3,
    "alter_configs": has_retention,
    "reset_configs": lambda a: not has_retention(a),
}


def wait_until_known(words: str, admin: KafkaAdminClient) -> None:
    """Waits for the sign of a call, if it has one."""
    deadline = time.monotonic() + 60
    while words in KNOWN and ask(KNOWN[words], admin) is not True:
        if time.monotonic() > deadline:
            raise TimeoutError(f"Apache Kafka does not show the change of {words}")
        time.sleep(0.02)


def main() -> None:
    """Every call to both."""
    global TOPIC, GROUP  # pylint: disable=global-statement
    ours, theirs, prefix = sys.argv[1:]
    TOPIC, GROUP = f"{prefix}.topic", f"{prefix}.group"
    PLACES.append(TopicPartition(TOPIC, 0))
    clients = [KafkaAdminClient(bootstrap_servers=address) for address in (ours, theirs)]
    expected = Expected(EXPECTED)
    failed = 0
    for words, call in calls():
        ours_said, theirs_said = (ask(call, client) for client in clients)
        failed += not check_same(words, ours_said, theirs_said, expected)
        wait_until_known(words, clients[1])
    failed += expected.check_all_used()
    sys.exit(1 if failed else 0)


main()
