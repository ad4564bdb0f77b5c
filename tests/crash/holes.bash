# SPDX-License-Identifier: Apache-2.0
# For the tests of lost segments. A record's value is its offset, and each 100 records have a segment of their own.
# shellcheck shell=bash

# make_segmented TOPIC [KEY=VALUE...]
make_segmented() {
    local setting
    [ -d "$MOUNT/$1" ] || mkdir "$MOUNT/$1" || return
    for setting in internal.segment.bytes=2000 "${@:2}"; do echo "${setting#*=}" > "$MOUNT/$1/.config/${setting%=*}" || return; done
}

# fill TOPIC FROM TO: the keys are k0, k1 and so on.
fill() {
    local first
    for ((first = $2; first < $3; first += 100)); do
        seq $first $((first + 99)) | sed 's/.*/k&\t&/' >> "$MOUNT/$1/.kv/0" || return
    done
}

# lose_segments DIRECTORY OFFSET...: removes them with their indexes, as a person does to free a disk.
lose_segments() {
    local offset name
    for offset in "${@:2}"; do
        printf -v name '%s/%020d' "$1" "$offset"
        rm "$name.log" && rm -f "$name".*index || return
    done
}

# The command must fail by itself, and blame the records.
meets_damage() {
    timeout $((20 * ${PATIENCE:-1})) "$@" > "$TEST_DIR/read" 2> "$TEST_DIR/said"
    [ $? -eq 1 ] && grep -qE 'Input/output error|Bad message|Invalid message|damaged' "$TEST_DIR/said"
}

health_has() {
    grep -q -- "$1" "$MOUNT/.health"
}

health_lacks() {
    local health
    health=$(< "$MOUNT/.health") && ! grep -q -- "$1" <<< "$health"
}

# Types the command that .health has for partition 0 of the topic.
accept_as_told() {
    local command
    wait_for 30 health_has "^damaged: $1/0 .*accept-loss" &&
        command=$(sed -n "s|^damaged: $1/0 .*give them up: ||p" "$MOUNT/.health") && (cd "$MOUNT" && eval "${command:?}")
}
