#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes the events of Nexmark's auction site as lines of JSON, into one file TOPIC.PARTITION for each partition.

Of 50 events, one is a person, three are auctions and 46 are bids. Times are milliseconds since 1970.
Each event goes to a random partition. Because of the disorder, a bid may be earlier than its auction.
"""
import argparse
import contextlib
import random
from collections.abc import Iterator
from pathlib import Path

START = 1767311940000  # 2026-01-01T23:59:00Z, so that the events lie in more than one day.
TOPICS = ('persons', 'auctions', 'bids')
STATES = ('AZ', 'CA', 'ID', 'OR', 'WA', 'WY')
CHANNELS = ('apple', 'google', 'facebook', 'baidu', 'partner', 'direct')


def events(count: int, seed: int, step: int, disorder: int) -> Iterator[tuple[str, str]]:
    """Yields the topic and the value of each event, in the order of arrival."""
    draw = random.Random(seed).random

    def recent(ids: int, span: int) -> int:
        """Chooses one of the latest ids. The newest ones are hot."""
        return ids - int(draw() ** 3 * min(ids, span))

    persons = auctions = 0
    for number in range(count):
        time = START + number * step - int(draw() * (disorder + 1))
        if number % 50 == 0:
            persons += 1
            yield 'persons', (f'{{"id":{persons},"name":"person {persons}","city":"city {int(draw() * 20)}",'
                              f'"state":"{STATES[int(draw() * len(STATES))]}","time":{time}}}')
        elif number % 50 < 4:
            auctions += 1
            seller = 1 + persons // 20 * 19 if draw() < 0.3 else recent(persons, 100)  # A few dealers sell much.
            yield 'auctions', (f'{{"id":{auctions},"item":"item {auctions}","seller":{seller},"category":{10 + int(draw() * 5)},'
                               f'"expires":{time + int((100 + draw() * 900) * step)},"time":{time}}}')
        else:
            channel = CHANNELS[int(draw() * len(CHANNELS))]
            page = int(draw() * 1000)
            query = f'?channel_id={page}' if channel == 'partner' else ''
            yield 'bids', (f'{{"auction":{recent(auctions, 100)},"bidder":{recent(persons, 100)},"price":{10 ** (draw() * 6):.2f},'
                           f'"channel":"{channel}","url":"https://example.com/{page % 7}/{page % 11}/{page % 13}/item{query}","time":{time}}}')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('directory', type=Path)
    parser.add_argument('--events', type=int, required=True)
    parser.add_argument('--seed', type=int, default=1)
    parser.add_argument('--partitions', type=int, default=3)
    parser.add_argument('--step', type=int, default=10, help='milliseconds between the arrivals of two events')
    parser.add_argument('--disorder', type=int, default=3000, help='an event arrives at most so many milliseconds after its time')
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    draw = random.Random(f'partitions {options.seed}').random
    with contextlib.ExitStack() as stack:
        files = {topic: [stack.enter_context(open(options.directory / f'{topic}.{partition}', 'w'))
                         for partition in range(options.partitions)] for topic in TOPICS}
        for topic, value in events(options.events, options.seed, options.step, options.disorder):
            files[topic][int(draw() * options.partitions)].write(value + '\n')


if __name__ == '__main__':
    main()
