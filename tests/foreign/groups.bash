# SPDX-License-Identifier: Apache-2.0
# Checks of .groups that hold on a writable mount of any cluster. Read it after the harness.
#
#   check_offsets ROOT NAME, check_workers ROOT NAME, check_queue ROOT NAME
#
# ROOT is the mount. Each makes the topic and the group NAME, and needs $BOOTSTRAP for kcat.
# shellcheck shell=bash

joined_lines() { paste -s -d ' ' "$@"; }
within() { timeout $((20 * ${PATIENCE:-1})) "$@"; }
has_line() { grep -qsx -- "$1" "${@:2}"; }

# state_is GROUP_DIRECTORY STATE MEMBERS
state_is() {
    [ "$(tail -n 1 "$1/.state" 2> /dev/null | cut -f 1,5)" = "$2"$'\t'"$3" ]
}

check_offsets() {
    local group=$1/.groups/$2 offset=$1/.groups/$2/$2/0 place seen=()
    mkdir "$1/$2"
    seq 10 | produce "$2" 0
    check_error "$2: a group that is not there" 'No such file' cat "$group/.state"
    check "$2: mkdir makes an empty one" mkdir "$group"
    check_error "$2: once" 'File exists' mkdir "$group"
    check "$2: it is listed" has_line "$2" <(ls "$1/.groups")
    check_equal "$2: as classic, without offsets" classic "$(cat "$group/.type"; ls "$group")"
    check "$2: and without members" state_is "$group" Empty 0
    check "$2: rmdir removes it" rmdir "$group"
    check_not "$2: from the listing too" has_line "$2" <(ls "$1/.groups")
    mkdir "$group"
    for place in start +3 -1 end 7 @-1h; do echo "$place" > "$offset" && seen+=("$(cat "$offset")"); done
    check_equal "$2: offsets are set by place" '0 3 2 10 7 0' "${seen[*]}"
    check_error "$2: but not beyond the end" 'write error' append_line "$offset" 11
    echo 8 > "$offset"
    { echo 3 && echo more; } 2> /dev/null > "$offset"
    check_equal "$2: a text that turns out wrong changes nothing" 8 "$(cat "$offset")"
    check_equal "$2: the lag" "$2 0 8 10 2 -" "$(tail -n 1 "$group/.lag" | tr '\t' ' ')"
    check_equal "$2: kcat goes on there" '9 10' \
        "$(within kcat -b "$BOOTSTRAP" -G "$2" -X fetch.wait.max.ms=20 -e -q "$2" | joined_lines)"
    check_equal "$2: and its commit is seen" 10 "$(cat "$offset")"
    echo none > "$offset"
    check_empty "$2: none forgets it" ls "$group/$2"
    check_whole_topic "$@"
    echo 3 > "$group/.config/share.delivery.count.limit"
    check_equal "$2: a setting" 3 "$(cat "$group/.config/share.delivery.count.limit")"
    echo default > "$group/.config/share.delivery.count.limit"
    check_equal "$2: and its default" 5 "$(cat "$group/.config/share.delivery.count.limit")"
}

# Partition 0 has ten records, and the group has no offsets.
check_whole_topic() {
    local files=$1/.groups/$2/$2 place seen=()
    touch "$1/$2/1"
    seq 4 >> "$1/$2/1"
    for place in 1:2 start +6 -1 end @-1h 3 '1:1 0:7'; do echo "$place" > "$files/all" && seen+=("$(cat "$files/all"),"); done
    check_equal "$2: one write sets all partitions" '1:2, 0:0 1:0, 0:6 1:4, 0:5 1:3, 0:10 1:4, 0:0 1:0, 0:3 1:3, 0:7 1:1,' "${seen[*]}"
    check_error "$2: an offset that one of them lacks" 'out of range' append_line "$files/all" 5
    check "$2: is explained" grep -q 'partition 1 has the offsets 0 to 4' "$1/.errors"
    for place in '0:1 2:0' '0:1 1' 0:-1 soon; do
        check_error "$2: $place is refused" 'Invalid argument' append_line "$files/all" "$place"
    done
    check_equal "$2: refusals change nothing, and the file is not listed" '7 1' "$(cat "$files"/* | joined_lines)"
    echo none > "$files/all"
    check_empty "$2: none forgets all" ls "$files"
    check_empty "$2: and all shows no offset" cat "$files/all"
}

