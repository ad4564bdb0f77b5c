#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A leader is killed under writers from afar: every line is stored once and in order. Without a leader, a write fails within timeo.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$(dirname "$0")/mounts.bash"
. "$(dirname "$0")/writes.bash"

# Writes numbered lines, $3 at a time, and notes the last acknowledged one.
writer() {
    local last=0
    exec 5>> "$TEST_DIR/$1/orders/0"
    until [ -e "$TEST_DIR/stop" ]; do
        seq -f "$2 %.0f" $((last + 1)) $((last + $3)) | dd bs=1M iflag=fullblock status=none >&5 || return 1
        last=$((last + $3))
        echo "$last" >> "$TEST_DIR/$2.acknowledged"
    done
}

writes_of() {
    wc -l < "$TEST_DIR/$1.acknowledged"
}

all_go_on() {
    local name
    for name in "${!writes[@]}"; do [ "$(writes_of "$name")" -ge $((writes[$name] + 3)) ] || return 1; done
}

cluster_open 3
cluster_start default.replication.factor=3 min.insync.replicas=2
mount_remote text "$BOOTSTRAP" -o write
mount_remote compat "$BOOTSTRAP" -o write,compat
mount_remote brief "$BOOTSTRAP" -o write,compat,timeo=3 # Tests timeo: its one write has to fail.
mkdir "$TEST_DIR/text/orders"
check 'three replicas are in sync' wait_for 20 isr_is_full orders 0 3
pin_leaders orders
leader=$(settled leader_of orders 0)

declare -A writes=([a]=0 [b]=0 [c]=0) pids=()
touch "$TEST_DIR"/{a,b,c}.acknowledged
writer text a 1 &
pids[a]=$!
writer compat b 1 &
pids[b]=$!
writer compat c 2000 &
pids[c]=$!
check 'three writers write' wait_for 20 all_go_on
member_kill "$leader"
for name in a b c; do writes[$name]=$(writes_of "$name"); done
check 'and go on with the next leader' wait_for 30 all_go_on
touch "$TEST_DIR/stop"
for name in a b c; do check "no write of $name has failed" wait "${pids[$name]}"; done
consume orders 0 > "$TEST_DIR/stored" 2> /dev/null
for name in a b c; do
    check_same "the lines of $name are stored once and in order" \
        <(seq -f "$name %.0f" "$(tail -n 1 "$TEST_DIR/$name.acknowledged")") <(grep "^$name " "$TEST_DIR/stored")
done

exec 6>> "$TEST_DIR/brief/orders/0"
write_briefly() { echo "$1" >&6; }
leader=$(settled leader_of orders 0)
for number in "${NODES[@]}"; do ! member_runs "$number" || member_kill "$number"; done
check_error 'without brokers a write fails' 'Connection timed out' write_briefly lost
check '.errors names the address' last_error_has "$TEST_DIR/brief" "$(address_of "$leader")"
exec 6>&-
for name in text compat brief; do unmount_remote "$name"; done
finish
