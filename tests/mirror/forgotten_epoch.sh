#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A compacted partition of the source moves while its mirror is paused. The new replica never sees the leader epoch of
# the copy's last records, because compaction has removed them. The mirror must not take that for a fork.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"

put() {
    printf '%s\t%s\n' "$1" "$2" >> "$(mount_of 1)/table/.kv/0"
}

moves_to() {
    placing 1 move table "0=$1" && wait_for 30 prints "$1" isr_of table 0
}

is_compacted() {
    put busy again && ! grep -q early "$(mount_of 1)/table/.kv/0"
}

has_copied() {
    grep -qs "$1" "$new/table/.kv/0"
}

cluster_open 3
cluster_start min.insync.replicas=1 log.cleaner.backoff.ms=100
wait_for 20 has_voters 1 3
make_placed table 1
for setting in cleanup.policy=compact segment.ms=100 min.cleanable.dirty.ratio=0; do
    echo "${setting#*=}" > "$(mount_of 1)/table/.config/${setting%=*}"
done
put busy early
echo "bootstrap.servers=$BOOTSTRAP" > "$MIRRORS/old.properties"
site_start new
check 'the mirror starts' at new mirror start old
check 'and copies the first leader epoch' wait_for 20 has_copied early
check 'it pauses' at new mirror pause old

check 'another node leads the partition' moves_to 2
check 'and compacts that epoch away' wait_for 30 is_compacted
check 'a third node copies what is left' moves_to 3
check_not 'it does not know that epoch' grep '^0 ' "$TEST_DIR/3/data/table-0/leader-epoch-checkpoint"
put last late
check 'the mirror resumes' at new mirror start old
check 'and copies on' wait_for 20 has_copied late
check 'it switches without a doubt' at new mirror switch old
finish
