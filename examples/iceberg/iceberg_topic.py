# SPDX-License-Identifier: Apache-2.0
"""Reads a topic through its mount: the table files, the offsets, and single records."""
import base64
import contextlib
import errno
import hashlib
import json
import os
import re
from collections import defaultdict
from pathlib import Path
from typing import Iterator, NamedTuple

import pyarrow as arrow
import pyarrow.compute as compute
import pyarrow.parquet as parquet

from iceberg_messages import Changed, Failure

CELLS_IN_BATCH = 500_000
RECORD_FIELDS = ("ts", "key", "key_b64", "payload", "payload_b64", "headers")


class Mark(NamedTuple):
    """Identifies a record, whatever the schemas are. A log that still has it was not cut below it."""
    offset: int
    digest: str


class TableFile(NamedTuple):
    first: int
    last: int
    path: Path

    def schemas_hash(self) -> str:
        return self.path.name.split("-")[3]

    def schema(self) -> arrow.Schema:
        with self.reader() as reader:
            return reader.schema_arrow

    def batches(self, start: int, end: int) -> Iterator[arrow.RecordBatch]:
        """Yields the rows from `start` to before `end`. The node makes a file when it is opened, so others stay closed."""
        if max(start, self.first) >= min(end, self.last + 1):
            return
        with self.reader() as reader:
            for batch in reader.iter_batches(CELLS_IN_BATCH // reader.metadata.num_columns, use_threads=False):
                offsets = batch["_offset"]
                batch = batch.filter(compute.and_(compute.greater_equal(offsets, start), compute.less(offsets, end)))
                if batch.num_rows > 0:
                    yield batch

    @contextlib.contextmanager
    def reader(self) -> Iterator[parquet.ParquetFile]:
        try:
            with open(self.path, "rb") as file:
                yield parquet.ParquetFile(file, pre_buffer=False, page_checksum_verification=True)
        except OSError as error:
            if error.errno in (errno.ESTALE, errno.ENOENT):
                raise Changed(f"{self.path} was replaced") from error
            raise Failure(f"cannot read {self.path}: {error.strerror or error}. See .errors in the mount.") from error


class Topic:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.tables = path / ".parquet-portable"
        path.stat()
        if not self.tables.is_dir():
            raise Failure(f"{path} is not a topic's directory in a topicfs mount")

    def id(self) -> str:
        return os.getxattr(self.path, "user.kafka.topic.id").decode()

    def partitions(self) -> list[int]:
        return sorted(int(name) for name in os.listdir(self.path) if name.isdigit())

    def offset(self, partition: int, name: str) -> int:
        """The name is start, lso or hwm. Opening the partition makes the mount ask its leader."""
        descriptor = os.open(self.path / str(partition), os.O_RDONLY)
        try:
            return int(os.getxattr(descriptor, f"user.kafka.{name}"))
        finally:
            os.close(descriptor)

    def is_compacted(self) -> bool:
        return "compact" in (self.path / ".config/cleanup.policy").read_text()

    def delete_retention_ms(self) -> int:
        return int((self.path / ".config/delete.retention.ms").read_text())

    def register_proposal(self) -> None:
        subject = self.path.parent / ".schemas" / f"{self.path.name}-value"
        try:
            (subject / "new").write_bytes((self.path / ".inferred").read_bytes())
        except OSError as error:
            raise Failure(f"cannot register the proposed schema: {error}. See .errors in the mount.") from error

    def files(self) -> dict[int, list[TableFile]]:
        """Returns each partition's files in the order of their offsets."""
        files = defaultdict(list)
        for name in os.listdir(self.tables):
            match = re.match(r"(\d+)-(\d+)-(\d+)-", name)
            if match is None:
                raise Failure(f"cannot list {self.tables}. See .errors in the mount.")
            files[int(match[1])].append(TableFile(int(match[2]), int(match[3]), self.tables / name))
        for of_partition in files.values():
            of_partition.sort()
        return files

    def raw_keys(self, batch: arrow.RecordBatch) -> Iterator[bytes]:
        """Yields the keys of the batch's records as they were written. A table file has only the decoded form."""
        offsets = batch["_offset"].to_pylist()
        unread = set(offsets)
        with open(self.path / ".json" / f"{batch['_partition'][0]}@{offsets[0]}:{offsets[-1] + 1}", "rb") as file:
            for record in map(json.loads, file):
                unread.discard(record["offset"])
                if record.get("key_b64") is not None:
                    yield base64.b64decode(record["key_b64"])
                elif record.get("key") is not None:
                    yield record["key"].encode()
        if unread:
            raise Changed(f"the record at offset {min(unread)} was removed")

    def first_mark(self, partition: int, start: int, end: int) -> Mark | None:
        return self._mark(f"{partition}@{start}:{end}") if start < end else None

    def last_mark(self, partition: int) -> Mark | None:
        return self._mark(f"{partition}@-1")

    def _mark(self, name: str) -> Mark | None:
        with open(self.path / ".json" / name, "rb") as file:
            line = file.readline()
        if not line:
            return None
        record = json.loads(line)
        content = json.dumps([record.get(field) for field in RECORD_FIELDS])
        return Mark(record["offset"], hashlib.sha256(content.encode()).hexdigest()[:16])

    def has_lost(self, partition: int, mark: Mark) -> bool:
        """True if another record has the mark's offset, or if neither retention nor compaction explains its absence."""
        found = self.first_mark(partition, mark.offset, mark.offset + 1)
        if found is not None:
            return found != mark
        return self.offset(partition, "start") <= mark.offset and not self.is_compacted()
