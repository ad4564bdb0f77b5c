#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Conditional writes to a partition, in lines of .json and in .tx: through a node's mount, topicfs mount and topicfs files.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
. "$source_root/tests/conditional.bash"
. "$source_root/tests/delete_records.bash"
needs python3 getfattr setpriv

start_node offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
mount_remote far "$BOOTSTRAP" -o write
far=$TEST_DIR/far
cd "$MOUNT" || exit 1

end_of() { getfattr --absolute-names --only-values -n user.kafka.hwm "$1"; }
has_end() { [ "$(end_of "$1")" = "$2" ]; }
at_once() { dd of="$1" bs=4M iflag=fullblock oflag=append conv=notrunc status=none; }
lines_at_once() { printf '%s\n' "${@:2}" | at_once "$1"; }
unended() { printf %s "$2" >> "$1"; }
to_5() { "$@" >&5 2> /dev/null; }
by_tee() { tee -a "$1" <<< "$2" > /dev/null; }
overwrite() { echo "$2" > "$1"; }
files() { "$TOPICFS" files -b "$BOOTSTRAP" "$@"; }
# refused WORDS ERROR REASON COMMAND...
refused() {
    check_error "$1" "$2" "${@:4}"
    check "  .errors says: $3" grep -q -- "$3" <(tail -n 1 "$here/.errors")
}

