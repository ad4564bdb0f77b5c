# SPDX-License-Identifier: Apache-2.0
"""A user that relies on a standby. The copy of its topic must have the records, the settings and a group's offsets, and the status must be true."""
import functools
import re
import signal
from random import Random

from sweep.batches import make_batch
from sweep.client import REQUEST_MS, Failed, Place, Wrong
from sweep.nodes import address_of
from sweep.topics import EARLIEST, LATEST, fetch

from .consumers import draw_client, read_anew
from .contents import directory_of, read_replica
from .judge import Reading
from .story import Options
from .user import User
from .west import MIRROR, NUMBER, West
from .world import COORDINATOR, TOPICFS, Topic, World, require

STATUS = f".mirrors/{MIRROR}/status"
COPIED_KEYS = ["cleanup.policy", "retention.ms", "retention.bytes", "min.compaction.lag.ms"]  # Those that events change.
RESTARTS = {"restart": signal.SIGUSR2, "kill": signal.SIGKILL}
RESTS = {"stop", "pause", "drill"}
REST_TURNS = 3  # A standby that rests catches up once in so many turns.
DELETED = re.compile(r"(\S+)/(\d+)(?: and \d+ more)?(?: on node \d+)?: the source deleted the offsets (\d+) to (\d+) before they were copied")
OTHERS = re.compile(rf"{MIRROR}: and \d+ more$")  # .health names only the first few troubles of the status.
# The manual announces these for a copy that lags by more than delete.retention.ms.
NEEDS_REWIND = re.compile(r"(\S+)/\d+.*(?:may keep keys that the source has deleted|has lost or deleted some of their keys"
                          r"|is stopped: the source has compacted the transaction).*topicfs mirror rewind")


class Mirror:
    """The story's only mirror, which copies all topics. The first user that joins says what it `suffers`, and how it `ends`."""

    def __init__(self, world: World) -> None:
        self.world, self.west = world, West(world)
        self.users: list[Standby] = []
        self.has_begun = self.is_over = False
        self.rests_since: int | None = None  # A day.
        self.has_missed_days = self.has_rewound = False
        self.ends: dict[Place, int] = {}  # The copies have had all offsets below these.
        self.gaps: set[Place] = set()  # The source has deleted offsets that these copies had not got.

    @property
    def suffers(self) -> str:
        return self.users[0].suffers

    def sound_users(self) -> list["Standby"]:
        return [user for user in self.users if user.is_sound and user.topic in self.world.topics.values()]

    def begin(self) -> None:
        if not self.has_begun:
            self.has_begun = True
            self.west.start()
            self.west.order("start", "--acls", "--quotas")

    def restart(self, number: signal.Signals) -> None:
        self.west.end(number)
        self.west.start()

    def rest(self) -> None:
        self.rests_since = self.world.day
        if self.suffers == "stop":
            self.west.end(signal.SIGTERM)
        elif self.suffers == "pause":
            self.west.order("pause")
        else:
            self.switch()

    def wake(self) -> None:
        if self.rests_since is None:
            return
        self.has_missed_days |= self.rests_since < self.world.day
        self.rests_since = None
        if self.suffers == "drill":
            self.end_drill()
            return
        for place in (place for user in self.users for place in user.topic.places):
            if 0 < read_replica(directory_of(self.west.node, place), 0)[0].stop < self.world.offset_at(place, EARLIEST):
                self.gaps.add(place)
        if self.suffers == "stop":
            self.west.start()
        else:
            self.west.order("start")

    def switch(self) -> None:
        """After a rewind the groups may have to begin again, which the order must say."""
        said = self.west.order("switch", "--without-source")
        for user in self.sound_users():
            if self.has_rewound and re.search(f"^repeated: +{user.topic.name}: ", said, re.M):
                user.copied = {}
            user.check_switch()
        for user in self.sound_users():  # Two of them may have the same topic.
            user.check_write()

    def end_drill(self) -> None:
        """A rewind may empty a copy, which then forgets what it has missed."""
        self.ends, self.gaps = {}, set()
        self.west.order("start", "--topics", "*", "--accept", "writes")
        self.rewind("*")

    def rewind(self, topics: str) -> None:
        """It lowers the offsets of the groups to the point where it cuts the log."""
        self.has_rewound = True
        for user in self.users:
            user.copied = {}
        self.west.order("rewind", "--topics", topics)

    def excuses(self, line: str) -> bool:
        """Only a true report of deleted records may last."""
        if not (gap := DELETED.search(line)):
            return False
        place = gap[1], int(gap[2])
        if place not in self.gaps and int(gap[3]) < self.ends.get(place, 0) or int(gap[4]) >= self.world.offset_at(place, EARLIEST):
            raise Wrong(f"a false alarm: {line}")
        self.gaps.add(place)
        return True

    def is_sound(self) -> bool:
        """Follows the advice of the status, where the manual announces it."""
        status = self.west.read(STATUS)
        if advice := NEEDS_REWIND.search(status):
            if not self.has_missed_days:
                raise Wrong(f"a false alarm: {advice[0]}")
            self.rewind(advice[1])
            return False
        if stopped := re.search(r"trouble: .* is stopped.*", status):
            raise Wrong(stopped[0])
        if self.has_rewound and "\nlag:       0 records" in status and self.west.has_set_aside():
            self.west.command("set-aside", "discard", "--all", "--accept", "records,results")
        troubles = [line for line in status.splitlines() if line.startswith(("trouble:", "doubt"))]
        health = [line for line in self.west.read(".health").splitlines() if not line.startswith("ok") and not OTHERS.search(line)]
        if unexcused := [line for line in troubles + health if not self.excuses(line)]:
            raise Failed(unexcused[0])
        if bool(troubles) != bool(health):
            raise Failed(f"the status says {troubles}, and .health says {health}")
        return True

    def has_rules(self) -> bool:
        theirs = self.world.run("cat", self.world.running()[0].mount / ".acls").decode()
        return {*map(str.strip, theirs.splitlines())} == {*map(str.strip, self.west.read(".acls").splitlines())}

    def finish(self) -> None:
        """An order concerns all users, so the first one that finishes does this for all."""
        if self.is_over:
            return
        self.is_over, ends = True, self.users[0].ends
        users = self.sound_users()
        self.wake()
        for user in users:
            user.check(has_open_transactions=False)
        if self.world.has_rules:
            require("the standby has the access rules", self.has_rules)
        if ends == "failover":  # The standby restarts without a way to the source.
            self.west.client_file.unlink()
            self.restart(signal.SIGKILL)
        if ends != "copying":
            self.switch()
        if ends == "drill":
            self.end_drill()
            for user in users:
                user.check(has_open_transactions=False)
        if alarms := self.west.node.alarms():
            raise Wrong(f"a false alarm: {alarms[0]}")


