#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three replicas of a mirror: a new leader copies on, a rewind waits for a replica that is down and reaches an old
# disk, the lag survives a move, and each replica forgets the source's producers.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"

source_start() {
    site_start old "listeners=PLAINTEXT://$cluster_net.254:9092,LOCAL://${site_address[old]}" \
        "advertised.listeners=PLAINTEXT://$cluster_net.254:9092,LOCAL://${site_address[old]}" \
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOCAL:PLAINTEXT topicfs.insecure=true
}

leader_find() {
    leader=$(settled leader_of orders 0) && member_runs "$leader" && site_address[new]=$(address_of "$leader")
}

all_show_the_source() {
    local node
    for node; do wait_for 30 cmp -s "$TEST_DIR/expected" "$(mount_of "$node")/orders/0" || return 1; done
}

add() {
    seq -f "$1 %g" 100 >> "$old/orders/0"
    cat "$old/orders/0" > "$TEST_DIR/expected"
}

leader_answers() {
    leader_find && prints "$1" ask new "${@:2}"
}

# Every leader reports a trouble, and the lag has begun to grow.
idle_is_cut_off() {
    at new mirror status old --partitions > "$TEST_DIR/partitions" &&
        [ "$(awk '$1 == "idle" && $7 >= 2000 && NF > 7' "$TEST_DIR/partitions" | wc -l)" -eq 3 ]
}

cluster_open 3
echo "bootstrap.servers=$cluster_net.254:9092" > "$MIRRORS/old.properties"
site_start old
mkdir "$old"/{orders,idle}
for partition in 0 1 2; do touch "$old/idle/$partition" && echo idle >> "$old/idle/$partition"; done
add deleted && add first
{ ask old delete orders 150 && ask old write orders 1 5 0; } > /dev/null
site_stop old
cp -a "$TEST_DIR/old/data" "$TEST_DIR/old/earlier"
source_start
add lost
cluster_start "topicfs.mirror.dir=$MIRRORS"
wait_for 20 has_voters 1 3
check 'the mirror starts' mirror start old
check 'every node shows the records' all_show_the_source 1 2 3
for node in 1 2 3; do
    check_error "node $node refuses a write" 'Read-only file system' append_line "$(mount_of "$node")/orders/0" line
    check 'and names the way out' grep -q 'topicfs mirror switch old' "$(mount_of "$node")/.errors"
done

wait_for 30 leader_find
away=$leader
member_kill "$away"
cp -a "$TEST_DIR/$away/data" "$TEST_DIR/snapshot"
add 'lost too'
wait_for 30 leader_find
check 'the next leader copies on' all_show_the_source "$leader"

site_stop old
rm -r "$TEST_DIR/old/data" && mv "$TEST_DIR/old/earlier" "$TEST_DIR/old/data"
source_start
add other && add other && add other
check "the source's old disk stops the partition" wait_for 30 status_has 'from offset 203 to 402'
at new mirror rewind old --topics orders &
rewind=$!
check 'the rewind waits for the replica that is down' wait_for 30 status_has "waits for the replica on node $away"
member_start "$away"
check 'and ends' wait "$rewind"
check 'no replica keeps the old records' all_show_the_source 1 2 3
member_stop "$away"
rm -r "${TEST_DIR:?}/$away/data" && mv "$TEST_DIR/snapshot" "$TEST_DIR/$away/data"
member_start "$away"
check 'nor does a disk from before the rewind' all_show_the_source "$away"

wait_for 30 isr_is_full orders 0 3
wait_for 30 isr_is_full idle 0 3
check 'the copy is whole' wait_for 30 status_has '^lag: *0 records, 0.0 s'
whole_us=${EPOCHREALTIME/[.,]/}
site_stop old
away=$(settled controller)
member_kill "$away"
site_address[new]=$(address_of $((away % 3 + 1)))
check 'a new controller and new leaders miss the source' wait_for 30 idle_is_cut_off
lag_ms=$(awk '$1 == "idle" { print $7 }' "$TEST_DIR/partitions" | sort -n | tail -n 1)
check "an idle partition's lag counts from then, not from its last record" \
    test "$lag_ms" -le $(((${EPOCHREALTIME/[.,]/} - whole_us) / 1000 + 4000))
source_start
member_start "$away"
wait_for 30 isr_is_full orders 0 3
check 'the mirror switches' mirror switch old
wait_for 30 leader_find
member_kill "$leader"
check "a former follower does not know the source's producer" wait_for 30 leader_answers '0 503' write orders 1 0 0
finish
