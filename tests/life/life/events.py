# SPDX-License-Identifier: Apache-2.0
"""The events. Each returns when it has had its effect, and tells the ledgers what it may have removed."""
import re
import shutil
import signal
import socket
import struct
from contextlib import ExitStack, suppress
from functools import partial
from typing import Callable, NamedTuple

from sweep.batches import stored_records
from sweep.client import REQUEST_MS, Failed, Place, Wrong
from sweep.nodes import DAY_MS, Node, port_of
from sweep.topics import EARLIEST, LATEST
from wire import FAULTS

from .contents import directory_of
from .damage import Damage
from .hosts import inside
from .judge import Record
from .readers import Bookmark
from .settings import AUTHORIZER, POLICIES, POLICY, RETENTION_KEYS, RULES, harmful_value, policy_in, with_unit
from .stage import Stage
from .story import Options
from .witness import WITNESS, await_retention, check_guards, create_witness
from .world import NEVER_MS, SECONDS, TOPICFS, Topic, require
from .writers import BATCH_RECORDS, BATCHES

HARMFUL_KEYS = ["log.retention.ms", "log.retention.bytes", POLICY]
REQUEST_TIMED_OUT = 7
ROLLED_BYTES = 8000  # A segment of the smallest records.


def topics_of(stage: Stage, event: str) -> list[Topic]:
    return [topic for topic in stage.topics.values() if topic.policy in EVENTS[event].policies]


def segments_of(node: Node, place: Place) -> list[int]:
    return sorted(int(file.stem) for file in node.data.glob("%s-%d/*.log" % place))


def retention(stage: Stage, by: str = "size") -> None:
    """By size it keeps about a segment. By age it may leave nothing."""
    stage.turn()  # Now each partition has more than that.
    topics, key = topics_of(stage, "retention"), RETENTION_KEYS[by]
    starts = {place: stage.offset_at(place, EARLIEST) for topic in topics for place in topic.places}
    for topic in topics:
        for place in topic.places:
            topic.ledger.allow_start(place[1], stage.offset_at(place, LATEST) - (topic.segment_records if by == "size" else 0))
        stage.configure(topic, key, topic.segment_bytes if by == "size" else 1)
    require("retention acts", lambda: all(stage.offset_at(place, EARLIEST) > start for place, start in starts.items()))
    for topic in topics:
        stage.configure(topic, key, None if topic.inherits else -1)


def delete_before(stage: Stage, place: Place, start: int) -> None:
    """As in Kafka, the answer waits for each replica whose node is up. With a bad link only the leader must have the new start."""
    asked = {"Topics": [{"Name": place[0], "Partitions": [{"PartitionIndex": place[1], "Offset": start}]}], "TimeoutMs": REQUEST_MS}
    if not stage.bad_nodes:
        stage.client.insist(place, "delete_records", 1, asked)
        return

    def is_deleted() -> bool:
        try:
            stage.client.ask(place, "delete_records", 1, asked | {"TimeoutMs": 500})
        except Failed as failure:
            return f"answers error {REQUEST_TIMED_OUT} " in str(failure) and stage.offset_at(place, EARLIEST) >= start
        return True

    require(f"the leader of {place} deletes the records", is_deleted)


def delete_records(stage: Stage, keep: str = "30") -> None:
    for topic in topics_of(stage, "delete-records"):
        for index, records in enumerate(topic.ledger.partitions):
            start = records[-1 - int(keep)].offset + 1
            topic.ledger.allow_start(index, start)
            delete_before(stage, (topic.name, index), start)


def write_spent_segments(stage: Stage, count: int) -> None:
    for topic in topics_of(stage, "compaction"):
        topic.spent_segments = count
    stage.turn()
    for topic in stage.topics.values():
        topic.spent_segments = 0


def first_replaced(turn: list[Record]) -> Record:
    """A turn has so few keys that more than a segment of records follows the first that comes again, however they are batched."""
    firsts: dict[bytes | None, Record] = {}
    return next(firsts[record.key] for record in turn if firsts.setdefault(record.key, record) is not record)


