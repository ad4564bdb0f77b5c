# SPDX-License-Identifier: Apache-2.0
"""Draws a story from a seed, and counts which kinds of user have met which ordered pairs of events."""
import itertools
import re
from collections import Counter
from random import Random

from .events import EVENTS
from .rights import GUEST_WRITERS
from .settings import POLICY, agreed_keys, policy_in
from .stage import ALL_READERS, USERS
from .story import Line, Options, Story
from .writers import WRITERS

DRAWN_EVENTS = [name for name in EVENTS if name not in ("back", "correct", "heal")]
MISTAKES = {"omit", "differ"}
ENDS = {"away": "back", "network": "heal"}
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
    is_wrong, lasting = False, None  # `lasting` is away or network.
    keys = [key for key in agreed_keys(cluster) for _ in range(3 if key in ("authorizer.class.name", POLICY) else 1)]  # These do most harm.
    for name in names:
        if lasting and (EVENTS[name].needs_all_nodes or (lines[-1].verb != lasting and random.random() < 0.5)):
            lines.append(Line(ENDS[lasting], {}))
            lasting = None
        if is_wrong and not lasting and random.random() < 0.3:
            lines.append(Line("correct", {}))
            is_wrong = False
        choices = (EVENTS[name].choices | ({"key": keys} if name == "omit" else {})).items()
        lines.append(Line(name, {key: random.choice(values) for key, values in choices if key != "node" or cluster["nodes"] != "1"}))
        lasting = name if name in ENDS else lasting
        is_wrong |= name in MISTAKES
    return lines + ([Line(ENDS[lasting], {})] if lasting else [])


def draw_files(random: Random, events: list[str]) -> Options:
    """About half of the stories have rules, and about half have defaults."""
    options = {}
    if "omit" in events or random.random() < 0.4:
        options["rules"] = random.choice(["key", "key", "default"])
    if "omit" in events or random.random() < 0.4:
        options["defaults"] = "delete" if "roll" in events else random.choice(["delete", "compact"])
    return options


def draw(seed: int) -> Story:
    """A story has only a few kinds of reader and of event, because one kind can hide the fault of another."""
    random = Random(seed)
    events, readers = random.sample(DRAWN_EVENTS, random.randint(2, 4)), random.sample(list(ALL_READERS), random.randint(2, 4))
    cluster = {"nodes": random.choice("113")} | draw_files(random, events)
    for needs in [EVENTS[name].needs for name in events] + [ALL_READERS[name].needs for name in readers]:
        cluster |= needs
    if cluster["nodes"] == "3" and "network" not in events and random.random() < 0.4:
        events.append("network")
        cluster |= EVENTS["network"].needs
    if "wire" in cluster and "rules" in cluster:
        cluster["rules"] = "key"
    policies = [policy for name in events if (policy := EVENTS[name].policy)] or ["delete", "compact"]
    inherited = policy_in(agreed_keys(cluster))
    if inherited not in policies and not MISTAKES.isdisjoint(events):
        policies.append(inherited)
    has_rules = "rules" in cluster
    extras = {"a": "stranger", "b": "stranger", "c": "guest", "d": "guest"} if has_rules else {}
    if "tidy" in events or "rmdir" in events:
        extras["e"] = "bookmark"
    opening, rest = [Line("cluster", cluster)], draw_events(random, events, cluster)
    # A partition keeps two copies, so one with only two replicas waits for a bad link unless a node is fenced.
    has_bad_link = any(re.match("link-|node-(?!cut)", line.options.get("fault", "")) for line in rest)
    for number, name in enumerate("abcdef"):
        replicas = random.sample("123", 3 if has_bad_link else random.choice([2, 2, 3])) if cluster["nodes"] == "3" else ["1"]
        topic = {"topic": name, "replicas": ",".join(replicas), "policy": policies[number % len(policies)],
                 "partitions": random.choice("1112"), "size": random.choice(["100"] * 7 + ["1000"])}
        if topic["policy"] == inherited and (number < len(policies) or random.random() < 0.7):
            topic["inherits"] = "yes"
        verbs = [random.choice([*WRITERS, *(GUEST_WRITERS if has_rules else [])]), *random.sample(readers, random.choice([1, 1, 2]))]
        writer, *lines = (Line(verb, {"topic": name} | USERS[verb].draw(random, topic)) for verb in verbs)
        opening += [Line("create", topic), writer]
        if verb := extras.get(name):
            opening.append(Line(verb, {"topic": name} | USERS[verb].draw(random, topic)))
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
