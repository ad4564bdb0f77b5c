#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Different files have different inode numbers, or cp, cmp, diff and tar take them for one.
. "$(dirname "$0")/../harness.sh"

start_node num.partitions=2
cd "$MOUNT" || finish
mkdir orders payments gone .groups/{blue,green}
for user in ann bob; do echo secret > ".users/$user/password"; done
for topic in orders payments gone; do seq 100 >> "$topic/0"; done
rmdir gone
for topic in orders payments; do
    for partition in 0 1; do
        for group in blue green; do echo 0 > ".groups/$group/$topic/$partition"; done
    done
done
echo 10 > .groups/blue/orders/0
echo 90 > .groups/green/orders/0

# Every name that is listed, and every name that only the manual tells of.
hidden=(.all .all@1 .acls .bin .blob .config .coordinator .ctl .follow .info .json .kv .lag .members .metrics .protocol .queue
    .raw .schemas .state .trash .tx .users 0 1 0@1 0@2 all all@1 next next.json take take.json)
walk() {
    local path
    for path in "$1"/* "$1"/.[!.]* "${hidden[@]/#/$1/}"; do
        [ -e "$path" ] && echo "$path"
    done | sort -u | while read -r path; do
        echo "$path"
        if [ -d "$path" ]; then walk "$path"; fi
    done
}
walk . | xargs -d '\n' stat -c '%i %n' | sort -n > "$TEST_DIR/numbers"
check 'the walk reaches the files of groups' grep -q ' ./.groups/green/payments/take$' "$TEST_DIR/numbers"
check 'and the views' grep -q ' ./orders/.follow/.json/all$' "$TEST_DIR/numbers"
check_empty 'no two have one number' printf %s \
    "$(awk '$1 "" == last { print before; print } { last = $1 ""; before = $0 }' "$TEST_DIR/numbers" | head)"

check_not 'cmp tells two offsets apart' cmp -s .groups/{blue,green}/orders/0
check 'cp copies an offset to another group' cp .groups/{blue,green}/orders/0
check_equal 'where it is committed' 10 "$(cat .groups/green/orders/0)"
cd / || finish
stop_node
finish