mirror_of = functools.cache(Mirror)


class Standby(User):
    def __init__(self, world: World, topic: Topic, suffers: str = "nothing", ends: str = "copying", client: str = "kcat",
                 isolation: str = "committed") -> None:
        super().__init__(world, topic)
        assert suffers in {"nothing", *RESTARTS, *RESTS} and ends in {"copying", "drill", "failover"}
        self.suffers, self.ends, self.client, self.isolation = suffers, ends, client, isolation
        self.mirror = mirror_of(world)
        self.mirror.users.append(self)
        self.west, self.group = self.mirror.west, f"standby{len(self.mirror.users)}"
        self.commits: list[dict[int, int]] = []
        self.copied: dict[int, int] = {}  # The group's offsets that the standby has shown.
        self.is_sound = True  # It has passed all checks.

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        return {"suffers": random.choice(["nothing", "nothing", *RESTARTS, *sorted(RESTS)]),
                "ends": random.choice(["copying", "drill", "failover"])} | draw_client(random)

    def start(self) -> None:
        self.mirror.begin()

    def write(self) -> None:
        if self is self.mirror.users[0] and self.mirror.has_begun and self.suffers in RESTARTS:
            self.mirror.restart(RESTARTS[self.suffers])

    def read(self) -> None:
        if self.west.node.program != TOPICFS and not self.world.has_old_nodes and self.west.node.runs():
            self.mirror.restart(signal.SIGUSR2)
        if self is self.mirror.sound_users()[0] and len(self.commits) % REST_TURNS == 0:
            self.mirror.wake()
        if self.mirror.rests_since is None:
            self.check(any(topic.has_transactions for topic in self.world.topics.values()))
            if self is self.mirror.sound_users()[-1] and self.mirror.suffers in RESTS:
                self.mirror.rest()
        self.commit()

    def finish(self) -> None:
        self.mirror.finish()

    def commit(self) -> None:
        offsets = {index: records[-1].offset + 1 for index, records in enumerate(self.topic.ledger.partitions)}
        self.world.administer("find_coordinator", 6, CoordinatorKeys=[self.group])
        self.world.client.insist(COORDINATOR, "offset_commit", 7, {"GroupId": self.group, "Topics": [{
            "Name": self.topic.name, "Partitions": [{"PartitionIndex": index, "CommittedOffset": offset} for index, offset in offsets.items()]}]})
        self.commits.append(offsets)

    # ---- the judge ----

    def check(self, has_open_transactions: bool) -> None:
        self.is_sound = False
        self.source = {place: range(self.world.offset_at(place, EARLIEST), self.world.offset_at(place, LATEST)) for place in self.topic.places}
        require(f"the copy of {self.topic.name} has caught up", self.has_caught_up)
        self.check_records()
        self.mirror.ends |= {place: offsets.stop for place, offsets in self.source.items()}
        require(f"the copy of {self.topic.name} has the source's settings", self.has_settings)
        self.check_offsets(may_lag=has_open_transactions)  # An open transaction in any topic holds back the newest offsets.
        self.is_sound = True

    def rows(self) -> dict[Place, list[str]]:
        """The state, the end, the source's end, the two lags and the remark."""
        rows = (line.split(None, 7) for line in self.west.read(f".mirrors/{MIRROR}/partitions").splitlines()[1:])
        return {(row[0], int(row[1])): row[2:] for row in rows if row[0] == self.topic.name}

    def has_caught_up(self) -> bool:
        rows = self.rows()
        if not self.mirror.is_sound():
            return False
        for place, source in self.source.items():
            row, copy = rows.get(place, ["absent"]), self.west.offsets_of(place)
            self.topic.ledger.check_start(place[1], copy.start)
            if row[0] != "copying" or row[1] != row[2] or row[3] != "0" or int(row[1]) < source.stop or copy.start < source.start:
                raise Failed(f"{place} has {copy} of {source}, and the status {row}")
            if copy.stop < int(row[1]):
                raise Wrong(f"{place} has {copy}, and the status {row}")
            if place in self.mirror.gaps and "the source deleted" not in row[-1] and \
                    "%s/%d: the source deleted" % place not in self.west.read(STATUS):
                raise Failed(f"the status does not say that {place} has missed records")
        return True

    def check_records(self) -> None:
        reading, ledger = Reading(self.topic.ledger), self.topic.ledger
        stored = [record for place in self.topic.places for record in fetch(self.west.client, place, self.west.offsets_of(place).start, True)]
        # The copy learns some seconds later that the cleaner is held back again, and may compact a further turn meanwhile.
        if self.topic.is_compacted and any(record.may_be_gone for record in reading.selected()):
            latest = {record.key: record for record in reading.selected()}
            reading.optional.update(record for record in reading.selected() if latest[record.key] is not record)
        reading.take_whole((record.key, record.value) for record in stored)
        for record in stored:
            if (owed := ledger.by_content[record.value or record.key]).offset != record.offset:
                raise Wrong(f"has {owed} at offset {record.offset}")
        read_anew(self, Reading(ledger, optional=reading.optional), self.client, self.isolation, address_of(NUMBER))

    def has_settings(self) -> bool:
        asked = {"Resources": [{"ResourceType": 2, "ResourceName": self.topic.name, "ConfigurationKeys": COPIED_KEYS}]}
        theirs, ours = ({one["Name"]: one["Value"] for one in client.ask((self.topic.name, 0), "describe_configs", 1, asked)["Results"][0]["Configs"]}
                        for client in (self.world.client, self.west.client))
        if theirs != ours:
            raise Failed(f"it has {ours}, and the source has {theirs}")
        return True

    def check_offsets(self, may_lag: bool) -> None:
        def is_current() -> bool:
            if not self.has_offsets() and not may_lag:
                raise Failed(f"it has {self.copied}, and says {self.west.read(STATUS)!r}")
            return True

        if self.commits:
            require(f"the standby has the offsets {self.commits[-1]} in {self.topic.name}", is_current)

    def has_offsets(self) -> bool:
        """An offset is one that the group has committed, or else it skips no record. It never goes back."""
        self.west.client.ask(NUMBER, "find_coordinator", 6, {"CoordinatorKeys": [self.group]})
        asked = {"GroupId": self.group, "Topics": [{"Name": self.topic.name, "PartitionIndexes": [index for _, index in self.topic.places]}]}
        [group] = self.west.client.ask(NUMBER, "offset_fetch", 8, {"Groups": [asked]})["Groups"]
        for part in group["Topics"][0]["Partitions"]:
            index, offset = part["PartitionIndex"], part["CommittedOffset"]
            is_committed = any(offsets.get(index) == offset for offsets in self.commits)
            if offset < self.copied.get(index, -1) or not (is_committed or offset <= self.source[self.topic.name, index].start):
                raise Wrong(f"has the offset {offset} in partition {index}, after {self.copied}; the group has committed {self.commits}")
            if is_committed:
                self.copied[index] = offset
        return self.copied == self.commits[-1]

    def check_switch(self) -> None:
        """Nothing was left to copy. So the topic must be whole, and go on at the source's end or behind the marker of an open transaction."""
        self.is_sound = False
        self.check_records()
        self.check_offsets(may_lag=True)
        for place, row in self.rows().items():
            end, is_aborted = self.west.offsets_of(place).stop, "aborted" in row[-1]
            if row[0] != "forced" or not self.source[place].stop <= end - is_aborted <= self.world.offset_at(place, LATEST):
                raise Wrong(f"{place} has {self.source[place]} on the source, ends at {end} after the switch, and has the status {row}")
        self.is_sound = True

    def check_write(self) -> None:
        for place in self.topic.places:
            end, last = self.west.offsets_of(place).stop, self.topic.ledger.partitions[place[1]][-1]
            batch = make_batch([(last.key, value := (last.value or b"") + b" ")], self.world.now_ms())
            self.west.client.insist(NUMBER, "produce", 8, {
                "Acks": -1, "TimeoutMs": REQUEST_MS, "TopicData": [{"Name": place[0], "PartitionData": [{"Index": place[1], "Records": batch}]}]})
            if (got := [(record.offset, record.value) for record in fetch(self.west.client, place, end, True)]) != [(end, value)]:
                raise Wrong(f"{place} ends at {end} after the switch, and gives {got!r:.200} after a write")
