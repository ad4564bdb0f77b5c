#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A partition that is offline is listed, but tar and rsync do not save it as an empty file.
. "$(dirname "$0")/../harness.sh"
needs rsync tar

start_node
mkdir "$MOUNT/orders"
seq 500 >> "$MOUNT/orders/0"
stop_node
causes damage "a directory takes the place of a partition's segment"
segment=$TEST_DIR/data/orders-0/00000000000000000000.log
rm "$segment" && mkdir "$segment"
start_node

for file in 0 .kv/0 0@5; do
    check "ls lists $file" ls -l "$MOUNT/orders/$file"
    check_error 'tar fails' 'Input/output error' tar -C "$MOUNT" -cf "$TEST_DIR/saved.tar" "orders/$file"
    check_error 'and so does rsync' 'Input/output error' rsync "$MOUNT/orders/$file" "$TEST_DIR/saved"
done

stop_node
finish
