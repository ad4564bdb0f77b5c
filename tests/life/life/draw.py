# SPDX-License-Identifier: Apache-2.0
"""Draws a story. It prefers the users and the pairs of events that have met least often."""
import itertools
import re
from collections import Counter, defaultdict
from random import Random
from typing import NamedTuple

from .consumers import CONSUMERS
from .events import EVENTS
from .meetings import DRAWN_EVENTS, Meeting, can_follow, meetings_in, possible_meetings
from .rights import GUEST_WRITERS, LIMITED
from .settings import POLICIES, POLICY, agreed_keys, policy_in
from .stage import ALL_READERS, USERS
from .story import Line, Options, Story
from .writers import WRITERS

MISTAKES = {"omit", "differ"}
ENDS = {"away": "back", "network": "heal"}
TOPICS = "abcdef"
CANDIDATES = 10
WATCHERS = ["tail-f", "tail-F", "rsyslog", "logtail"]  # They could notice that further writers get inodes of their own.


class Plot(NamedTuple):
    """A story has only a few kinds of reader and of event, because one kind can hide the fault of another."""
    events: list[str]
    writers: list[str]  # One for each topic.
    readers: list[str]
    wants_rules: bool


def is_playable(events: list[str]) -> bool:
    return all(itertools.starmap(can_follow, itertools.combinations(events, 2)))


def draw_plot(random: Random, counts: Counter[Meeting]) -> Plot:
    """Begins with one of the rarest meetings, and adds the events that bring most others."""
    meetings = possible_meetings()
    least = min(counts[meeting] for meeting in meetings)
    wanted = [meeting for meeting in meetings if counts[meeting] == least]
    waiting: dict[tuple[str, ...], list[str]] = defaultdict(list)  # The users that wait for each pair.
    for meeting in wanted:
        waiting[meeting[1:]].append(meeting[0])
    hero, *events = random.choice(wanted)
    writer_kinds, reader_kinds, reader_count = [*WRITERS, *GUEST_WRITERS], list(ALL_READERS), random.randint(3, 6)

    def gains_in(names: list[str]) -> Counter[str]:
        return Counter(itertools.chain.from_iterable(waiting[pair] for pair in set(itertools.combinations(names, 2))))

    def best(kinds: list[str], gains: Counter[str], count: int) -> list[str]:
        return sorted(kinds, key=lambda kind: (kind != hero, -gains[kind]))[:count]

    def worth(names: list[str]) -> int:
        gains = gains_in(names)
        kinds = [*best(writer_kinds, gains, len(TOPICS)), *best(reader_kinds, gains, reader_count), *CONSUMERS, "guest", "stranger"]
        return sum(gains[kind] for kind in kinds)

    for _ in range(random.randint(2, 6)):
        longer = [[*events[:at], name, *events[at:]] for name in DRAWN_EVENTS for at in range(len(events) + 1)]
        random.shuffle(longer)
        events = max(filter(is_playable, longer), key=worth)
    for kinds in writer_kinds, reader_kinds:
        random.shuffle(kinds)
    gains = gains_in(events)
    wants_rules = hero in LIMITED or "omit" in events or random.random() < 0.4
    writers = best(writer_kinds if wants_rules else [kind for kind in writer_kinds if kind not in LIMITED], gains, len(TOPICS))
    return Plot(events, list(itertools.islice(itertools.cycle(writers), len(TOPICS))), best(reader_kinds, gains, reader_count), wants_rules)


def draw_events(random: Random, names: list[str], cluster: Options) -> Story:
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


def draw_cluster(random: Random, plot: Plot) -> Options:
    cluster = {"nodes": random.choice("113")}
    if random.random() < 0.3:
        cluster["tight"] = "yes"
    if plot.wants_rules:
        cluster["rules"] = "key" if "network" in plot.events else random.choice(["key", "key", "default"])
    if "omit" in plot.events or random.random() < 0.4:
        cluster["defaults"] = "delete" if "roll" in plot.events else random.choice(["delete", "compact"])
    for needs in [EVENTS[name].needs for name in plot.events] + [USERS[name].needs for name in plot.writers + plot.readers]:
        cluster |= needs
    return cluster


