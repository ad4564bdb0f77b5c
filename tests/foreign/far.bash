# SPDX-License-Identifier: Apache-2.0
# A cluster, and a second host that mounts it over a slow link. Source it after harness.sh.
#
# The script defines `broker_kill N` and `broker_start N`, and sets $brokers (their numbers) and $far_bootstrap.
# It writes the client's properties to $TEST_DIR/client for the mount, and to $TEST_DIR/kcat for kcat.
# PARTS chooses among the parts of a script. LINK_MS is the delay of the link in each direction.
# shellcheck shell=bash disable=SC2154 # The harness and the script set the variables.
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/readme/tour.bash"

needs python3 jq vde_switch wirefilter
: "${LINK_MS:=5}"
export SAMPLES_PER_CALL=${SAMPLES_PER_CALL:-1}
far=9 far_pid='' killed='' outage_options=()

is_part() {
    [[ " ${PARTS:-$1} " == *" $1 "* ]]
}

# Call it once the brokers are started: the second host is not among them.
far_open() {
    member_open $far
    MOUNT=$(mount_of $far)
    delay $far "$LINK_MS" || finish
    wait_for 20 in_node $far kcat -F "$TEST_DIR/kcat" -L -m 2 > /dev/null 2>&1 || { fail 'the second host reaches the cluster'; finish; }
}

# The arguments are further options of the mount.
far_mount() {
    [ -z "$far_pid" ] || return 0
    nsenter --net="/run/netns/$cluster_name-$far" -- "$TOPICFS" mount -f -F "$TEST_DIR/client" -o "write,rmdir=any,cache_dir=$TEST_DIR/cache" "$@" \
        "$far_bootstrap" "$MOUNT" >> "$TEST_DIR/$far/node.log" 2>&1 &
    far_pid=$!
    member_pids[$far]=$!
    member_await $far
}

far_stop() {
    member_stop $far
    far_pid=
}

# The test of all kinds calls it before it kills brokers under running calls.
far_expect_outage() {
    [ ${#outage_options[@]} -gt 0 ] || return 0
    far_stop
    far_mount "${outage_options[@]}"
}

# Kills one broker, chosen by the seed.
far_kill() {
    killed=${brokers[RANDOM % ${#brokers[@]}]}
    broker_kill "$killed"
}

# Starts whatever is down.
far_restore() {
    [ -z "$killed" ] || broker_start "$killed"
    killed=
    far_mount
}

far_cut() {
    cut_off $far
}

far_join() {
    ip netns exec "$cluster_name-$far" nft flush table inet faults
}

# The manual's tour but for its trash, on the second host. A broker is killed in the middle.
far_tour() {
    local command number=0 directory=$TEST_DIR/tour
    mkdir -p "$directory/home"
    tour_commands examples/manual/start/tour.md | sed '/^rmdir .*errands/,$d' > "$directory/commands"
    far_restore || finish
    while IFS= read -r command; do
        number=$((number + 1))
        [ "$command" != 'touch orders/1' ] || { far_kill && far_restore; }
        command=${command//\/mnt\/kafka/$MOUNT}
        check "tour: ${command//$MOUNT/}" far_command "${command//127.0.0.1:9092/$far_bootstrap}" "$directory/$number"
        [ "$checks_failed" -eq 0 ] || return
    done < "$directory/commands"
    tour_check "$directory"
    check 'the tour has deleted its topic' test ! -e "$MOUNT/orders"
    check 'there is no trash' test ! -e "$MOUNT/.trash"
}

far_command() {
    HOME=$(dirname "$2")/home KCAT_CONFIG=$TEST_DIR/kcat in_node $far timeout $((40 * ${PATIENCE:-1})) bash -c "cd ${MOUNT@Q} && $1" \
        > "$2.out" 2> "$2.err" < /dev/null || { head -n 5 "$2.err"; tail -n 1 "$MOUNT/.errors"; return 1; }
}

# The test of all kinds of file. It sends the names of the functions above through one pipe, and waits on another.
far_kinds() {
    local order orders answers tester
    mkfifo "$TEST_DIR/orders" "$TEST_DIR/answers"
    PYTHONPATH=$source_root/tests/mount python3 -B -u -m kinds far "$MOUNT" "$TEST_DIR" "$@" &
    tester=$!
    exec {orders}< "$TEST_DIR/orders" {answers}> "$TEST_DIR/answers"
    while read -r order <&"$orders"; do
        "$order" {orders}<&- {answers}>&-
        echo $? >&"$answers"
    done
    exec {orders}<&- {answers}>&-
    check 'every kind of file has every property' wait "$tester"
}
