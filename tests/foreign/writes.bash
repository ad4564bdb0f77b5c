# SPDX-License-Identifier: Apache-2.0
# The checks of appends and transactions that hold for every kind of cluster. Read it after mounts.bash.
#
#   check_writes NAME BROKERS [OPTION]   mounts by itself with -o write,OPTION. Its topics and groups begin with NAME
# shellcheck shell=bash

last_error_has() {
    tail -n 1 "$1/.errors" | grep -qF -- "$2" || { tail -n 1 "$1/.errors" && false; }
}

# Prints how many packets with data the mount has sent. A small request is one.
packets_sent() {
    ss -Htinp | grep -A 1 -F "pid=${REMOTE_PID[$1]}," | grep -o 'data_segs_out:[0-9]*' | awk -F : '{ sum += $2 } END { print sum + 0 }'
}

# Leaders of a new topic may take a moment, and that costs requests.
echo_is_one_request() {
    local before
    before=$(packets_sent "$1")
    echo counted >> "$2" && [ "$(packets_sent "$1")" -eq $((before + 1)) ]
}

# fetched TOPIC PARTITION OFFSET [KCAT_OPTION...]: another client judges what the mount has written.
fetched() {
    kcat -C -q -e -b "$brokers" -t "$name-$1" -p "$2" -o "$3" -X fetch.wait.max.ms=10 "${@:4}"
}

# Prints the last records of a partition as key, value and headers.
last_records() {
    fetched "$1" "$2" "-$3" -J | jq -c '[.key, .payload] + (.headers // [])' | tr -d '\n'
}

check_appends() {
    local topic=$at/$name-lines
    mkdir "$topic" && touch "$topic/1"
    check "$name: echo appends" append_line "$topic/0" first
    check "$name: with one request" wait_for 5 echo_is_one_request "$name" "$topic/0"
    seq -f %100.0f 20000 > "$TEST_DIR/numbers"
    check "$name: cat appends, and fsync succeeds" dd if="$TEST_DIR/numbers" of="$topic/1" bs=1M oflag=append conv=notrunc,fsync status=none
    check_same "$name: a client reads every line once" "$TEST_DIR/numbers" <(fetched lines 1 beginning)
    printf 'k\tv\n' >> "$topic/.kv/0"
    echo '{"key":"j","payload":"w","headers":["h","1"]}' >> "$topic/.json/0"
    printf '\0\0\0\3bin' >> "$topic/.bin/0"
    printf 'two\nlines' | cp /dev/stdin "$topic/.blob/0"
    printf unended | dd of="$topic/0" oflag=append conv=notrunc,fsync status=none
    check_equal "$name: views, a blob and an unended line" \
        '["k","v"]["j","w","h","1"][null,"bin"][null,"two\nlines"][null,"unended"]' "$(last_records lines 0 5)"
    printf 'a\tto 0\nd\tto 1\n' >> "$topic/.kv/all"
    check_equal "$name: keys choose partitions" '["a","to 0"]["d","to 1"]' "$(last_records lines 0 1)$(last_records lines 1 1)"
}

setting_is_in_force() {
    ! append_line "$1" "$2" 2> /dev/null
}

check_refusals() {
    local topic=$at/$name-limits long
    long=$(printf '%2000s' '')
    mkdir "$topic"
    # Through the other mount, so that this one does not know the settings.
    echo 1000 > "$other/$name-limits/.config/max.message.bytes"
    echo LogAppendTime > "$other/$name-limits/.config/message.timestamp.type"
    check "$name: a limit that the mount does not know holds" wait_for 5 setting_is_in_force "$topic/0" "$long"
    check "$name: and is named" last_error_has "$at" max.message.bytes
    check_error "$name: a record too large" 'Message too long' append_line "$topic/0" "$long"
    check "$name: lines that fit are stored" dd if=<(seq 2000) of="$topic/0" bs=64k iflag=fullblock oflag=append conv=notrunc status=none
    check_equal "$name: in order" "$(seq 2000)" "$(fetched limits 0 -2000)"
    check_error "$name: a blob too large" 'Message too long' cp <(echo "$long") "$topic/.blob/0"

    topic=$at/$name-keyed
    mkdir "$topic"
    echo compact > "$other/$name-keyed/.config/cleanup.policy"
    check "$name: a compacted topic refuses a line" wait_for 5 setting_is_in_force "$topic/0" keyless
    check "$name: for its lack of a key" last_error_has "$at" key
    exec 5>> "$topic/.kv/0"
    printf 'k\tv\n' >&5
    rmdir "$other/$name-keyed"
    check "$name: a deleted topic refuses the lines of an open file" wait_for 5 write_is_stale
    exec 5>&-
}

