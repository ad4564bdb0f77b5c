#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The house rules that a machine can check: one line per violation, exit status 1 when there is any.

Run from anywhere: `python3 tests/tidy.py`, or `meson test --suite tidy`.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent

FILE_LINES_MAX = 600
FUNCTION_LINES_MAX = 70
COLUMNS_MAX = 100
SPDX = "/* SPDX-License-Identifier: Apache-2.0 */"
CLANG_FORMAT_MAJOR = "14"  # Debian 12's; others break lines elsewhere.

TOP_LEVEL = {"meson.build", "fs", "broker", "replicate", "tests", "examples", "README.md"}

# What each room may include besides itself. Downwards only: adding a row that closes a circle is
# refused below.
MAY_INCLUDE = {
    "base": set(),
    "record": {"base"},
    "wire": {"base"},
    "log": {"base", "record"},
    "partition": {"base", "record", "log"},
    "catalog": {"base"},
    # Coordinators keep their state in Kafka's own record schemas, which wire generates.
    "group": {"base", "record", "wire", "partition", "catalog"},
    "transaction": {"base", "record", "wire", "partition", "catalog"},
    "secure": {"base", "catalog"},
    "handle": {"base", "record", "wire", "log", "partition", "catalog", "group", "transaction",
               "secure"},
    # Each loop owns the codec contexts its connections decompress with.
    "net": {"base", "record", "wire", "secure", "handle"},
    # The controller implements what handlers ask of the cluster: handle/nodes/membership.h.
    "replicate": {"base", "record", "wire", "partition", "catalog", "secure", "handle"},
    # Looks at everything below it and changes nothing. Leaders elsewhere are asked in wire's structs.
    "page": {"base", "wire", "partition", "catalog", "group", "handle"},
    # A file operation is the handler call a request would be, with the request's own structs; reads of
    # committed bytes go to the log without a loop.
    "fs": {"base", "record", "wire", "log", "partition", "catalog", "group", "secure", "handle", "page"},
    "daemon": {"base", "record", "wire", "log", "partition", "catalog", "group", "transaction",
               "secure", "handle", "net", "replicate", "fs", "page"},
}

# Rooms that run in the simulator: no thread, lock, clock, socket or file but through the seams.
SIMULATED = {"record", "wire", "log", "partition", "group", "transaction", "catalog", "handle",
             "replicate/core"}
OUTSIDE_WORLD = re.compile(
    r"#include <(pthread|threads|time|unistd|fcntl|dirent|poll|uv|raft|semaphore|signal"
    r"|sys/(socket|stat|time|mman|uio|epoll|random|eventfd|file)|netinet/\w+|arpa/\w+)(\.h|/.*)>")

