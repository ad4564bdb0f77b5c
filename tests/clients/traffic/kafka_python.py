# SPDX-License-Identifier: Apache-2.0
"""kafka-python's part in traffic.py."""
import hashlib
import sys

from kafka import KafkaConsumer, KafkaProducer
from kafka.errors import KafkaConnectionError


def write(address: str, prefix: str, label: str) -> None:
    """What the rows on standard input say."""
    for row in sys.stdin:
        topic, partitions, records, size, codec = row.split()
        producer = KafkaProducer(bootstrap_servers=address,
                                 compression_type=None if codec == "none" else codec)
        sent = []
        for number in range(int(records)):
            for partition in range(int(partitions)):
                head = f"{label} {topic} {partition} {number} ".encode()
                value = (head * (int(size) // len(head) + 1))[:int(size)]
                sent.append(producer.send(f"{prefix}.{topic}", value, partition=partition))
        producer.flush()
        for future in sent:
            future.get()
        producer.close()


def read(address: str, prefix: str, *topics: str) -> None:
    """Prints every record."""
    consumer = KafkaConsumer(*(f"{prefix}.{topic}" for topic in topics), bootstrap_servers=address,
                             group_id=f"{prefix}.kafka-python", auto_offset_reset="earliest")
    while True:
        try:
            record = next(consumer)
        except KafkaConnectionError:  # A node went while the client asked it for metadata: programs go on.
            continue
        print(record.topic[len(prefix) + 1:], record.partition, record.offset,
              hashlib.md5(record.value).hexdigest(), flush=True)


if sys.argv[1] == "write":
    write(*sys.argv[2:])
else:
    read(*sys.argv[2:])
