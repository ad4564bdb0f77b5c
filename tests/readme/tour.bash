# SPDX-License-Identifier: Apache-2.0
# The manual's tour: the commands, and what they must print. Source it after harness.sh.
# shellcheck shell=bash disable=SC2154 # The harness sets the variables.
# shellcheck source=tests/table/queries.bash
. "$source_root/tests/table/queries.bash"

# Prints the lines of the sh blocks of page $1. Each is a command of its own.
tour_commands() {
    awk '/^```sh$/ { inside = 1; next } /^```$/ { inside = 0 } inside' "$source_root/$1"
}

# output_of COMMAND [NTH]: what the tour's line COMMAND printed, the NTH time it is there.
output_of() {
    cat "$tour_directory/$(grep -nxF -- "$1" "$tour_directory/commands" | sed -n "${2:-1}s/:.*//p").out"
}

# Directory $1 has the file `commands`, and the output of its line N in N.out.
tour_check() {
    local topic=orders
    tour_directory=$1
    check_equal 'reading a partition shows its records' $'first order\nsecond\nthird' "$(output_of "cat $topic/0")"
    check_equal 'its last line' third "$(output_of "tail -n 1 $topic/0" 1)"
    check_equal 'grep counts' 1 "$(output_of "grep -c order $topic/0")"
    check_equal 'kcat reads the same' "$(output_of "cat $topic/0")" \
        "$(output_of 'kcat -C -b 127.0.0.1:9092 -t orders -p 0 -e -q')"
    check_equal 'a selector shows the last two' $'third\nfrom a client' "$(output_of "cat $topic/0@-2")"
    check_equal 'what a client produces is the last line' 'from a client' "$(output_of "tail -n 1 $topic/0" 2)"
    check_equal 'partitions are listed' $'0\n1' "$(output_of "ls $topic")"
    check_equal 'records are kept for ever' -1 "$(output_of "cat $topic/.config/retention.ms")"
    check 'the topic tells about its partitions' [ "$(output_of "cat $topic/.info" | grep -c '^[01]')" -eq 2 ]
    check 'whole records have keys' grep -q '"key":"order-42","payload":"paid"}$' <(output_of 'tail -n 1 orders/.json/0')
    check_equal 'the group is where kcat left it' 5 "$(output_of 'cat .groups/billing/orders/0')"
    check 'and was sent back: it lags by all' grep -qE '^orders[[:blank:]]+0[[:blank:]]+0[[:blank:]]+5[[:blank:]]+5' \
        <(output_of 'cat .groups/billing/.lag')
    check_equal 'a queue gives each job once' $'1\n2\n3' \
        "$(output_of 'for _ in 1 2 3; do head -n 1 .groups/workers/errands/take; done')"
    check_equal 'jq reads an Avro record' 1999 "$(output_of 'jq .payload.cents quotes/.decoded/0')"
    check_equal 'a key has its latest value' paid "$(output_of "cat $topic/.keys/order-42")"
    check 'and takes a new one' grep -q '/order-42:shipped$' <(output_of "grep -r shipped $topic/.keys")
    check_equal 'a restored copy has its keys' $'order-42\tshipped' "$(output_of "tail -n 1 $topic/.kv/0")"
    check_equal 'DuckDB sums a column' $'sum(cents)\n1999' "$(output_of "$(grep ^duckdb "$1/commands")")"
    check_equal 'the node is well' ok "$(output_of 'cat .health' | cut -c 1-2)"
    check 'the reason of a refusal is told' grep -q 'mkdir.*two.*EINVAL.*a topic name is' <(output_of 'tail -n 1 .errors')
    check 'the manual is a page' [ "$(output_of 'cat .help' | wc -l)" -ge 20 ]
}
