# SPDX-License-Identifier: Apache-2.0
"""Writes or reads the topic orders, and prints "PARTITION OFFSET VALUE" for each acknowledged or stored record.

    records.py CLIENT_FILE write NAME   writes until the file NAME.runs is removed, and fails if a record is refused.
                                        Each line also has the seconds until the acknowledgement
    records.py CLIENT_FILE read         reads all records
"""

import pathlib
import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Message, Producer, TopicPartition

TOPIC = "orders"
PARTITIONS = 6
RECORDS_PER_SECOND = 10


def show(message: Message, *more: str) -> None:
    print(message.partition(), message.offset(), message.value().decode(), *more, flush=True)


def on_delivery(error: KafkaError | None, message: Message) -> None:
    if error:
        sys.exit(f"{message.value()}: {error}")
    show(message, f"{message.latency():.1f}")


def write(settings: dict[str, str], name: str) -> None:
    producer = Producer({**settings, "enable.idempotence": True, "on_delivery": on_delivery})
    sent = 0
    while pathlib.Path(name + ".runs").exists():
        producer.produce(TOPIC, f"{name}-{sent}", partition=sent % PARTITIONS)
        sent += 1
        next_turn = time.monotonic() + 1 / RECORDS_PER_SECOND
        while (left := next_turn - time.monotonic()) > 0.001:
            producer.poll(left)
    producer.flush()


def read(settings: dict[str, str]) -> None:
    consumer = Consumer({**settings, "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True})
    unread = set(range(PARTITIONS))
    consumer.assign([TopicPartition(TOPIC, partition, OFFSET_BEGINNING) for partition in unread])
    while unread:
        message = consumer.poll(60)
        if message is None:
            sys.exit(f"the partitions {unread} do not answer")
        if not message.error():
            show(message)
        elif message.error().code() == KafkaError._PARTITION_EOF:
            unread.discard(message.partition())
        else:
            sys.exit(str(message.error()))
    consumer.close()


def main(client_file: str, verb: str, name: str = "") -> None:
    settings = dict(line.split("=", 1) for line in pathlib.Path(client_file).read_text().splitlines())
    if verb == "write":
        write(settings, name)
    else:
        read(settings)


if __name__ == "__main__":
    main(*sys.argv[1:])
