# SPDX-License-Identifier: Apache-2.0
"""Group members of librdkafka, started and stopped by the lines that scenarios.py describes."""
import os
import sys
import threading
from typing import Any

from confluent_kafka import AcknowledgeType, Consumer, KafkaException, Producer, ShareConsumer, TopicPartition

POLL_SECONDS = 0.1


class Member(threading.Thread):
    """One member."""

    def __init__(self, name: str, kind: str, group: str, topic: str, instance: str | None = None) -> None:
        super().__init__(name=name, daemon=True)
        self.kind, self.topic, self.stopping = kind, topic, False
        self.settings: dict[str, Any] = {"bootstrap.servers": sys.argv[1], "group.id": group, "fetch.wait.max.ms": 100,
                                         "log_level": 0}
        if instance:
            self.settings["group.instance.id"] = instance

    def say(self, *words: Any) -> None:
        """One write, so that the lines of threads do not mix."""
        os.write(1, " ".join(map(str, (self.name, *words))).encode() + b"\n")

    def say_record(self, message: Any) -> None:
        """Reports a delivery."""
        self.say("record", message.topic(), message.partition(), message.offset(), message.value().decode(),
                 message.delivery_count() or 0)

    def subscribe(self) -> Any:
        """A consumer that reports its partitions."""
        def reporter(event: str) -> Any:
            def report(_: Any, places: list[Any]) -> None:
                for place in places:
                    self.say(event, place.topic, place.partition)
            return report
        protocol = {"heartbeat.interval.ms": 200, "partition.assignment.strategy": "range"} \
            if self.kind == "classic" else {"group.protocol": "consumer"}
        consumer = Consumer(self.settings | protocol | {"auto.offset.reset": "earliest",
                                                        "enable.auto.commit": self.kind != "copier"})
        consumer.subscribe([("^" if self.kind == "pattern" else "") + self.topic],
                           on_assign=reporter("assigned"), on_revoke=reporter("revoked"))
        return consumer

    @staticmethod
    def checked(messages: Any) -> list[Any]:
        """Raises the first error among them."""
        for message in messages:
            if message.error():
                raise KafkaException(message.error())
        return list(messages)

    def consume(self) -> None:
        """Reads until it is stopped."""
        consumer = self.subscribe()
        while not self.stopping:
            if (message := consumer.poll(POLL_SECONDS)) is not None:
                self.say_record(*self.checked([message]))
        consumer.close()

    def copy(self) -> None:
        """One transaction for each poll."""
        producer = Producer({"bootstrap.servers": sys.argv[1], "transactional.id": self.name, "log_level": 0})
        producer.init_transactions()
        consumer = self.subscribe()
        while not self.stopping:
            if not (messages := self.checked(consumer.consume(500, POLL_SECONDS))):
                continue
            producer.begin_transaction()
            for message in messages:
                producer.produce(self.topic + ".out", message.value(), partition=message.partition())
            ends = {message.partition(): message.offset() + 1 for message in messages}
            try:
                producer.send_offsets_to_transaction([TopicPartition(self.topic, *end) for end in ends.items()],
                                                     consumer.consumer_group_metadata())
                producer.commit_transaction()
            except KafkaException as error:
                if not error.args[0].txn_requires_abort():
                    raise
                producer.abort_transaction()
                for start in {message.partition(): message.offset() for message in reversed(messages)}.items():
                    consumer.seek(TopicPartition(self.topic, *start))
                continue
            for message in messages:
                self.say_record(message)
        consumer.close()

    def share(self) -> None:
        """This client cannot renew a lock, so it accepts such a record at once."""
        with ShareConsumer(self.settings | {"share.acknowledgement.mode": "explicit"}) as consumer:
            consumer.subscribe([self.topic])
            while not self.stopping:
                finished = []
                for message in self.checked(consumer.poll(POLL_SECONDS)):
                    self.say_record(message)
                    verb = message.value().split(b":")[0]
                    if verb == b"poison" or (verb == b"release" and message.delivery_count() == 1):
                        consumer.acknowledge(message, AcknowledgeType.RELEASE)
                        continue
                    consumer.acknowledge(message, AcknowledgeType.REJECT if verb == b"reject" else AcknowledgeType.ACCEPT)
                    finished.append(message)
                stored = {place.partition for place, error in consumer.commit_sync().items() if error is None}
                for message in finished:
                    if message.partition() in stored:
                        self.say("settled", message.value().decode())

    def run(self) -> None:
        try:
            {"share": self.share, "copier": self.copy}.get(self.kind, self.consume)()
        except KafkaException as error:
            self.say("error", error)
        self.say("stopped")


def main() -> None:
    """Obeys its input until that ends."""
    members = {}
    for line in sys.stdin:
        verb, name, *words = line.split()
        if verb == "start":
            members[name] = Member(name, *words)
            members[name].start()
        else:
            members.pop(name).stopping = True
    os._exit(0)


if __name__ == "__main__":
    main()
