# SPDX-License-Identifier: Apache-2.0
# What the tests of clusters share: nodes in network namespaces of their own on one bridge, and what goes wrong between
# them. Source it after harness.sh. Everything of node N is in $TEST_DIR/N: data, mount, node.log.
#
#   cluster_open COUNT             the namespaces and the token; sets NODES (1..COUNT), BOOTSTRAP (all of them)
#   cluster_start [KEY=VALUE...]   all nodes at once; waits until each mount answers; node_options too
#   member_start N [KEY=VALUE...]  one of them (again), with the settings cluster_start had and these
#   member_stop N, member_kill N, member_pause N, member_resume N
#   member_join N ADDRESS...       starts a node that is not among the first COUNT, given these addresses only
#   cut_off N                      no packet in or out      cut_in N, cut_out N   one way only
#   cut_between N M                these two do not hear each other
#   lose N PERCENT                 so many of its packets are lost, in and out
#   delay N MS[+JITTER]            each of its packets takes that much longer, in and out; order is kept
#   heal N                         all of these are over
#   leader_of TOPIC PARTITION      the node that leads it, as the living see it; -1: none
#   settled leader_of ...          the same, once there is one; also `settled controller`
#   isr_of TOPIC PARTITION         "1,2,3"
#   controller                     who leads the metadata quorum
#   living                         a node that answers
#   mount_of N, address_of N, pid_of N
#
# Balancing is on, as users have it. At any time it may move a replica or change a partition's first replica. It makes
# the first replica the leader 5 s after a node's start or return, and after an election of the controller. So ask for a
# leader when you need it, or place the partition as an operator does: balancing leaves those replicas and their order alone.
#
#   make_placed TOPIC REPLICAS...  makes a topic with one partition for each list: `1 2 3`, or `2,3,1`. The first node leads
#   pin_leaders TOPIC...           places each partition of these topics where it is, with its present leader first
#   first_replicas_lead TOPIC      whether they do, in every mount that answers. Wait for it after a node has returned

NODES=()
declare -A member_pids=()
declare -A delay_pids=() delay_inputs=()
declare -A member_hidden=() # nodes that are paused (who looks at their mount hangs) or know only what was
cluster_settings=()
cluster_port=9092

# Sets cluster_net. If two tests had the same subnet, the clients of both would reach the nodes of the first.
subnet_take() {
    while :; do
        cluster_net=10.$((SRANDOM % 200 + 20)).$((SRANDOM % 250))
        ip address add "$cluster_net.254/24" dev "$cluster_name" || return
        [ "$(ip -o address show to "$cluster_net.0/24" | wc -l)" -gt 1 ] || return 0
        ip address del "$cluster_net.254/24" dev "$cluster_name"
    done
}

