# SPDX-License-Identifier: Apache-2.0
"""Makes one node look like a Kafka of two brokers with odd habits: odd_source.py NODE_ADDRESS PORT HABITS_DIRECTORY.

The node advertises PORT, which is the leader. A second port is its follower. Each file of the directory is named after a
topic, and has a habit on each line:

    hint              the leader sends readers to the follower (KIP-392)
    slow BYTES        a Fetch of more bytes gets no records, as from slow remote storage
    without OFFSET... compaction has removed the batches that begin there
    emptied OFFSET    compaction has left only the header of that batch
    repeats OFFSET    that batch has three records, all with the offset delta 0
    huge OFFSET       that batch expands to 130 MiB
    until OFFSET      no batch from there on is sent
"""
import functools
import gzip
import pathlib
import socket
import socketserver
import struct
import sys
import threading
import time

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "hostile"), str(TESTS / "clients" / "beside")]

import kafka  # noqa: E402  pylint: disable=wrong-import-position
import protocol  # noqa: E402  pylint: disable=wrong-import-position

NODE, PORT, HABITS = sys.argv[1], int(sys.argv[2]), pathlib.Path(sys.argv[3])
FETCH, METADATA, API_VERSIONS = 1, 3, 18
FOLLOWER_ID, FETCH_BY_NAME, FIRST_OWN_API = 77, 12, 10000


def habits_of(topic: str) -> dict[str, list[int]]:
    path = HABITS / topic
    lines = [line.split() for line in path.read_text().splitlines()] if path.exists() else []
    return {words[0]: [int(word) for word in words[1:]] for words in lines}


@functools.cache
def huge_records() -> bytes:
    """One record. A gzip stream may have many members, so little has to be compressed."""
    head = b"\0\0\0" + kafka.varint(-1) + kafka.varint(130 << 20)
    size = kafka.varint(len(head) + (130 << 20) + 1)
    return gzip.compress(size + head) + gzip.compress(bytes(1 << 20)) * 130 + gzip.compress(b"\0")


def with_records(batch: bytes, records: bytes, count: int, codec: int = 0) -> bytes:
    """The same header for other records."""
    checked = batch[21:22] + bytes([batch[22] & ~7 | codec]) + batch[23:57] + struct.pack(">i", count) + records
    return batch[:8] + struct.pack(">i", 9 + len(checked)) + batch[12:17] + struct.pack(">I", kafka.crc32c(checked)) + checked


def records_change(records: bytes, habits: dict[str, list[int]]) -> bytes:
    changed = b""
    while len(records) >= 12:
        offset, length = struct.unpack_from(">qi", records)
        batch, records = records[:12 + length], records[12 + length:]
        if offset >= habits.get("until", [offset + 1])[0]:
            break
        if offset in habits.get("emptied", []):
            batch = with_records(batch, b"", 0)
        if offset in habits.get("repeats", []):
            batch = with_records(batch, b"".join(kafka.record(value) for value in (b"one", b"two", b"three")), 3)
        if offset in habits.get("huge", []):
            batch = with_records(batch, huge_records(), 1, codec=1)
        if offset not in habits.get("without", []):
            changed += batch
    return changed


def wait_as_a_broker(max_wait_ms: int) -> None:
    """The node has answered at once, because it has the records that are withheld."""
    time.sleep(min(max_wait_ms, 50) / 1000)


def fetch(node: protocol.Connection, version: int, body: dict, is_leader: bool) -> dict:
    """Without a session. The node sends all that it has, so that removed batches leave no answer empty."""
    limits = {}
    for topic in body["Topics"]:
        for part in topic["Partitions"]:
            limits[topic["Topic"]] = min(body["MaxBytes"], part["PartitionMaxBytes"])
            part["PartitionMaxBytes"] = 1 << 20
    answer = node.ask("fetch", version, {**body, "SessionId": 0, "SessionEpoch": -1, "ClusterId": None})
    has_records = False
    for topic in answer["Responses"]:
        habits, limit = habits_of(topic["Topic"]), limits[topic["Topic"]]
        for part in topic["Partitions"]:
            for tagged in "DivergingEpoch", "CurrentLeader", "SnapshotId":
                if not part.get(tagged):
                    part.pop(tagged, None)
            part["Records"] = records_change(part["Records"] or b"", habits)
            if "hint" in habits and is_leader and version >= 11 and part["ErrorCode"] == 0:
                part.update(Records=b"", PreferredReadReplica=FOLLOWER_ID)
            if limit > habits.get("slow", [limit])[0]:
                part["Records"] = b""
            has_records |= bool(part["Records"])
    if not has_records:
        wait_as_a_broker(body["MaxWaitMs"])
    return answer


class Broker(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        node, requests = protocol.Connection(NODE), self.request.makefile("rb")
        with node.socket:
            while len(size := requests.read(4)) == 4:
                answer = self.answer(node, requests.read(struct.unpack(">i", size)[0]))
                self.request.sendall(struct.pack(">i", len(answer)) + answer)

    def answer(self, node: protocol.Connection, frame: bytes) -> bytes:
        key, version, _, name_size = struct.unpack_from(">hhih", frame)
        name = {FETCH: "fetch", METADATA: "metadata", API_VERSIONS: "api_versions"}.get(key)
        if name == "fetch":
            api = protocol.load_schema(name)
            flexible = version >= api.request.flexible
            body = protocol.Decoder(api.request, version, frame[10 + max(name_size, 0) + flexible:]).decode()
            answer = fetch(node, version, body, self.server is leader)
            return frame[4:8] + b"\0" * flexible + protocol.Encoder(api.response, version).encode(answer)
        node.socket.sendall(struct.pack(">i", len(frame)) + frame)
        raw = node.receive(struct.unpack(">i", node.receive(4))[0])
        if name is None:
            return raw
        api = protocol.load_schema(name)
        head = 5 if key == METADATA and version >= api.response.flexible else 4
        answer = protocol.Decoder(api.response, version, raw[head:]).decode()
        if key == METADATA:
            answer["Brokers"].append({"NodeId": FOLLOWER_ID, "Host": "127.0.0.1", "Port": follower.server_address[1]})
        else:
            answer["ApiKeys"] = [{**known, "MaxVersion": FETCH_BY_NAME} if known["ApiKey"] == FETCH else known
                                 for known in answer["ApiKeys"] if known["ApiKey"] < FIRST_OWN_API]
        return raw[:head] + protocol.Encoder(api.response, version).encode(answer)

    def setup(self) -> None:
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)


socketserver.ThreadingTCPServer.allow_reuse_address = socketserver.ThreadingTCPServer.daemon_threads = True
leader = socketserver.ThreadingTCPServer(("127.0.0.1", PORT), Broker)
follower = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Broker)
threading.Thread(target=follower.serve_forever, daemon=True).start()
print("listening", flush=True)
leader.serve_forever()
