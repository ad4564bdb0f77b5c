# SPDX-License-Identifier: Apache-2.0
# crash_broker ROUND kills node ROUND + 1 of a cluster, and starts it again.
# shellcheck shell=bash disable=SC2154 # The script sets the variables.

leads_nothing() {
    kcat -L -b "$(address_of "$(living)")" > "$TEST_DIR/leaders" 2> /dev/null && ! grep -q "leader $1," "$TEST_DIR/leaders"
}

crash_broker() {
    local node=$(($1 + 1))
    member_kill $node
    check "the others take over from node $node" wait_for 30 leads_nothing $node
    member_start $node
}