def compaction(stage: Stage, empties: str = "0") -> None:
    """It `empties` at least so many segments in a row. The cleaner is held back between these events, so that the judge can
    demand every other record."""
    if int(empties):
        write_spent_segments(stage, int(empties))
    topics = topics_of(stage, "compaction")
    stage.has_loose_cleaner |= bool(stage.bad_nodes)
    for topic in topics:
        topic.ledger.allow_compaction(stage.day)
        stage.configure(topic, "min.compaction.lag.ms", 0)
    for topic in topics:
        for place in topic.places:
            replaced = first_replaced(topic.ledger.partitions[place[1]][-BATCHES * BATCH_RECORDS:])
            for node in stage.holders_of(place):
                require(f"node {node.number} compacts {place}", lambda: all(
                    record.offset != replaced.offset for record in stored_records(node.data / ("%s-%d" % place))))
        stage.configure(topic, "min.compaction.lag.ms", NEVER_MS)


def tiering(stage: Stage) -> None:
    topics = topics_of(stage, "tiering")
    ends = {place: stage.offset_at(place, LATEST) for topic in topics for place in topic.places}
    for topic in topics:
        stage.configure(topic, "remote.storage.enable", "true")
        stage.configure(topic, "local.retention.bytes", 1)
    stage.turn()
    for place, end in ends.items():
        for node in stage.holders_of(place):
            require(f"old segments of {place} leave node {node.number}",
                    lambda: min(segments_of(node, place), default=0) > end - BATCHES * BATCH_RECORDS)


def bookmarks(stage: Stage) -> list[Bookmark]:
    return [user for user in stage.users if isinstance(user, Bookmark)]


