#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# examples/backup.sh destroys three nodes and brings their cluster back, and leaves nothing behind.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"

ports=() reservations=()
for _ in 1 2 3; do
    choose_port
    ports+=("$PORT") reservations+=("$PORT_RESERVATION")
done
mkdir "$TEST_DIR/tmp"
TMPDIR=$TEST_DIR/tmp PORTS=${ports[*]} "$source_root/examples/backup.sh" > "$TEST_DIR/output" 2>&1
check_equal 'the example ends well' 0 $?
check 'the transaction and the group are back' grep -qx 'the last order: a book; billing goes on at offset 4711' "$TEST_DIR/output"
check_empty 'nothing is left' ls -A "$TEST_DIR/tmp"
rmdir "${reservations[@]}"
[ "$checks_failed" -eq 0 ] || sed 's/^/# /' "$TEST_DIR/output"
finish
