# SPDX-License-Identifier: Apache-2.0
"""An image is the files of a cluster that was filled once, with the right answers. Each trial runs on a copy."""
import copy
import dataclasses
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable

from .client import Client
from .faults import OLDER_DIRECTORY
from .nodes import SETTINGS, SICK, TEST_DIR, Cluster, copy_tree, enter_own_network, stop, wait_until
from .states import (JOBS, LEDGER, OFFSETS, SEGMENT_BYTES, TRANSACTIONS, Offsets, Queues, Rights, Schemas, Transactions,
                     create_shared_topics)
from .subject import STEPS, Subject
from .topics import Keys, Records, Tiered, Views

FAMILIES: dict[str, Callable[[int, dict[str, int]], Subject]] = {
    "records": Records, "keys": Keys, "views": Views, "tiered": Tiered, "offsets": Offsets, "transactions": Transactions,
    "queues": Queues, "schemas": Schemas, "rights": Rights}
# The number of subjects of each family. The counts of `offsets` and `queues` must have no common factor,
# or some queues would find no name.
LAYOUTS = {
    "node": {"records": 1, "keys": 1, "offsets": 1, "transactions": 1, "queues": 1, "schemas": 1, "rights": 1},
    "logs": {"records": 25, "keys": 8, "offsets": 8, "transactions": 8, "queues": 7, "schemas": 1},
    "derived": {"views": 7, "tiered": 7, "offsets": 1, "transactions": 1, "queues": 1},
}
BACKUP = {"topicfs.backup.url": "{stored}/bucket", "topicfs.backup.interval.ms": "1000", "topicfs.backup.piece.bytes": "2000"}


@dataclasses.dataclass
class Image:
    size: int
    layout: str
    subjects: list[Subject] = dataclasses.field(default_factory=list)
    older_subjects: list[Subject] = dataclasses.field(default_factory=list)  # With the answers of an older data directory.

    @property
    def home(self) -> Path:
        return TEST_DIR / "memory" / f"image-{self.size}-{self.layout}"

    def cluster_at(self, home: Path) -> Cluster:
        slots = LAYOUTS[self.layout]
        settings = {"offsets.topic.num.partitions": str(slots["offsets"]),
                    "transaction.state.log.num.partitions": str(slots["transactions"]),
                    "share.coordinator.state.topic.num.partitions": str(slots["queues"])}
        return Cluster(home, self.size, SETTINGS | settings | (BACKUP if "tiered" in slots else {}))

    def data(self, state: str) -> Path:
        """The sick node's directory after all nodes were `stopped` or `killed`."""
        return self.home / state / str(SICK)

    def older_copies(self) -> list[Path]:
        """The sick node's directory at earlier times, the oldest first."""
        return [self.home / f"step{step}" for step in STEPS[:-1]]


def settle(client: Client, subjects: list[Subject]) -> None:
    places = [(JOBS, 0), (LEDGER, 0), *(subject.place for subject in subjects)]
    assert wait_until(60, lambda: all(map(client.offer_lead, places))), \
        f"node 1 of a sound cluster does not lead {[(one, client.state_of(one)) for one in places if not client.offer_lead(one)]}"


def learn_answers(client: Client, subject: Subject) -> None:
    for questions in (subject.by_protocol(client), subject.by_mount(client.cluster.sick)):
        for name, question in questions.items():
            answer = list(question())
            assert answer or name == "epochs", f"{subject.family} has no answer to {name}"  # One node has one epoch.
            subject.expected.setdefault(name, answer)
            subject.compare(name, answer)


def fill(image: Image, cluster: Cluster) -> None:
    slots = LAYOUTS[image.layout]
    image.subjects = [FAMILIES[family](slot, slots) for family, count in slots.items() for slot in range(count)]
    for step in STEPS:
        cluster.start()
        client = Client(cluster)
        with ThreadPoolExecutor(16) as pool:
            if step == 0:
                create_shared_topics(client, slots)
                list(pool.map(lambda subject: subject.create(client), image.subjects))
            settle(client, image.subjects)
            # The other families write much into these two topics, which would make hundreds of small segments.
            for is_own_turn in (False, True):
                for topic in (OFFSETS, TRANSACTIONS):
                    client.configure(topic, "internal.segment.bytes", SEGMENT_BYTES if is_own_turn else 1 << 20, SICK)
                due = [subject for subject in image.subjects if (subject.place[0] in (OFFSETS, TRANSACTIONS)) == is_own_turn]
                list(pool.map(lambda subject: subject.fill(client, step), due))
        if (step, image.size, image.layout) == (OLDER_DIRECTORY, 1, "node"):
            image.older_subjects = copy.deepcopy(image.subjects)
            for subject in image.older_subjects:
                learn_answers(client, subject)
        if step != STEPS[-1]:
            # The first copy has the files of a running node, such as the journal. The others have the checkpoints.
            if step == 0:
                cluster.kill()
            else:
                stop(cluster.nodes)
            copy_tree(cluster.sick.data, image.older_copies()[step])
    with ThreadPoolExecutor(len(image.subjects)) as pool:
        list(pool.map(lambda subject: learn_answers(client, subject), image.subjects))
    cluster.kill()
    copy_tree(cluster.stored, image.home / "killed")
    cluster.start()
    settle(Client(cluster), image.subjects)
    # The sick node stops last. It stays the leader, and the others have every reason to believe it.
    for node in reversed(cluster.nodes):
        stop([node])
    cluster.stored.rename(image.home / "stopped")
    assert not (alarms := [line for node in cluster.nodes for line in node.alarms()]), f"a false alarm: {alarms[0]}"


def build(image: Image) -> Image:
    enter_own_network()
    cluster = image.cluster_at(image.home)
    try:
        fill(image, cluster)
    except Exception:
        cluster.keep_logs()
        raise
    finally:
        cluster.kill()
    return image
