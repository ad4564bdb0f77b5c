#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An append to a mistyped number adds no partition to a topic with records. touch and cp add one.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/foreign/mounts.bash"

start_http_node
echo secret > "$MOUNT/.users/ann/password"
curl_options=(-u ann:secret)
mount_remote far "$BOOTSTRAP" -o write,compat
cd "$TEST_DIR" || exit 1
mkdir "$MOUNT/orders"
check 'an append adds a partition to an empty topic' append_line "$MOUNT/orders/1" first

line='{"payload":"slip"}'
for file in {"$MOUNT",far}/orders/{,.json/,.blob/}2 "$MOUNT/orders/.buffered/2"; do
    check_error "but not ${file#"$TEST_DIR/"} once it has a record" 'No such file' append_line "$file" "$line"
done
way='write 3 to .config/partitions'
check '.errors names the way' grep -q "orders/2.ENOENT.*$way" "$MOUNT/.errors"
check_error 'so does topicfs files' "$way" "$TOPICFS" files -b "$BOOTSTRAP" append orders/2 "$line"
check_status 'and HTTP' "404 $way" post orders/2 "$line"
check_equal 'the topic is as it was' '2 first' "$(cat "$MOUNT"/orders/{.config/partitions,.all} | xargs)"

echo copied > copy
check 'touch adds a partition' touch "$MOUNT/orders/2"
check 'so does cp' cp copy "$MOUNT/orders/3"
check 'also from another machine' touch far/orders/4
check 'and an append reaches it' append_line far/orders/4 last
unmount_remote far
stop_node
finish