# Sources without a test program of their own, and why.
CODECS = "one test runs all codecs through the same cases: tests/record/codec_test.c"
IMAGE = "reached only through commands: tests/catalog/apply_test.c, snapshot_test.c and their siblings"
RAFT_FILES = "one test puts the files of the metadata log through everything: tests/replicate/raft_files_test.c"
RAFT_IO = "through what libraft calls: tests/replicate/engine_io_test.c"
TRANSPORT = "both ends of one connection: tests/replicate/transport_test.c"
ENGINE = "reached only through the engine: tests/replicate/engine_test.c"
TLS = "on the way from keys to users: tests/secure/tls_settings_test.c, tls_session_test.c and principal_rules_test.c"
CONFIGS = "through the requests it serves: tests/handle/alter_configs_test.c and describe_configs_test.c"
TRANSACTIONS = "through the requests: tests/handle/transaction_requests_test.c"
TRANSACTIONAL_RECORDS = "through the requests: tests/handle/transactional_records_test.c"
GROUPS = "one test goes through all requests of groups: tests/handle/group_requests_test.c"
FETCHER = "one machine in pieces: tests/replicate/fetcher_test.c runs it between nodes"
MOUNT = "answers a kernel: tests/mount/*.sh work it through a real mount"
PORT = "needs a port and a loop: tests/net/connection_test.c, accept_test.c and storm_test.c run it"
PROCESS = "a whole process: tests/node/*.sh start, refuse and stop it"
REPLICA = "reached only through a table of partitions: tests/sim, with its faults and planted bugs"
TOKENS = "a provider on the net: tests/clients/oauthbearer.sh"
AUDIT = "both ends of one topic: tests/handle/audit_test.c"
QUOTAS = "through the requests: tests/handle/quotas_test.c"
FOREIGN = "reads a cluster through a Kafka client: tests/mount/foreign.sh, tests/clients/mirror.sh"
SCHEMAS = "works on a topic: tests/mount/schemas.sh, tests/cluster/schemas.sh"
LOGIN = "one test is the client of both: tests/handle/login_test.c"
TESTED_ELSEWHERE = {
    "broker/handle/topics/restore_topic.c": "beside the trash itself: tests/handle/trash_test.c",
    "broker/handle/security/access_rows.c": "its table: tests/handle/access_test.c",
    "broker/handle/security/alter_client_quotas.c": QUOTAS,
    "broker/handle/security/audit_log.c": AUDIT,
    "broker/handle/security/audit_request.c": AUDIT,
    "broker/handle/security/describe_client_quotas.c": QUOTAS,
    "broker/handle/security/quota_entity.c": QUOTAS,
    "broker/handle/security/sasl_authenticate.c": LOGIN,
    "broker/handle/security/sasl_handshake.c": LOGIN,
    "broker/handle/security/user_password.c": "through the mount: tests/clients/access.sh",
    "fs/access/guard_rows.c": "its table: tests/fs/guard_test.c",
    "broker/log/committed_text.c": "through the log: tests/log/log_committed_test.c",
    "broker/log/question.c": "every kind is asked in tests/log/lookup_test.c",
    "broker/base/tree_removal.c": "through the storage: tests/base/storage_directory_test.c",
    "broker/partition/deletion.c": "tests/partition/partition_test.c",
    "broker/handle/records/fetch_response.c": "through its handler: tests/handle/fetch_test.c",
    "fs/kernel/op_look.c": "through the mount: tests/mount/unopened.sh",
    "broker/catalog/apply_config.c": IMAGE,
    "broker/catalog/fields.c": IMAGE,
    "broker/catalog/hash.c": IMAGE,
    "broker/catalog/image.c": IMAGE,
    "broker/catalog/image_topic.c": IMAGE,
    "broker/catalog/image_trash.c": IMAGE,
    "broker/catalog/topic_name.c": "names are part of tests/catalog/catalog_test.c",
    "broker/secure/certificate_subject.c": TLS,
    "broker/secure/https.c": TOKENS,
    "broker/secure/jaas.c": "by its users: tests/secure/plain_test.c",
    "broker/secure/tls_context.c": TLS,
    "broker/secure/tls_names.c": "openssl s_client asks for them: tests/hostile/tls.sh",
    "broker/secure/tls_nodes.c": "through what relays carry: tests/secure/tls_relay_test.c",
    "broker/secure/tls_store.c": TLS,
    "broker/base/watched_file.c": "by its users: tests/secure/tls_settings_test.c and oauth_test.c",
    "broker/record/codec_gzip.c": CODECS,
    "broker/record/codec_lz4.c": CODECS,
    "broker/record/codec_snappy.c": CODECS,
    "broker/record/codec_zstd.c": CODECS,
    "broker/daemon/background.c": PROCESS,
    "broker/daemon/certificates.c": "clients see them change: tests/clients/tls.sh",
    "broker/daemon/confinement.c": PROCESS,
    "broker/daemon/control.c": PROCESS,
    "broker/daemon/core.c": PROCESS,
    "broker/daemon/core_disk.c": PROCESS,
    "broker/handle/cluster/cluster_nodes.c": "part of the view: tests/handle/cluster_view_test.c",
    "broker/daemon/core_start.c": PROCESS,
    "broker/daemon/data.c": PROCESS,
    "broker/daemon/archive.c": "tar itself reads it: tests/node/diagnose.sh",
    "broker/daemon/diagnose.c": PROCESS,
    "broker/daemon/http_port.c": PROCESS,
    "broker/daemon/main.c": PROCESS,
    "broker/daemon/mount_point.c": PROCESS,
    "broker/daemon/node.c": PROCESS,
    "broker/daemon/node_cluster.c": PROCESS,
    "broker/daemon/quorum_description.c": PROCESS,
    "broker/daemon/node_start.c": PROCESS,
    "broker/daemon/node_stop.c": PROCESS,
    "broker/daemon/notify.c": PROCESS,
    "broker/daemon/options.c": PROCESS,
    "broker/daemon/service_status.c": PROCESS,
    "broker/daemon/settings_file.c": "what it refuses: tests/node/command_line.sh",
    "broker/daemon/token_keys.c": TOKENS,
    "broker/daemon/settings_listeners.c": "part of settings_load: tests/daemon/settings_test.c",
    "broker/handle/transactions/add_offsets_to_txn.c": TRANSACTIONS,
    "broker/handle/transactions/add_partitions_to_txn.c": TRANSACTIONS,
    "broker/handle/transactions/coordination.c": TRANSACTIONS,
    "broker/handle/transactions/describe_transactions.c": TRANSACTIONS,
    "broker/handle/transactions/end_txn.c": TRANSACTIONS,
    "broker/handle/transactions/enrolment.c": TRANSACTIONS,
    "broker/handle/transactions/marker_delivery.c": TRANSACTIONAL_RECORDS,
    "broker/handle/transactions/marker_write.c": TRANSACTIONAL_RECORDS,
    "broker/handle/transactions/write_txn_markers.c": TRANSACTIONAL_RECORDS,
    "broker/handle/records/produce_enrolment.c": TRANSACTIONAL_RECORDS,
    "broker/handle/topics/config_alteration.c": CONFIGS,
    "broker/handle/topics/config_edit.c": CONFIGS,
    "broker/handle/groups/delete_groups.c": GROUPS,
    "broker/handle/groups/describe_groups.c": GROUPS,
    "broker/handle/groups/find_coordinator.c": GROUPS,
    "broker/handle/groups/heartbeat.c": GROUPS,
    "broker/handle/topics/incremental_alter_configs.c": CONFIGS,
    "broker/handle/groups/join_group.c": GROUPS,
    "broker/handle/groups/leave_group.c": GROUPS,
    "broker/handle/topics/list_config_resources.c": "part of tests/handle/describe_cluster_test.c",
    "broker/handle/groups/list_groups.c": GROUPS,
    "broker/handle/groups/offset_commit.c": GROUPS,
    "broker/handle/groups/offset_delete.c": GROUPS,
    "broker/handle/groups/offset_fetch.c": GROUPS,
    "broker/handle/records/producer_ids.c": "tests/handle/init_producer_id_test.c",
    "broker/handle/request.c": "its table: tests/handle/api_versions_test.c",
    "broker/handle/groups/sync_group.c": GROUPS,
    "broker/handle/topics/topic_creation.c": "tests/handle/create_topics_test.c and metadata_test.c",
    "broker/handle/nodes/replica_session.c": "one request is both: tests/handle/replica_fetch_test.c",
    "broker/page/asking.c": "needs other nodes: tests/cluster/lag.sh",
    "broker/page/far_groups.c": "needs other nodes: tests/cluster/lag.sh",
    "broker/page/ends.c": "needs leaders on other nodes: tests/cluster/lag.sh",
    "broker/page/process.c": "tests/node/metrics.sh",
    "broker/net/mute.c": PORT,
    "broker/page/server.c": "tests/node/metrics.sh and status_page.sh",
    "broker/net/exchange.c": PORT,
    "broker/net/listener.c": PORT,
    "broker/net/loop.c": PORT,
    "fs/foreign/cluster.c": FOREIGN,
    "fs/foreign/main.c": FOREIGN,
    "fs/foreign/operations.c": FOREIGN,
    "fs/foreign/stream.c": FOREIGN,
    "fs/schemas/change.c": SCHEMAS,
    "fs/schemas/judge.c": SCHEMAS,
    "fs/schemas/registry.c": SCHEMAS,
    "fs/schemas/schemas.c": SCHEMAS,
    "fs/kernel/notifier.c": "a process: tests/mount/follow.sh",
    "fs/kernel/companion.c": "a process: tests/node/rights.sh",
    "fs/kernel/mounter.c": "a process: tests/node/rights.sh",
    "fs/all/all_file.c": "tests/mount/all.sh",
    "fs/all/all_reader.c": "tests/mount/all.sh",
    "fs/all/all_stream.c": "tests/mount/all.sh; tests/cluster/remote_files.sh",
    "fs/all/range.c": "tests/mount/all.sh",
    "fs/records/append.c": MOUNT,
    "fs/records/append_build.c": MOUNT,
    "fs/trash.c": MOUNT,
    "fs/records/append_settings.c": MOUNT,
    "fs/records/line_record.c": "tests/mount/formats.sh",
    "fs/status/cluster_files.c": "tests/cluster/views.sh; tests/fs/ops_memory_test.c",
    "fs/status/config_files.c": MOUNT,
    "fs/groups/group_offsets.c": MOUNT,
    "fs/groups/groups.c": MOUNT,
    "fs/status/metrics.c": "tests/node/metrics.sh",
    "fs/acls.c": "tests/clients/access.sh",
    "fs/users.c": "tests/clients/access.sh",
    "fs/status/help.c": MOUNT,
    "fs/status/info.c": MOUNT,
    "fs/kernel/growth.c": MOUNT,
    "fs/kernel/mount.c": MOUNT,
    "fs/kernel/op.c": MOUNT,
    "fs/kernel/ops.c": MOUNT,
    "fs/kernel/ops_attributes.c": "tests/mount/attributes.sh",
    "fs/kernel/ops_file.c": MOUNT,
    "fs/kernel/ops_numbers.c": "two lives of a mount: tests/fs/resume_test.c",
    "fs/kernel/ops_refused.c": MOUNT,
    "fs/kept/former.c": "two lives of a mount: tests/fs/resume_test.c",
    "fs/kept/kept.c": "two lives of a mount: tests/fs/resume_test.c",
    "fs/kernel/ops_value.c": MOUNT,
    "fs/records/partition_file.c": MOUNT,
    "fs/records/rewrite.c": "tests/mount/in_place.sh; tests/cluster/forwarding.sh",
    "fs/root.c": MOUNT,
    "fs/status/reason.c": "tests/mount/reasons.sh; tests/cluster/minority.sh",
    "fs/status/status.c": MOUNT,
    "fs/records/sync.c": MOUNT,
    "fs/topic.c": MOUNT,
    "fs/transactions/producer.c": "each failing request: tests/fs/tx_test.c",
    "fs/tree.c": MOUNT,
    "fs/kernel/poll.c": "tests/mount/followed.sh",
    "fs/kernel/xattr.c": MOUNT,
    "fs/views/json_write.c": "both directions: tests/fs/json_read_test.c",
    "fs/views/view.c": "tests/mount/formats.sh",
    "fs/work/membership.c": "tests/mount/work.sh; tests/cluster/remote_files.sh",
    "fs/work/place.c": "tests/mount/work.sh; tests/cluster/remote_files.sh",
    "fs/work/worker_reading.c": "tests/mount/work.sh",
    "broker/partition/state_log.c": "by a coordinator: tests/transaction/load_test.c and store_test.c",
    "broker/partition/state_shards.c": "by its coordinators: tests/transaction/load_test.c, tests/group/load_test.c",
    "replicate/core/isr.c": "proposals only: tests/sim runs it in whole clusters",
    "replicate/core/fetcher_answer.c": FETCHER,
    "replicate/core/fetcher_request.c": FETCHER,
    "replicate/core/fetcher_throttle.c": FETCHER,
    "replicate/engine/command_entry.c": ENGINE,
    "replicate/engine/configuration.c": "tests/replicate/message_test.c and raft_files_test.c",
    "replicate/engine/disk.c": RAFT_IO,
    "replicate/engine/engine_quorum.c": ENGINE,
    "replicate/engine/engine_uv.c": ENGINE,
    "replicate/engine/guard.c": "tests/sim: needs more than one node",
    "replicate/engine/image.c": TRANSPORT,
    "replicate/engine/machine.c": ENGINE,
    "replicate/engine/members.c": "tests/sim: needs more than one node",
    "replicate/engine/raft_log.c": RAFT_FILES,
    "replicate/engine/raft_snapshot.c": RAFT_FILES,
    "replicate/engine/receiver.c": TRANSPORT,
    "replicate/engine/sender.c": TRANSPORT,
    "replicate/engine/torn_write.c": RAFT_FILES,
    "replicate/engine/version1_segment.c": "through the whole it is a part of: tests/replicate/version1_test.c",
    "replicate/engine/votes.c": RAFT_FILES,
}

