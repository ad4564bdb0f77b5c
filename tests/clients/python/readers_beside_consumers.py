# SPDX-License-Identifier: Apache-2.0
"""readers_beside_consumers.py MOUNT BOOTSTRAP PREFIX: `cat take` and `cat next` in a group with KIP-848 consumers."""
import collections
import os
import subprocess
import sys
import threading
from collections.abc import Sequence
from pathlib import Path

from checks import check, check_equal, conclude, wait_for
from confluent_kafka import Consumer, KafkaException
from confluent_kafka.admin import AdminClient

MOUNT, BOOTSTRAP, PREFIX = Path(sys.argv[1]), sys.argv[2], sys.argv[3]
PARTITIONS = 12
SECONDS = 60 * int(os.environ.get("PATIENCE", "1"))


class Reader:
    """cat on a queue file. Lines are PARTITION-NUMBER."""

    def __init__(self, name: str, file: str) -> None:
        self.lines: list[bytes] = []
        self.process = subprocess.Popen(["cat", MOUNT / ".groups" / name / name / file], stdout=subprocess.PIPE)
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.lines.append(line.strip())

    def stop(self) -> bool:
        """Tells whether it was still reading."""
        was_reading = self.process.poll() is None
        self.process.terminate()
        self.process.wait()
        self.thread.join()
        return was_reading


class Client:
    """Commits what it has read before it polls again, so a revocation repeats nothing."""

    def __init__(self, name: str) -> None:
        self.lines: list[bytes] = []
        self.stopping = False
        self.ended_well = False
        self.consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": name, "group.protocol": "consumer",
                                  "enable.auto.commit": False, "auto.offset.reset": "earliest"})
        self.consumer.subscribe([name])
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        while not self.stopping:
            message = self.consumer.poll(0.05)
            if message is None:
                continue
            if message.error():
                raise KafkaException(message.error())
            self.consumer.commit(message=message, asynchronous=False)
            self.lines.append(message.value() or b"")
        self.consumer.close()
        self.ended_well = True

    def stop(self) -> bool:
        self.stopping = True
        self.thread.join()
        return self.ended_well


class Load:
    """Appends to every partition 20 times a second, so that members come and go in mid-flow."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.written: list[bytes] = []
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        files = [open(MOUNT / self.name / str(partition), "ab", buffering=0) for partition in range(PARTITIONS)]
        while not self.stopping.wait(0.05):
            for partition, file in enumerate(files):
                self.written.append(b"%d-%d" % (partition, len(self.written)))
                file.write(self.written[-1] + b"\n")
        for file in files:
            file.close()


def group_type(admin: AdminClient, name: str) -> str:
    return str(admin.describe_consumer_groups([name])[name].result().type.name)


def check_shares(words: str, members: Sequence[Reader | Client]) -> None:
    """Waits until each member reads an equal share of the partitions, and no other."""
    def is_shared() -> bool:
        marks = [len(member.lines) for member in members]
        wanted = 2 * PARTITIONS // len(members)
        if not wait_for(lambda: all(len(m.lines) >= at + wanted for m, at in zip(members, marks, strict=True)), 2):
            return False
        shares = [{line.split(b"-")[0] for line in m.lines[at:]} for m, at in zip(members, marks, strict=True)]
        return {len(share) for share in shares} == {PARTITIONS // len(members)} and \
            len(set().union(*shares)) == PARTITIONS
    check(wait_for(is_shared, SECONDS), words)


def scenario(file: str) -> None:
    name = f"{PREFIX}-{file}"
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP})
    (MOUNT / name).mkdir()
    (MOUNT / ".groups" / name).mkdir()
    load = Load(name)
    readers = [Reader(name, file), Reader(name, file)]
    check_shares(f"{file}: two readers share the topic", readers)
    clients = [Client(name)]
    check_shares(f"{file}: a consumer joins them", [*readers, *clients])
    check_equal(group_type(admin, name), "CONSUMER", f"{file}: the group is upgraded")
    readers.append(Reader(name, file))
    clients += [Client(name), Client(name)]
    check_shares(f"{file}: a reader and two more consumers join the consumer group", [*readers, *clients])
    check(all([client.stop() for client in clients]), f"{file}: the consumers leave without an error")
    check_shares(f"{file}: the readers take over", readers)
    check_equal(group_type(admin, name), "CLASSIC", f"{file}: the group is downgraded")
    clients.append(Client(name))
    check_shares(f"{file}: it is upgraded again", [*readers, clients[-1]])
    load.stopping.set()
    load.thread.join()
    members: list[Reader | Client] = [*readers, *clients]

    def counts() -> collections.Counter[bytes]:
        return collections.Counter(line for member in members for line in list(member.lines))
    wait_for(lambda: len(counts()) >= len(load.written), SECONDS)
    check(all([member.stop() for member in members]), f"{file}: no member has failed")
    check_equal(set(counts()) ^ set(load.written), set(), f"{file}: all {len(load.written)} records were read")
    if file == "take":
        check_equal([line for line, count in counts().items() if count > 1], [], "take: none was read twice")


scenario("take")
scenario("next")
conclude()
