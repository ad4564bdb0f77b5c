# SPDX-License-Identifier: Apache-2.0
"""The warnings of topicfs-iceberg, and the reasons for which a run stops or starts again."""
import sys

# What --accept does about each kind of refusal.
REMEDIES = {
    "retention": "go on without those records",
    "tombstones": "append a tombstone for each of those keys",
    "keyless": "leave out the records that have no key",
    "undecoded-keys": "compare such keys by their bytes, which may give a key two rows",
    "similar": "append such records, which may repeat rows",
    "cut": "keep the table's rows and append the records that replaced them",
    "new-topic": "keep the table's rows and append this topic's records",
    "rollback": "append those rows again",
    "missing-rows": "append the records that the table lacks",
    "deleted-rows": "go on without those rows",
    "lost-values": "go on without those values",
    "misfit": "store such values rounded or as null, with an _error",
    "spelling": "store such values in a spelling that may differ from their records'",
}
CURRENT_STATE_REMEDIES = REMEDIES | dict.fromkeys(["cut", "new-topic", "rollback", "deleted-rows"],
                                                  "replace the table's rows with the topic's state")


class Failure(Exception):
    """The run cannot work. Its text is for the user."""


class Refusal(Exception):
    """Going on would lose or repeat rows, so the operator has to decide."""


class Changed(Exception):
    """The topic or the table changed during an attempt. The run starts again from the table's offsets."""


def warn(text: str) -> None:
    for line in text.splitlines():
        print(f"topicfs-iceberg: {line}", file=sys.stderr)


def refuse_unless_accepted(accepted: list[str], problems: list[str], *kinds: str, remedies: dict[str, str] = REMEDIES) -> None:
    """Any one of the kinds accepts the problems."""
    if problems and not set(kinds) & set(accepted):
        raise Refusal("\n".join(problems + [f"To {remedies[kind]}, add --accept {kind} for one run." for kind in kinds]))
    for problem in problems:
        warn(f"accepted: {problem}")