def days(stage: Stage, empties: str = "0") -> None:
    """Two days pass. Users work and the cleaner runs, before and after the clocks jump."""
    for user in bookmarks(stage):  # The trash keeps a group for one day.
        stage.ask(user, user.undelete)
    compaction(stage)
    stage.day += 2
    for topic in topics_of(stage, "compaction"):  # No lag holds back the removal of tombstones that are cleaned already.
        topic.ledger.allow_compaction(stage.day)
    with (stage.home / "later").open("r+b") as file:
        file.write(struct.pack("q", stage.day * DAY_MS // 1000))
    stage.upsets += 1
    stage.has_slept = True
    stage.turn()
    stage.has_slept = False
    compaction(stage, empties)


def chosen(stage: Stage, node: str) -> list[Node]:
    return stage.running() if node == "each" else [stage.nodes[int(node) - 1]]


def end(stage: Stage, node: Node, number: signal.Signals) -> None:
    stage.upsets += 1
    node.send(number)
    if (status := node.wait_for_end()) != (-number if number == signal.SIGKILL else 0):
        raise Failed(f"node {node.number} has the status {status} after {number.name}")


def start(stage: Stage, node: Node) -> None:
    with stage.trying():
        node.take_over()
        if not node.wait_for_start():
            raise Failed(f"node {node.number} does not start: {node.lines()[-1:]}")
        stage.settle()


def end_and_start(stage: Stage, node: Node, number: signal.Signals = signal.SIGUSR2) -> None:
    with stage.trying():
        end(stage, node, number)
        start(stage, node)


def restart(stage: Stage, node: str = "each", number: signal.Signals = signal.SIGUSR2) -> None:
    """The mount and its open files stay."""
    for one in chosen(stage, node):
        with stage.writing():
            end_and_start(stage, one, number)


def kill(stage: Stage, node: str = "each") -> None:
    restart(stage, node, signal.SIGKILL)


def upgrade(stage: Stage) -> None:
    for node in stage.nodes:
        node.program = TOPICFS
        restart(stage, str(node.number))
    stage.has_old_nodes = False


def away(stage: Stage, node: str) -> None:
    """The node stops, and its mount ends. It stays away until the line `back`."""
    for one in chosen(stage, node):
        stage.leave(one.mount)
        end(stage, one, signal.SIGTERM)
        one.kill()
        stage.client.informant = (stage.running() or [one])[-1]


def back(stage: Stage) -> None:
    for node in stage.nodes:
        if node.process is None:
            start(stage, node)


def stop(stage: Stage, node: str = "each") -> None:
    for one in chosen(stage, node):
        away(stage, str(one.number))
        start(stage, one)


def reassign(stage: Stage, change: Callable[[list[int]], list[int]], *others: Place) -> None:
    places = [place for topic in stage.topics.values() for place in topic.places]
    wanted = {place: change(stage.replicas_of(place)) for place in [*places, *stage.internal_places, *others]}

    def is_done() -> bool:
        stage.client.ask_node(stage.client.informant.number, "elect_leaders", 1, {"TopicPartitions": None, "TimeoutMs": REQUEST_MS})
        return all(stage.replicas_of(place) == nodes and stage.client.state_of(place)["LeaderId"] == nodes[0]
                   for place, nodes in wanted.items())

    stage.upsets += 1
    with stage.writing():
        for (name, index), nodes in wanted.items():
            stage.administer("alter_partition_reassignments", 0,
                             Topics=[{"Name": name, "Partitions": [{"PartitionIndex": index, "Replicas": nodes}]}])
        require("the partitions have their new replicas and leaders", is_done)


def let_lead(stage: Stage, node: Node, *others: Place) -> None:
    reassign(stage, lambda nodes: sorted(nodes, key=lambda number: number != node.number), *others)


def move(stage: Stage) -> None:
    """Each replica moves to the next node. So of two replicas, one node loses its own and another gains one."""
    reassign(stage, lambda nodes: [number % len(stage.nodes) + 1 for number in nodes])


def elect(stage: Stage) -> None:
    reassign(stage, lambda nodes: nodes[1:] + nodes[:1])


def add_partition(stage: Stage) -> None:
    for topic in stage.topics.values():
        stage.administer("create_partitions", 1, TimeoutMs=REQUEST_MS, Topics=[{
            "Name": topic.name, "Count": len(topic.places) + 1, "Assignments": [{"BrokerIds": stage.replicas_of((topic.name, 0))[::-1]}]}])
        topic.ledger.partitions.append([])


def absence(stage: Stage, node: str, empties: str = "0") -> None:
    """The node misses tombstones and markers for longer than delete.retention.ms."""
    away(stage, node)
    stage.turn()
    days(stage, empties)
    back(stage)


def begin_scrub(stage: Stage) -> None:
    for node in stage.running():
        stage.run("sh", "-c", 'echo scrub > "$0"', node.mount / ".brokers" / str(node.number) / ".ctl")


def scrub(stage: Stage) -> None:
    """Each node checks all its records, and compares the partitions that it leads."""
    def has_ended(node: Node) -> bool:
        metrics = dict(re.findall(r"^topicfs_(\w+) (\S+)$", stage.run("cat", node.mount / ".metrics").decode(), re.M))
        if metrics["replicas_differ_partitions"] != "0":
            raise Wrong(f"node {node.number} says that replicas differ")
        return metrics["scrub_running"] == metrics["scrub_uncompared_partitions"] == "0"

    with stage.writing():
        begin_scrub(stage)
    for node in stage.running():
        require(f"the scrub of node {node.number} ends", lambda: has_ended(node))


def places_on(stage: Stage, node: Node) -> list[Place]:
    places = [place for topic in stage.topics.values() for place in topic.places]
    return [place for place in places + stage.internal_places if node in stage.holders_of(place)]


def flip_stopped(stage: Stage, node: Node) -> None:
    """The node finds the damage without a reader or an order. It patches each log that is not compacted."""
    damage, places = Damage(stage), places_on(stage, node)
    away(stage, str(node.number))
    earlier = len(node.lines())
    for place in places:
        damage.flip(node, place, 0)
    start(stage, node)
    damage.await_repair()
    for name, index in places:
        events = re.findall(rf"event=(log_damaged|begun_anew) .*topic={name} partition={index}\b", "\n".join(node.lines()[earlier:]))
        if events != ["log_damaged"] and not stage.topics[name].is_compacted:
            raise Wrong(f"node {node.number} reports {events} for one damaged batch of {name}/{index}")
    if strays := [folder for other in stage.nodes for folder in other.data.glob("*-stray")]:
        raise Wrong(f"the repair leaves {strays[0]} behind")


def flip(stage: Stage, node: str, when: str = "running") -> None:
    """A bit changes in each replica of a node that is `running` or `stopped`."""
    damage, [one] = Damage(stage), chosen(stage, node)
    if when == "stopped":
        flip_stopped(stage, one)
        return
    for place in places_on(stage, one):
        damage.flip(one, place, 0)
    stage.has_young_damage = True
    stage.turn()  # A reader may meet the damage first.
    stage.has_young_damage = False
    with stage.writing():
        begin_scrub(stage)
    damage.await_repair()


def lose(stage: Stage, node: str, segments: str = "oldest", also: str = "nothing") -> None:
    """A stopped node loses segments. It may also lose their `list`, or its `era` to an operator's `rm -r *-delete`."""
    damage, [one] = Damage(stage), chosen(stage, node)
    places = places_on(stage, one)
    away(stage, node)
    for place in places:
        damage.lose(one, place, {"oldest": slice(2), "newest": slice(-1, None)}[segments])
        if also == "list":
            (directory_of(one, place) / "topicfs.segments").unlink(missing_ok=True)
    if also == "era":
        for folder in one.data.glob("*-delete"):
            shutil.rmtree(folder)
    with stage.writing():
        start(stage, one)
    damage.await_repair()
    stage.settle()
    let_lead(stage, one)  # A leader's loss could spread.


def flip_everywhere(stage: Stage, batches: str) -> None:
    """A bit changes in every replica: in `different` batches, or in the `same` one, which only the backup can give back."""
    damage, places = Damage(stage), [place for topic in stage.topics.values() for place in topic.places]
    ends = []
    for _ in stage.nodes:
        stage.turn()
        ends.append({place: stage.offset_at(place, LATEST) for place in places})
    stage.turn()
    stage.turn()
    if batches == "same":
        stage.run(TOPICFS, "backup", "now", "--bootstrap-server", stage.brokers)
    for place in places:
        for number, node in enumerate(stage.holders_of(place)):
            damage.flip(node, place, ends[0 if batches == "same" else number][place])
    with stage.writing():
        begin_scrub(stage)
    damage.await_repair()


def tidy(stage: Stage) -> None:
    """A tool tries to remove all groups. Each must keep its offsets."""
    for node in stage.running():
        status = stage.run("sh", "-c", 'find "$0" -mindepth 1 -delete; echo $?', node.mount / ".groups")
        if status != b"1\n" and any(user.deleted_after is None for user in bookmarks(stage)):
            raise Wrong(f"find ends with status {status.decode().strip()} on node {node.number}")


def rmdir(stage: Stage) -> None:
    """The groups of the bookmarks are deleted. They are brought back from the trash in a turn of the next event."""
    for user in bookmarks(stage):
        stage.ask(user, user.delete)


def write_key(node: Node, key: str, value: str | None) -> None:
    node.settings.pop(key, None)
    if value is not None:
        node.settings[key] = value


def wrong_keys(stage: Stage, node: Node) -> list[str]:
    return [key for key in {*stage.agreed, *HARMFUL_KEYS} if node.settings.get(key) != stage.agreed.get(key)]


def correct(stage: Stage, node: str = "each") -> None:
    """A node whose file is wrong gets the agreed keys again, and restarts."""
    for one in chosen(stage, node):
        if keys := wrong_keys(stage, one):
            for key in keys:
                write_key(one, key, stage.agreed.get(key))
            restart(stage, str(one.number))


def enforce(stage: Stage) -> None:
    """One node after the other begins to enforce the stored rules. The users take a turn after each."""
    assert stage.agreed.get(AUTHORIZER) == "", "the story's first line needs rules=stored"
    stage.agreed |= RULES["key"]
    for node in stage.nodes:
        correct(stage, str(node.number))
        stage.turn()


def let_do_harm(stage: Stage, node: Node) -> None:
    """The node leads all that it can, and applies retention. No ledger is told, so each removal is a fault."""
    create_witness(stage)
    let_lead(stage, node, WITNESS)
    await_retention(stage)
    stage.turn()
    check_guards(stage)


def require_difference(stage: Stage, key: str) -> None:
    for node in stage.running():
        require(f"the health of node {node.number} names {key}", lambda: re.search(
            f"^settings differ.*{re.escape(key)}", stage.run("cat", node.mount / ".health").decode(), re.M))


def restart_with(stage: Stage, node: str, key: str, value: str | None, by: str) -> None:
    """One file stays right in this key, or the change would be agreed. The wrong one stays until the line `correct`."""
    [one] = chosen(stage, node)
    others = [other for other in stage.nodes if other is not one]
    if all(key in wrong_keys(stage, other) for other in others):
        correct(stage, str(others[0].number))
    write_key(one, key, value)
    EVENTS[by].happen(stage, node)
    let_do_harm(stage, one)
    if key != POLICY or policy_in(one.settings) != policy_in(stage.agreed):
        require_difference(stage, key)


def omit(stage: Stage, node: str, key: str, by: str = "restart") -> None:
    assert key in stage.agreed, f"the nodes' files have no {key}"
    restart_with(stage, node, key, None, by)


def differ(stage: Stage, node: str, key: str, by: str = "restart") -> None:
    """The node gets a retention that keeps next to nothing, or the other policy."""
    restart_with(stage, node, key, harmful_value(stage.agreed, key), by)


def roll(stage: Stage, node: str = "1", by: str = "size") -> None:
    """All files get a short retention, which must act only after the last node, `node`. Then they get the old one again."""
    correct(stage)
    key, limit, [last] = f"log.{RETENTION_KEYS[by]}", {"size": ROLLED_BYTES, "age": 1}[by], chosen(stage, node)
    others = [other for other in stage.nodes if other is not last]
    for other in others:
        write_key(other, key, with_unit(key, limit))
        restart(stage, str(other.number))
    if others:
        let_do_harm(stage, others[0])
        require_difference(stage, key)
    else:
        stage.turn()  # Now each partition has more than the limit.
    topics = [topic for topic in topics_of(stage, "retention") if topic.inherits]
    starts = {place: stage.offset_at(place, EARLIEST) for topic in topics for place in topic.places}
    # From here on nobody writes, because records could go before the ledger has learnt their offsets.
    write_key(last, key, with_unit(key, limit))
    end_and_start(stage, last)
    require("the agreed retention acts", lambda: all(stage.offset_at(place, EARLIEST) > start for place, start in starts.items()))
    for one in stage.nodes:
        write_key(one, key, stage.agreed.get(key))
        end_and_start(stage, one)
    for topic in topics:
        kept = topic.segment_records * ROLLED_BYTES // topic.segment_bytes if by == "size" else 0
        for place in topic.places:
            topic.ledger.allow_start(place[1], stage.offset_at(place, LATEST) - kept)


def network(stage: Stage, fault: str, at: str = "other") -> None:
    """The fault lasts until the line `heal`. Of a link's ends either may step back, but not the controller."""
    wire, hits = stage.cluster.wire, FAULTS[fault].hits
    assert wire and not stage.has_fault, "the story's first line needs wire=yes, and an earlier fault the line heal"
    controller = int(stage.run("cat", stage.nodes[0].mount / ".cluster/controller"))
    lower, higher = (node.number for node in stage.nodes if node.number != controller)
    if hits == "link":
        hit, others = higher, [controller if at == "controller" else lower]
    else:
        hit, others = (controller, [lower, higher]) if at == "controller" else (higher, [controller, lower])
    with (stage.home / "programs.log").open("a") as log:
        print(f"node {controller} is the controller; {fault} hits node {hit} and {others}", file=log)
    if not fault.startswith("name-server"):  # These hit all nodes alike.
        stage.give_up_on([stage.nodes[number - 1] for number in ([lower, higher] if (hits, at) == ("link", "other") else [hit])])
    stage.has_fault = stage.had_fault = True
    stage.upsets += 1
    with stage.writing():
        wire.apply(fault, hit, others)


def heal(stage: Stage) -> None:
    if stage.cluster.wire and stage.has_fault:
        stage.upsets += 1
        with stage.writing():
            stage.cluster.wire.heal()
        stage.count_on_all()


def flood(stage: Stage) -> None:
    """A client begins requests that add up to twice the limit of node 1, and never ends them. The users take a turn meanwhile."""
    assert stage.limit, "the story's first line needs the option tight"
    if stage.nodes[0] not in stage.running():
        return
    unfinished = struct.pack(">i", 2 << 20) + bytes(1 << 20)
    with ExitStack() as held:
        for _ in range(2 * stage.limit.mib):
            with inside(stage.nodes[0]), suppress(ConnectionError):  # The node closes what holds too much.
                held.enter_context(socket.create_connection(("127.0.0.1", port_of(1)), SECONDS)).sendall(unfinished)
        stage.turn()


def missing_ends(stage: Stage) -> list[str]:
    """A story may end during a fault, while a node is away, or with a wrong file."""
    lasts = {"heal": stage.has_fault, "back": any(node.process is None for node in stage.nodes),
             "correct": any(wrong_keys(stage, node) for node in stage.nodes)}
    return [verb for verb, is_missing in lasts.items() if is_missing]


class Event(NamedTuple):
    happen: Callable[..., None]
    choices: dict[str, list[str]] = {}  # The values of its options.
    needs: Options = {}  # Options of the story's first line.
    policies: tuple[str, ...] = POLICIES  # It concerns the topics with such a cleanup.policy.
    needs_all_nodes: bool = False


ANY_NODE = {"node": ["1", "2", "3", "each"]}
ONE_NODE = {"node": ["1", "2", "3"]}
ANY_END = {"by": ["restart", "kill", "stop"]}
EMPTIES = {"empties": ["0", "12"]}  # librdkafka gives up after ten fetches without a record.
THREE = {"nodes": "3"}
DELETING = ("delete", "compact,delete")
EVENTS = {
    "retention": Event(retention, {"by": ["size", "size", "age"]}, policies=DELETING),
    "delete-records": Event(delete_records, {"keep": ["0", "30", "100"]}, policies=DELETING),
    "compaction": Event(compaction, EMPTIES, policies=("compact", "compact,delete")),
    "tiering": Event(tiering, needs={"backup": "yes"}, policies=("delete",)),
    "days": Event(days, EMPTIES),
    "restart": Event(restart, ANY_NODE, needs_all_nodes=True),
    "kill": Event(kill, ANY_NODE, needs_all_nodes=True),
    "stop": Event(stop, ANY_NODE, needs_all_nodes=True),
    "upgrade": Event(upgrade, needs={"release": "yes"}, needs_all_nodes=True),
    "away": Event(away, ONE_NODE, THREE, needs_all_nodes=True),
    "back": Event(back),
    "move": Event(move, needs=THREE, needs_all_nodes=True),
    "elect": Event(elect, needs=THREE, needs_all_nodes=True),
    "add-partition": Event(add_partition),
    "absence": Event(absence, ONE_NODE | EMPTIES, THREE, needs_all_nodes=True),
    "scrub": Event(scrub, needs=THREE, needs_all_nodes=True),
    "flip": Event(flip, ONE_NODE, THREE, needs_all_nodes=True),
    "lose": Event(lose, ONE_NODE | {"segments": ["oldest", "oldest", "newest"], "also": ["nothing", "list", "era"]}, THREE,
                  needs_all_nodes=True),
    "flip-apart": Event(partial(flip_everywhere, batches="different"), {}, THREE, needs_all_nodes=True),
    "flip-alike": Event(partial(flip_everywhere, batches="same"), {}, {"backup": "yes"}, needs_all_nodes=True),
    "flood": Event(flood, needs={"tight": "yes"}),
    "tidy": Event(tidy),
    "rmdir": Event(rmdir),
    "omit": Event(omit, ONE_NODE | ANY_END, THREE, needs_all_nodes=True),  # Its key is drawn from the nodes' files.
    "differ": Event(differ, ONE_NODE | {"key": HARMFUL_KEYS} | ANY_END, THREE, needs_all_nodes=True),
    "network": Event(network, {"fault": list(FAULTS), "at": ["controller", "other"]}, THREE | {"wire": "yes"}, needs_all_nodes=True),
    "heal": Event(heal),
    "correct": Event(correct, needs_all_nodes=True),
    "enforce": Event(enforce, needs={"rules": "stored"}, needs_all_nodes=True),
    "roll": Event(roll, ONE_NODE | {"by": ["size", "age"]}, needs_all_nodes=True),
}
