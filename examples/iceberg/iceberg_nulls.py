# SPDX-License-Identifier: Apache-2.0
"""Keeps a null list or map of structs null. pyiceberg 0.12 makes it empty whenever it reads or writes rows."""
import contextlib
from typing import Any, Callable, Iterator

import pyarrow as arrow
import pyarrow.compute as compute
from pyiceberg.io.pyarrow import ArrowProjectionVisitor as Visitor


def with_nulls(visit: Callable[..., Any]) -> Callable[..., Any]:
    def restore(visitor: Visitor, kind: Any, source: arrow.Array, *children: Any) -> Any:
        result = visit(visitor, kind, source, *children)
        if result is None or result.null_count == source.null_count:
            return result
        return result.take(compute.if_else(source.is_valid(), compute.indices_nonzero(arrow.repeat(True, len(source))), None))
    return restore


@contextlib.contextmanager
def keeping_nulls() -> Iterator[None]:
    originals = Visitor.list, Visitor.map
    Visitor.list, Visitor.map = map(with_nulls, originals)
    try:
        yield
    finally:
        Visitor.list, Visitor.map = originals
