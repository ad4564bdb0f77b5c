# SPDX-License-Identifier: Apache-2.0
"""The consumer of kafka-python. ../life/consumers.py describes its arguments and its output."""
import importlib
import os
import sys

kafka = importlib.import_module("kafka")  # To mypy that name means our own module.

brokers, topic, isolation, partitions, group = sys.argv[1:]
consumer = kafka.KafkaConsumer(bootstrap_servers=brokers.split(","), isolation_level=isolation, auto_offset_reset="earliest",
                               group_id=group or None)
if group:
    consumer.subscribe([topic])
else:
    consumer.assign([kafka.TopicPartition(topic, index) for index in range(int(partitions))])
while True:
    try:
        record = next(consumer)
    except kafka.errors.KafkaConnectionError as error:  # A node has ended while the client asked it for metadata.
        print(error, file=sys.stderr)
        continue
    os.write(1, b"%d\t%d\t%s\t%s\n" % (record.partition, record.offset, record.key or b"", record.value or b""))
