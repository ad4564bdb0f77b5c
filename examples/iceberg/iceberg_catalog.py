# SPDX-License-Identifier: Apache-2.0
"""Opens the catalog and the table, and guards the table's commits."""
import fcntl
import os
from pathlib import Path
from typing import Any

import pyarrow as arrow
from pyiceberg.catalog import Catalog, load_catalog
from pyiceberg.exceptions import CommitFailedException, NoSuchNamespaceError, NoSuchTableError
from pyiceberg.io import FileIO, OutputFile
from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.table import CommitTableResponse, Table
from pyiceberg.table.metadata import TableMetadata
from pyiceberg.table.snapshots import Snapshot, ancestors_of
from pyiceberg.table.update import AddSnapshotUpdate, TableRequirement, TableUpdate
from pyiceberg.transforms import UnknownTransform
from pyiceberg.utils.config import Config

from iceberg_columns import FIRST_SCHEMA
from iceberg_messages import Changed, Failure, Refusal
from iceberg_progress import PROGRESS_KEY

KEEP_KEY = "topicfs.snapshots.keep"
# Without these, each commit would cost more than the one before.
NEW_TABLE_PROPERTIES = {KEEP_KEY: "100", "commit.manifest-merge.enabled": "true", "commit.manifest.target-size-bytes": "1048576",
                        "write.metadata.delete-after-commit.enabled": "true"}
# A changed key costs the rewrite of a file, and each run may keep a copy of the whole table.
NEW_CURRENT_PROPERTIES = NEW_TABLE_PROPERTIES | {KEEP_KEY: "20", "write.target-file-size-bytes": str(64 << 20)}


class SyncedFileIO(PyArrowFileIO):
    """pyiceberg syncs no local file. After a power failure the catalog would point to files that are empty."""
    unsynced: list[Path] = []

    def new_output(self, location: str) -> OutputFile:
        if location.startswith("file://"):
            self.unsynced.append(Path(location.removeprefix("file://")))
        return super().new_output(location)

    @classmethod
    def sync(cls, warehouse: Path) -> None:
        files = {path for path in cls.unsynced if path.exists()}
        for path in files | {parent for file in files for parent in file.parents if parent.is_relative_to(warehouse)}:
            descriptor = os.open(path, os.O_RDONLY)
            try:
                os.fsync(descriptor)
            finally:
                os.close(descriptor)
        cls.unsynced.clear()


def open_local_catalog(warehouse: Path) -> Catalog:
    # Other catalogs work without SQLAlchemy.
    from pyiceberg.catalog.sql import SqlCatalog
    from sqlalchemy import event

    if set("#?%") & set(str(warehouse)):
        raise Failure(f"{warehouse} cannot be a warehouse, because #, ? and % have a meaning in Iceberg's paths")
    warehouse.mkdir(parents=True, exist_ok=True)
    # Two first runs would both create the catalog's SQL tables.
    with open(warehouse / "catalog.lock", "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        catalog = SqlCatalog("local", uri=f"sqlite:///{warehouse}/catalog.db?timeout=60", warehouse=f"file://{warehouse}",
                             **{"py-io-impl": f"{__name__}.SyncedFileIO"})
    event.listen(catalog.engine, "commit", lambda _: SyncedFileIO.sync(warehouse))
    return catalog


def open_catalog(name: str | None, warehouse: Path | None, default_warehouse: Path) -> Catalog:
    if warehouse is not None:
        return open_local_catalog(warehouse.resolve())
    config = Config()
    chosen = config.get_default_catalog_name() if name is None else name
    if config.get_catalog_config(chosen) is not None:
        return load_catalog(chosen)
    if name is not None or chosen != "default":
        raise Failure(f"neither .pyiceberg.yaml nor the environment describes the catalog {chosen}")
    return open_local_catalog(default_warehouse.resolve())


