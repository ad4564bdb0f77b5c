# SPDX-License-Identifier: Apache-2.0
"""The cells that the kernel makes impossible. README.md has the proof of each."""

from .cell import Cell
from .stored import LOST


def excuse(cell: Cell) -> str:
    """The row of the README's table that covers the cell's problem, if any. The ignored call must have failed."""
    if cell.problem == LOST and cell.writer.name == "dotnet" and cell.file.how == "sync":
        return "fsync" * any(reason.startswith("fsync: ") for reason in cell.mount.reasons[cell.path])
    closes = [reason for reason in cell.mount.reasons[cell.path] if reason.startswith("close: ")]
    if cell.problem != LOST or not cell.writer.ignores_close or cell.file.how == "sync" or not closes:
        return ""
    if cell.is_refused and cell.file.refusal.is_beginning and (not cell.has_newline or cell.file.name == "schema"):
        return "beginning"
    if cell.has_newline or cell.size not in ("1k", "4k"):
        return ""
    if cell.is_refused and cell.file.kind == "value":
        return "full buffer"
    has_lost = cell.state.name == "beside" and any("EEXIST" in reason for reason in closes)
    return "race" if has_lost and cell.file.name in ("at-offset", "versioned") else ""