# New: their tests are being written. Take a line off when they stand.
TESTS_LANDING = ("broker/handle/nodes/peer_",)

# Files that keep state of their own outside any struct, and why.
MUTABLE_GLOBALS = {
    "broker/base/memory.c": "the refusals that tests arm reach every allocation",
    "broker/base/shortage.c": "descriptors and memory are the whole process's",
    "broker/base/report.c": "anyone may report, before anything else is set up",
    "broker/base/report_output.c": "a process has one standard error",
    "fs/foreign/operations.c": "one cluster a process, for libfuse's operations",
    "fs/kernel/op.c": "libfuse gives no room for a request's number: the thread that carries it out has it",
}

FILE_NAMES_REFUSED = {"util", "utils", "misc", "manager", "common", "helper", "helpers", "stuff"}

# Markers of unfinished work. In pieces, so that this file passes its own check.
UNFINISHED = re.compile(r"\b(" + "|".join(["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"]) +
                        r")\b")

# The tree speaks of the product: nothing in it names a place on the net or how it came about.
# A document that a comment cites may be named; a place to download from may not.
HOST = re.compile(r"(?:(?<=://)(?:[\w-]+\.)+\w+|\b(?:[a-z0-9-]+\.)+(?:com|dev|org))\b", re.IGNORECASE)
HOSTS_ALLOWED = re.compile(r"(^|\.)(example\.\w+|localhost|127(\.\d+){3}|opengroup\.org|rfc-editor\.org"
                           r"|kernel\.org|cwiki\.apache\.org|kafka\.apache\.org)$", re.IGNORECASE)
