# SPDX-License-Identifier: Apache-2.0
"""What a story asks of each user."""
from pathlib import Path
from random import Random

from .story import Options
from .world import Topic, World

PACES = ["keen", "keen", "keen", "slow", "idle"]


def draw_place(random: Random, topic: Options) -> str:
    count = len(topic["replicas"].split(","))
    return random.choice(["leader", "leader", "client"] + ["follower"] * 2 * (count > 1) + ["no-replica"] * 3 * (count == 2))


class User:
    """A method raises Wrong for a false result, and Failed for an error. The story then goes on without this user."""
    mount: Path | None = None
    files: list[str] = []  # The files that a drawn story may give it.
    needs: Options = {}  # Options of the story's first line.

    def __init__(self, world: World, topic: Topic) -> None:
        """The other options of the user's line follow as keyword arguments."""
        self.world, self.topic = world, topic
        self.met: list[str] = []  # The events since it joined.

    @classmethod
    def draw(cls, random: Random, topic: Options) -> Options:
        """Draws those options, given the ones of the topic's line."""
        return {}

    def parts(self) -> list["User"]:
        """The users that its line brings on the stage."""
        return [self]

    def start(self) -> None:
        """The user joins, or its mount is back."""

    def expect_event(self) -> None:
        """Called before each event."""

    def write(self) -> None:
        """Called after each event, and during some."""

    def read(self) -> None:
        """Called after the writes, while the user's mount is there."""

    def read_on_bad_node(self) -> None:
        """Called in place of `read` while the user's node is badly connected, beside the calls of others. It may raise Failed."""

    def recover(self) -> None:
        """The user's node is well connected again."""

    def stop(self) -> None:
        """The user's mount is about to end."""

    def finish(self) -> None:
        """The last event is over, and all nodes run."""
