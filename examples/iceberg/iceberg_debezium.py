# SPDX-License-Identifier: Apache-2.0
"""Recognises Debezium's events, in typed columns and in plain JSON."""
import json
from typing import Any

import pyarrow as arrow
import pyarrow.compute as compute

DELETE, TRUNCATE = "d", "t"


def operation_of(value: Any) -> str | None:
    """A field named op is common, so only source.connector makes a value an event."""
    if not isinstance(value, dict):
        return None
    if "schema" in value and isinstance(value.get("payload"), dict):
        value = value["payload"]
    if value.get("__deleted") in ("true", True):
        return DELETE
    is_event = isinstance(value.get("source"), dict) and value["source"].get("connector") is not None
    return value["op"] if is_event and value.get("op") in (DELETE, TRUNCATE) else None


def operations_of(batch: arrow.RecordBatch) -> arrow.Array:
    """Returns DELETE, TRUNCATE or an empty text for each row. A tombstone is a DELETE."""
    operations = [DELETE if is_tombstone else "" for is_tombstone in batch["_tombstone"].to_pylist()]
    # Parsing every row would be slow.
    suspects = compute.match_substring_regex(batch["_json"], r'"op"\s*:\s*"[dt]"|"__deleted"\s*:\s*"?true')
    for index in compute.indices_nonzero(suspects).to_pylist():
        operations[index] = operation_of(json.loads(batch["_json"][index].as_py())) or ""
    typed = batch.select([name for name in ("op", "source", "__deleted") if name in batch.schema.names])
    for name, marks in (("op", (DELETE, TRUNCATE)), ("__deleted", ("true", True))):
        if name in typed.schema.names:
            for index, mark in enumerate(typed[name].to_pylist()):
                if mark in marks:
                    operations[index] = operations[index] or operation_of(typed[index:index + 1].to_pylist()[0]) or ""
    return arrow.array(operations)