ORIGIN = re.compile(r"\b(l[l]m|chat[g]pt|co[-]authored|language mo[d]el|a[i] (tool|agent|model)"
                    r"|(your|the|this) pro[m]pt|sub-?a[g]ents?)\b", re.IGNORECASE)

SLEEP = re.compile(r"\b(sleep|usleep|nanosleep|clock_nanosleep)\s*\(|^\s*sleep\s+[\d$\"]")


class Tidy:
    def __init__(self):
        self.violations = []
        self.files = list_files()
        self.texts = {path: text for path in self.files
                      if (text := read_text(ROOT / path)) is not None}

    def say(self, path, line, what):
        self.violations.append((str(path), line, what))


def list_files():
    """Tracked and new files, relative to the root; everything where there is no git."""
    git = subprocess.run(["git", "-C", ROOT, "ls-files", "-z", "--cached", "--others",
                          "--exclude-standard"], capture_output=True, check=False)
    if git.returncode == 0:
        names = [pathlib.Path(os.fsdecode(name)) for name in git.stdout.split(b"\0") if name]
        return sorted(name for name in names if (ROOT / name).is_file())
    return sorted(path.relative_to(ROOT) for path in ROOT.rglob("*")
                  if path.is_file() and not path.relative_to(ROOT).parts[0].startswith((".", "build")))


