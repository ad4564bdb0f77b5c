# SPDX-License-Identifier: Apache-2.0
"""The clients on librdkafka, with default settings but for idempotence. load.py has their arguments and their output."""
import itertools
import select
import sys
import time
from typing import Any, Iterator

from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic


def is_ended(seconds: float = 0) -> bool:
    return bool(select.select([sys.stdin], [], [], seconds)[0])


def rounds(name: str, partitions: str, pause: str, *sizes: str) -> Iterator[list[str]]:
    """Gives a record for each partition, after each pause."""
    for number, size in enumerate(itertools.cycle(sizes)):
        if is_ended(float(pause)):
            return
        yield [f"{name}/{partition}/{number} {'x' * int(size)}" for partition in range(int(partitions))]


def create(servers: str, partitions: str, *topics: str) -> None:
    admin = AdminClient({"bootstrap.servers": servers})
    for made in admin.create_topics([NewTopic(topic, int(partitions), 3) for topic in topics]).values():
        made.result()


def write(servers: str, name: str, topic: str, *pace: str) -> None:
    def report(error: Any, message: Any) -> None:
        label = message.value().split()[0].decode()
        print(f"failed {label} {error}" if error else f"done {label}")

    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True, "on_delivery": report})
    for records in rounds(name, *pace):
        for partition, record in enumerate(records):
            producer.produce(topic, record, partition=partition)
        producer.flush(0.05)
    producer.flush()


def transact(servers: str, name: str, topic: str, *pace: str) -> None:
    producer = Producer({"bootstrap.servers": servers, "transactional.id": name})
    producer.init_transactions()
    for records in rounds(name, *pace):
        producer.begin_transaction()
        for partition, record in enumerate(records):
            producer.produce(topic, record, partition=partition)
        try:
            producer.commit_transaction()
            line = "done {0}"
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            producer.abort_transaction()
            line = "aborted {0} " + error.args[0].name()
        for record in records:
            print(line.format(record.split()[0]))


def consume(servers: str, name: str, *topics: str) -> None:
    consumer = Consumer({"bootstrap.servers": servers, "group.id": name, "auto.offset.reset": "earliest"})
    consumer.subscribe(list(topics))
    while not is_ended():
        for message in consumer.consume(1000, 0.2):
            if message.error():
                print(message.error(), file=sys.stderr)
            else:
                print("done", message.value().split()[0].decode())
    consumer.close()


def flood(servers: str, topic: str, partitions: str, seconds: str) -> None:
    """Writes as fast as the cluster takes it, and then prints the acknowledged bytes."""
    sizes: list[int] = []
    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True, "queue.buffering.max.kbytes": 32768,
                         "on_delivery": lambda error, message: sizes.append(0 if error else len(message))})
    record, end = bytes(10_000), time.monotonic() + float(seconds)
    for partition in itertools.cycle(range(int(partitions))):
        if time.monotonic() > end:
            break
        try:
            producer.produce(topic, record, partition=partition)
        except BufferError:
            producer.poll(0.1)
    producer.poll(0)
    print(sum(sizes))
    producer.purge()
    producer.flush()


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