for here in "$MOUNT" "$far"; do
    topic=$here/on-${here##*/}
    mkdir "$topic"
    check "${here##*/}: the first writer at an offset wins" append_line "$topic/0@0" first
    refused 'the second loses' 'File exists' 'new offset.*nothing is stored' append_line "$topic/0@0" second
    refused 'an offset beyond the end is refused' 'out of range' 'user.kafka.hwm' append_line "$topic/0@2" beyond
    exec 5>> "$topic/0@$(end_of "$topic/0")"
    check 'an open file goes on behind its own records' to_5 printf '%s\n' a b
    echo plain >> "$topic/0"
    check_not 'until another record comes' to_5 echo c
    exec 5>&-
    check 'tee -a writes' by_tee "$topic/0@4" tee
    check '> is the same as >>' overwrite "$topic/0@5" truncated
    check_error 'and removes nothing' 'File exists' overwrite "$topic/0@0" again
    check '.kv' append_line "$topic/.kv/0@6" $'k\tkv'
    check '.json' append_line "$topic/.json/0@7" '{"payload":"json"}'
    check '.parsed' append_line "$topic/.parsed/0@8" '{"payload":8}'
    check 'cp' cp <(echo copied) "$topic/0@9"
    check '.bin' at_once "$topic/.bin/0@10" < <(printf '\0\0\0\3bin')
    check_error '.bin loses too' 'File exists' at_once "$topic/.bin/0@10" < <(printf '\0\0\0\3bin')
    check_equal 'only the winners are stored' 'first a b plain tee truncated kv json 8 copied bin' "$(xargs < "$topic/0")"
    check_equal 'the name shows what was written' bin "$(cat "$topic/0@10")"

    refused 'a line needs its newline' 'Invalid argument' 'must end with a newline' unended "$topic/0@11" half
    refused 'a write above a batch is refused whole' 'too long' 'one batch' at_once "$topic/0@11" < <(seq 300000)
    refused 'so is one with a wrong line' 'Bad message' 'line 2' lines_at_once "$topic/.json/0@11" '{"payload":""}' '{'
    refused '.buffered cannot check' 'Invalid argument' 'not buffered' append_line "$topic/.buffered/0@11" x
    for name in 0@end 0@-1 0@11:12 0@-1h .follow/0@11 .all@11 .json/all@11; do
        check_error "$name cannot be written" 'not permitted' append_line "$topic/$name" x
    done
    check_equal 'none of these has stored a record' 11 "$(end_of "$topic/0")"
    long=$(printf '%020000d' 7)
    check 'a line that the shell splits is stored' append_line "$topic/0@11" "$long"
    check_error 'or loses' 'File exists' append_line "$topic/0@11" "$long"
    check_equal 'once' "$long" "$(cat "$topic/0@11")"
    check 'a large write is one batch' at_once "$topic/0@12" < <(seq 50000)
    put='import sys
with open(sys.argv[1], "a") as file:
    print("python", file=file)'
    check 'Python wins' python3 -c "$put" "$topic/0@50012"
    check_error 'and loses' FileExistsError python3 -c "$put" "$topic/0@50012"

    # A multiple of 1 KiB looks like a full buffer, whose newline may still come.
    topic=$here/full-${here##*/}
    mkdir "$topic"
    for size in 1024 4096 12288; do
        end=$(end_of "$topic/0") text=$(printf "%0${size}d" 1)
        check "printf of $size bytes wins" unended "$topic/0@$end" "$text"
        refused 'or loses at its write' 'File exists' 'new offset.*nothing is stored' unended "$topic/0@$end" "$text"
        check_error 'also beyond the end' 'out of range' unended "$topic/0@$((end + 2))" "$text"
        check 'echo of them wins' append_line "$topic/0@$((end + 1))" "$text"
        check_equal 'and each winner is one record' "$text $text" "$(xargs < "$topic/0@$end")"
    done
    printf '%s\n' "{\"topic\":\"${topic##*/}\",\"payload\":\"aborted\"}" abort > "$here/.tx"
    check 'an aborted record is no change' wait_for 10 has_end "$topic/0" 8
    check 'for such a line either' unended "$topic/.kv/0@6" $'k\t'"${text:2}"
    check 'a close tells that it has lost meanwhile, and an fsync ends the line' python3 -c '
import os, sys
first, second = (os.open(sys.argv[1], os.O_WRONLY) for _ in range(2))
assert os.write(first, b"a" * 1024) == os.write(second, b"b" * 1024) == 1024
os.fsync(first)
os.write(first, b"c\n")
os.close(first)
try:
    os.close(second)
except FileExistsError:
    sys.exit(0)
sys.exit("both have won")' "$topic/0@9"
    check_equal 'only the winners are stored' '0 a c' "$(cut -c 1 "$topic/0@6" | xargs)"
    for view in json parsed decoded; do
        [ -d "$topic/.$view" ] || continue # topicfs mount has no registry here.
        for size in 100 1024 5000 8192; do
            text=$(printf "{\"key\":\"%-12s\",\"if_version\":\"none\",\"payload\":\"%0$((size - 55))d\"}" "$view$size" 0)
            check "an object of ${#text} bytes in .$view needs no newline" unended "$topic/.$view/0" "$text"
            check_error 'and loses at its write' 'File exists' unended "$topic/.$view/0" "$text"
        done
    done
    end=$(end_of "$topic/0")
    check 'a newline behind a full buffer' append_line "$topic/.json/0@$end" "$(printf '{"payload":"%04082d"}' 0)"
    check 'makes no further record' has_end "$topic/0" $((end + 1))
    check_empty 'and no loser is stored' uniq -d <(grep -o '"key":"[a-z0-9 ]\{12\}"' "$topic/.json/0")

    name=keys-${here##*/}
    topic=$here/$name
    mkdir "$topic"
    line() { echo "{\"key\":\"$1\",\"payload\":\"$2\"${3:+,$3}}"; }
    check 'if_version none creates a key' append_line "$topic/.json/all" "$(line k 1 '"if_version":"none"')"
    refused 'once' 'File exists' 'nothing is stored' append_line "$topic/.json/all" "$(line k 2 '"if_version":"none"')"
    line other x >> "$topic/.json/0"
    check 'other keys do not count' append_line "$topic/.parsed/0" '{"key":"k","payload":3,"if_version":"0:0"}'
    check_error 'if_end counts them' 'File exists' append_line "$topic/.json/0" "$(line k 4 '"if_end":1')"
    check 'and holds at the end' append_line "$topic/.json/0" "$(line k 5 '"if_end":3')"
    check_error 'a loser takes its whole write along' 'File exists' at_once "$topic/.json/0" \
        < <(line plain "$long" && seq -f '{"payload":"%0100g"}' 6000 && line k 6 '"if_version":"0:0"')
    refused 'so does a mistyped condition' 'Bad message' 'line 2: if_version' \
        lines_at_once "$topic/.json/0" "$(line plain 7)" "$(line k 7 '"if_version":3')"
    refused '.buffered cannot check' 'Invalid argument' 'not buffered' \
        append_line "$topic/.buffered/.json/0" "$(line k 9 '"if_end":4')"
    touch "$topic/1"
    refused 'a version names its partition' 'Invalid argument' 'lies in partition 0' \
        append_line "$topic/.json/1" "$(line k 10 '"if_version":"0:3"')"
    refused 'several partitions need .tx' 'Invalid argument' 'several partitions' at_once "$topic/.json/all" \
        < <(for key in {a..h}; do line "$key" 11 '"if_version":"none"'; done)
    refused 'if_end needs a partition' 'Bad message' 'name the partition' \
        append_line "$topic/.json/all" '{"payload":"12","if_end":0}'

    to() { echo "{\"topic\":\"$name\",\"partition\":$1,\"key\":\"$2\",\"payload\":\"$3\"${4:+,$4}}"; }
    exec 5> "$here/.tx"
    for condition in '"if_version":"0:0"' '"if_end":0'; do
        to 1 before lost >&5
        check_not ".tx: $condition loses" to_5 to 0 k lost "$condition"
        check_not 'the next line fails' to_5 to 1 after lost
        check_not 'and so does commit' to_5 echo commit
    done
    { to 0 k lost '"if_end":0' && echo commit && to 1 begun lost; } | dd bs=1M iflag=fullblock status=none >&5 2> /dev/null
    to 1 rest lost >&5 2> /dev/null
    check_not 'a transaction that began in a failed write fails too' to_5 echo commit
    to 0 k won '"if_version":"0:3"' >&5
    to 1 new won '"if_end":0' >&5
    to 1 newer won '"if_end":0' >&5
    check_error 'an open transaction counts for others' 'File exists' append_line "$topic/1@0" lost
    check 'aborted records and its own do not' to_5 echo commit
    exec 5>&-
    check_equal 'only the winners are stored' '1 x 3 5 won won won' "$(cat "$topic"/[01] | xargs)"
done
here=$MOUNT

mkdir door
check 'topicfs files wins' files append door/0@0 one
check_error 'and loses' 'nothing is stored' files append door/0@0 two
check_error 'also with a version' 'key k' files append door/.json/0 '{"key":"k","payload":"","if_version":"0:0"}'
refused '.raw takes no condition' 'Invalid argument' 'copied batches' at_once door/.raw/0@1 < <(cat door/.raw/0@0:1)
check '.decoded wins' append_line door/.decoded/0@1 '{"key":"k","payload":"three","if_version":"none"}'
delete_records "$BOOTSTRAP" door 2
check_error 'removed records hide no change' 'out of range' append_line door/0@1 four

check 'a write without O_APPEND at the former end is an append' python3 -c '
import os
first, second = (os.open("door/0", os.O_WRONLY) for _ in range(2))
for file in first, second:
    os.lseek(file, 0, os.SEEK_END)
os.write(first, b"first\n")
os.write(second, b"second\n")'
check_equal 'for both writers' 'first second' "$(xargs < door/0)"

mkdir offsets versions events
touch events/1
check_race offset offsets 30 "$MOUNT" "$MOUNT" "$MOUNT" "$far"
check_race version versions 30 "$MOUNT" "$MOUNT" "$MOUNT" "$far"
check_relays events 30 "$MOUNT" "$far"

unmount_remote far
mount_remote far "$BOOTSTRAP" -o write,acks=1
here=$far
refused 'acks=1 cannot hold a condition' 'Invalid argument' 'acks=all' append_line "$far/offsets/0@30" 31
unmount_remote far
cd / || exit 1
stop_node

[ "$(id -u)" -eq 0 ] || { skip 'only root can call as other users'; finish; }
chmod 755 "$TEST_DIR"
echo 'uid 61001 User:ann' > "$TEST_DIR/principals"
start_node topicfs.insecure=true "topicfs.mount.principals.file=$TEST_DIR/principals" \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow() { echo "$1 LITERAL $2 ALLOW $3 * User:ann" >> "$MOUNT/.acls"; }
# shellcheck disable=SC2016 # Her shell expands the arguments.
ann_appends() {
    setpriv --reuid=61001 --regid=61001 --clear-groups bash -c 'printf "%s\n" "${@:2}" >> "$1"' - "$MOUNT/$1" "${@:2}"
}
here=$MOUNT
mkdir "$MOUNT/secret"
check 'ann may write' wait_for 60 allow TOPIC secret WRITE
allow TRANSACTIONAL_ID '*' WRITE
check 'and does' ann_appends secret/0 plain
refused 'an offset needs READ too' 'Permission denied' READ ann_appends secret/0@1 x
for condition in '"if_end":1' '"if_version":"none"'; do
    line="{\"topic\":\"secret\",\"key\":\"k\",\"payload\":\"x\",$condition}"
    refused "so does $condition" 'Permission denied' READ ann_appends secret/.json/0 "$line"
    refused 'also in .tx' 'Permission denied' READ ann_appends .tx "$line" commit
done
allow TOPIC secret READ
check 'with that right she wins' ann_appends .tx "$line" commit
check_equal 'once' 'plain x' "$(xargs < "$MOUNT/secret/0")"
stop_node
finish