def read_text(path):
    """None for a file that is not text (a fuzz seed)."""
    try:
        text = path.read_bytes().decode()
    except UnicodeDecodeError:
        return None
    return None if "\0" in text else text


def is_c(path):
    return path.suffix in (".c", ".h", ".inc")


def room_of(path):
    """The room a product file is in, None for tests and examples."""
    parts = path.parts
    if parts[0] == "broker" and len(parts) > 2:
        return parts[1]
    return parts[0] if parts[0] in ("fs", "replicate") else None


def room_folder(room):
    return pathlib.Path(room) if room in ("fs", "replicate") else pathlib.Path("broker") / room


def built_rooms():
    """Those the build knows; a folder of nothing but agreed headers is not a room yet."""
    return [room for room in MAY_INCLUDE if (ROOT / room_folder(room) / "meson.build").exists()]


def check_tree(tidy):
    for name in sorted({path.parts[0] for path in tidy.files}):
        if name not in TOP_LEVEL and not name.startswith("."):
            tidy.say(name, 0, "does not belong at the top level")
    for path in tidy.files:
        words = {word for part in path.parts for word in re.split(r"[._-]", part)}
        for word in sorted(words & FILE_NAMES_REFUSED):
            tidy.say(path, 0, f"'{word}' says nothing: name it for a noun it owns")
        room = room_of(path)
        if room is not None and room not in MAY_INCLUDE:
            tidy.say(path, 0, f"'{room}' is not a room")
    for room in built_rooms():
        if not (ROOT / room_folder(room) / "README.md").exists() and \
                f"{room_folder(room)}/" not in TESTS_LANDING:
            tidy.say(room_folder(room), 0, "a room has a README.md with its rules")


