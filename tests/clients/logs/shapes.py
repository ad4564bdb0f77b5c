# SPDX-License-Identifier: Apache-2.0
"""The shapes that producers, compaction and retention give a log. Each function makes one, also on Apache Kafka.

A shape that must change files yields the function for that, which runs while the broker is stopped.
"""
from collections.abc import Callable, Iterator

from written import CONTROL, Log, wait_until

HOT_KEYS = [f"hot-{number}" for number in range(10)]


def close_segment(log: Log, size: int = 40) -> None:
    """Writes new keys until a new segment begins, so that compaction reaches all that came before."""
    count = len(log.segments())
    while len(log.segments()) == count:
        log.write(log.new_keys(10), size)


def purge(log: Log, markers_max: int = 0) -> None:
    """Only new segments cause the further cleanings that remove expired tombstones and markers."""
    def is_purged() -> bool:
        if log.stores_what_is_left() and (markers := log.count_stored(CONTROL)) is not None and markers <= markers_max:
            return True
        close_segment(log)
        return False

    log.forget_tombstones()
    wait_until(f"{log.topic} is purged", is_purged)


def young(log: Log) -> None:
    log.create()
    for _ in range(10):
        log.write(log.new_keys(10))


def never_written(log: Log) -> None:
    log.create()


def segmented(log: Log) -> None:
    log.create(2000)
    for _ in range(60):
        log.write(log.new_keys(10))


def tiny_segments(log: Log) -> None:
    log.create(200)
    for _ in range(50):
        log.write(log.new_keys(2))


def large_batch(log: Log) -> None:
    """Clients fetch 1 MiB of a partition by default."""
    log.create()
    log.write(log.new_keys(10))
    log.write(log.new_keys(30), 50000)
    log.write(log.new_keys(10))


def start_inside_batch(log: Log, codec: str = "none") -> None:
    log.create(2000)
    for _ in range(20):
        log.write(log.new_keys(10), codec=codec)
    log.delete_before(105)


def start_inside_aborted(log: Log) -> None:
    log.create(2000)
    producer = log.new_producer(True)
    for commits in False, True:
        for _ in range(10):
            log.write(log.new_keys(10), producer=producer)
        log.finish(producer, commits)
    log.delete_before(55)


def expired(log: Log) -> None:
    young(log)
    log.expire()


def emptied(log: Log, codec: str = "none", size: int = 40) -> None:
    """Compaction empties more than ten segments in a row, at the start and in the middle."""
    log.create(50 * size)
    for segments in 14, 30:
        while len(log.segments()) < segments:
            log.write(HOT_KEYS, size, codec)
        log.write(log.new_keys(5) + HOT_KEYS + ["last"], size, codec)
    close_segment(log, size)
    log.compact()


def thinned(log: Log, codec: str = "none") -> None:
    """Compaction takes the first and the last records of each batch."""
    log.create(4000)
    for _ in range(30):
        log.write(HOT_KEYS[:2] + log.new_keys(2) + HOT_KEYS[2:], codec=codec)
    close_segment(log)
    log.compact()


def start_inside_gap(log: Log) -> None:
    emptied(log)
    log.configure({"cleanup.policy": "compact,delete"})
    log.delete_before(log.hard_offset())


def idle_producers(log: Log, count: int = 40) -> None:
    """Compaction keeps the last batch of each idempotent producer, without its records."""
    log.create(2000)
    log.write(log.new_keys(10))
    for _ in range(count):
        log.write(HOT_KEYS, producer=log.new_producer())
    close_segment(log)
    log.compact()


def tombstones(log: Log, purges: bool = False) -> None:
    log.create(2000, purges)
    for _ in range(40):
        log.write(log.new_keys(10))
    for first in range(15, 385, 10):
        log.write([record.key for record in log.written[first:first + 10]], None)
    close_segment(log)
    log.compact()
    if purges:
        purge(log)


def delete_hot_keys(log: Log, kept: int) -> None:
    log.create(2000, purges=True)
    if kept:
        log.write(log.new_keys(kept))
    for _ in range(40):
        log.write(HOT_KEYS, producer=log.new_producer())
    log.write(HOT_KEYS, None)


def purge_idle(log: Log) -> Iterator[Callable[[], None]]:
    """Without its checkpoint, the cleaner takes all segments for new."""
    def remove_checkpoint() -> None:
        for file in list(log.site.data.rglob("cleaner-offset-checkpoint*")):  # A node also keeps a copy.
            file.unlink()

    log.compact()
    yield remove_checkpoint
    log.forget_tombstones()
    wait_until(f"{log.topic} is purged", log.stores_what_is_left)


def emptied_end(log: Log, kept: int = 10) -> Iterator[Callable[[], None]]:
    """Only empty batches follow the kept records, and the active segment is empty."""
    delete_hot_keys(log, kept)
    yield log.segments()[0].with_stem(f"{log.end:020}").touch  # As a crash just after a roll leaves it.
    yield from purge_idle(log)


def emptied_before_open(log: Log) -> Iterator[Callable[[], None]]:
    """Only empty batches lie between the kept records and an open transaction, which fills a segment."""
    delete_hot_keys(log, 10)
    log.write(log.new_keys(1), 1850, producer=log.new_producer(True))
    yield from purge_idle(log)


def markers(log: Log, has_records: bool = True) -> None:
    """Many segments of transactions without records, between two batches and at the end."""
    log.create(700)
    producer = log.new_producer(True)
    for count in 110, 20:
        if has_records:
            log.write(log.new_keys(5))
        for number in range(count):
            log.begin(producer)
            log.finish(producer, number % 3 > 0)


def compacted_transactions(log: Log, purges: bool = False) -> None:
    """Compaction removes the records of committed and aborted transactions."""
    log.create(2000, purges)
    producers = [log.new_producer(True) for _ in range(4)]
    for number in range(50):
        log.write(HOT_KEYS + log.new_keys(number in (1, 45)), producer=producers[number % 4])
        log.finish(producers[number % 4], number % 3 > 0)
    close_segment(log)
    log.compact()
    if purges:
        purge(log, markers_max=25)


def aborted(log: Log, size: int = 40, segment_bytes: int = 2000) -> None:
    """Long aborted transactions, between two committed ones and at the end."""
    log.create(segment_bytes)
    producer = log.new_producer(True)
    for batches in 45, 5:
        log.write(log.new_keys(10), producer=producer)
        log.finish(producer, True)
        for _ in range(batches):
            log.write(log.new_keys(10), size, producer=producer)
        log.finish(producer, False)


def interleaved(log: Log, segment_bytes: int = 2000, overwrites: bool = False) -> None:
    log.create(segment_bytes)
    producers = [log.new_producer(True) for _ in range(4)]
    for _ in range(80):
        producer = log.random.choice(producers)
        keys = HOT_KEYS[:4] if overwrites and log.random.random() < 0.7 else log.new_keys(4)
        log.write(keys, producer=producer if log.random.random() < 0.8 else None)
        if producer.open_at is not None and log.random.random() < 0.3:
            log.finish(producer, log.random.random() < 0.5)
    for number, producer in enumerate(producers):
        if producer.open_at is not None:
            log.finish(producer, number % 2 == 0)


def interleaved_compacted(log: Log) -> None:
    interleaved(log, overwrites=True)
    close_segment(log)
    log.compact()


def open_transaction(log: Log) -> None:
    """It follows an aborted transaction, and holds back a committed one and a plain batch."""
    aborted(log)
    for producer in log.producers[0], log.new_producer(True):
        log.write(log.new_keys(4), producer=producer)
    log.finish(producer, True)
    log.write(log.new_keys(4))
