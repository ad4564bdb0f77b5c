# SPDX-License-Identifier: Apache-2.0
"""The readers with kcat, confluent-kafka and kafka-python. README.md has their input and output."""
import logging
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import confluent_kafka
import kafka

output_lock = threading.Lock()


class Read:
    def __init__(self, row: str) -> None:
        self.name, self.address, self.topic, self.isolation, self.start, *numbers = row.split()
        self.time, self.end, self.seconds = map(int, numbers)
        self.deadline = time.monotonic() + self.seconds
        self.has_ended = False

    def print(self, text: str) -> None:
        """Leaves out what a client says while it closes."""
        with output_lock:
            if not self.has_ended:
                print(self.name, text)
            self.has_ended |= text == "end"

    def record(self, offset: int, value: bytes | None) -> None:
        self.print(f"record {offset} {'NULL' if value is None else value.decode()}")


reads: dict[str, Read] = {}


class Warnings(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        # kafka-python also warns when its thread has waited for the processor, which says nothing about the broker.
        if "is blocking the event loop" not in record.getMessage():
            reads[threading.current_thread().name.removeprefix("kafka-io-")].print(f"says {self.format(record)!r}")


def with_kcat(read: Read) -> None:
    offset = {"start": "beginning", "time": f"s@{read.time}", "commit": "stored"}[read.start]
    group = ["-X", f"group.id={read.name}"] if read.start == "commit" else []
    done = subprocess.run(["timeout", "-s", "KILL", str(read.seconds), "kcat", "-CeZ", "-b", read.address, "-t", read.topic, "-p", "0", "-o", offset,
                           "-X", f"isolation.level={read.isolation}", *group, "-f", r"record %o %s\n"], capture_output=True, text=True)
    for line in done.stdout.splitlines():
        read.print(line)
    for line in done.stderr.splitlines():
        is_end = done.returncode == 0 and line == f"% Reached end of topic {read.topic} [0] at offset {read.end}: exiting"
        read.print("end" if is_end else f"says {line}")


def with_librdkafka(read: Read) -> None:
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": read.address, "group.id": read.name, "isolation.level": read.isolation, "enable.partition.eof": True,
        "error_cb": lambda error: read.print(f"says {error}"), "logger": logging.getLogger("librdkafka")})
    partition = confluent_kafka.TopicPartition(read.topic, 0)
    if read.start == "start":
        partition.offset = confluent_kafka.OFFSET_BEGINNING
    elif read.start == "time":
        partition.offset = read.time
        partition, = consumer.offsets_for_times([partition], timeout=read.seconds)
    consumer.assign([partition])
    while time.monotonic() < read.deadline:
        if (message := consumer.poll(1)) is None:
            continue
        if not message.error():
            read.record(message.offset(), message.value())
        elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF and message.offset() >= read.end:
            read.print("end")
            break
        else:
            read.print(f"says {message.error()}")
    consumer.close()


def with_kafka_python(read: Read) -> None:
    consumer = kafka.KafkaConsumer(bootstrap_servers=read.address, isolation_level=read.isolation, group_id=read.name, client_id=read.name)
    partition = kafka.TopicPartition(read.topic, 0)
    consumer.assign([partition])
    if read.start == "start":
        consumer.seek_to_beginning()
    elif read.start == "time":
        if found := consumer.offsets_for_times({partition: read.time})[partition]:
            consumer.seek(partition, found.offset)
        else:
            consumer.seek_to_end()
    while time.monotonic() < read.deadline:
        for record in consumer.poll(500).get(partition, []):
            read.record(record.offset, record.value)
        if consumer.position(partition) >= read.end:
            read.print("end")
            break
    consumer.close()


def run(row: str) -> None:
    read = Read(row)
    reads[read.name] = read
    threading.current_thread().name = read.name
    try:
        {"kcat": with_kcat, "librdkafka": with_librdkafka, "kafka-python": with_kafka_python}[sys.argv[1]](read)
    except (confluent_kafka.KafkaException, kafka.errors.KafkaError) as error:
        read.print(f"says {error!r}")


logging.basicConfig(level=logging.WARNING, handlers=[Warnings()])
with ThreadPoolExecutor(int(sys.argv[2])) as pool:
    list(pool.map(run, sys.stdin))
