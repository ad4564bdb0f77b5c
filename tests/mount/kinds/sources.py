# SPDX-License-Identifier: Apache-2.0
"""The sources of records in fs/sources/, and the run of this test that has to reach each."""

import pathlib
import re

from .node import Node
from .results import check

FOLDER = pathlib.Path(__file__).resolve().parents[3] / "fs/sources"

SOURCES_OF_RUN = {
    "node": {"local", "node"},  # tests/mount/kinds*.sh
    "topicfs": {"node"},  # tests/foreign/far_topicfs.sh
    "kafka": {"kafka"},  # tests/foreign/far_apache.sh
}


def test_sources(node: Node) -> None:
    """After all parts of a run."""
    rows = {name for file in FOLDER.glob("*.c")
            for name in re.findall(r"\bconst struct source_ops (\w+?)(?:_source)? =", file.read_text())}
    check("each source of records has a run", sorted(rows ^ {name for run in SOURCES_OF_RUN.values() for name in run}))
    run = "node" if node.way != "far" else "kafka" if node.is_kafka else "topicfs"
    check(f"all kinds were tried on the sources {sorted(SOURCES_OF_RUN[run])}",
          sorted(SOURCES_OF_RUN[run] ^ node.sources_tried))
