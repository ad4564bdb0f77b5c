# SPDX-License-Identifier: Apache-2.0
"""Watches MirrorMaker 2 mirror both ways between us and Apache Kafka: mirror.py OURS APACHE begin|run.

`begin` makes a topic with records on either side, before MirrorMaker starts. `run` waits for them on
the other side, then writes more and changes a setting of each topic, and waits for that too.
"""
import sys
import time
from typing import Callable

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import ConfigResource, KafkaAdminClient

LIMIT_S = 240
OURS, APACHE, TASK = sys.argv[1:]
# Where each topic is made, and where MirrorMaker puts it: it adds the name of the cluster it is from.
SIDES = {"ours": (OURS, APACHE), "apache": (APACHE, OURS)}


def write(name: str, first: int) -> None:
    """A hundred records more."""
    producer = KafkaProducer(bootstrap_servers=SIDES[name][0])
    sent = [producer.send(f"from-{name}", b"%d" % n, key=b"key %d" % n, partition=n % 2)
            for n in range(first, first + 100)]
    for future in sent:
        future.get(60)
    producer.close()


def mirrored(name: str) -> list[int]:
    """The records on the other side, in the order of each partition."""
    topic = f"{name}.from-{name}"
    consumer = KafkaConsumer(bootstrap_servers=SIDES[name][1], auto_offset_reset="earliest")
    try:
        places = [TopicPartition(topic, partition) for partition in consumer.partitions_for_topic(topic) or ()]
        ends = consumer.end_offsets(places)
        consumer.assign(places)
        records: list[int] = []
        deadline = time.monotonic() + 10
        while len(records) < sum(ends.values()) and time.monotonic() < deadline:
            for batch in consumer.poll(timeout_ms=500).values():
                records += [int(record.value) for record in batch]
        return records
    finally:
        consumer.close()


def setting(name: str) -> str | None:
    """retention.ms on the other side."""
    admin = KafkaAdminClient(bootstrap_servers=SIDES[name][1])
    try:
        topic = f"{name}.from-{name}"
        answer = admin.describe_configs([ConfigResource("topic", topic)], config_filter="all")
        return answer["topic"][topic]["retention.ms"]["value"]
    finally:
        admin.close()


def wait_for(condition: Callable[[], bool]) -> bool:
    """Until it holds; False at the deadline."""
    deadline = time.monotonic() + LIMIT_S
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.5)
    return True


def begin() -> int:
    """A topic on each side."""
    for name, (address, _) in SIDES.items():
        admin = KafkaAdminClient(bootstrap_servers=address)
        admin.create_topics({f"from-{name}": {"num_partitions": 2, "replication_factor": 1}},
                            wait_for_metadata=True)
        admin.close()
        write(name, 0)
    return 0


def run() -> int:
    """What is there, and what changes while MirrorMaker runs."""
    failed = 0

    def check(passed: bool, words: str) -> None:
        nonlocal failed
        failed += not passed
        print(f"{'ok' if passed else 'not ok'} - {words}", flush=True)
    for name in SIDES:
        check(wait_for(lambda: sorted(mirrored(name)) == list(range(100))),
              f"records written to {name} before arrive at the other side, each once")
    for name, (address, _) in SIDES.items():
        admin = KafkaAdminClient(bootstrap_servers=address)
        admin.alter_configs([ConfigResource("topic", f"from-{name}", configs={"retention.ms": "7654321000"})])
        admin.close()
        write(name, 100)
    for name in SIDES:
        check(wait_for(lambda: sorted(mirrored(name)) == list(range(200))),
              f"records written to {name} meanwhile arrive, each once")
    for name in SIDES:
        check(wait_for(lambda: setting(name) == "7654321000"),
              f"a setting changed at {name} meanwhile arrives")
    return 1 if failed else 0


sys.exit({"begin": begin, "run": run}[TASK]())
