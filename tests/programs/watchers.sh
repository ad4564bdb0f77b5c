#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Programs that wait with inotify get each record of a Kafka client once, with the default options.
. "$(dirname "$0")/../harness.sh"
needs kcat rsyslogd inotifywait /usr/bin/python3
/usr/bin/python3 -c 'import watchdog' || skip_all "$TEST_NAME: python3-watchdog is not installed"
rust=$("$source_root/tests/coreutils.sh" rust)
case $? in
0) ;;
77) skip_all "$TEST_NAME: Rust's coreutils need cargo or micromamba" ;;
*) fail "Rust's coreutils are built" && finish ;;
esac

# Each program has a topic of its own, since a second reader can hide a fault.
readers=() programs=() count=1
topic_make() { mkdir "$MOUNT/$1" && echo record-1 | produce "$1" 0; }
run() { # TOPIC COMMAND...
    topic_make "$1"
    "${@:2}" >> "$TEST_DIR/$1.out" 2> "$TEST_DIR/$1.said" &
    programs+=($!)
}
read_by() { readers+=("$1") && run "$@"; }
programs_end() { kill "${programs[@]}" 2> /dev/null; }
before_finish=programs_end
has_line() { grep -qw "$2" "$TEST_DIR/$1.out"; }
wakers=(on_file on_directory watchdog)

check_programs() { # WORDS
    local topic first=$((count + 1))
    count=$((count + 100))
    for topic in "${wakers[@]}"; do : > "$TEST_DIR/$topic.out"; done
    for topic in "${wakers[@]}" "${readers[@]}"; do seq -f 'record-%g' $first $count | produce "$topic" 0; done
    for topic in "${wakers[@]}"; do check "$1: $topic is woken" wait_for 10 has_line "$topic" "$MOUNT/$topic/0"; done
    for topic in "${readers[@]}"; do
        wait_for 5 has_line "$topic" "record-$count"
        check_equal "$1: $topic has each record once" "$(seq -f 'record-%g' $count)" "$(grep -o 'record-[0-9]*' "$TEST_DIR/$topic.out")"
    done
}

start_node
cat > "$TEST_DIR/rsyslog.conf" << CONF
global(workDirectory="$TEST_DIR")
module(load="imfile")
input(type="imfile" file="$MOUNT/rsyslog/0" tag="topic")
action(type="omfile" file="$TEST_DIR/rsyslog.out")
CONF
read_by rsyslog rsyslogd -n -i "$TEST_DIR/rsyslog.pid" -f "$TEST_DIR/rsyslog.conf"
for flag in f F; do
    for file in 0 .json/0 0@-10 .all; do
        topic=tail-$flag-${file//[^a-z0-9]/}
        read_by "$topic" "$rust/tail" -$flag "$MOUNT/$topic/$file"
    done
done
run on_file inotifywait -m -e modify --format %w "$MOUNT/on_file/0"
run on_directory inotifywait -m -e modify --format %w%f "$MOUNT/on_directory"
run watchdog /usr/bin/python3 -uc 'import sys, watchdog.events, watchdog.observers
class Printer(watchdog.events.FileSystemEventHandler):
    def on_modified(self, event):
        print(event.src_path)
observer = watchdog.observers.Observer()
observer.schedule(Printer(), sys.argv[1], recursive=True)
observer.start()
observer.join()' "$MOUNT/watchdog"
has_watch() { grep -qs '^inotify wd' "/proc/$1"/fdinfo/*; }
for program in "${programs[@]}"; do wait_for 10 has_watch "$program" || fail "$(cat "/proc/$program/comm") uses inotify"; done
for topic in "${readers[@]}"; do wait_for 10 has_line "$topic" record-1; done
check_programs 'at first'
run errors "$rust/tail" -f "$MOUNT/.errors"
wait_for 10 has_watch "$!"
check_error 'a partition cannot be removed' 'not permitted' rm "$MOUNT/errors/0"
check 'and tail -f .errors shows that' wait_for 10 has_line errors errors/0

# Another program looks at each file, so that its name leads to a new inode.
trim() {
    local topic
    for topic in "${wakers[@]}" "${readers[@]}"; do
        echo "delete-before 0:$((count - 10))" > "$MOUNT/$topic/.ctl"
        [ "$(cat "$MOUNT/$topic"/{0,.json/0,0@-10,.all} | wc -l)" -eq 40 ] || fail "$topic is trimmed"
    done
}
trim
check_programs 'after old records are removed'
for restart in first second; do
    kill -USR2 "$NODE_PID"
    wait "$NODE_PID"
    start_node
    check_programs "after the $restart restart"
done
trim
kill_node
start_node
check_programs 'after more are removed, and kill -9'

programs_end
wait "${programs[@]}"
stop_node
finish
