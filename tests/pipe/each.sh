#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# --each runs a job for each record, several at a time, and repeats no job because another one fails.
# shellcheck disable=SC2016 # The programs expand them.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

pipes_begin
topic blobs
printf '{"key":"k","headers":["h","v"],%s}\n' '"payload_b64":"/wAK"' '"payload":"a\nb\n"' '"payload":"c"' '"payload":""' '"payload":null' >> "$MOUNT/blobs/.json/0"
pipe blobs copy --each -- cat
check_equal 'cat changes nothing' "$(records blobs)" "$(records copy)"
pipe blobs sizes --each -- wc -c
check_equal 'a job gets the bare value' '["3","4\n","1","0",null]' "$(jq -sc 'map(.payload)' "$MOUNT/sizes/.json/0")"

topic in
seq 12 >> "$MOUNT/in/0"
mkfifo meeting
check 'jobs of one partition run side by side' pipe in out --each --jobs 3 -- \
    sh -c 'n=$(cat); case $n in 1) cat meeting ;; 3) : > meeting ;; esac; echo $n'
check_same 'and their outputs keep the order' "$MOUNT"/{in,out}/0
check_equal 'without a topic the output is printed' "$(seq -f in/0@%g 0 11)" \
    "$(pipe in --each --group print -- sh -c 'echo $TOPICFS_TOPIC/$TOPICFS_PARTITION@$TOPICFS_OFFSET')"

job=(sh -c 'n=$(cat); echo $n >> "$0"; test $n != 5')
check 'a job fails' pipe in --each --jobs 4 --group work --dead dead -- "${job[@]}" ran
check_equal 'only that one is repeated' '1 2 3 4 5 5 5 6 7 8 9 10 11 12, 5' "$(sort -n ran | xargs), $(values dead)"
check_error 'without --dead it stops the pipe' 'add --skip 0@4' pipe in --each --jobs 1 --group serial -- "${job[@]}" serial
check_equal 'and --jobs 1 has begun no later one' '1 2 3 4 5 5 5' "$(xargs < serial)"

job=(sh -c 'n=$(cat); test $n != 3 || { kill $PPID; sleep 0.3; }; echo $n >> stopped')
check 'a signal stops the worker during a job' "$TOPICFS" pipe -b "$BOOTSTRAP" in --each --jobs 1 --group stop -- "${job[@]}"
check 'the next worker goes on' pipe in --each --jobs 1 --group stop -- "${job[@]}"
check_same 'and no job has run twice' "$MOUNT/in/0" stopped

topic changes
for n in $(seq 40); do printf 'k%s\t%s\n' $((n / 3 % 4)) "k$((n / 3 % 4)) $n"; done >> "$MOUNT/changes/.kv/0"
job=(sh -c 'read -r key n; mkdir "$0.$key" || exit; echo "$key $n" >> "$0"; rmdir "$0.$key"; test $n != 7')
check 'a sink has a job that is tried three times' pipe changes --each --jobs 8 --group rows --dead dead -- "${job[@]}" rows
check_equal 'the jobs of each key run in order' "$(sort -s -k 1,1 "$MOUNT/changes/0")" "$(sort -s -k 1,1 rows | uniq)"
check_not 'without --dead that job stops the sink' pipe changes --each --jobs 8 --group halted -- "${job[@]}" halted
check_equal 'and no later job of its key has run' '6 7 7 7' "$(sed -n 's/^k2 //p' halted | xargs)"
check 'different keys still run side by side' pipe changes --each --jobs 8 --group sides -- \
    sh -c 'case $(cat) in "k0 2") cat meeting ;; "k1 3") : > meeting ;; esac'
finish
