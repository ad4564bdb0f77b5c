# SPDX-License-Identifier: Apache-2.0
"""Feeds Shop.java, kills it on the way, and checks that every record counted exactly once.

shop.py ADDRESS PREFIX DIRECTORY COMMAND... The command is given ADDRESS PREFIX DIRECTORY.
"""
import collections
import pathlib
import shutil
import subprocess
import sys
import time

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import KafkaAdminClient

LINES, ORDERS, USERS, WORDS, LIMIT_S = 300, 300, 5, 7, 150
Records = dict[str, list[str]]


def check(words: str, detail: str) -> bool:
    """One outcome: passed where there is no detail to tell."""
    print(f"not ok - {words}: {detail[:600]}" if detail else f"ok - {words}", flush=True)
    return not detail


class Shop:
    """Its topics, and what must come out of them."""

    def __init__(self, address: str, prefix: str) -> None:
        self.address, self.prefix = address, prefix
        self.expected: dict[str, Records] = {name: collections.defaultdict(list)
                                             for name in ("counts", "sums", "joined")}
        self.admin = KafkaAdminClient(bootstrap_servers=address.split(","))
        self.admin.create_topics({
            f"{prefix}.{name}": {"num_partitions": 2, "replication_factor": -1}
            for name in ("lines", "orders", "users", *self.expected)})
        self.producer = KafkaProducer(bootstrap_servers=address.split(","))

    def send(self, topic: str, key: str, value: str, timestamp: int) -> None:
        """One record."""
        self.producer.send(f"{self.prefix}.{topic}", key=key.encode(), value=value.encode(), timestamp_ms=timestamp)

    def write(self, begin: int, end: int) -> None:
        """A part of the lines and orders."""
        sums: dict[str, int] = collections.defaultdict(int)
        for number in range(LINES):
            words = [f"w{number % WORDS}", f"w{number * 3 % WORDS}"]
            if begin <= number < end:
                self.send("lines", str(number), " ".join(words), 1000 + number)
        for number in range(ORDERS):
            user, at = f"user{number % USERS}", 1000 + number * 1000
            minute = f"{user}@{at // 60000 * 60000}"
            sums[minute] += number
            if begin <= number < end:
                self.send("orders", user, str(number), at)
                self.expected["joined"][user].append(f"name of {user} {number}")
                self.expected["sums"][minute].append(str(sums[minute]))
        self.producer.flush()

    def expect_counts(self) -> None:
        """Each word counts up by one."""
        totals = collections.Counter(word for number in range(LINES)
                                     for word in (f"w{number % WORDS}", f"w{number * 3 % WORDS}"))
        for word, total in totals.items():
            self.expected["counts"][word] = [str(count) for count in range(1, total + 1)]

    def read(self) -> dict[str, Records]:
        """Everything that is committed so far, by topic and key."""
        consumer = KafkaConsumer(bootstrap_servers=self.address.split(","), isolation_level="read_committed",
                                 auto_offset_reset="earliest")
        places = [TopicPartition(f"{self.prefix}.{name}", partition) for name in self.expected for partition in (0, 1)]
        consumer.assign(places)
        ends = consumer.end_offsets(places)
        found: dict[str, Records] = {name: collections.defaultdict(list) for name in self.expected}
        while any(consumer.position(place) < ends[place] for place in places):
            for place, records in consumer.poll(timeout_ms=200).items():
                for record in records:
                    found[place.topic[len(self.prefix) + 1:]][record.key.decode()].append(record.value.decode())
        consumer.close()
        return found

    def size(self, found: dict[str, Records]) -> int:
        """How many records."""
        return sum(len(values) for records in found.values() for values in records.values())

    def wait_for_records(self, count: int) -> dict[str, Records]:
        """What is there when so many are, or no more come."""
        deadline = time.monotonic() + LIMIT_S
        while True:
            found = self.read()
            if self.size(found) >= count or time.monotonic() > deadline:
                return found
            time.sleep(0.2)

    def compare(self, found: dict[str, Records]) -> bool:
        """One outcome for each topic."""
        passed = True
        for name, words in (("counts", "every word is counted once"),
                            ("sums", "every order is in its minute's sum once"),
                            ("joined", "every order is joined with its user once")):
            wrong = [f"{key}: {len(found[name][key])} records {found[name][key][:5]}, not {len(values)} {values[:5]}"
                     for key, values in self.expected[name].items() if found[name][key] != values]
            passed = check(words, "; ".join(wrong[:3])) and passed
        return passed


def main() -> None:
    """The first half, a kill, the second half, the comparison."""
    address, prefix, directory, *command = sys.argv[1:]
    shop = Shop(address, prefix)
    for user in range(USERS):
        shop.send("users", f"user{user}", f"name of user{user}", 0)
    shop.write(0, LINES // 2)
    with open(pathlib.Path(directory) / "shop.log", "ab") as said:
        program = subprocess.Popen([*command, address, prefix, directory], stdout=said, stderr=said)
        try:
            early = shop.size(shop.wait_for_records(100))
            program.kill()
            program.wait()
            passed = check("Kafka Streams works, and is killed", "" if early >= 100 else f"{early} records")
            shop.write(LINES // 2, LINES)
            shop.expect_counts()
            # A kill can leave RocksDB's files half removed, and Streams then refuses to start.
            # It restores its stores from the broker after any kill.
            for task in pathlib.Path(directory).glob("*.shop/[0-9]*_*"):
                shutil.rmtree(task)
            program = subprocess.Popen([*command, address, prefix, directory], stdout=said, stderr=said)
            found = shop.wait_for_records(shop.size(shop.expected))
        finally:
            program.kill()
            program.wait()
    sys.exit(0 if shop.compare(found) and passed else 1)


if __name__ == "__main__":
    main()