write_is_stale() {
    [[ $(printf 'k\tv\n' 2>&1 >&5) == *'Stale file handle'* ]]
}

tx_line() {
    echo "{\"topic\":\"$name-tx\",\"partition\":0,\"payload\":\"$1\"}"
}

tx_many() {
    local round
    exec 5> "$1/.tx"
    for round in 1 2 3; do tx_line "$2$round" >&5 && echo commit >&5 || return 1; done
}

check_transactions() {
    local topic=$at/$name-tx one two order
    mkdir "$other/$name-tx" # The first mount has not seen it.
    exec 5> "$at/.tx"
    check "$name: a transaction takes a line for a new topic" tx_write "$(tx_line kept)"
    check "$name: and an offset" tx_write "{\"group\":\"$name-sums\",\"topic\":\"$name-lines\",\"partition\":1,\"offset\":7}"
    check_empty "$name: readers do not see it yet" cat "$topic/0"
    check "$name: commit" tx_write commit
    check_equal "$name: readers see it at once" 'kept 7' "$(cat "$topic/0") $(cat "$at/.groups/$name-sums/$name-lines/1")"
    tx_write "$(tx_line aborted)" && tx_write abort && tx_write "$(tx_line next)" && tx_write commit
    check_equal "$name: abort leaves nothing, and the file goes on" $'kept\nnext' "$(cat "$topic/0")"
    check_error "$name: an unknown topic" 'No such file' tx_write '{"topic":"none such","payload":""}'
    exec 5>&-

    tx_many "$at" a &
    one=$!
    tx_many "$other" b &
    two=$!
    check "$name: two mounts commit at once" wait "$one"
    check "$name: and do not fence each other" wait "$two"
    check_equal "$name: each record once" 'a1 a2 a3 b1 b2 b3 kept next' "$(sort "$topic/0" | xargs)"

    exec 5<> "$at/.tx"
    tx_write "{\"group\":\"$name-once\",\"topic\":\"$name-tx\"}"
    read -r -t $((20 * ${PATIENCE:-1})) order <&5
    check "$name: a reader commits in a transaction" tx_write commit
    exec 5>&-
    check_equal "$name: how far it has read" 'kept 1' "$(jq -r .payload <<< "$order") $(cat "$at/.groups/$name-once/$name-tx/0")"

    exec 5> "$other/.tx"
    tx_write "$(tx_line left)"
    kill -TERM "${REMOTE_PID[$name-other]}"
    check "$name: a mount with an open transaction ends in order" remote_ends "$name-other"
    exec 5>&-
    echo behind >> "$topic/0"
    check "$name: and has aborted it" wait_for 5 grep -qx behind "$topic/0"
    check_not "$name: its record is not shown" grep -qx left "$topic/0"
}

tx_write() {
    echo "$1" >&5
}

check_writes() {
    local name=$1 brokers=$2 at=$TEST_DIR/$1 other=$TEST_DIR/$1-other
    needs jq kcat ss
    mount_remote "$name" "$brokers" -o "write,${3:-rw}" -X auto.offset.reset=earliest
    mount_remote "$name-other" "$brokers" -o "write,rmdir=any,${3:-rw}" -X compression.type=zstd
    check_appends
    printf '%2000s\n' '' >> "$other/$name-lines/0"
    check_equal "$name: compression.type is used" 4 "$(($(od -An -j 22 -N 1 -t u1 "$at/$name-lines/.raw/0@-1") % 8))"
    check_refusals
    check_transactions
    unmount_remote "$name"
}
