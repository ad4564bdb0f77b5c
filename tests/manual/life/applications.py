# SPDX-License-Identifier: Apache-2.0
"""Two applications with Confluent's Avro serializers. Each runs until SIGTERM.

applications.py shop FIRST [FIELD...]   writes numbered orders, and prints "NUMBER PARTITION OFFSET" when one is
                                        acknowledged. Further fields make a new version of the schema
applications.py billing                 turns each order into one invoice, in transactions
"""
import itertools
import json
import os
import signal
import sys
import threading
from collections.abc import Callable

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from site_login import kafka_login

LOGIN = kafka_login("billing", "secret")
REGISTRY_URL = os.environ["REGISTRY"]
REGISTRY_LOGIN = {"ssl.ca.location": os.environ["AUTHORITY"], "basic.auth.user.info": "billing:secret"}
REGISTRY = SchemaRegistryClient({"url": REGISTRY_URL} | (REGISTRY_LOGIN if REGISTRY_URL.startswith("https:") else {}))
ORDERS = SerializationContext("orders", MessageField.VALUE)
INVOICES = SerializationContext("invoices", MessageField.VALUE)
SECONDS_BETWEEN_ORDERS = 0.2
stopping = threading.Event()


def serializer(name: str, more_fields: list[str]) -> AvroSerializer:
    fields = [{"name": field, "type": "long", "default": 0} for field in ["number", *more_fields]]
    return AvroSerializer(REGISTRY, json.dumps({"type": "record", "name": name, "fields": fields}))


def print_acknowledged(error: KafkaError | None, order: Message) -> None:
    if error:
        raise KafkaException(error)
    print(f"{int(order.key())} {order.partition()} {order.offset()}", flush=True)


def run_shop(number: int, more_fields: list[str]) -> None:
    encode = serializer("Order", more_fields)
    producer = Producer(LOGIN | {"enable.idempotence": True, "on_delivery": print_acknowledged})
    while not stopping.wait(SECONDS_BETWEEN_ORDERS):
        producer.produce("orders", encode({"number": number}, ORDERS), str(number), partition=number % 3)
        producer.flush()
        number += 1


def until_answered(call: Callable[..., None], *arguments: object) -> None:
    """librdkafka asks for a call of a transaction to be repeated while its error is retriable."""
    while True:
        try:
            return call(*arguments)
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise


def run_billing() -> None:
    decode, encode = AvroDeserializer(REGISTRY), serializer("Invoice", [])
    # When its only broker restarts, librdkafka 2.16 bootstraps anew, but keeps the closed handle as the group's
    # coordinator. send_offsets_to_transaction then hangs without sending a request.
    producer = Producer(LOGIN | {"transactional.id": "billing", "metadata.recovery.strategy": "none"})
    until_answered(producer.init_transactions)
    consumer = Consumer(LOGIN | {"group.id": "billing", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    unbilled: list[Message] = []
    consumer.subscribe(["orders"], on_revoke=lambda *_: unbilled.clear())
    commits = itertools.cycle([True, True, True, False])  # So every step meets aborted invoices too.
    while not stopping.is_set():
        while (order := consumer.poll(0 if unbilled else 0.2)) is not None:
            if order.error():
                raise KafkaException(order.error())
            unbilled.append(order)
        if not unbilled:
            continue
        ends = {order.partition(): order.offset() + 1 for order in unbilled}
        offsets = [TopicPartition("orders", partition, end) for partition, end in ends.items()]
        try:
            producer.begin_transaction()
            for order in unbilled:
                producer.produce("invoices", encode(decode(order.value(), ORDERS), INVOICES), order.key())
            producer.flush()
            until_answered(producer.send_offsets_to_transaction, offsets, consumer.consumer_group_metadata())
            if next(commits):
                until_answered(producer.commit_transaction)
                unbilled.clear()
        except KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
        if unbilled:
            until_answered(producer.abort_transaction)
    consumer.close()


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    if sys.argv[1] == "shop":
        run_shop(int(sys.argv[2]), sys.argv[3:])
    else:
        run_billing()
