# SPDX-License-Identifier: Apache-2.0
"""A topic without users. It shows that a node has applied retention, and which guards the nodes hold."""
from sweep.batches import make_batch
from sweep.client import REQUEST_MS, Wrong
from sweep.topics import EARLIEST

from .logins import DELETION_DISABLED, codes_in
from .settings import GUARDS, KEEP_ALL
from .world import World, require

NAME = "witness"
WITNESS = NAME, 0


def create_witness(world: World) -> None:
    if world.client.state_of(WITNESS)["LeaderId"] < 0:
        world.create_topic(NAME, [node.number for node in world.nodes], 1, KEEP_ALL | {"retention.ms": 1})


def await_retention(world: World) -> None:
    """The leader removes two records, one after the other. In between it has checked all its other partitions."""
    for _ in range(2):
        data = [{"Name": NAME, "PartitionData": [{"Records": make_batch([(None, b"brief")], world.now_ms())}]}]
        answer = world.client.insist(WITNESS, "produce", 8, {"Acks": -1, "TimeoutMs": REQUEST_MS, "TopicData": data})
        offset = answer["Responses"][0]["PartitionResponses"][0]["BaseOffset"]
        require("retention acts on the witness", lambda: world.offset_at(WITNESS, EARLIEST) > offset)


def check_guards(world: World) -> None:
    if not GUARDS.items() <= world.agreed.items():
        return
    for node in world.running():
        if (value := world.setting_on(node, NAME, "min.insync.replicas")["Value"]) != GUARDS["min.insync.replicas"]:
            raise Wrong(f"node {node.number} has min.insync.replicas={value}")
        codes = codes_in(world.client.ask_node(node.number, "delete_topics", 5, {"TopicNames": [NAME], "TimeoutMs": REQUEST_MS}))
        if codes != {DELETION_DISABLED}:
            raise Wrong(f"node {node.number} answers the deletion of a topic with {codes or 'success'}")
