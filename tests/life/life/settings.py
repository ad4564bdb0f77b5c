# SPDX-License-Identifier: Apache-2.0
"""The keys that a story's first line puts into every node's file, and the wrong values that one file may get."""
from sweep.nodes import DAY_MS

from .story import Options

POLICY = "log.cleanup.policy"
POLICIES = ("delete", "compact", "compact,delete")
RETENTION_KEYS = {"size": "retention.bytes", "age": "retention.ms"}
KEEP_ALL: dict[str, object] = {"cleanup.policy": "delete", "retention.ms": -1, "retention.bytes": -1}  # Whatever the nodes' files say.
AUTHORIZER = "authorizer.class.name"
RULES: dict[str, dict[str, str]] = {
    "no": {},
    "default": {"super.users": "User:admin"},
    "stored": {"super.users": "User:admin", AUTHORIZER: "", "topicfs.admit": "*"},  # The guests are in no Unix group.
    "key": {"super.users": "User:admin", AUTHORIZER: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
}
GUARDS = {"min.insync.replicas": "2", "delete.topic.enable": "false"}
DEFAULTS: dict[str, dict[str, str]] = {
    "no": {},
    "delete": GUARDS | {POLICY: "delete", "log.retention.ms": str(365 * DAY_MS), "log.retention.bytes": str(1 << 30)},
    # Only the policy keeps these records, so a node that forgets it would delete them all.
    "compact": GUARDS | {POLICY: "compact", "log.retention.ms": "100ms", "log.retention.bytes": str(1 << 30)},
}


def agreed_keys(cluster: Options) -> dict[str, str]:
    return RULES[cluster.get("rules", "no")] | DEFAULTS[cluster.get("defaults", "no")]


def policy_in(keys: dict[str, str]) -> str:
    return keys.get(POLICY, "delete")


def with_unit(key: str, number: int) -> str:
    return f"{number}B" if key.endswith("bytes") else f"{number}ms"


def harmful_value(agreed: dict[str, str], key: str) -> str:
    return {"delete": "compact", "compact": "delete"}[policy_in(agreed)] if key == POLICY else with_unit(key, 1)
