# SPDX-License-Identifier: Apache-2.0
# What shares.sh and shares_more.sh have in common. Source it after limits.bash.

needs curl kcat setpriv
ports_chosen=() reservations=()
for _ in 1 2 3; do
    choose_port
    ports_chosen+=("$PORT") reservations+=("$PORT_RESERVATION")
done
choose_port
all_remove() {
    limits_remove
    rm -df "${reservations[@]}"
}
before_finish=all_remove
status_port=${ports_chosen[0]} registry_port=${ports_chosen[1]} further_port=${ports_chosen[2]}
http_ports=("topicfs.http.listener=127.0.0.1:$status_port" "topicfs.registry.listener=127.0.0.1:$registry_port")

health_says() {
    grep -q "$1" "$MOUNT/.health"
}

make_orders() {
    mkdir "$MOUNT/orders" && echo "$1" > "$MOUNT/orders/.config/partitions"
}

append_to_all() {
    local file
    for file in "$MOUNT"/orders/[0-9]*; do append_line "$file" order || return; done
}

serves() {
    curl -sf -m 20 -o /dev/null "http://127.0.0.1:$1"
}

# start_with_files COUNT [KEY=VALUE...]: the node cannot raise that limit.
start_with_files() {
    printf '#!/bin/sh\nulimit -n %d\nexec setpriv --bounding-set=-sys_resource %q "$@"\n' "$1" "$TOPICFS" > "$TEST_DIR/few"
    chmod +x "$TEST_DIR/few"
    TOPICFS=$TEST_DIR/few start_limited "${@:2}"
}

crowd_begin() {
    load limit_crowds.py hold "$TEST_DIR/crowd" "$@" &
    crowd_pid=$!
    wait_for 30 test -e "$TEST_DIR/crowd" || fail 'the crowd connects'
}

crowd_end() {
    rm -f "$TEST_DIR/crowd"
    wait "$crowd_pid" || fail 'the crowd leaves'
}

# Each of these starts a thread, or uses a pool.
check_every_part_works() {
    local index readers=() failed=0
    make_orders 4
    check "$1: a producer is served" kcat -P -K: -b "$BOOTSTRAP" -t orders < <(seq 2000 | sed 's/.*/key&:{"n":&}/')
    for index in 0 1 2 3; do
        (cd "$MOUNT/orders" && cat ".json/$index" .keys/key7 ".parquet/000$index"-* > /dev/null) &
        readers+=($!)
    done
    for index in "${readers[@]}"; do wait "$index" || failed=$((failed + 1)); done
    check_equal "$1: records, keys and tables are read" 0 "$failed"
    check "$1: lines are appended" append_to_all
    check "$1: the metrics answer" serves "$status_port/metrics"
    check "$1: the registry answers" serves "$registry_port/subjects"
    check_equal "$1: health is ok" ok "$(cat "$MOUNT/.health")"
    check_empty "$1: the log has no warning" grep -E 'level=(warn|error)' "$NODE_LOG"
}