cluster_open() {
    local number
    [ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: network namespaces need root"
    needs ip nft nsenter kcat
    cluster_name=tf$$
    cluster_size=$1
    (umask 077 && head -c 32 /dev/urandom | base64 > "$TEST_DIR/token")
    bridge_add "$cluster_name" && ip link set "$cluster_name" up && subnet_take || skip_all "$TEST_NAME: no bridge can be made"
    trap 'cluster_clean_up; clean_up' EXIT
    for ((number = 1; number <= $1; number++)); do member_open "$number"; done
    cluster_list=
    for number in "${NODES[@]}"; do cluster_list+=${cluster_list:+,}$(address_of "$number"); done
    BOOTSTRAP=$cluster_list
}

# The namespace of node $1.
member_open() {
    local name=$cluster_name-$1
    NODES+=("$1")
    mkdir -p "$TEST_DIR/$1/data" "$TEST_DIR/$1/mount"
    namespace_add "$name"
    ip link add "$name" type veth peer name eth0 netns "$name"
    ip link set "$name" master "$cluster_name" up
    ip -n "$name" address add "$cluster_net.$1/24" dev eth0
    ip -n "$name" link set eth0 up
    ip -n "$name" link set lo up
    ip netns exec "$name" nft 'add table inet faults
        add chain inet faults in { type filter hook input priority 0; }
        add chain inet faults out { type filter hook output priority 0; }'
}

cluster_clean_up() {
    local number point
    for number in "${!member_pids[@]}"; do kill -CONT "${member_pids[$number]}" 2> /dev/null; done
    for number in "${!member_pids[@]}"; do kill -KILL "${member_pids[$number]}" 2> /dev/null; done
    for number in "${!delay_pids[@]}"; do delay_end "$number"; done
    wait 2> /dev/null
    for number in "${NODES[@]}"; do
        point=$(mount_of "$number")
        ! grep -q " $point " /proc/self/mounts || umount -l "$point"
    done
    network_remove
}

mount_of() {
    echo "$TEST_DIR/$1/mount"
}

address_of() {
    echo "$cluster_net.$1:$cluster_port"
}

pid_of() {
    echo "${member_pids[$1]}"
}

# Runs a command in the network of node $1.
in_node() {
    local number=$1
    shift
    nsenter --net="/run/netns/$cluster_name-$number" -- "$@"
}

member_launch() {
    local number=$1 list=$2 setting overrides=()
    shift 2
    for setting in $(registry_setting) "${cluster_settings[@]}" "$@"; do overrides+=(--override "$setting"); done
    # Not by in_node: the process in the background is to be the node itself.
    nsenter --net="/run/netns/$cluster_name-$number" -- "${member_wrapper[@]}" "$TOPICFS" -f --override "topicfs.nodes=$list" \
        --override "topicfs.token.file=$TEST_DIR/token" --override "log.dirs=$TEST_DIR/$number/data" \
        --override topicfs.insecure=true "${overrides[@]}" "${node_options[@]}" "$(mount_of "$number")" >> "$TEST_DIR/$number/node.log" 2>&1 &
    member_pids[$number]=$!
}
member_wrapper=()

member_answers() {
    local point
    point=$(mount_of "$1")
    mountpoint -q "$point" && timeout 5 ls "$point" > /dev/null 2>&1 && mountpoint -q "$point" # See mount_answers.
}

member_runs() {
    [ -n "${member_pids[$1]:-}" ] && kill -0 "${member_pids[$1]}" 2> /dev/null
}

member_await() {
    if wait_for "${start_seconds:-30}" member_answers "$1" && member_runs "$1"; then return 0; fi
    fail "node $1 started"
    tail -n 8 "$TEST_DIR/$1/node.log"
    return 1
}

cluster_start() {
    local number
    cluster_settings=("$@")
    for number in "${NODES[@]}"; do member_launch "$number" "$cluster_list"; done
    for number in "${NODES[@]}"; do member_await "$number" || finish; done
}

member_start() {
    local number=$1
    shift
    member_launch "$number" "$cluster_list" "$@"
    member_await "$number"
}

# A node beside the list: it listens on its own address and is given $2, the address of some member.
member_join() {
    local number=$1 list=$2
    shift 2
    member_open "$number"
    member_launch "$number" "$list" "listeners=PLAINTEXT://$(address_of "$number")" "$@"
    member_await "$number"
}

member_ended() {
    ! member_runs "$1"
}

member_stop() {
    local status
    kill -TERM "${member_pids[$1]}"
    wait_for 30 member_ended "$1" || { fail "node $1 stopped within 30 s of SIGTERM"; kill -KILL "${member_pids[$1]}"; }
    wait "${member_pids[$1]}"
    status=$?
    unset "member_pids[$1]"
    [ $status -eq 0 ] || fail "node $1 stopped cleanly (status $status)"
}

member_kill() {
    kill -KILL "${member_pids[$1]}"
    wait "${member_pids[$1]}" 2> /dev/null
    unset "member_pids[$1]"
}

member_pause() {
    member_hidden[$1]=paused
    kill -STOP "${member_pids[$1]}"
    # The other threads go on answering until one thread has had the processor and taken the signal.
    wait_for 5 grep -qs '^State:.*stop' /proc/"${member_pids[$1]}"/task/*/status
}

member_resume() {
    unset "member_hidden[$1]"
    kill -CONT "${member_pids[$1]}"
}

cut_in() {
    causes stepping_back 'a link is bad'
    ip netns exec "$cluster_name-$1" nft add rule inet faults in iifname eth0 drop
}

cut_out() {
    causes stepping_back 'a link is bad'
    ip netns exec "$cluster_name-$1" nft add rule inet faults out oifname eth0 drop
}

cut_off() {
    member_hidden[$1]=cut
    cut_in "$1"
    cut_out "$1"
}

cut_between() {
    causes stepping_back 'a link is bad'
    ip netns exec "$cluster_name-$1" nft add rule inet faults in ip saddr "$cluster_net.$2" drop
    ip netns exec "$cluster_name-$1" nft add rule inet faults out ip daddr "$cluster_net.$2" drop
}

lose() {
    causes stepping_back 'a link is bad'
    ip netns exec "$cluster_name-$1" nft add rule inet faults in iifname eth0 numgen random mod 100 '<' "$2" drop
    ip netns exec "$cluster_name-$1" nft add rule inet faults out oifname eth0 numgen random mod 100 '<' "$2" drop
}

# The wire of node $1 goes through a program that holds packets back: node - bridge - tap - wirefilter - tap - bridge of all.
# So it works on every machine: a kernel need not have netem. Both programs end when their standard input does.
delay() {
    local number=$1 name=$cluster_name-$1 switch=$TEST_DIR/$1/wire
    mkfifo "$switch.open" && exec {delay_inputs[number]}<> "$switch.open"
    ip link add "$name-d" type bridge && ip tuntap add "${name}a" mode tap && ip tuntap add "${name}b" mode tap &&
        ip link set "${name}a" master "$name-d" up && ip link set "${name}b" master "$cluster_name" up &&
        ip link set "$name-d" up || { fail "node $1 gets a slow wire"; return 1; }
    vde_switch --hub --tap "${name}a" --sock "$switch" < "$switch.open" > "$switch.log" 2>&1 &
    delay_pids[$1]=$!
    wait_for 5 socket_listens "$switch/ctl" || { fail "node $1 gets a slow wire: $(cat "$switch.log")"; return 1; }
    wirefilter -v "$switch:tap://${name}b" -d "$2" < "$switch.open" >> "$switch.log" 2>&1 &
    delay_pids[$1]+=" $!"
    ip link set "$name" master "$name-d"
}

socket_listens() {
    ss -Hxl | grep -qF "$(realpath -m "$1") "
}

delay_end() {
    local number=$1 name=$cluster_name-$1
    [ -n "${delay_pids[$1]:-}" ] || return 0
    ip link set "$name" master "$cluster_name"
    # shellcheck disable=SC2086
    kill ${delay_pids[$1]}
    unset "delay_pids[$1]"
    exec {delay_inputs[number]}>&-
    rm -rf "${TEST_DIR:?}/$1/wire" "$TEST_DIR/$1/wire.open"
    ip link del "$name-d"
    ip link del "${name}a"
    ip link del "${name}b"
}

heal() {
    unset "member_hidden[$1]"
    delay_end "$1"
    ip netns exec "$cluster_name-$1" nft flush table inet faults
}

living() {
    local number
    for number in "${NODES[@]}"; do
        [ -z "${member_hidden[$number]:-}" ] || continue
        if member_runs "$number" && member_answers "$number"; then echo "$number"; return 0; fi
    done
    return 1
}

info_column() {
    local number
    for number in "${NODES[@]}"; do
        member_runs "$number" && [ -z "${member_hidden[$number]:-}" ] || continue
        timeout 5 awk -v partition="$2" -v column="$3" '$1 == partition { print $column; found = 1 } END { exit !found }' \
            "$(mount_of "$number")/$1/.info" 2> /dev/null && return 0
    done
    return 1
}

leader_of() {
    info_column "$1" "$2" 2
}

is_known() {
    settled_id=$("$@") && [ "$settled_id" -ge 0 ] 2> /dev/null
}

# What `leader_of TOPIC PARTITION` or `controller` says once there is one.
settled() {
    local settled_id=
    wait_for 20 is_known "$@"
    echo "$settled_id"
}

isr_of() {
    info_column "$1" "$2" 4
}

isr_is_full() {
    [ "$(isr_of "$1" "$2" | tr ',' '\n' | grep -c .)" -eq "$3" ]
}

first_replicas_lead() {
    local number
    for number in "${NODES[@]}"; do
        member_runs "$number" && [ -z "${member_hidden[$number]:-}" ] || continue
        timeout 5 awk 'NR > 1 && index($3 ",", $2 ",") != 1 { other = 1 } END { exit other || NR < 2 }' \
            "$(mount_of "$number")/$1/.info" 2> /dev/null || return 1
    done
}

# placing NODE create|move TOPIC PARTITION=REPLICAS...
placing() {
    in_node "$1" python3 "$source_root/tests/cluster/placing.py" "$(address_of "$1")" "${@:2}"
}

make_placed() {
    local topic=$1 replicas places=()
    for replicas in "${@:2}"; do places+=("${#places[@]}=$replicas"); done
    placing "$(living)" create "$topic" "${places[@]}" && wait_for 20 first_replicas_lead "$topic" ||
        { fail "topic $topic is made on the nodes ${*:2}"; finish; }
}

# Prints PARTITION=REPLICAS for the topic in directory $1, each leader first. Fails while a partition has no leader.
# A partition that balancing is moving lists more replicas than its factor.
present_places() {
    awk -v factor="$(cat "$1/.config/replication.factor")" 'NR > 1 {
        if ($2 !~ /^[0-9]+$/) exit 1
        list = $2; kept = 1; count = split($3, replicas, ",")
        for (i = 1; i <= count; i++) if (replicas[i] != $2 && kept++ < factor) list = list "," replicas[i]
        print $1 "=" list }' "$1/.info"
}

pin_leaders() {
    local topic number places
    number=$(living)
    has_places() { [ -e "$1" ] && places=$(present_places "$1"); }
    for topic; do
        # shellcheck disable=SC2086
        wait_for 20 has_places "$(mount_of "$number")/$topic" && placing "$number" move "$topic" $places &&
            wait_for 20 first_replicas_lead "$topic" || { fail "the leaders of $topic are pinned"; finish; }
    done
}

# Whether node $1 knows of $2 voters.
has_voters() {
    [ "$(grep -cwE 'leader|voter' "$(mount_of "$1")/.cluster/quorum")" = "$2" ]
}

controller() {
    cat "$(mount_of "$(living)")/.cluster/controller"
}

# Plans a recovery on node $1, which is stopped, and carries it out with the further options. The plan is left in $TEST_DIR/plan.
member_recover() {
    local command=(in_node "$1" "$TOPICFS" recover --override "topicfs.nodes=$cluster_list"
        --override "topicfs.token.file=$TEST_DIR/token" --override "log.dirs=$TEST_DIR/$1/data" "${@:2}")
    {
        "${command[@]}" > "$TEST_DIR/plan" && "${command[@]}" "$(grep -o -- '--confirm=.*' "$TEST_DIR/plan")" > /dev/null
    } 2>> "$TEST_DIR/$1/node.log"
}