def remove_files(snapshot: Snapshot, io: FileIO) -> None:
    """Removes the files that were written for a snapshot whose commit failed."""
    for manifest in snapshot.manifests(io):
        if manifest.added_snapshot_id == snapshot.snapshot_id:
            for entry in manifest.fetch_manifest_entry(io):
                if entry.snapshot_id == snapshot.snapshot_id:
                    io.delete(entry.data_file.file_path)
            io.delete(manifest.manifest_path)
    io.delete(snapshot.manifest_list)


def may_remove_files(metadata: TableMetadata) -> bool:
    """An owner turns gc.enabled off when other tables share the files."""
    return metadata.properties.get("gc.enabled", "true").lower() == "true"


class CatalogWithoutRetries:
    """After a conflict pyiceberg would append the same rows on top of the other run's commit, which has them already.

    It does not retry after Changed. The table's property for retries stays as it is, because other engines need it.
    """

    def __init__(self, catalog: Catalog) -> None:
        self.catalog = catalog

    def __getattr__(self, name: str) -> Any:
        return getattr(self.catalog, name)

    def _delete_old_metadata(self, io: FileIO, base: TableMetadata, metadata: TableMetadata) -> None:
        """pyiceberg calls this after each commit, and ignores gc.enabled."""
        if may_remove_files(metadata):
            self.catalog._delete_old_metadata(io, base, metadata)

    def commit_table(self, table: Table, requirements: tuple[TableRequirement, ...],
                     updates: tuple[TableUpdate, ...]) -> CommitTableResponse:
        try:
            return self.catalog.commit_table(table, requirements, updates)
        except CommitFailedException as error:
            current = self.catalog.load_table(table.name())
            for snapshot in (update.snapshot for update in updates if isinstance(update, AddSnapshotUpdate)):
                # A request that was sent twice conflicts with itself.
                if current.snapshot_by_id(snapshot.snapshot_id) is not None:
                    return CommitTableResponse(metadata=current.metadata, metadata_location=current.metadata_location)
                remove_files(snapshot, table.io)
            raise Changed(f"the commit failed: {error}") from error


def check_writable(table: Table) -> None:
    if table.format_version > 2:
        raise Refusal(f"the table has Iceberg's format version {table.format_version}, and pyiceberg writes only 1 and 2. "
                      "Name a new table, or create one with format-version=2.")
    for field in table.spec().fields:
        if isinstance(field.transform, UnknownTransform):
            raise Refusal(f"pyiceberg cannot compute the table's partition field {field.name}. Change the table's partitioning.")


def check_partition_columns(metadata: TableMetadata, rows: arrow.Table) -> None:
    columns = rows[:0]
    while any(map(arrow.types.is_struct, columns.schema.types)):
        columns = columns.flatten()
    for field in metadata.spec().fields:
        if (name := metadata.schema().find_column_name(field.source_id)) not in columns.column_names:
            raise Refusal(f"the table is partitioned by {name or field.name}, but the topic has no such column of that type.\n"
                          "Register a schema with that field, add --propose for plain JSON, or change the table's partitioning.")


def open_table(catalog: Catalog, name: str, is_current: bool = False) -> Table:
    try:
        table = catalog.load_table(name)
    except (NoSuchTableError, NoSuchNamespaceError):
        namespace = Catalog.namespace_from(name)
        try:
            catalog.create_namespace(namespace)
        except Exception:
            # The error for an existing namespace depends on the catalog, on the user's rights, and on a race with another run.
            if not catalog.namespace_exists(namespace):
                raise
        properties = NEW_CURRENT_PROPERTIES if is_current else NEW_TABLE_PROPERTIES
        table = catalog.create_table_if_not_exists(name, FIRST_SCHEMA, properties=dict(properties))
    check_writable(table)
    table.catalog = CatalogWithoutRetries(catalog)
    return table


def stored_progress(snapshot: Snapshot) -> str | None:
    return None if snapshot.summary is None else snapshot.summary.get(PROGRESS_KEY)


def last_own_snapshot(table: Table) -> Snapshot | None:
    return next(filter(stored_progress, ancestors_of(table.current_snapshot(), table.metadata)), None)
