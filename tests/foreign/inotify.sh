#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The watchers of open files get their events in topicfs mount, and with inotify=on all others do.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
. "$(dirname "$0")/../mount/watchers.bash"

check_mount() { # NAME OPTIONS TOPIC...
    mount_remote "$1" "$BOOTSTRAP" -o "$2"
    watchers_start "$TEST_DIR/$1" "${@:3}"
    check_watchers "-o $2: ${*:3}"
    watchers_stop
    unmount_remote "$1"
}

start_node
watched_topics_make
check_mount writable write open
check_mount any write,compat open
check_mount all write,compat,inotify=on open closed unseen

mount_remote beside "$BOOTSTRAP" -o write
exec 5< "$TEST_DIR/beside/open/0"
inotifywait -qq -e modify "$TEST_DIR/beside/open/0" 5<&- &
watcher=$!
is_notified() { echo beside | produce open 0 && ! kill -0 "$watcher" 2> /dev/null; }
wait_for 20 grep -rqs ^inotify "/proc/$watcher/fdinfo"
stat "$TEST_DIR/beside/open/0" > /dev/null # The name leads to a third inode now.
wait_for 20 is_notified || kill $watcher
check 'a watcher gets events while another program reads the file' wait $watcher
exec 5<&-
check 'many readers of one name cost the watchers of its directory few events' \
    /usr/bin/python3 "$source_root/tests/mount/watched_readers.py" "$TEST_DIR/beside/open/0" "$MOUNT/open/0"
unmount_remote beside

if [ "$(id -u)" -eq 0 ]; then
    check_mount far ro open
    mount_remote far "$BOOTSTRAP"
    check 'such a mount is still listed as read-only' grep -q " $TEST_DIR/far fuse.topicfs ro," /proc/self/mounts
    check_error 'and takes no change' 'Read-only file system' touch "$TEST_DIR/far/open/0"
    unmount_remote far
fi
stop_node
finish
