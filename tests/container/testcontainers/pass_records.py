# SPDX-License-Identifier: Apache-2.0
"""Starts the image in both modes of Testcontainers, and prints the record that a group reads back."""
import sys

from confluent_kafka import Consumer, Producer
from testcontainers.kafka import KafkaContainer


def pass_record(container: KafkaContainer, value: str) -> None:
    with container:
        servers = {"bootstrap.servers": container.get_bootstrap_server()}
        producer = Producer(servers)
        producer.produce("orders", value.encode())
        producer.flush(60)
        consumer = Consumer({**servers, "group.id": "billing", "auto.offset.reset": "earliest"})
        consumer.subscribe(["orders"])
        print(consumer.poll(60).value().decode())
        consumer.close()


pass_record(KafkaContainer(sys.argv[1]), "ZooKeeper")
pass_record(KafkaContainer(sys.argv[1]).with_kraft(), "KRaft")
