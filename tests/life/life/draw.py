# SPDX-License-Identifier: Apache-2.0
"""Draws a story from a seed, and counts which kinds of user have met which ordered pairs of events."""
import itertools
from collections import Counter
from random import Random

from .events import EVENTS
from .readers import READERS
from .stage import USERS
from .story import Line, Options, Story
from .writers import WRITERS

DRAWN_EVENTS = [name for name in EVENTS if name != "back"]
CANDIDATES = 10


def draw_events(random: Random, kinds: list[str], cluster: Options) -> Story:
    names = kinds + random.choices([kind for kind in kinds if kind != "upgrade"], k=random.randint(1, 3))
    random.shuffle(names)
    if "upgrade" in names:
        # Days that pass while a node is away are an absence too.
        first = next(at for at, name in enumerate(names)
                     if name == "upgrade" or EVENTS[name].is_new or (name == "days" and "away" in names[:at]))
        names.insert(first, names.pop(names.index("upgrade")))
    lines: Story = []
    is_away = False
    for name in names:
        if is_away and (EVENTS[name].needs_all_nodes or (lines[-1].verb != "away" and random.random() < 0.5)):
            lines.append(Line("back", {}))
            is_away = False
        choices = EVENTS[name].choices.items()
        lines.append(Line(name, {key: random.choice(values) for key, values in choices if key != "node" or cluster["nodes"] != "1"}))
        is_away |= name == "away"
    return lines + [Line("back", {})] * is_away


def draw(seed: int) -> Story:
    """A story has only a few kinds of reader and of event, because one kind can hide the fault of another."""
    random = Random(seed)
    events, readers = random.sample(DRAWN_EVENTS, random.randint(2, 4)), random.sample(list(READERS), random.randint(2, 4))
    cluster = {"nodes": random.choice("113")}
    for needs in [EVENTS[name].needs for name in events] + [READERS[name].needs for name in readers]:
        cluster |= needs
    policies = [policy for name in events if (policy := EVENTS[name].policy)] or ["delete", "compact"]
    opening, rest = [Line("cluster", cluster)], draw_events(random, events, cluster)
    for number, name in enumerate("abcdef"):
        replicas = random.sample("123", random.choice([2, 2, 3])) if cluster["nodes"] == "3" else ["1"]
        topic = {"topic": name, "replicas": ",".join(replicas), "policy": policies[number % len(policies)],
                 "partitions": random.choice("1112"), "size": random.choice(["100"] * 7 + ["1000"])}
        verbs = [random.choice(list(WRITERS)), *random.sample(readers, random.choice([1, 1, 2]))]
        writer, *lines = (Line(verb, {"topic": name} | USERS[verb].draw(random, topic)) for verb in verbs)
        opening += [Line("create", topic), writer]
        for first, second in itertools.permutations(lines, 2):  # Two readers meet at one file, if they can.
            if first.options.get("file") in USERS[second.verb].files:
                second.options.update(file=first.options["file"], at=first.options["at"])
        for line in lines:
            if random.random() < 0.75:
                opening.append(line)
            else:
                rest.insert(random.randrange(len(rest)), line)
    return opening + rest


def meetings(story: Story) -> set[str]:
    return {f"{user.verb} {first} {second}" for at, user in enumerate(story) if user.verb in USERS
            for first, second in itertools.combinations([line.verb for line in story[at:] if line.verb in DRAWN_EVENTS], 2)}


def possible_meetings() -> int:
    never_before_upgrade = 1 + sum(event.is_new for event in EVENTS.values())
    return len(USERS) * (len(DRAWN_EVENTS) ** 2 - never_before_upgrade)


def next_seed(random: Random, counts: Counter[str]) -> int:
    """The counts choose among seeds, so a seed alone still gives its story."""
    def novelty(seed: int) -> float:
        met = meetings(draw(seed))
        return sum(1 / (1 + counts[meeting]) for meeting in sorted(met)) / len(met)

    return max((random.randrange(1_000_000) for _ in range(CANDIDATES)), key=novelty)
