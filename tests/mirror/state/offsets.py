# SPDX-License-Identifier: Apache-2.0
"""offsets.py VERB ADDRESS GROUP TOPIC [OFFSET [METADATA]]: one group's offset in partition 0.

`show` prints it with its metadata, and `commit` sets it. `pending` puts it into a transaction, prints "open", and commits when standard input ends.
"""
import sys

from confluent_kafka import Consumer, Producer, TopicPartition

WAIT_SECONDS = 100


def main(verb: str, address: str, group: str, topic: str, offset: str = "0", metadata: str = "") -> None:
    consumer = Consumer({"bootstrap.servers": address, "group.id": group})
    places = [TopicPartition(topic, 0, int(offset), metadata)]
    if verb == "show":
        found = consumer.committed(places, WAIT_SECONDS)[0]
        print(f"{max(found.offset, -1)} {found.metadata or ''}".strip())
    elif verb == "commit":
        consumer.committed([TopicPartition(topic, 0)], WAIT_SECONDS)  # Only this call waits for a new coordinator.
        consumer.commit(offsets=places, asynchronous=False)
    else:
        producer = Producer({"bootstrap.servers": address, "transactional.id": group, "transaction.timeout.ms": 600000})
        producer.init_transactions(WAIT_SECONDS)
        producer.begin_transaction()
        producer.send_offsets_to_transaction(places, consumer.consumer_group_metadata(), WAIT_SECONDS)
        print("open", flush=True)
        sys.stdin.read()
        producer.commit_transaction(WAIT_SECONDS)
    consumer.close()


main(*sys.argv[1:])
