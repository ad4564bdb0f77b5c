# SPDX-License-Identifier: Apache-2.0
# What a close does with an unfinished piece, on any mount: it reports a refusal, and cuts nothing that a job continues.
#
#   check_closes NAME MOUNT          its topics and groups begin with NAME
#   check_schema_closes NAME MOUNT   for a cluster that checks schemas
# shellcheck shell=bash disable=SC2016 # Inner shells expand them.

# cat opens the file itself, and nobody else has it.
put_unended() { printf %s "$2" | cat >> "$1"; }
# The shell keeps the file open while cat runs, as dash always does.
put_shared() { { printf %s "$2" | cat; } >> "$1"; }
errors_name() { grep -qF -- "$1" "$at/.errors"; }
refuses_keyless() { ! append_line "$1" keyless 2> /dev/null; }

# leave_to_job FILE BEGINNING REST: the script closes the file before its job goes on.
# Not every broker takes an append to a key.
leave_to_job() {
    rm -f "$TEST_DIR/closed" && mkfifo "$TEST_DIR/closed"
    bash -c 'if [[ $0 == */.keys/* ]]; then exec 3> "$0"; else exec 3>> "$0"; fi
        printf %s "$1" >&3; { read -r < "$3"; printf %b "$2" >&3; } & exec 3>&-; echo > "$3"; wait' \
        "$@" "$TEST_DIR/closed"
}

check_refused_lines() {
    local table=$at/$name-table file
    mkdir "$table" && echo compact > "$table/.config/cleanup.policy"
    wait_for 10 refuses_keyless "$table/0"
    for file in 0 .all .buffered/0; do
        check_error "$name: $file reports a last line without a key" 'Invalid argument' put_unended "$table/$file" unended
    done
    for file in .json/0 .json/all .buffered/.json/0; do
        check_error "$name: and so does $file" 'Invalid argument' put_unended "$table/$file" '{"payload":"unended"}'
        check_error "$name: also while the shell has it open" 'Invalid argument' put_shared "$table/$file" '{"payload":"unended"}'
        check_error "$name: it reports a line that is cut short" 'Bad message' put_unended "$table/$file" '{"key":"k","payl'
    done
    check_error "$name: .kv reports a line without a tab" 'Bad message' put_unended "$table/.kv/0" key
    for file in .kv/0 .buffered/.kv/0; do
        check_error "$name: also at the end of a text that sh copies to $file" 'Bad message' put_shared "$table/$file" $'whole\tline\nkey'
    done
    check "$name: with the reason" errors_name 'no tab between a key and a value'
    check_error "$name: .bin reports half a record" 'Bad message' eval 'printf "\0\0\0\7half" | cat >> "$table/.bin/0"'
    check_not "$name: none of them is stored" grep -q unended "$table/0"

    check "$name: commands may each write a piece" bash -ec '{ env echo "{\"key\":\"k\",\"payload\":\"whole\"}"; env printf %s "{\"key\":\"k\","; env printf %s "\"payload\":\"pieces\"}"; } >> "$0"' "$table/.json/0"
    check_equal "$name: and the next reader has the record" pieces "$(tail -n 1 "$table/0")"
}

check_continued() {
    local log=$at/$name-log file
    mkdir "$log"
    for file in 0 .buffered/0 .buffered/all .blob/0; do
        leave_to_job "$log/$file" "$file: " done
        check_equal "$name: a job continues the record of $file" "$file: done" "$(tail -n 1 "$log/0")"
    done
    put_unended "$log/.buffered/0" last
    check_equal "$name: a reader has the last line of a buffered file at once" last "$(tail -n 1 "$log/0")"
    leave_to_job "$log/.config/retention.bytes" 50 '000000\n'
    check "$name: a job continues a setting" wait_for 10 grep -qx 50000000 "$log/.config/retention.bytes"
    leave_to_job "$at/$name-table/.keys/job" half ' and whole'
    check_equal "$name: and the value of a key" 'half and whole' "$(grep '^half' "$at/$name-table/0")"
}

check_transaction_ends() {
    local record="{\"topic\":\"$name-log\",\"payload\":\"in a transaction\"}"
    check_error "$name: .tx reports a mistyped last line" 'Bad message' put_unended "$at/.tx" "$record"$'\ncomit'
    exec 6> "$at/.tx"
    echo '{}' 2> /dev/null >&6
    check_error "$name: and a last commit that follows a refused line" 'Bad message' eval 'printf commit | cat >&6'
    exec 6>&-
    check "$name: a close without commit is no error" put_unended "$at/.tx" "$record"$'\n'
    check "$name: nor is a last commit without a newline" put_unended "$at/.tx" "$record"$'\ncommit'
    check "$name: which is carried out" wait_for 20 grep -q transaction "$at/$name-log/0"
    check_equal "$name: and only that one" 1 "$(grep -c transaction "$at/$name-log/0")"
}

check_acks() {
    local queue=$at/.groups/$name-workers/$name-log id
    mkdir "$at/.groups/$name-workers" && echo start > "$queue/0"
    exec 6< "$queue/claim"
    read -r -t $((20 * ${PATIENCE:-1})) -u 6 id _
    check_error "$name: ack reports a last line that is no id" 'Invalid argument' put_unended "$queue/ack" 0:
    check_error "$name: and an id that nobody holds" 'Stale file handle' put_unended "$queue/ack" 0:999
    exec 7> "$queue/ack"
    printf %s "$id" >&7
    check "$name: fsync ends its last line" python3 -c 'import os; os.fsync(7)'
    check_equal "$name: so the offset has moved before the close" 1 "$(cat "$queue/0")"
    exec 6<&- 7>&-
}

check_closes() {
    local name=$1 at=$2
    needs python3
    check_refused_lines
    check_continued
    check_transaction_ends
    check_acks
}

check_schema_closes() {
    local name=$1 at=$2 topic=$2/$1-checked file
    mkdir "$topic" && echo true > "$topic/.config/confluent.value.schema.validation"
    for file in 0 .all .buffered/0; do
        check_error "$name: $file reports a last line without a schema" 'Invalid argument' put_shared "$topic/$file" '{"id":7}'
    done
    check_error "$name: and so does .json" 'Invalid argument' put_unended "$topic/.json/0" '{"payload":"7"}'
    check "$name: with the reason" errors_name schema
    check_empty "$name: none of them is stored" cat "$topic/0"
}
