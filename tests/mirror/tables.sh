#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# .keys and .parquet follow a mirrored topic through a rewind and a switch. After a rewind, other records may have the
# same offsets, epochs and sizes.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
# shellcheck source=tests/table/queries.bash
. "$source_root/tests/table/queries.bash"

# shows WHEN KEYS_AND_VALUES
shows() {
    local root
    for root in "$new" "$TEST_DIR"/{far,any}; do
        check_equal "the keys $1 (${root##*/})" "$2" "$(env -C "$root/t/.keys" grep -r '' | sort | xargs)"
        check_equal "the rows $1 (${root##*/})" "$2" "$(query "$root/t" "_key || ':' || _text" 'order by 1' | xargs)"
    done
}

for site in old new; do site_start $site offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1; done
old=$TEST_DIR/old/mount new=$TEST_DIR/new/mount
mkdir "$old/t"
printf '%s\t1\n' a b >> "$old/t/.kv/0"
check 'a mirror starts' at new mirror start old
check 'and copies' wait_for 15 holds "$new/t/0" '1 1'
mount_remote far "${site_address[new]}" -o "cache_dir=$TEST_DIR/cache"
mount_remote any "${site_address[new]}" -o "compat,cache_dir=$TEST_DIR/cache"
shows 'of a copy' 'a:1 b:1'
check_error 'its keys cannot be written' 'Read-only' tee "$new/t/.keys/a" <<< 9
check_error 'or removed' 'Read-only' rm -f "$new/t/.keys/a"

rmdir "$old/t" && mkdir "$old/t"
printf '%s\t2\n' b c >> "$old/t/.kv/0"
check 'a topic that is made anew stops' wait_for 15 says new 'topic t is stopped'
check 'it is rewound' at new mirror rewind old --topics t
check 'and copied again' wait_for 15 holds "$new/t/0" '2 2'
shows 'after a rewind' 'b:2 c:2'

check 'the mirror switches' at new mirror switch old
printf 3 > "$new/t/.keys/d"
shows 'after a switch' 'b:2 c:2 d:3'
for name in far any; do unmount_remote $name; done
finish
