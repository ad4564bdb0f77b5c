# SPDX-License-Identifier: Apache-2.0
"""A member of the share group "work": share_worker.py make|work|fail|hold ADDRESS,...

It reads partition 0 of "jobs", whose record at offset N is the number N + 1. `work` rejects multiples of 10, releases
the job 7 each time, and accepts the others. `fail` releases every job. `hold` acknowledges nothing.
These three print each job with its delivery count, follow the leader, and run until they are killed.
`make` tries once to make the group with the start offset 0."""
import pathlib
import sys
import time
import uuid
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "clients" / "beside"))
from protocol import Connection  # noqa: E402  pylint: disable=wrong-import-position

ACCEPT, RELEASE, REJECT = 1, 2, 3
PAUSE_SECONDS = 0.05


def verdict(job: int) -> int:
    if sys.argv[1] == "fail":
        return RELEASE
    return REJECT if job % 10 == 0 else RELEASE if job == 7 else ACCEPT


def run_session(address: str, works: bool) -> None:
    """Returns at the first error."""
    connection = Connection(address)
    with connection.socket:
        topic = connection.ask("metadata", 12, {"Topics": [{"Name": "jobs"}]})["Topics"][0]
        member = str(uuid.uuid4())
        batches: list[dict[str, Any]] = []
        for epoch in range(sys.maxsize):
            answer = connection.ask("share_fetch", 2, {
                "GroupId": "work", "MemberId": member, "ShareSessionEpoch": epoch, "MaxWaitMs": 200, "MinBytes": 1,
                "MaxRecords": 10, "BatchSize": 10, "ShareAcquireMode": 1,
                "Topics": [{"TopicId": topic["TopicId"], "Partitions": [{"AcknowledgementBatches": batches}]}]})
            parts = [part for one in answer["Responses"] for part in one["Partitions"]]
            if answer["ErrorCode"] or any(part["ErrorCode"] for part in parts):
                return
            batches = []
            for run in (run for part in parts for run in part["AcquiredRecords"]):
                jobs = range(run["FirstOffset"] + 1, run["LastOffset"] + 2)
                print("".join(f"{job} {run['DeliveryCount']}\n" for job in jobs), end="", flush=True)
                if works:
                    batches.append({"FirstOffset": run["FirstOffset"], "LastOffset": run["LastOffset"],
                                    "AcknowledgeTypes": list(map(verdict, jobs))})
            if not works and any(part["AcquiredRecords"] for part in parts):
                connection.socket.recv(1)


def make_group(address: str) -> bool:
    connection = Connection(address)
    connection.ask("find_coordinator", 4, {"CoordinatorKeys": ["work"]})
    answer = connection.ask("alter_share_group_offsets", 0,
                            {"GroupId": "work", "Topics": [{"TopicName": "jobs", "Partitions": [{}]}]})
    return not answer["ErrorCode"] and not answer["Responses"][0]["Partitions"][0]["ErrorCode"]


def wait_for_leaders() -> None:
    """Tries each node in turn. Only the leader keeps the session going."""
    while True:
        for address in sys.argv[2].split(","):
            try:
                run_session(address, sys.argv[1] != "hold")
            except OSError as error:
                print(f"{address}: {error}", file=sys.stderr)
        time.sleep(PAUSE_SECONDS)


if __name__ == "__main__":
    if sys.argv[1] == "make":
        sys.exit(0 if any(map(make_group, sys.argv[2].split(","))) else 1)
    wait_for_leaders()
