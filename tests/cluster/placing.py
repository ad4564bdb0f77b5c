# SPDX-License-Identifier: Apache-2.0
"""Places partitions as an operator does: placing.py HOST:PORT create|move TOPIC PARTITION=NODE,NODE..."""
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "hostile"))
import kafka

ALTER_PARTITION_REASSIGNMENTS = 45
TIMEOUT_MS = 60000


def create(connection: kafka.Connection, topic: str, places: dict[int, list[bytes]]) -> list[str]:
    """Returns the reasons of refusals, as move does."""
    partitions = [kafka.int32(index) + kafka.array(nodes) for index, nodes in places.items()]
    entry = kafka.string(topic) + kafka.int32(-1) + kafka.int16(-1) + kafka.array(partitions) + kafka.array([])
    reader = connection.ask(kafka.CREATE_TOPICS, 4, kafka.array([entry]) + kafka.int32(TIMEOUT_MS) + kafka.int8(0))
    reader.int32(), reader.int32(), reader.string()
    error = reader.int16()
    return [f"error {error}: {reader.string()}"] if error else []


def move(connection: kafka.Connection, topic: str, places: dict[int, list[bytes]]) -> list[str]:
    partitions = [kafka.int32(index) + kafka.compact_array(nodes) + kafka.NO_TAGS for index, nodes in places.items()]
    entry = kafka.compact(topic) + kafka.compact_array(partitions) + kafka.NO_TAGS
    body = kafka.int32(TIMEOUT_MS) + kafka.compact_array([entry]) + kafka.NO_TAGS
    connection.send(kafka.request(ALTER_PARTITION_REASSIGNMENTS, 0, body, header_version=2))
    reader = connection.answer(flexible=True)
    reader.int32()
    error, reason = reader.int16(), reader.compact()
    if error:
        return [f"error {error}: {reason}"]
    reader.uvarint(), reader.compact()
    answers = [(reader.int32(), reader.int16(), reader.compact(), reader.uvarint()) for _ in range(reader.uvarint() - 1)]
    return [f"partition {index}: error {error}: {reason}" for index, error, reason, _ in answers if error]


def main() -> None:
    address, command, topic, *words = sys.argv[1:]
    host, port = address.split(":")
    places = {int(index): [kafka.int32(int(node)) for node in nodes.split(",")]
              for index, nodes in (word.split("=") for word in words)}
    with kafka.Connection(int(port), timeout=2 * TIMEOUT_MS // 1000, host=host) as connection:
        refusals = {"create": create, "move": move}[command](connection, topic, places)
    if refusals:
        sys.exit(f"{topic}: {'; '.join(refusals)}")


main()
