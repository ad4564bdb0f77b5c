# SPDX-License-Identifier: Apache-2.0
"""Makes record batches and takes them apart. Like librdkafka by default, it reads records without verifying checksums."""
import functools
import gzip
import re
import struct
import zlib
from pathlib import Path
from typing import Iterator, NamedTuple, Sequence

import kafka

from .client import Failed

HEADER = struct.Struct(">qiibIhiqqqhii")
LENGTH_END, CHECKED_FROM = 12, 21
GZIP, TRANSACTIONAL, CONTROL = 1, 16, 32
Pair = tuple[bytes, bytes | None]


class Record(NamedTuple):
    offset: int
    epoch: int
    time: int
    producer: int
    attributes: int
    key: bytes | None
    value: bytes | None


def make_batch(pairs: Sequence[tuple[bytes | None, bytes | None]], time: int, attributes: int = 0,
               producer: tuple[int, int, int] = (-1, -1, -1)) -> bytes:
    """The producer is its id, epoch and sequence."""
    body = b"".join(kafka.record(value, delta, key) for delta, (key, value) in enumerate(pairs))
    return bytes(kafka.batch(records=gzip.compress(body) if attributes & GZIP else body, count=len(pairs), timestamp=time,
                             attributes=attributes, producer=producer[0], epoch=producer[1], sequence=producer[2]))


def split(data: bytes) -> Iterator[tuple[int, bytes]]:
    """The position and bytes of each whole batch."""
    at = 0
    while at + HEADER.size <= len(data):
        end = at + LENGTH_END + HEADER.unpack_from(data, at)[1]
        if not at + HEADER.size <= end <= len(data):
            return
        yield at, data[at:end]
        at = end


def next_offset(batch: bytes) -> int:
    header = HEADER.unpack_from(batch)
    return int(header[0] + header[6] + 1)


@functools.cache
def records_of(batch: bytes) -> list[Record]:
    base, _, epoch, _, _, attributes, _, time, _, producer, _, _, count = HEADER.unpack_from(batch)

    def number() -> int:
        zigzag: int = reader.uvarint()
        return zigzag >> 1 ^ -(zigzag & 1)

    def text() -> bytes | None:
        size = number()
        return None if size < 0 else reader.take(size)

    records = []
    try:
        reader = kafka.Reader(gzip.decompress(batch[HEADER.size:]) if attributes & GZIP else batch[HEADER.size:])
        for _ in range(count):
            end = number() + reader.at
            reader.int8()
            later, delta = number(), number()
            records.append(Record(base + delta, epoch, time + later, producer, attributes & (TRANSACTIONAL | CONTROL), text(), text()))
            reader.take(max(end - reader.at, 0))
    except (EOFError, OSError, zlib.error) as error:
        raise Failed(f"the batch at offset {base} cannot be parsed") from error
    return records


def begins_with_batch(data: bytes) -> bool:
    """Only the checksum tells. The header at offset 768 and epoch 2, shifted by a byte, looks like one at offset 3."""
    _, batch = next(split(data), (0, b""))
    return bool(batch) and HEADER.unpack_from(batch)[4] == kafka.crc32c(batch[CHECKED_FROM:])


def bytes_from(segment: Path, start: int) -> bytes:
    """Leaves out the batches below the log start. No node serves them, so none repairs them."""
    content = segment.read_bytes()
    for base in range(start, int(segment.stem), -1):
        for header in re.finditer(re.escape(struct.pack(">q", base)) + rb"\x00\x00.{6}\x02", content, re.S):
            if begins_with_batch(rest := content[header.start():]):
                return rest
    return content


def stored_records(directory: Path, start: int = 0) -> list[Record]:
    try:
        return [record for segment in sorted(directory.glob("*.log"))
                for _, batch in split(bytes_from(segment, start)) for record in records_of(batch)]
    except FileNotFoundError as error:
        raise Failed(f"{directory.name} is being changed") from error
