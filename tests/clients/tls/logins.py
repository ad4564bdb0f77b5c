# SPDX-License-Identifier: Apache-2.0
"""librdkafka and kafka-python in the cases of logins.sh. Each writes the topic's name and returns what it reads."""

import pathlib
import time
from typing import Any

import confluent_kafka
import kafka
from kafka.net.sasl.oauth import AbstractTokenProvider

PASSWORD = pathlib.Path("password").read_text()
TOKEN = pathlib.Path("token").read_text()
SECONDS = 30


class Token(AbstractTokenProvider):
    def token(self) -> str:
        return TOKEN


def by_librdkafka(topic: str, address: str, mechanism: str) -> bytes | None:
    settings: dict[str, Any] = {"bootstrap.servers": address, "ssl.ca.location": "node.crt",
                                "security.protocol": "SASL_SSL"}
    if mechanism == "certificate":
        settings |= {"security.protocol": "SSL", "ssl.certificate.location": "ann.crt", "ssl.key.location": "ann.key"}
    elif mechanism == "OAUTHBEARER":
        settings |= {"sasl.mechanisms": mechanism, "oauth_cb": lambda _: (TOKEN, time.time() + 600)}
    else:
        settings |= {"sasl.mechanisms": mechanism, "sasl.username": "ann", "sasl.password": PASSWORD}
    producer = confluent_kafka.Producer(settings)
    producer.produce(topic, topic.encode(), partition=0)
    producer.flush(SECONDS)
    consumer = confluent_kafka.Consumer(settings | {"group.id": topic, "enable.auto.commit": False})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    message = consumer.poll(SECONDS)
    consumer.close()
    return None if message is None else message.value()


def by_kafka_python(topic: str, address: str, mechanism: str) -> bytes | None:
    settings: dict[str, Any] = {"bootstrap_servers": address, "ssl_cafile": "node.crt", "security_protocol": "SASL_SSL"}
    if mechanism == "certificate":
        settings |= {"security_protocol": "SSL", "ssl_certfile": "ann.crt", "ssl_keyfile": "ann.key"}
    elif mechanism == "OAUTHBEARER":
        settings |= {"sasl_mechanism": mechanism, "sasl_oauth_token_provider": Token()}
    else:
        settings |= {"sasl_mechanism": mechanism, "sasl_plain_username": "ann", "sasl_plain_password": PASSWORD}
    producer = kafka.KafkaProducer(**settings)
    producer.send(topic, topic.encode(), partition=0).get(timeout=SECONDS)
    producer.close()
    consumer = kafka.KafkaConsumer(topic, auto_offset_reset="earliest", consumer_timeout_ms=SECONDS * 1000, **settings)
    message = next(consumer, None)
    consumer.close()
    return None if message is None else message.value


def main() -> None:
    for client, round_trip in (("librdkafka", by_librdkafka), ("kafka-python", by_kafka_python)):
        for line in pathlib.Path("cases").read_text().splitlines():
            name, address, mechanism = line.split()
            topic = f"{client}-{name}"
            passed = round_trip(topic, address, mechanism) == topic.encode()
            print("ok -" if passed else "not ok -", f"{client} with {name} reads what it wrote", flush=True)


main()
