#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tools that remove whole trees delete no topic, group, schema, user or mirror and empty no trash, and a nearly full disk leaves time to undelete.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
needs python3 rsync git busybox perl node go

mkdir "$TEST_DIR/empty"
cat > "$TEST_DIR/remove.go" << 'GO'
package main

import "os"

func main() {
	if os.RemoveAll(os.Args[1]) != nil {
		os.Exit(1)
	}
}
GO
check 'a program in Go builds' go build -o "$TEST_DIR/remove" "$TEST_DIR/remove.go"
git init -q --bare "$TEST_DIR/git"

find_all() { find "$1" -delete; }
find_directories() { find "$1" -type d -delete; }
find_flat() { find "$1" -maxdepth 0 -delete; }
find_rmdir() { find "$1" -type d -exec rmdir {} \;; }
# For a directory without another in it, this is the same as a user's rmdir.
xargs_rmdir() { [[ $1 == "$MOUNT"/.[sum]* ]] || find "$1" -depth -type d -print0 | xargs -0 rmdir; }
rsync_delete() { rsync -r --delete "$TEST_DIR/empty/" "${1%/*}/"; }
git_clean() { git -C "${1%/*}" --git-dir "$TEST_DIR/git" --work-tree . clean -dfx; }
gnu_rm() { rm -rf "$1"; }
busybox_rm() { busybox rm -rf "$1"; }
python_rmtree() { python3 -c 'import shutil, sys; shutil.rmtree(sys.argv[1], ignore_errors=True)' "$1"; }
perl_remove_tree() { perl -MFile::Path=remove_tree -e 'remove_tree $ARGV[0]' "$1"; }
node_rm_sync() { node -e 'fs.rmSync(process.argv[1], {recursive: true, force: true})' "$1"; }
node_rm() { node -e 'fs.promises.rm(process.argv[1], {recursive: true})' "$1"; }
go_remove_all() { "$TEST_DIR/remove" "$1"; }
tmpfiles() { systemd-tmpfiles --remove --clean - <<< "R $1"$'\n'"d ${1%/*} - - - 0"; }
tools=(find_all find_directories find_flat find_rmdir xargs_rmdir rsync_delete git_clean gnu_rm busybox_rm
    python_rmtree perl_remove_tree node_rm_sync node_rm go_remove_all)
! command -v systemd-tmpfiles > /dev/null || tools+=(tmpfiles)

start_node
mount_remote far "$BOOTSTRAP" -o write,rmdir=any
cd "$MOUNT" || exit 1
mkdir orders unused former .groups/billing
seq 10 | tee -a orders/0 former/0 > /dev/null
echo 4 > .groups/billing/orders/0
check 'rmdir deletes a named topic' rmdir former
trashed=$(echo .trash/former@*)
for type in int long; do echo "\"$type\"" > .schemas/sums/new; done
echo secret > .users/ann/password
mkdir .mirrors/old
state() {
    echo [a-z]* "$(cat orders/0 "$trashed/0" | wc -l) $(cat .groups/billing/orders/0)" \
        "$(echo .schemas/sums/[0-9] .users/* .mirrors/*)"
}
for tool in "${tools[@]}"; do
    for path in "$MOUNT"/{orders,unused,"$trashed",.groups/billing,.schemas/sums,.users/ann,.mirrors/old} "$TEST_DIR/far/orders"; do
        $tool "$path" &> "$TEST_DIR/said"
    done
    check_equal "$tool deletes nothing" 'orders unused 20 4 .schemas/sums/1 .schemas/sums/2 .users/ann .mirrors/old' "$(state)"
done
check '.errors names the way' grep -q 'rmdir.orders.ENOTEMPTY.*run the command rmdir' .errors
check "so does that of topicfs mount" grep -q 'rmdir.orders.ENOTEMPTY.*run the command rmdir' "$TEST_DIR/far/.errors"
check "a program's rmdir(2) of a named topic deletes it" python3 -c 'import os; os.listdir("orders"); os.rmdir("orders")'
check 'rmdir empties the trash' rmdir .trash/*
cd / || exit 1
stop_node

mkdir "$TEST_DIR/small"
if [ "$(id -u)" != 0 ] || ! mount -t tmpfs -o size=800m none "$TEST_DIR/small" 2> "$TEST_DIR/refused"; then
    skip 'room: no small disk can be mounted'
    finish
fi
rm -r "$TEST_DIR/data"
mkdir "$TEST_DIR/small/data"
ln -s "$TEST_DIR/small/data" "$TEST_DIR/data"
start_node
leave_free() { rm -f "$TEST_DIR/small/filler" && fallocate -l $(($(stat -f -c '%a * %S' "$TEST_DIR/small") - $1)) "$TEST_DIR/small/filler"; }
is_trash_empty() { [ -z "$(ls "$MOUNT/.trash")" ]; }
mkdir "$MOUNT/slip" && seq 1000 >> "$MOUNT/slip/0"
leave_free 39000000
rmdir "$MOUNT/slip"
# The trash looks at the disk twice a second.
PATIENCE=1 check_not 'a nearly full disk keeps a topic that was just deleted' wait_for 3 is_trash_empty
fallocate -l 25000000 "$TEST_DIR/small/more"
check 'a full disk does not' wait_for 20 is_trash_empty
stop_node
umount "$TEST_DIR/small"
finish
