# SPDX-License-Identifier: Apache-2.0
"""Expires this program's old snapshots, as far as "Snapshot Retention Policy" in Iceberg's specification allows."""
import time

from pyiceberg.manifest import ManifestEntryStatus
from pyiceberg.table import Table
from pyiceberg.table.refs import SnapshotRefType
from pyiceberg.table.snapshots import Operation, Snapshot, ancestors_of

from iceberg_catalog import KEEP_KEY, may_remove_files, stored_progress
from iceberg_messages import Changed, Failure


def number_in(table: Table, key: str, least: int) -> int:
    setting = table.properties.get(key, str(least))
    if not setting.isdecimal() or int(setting) < least:
        raise Failure(f"the table's property {key} must be a number of at least {least}, but is {setting!r}")
    return int(setting)


def retained_ids(table: Table) -> set[int]:
    now = time.time() * 1000
    age = number_in(table, "history.expire.max-snapshot-age-ms", 0)
    count = number_in(table, "history.expire.min-snapshots-to-keep", 1)
    retained = {snapshot.snapshot_id for snapshot in table.snapshots() if now - snapshot.timestamp_ms < age}
    for reference in table.refs().values():
        retained.add(reference.snapshot_id)
        if reference.snapshot_ref_type == SnapshotRefType.BRANCH:
            for index, snapshot in enumerate(ancestors_of(table.snapshot_by_id(reference.snapshot_id), table.metadata)):
                is_old = now - snapshot.timestamp_ms >= (reference.max_snapshot_age_ms or age)
                if is_old and index >= (reference.min_snapshots_to_keep or count):
                    break
                retained.add(snapshot.snapshot_id)
    return retained


def unused_data_files(table: Table, expired: list[Snapshot]) -> set[str]:
    """Returns the files that the expired snapshots replaced, unless a remaining snapshot has them."""
    paths = {entry.data_file.file_path for snapshot in expired if snapshot.summary.operation != Operation.APPEND
             for manifest in snapshot.manifests(table.io) if manifest.added_snapshot_id == snapshot.snapshot_id
             for entry in manifest.fetch_manifest_entry(table.io, discard_deleted=False) if entry.status == ManifestEntryStatus.DELETED}
    if paths:
        manifests = {manifest.manifest_path: manifest for snapshot in table.snapshots() for manifest in snapshot.manifests(table.io)}
        for manifest in manifests.values():
            paths -= {entry.data_file.file_path for entry in manifest.fetch_manifest_entry(table.io)}
    return paths


def expire_snapshots(table: Table) -> None:
    """Waits until there are a tenth too many snapshots, because expiry takes a commit."""
    if KEEP_KEY not in table.properties or not may_remove_files(table.metadata):
        return
    keep = number_in(table, KEEP_KEY, 1)
    own = sorted(filter(stored_progress, table.snapshots()), key=lambda snapshot: snapshot.timestamp_ms)
    retained = retained_ids(table)
    old = [snapshot for snapshot in own[:-keep] if snapshot.snapshot_id not in retained]
    if len(old) <= keep // 10:
        return
    try:
        table.maintenance.expire_snapshots().by_ids([snapshot.snapshot_id for snapshot in old]).commit()
        # The commit has brought the newest properties.
        if may_remove_files(table.metadata):
            for path in [*unused_data_files(table, old), *(snapshot.manifest_list for snapshot in old)]:
                table.io.delete(path)
    except (ValueError, FileNotFoundError) as error:
        raise Changed(f"another writer has expired the same snapshots: {error}") from error
