# SPDX-License-Identifier: Apache-2.0
"""What a topic's JSON Schemas say about how a field's name and values are written."""
import json
import re
from pathlib import Path
from typing import Any, Iterator

Part = tuple[Any, Any]  # A part of a schema, and the whole schema.


def alternatives(part: Any, root: Any, seen: set[int]) -> Iterator[Part]:
    if not isinstance(part, dict) or id(part) in seen:
        return
    seen.add(id(part))
    if str(part.get("$ref")).startswith("#"):
        target = root
        for step in part["$ref"].split("/")[1:]:
            target = target.get(step) if isinstance(target, dict) else None
        yield from alternatives(target, root, seen)
    for branches in map(part.get, ("anyOf", "oneOf", "allOf")):
        for branch in branches if isinstance(branches, list) else []:
            yield from alternatives(branch, root, seen)
    yield part, root


class Spelling:
    def __init__(self, versions: list[Part]) -> None:
        """The oldest version comes first."""
        self.parts = [found for part, root in versions for found in alternatives(part, root, set())]
        choice: dict[str, Any] = next((part for part, _ in reversed(self.parts) if "x-topicfs-type" in part), {})
        self.type, self.thousands, self.date_order = (choice.get(f"x-topicfs-{word}") for word in ("type", "thousands", "date-order"))
        self.is_proposed = self.type is not None and self.type == choice.get("x-topicfs-inferred")
        self.properties: dict[str, list[Part]] = {}
        for part, root in self.parts:
            for name, member in part["properties"].items() if isinstance(part.get("properties"), dict) else []:
                self.properties.setdefault(name, []).append((member, root))
        self.members: dict[str, tuple[str, Spelling]] = {}
        self.of_entries: Spelling | None = None

    def member(self, field: str) -> tuple[str, "Spelling"]:
        """Also returns the field's name in the record. In the table files it may have lost its dots, and gained a suffix."""
        if field not in self.members:
            names = (name for wanted in (field, re.sub(r"_\d+$", "", field)) for name in sorted(self.properties)
                     if name.replace(".", "_") == wanted)
            name = field if field in self.properties else next(names, field)
            self.members[field] = name, Spelling(self.properties.get(name, []))
        return self.members[field]

    def entries(self) -> "Spelling":
        if self.of_entries is None:
            self.of_entries = Spelling([(part.get(word), root) for part, root in self.parts for word in ("items", "additionalProperties")])
        return self.of_entries


def read_spelling(topic: Path, side: str) -> Spelling:
    """The side is key or value."""
    versions = sorted((topic.parent / ".schemas" / f"{topic.name}-{side}").glob("[0-9]*"), key=lambda path: (len(path.name), path.name))
    texts = [path.read_bytes().lstrip() for path in versions if path.name.isdigit()]
    schemas = [json.loads(text) for text in texts if text.startswith(b"{")]
    return Spelling([(schema, schema) for schema in schemas])
