#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each of examples/demos prints what its last lines say, on the nodes that the other examples leave running.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"

needs unshare ip kcat bc bwrap inotifywait jq lsof openssl rsync runuser zstd
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for a machine of its own"
unshare --mount --net true 2> /dev/null || skip_all "$TEST_NAME: no namespaces here"
[ -x "$TOPICFS" ] || { fail "no node to start: $TOPICFS is not built"; finish; }

# A machine of its own with the node of quickstart.sh, the cluster of three_nodes.sh and the node of secure.sh.
cat > "$TEST_DIR/machine.sh" <<'INSIDE'
export TOPICFS=$1 HOME=/var/lib/topicfs/home LINES_WRITTEN=100 HOST=127.0.0.1 LC_ALL=C.UTF-8
directory=$2 examples=$3
ip link set lo up
mkdir -p /mnt /var/lib/topicfs
mount -t tmpfs data /var/lib/topicfs
mount -t tmpfs mount /mnt
mkdir /mnt/kafka "$HOME"
"$examples/three_nodes.sh" &
"$examples/secure.sh" &
# Kafka's default lets each new group wait three seconds for more members.
"$TOPICFS" --override log.dirs=/var/lib/topicfs/data --override group.initial.rebalance.delay.ms=0 /mnt/kafka
wait
for demo in "$examples"/demos/*.sh; do
    name=$(basename "$demo" .sh)
    "$demo" > "$directory/$name.out" 2> "$directory/$name.err" || echo "status $?" >> "$directory/$name.out"
done
INSIDE
timeout -s KILL 160 unshare --mount --net --pid --fork --kill-child --mount-proc \
    bash "$TEST_DIR/machine.sh" "$TOPICFS" "$TEST_DIR" "$source_root/examples" \
    < /dev/null > "$TEST_DIR/machine.log" 2>&1

for demo in "$source_root"/examples/demos/*.sh; do
    name=$(basename "$demo" .sh)
    if [ "$name" = container ] && ! unshare --user true 2> /dev/null; then
        skip "$TEST_NAME: container: no user namespaces here, as in any chroot"
        continue
    fi
    expected=$(sed '1,/^# It prints:$/d; s/^# //' "$demo")
    check_equal "$name" "${expected:-an end that says what it prints}" "$(cat "$TEST_DIR/$name.out")"
    [ "$expected" = "$(cat "$TEST_DIR/$name.out")" ] || tail -n 5 "$TEST_DIR/$name.err"
done
check_equal 'the list has them all' "$(cd "$source_root/examples" && ls demos/*.sh)" \
    "$(grep -o '(demos/[a-z_]*\.sh)' "$source_root/examples/README.md" | tr -d '()' | sort)"
finish
