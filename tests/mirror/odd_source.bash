# SPDX-License-Identifier: Apache-2.0
# The site `old` behind odd_source.py. Read it after copies.bash.
#
#   odd_source_start [KEY=VALUE...]   the client file `old` and $ODD lead there. `ask old` still asks the node itself
#   habits TOPIC [LINE...]            replaces the topic's habits
# shellcheck shell=bash disable=SC2154

odd_source_start() {
    local PORT PORT_RESERVATION BOOTSTRAP
    choose_port
    ODD=$BOOTSTRAP odd_reservation=$PORT_RESERVATION
    mkdir "$TEST_DIR/habits"
    echo "bootstrap.servers=$ODD" > "$MIRRORS/old.properties"
    site_start old "advertised.listeners=PLAINTEXT://$ODD" "$@"
    python3 -S "$(dirname "${BASH_SOURCE[0]}")/odd_source.py" "${site_address[old]}" "$PORT" "$TEST_DIR/habits" &> "$TEST_DIR/odd.log" &
    odd_pid=$!
    before_finish=odd_source_end
    wait_for 20 grep -qs listening "$TEST_DIR/odd.log" || { fail 'the odd source listens'; finish; }
}

odd_source_end() {
    before_finish=sites_end # The harness calls it again when it cleans up.
    kill "$odd_pid"
    rmdir "$odd_reservation"
    sites_end
}

habits() {
    printf '%s\n' "${@:2}" | sed '/^$/d' > "$TEST_DIR/habits/.new"
    mv "$TEST_DIR/habits/.new" "$TEST_DIR/habits/$1"
}
