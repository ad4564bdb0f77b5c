#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A file that is opened after another was closed appends after it, though the kernel does not wait for a release:
# in every view, on a node with and without the replica, and in `topicfs mount`. slow_release.c stalls each release.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
needs cc python3

cd "$TEST_DIR" || exit 1
check 'the library builds' cc -D_GNU_SOURCE -Wall -Wextra -Werror -shared -fPIC -o slow_release.so "$source_root/tests/mount/slow_release.c"
stalling() {
    STALL_WITNESS=$TEST_DIR/$1.stalled LD_PRELOAD=$TEST_DIR/slow_release.so ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 "${@:2}"
}

# Prints the text that stores the value $2 through the file $1 of a topic, without a newline.
line() {
    case $1 in
    .kv/*) printf 'key\t%s' "$2" ;;
    .json/*) printf '{"payload":"%s"}' "$2" ;;
    .decoded/*) printf '{"payload_schema_id":1,"payload":"%s"}' "$2" ;;
    *) printf %s "$2" ;;
    esac
}
# The values of a partition, without the framing of a schema. Avro writes the length 5 as a newline, so it is avoided.
values() { tr -cd 'a-z\n' < "$1" | paste -sd ' '; }
has_lines() { [ "$(wc -l < "$1")" -ge "$2" ]; }

# check_order MOUNT TOPIC VIEW...: the last line of each view is followed by that view, the plain file, a blob and a transaction.
# shellcheck disable=SC2129 # Each append is to have an open and a close of its own.
check_order() {
    local topic=$1/$2 name=$2 tx=$1/.tx view count=0
    for view in "${@:3}"; do
        line "$view" one >> "$topic/$view"
        { line "$view" same && echo; } >> "$topic/$view"
        line "$view" two >> "$topic/$view"
        echo plain >> "$topic/0"
        line "$view" more >> "$topic/$view"
        printf blob > "$topic/.blob/0"
        line "$view" last >> "$topic/$view"
        printf '{"topic":"%s","partition":0,"payload":"tx"}\ncommit\n' "$name" > "$tx"
        count=$((count + 8))
        wait_for 20 has_lines "$topic/0" $count # The marker of a transaction follows its commit.
        check_equal "$name: a last line of $view is not overtaken" 'one same two plain more blob last tx' \
            "$(values <(tail -n 8 "$topic/0"))"
    done
}
views=(0 .all .kv/0 .kv/all .json/0 .json/all)

(umask 077 && head -c 32 /dev/urandom | base64 > token)
choose_port
other_port=$PORT other_reservation=$PORT_RESERVATION
choose_port
cluster=("topicfs.nodes=$BOOTSTRAP" "topicfs.token.file=$TEST_DIR/token")
stalling node start_node node.id=1 group.initial.rebalance.delay.ms=0 "${cluster[@]}"
mkdir "$MOUNT"/{local,foreign,jobs}
echo '"string"' > "$MOUNT/.schemas/local-value/new"
check_order "$MOUNT" local "${views[@]}" .decoded/0 .decoded/all

# ---- ack ----
seq 3 >> "$MOUNT/jobs/0"
mkdir "$MOUNT/.groups/claiming"
exec 5< "$MOUNT/.groups/claiming/jobs/claim"
read -r -u 5 id _
printf %s "$id" > "$MOUNT/.groups/claiming/jobs/ack"
exec 5<&-
check 'a last line of ack counts, though claim is closed at once' wait_for 20 grep -qsx 1 "$MOUNT/.groups/claiming/jobs/0"

# ---- topicfs mount ----
stalling far mount_remote far "$BOOTSTRAP" -o write
check_order "$TEST_DIR/far" foreign "${views[@]}"
unmount_remote far

# ---- a node without the replica ----
"$TOPICFS" -f --no-mount --override "log.dirs=$TEST_DIR/other" --override "listeners=PLAINTEXT://127.0.0.1:$other_port" \
    --override node.id=2 --override topicfs.registry.listener=none --override "${cluster[0]}" --override "${cluster[1]}" 2> other.log &
other=$!
trap '{ kill -KILL $other && wait $other; } 2> /dev/null; rmdir "$other_reservation"; clean_up' EXIT
check 'a second node joins' wait_for 30 grep -qsx online "$MOUNT/.brokers/2/state"
check 'and gets a topic' python3 "$source_root/tests/cluster/placing.py" "$BOOTSTRAP" create distant 0=2
check_order "$MOUNT" distant "${views[@]}" .decoded/0 .decoded/all

check 'releases were stalled' test -e node.stalled -a -e far.stalled
stop_node
finish
