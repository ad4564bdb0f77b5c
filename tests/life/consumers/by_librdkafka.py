# SPDX-License-Identifier: Apache-2.0
"""The consumer of a current librdkafka. ../life/consumers.py describes its arguments and its output."""
import os
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

brokers, topic, isolation, partitions, group = sys.argv[1:]
settings = {"bootstrap.servers": brokers, "isolation.level": isolation, "auto.offset.reset": "earliest"}
if group:
    consumer = Consumer({**settings, "group.id": group})
    consumer.subscribe([topic])
else:
    consumer = Consumer({**settings, "group.id": "unused", "enable.auto.commit": False})  # The library demands a name.
    consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING) for index in range(int(partitions))])
while True:
    if (record := consumer.poll(1)) is None:
        continue
    if record.error():
        sys.exit(str(record.error()))
    os.write(1, f"{record.partition()}\t{record.offset()}\t".encode() + b"%s\t%s\n" % (record.key() or b"", record.value() or b""))
