#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each refusal leaves one line in .errors that names the cause, the limit and what helps.
. "$(dirname "$0")/../harness.sh"
needs python3

start_node
mkdir "$MOUNT/orders"
cd "$MOUNT" || exit 1
append_line orders/0 one

# says WORDS PATTERN COMMAND...: the command fails, and the one new line is like the pattern.
says() {
    local words=$1 pattern=$2 before
    shift 2
    before=$(wc -l < .errors)
    if "$@" > "$TEST_DIR/said" 2>&1; then
        fail "$words is refused"
        return
    fi
    tail -n "+$((before + 1))" .errors > "$TEST_DIR/new"
    if [ "$(wc -l < "$TEST_DIR/new")" -eq 1 ] && grep -q "$pattern" "$TEST_DIR/new"; then
        pass "$words"
    else
        fail "$words"
        sed 's/^/  got: /' "$TEST_DIR/new"
    fi
}
says 'a selector that means no place' 'orders/0@yesterday.ENOENT.*0@N, @-N from the end.*@-1h' cat orders/0@yesterday
says 'a line that is too long' 'orders/0.EMSGSIZE.*may have [0-9]* bytes.*max.message.bytes is 1048588.*echo NUMBER > orders/.config' \
    bash -c 'head -c 1100000 /dev/zero | tr "\0" x | dd of=orders/0 oflag=append conv=notrunc bs=2M iflag=fullblock'
says 'a file that is rotated' 'rename.orders/0.EPERM.*not rotated: retention.*FileHandler' python3 -c '
import logging.handlers
handler = logging.handlers.RotatingFileHandler("orders/0", maxBytes=1, backupCount=1)
handler.handleError = lambda record: exit(1)
handler.emit(logging.makeLogRecord({"msg": "two"}))'
says 'a file that can only be read' 'open..health.EPERM.*can only be read.*cp -r BACKUP/\*' bash -c 'echo ok > .health'
says 'a directory of the node' 'mkdir..cluster/x.EPERM.*node generates' mkdir .cluster/x

# What the way out promises: a copy of the whole mount brings its topics back, whatever else is refused.
mkdir "$TEST_DIR/backup"
check 'cp -r of the whole mount' cp -r . "$TEST_DIR/backup"
rmdir orders
check 'brings the topics back' bash -c 'cp -r "$1"/* .' - "$TEST_DIR/backup"
check_equal 'with their records' one "$(cat orders/0)"

# df, df -i, test -w.
disk() { df --output=size,used,avail,itotal,iused "$1" | tail -n 1 | awk '{ print $1, int($2 / 100000), int($3 / 100000), $4, int($5 / 1000) }'; }
same_disk() { [ "$(disk .)" = "$(disk "$TEST_DIR")" ]; }
check 'df shows the disk that holds the data' wait_for 10 same_disk
check 'a partition can be written' test -w orders/0
for file in .health orders/.info .cluster .cluster/id orders/0@0; do
    check_not "$file cannot, and test -w says so" test -w "$file"
    check "$file can be read" test -r "$file"
done
check_not 'nor can it be executed' test -x orders/0
if [ "$(id -u)" = 0 ]; then
    check_not 'what only the node user may read, another may not' setpriv --reuid=65534 --clear-groups test -r .config
fi
cd / || exit 1
stop_node
node_options=(-o ro)
start_node
check_not 'read-only: nothing can be written' test -w "$MOUNT/orders/0"
stop_node
finish
