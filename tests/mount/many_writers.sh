#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Writers of one partition file do not wait for each other in the kernel, and its readers and watchers notice nothing.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../foreign/mounts.bash"
causes stepping_back 'it delays syncs'
needs strace python3 inotifywait

is_traced() { ! grep -qs '^TracerPid:[[:space:]]*0$' "/proc/$NODE_PID"/task/*/status; }
# A writer that waits for an inode's lock sleeps elsewhere, and no signal reaches it there.
all_wait() { for pid; do [[ $(< "/proc/$pid/wchan") == request_wait_answer && $(< "/proc/$pid/syscall") == "$write_call "* ]] || return 1; done; }
write_call=$(printf '#include <sys/syscall.h>\nSYS_write\n' | cc -E -P - | tail -n 1)
has_ended() { [[ $(cut -d ' ' -f 3 "/proc/$1/stat" 2> /dev/null) =~ ^Z?$ ]]; }
link_of() { readlink "/proc/$1/fd/$2"; }

# check_held FILE...: while no sync ends, each of four writers of a file reaches the mount, and the last can be killed.
check_held() {
    local file n tracer writers=() victims=()
    strace -qq -f -o /dev/null -e trace=fdatasync,fsync,io_submit -e inject=fdatasync,fsync,io_submit:delay_enter=20000000 -p "$NODE_PID" &
    tracer=$!
    wait_for 10 is_traced || skip_all 'strace cannot attach here'
    for file; do
        for n in 1 2 3 4; do
            if [[ $file == */.json/* ]]; then echo "{\"payload\":\"held $n\"}"; else echo "held $n"; fi >> "$file" &
            writers+=($!)
        done
        victims+=($!)
    done
    check 'the writes of all writers have reached the mount' wait_for 3 all_wait "${writers[@]}"
    disown "${victims[@]}"
    kill -KILL "${victims[@]}"
    for n in "${victims[@]}"; do check 'a further writer can be killed' wait_for 3 has_ended "$n"; done
    kill $tracer
    wait $tracer "${writers[@]}" 2> /dev/null
    for file; do
        check_equal "${file#"$TEST_DIR"/}: the others are stored once" '1 2 3' "$(grep -o 'held [123]' "$file" | cut -c 6 | sort | xargs)"
    done
}

# check_users FILE: the file is empty.
check_users() {
    local file=$1 name=${1#"$TEST_DIR"/} watcher follower
    rm -f "$TEST_DIR"/{event,watching,followed}
    exec 5>> "$file"
    echo first >&5
    exec 5>&- 5>> "$file"
    check_equal "$name: one writer after another keeps the name" "$file" "$(link_of $$ 5)"
    inotifywait -m -e modify --format %e "$file" > "$TEST_DIR/event" 2> "$TEST_DIR/watching" 5>&- &
    watcher=$!
    wait_for 10 grep -qs established "$TEST_DIR/watching"
    exec 6>> "$file"
    echo second >&6
    check "$name: a watch gets IN_MODIFY for a further writer" wait_for 10 grep -q MODIFY "$TEST_DIR/event"
    kill $watcher
    check_equal "$name: all have one inode number" 1 "$(stat -L -c %i "$file" /proc/$$/fd/5 /proc/$$/fd/6 | uniq | wc -l)"
    check "$name: /dev/stdout opens" eval '{ echo third >> /dev/stdout; } >&6'
    tail -F -s 0.1 -n +1 "$file" > "$TEST_DIR/followed" 2>&1 5>&- 6>&- &
    follower=$!
    wait_for 10 grep -qs third "$TEST_DIR/followed"
    for n in $(seq 20); do echo "line $n" >> "$file"; done
    wait_for 10 grep -q 'line 20' "$TEST_DIR/followed"
    check_same "$name: tail -F prints each line once" "$file" "$TEST_DIR/followed"
    kill $follower
    exec 5>&- 6>&-
}

start_node
mount_remote far "$BOOTSTRAP" -o write
mount_remote compat "$BOOTSTRAP" -o write,compat
mkdir "$MOUNT/held" "$MOUNT/used"
echo 6 > "$MOUNT/held/.config/partitions"
echo 4 > "$MOUNT/used/.config/partitions"
held=("$MOUNT"/held/{0,.json/1} "$TEST_DIR"/far/held/{2,.json/3} "$TEST_DIR"/compat/held/{4,.json/5})
for file in "${held[@]}"; do wait_for 10 append_line "$file" '{"payload":"before"}'; done
check_held "${held[@]}"
check_users "$MOUNT/used/0"
check_users "$TEST_DIR/far/used/1"
check_users "$MOUNT/used/.buffered/2"
unmount_remote far
unmount_remote compat

# Fluent Bit stops if /proc calls its file deleted. It is not packaged, so a reader has its name.
cp "$(command -v tail)" "$TEST_DIR/fluent-bit"
exec 5>> "$MOUNT/used/3" 6>> "$MOUNT/used/3"
echo first >&6
"$TEST_DIR/fluent-bit" -f "$MOUNT/used/3" > "$TEST_DIR/shipped" 5>&- 6>&- &
shipper=$!
wait_for 10 grep -q first "$TEST_DIR/shipped"
check 'a further writer appends beside Fluent Bit' append_line "$MOUNT/used/3" second
check_equal 'whose file keeps its name' "$MOUNT/used/3" "$(link_of $shipper 3)"
kill_node
start_node 5>&- 6>&-
append_line "$MOUNT/used/3" third
check_equal 'also after a restart' "$MOUNT/used/3" "$(link_of $shipper 3)"
kill $shipper
exec 5>&- 6>&-

printf '6.9\n%s\n' "$(uname -r)" | sort -CV || { stop_node && skip_all 'a kernel before 6.9 does not send a request again'; }
have_gone_on() { [ "$(find "$TEST_DIR/progress" -type f | wc -l)" -ge 12 ]; }
mkdir "$MOUNT/restarts" "$TEST_DIR/progress"
python3 "$source_root/tests/mount/writer_threads.py" "$MOUNT/restarts/0" "$TEST_DIR" > "$TEST_DIR/written" &
threads=$!
for signal in KILL USR2 KILL KILL USR2 KILL KILL KILL; do
    wait_for 20 have_gone_on || break
    kill -$signal "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    start_node
    rm -f "$TEST_DIR"/progress/*
done
: > "$TEST_DIR/stop"
check 'no open or write fails across restarts' wait $threads
sort -s -k 1,1 "$MOUNT/restarts/0" > "$TEST_DIR/stored"
check_same "each writer's lines are whole, in order and stored once" "$TEST_DIR/written" "$TEST_DIR/stored"
check_not 'an open that is sent back has no line in .errors' grep 'open.*\(restarts\|used\|held\)/' "$MOUNT/.errors"
stop_node
finish