check_workers() {
    local files=$1/.groups/$2/$2 id job
    mkdir "$1/$2" "$1/.groups/$2"
    seq 5 | produce "$2" 0
    check_equal "$2: take commits before it gives" '1 1' "$({ within head -n 1 "$files/take"; cat "$files/0"; } | joined_lines)"
    exec 7<> "$files/next"
    read -r job <&7 && echo ack >&7
    check_equal "$2: next commits at ack" '2 2' "$job $(cat "$files/0")"
    check_error "$2: offsets belong to the members" 'busy' append_line "$files/0" 0
    check_error "$2: those of a whole topic too" 'busy' append_line "$files/all" start
    check_error "$2: and so does the group" 'busy' rmdir "$1/.groups/$2"
    read -r job <&7
    exec 7< "$files/claim"
    read -r id job <&7 && echo "$id" > "$files/ack"
    check_equal "$2: a close confirms nothing, and claim commits by id" '0:2 3 3' "$id $job $(cat "$files/0")"
    exec 7<&-
    check "$2: whole records" grep -q '"offset":3,.*"payload":"4"' <(within head -n 1 "$files/take.json")
    check "$2: readers leave at close" wait_for 5 state_is "$1/.groups/$2" Empty 0
}

check_queue() {
    local group=$1/.groups/$2 files=$1/.groups/$2/$2 id job again
    mkdir "$1/$2" "$group"
    check "$2: a group becomes a queue" make_plain_queue "$group"
    check_equal "$2: that begins with the first record" 'share earliest' \
        "$(cat "$group/.type" "$group/.config/share.auto.offset.reset" | joined_lines)"
    seq 6 | produce "$2" 0
    check_equal "$2: take gives each record once" '1 2 3' \
        "$(for _ in 1 2 3; do within head -n 1 "$files/take"; done | joined_lines)"
    wait_for 5 state_is "$group" Empty 0 # The member of head leaves after its close.
    exec 7<> "$files/next" 8< "$files/claim"
    read -r job <&7 && echo release >&7
    read -r again <&7
    check_equal "$2: a released record comes again" '4 4' "$job $again"
    read -r id job <&8
    check_equal "$2: a second reader shares the partition" '0:4 5' "$id $job"
    check "$2: reject and ack" eval "echo reject $id > $files/ack && echo ack >&7"
    check "$2: both are one member" state_is "$group" Stable 1
    exec 7<&- 8<&-
    check "$2: which leaves at close" wait_for 5 state_is "$group" Empty 0
    check_equal "$2: the end and the lag" '6 1' "$(tail -n 1 "$group/.lag" | cut -f 4,5 | tr '\t' ' ')"
    echo start > "$files/0"
    check_equal "$2: the queue is rewound" 1 "$(within head -n 1 "$files/take")"
    # A leader that kept its state would have no record left, and so no occasion to notice the new offset.
    wait_for 5 state_is "$group" Empty 0
    echo 5 > "$files/0"
    check_equal "$2: or set to its last record" 6 "$(within head -n 1 "$files/take")"
    wait_for 5 state_is "$group" Empty 0
    echo start > "$files/all"
    check_equal "$2: and rewound from its end" 1 "$(within head -n 1 "$files/take")"
    wait_for 5 state_is "$group" Empty 0
    check "$2: rmdir forgets the topic" rmdir "$files"
    check "$2: and the queue" rmdir "$group"
}

# check_delay ROOT NAME: topicfs follows a named delay, and Apache Kafka's mount refuses it.
check_delay() {
    local group=$1/.groups/$2 counts='1 0'
    mkdir "$1/$2" "$group"
    append_line "$group/.type" share
    echo job | produce "$2" 0
    exec 7<> "$group/$2/next"
    read -r _ <&7
    if [ "$BOOTSTRAP" = "${APACHE:-}" ]; then
        counts='- -'
        check_not "$2: the queue gets no dead letter topic" test -e "$1/dlq.$2"
        check_error "$2: a named delay is refused" 'Invalid argument' bash -c 'echo release 1h >&7'
        check "$2: and the record is still held" bash -c 'echo release >&7'
    else
        check_equal "$2: the queue gets a delay and a dead letter topic" "10000 dlq.$2 true" "$(cat \
            "$group"/.config/{topicfs.share.retry.delay.ms,errors.deadletterqueue.topic.name} \
            "$1/dlq.$2/.config/errors.deadletterqueue.group.enable" | joined_lines)"
        check "$2: a release names its delay" bash -c 'echo release 1h >&7'
    fi
    check_equal "$2: the waiting and the dropped records" "$counts" "$(awk '$2 == 0 { print $3, $4 }' "$group/.queue")"
    exec 7<&-
}
