# SPDX-License-Identifier: Apache-2.0
"""Requests for share_state.sh: share_state.py BOOTSTRAP COMMAND [ARGUMENT]. The group is "g", the topic "jobs"."""
import base64
import sys
import time
from pathlib import Path
from typing import Any, Callable

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "clients" / "beside"))
import protocol

PARTITIONS = range(6)
KEPT = 10
RETRIABLE = {14, 15, 16}
Fields = dict[str, Any]


def ask_once(address: str, name: str, version: int, body: Fields) -> Fields:
    connection = protocol.Connection(address)
    with connection.socket:
        return connection.ask(name, version, body)


def ask(key: str, name: str, version: int, body: Fields, part_of: Callable[[Fields], Fields]) -> Fields:
    """Asks the coordinator of a group or a share partition until one answers. Gives the part that has the error."""
    deadline = time.monotonic() + 90
    while time.monotonic() < deadline:
        for address in sys.argv[1].split(","):
            try:
                found = ask_once(address, "find_coordinator", 6,
                                 {"KeyType": 2 if ":" in key else 0, "CoordinatorKeys": [key]})["Coordinators"][0]
                if found["ErrorCode"] == 0:
                    part = part_of(ask_once(f"{found['Host']}:{found['Port']}", name, version, body))
                    if part["ErrorCode"] not in RETRIABLE:
                        return part
            except (OSError, EOFError):
                continue
    sys.exit(f"no coordinator answers {name}")


def ask_state(name: str, topic_id: bytes, part: Fields) -> Fields:
    key = f"g:{base64.urlsafe_b64encode(topic_id).decode().rstrip('=')}:{part['Partition']}"
    return ask(key, name, 0 if name.startswith("read") else 1,
               {"GroupId": "g", "Topics": [{"TopicId": topic_id, "Partitions": [part]}]},
               lambda answer: answer["Results"][0]["Partitions"][0])


def offsets() -> Fields:
    return ask("g", "describe_share_group_offsets", 1, {"Groups": [{"GroupId": "g", "Topics": None}]},
               lambda answer: answer["Groups"][0])


def batch(step: int) -> Fields:
    return {"FirstOffset": 2 * step + 1, "LastOffset": 2 * step + 1, "DeliveryState": 2, "DeliveryCount": 1,
            "DueTimestamp": 0, "WaitMs": 0}


def start_after(steps: int) -> int:
    return 2 * max(steps - KEPT, 0)


def expect(topic_id: bytes, partition: int, steps: int) -> int:
    """Checks that the partition has exactly what so many steps wrote. Gives its state epoch."""
    state = ask_state("read_share_group_state", topic_id, {"Partition": partition, "LeaderEpoch": 0})
    wanted = (0, start_after(steps), [batch(step) for step in range(max(steps - KEPT, 0), steps)])
    assert (state["ErrorCode"], state["StartOffset"], state["StateBatches"]) == wanted, (partition, steps, state)
    return int(state["StateEpoch"])


def write(stop: Path) -> None:
    """Plays the partitions' leader until the file exists, and prints the number of each finished step."""
    topic_id = offsets()["Topics"][0]["TopicId"]
    steps = 0
    while not stop.exists():
        for partition in PARTITIONS:
            part = {"Partition": partition, "StateEpoch": expect(topic_id, partition, steps), "LeaderEpoch": 0,
                    "StartOffset": start_after(steps + 1), "DeliveryCompleteCount": 0, "StateBatches": [batch(steps)]}
            assert ask_state("write_share_group_state", topic_id, part)["ErrorCode"] == 0
        steps += 1
        print(steps, flush=True)


def reset() -> None:
    asked = [{"PartitionIndex": partition, "StartOffset": 0} for partition in PARTITIONS]
    part = ask("g", "alter_share_group_offsets", 0,
               {"GroupId": "g", "Topics": [{"TopicName": "jobs", "Partitions": asked}]},
               lambda answer: answer if answer["ErrorCode"] else answer["Responses"][0]["Partitions"][0])
    assert part["ErrorCode"] == 0, part


def verify(steps: int) -> None:
    topic = offsets()["Topics"][0]
    assert [part["StartOffset"] for part in topic["Partitions"]] == [start_after(steps)] * len(PARTITIONS), topic
    for partition in PARTITIONS:
        expect(topic["TopicId"], partition, steps)


def delete() -> None:
    topic_id = offsets()["Topics"][0]["TopicId"]
    assert ask("g", "delete_groups", 2, {"GroupsNames": ["g"]}, lambda answer: answer["Results"][0])["ErrorCode"] == 0
    for partition in PARTITIONS:
        assert ask_state("read_share_group_state", topic_id, {"Partition": partition})["ErrorCode"] == 42


def main() -> None:
    command = sys.argv[2]
    if command == "write":
        write(Path(sys.argv[3]))
    elif command == "verify":
        verify(int(sys.argv[3]))
    elif command == "lag":
        print(*(part["Lag"] for topic in offsets()["Topics"] for part in topic["Partitions"]))
    else:
        {"reset": reset, "delete": delete}[command]()


main()
