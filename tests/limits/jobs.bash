# SPDX-License-Identifier: Apache-2.0
# A full node and its records, for the tests of slow jobs. Source it after limits.bash.
# shellcheck shell=bash
. "$source_root/tests/registry_calls.sh"
needs kcat
cd "$TEST_DIR" || finish

# Starts a limited node, and gives it schemas until it refuses more. Topics cannot be made afterwards, so the function
# `prepare` runs first.
start_full() {
    start_limited topicfs.registry.listener=127.0.0.1:0 "${@:2}"
    find_registry
    "$1"
    sound_begin
    load many_schemas.py "${REGISTRY##*:}" 500000 > filled
    check 'the node is full' grep -q 'leaves no room for more schemas' filled
}

# keyed_records TOPIC COUNT BYTES: each has a key of its own, and a value of so many digits.
keyed_records() {
    seq "$2" | awk -v format="key-%d:%0$3d\n" '{ printf format, $1, $1 }' |
        kcat -b "$BOOTSTRAP" -P -K : -t "$1" -p 0 -X enable.idempotence=true
}

# configure TOPIC KEY=VALUE...
configure() {
    local setting
    for setting in "${@:2}"; do
        echo "${setting#*=}" > "$MOUNT/$1/.config/${setting%=*}" || fail "$1 takes $setting"
    done
}

holds_nothing() {
    [ "$(held_mib "$1")" -eq 0 ]
}

record_count() {
    kcat -b "$BOOTSTRAP" -C -t "$1" -p 0 -e -q -o beginning -f '%o\n' | wc -l
}
