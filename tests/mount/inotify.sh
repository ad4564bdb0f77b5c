#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A Kafka client's record wakes the watchers of every file and directory, also after restarts, and at no cost to others.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/watchers.bash"
needs inotifywait

start_node
watched_topics_make
watchers_start "$MOUNT" open closed unseen
check_watchers 'every watcher gets its event'
check_empty 'and the open partition keeps its name' find "/proc/$watchers_pid/fd" -lname '*/0 (deleted)'
check_not "the notifier's directory is hidden from others" test -e "$MOUNT/.notifier"

cat "$MOUNT"/closed/0@{1..300} > /dev/null
check_watchers 'also after another program has read many selectors'
for topic in open closed; do
    echo 'delete-before 0:2' > "$MOUNT/$topic/.ctl"
    check_not "$topic: the first records are deleted" grep -q old "$MOUNT/$topic"/{0,.json/0,.all}
done
check_watchers 'the watchers of the old inodes go on'
hand_over
start_node
check_watchers 'after a hand-over'
kill_node
start_node
check_watchers 'and after kill -9'

is_quiet() {
    inotifywait -qq -t 2 -e modify "$MOUNT"/{open,closed,unseen}
    [ $? -eq 2 ]
}
check 'without records there are no events' wait_for 6 is_quiet
watchers_stop
mkdir "$MOUNT/busy"
check 'sendfile and lseek stay exact in files that get events all the time' \
    /usr/bin/python3 -B "$source_root/tests/mount/touched_readers.py" "$MOUNT/busy" "${TOUCHED_SECONDS:-3}"
if [ "$(id -u)" -eq 0 ]; then check_umount; else stop_node; fi

node_options=(-o inotify=off)
start_node
inotifywait -t 3 -e modify "$MOUNT/open" /dev/stdin < "$MOUNT/open/0" 2> "$TEST_DIR/said" &
waiter=$!
wait_for 10 grep -q established "$TEST_DIR/said"
echo unnoticed | produce open 0
wait $waiter
check_equal 'with inotify=off the wait times out' 2 $?
stop_node
finish