def meet_crowd(random: Random, topic: Options, crowd: Line, readers: Story) -> Story:
    """Most readers of a crowd's topic move to its file and mount. Returns one more that follows that file."""
    place = {"file": crowd.options["file"], "at": crowd.options["at"]}
    for reader in readers:
        if place["file"] in USERS[reader.verb].files and "at" in reader.options and random.random() < 0.7:
            reader.options.update(place)
    verb = random.choice(WATCHERS)
    return [Line(verb, {"topic": topic["topic"]} | USERS[verb].draw(random, topic) | place)]


def draw_lines(random: Random, plot: Plot) -> Story:
    cluster = draw_cluster(random, plot)
    opening, rest = [Line("cluster", cluster)], draw_events(random, plot.events, cluster)
    policies = [policy for policy in POLICIES if all(policy in EVENTS[name].policies for name in plot.events)]
    policies = random.sample(list(itertools.islice(itertools.cycle(policies), len(TOPICS))), len(TOPICS))
    inherited = policy_in(agreed_keys(cluster))
    heir = random.randrange(len(TOPICS)) if {*MISTAKES, "roll"} & set(plot.events) else None  # A node's file acts only on such a topic.
    extras = ["stranger", "stranger", "guest", "guest"] if plot.wants_rules else []
    extras += ["bookmark"] if "tidy" in plot.events or "rmdir" in plot.events else []
    # A partition keeps two copies, so one with only two replicas waits for a bad link unless a node is fenced.
    has_bad_link = any(re.match("link-|node-(?!cut)", line.options.get("fault", "")) for line in rest)
    readers = itertools.cycle(random.sample(plot.readers, len(plot.readers)))
    consumers = dict(zip(random.sample(TOPICS, 2 * len(CONSUMERS)), itertools.cycle(CONSUMERS)))
    for number, (name, writer) in enumerate(zip(TOPICS, random.sample(plot.writers, len(TOPICS)))):
        replicas = random.sample("123", 3 if has_bad_link else random.choice([2, 2, 3])) if cluster["nodes"] == "3" else ["1"]
        topic = {"topic": name, "replicas": ",".join(replicas), "policy": inherited if number == heir else policies[number],
                 "partitions": random.choice("1112"), "size": random.choice(["100"] * 7 + ["1000"])}
        if topic["policy"] == inherited and (number == heir or random.random() < 0.7):
            topic["inherits"] = "yes"
        verbs = [writer, *extras[number:number + 1], *itertools.islice(readers, random.choice([1, 1, 2]))]
        verbs += [consumers[name]] if name in consumers else []
        lines = [Line(verb, {"topic": name} | USERS[verb].draw(random, topic)) for verb in verbs]
        early = 1 + len(extras[number:number + 1])
        opening += [Line("create", topic), *lines[:early]]
        for first, second in itertools.permutations(lines[early:], 2):  # Two readers meet at one file, if they can.
            if first.options.get("file") in USERS[second.verb].files and "at" in first.options and "at" in second.options:
                second.options.update(file=first.options["file"], at=first.options["at"])
        if writer == "append-many":
            lines += meet_crowd(random, topic, lines[0], lines[early:])
        for line in lines[early:]:
            if random.random() < 0.75:
                opening.append(line)
            else:
                rest.insert(random.randrange(len(rest)), line)
    return opening + rest


def draw(seed: int, counts: Counter[Meeting], writer: str | None = None) -> Story:
    """The same arguments give the same story. At least half of its topics get the `writer`."""
    random = Random(seed)
    plot = draw_plot(random, counts)
    if writer:
        plot = plot._replace(writers=plot.writers[:len(TOPICS) // 2] + [writer] * (len(TOPICS) // 2))
    stories = [draw_lines(random, plot) for _ in range(CANDIDATES)]
    return max(stories, key=lambda story: sum(counts[meeting] == 0 for meeting in meetings_in(story))) if counts else stories[0]
