# SPDX-License-Identifier: Apache-2.0
# Several clusters of one node each, for the tests of mirrors. Read it after the harness.
#
#   site_start NAME [KEY=VALUE...]   starts a site (again), mounted at $TEST_DIR/NAME/mount, and writes its client file
#                                    $MIRRORS/NAME.properties. ${site_address[NAME]} is its address
#   site_stop NAME, site_kill NAME
#   at NAME COMMAND...               runs a command, such as produce, with that site's $BOOTSTRAP and $MOUNT
#   mirror VERB ARGUMENT...          topicfs mirror on the cluster at $BOOTSTRAP
#   records ADDRESS TOPIC [ARG...]   every committed record with partition, offset, time, key and headers; ARG is kcat's
#   has_same_records ADDRESS ADDRESS TOPIC
#
# Other nodes take part with the setting "topicfs.mirror.dir=$MIRRORS".
# shellcheck shell=bash disable=SC2034 # The harness reads the variables.

MIRRORS=$TEST_DIR/mirrors
mkdir "$MIRRORS"
declare -A site_address=() site_pid=() site_reservation=()

at() {
    local BOOTSTRAP=${site_address[$1]} MOUNT=$TEST_DIR/$1/mount
    "${@:2}"
}

# Runs a function of the harness for site $1 in place of the test's own node.
site_do() {
    local BOOTSTRAP=${site_address[$1]:-} MOUNT=$TEST_DIR/$1/mount NODE_LOG=$TEST_DIR/$1/node.log
    local PORT=${BOOTSTRAP#*:} NODE_PID=${site_pid[$1]:-} PORT_RESERVATION=${site_reservation[$1]:-}
    "${@:2}"
    site_address[$1]=$BOOTSTRAP site_pid[$1]=$NODE_PID site_reservation[$1]=$PORT_RESERVATION
}

site_start() {
    mkdir -p "$TEST_DIR/$1"
    site_do "$1" start_node "log.dirs=$TEST_DIR/$1/data" "topicfs.mirror.dir=$MIRRORS" "${@:2}"
    [ -e "$MIRRORS/$1.properties" ] || echo "bootstrap.servers=${site_address[$1]}" > "$MIRRORS/$1.properties"
}

site_stop() {
    site_do "$1" stop_node
}

site_kill() {
    site_do "$1" kill_node
}

# Other fragments replace the trap and wait for all children, so the sites end in `finish` already.
sites_end() {
    local name
    for name in "${!site_pid[@]}"; do
        [ -z "${site_pid[$name]}" ] || site_stop "$name"
        ! grep event=disk_call_in_monitor "$TEST_DIR/$name/node.log" || fail 'the monitor never waits for the disk'
        rmdir "${site_reservation[$name]}"
    done
    site_pid=()
}
before_finish=sites_end

mirror() {
    "$TOPICFS" mirror "$1" -b "$BOOTSTRAP" "${@:2}"
}

records() {
    local -
    set -o pipefail
    kcat -C -q -e -b "$1" -t "$2" -o beginning -X fetch.wait.max.ms=10 -Z -f '%p %o %T %k %h %s\n' "${@:3}" | sort -s -n -k 1,1
}

has_same_records() {
    local first second
    first=$(records "$1" "$3") && second=$(records "$2" "$3" 2> /dev/null) && [ "$first" = "$second" ]
}
