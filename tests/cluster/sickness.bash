# SPDX-License-Identifier: Apache-2.0
# Three nodes whose disks a test can make sick. Source it after harness.sh.
. "$source_root/tests/cluster/cluster.sh"
needs cc curl
causes stepping_back 'the test makes disks sick'

# Starts the nodes with the library from the C file $1, and makes the topic `orders`, of which each node leads a partition.
# The data is in memory, so that other tests do not slow the sound nodes.
sick_cluster_start() {
    local number place
    cluster_open 3
    check 'the library builds' cc -D_GNU_SOURCE -shared -fPIC -o "$TEST_DIR/disk.so" "$source_root/tests/$1"
    for number in "${NODES[@]}"; do
        place=$TEST_DIR/$number
        mount -t tmpfs -o size=1G,nr_inodes=1000 data "$place/data" && touch "$place/trace"
        member_wrapper=(env "LD_PRELOAD=$TEST_DIR/disk.so" "SLOW_WHILE=$place/slow" SLOW_MS=200
            "SICK_DATA=$place/data" "SICK_RULES=$place/rules" "SICK_TRACE=$place/trace")
        member_launch "$number" "$cluster_list"
    done
    for number in "${NODES[@]}"; do member_await "$number" || finish; done
    wait_for 30 all_say '^ok'
    make_placed orders 1,2,3 2,3,1 3,1,2
}

all_say() {
    local number
    for number in "${!member_pids[@]}"; do timeout 5 grep -q "$1" "$(mount_of "$number")/.health" || return 1; done
}

# answers NODE PATH PATTERN
answers() {
    in_node "$1" curl -s --max-time 5 "http://127.0.0.1:9644/$2" | grep -q "$3"
}

# Whether node $1 is in $2 ISRs of `orders`.
is_in_isrs() {
    local isrs
    isrs=$(isr_of orders 0 && isr_of orders 1 && isr_of orders 2) && [ "$(grep -cw "$1" <<< "$isrs")" = "$2" ]
}

is_not_controller() {
    [[ $(controller) == [^$1] ]]
}

rounds=0
write_round() {
    local partition writer writers=() status=0
    rounds=$((rounds + 1))
    for partition in 0 1 2; do
        kcat -Pq -b "$BOOTSTRAP" -t orders -p $partition -X enable.idempotence=true -X message.timeout.ms=60000 <<< $rounds &
        writers+=($!)
    done
    for writer in "${writers[@]}"; do wait "$writer" || status=1; done
    return $status
}

# check_steps_back NODE CAUSE HEALTH_KIND FINDING
check_steps_back() {
    member_hidden[$1]=sick
    check "$2: every node names node $1 and the cause" wait_for 40 all_say "^$3: node $1 .* has stepped back .*$4"
    check 'it leaves the ISRs' wait_for 10 is_in_isrs "$1" 0
    check 'another node is the controller' wait_for 10 is_not_controller "$1"
    check 'it is not ready' wait_for 10 answers "$1" readyz '^not ready: stepped back'
    check 'but alive' answers "$1" livez '^alive'
    check 'its metric has the cause' answers "$1" metrics "^topicfs_sick{cause=\"$2\"} 1"
    BOOTSTRAP=$(address_of "$1") check 'writes go on, also for clients that ask this node first' write_round
}

check_returns() {
    check "node $1 returns by itself" wait_for 60 is_in_isrs "$1" 3
    unset "member_hidden[$1]"
    check 'and is ready' wait_for 20 answers "$1" readyz '^ready'
    check 'all nodes are healthy' wait_for 30 all_say '^ok'
}

check_records() {
    local partition
    for partition in 0 1 2; do
        check_equal "orders/$partition has each record once" "$(seq $rounds)" "$(consume orders $partition)"
    done
}
