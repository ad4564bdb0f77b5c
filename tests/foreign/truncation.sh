#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A log loses its tail and grows past its readers again. No kind of file skips the new records silently.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
causes damage 'it cuts segments'

out=$TEST_DIR/out
mkdir "$out"
readers=()
start() { # NAME COMMAND...: the output is in $out/NAME, the errors in $out/NAME.said.
    reader=$1 "${@:2}" > "$out/$1" 2> "$out/$1.said" &
    readers+=($!)
}
has() { grep -qs -- "$2" "$out/$1"; }
# The end that the mount was told holds for up to a second, and a restart may be quicker.
has_read_on() { ! cat || has "${reader:?}" a-new-one-15; }
after_the_cut() { echo waits && wait_for 60 test -e "$TEST_DIR/is_cut" && wait_for 10 has_read_on; }
reads_on() { { cat && after_the_cut; } < "$1"; }
reads_late() { after_the_cut < "$1"; }
follows() { { echo waits && exec cat; } < "$1"; }
transacts() { # ROOT GROUP COUNT: reads so many records in one transaction.
    exec 5<> "$1/.tx"
    echo "{\"group\":\"$2\",\"topic\":\"cut\"}" >&5
    for _ in $(seq "$3"); do read -r line <&5 && echo "$line"; done
    echo commit >&5
}
takes() { for _ in $(seq "$2"); do read -r line && echo "$line"; done < "$1"; }
at() { [ "$(cat "$MOUNT/.groups/$1/cut/0" 2> /dev/null)" = "$2" ]; }

start_node topicfs.durability=replicated group.initial.rebalance.delay.ms=0
mkdir "$MOUNT"/{cut,whole,short,large}
seq -f old-%g 5 | tee -a "$MOUNT"/{cut,whole,short}/0 > /dev/null
seq -f %01000g 2000 >> "$MOUNT/large/0"
declare -A kept=()
segment() { echo "$TEST_DIR/data/$1-0/00000000000000000000.log"; }
for topic in cut short large; do kept[$topic]=$(stat -c %s "$(segment $topic)"); done
seq -f lost-%g 6 10 | tee -a "$MOUNT"/{cut,whole,short,large}/0 > /dev/null
mount_remote any "$BOOTSTRAP" -o compat,write
mount_remote far "$BOOTSTRAP" -o write
mount_remote sized "$BOOTSTRAP" -o compat,sizes

names=()
for side in any far; do
    for topic in cut whole; do
        root=$TEST_DIR/$side/$topic
        for file in 0 0@3 .kv/0 .raw/0 .all; do start "$side-$topic-${file/\//_}" reads_on "$root/$file"; done
        start "$side-$topic-late" reads_late "$root/0@10"
        start "$side-$topic-follow" cat "$root/.follow/0@0"
        start "$side-$topic-follow_end" follows "$root/.follow/0"
        start "$side-$topic-follow_all" cat "$root/.follow/all@start"
        start "$side-$topic-follow_all_end" follows "$root/.follow/all"
        start "$side-$topic-tail" tail -s 0.1 -f "$root/0"
        names+=("$side-$topic"-{0,0@3,.kv_0,.raw_0,.all,late,follow,follow_end,follow_all,follow_all_end,tail})
    done
    for mode in next take claim closed tx; do mkdir "$TEST_DIR/$side/.groups/$side-$mode"; done
    for mode in next take claim; do start "$side-$mode" cat "$TEST_DIR/$side/.groups/$side-$mode/cut/$mode"; done
    (takes "$TEST_DIR/$side/.groups/$side-closed/cut/take" 10 && transacts "$TEST_DIR/$side" "$side-tx" 10) > /dev/null
done
polls() {
    exec python3 -c 'import os, select, sys
file = os.open(sys.argv[1], os.O_RDONLY)
print("waits", flush=True)
select.select([file], [], [])
os.read(file, 100)' "$1"
}
start polled polls "$TEST_DIR/any/short/.follow/0"
start before reads_late "$TEST_DIR/any/cut/0"
all_wait() { for name in "${names[@]}" {any,far}-{next,take,claim} polled before; do has "$name" 'waits\|lost-10' || return 1; done; }
have_read() { for name in "${names[@]}"; do [[ $name =~ (follow|follow_all|tail)$ ]] || has "$name" waits || return 1; done; }
check 'all readers are at the end' wait_for 20 eval 'all_wait && have_read'
check 'and so are the groups' wait_for 10 eval 'at any-next 10 && at far-next 10 && at any-tx 10 && at far-tx 10'
is_counted() { [ "$(stat -c %s "$MOUNT/large/0")" = "$(stat -c %s "$TEST_DIR/sized/large/0")" ]; }
check 'a large file is counted' is_counted

# The producers are back before the mounts are.
kill -STOP "${REMOTE_PID[@]}"
kill_node
for topic in cut short large; do truncate -s "${kept[$topic]}" "$(segment $topic)"; done
start_node topicfs.durability=replicated group.initial.rebalance.delay.ms=0
seq -f a-new-one-%g 6 15 | tee -a "$MOUNT"/{cut,whole,large}/0 > /dev/null
kill -CONT "${REMOTE_PID[@]}"
touch "$TEST_DIR/is_cut"

is_stale() { has "$1.said" 'Stale file handle' && ! has "$1" a-new-one; }
has_all() { [ "$(grep -ao 'a-new-one-[0-9]*' "$out/$1" | sort -u | wc -l)" = 10 ] && [ ! -s "$out/$1.said" ]; }
all_have_ended() { for name in "${names[@]}"; do has "$name.said" . || has "$name" a-new-one-15 || return 1; done; }
wait_for 20 all_have_ended
for name in "${names[@]}"; do
    if [[ $name = *-cut-* ]]; then
        check "$name is stale" is_stale "$name"
    else
        check "$name goes on with the new leader" has_all "$name"
    fi
done
check 'a reader before the cut goes on' wait_for 10 has_all before
check 'poll returns for a log that is still shorter' wait_for 10 is_stale polled
check 'the large file is counted anew' wait_for 5 is_counted
for side in any far; do
    check "$side: .errors names the offset" grep -q 'cut/0: its log was cut at offset 5' "$TEST_DIR/$side/.errors"
    for mode in next take claim; do
        wait_for 30 has "$side-$mode" a-new-one-15
        check "$side: $mode goes back to the cut" has_all "$side-$mode"
    done
    check "$side: and the group with it" wait_for 10 at "$side-next" 15
    check_equal "$side: next repeats nothing" 20 "$(wc -l < "$out/$side-next")"
    check "$side: .errors says so" grep -q "group_rewound.*$side-next.*from=10 to=5" "$TEST_DIR/$side/.errors"
    check_equal "$side: a later reader of a group goes back too" a-new-one-6 "$(takes "$TEST_DIR/$side/.groups/$side-closed/cut/take" 1)"
    check "$side: and one in a transaction" grep -q '"a-new-one-6"' <<< "$(transacts "$TEST_DIR/$side" "$side-tx" 1)"
    check "$side: which commits the lower offset" wait_for 10 at "$side-tx" 6
done

kill "${readers[@]}" 2> /dev/null
wait "${readers[@]}" 2> /dev/null
for name in any far sized; do unmount_remote "$name"; done
stop_node
finish
