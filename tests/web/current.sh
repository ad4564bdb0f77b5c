#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A read shows what another node has just acknowledged, or fails. A node that is cut off also ends its streams.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/web/cluster.bash"

needs python3
start_http_cluster
make_placed t 1,2,3
make_placed far 1
make_placed keyed 1,2,3
make_placed cut 1,2,3
at 1 put keyed/.config/cleanup.policy compact
check_empty 'no read misses the write before it' python3 "$source_root/tests/web/read_after_write.py" "$cluster_net" "$TEST_DIR"

make_placed marked 1
at 3 events 'marked/.follow/.json/0@start?lines=2' > marked.out &
marked=$!
wait_for 30 grep -qs '^id' marked.out
at 1 post .tx '{"topic":"marked","payload":"first"}\ncommit\n'
check "a node without a replica moves an event's id past a marker" wait_for 30 grep -q '^id: .*\.2$' marked.out
at 1 post marked/0 second
check 'and goes on' wait $marked

files() { timeout $((60 * ${PATIENCE:-1})) "$TOPICFS" files -b "$(address_of 3)" "$@"; }
declare -A readers
begin() { "${@:2}" > "$1.out" 2>&1 & readers[$1]=$!; }
make_queue crew
at 1 post cut/0 old
begin events at 3 events cut/.follow/.json/all@start
begin partition at 3 events cut/.follow/.json/0@start
begin follower files cat cut/.follow/0@start
begin claims files cat .groups/crew/cut/claim
at 3 get 'cut/.follow/0@start?stale=true&lines=2' -m 250 > patient.out &
patient=$!
at 2 get 'cut/.follow/0@start?lines=3' -m 250 > healthy.out &
healthy=$!
for name in "${!readers[@]}" patient healthy; do wait_for 30 grep -qs old "$name.out"; done
cut_between 3 1
cut_between 3 2
check 'the majority stores a record' at 1 post cut/0 new
for path in cut/0 cut/.decoded/all@-50 cut/.parquet/ keyed/.keys/k cut/.config/retention.ms ''; do
    begin "GET ${path//\// }" at 3 get "$path"
done
begin cat files cat cut/0
begin batch at 3 post '.groups/crew/cut/claim?wait=10' ''
for name in "${!readers[@]}"; do
    check_not "$name fails at the node that is cut off" wait "${readers[$name]}"
    check 'and says why' grep -qE 'controller|coordinator' "$name.out"
done
check_equal 'stale accepts what the node has' old "$(at 3 get 'cut/0?stale=true')"
check_status 'and takes no other word' '400 true or false' at 3 get 'cut/0?stale=yes'
check_status 'the node still tells its health' '200 no majority' at 3 get .health
check_status "and the caller's rights" '200 allowed' at 3 get .access/cluster
check 'an operator reads settings there' files cat .health .config .acls .trash/.list cut/.config/retention.ms
for path in . cut .users; do check "and lists $path" files ls $path; done
check 'and gets the status' grep -q 'no majority' <("$TOPICFS" status -b "$(address_of 3)")
check_equal 'and old records on request' old "$(TOPICFS_STALE=true files cat cut/0)"
for node in 1 2 3; do heal $node; done
wait $patient
check_equal 'a stale follower goes on after the cut' 'old new' "$(xargs < patient.out)"
at 1 post cut/0 last
check 'and one in the majority was never ended' wait $healthy
check_equal 'the node reads to the end again' 'old new last' "$(at 3 get cut/0 | xargs)"
finish
