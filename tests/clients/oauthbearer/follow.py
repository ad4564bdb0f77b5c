# SPDX-License-Identifier: Apache-2.0
"""follow.py librdkafka|kafka-python ADDRESSES TOKEN-FILE prints the three partitions of orders, and renews its token from the file."""

import pathlib
import sys
import time

client, addresses, token_file = sys.argv[1:]


def read_token() -> str:
    return pathlib.Path(token_file).read_text().strip()


def follow_with_librdkafka() -> None:
    from confluent_kafka import Consumer, TopicPartition
    consumer = Consumer({"bootstrap.servers": addresses, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
                         "oauth_cb": lambda _: (read_token(), time.time() + 10), "group.id": client, "enable.auto.commit": False})
    consumer.assign([TopicPartition("orders", number, 0) for number in range(3)])
    while True:
        record = consumer.poll(0.5)
        if record is not None:
            print(record.error() or (record.value() or b"").decode(), flush=True)


def follow_with_kafka_python() -> None:
    from kafka import KafkaConsumer
    from kafka.net.sasl.oauth import AbstractTokenProvider

    class FromFile(AbstractTokenProvider):
        def token(self) -> str:
            return read_token()

    for record in KafkaConsumer("orders", bootstrap_servers=addresses.split(","), security_protocol="SASL_PLAINTEXT",
                                sasl_mechanism="OAUTHBEARER", sasl_oauth_token_provider=FromFile(), auto_offset_reset="earliest"):
        print(record.value.decode(), flush=True)


{"librdkafka": follow_with_librdkafka, "kafka-python": follow_with_kafka_python}[client]()
