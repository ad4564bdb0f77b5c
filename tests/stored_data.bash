# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with released.sh and the tests.
# Each kind of data that a release can store: its program writes them, and today's checks them through $MOUNT and
# $BOOTSTRAP. Source it after released.sh, and start the nodes with $stored_settings. A new kind of data belongs here.

release_is_since() {
    printf '%s\n' "$1" "$("$TOPICFS_OLD" --version | cut -d ' ' -f 2)" | sort -VC
}

# Whether its nodes work beside today's, and hand their mounts over.
release_rolls() { release_is_since 0.7.0; }
release_has_backup() { [ "$release_format" -ge 4 ]; }

# Each kind has the functions KIND_write and KIND_check WHEN. A check may run several times.
stored_kinds=(records)
stored_settings=()
if [ "$release_format" -ge 2 ]; then
    stored_kinds+=(transactions rules schemas)
    stored_settings+=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS)
fi
! release_has_backup || { mkdir "$TEST_DIR/bucket" && stored_settings+=("topicfs.backup.url=$TEST_DIR/bucket"); }
! release_is_since 0.5.0 || stored_kinds+=(pipe)
! release_is_since 0.7.0 || stored_kinds+=(load)

stored_write() {
    local kind
    for kind in "${stored_kinds[@]}"; do TOPICFS=$TOPICFS_OLD check "the release stores its $kind" "${kind}_write"; done
}

stored_check() {
    local kind
    for kind in "${stored_kinds[@]}"; do "${kind}_check" "$1"; done
}

# Sets $stored_checkpoint.
stored_save() {
    stored_checkpoint=$("$TOPICFS_OLD" backup now --bootstrap-server "$BOOTSTRAP" | grep -oE '[0-9]{8}-[-0-9a-f]+' | tail -n 1)
    check 'the release writes a checkpoint' test -n "$stored_checkpoint"
}

# Needs empty nodes.
stored_restore() {
    check "the release's checkpoint is restored" "$TOPICFS" backup restore --checkpoint "$stored_checkpoint" -b "$BOOTSTRAP"
    stored_check restored
    check 'and the backup goes on' "$TOPICFS" backup now -b "$BOOTSTRAP"
}

records_write() {
    seq -f 'line %06g of a log that fills several segments' 100000 > "$TEST_DIR/lines"
    mkdir "$MOUNT"/{orders,deleted,.groups/accounting} && rmdir "$MOUNT/deleted" && touch "$MOUNT/orders/1" &&
        echo 604800000 > "$MOUNT/orders/.config/retention.ms" && echo 1048576 > "$MOUNT/orders/.config/segment.bytes" &&
        cat "$TEST_DIR/lines" >> "$MOUNT/orders/0" &&
        kcat -P -b "$BOOTSTRAP" -t orders -p 1 -z zstd -X enable.idempotence=true < "$TEST_DIR/lines" &&
        echo 42 > "$MOUNT/.groups/accounting/orders/0"
}

records_check() {
    local partition
    for partition in 0 1; do
        check_same "$1: partition $partition as a file" "$TEST_DIR/lines" "$MOUNT/orders/$partition"
        check_same "$1: and for a client" "$TEST_DIR/lines" <(consume orders $partition)
    done
    check_equal "$1: the setting" 604800000 "$(cat "$MOUNT/orders/.config/retention.ms")"
    check_equal "$1: the group offset" 42 "$(cat "$MOUNT/.groups/accounting/orders/0")"
    check_not "$1: the deleted topic stays deleted" test -e "$MOUNT/deleted"
    [[ $release_format = 1 || $1 = restored ]] || check "$1: and is in the trash" grep -q deleted "$MOUNT/.trash/.list"
}

transactions_write() {
    mkdir "$MOUNT/totals" &&
        printf '%s\n' '{"topic":"totals","payload":"dropped"}' abort '{"topic":"totals","payload":"kept"}' commit > "$MOUNT/.tx"
}

transactions_check() {
    check_equal "$1: the committed transaction alone" 'kept kept' "$(cat "$MOUNT/totals/0") $(consume totals 0)"
}

rules_write() {
    echo 'TOPIC LITERAL orders DENY READ * User:eve' > "$MOUNT/.acls" && echo secret > "$MOUNT/.users/ann/password"
}

rules_check() {
    check "$1: the access rule" grep -q 'orders.*DENY.*READ.*User:eve' "$MOUNT/.acls"
    check "$1: the user" grep -qx ann <(ls "$MOUNT/.users")
}

# The record has the schema id 1 and the age 41. Release 0.1.0 cannot encode it.
schemas_write() {
    mkdir "$MOUNT/people" &&
        echo '{"type":"record","name":"Person","fields":[{"name":"age","type":"int"}]}' > "$MOUNT/.schemas/people-value/new" &&
        printf '\0\0\0\0\1\x52\n' | produce people 0
}

schemas_check() {
    check "$1: the schema" grep -q Person "$MOUNT/.schemas/people-value/1"
    check "$1: and its record" grep -qF '"payload":{"age":41}' "$MOUNT/people/.decoded/0"
}

# Adds a visit, and lets the pipe count it.
pipe_write() {
    # shellcheck disable=SC2016 # It is awk's.
    local sum='{ n[$1] += $2 } END { for (key in n) print key "\t" n[key] }'
    mkdir -p "$MOUNT/visits" && printf 'ann\t1\n' >> "$MOUNT/visits/.kv/0" &&
        "$TOPICFS" pipe -b "$BOOTSTRAP" --until-end visits --view kv --state counts -- awk -F '\t' "$sum" /dev/fd/3 -
}

pipe_check() {
    check "$1: the pipe goes on" pipe_write
    check_equal "$1: with its state and its offset" "$(wc -l < "$MOUNT/visits/0")" "$(tail -n 1 "$MOUNT/counts/0")"
}

load_write() {
    printf '%s\n' id,name 1,ann 2,bob > "$TEST_DIR/rows.csv"
    "$TOPICFS" load "$TEST_DIR/rows.csv" rows -b "$BOOTSTRAP"
}

load_check() {
    check "$1: the same load is repeated" load_write
    check_equal "$1: and adds no row" 'ann bob' "$(grep -oE 'ann|bob' "$MOUNT/rows/.all" | sort | xargs)"
}