def check_tests_exist(tidy):
    built = built_rooms()
    for path in tidy.files:
        room = room_of(path)
        if path.suffix != ".c" or room not in built:
            continue
        test = pathlib.Path("tests") / room / (path.stem + "_test.c")
        if str(path) in TESTED_ELSEWHERE:
            if (ROOT / test).exists():
                tidy.say(path, 0, "has a test: take it off the list in tests/tidy.py")
        elif not (ROOT / test).exists() and not str(path).startswith(TESTS_LANDING):
            tidy.say(path, 0, f"has no {test}")
    for name in TESTED_ELSEWHERE:
        if not (ROOT / name).exists():
            tidy.say("tests/tidy.py", 0, f"{name} is on the list and not in the tree")


def check_shape(tidy, path, lines):
    if len(lines) > FILE_LINES_MAX:
        tidy.say(path, len(lines), f"{len(lines)} lines; {FILE_LINES_MAX} is the most")
    for number, line in enumerate(lines, 1):
        if len(line) > COLUMNS_MAX:
            tidy.say(path, number, f"{len(line)} columns; {COLUMNS_MAX} is the most")


def check_opening(tidy, path, lines):
    if not lines or lines[0] != SPDX:
        tidy.say(path, 1, "the first line is the licence: " + SPDX)
        return
    text = "\n".join(lines[1:])
    comment = re.match(r"/\* (.*?)\*/", text, re.DOTALL)
    if comment is None or not re.search(r"\w[^.]*[.:]", comment.group(1)):
        tidy.say(path, 2, "a file opens with a sentence that says what it is")


def functions_of(lines):
    """(first line, last line, name) of each function: its body is between braces in column one."""
    start = None
    for number, line in enumerate(lines, 1):
        if line == "{":
            start = number
            while start > 1 and re.match(r"[\w\s*(),.\[\]\"]", lines[start - 2]) and \
                    lines[start - 2].strip() and not lines[start - 2].startswith(("}", "#")):
                start -= 1
                if not lines[start - 1][0].isspace() and (
                        start < 2 or not re.match(r"\w", lines[start - 2])):
                    break
        elif line == "}" and start is not None:
            head = " ".join(lines[start - 1:number]).split("{")[0]
            names = re.findall(r"(\w+)\s*\(", re.sub(r"__attribute__\s*\(\(.*?\)\)\)?", "", head))
            yield start, number, names[0] if names else "?"
            start = None


def check_functions(tidy, path, lines):
    for first, last, name in functions_of(lines):
        if last - first + 1 > FUNCTION_LINES_MAX:
            tidy.say(path, first, f"{name} has {last - first + 1} lines; "
                                  f"{FUNCTION_LINES_MAX} is the most")


