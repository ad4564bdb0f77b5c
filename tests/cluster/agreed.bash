# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For tests of keys in which nodes differ. Source it after cluster.sh and access.bash.

# Restarts a node as the guide does: it waits for ok.
roll() {
    restart "$@" && wait_for 30 health_has "$1" '^ok' || fail "node $1 is ok after its restart"
}

# old_topic TOPIC REPLICAS: makes a topic with ten records that are a month old.
old_topic() {
    local point
    make_placed "$1" "$2"
    point=$(mount_of "${2%%,*}")
    seq 10 | jq -c '{payload: tostring, ts: ((now - 30 * 86400) * 1000 | floor)}' >> "$point/$1/.json/0"
}

records_are() { [ "$(wc -l < "$(mount_of "$1")/$2/0")" = "$3" ]; }

# Returns when node $1 has looked at the retention of the topics that it leads.
retention_pass() {
    old_topic "expiring$((++passes))" "$1"
    echo 1d > "$(mount_of "$1")/expiring$passes/.config/retention.ms"
    wait_for 20 records_are "$1" "expiring$passes" 0 || fail "a topic's own retention acts on node $1"
}
passes=0

status_of() { in_node "$1" "$TOPICFS" status -b "$(address_of "$1")" "${@:2}"; }
