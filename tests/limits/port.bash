# SPDX-License-Identifier: Apache-2.0
# What port.sh and port_more.sh share. Source it after limits.bash.

# Runs a load of port_loads.py beside a sound producer.
drive() {
    sound_begin
    said=$(MEMORY=$MOUNT/.cluster/memory load port_loads.py "$1" "$MIB") || fail "$1: the load ends"
    echo "# $1: $said"
    sound_end "$1"
    check_unkilled "$1"
}

count_of() {
    grep -oP "(^| )$1=\K[0-9]+" <<< "$said" || echo 0
}

holds_nothing() {
    [ "$(held_mib "$1")" -eq 0 ]
}

# LOAD KIND: the node has closed connections, names the limit, and gets over it.
check_closed() {
    check "$1: connections are closed" test "$(count_of closed)" -gt 0
    check "$1: the log names the limit" grep -q "memory limit of $MIB MiB leaves no room for more $2" "$NODE_LOG"
    check "$1: so does health" wait_for 10 grep -q "out of memory.*refuses more $2" "$MOUNT/.health"
    check "$1: the memory comes back" wait_for 10 holds_nothing "$2"
    check_recovers "$1"
}