def check_includes(tidy, path, lines):
    room = room_of(path)
    simulated = room in SIMULATED or "/".join(path.parts[:2]) in SIMULATED
    for number, line in enumerate(lines, 1):
        if simulated and OUTSIDE_WORLD.match(line):
            tidy.say(path, number, f"{line}: this room reaches the world only through the seams")
        included = re.match(r'#include "([^"]+)"', line)
        if included is None:
            continue
        name = included.group(1)
        if ".." in name.split("/"):
            tidy.say(path, number, f"{name}: an include is written from its room")
        elif room is not None:
            target = name.split("/")[0] if "/" in name else None
            if target is None:
                tidy.say(path, number, f"{name}: an include is written with its room")
            elif target not in MAY_INCLUDE:
                tidy.say(path, number, f"{name}: '{target}' is not a room")
            elif room in MAY_INCLUDE and target != room and target not in MAY_INCLUDE[room]:
                tidy.say(path, number, f"{name}: {room} may not use {target}")


def check_globals(tidy, path, lines):
    if room_of(path) is None or path.suffix != ".c" or str(path) in MUTABLE_GLOBALS:
        return
    for number, line in enumerate(lines, 1):
        variable = re.match(r"(static |_Thread_local |struct |atomic_|u?int|char|bool|long|size_t)"
                            r"[^()]*(;|=)", line)
        if variable and not re.search(r"\bconst\b|^struct \w+;", line):
            tidy.say(path, number, f"state outside any struct: {line.strip()}")


def check_words(tidy, path, lines):
    for number, line in enumerate(lines, 1):
        if UNFINISHED.search(line):
            tidy.say(path, number, f"unfinished: {line.strip()}")
        if ORIGIN.search(line):
            tidy.say(path, number, f"not about the product: {line.strip()}")
        for host in HOST.findall(line):
            # Go modules and XML name spaces are called after hosts; nothing is fetched from the name.
            if path.name not in ("go.mod", "go.sum", "pom.xml") and path.suffix != ".go" and \
                    not HOSTS_ALLOWED.search(host):
                tidy.say(path, number, f"names a host: {host}")


def enclosing_waits(path, lines):
    """The numbers of the lines inside a function that says it waits: wait_for_it, node_wait."""
    inside = set()
    if is_c(path):
        for first, last, name in functions_of(lines):
            if "wait" in name.split("_"):
                inside.update(range(first, last + 1))
        return inside
    waiting_indent = None  # Python and shell: until a line that is not deeper than the header.
    for number, line in enumerate(lines, 1):
        indent = len(line) - len(line.lstrip())
        if waiting_indent is not None and line.strip() and indent <= waiting_indent and \
                line.strip() not in ("}", ")"):
            waiting_indent = None
        if re.match(r"\s*(def\s+(\w+_)?wait(_\w+)?\b|(\w+_)?wait(_\w+)?\s*\(\))", line):
            waiting_indent = indent
        if waiting_indent is not None:
            inside.add(number)
    return inside


def check_sleeps(tidy, path, lines):
    if path.parts[0] != "tests" or path.suffix not in (".c", ".h", ".py", ".sh"):
        return
    waits = enclosing_waits(path, lines)
    for number, line in enumerate(lines, 1):
        if SLEEP.search(line) and number not in waits and path != pathlib.Path("tests/tidy.py"):
            tidy.say(path, number, "a test waits for a condition with a deadline (wait_...)")


def check_room_table(tidy):
    """Every room's rooms are below it: walking down never comes back."""
    def below(room, seen):
        for target in MAY_INCLUDE[room]:
            if target not in seen:
                seen.add(target)
                below(target, seen)
        return seen
    for room in MAY_INCLUDE:
        if room in below(room, set()):
            tidy.say("tests/tidy.py", 0, f"{room} includes itself through another room")


def config_rows(tidy):
    """(path, line, scope, text) of each row of the table of configuration keys."""
    for path, text in tidy.texts.items():
        if path.parts[:2] != ("broker", "catalog") or path.suffix != ".inc":
            continue
        for row in re.finditer(r"^(NODE|TOPIC)_\w+\((.*?)\),$(?=\n\w|\n/\*|\Z)", text,
                               re.DOTALL | re.MULTILINE):
            yield path, text.count("\n", 0, row.start()) + 1, row.group(1), row.group(2)


