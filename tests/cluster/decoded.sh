#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# .decoded is the same on every node, with or without a replica. While the schemas cannot be read, a read fails and a
# follower waits: no line says that a schema is unknown.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs jq

order() { echo "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"id\",\"type\":\"long\"}${1:-}]}"; }
orders() { seq "$1" "$2" | sed 's/.*/{"payload":{"id":&}}/'; }
has_lines() { [ -e "$1" ] && [ "$(wc -l < "$1")" -ge "$2" ]; }

cluster_open 3
cluster_start default.replication.factor=1 min.insync.replicas=1
make_placed far 1 2 3
make_placed cold 1 2 3
order > "$(mount_of 1)/.schemas/far-value/new"
near=$(mount_of 1) far=$(mount_of 2) other=$(mount_of 3)

cat "$other/far/.follow/.decoded/0@start" > "$TEST_DIR/followed" &
follower=$!
orders 1 10000 >> "$far/far/.decoded/0"
order ',{"name":"note","type":"string","default":"new"}' > "$near/.schemas/far-value/new"
orders 10001 20000 >> "$far/far/.decoded/0"
cat "$near/far/.decoded/0" > "$TEST_DIR/all"
check_same 'lines that another node wrote are stored once' <(seq 20000) <(jq .payload.id "$TEST_DIR/all")
check_equal 'by the version that a third one registered' '10000 null 10000 new' "$(jq -r .payload.note "$TEST_DIR/all" | uniq -c | xargs)"
for file in 0 all; do check_same "a node without a replica shows the same $file" "$TEST_DIR/all" "$far/far/.decoded/$file"; done
check_equal 'and the same size' "$(wc -c < "$TEST_DIR/all")" "$(stat -c %s "$other/far/.decoded/0")"
wait_for 20 has_lines "$TEST_DIR/followed" 20000
check_same 'a follower there gets the new version too' "$TEST_DIR/all" "$TEST_DIR/followed"
kill "$follower"

echo '{"payload_b64":"AAAAAAMC"}' >> "$near/far/.json/0"
check_equal 'an unknown id has a reason' 'payload: no schema has the id 3' "$(tail -n 1 "$far/far/.decoded/0" | jq -r .error)"
echo '"int"' > "$other/.schemas/late-value/new"
check_equal 'until another node registers it' 1 "$(tail -n 1 "$far/far/.decoded/0" | jq .payload)"

# The node that is left leads a partition, but cannot tell whether it has all schemas.
pin_leaders _schemas
left=$(($(settled leader_of _schemas 0) % 3 + 1))
partition=$((left - 1))
cold=$(mount_of "$left")/cold
echo '{"payload_b64":"AAAAAAQC"}' >> "$cold/.json/$partition"
member_stop "$left"
node_options=(-o timeo=2) # Tests timeo: a read and a write fail after it.
member_start "$left" || finish
# shellcheck disable=SC2094 # One file is read and appended to on purpose.
exec 3< "$cold/.decoded/$partition" 4< "$cold/.follow/.decoded/$partition@start" 5>> "$cold/.decoded/$partition"
for node in 1 2 3; do [ "$node" = "$left" ] || member_pause "$node"; done
head -n 1 <&4 > "$TEST_DIR/followed" &
follower=$!
check_not 'without the registry a write fails' bash -c "echo '{\"payload\":1}' >&5 2> /dev/null"
check_error 'and so does a read' 'timed out' bash -c "dd status=none <&3 > '$TEST_DIR/read'"
check_empty 'with no line' cat "$TEST_DIR/read" "$TEST_DIR/followed"
check_equal 'and with a reason' 'read write' "$(grep 'the schemas cannot be read' "$(mount_of "$left")/.errors" | cut -f 2 | grep -v stat | sort -u | xargs)"
for node in 1 2 3; do [ "$node" = "$left" ] || member_resume "$node"; done
check 'a follower has waited' wait "$follower"
check_equal 'for the answer' 'payload: no schema has the id 4' "$(jq -r .error "$TEST_DIR/followed")"
exec 3<&- 4<&- 5>&-
finish
