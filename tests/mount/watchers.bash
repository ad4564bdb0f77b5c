# SPDX-License-Identifier: Apache-2.0
# Runs watchers.py beside a test. Source it after harness.sh.
needs kcat ss pgrep /usr/bin/python3
watchers_wrapper=()

# Partition 1 never gets a record.
watched_topics_make() {
    local topic
    for topic in open closed unseen; do
        mkdir "$MOUNT/$topic" && touch "$MOUNT/$topic/1" && echo old | produce $topic 0
    done
}

watchers_start() { # MOUNT TOPIC...
    cp "$source_root/tests/mount/watchers.py" "$TEST_DIR" # The checkout may be closed to other users.
    coproc watchers { exec "${watchers_wrapper[@]}" /usr/bin/python3 "$TEST_DIR/watchers.py" "$1" "$BOOTSTRAP" "${@:2}"; }
    watchers_pid=$!
}

check_watchers() { # WORDS
    local answer
    echo >&"${watchers[1]}"
    read -r answer <&"${watchers[0]}"
    check_equal "$1" all "$answer"
}

watchers_stop() {
    kill "$watchers_pid"
    wait "$watchers_pid" 2> /dev/null
}

hand_over() {
    kill -USR2 "$NODE_PID"
    wait "$NODE_PID"
}

is_stopped() {
    ! grep -h ^State: "/proc/$1"/task/*/status | grep -qv stop
}

# Stops the notifier, and gives it a touch of partition 0 of topic $1 to do. Sets $notifier.
notifier_hold() {
    notifier=$(pgrep -P "$NODE_PID" -x topicfs-notify)
    has_work() { ss -Hxp | awk -v own="pid=$notifier," 'index($0, own) && $3 > 0 { found = 1 } END { exit !found }'; }
    kill -STOP "$notifier" && wait_for 10 is_stopped "$notifier"
    echo last | produce "$1" 0
    wait_for 10 has_work
}

# Holds the notifier inside a call to the mount: it gets its work while it is stopped, and then the node is stopped instead.
check_umount() {
    is_in_mount() { grep -qE 'request_wait_answer|fuse' "/proc/$notifier"/task/*/wchan; }
    notifier_hold closed
    kill -STOP "$NODE_PID" && wait_for 10 is_stopped "$NODE_PID"
    kill -CONT "$notifier"
    check 'the notifier is in the middle of a call' wait_for 10 is_in_mount
    check 'umount succeeds all the same' timeout 10 umount -ci "$MOUNT"
    kill -CONT "$NODE_PID"
    has_ended() { detach_copies "$MOUNT" && node_ended; }
    check 'and ends the node' wait_for 20 has_ended
    stop_node
}
