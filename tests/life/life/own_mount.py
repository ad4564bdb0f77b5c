# SPDX-License-Identifier: Apache-2.0
"""A person with a read-only `topicfs mount` of their own. It must show what the ledger and the nodes' mounts do."""
import tempfile
from contextlib import suppress
from pathlib import Path
from random import Random
from typing import Callable

from sweep.client import Failed, Wrong
from sweep.nodes import wait_until

from .judge import Reading
from .logins import Account
from .readers import Bookmark, Follow, Follower, ReadLoop, Tail, TailByName, selection
from .story import Options
from .user import User, draw_place
from .views import VIEWS, File, paths_in
from .world import SECONDS, TOPICFS, Command, Topic, World, require

FOLLOWERS: dict[str, type[Follower]] = {"follow": Follow, "tail-f": Tail, "tail-F": TailByName, "read": ReadLoop}
KEYS = ["cleanup.policy", "retention.ms", "retention.bytes", "min.compaction.lag.ms", "min.insync.replicas", "local.retention.bytes"]
OUT_OF_DATE_SECONDS = 2  # The manual allows listings and settings one second.


def is_mounted_anywhere(point: Path) -> bool:
    for table in Path("/proc").glob("[0-9]*/mounts"):
        with suppress(OSError):  # The process has ended.
            if b" %s " % bytes(point) in table.read_bytes():
                return True
    return False


class OwnMount(User):
    def __init__(self, world: World, topic: Topic, at: str = "leader", brokers: str = "all", sizes: str = "no", ends: str = "never",
                 follower: str = "follow", file: str = ".follow/0@start", **options: str) -> None:
        """With brokers=one, `at` names the bootstrap node. The other options are the follower's."""
        super().__init__(world, topic)
        self.at, self.knows_all, self.has_sizes, self.ends = at, brokers == "all", sizes == "yes", ends
        self.point = Path(tempfile.mkdtemp(dir=world.home))
        world.own_mounts.append(self.point)
        self.bookmark = Bookmark(world, topic)
        self.account = Account(world, topic, "READ", "DESCRIBE_CONFIGS", group=self.bookmark.name) if world.has_rules else None
        self.follower = FOLLOWERS[follower](world, topic, **options, at=str(self.point), file=file)
        self.started_after = 0  # So many events.
        self.random = Random(f"{topic.name} {file}")

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        follower = random.choice(["follow", *FOLLOWERS])
        return FOLLOWERS[follower].draw(random, topic) | {
            "follower": follower, "at": draw_place(random, topic).replace("client", "leader"), "brokers": random.choice(["one", "all"]),
            "sizes": random.choice(["no", "yes"]), "ends": random.choice(["never", "never", "kill", "umount"])}

    # ---- the mount's process ----

    def start(self) -> None:
        cluster, first = self.world.cluster, self.world.mount_at(self.at, self.topic)
        address_of = cluster.login_address_of if self.account else cluster.address_of
        brokers = ",".join(address_of(node.number) for node in self.world.nodes if self.knows_all or node.mount == first)
        options: Command = ["-o", f"registry=http://{cluster.registry_of(1)}" + ",sizes" * self.has_sizes]
        self.program = self.world.spawn([TOPICFS, "mount", "-f", *options, *(self.account.properties() if self.account else []),
                                         brokers, self.point])
        require("topicfs mount has started", lambda: self.program.poll() is not None or self.world.run("ls", self.point / ".health"))
        if self.program.poll() is not None:
            raise Failed(f"topicfs mount ends with status {self.program.returncode}")
        self.started_after = len(self.met)
        self.follower.start()

    def end(self) -> None:
        """A killed mount stays in place, for the next one to replace it."""
        if self.ends == "kill":
            self.program.kill()
            self.program.wait()
            if self.follower.file.path.startswith(".follow/") and self.follower.pace == "keen":
                if not wait_until(SECONDS, lambda: self.follower.program.poll() is not None) or self.follower.program.returncode == 0:
                    raise Wrong(f"its follower has the status {self.follower.program.returncode} after the mount was killed")
        self.follower.stop()
        self.follower.program.wait()
        if self.ends == "umount":
            self.world.run("umount", self.point)
            if is_mounted_anywhere(self.point):  # A new mount namespace of another test has copied it, and keeps it alive.
                self.program.terminate()
            if not wait_until(SECONDS, lambda: self.program.poll() == 0):
                raise Failed(f"topicfs mount has the status {self.program.returncode} after umount")

    # ---- what the person sees ----

    def expect(self, what: str, see: Callable[[Path], object], owed: Callable[[], list[object]]) -> None:
        """Gives the mount the time for which it may be out of date. An error is a fault at once."""
        if not wait_until(OUT_OF_DATE_SECONDS, lambda: see(self.point) in owed()):
            raise Wrong(f"sees {see(self.point)!r:.400} as {what}, and is owed {owed()[0]!r:.400}")

    def expect_as_on_node(self, what: str, see: Callable[[Path], object]) -> None:
        """Any node will do, because their files may differ."""
        self.expect(what, see, lambda: [see(node.mount) for node in self.world.running()])

    def check_listings(self) -> None:
        def topics(mount: Path) -> object:
            return self.world.run("ls", mount).decode().split()

        if self.account:
            self.expect("the topics", topics, lambda: [[self.topic.name]])
        else:
            self.expect_as_on_node("the topics", topics)
        self.expect("the partitions", lambda mount: sorted(map(int, self.world.run("ls", mount / self.topic.name).split())),
                    lambda: [[index for _, index in self.topic.places]])

    def check_file(self, name: str) -> None:
        """No file here is too large for the mount to compute its size."""
        file, path = File(name), self.point / self.topic.name / name
        try:
            selection(self.world, self.topic, file, file.selector).take_whole(file.view.parse_whole(self.world.run("cat", path)))
        except (Failed, Wrong) as error:
            raise type(error)(f"cat of {name} {error}") from error
        self.expect(f"the size of {name}", lambda _: int(self.world.run("stat", "-c", "%s", path)), lambda: [len(self.world.run("cat", path))])

    def check_group(self) -> None:
        self.bookmark.read()
        group = Path(".groups", self.bookmark.name)
        for index, offset in self.bookmark.offsets.items():
            if (seen := self.world.run("cat", self.point / group / self.topic.name / str(index))) != b"%d\n" % offset:
                raise Wrong(f"sees the offset {seen!r} in partition {index}, where a node has stored {offset}")

    def check_lag(self) -> None:
        if self.bookmark.offsets:
            self.expect_as_on_node("the lag", lambda mount: self.world.run("cat", mount / ".groups" / self.bookmark.name / ".lag"))

    def look(self) -> None:
        folder = self.point / self.topic.name
        self.check_listings()
        text = self.world.run("cat", *(folder / ".kv" / str(index) for _, index in self.topic.places))
        Reading(self.topic.ledger).take_whole(VIEWS[".kv"].parse_whole(text))
        for name in self.random.sample(paths_in(""), 2):
            self.check_file(name)
        self.expect_as_on_node("the settings", lambda mount: self.world.run("cat", *(mount / self.topic.name / ".config" / key for key in KEYS)))
        self.check_lag()  # The group has the offsets of the turn before.
        self.check_group()
        self.follower.read()

    def read(self) -> None:
        self.look()
        if self.ends != "never" and self.started_after < len(self.met):
            self.end()
            self.start()
            self.look()

    def finish(self) -> None:
        self.follower.finish()
        if (health := self.world.run("cat", self.point / ".health")) != b"ok\n":
            raise Wrong(f"its .health says {health!r}")