def check_config_keys(tidy):
    """A key is read somewhere, or its row says that it has no effect."""
    named = set()
    for path, text in tidy.texts.items():
        if room_of(path) is not None and path.suffix in (".c", ".h") and path.name not in (
                "config_check.c", "config_rows.c", "config_set.c"):
            named.update(re.findall(r'"([a-z][a-z0-9.]+)"', text))
    # Keys that stand in for another: read with that.
    stands_for = {key: other for other, key in re.findall(
        r'\{"([a-z.]+)", "([a-z.]+)", \d+\}', tidy.texts[pathlib.Path("broker/catalog/config_set.c")])}
    rows = list(config_rows(tidy))
    if len(rows) < 150:
        tidy.say("broker/catalog/config_rows.c", 0, f"{len(rows)} rows found: tests/tidy.py cannot read them")
    for path, line, scope, text in rows:
        strings = re.findall(r'"([^"]*)"', text)
        key, flagged = strings[0], re.search(r"\b(NO_EFFECT|ACCEPTED|NOT_YET)\b", text) is not None
        # The default of a topic's key is read with that.
        topics = [re.findall(r'"([^"]*)"', other)[0] for _, _, kind, other in rows
                  if kind == "TOPIC" and scope == "NODE" and f'"{stands_for.get(key, key)}"' in other]
        read = bool(named & {key, stands_for.get(key, key), *topics})
        one_value = len(strings) > 2 and strings[1] == strings[2]
        if read and flagged:
            tidy.say(path, line, f"{key} is read somewhere: its row says that it has no effect")
        if not read and not flagged and not one_value:
            tidy.say(path, line, f"nothing reads {key}: say so in its row, or take it out")


def check_format(tidy):
    program = shutil.which(f"clang-format-{CLANG_FORMAT_MAJOR}") or shutil.which("clang-format")
    if program is None:
        return
    version = subprocess.run([program, "--version"], capture_output=True, text=True, check=False)
    found = re.search(r"version (\d+)", version.stdout)
    if found is None or found.group(1) != CLANG_FORMAT_MAJOR:
        return
    sources = [str(path) for path in tidy.files if path.suffix in (".c", ".h")]
    if not sources:
        return
    result = subprocess.run([program, "--dry-run", *sources], cwd=ROOT, capture_output=True,
                            text=True, check=False)
    first = {}
    for match in re.finditer(r"^(\S+?):(\d+):\d+: warning:", result.stderr, re.MULTILINE):
        first.setdefault(match.group(1), int(match.group(2)))
    for name, line in first.items():
        tidy.say(name, line, "clang-format would change it")


def check_planted(tidy):
    """A change moves the bugs that are planted in its lines along."""
    program = shutil.which("patch")
    if program is None:
        return
    for path in sorted(ROOT.glob("tests/sim/planted*/*.patch")):
        result = subprocess.run([program, "-p1", "--dry-run", "--force", "-i", str(path)], cwd=ROOT,
                                capture_output=True, text=True, check=False)
        if result.returncode != 0:
            tidy.say(path.relative_to(ROOT), 0, "the planted bug does not apply any more")


def main():
    tidy = Tidy()
    check_room_table(tidy)
    check_tree(tidy)
    check_tests_exist(tidy)
    for path, text in tidy.texts.items():
        lines = text.splitlines()
        if is_c(path):
            check_shape(tidy, path, lines)
            check_opening(tidy, path, lines)
            check_includes(tidy, path, lines)
            check_globals(tidy, path, lines)
        if path.suffix == ".c":
            check_functions(tidy, path, lines)
        check_words(tidy, path, lines)
        check_sleeps(tidy, path, lines)
    check_config_keys(tidy)
    check_planted(tidy)
    check_format(tidy)

    for path, line, what in sorted(tidy.violations):
        print(f"{path}:{line}: {what}" if line else f"{path}: {what}")
    return 1 if tidy.violations else 0


if __name__ == "__main__":
    sys.exit(main())
