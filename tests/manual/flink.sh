#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A job moves from a pipe to Flink as the guide says. Its results equal those of a pipe alone, also after a node and
# Flink itself are killed.
limit_seconds=600
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/clients/cache.sh"
. "$source_root/tests/manual/blocks.bash"

fetch_jars() { mvn -q -B -f "$pom" dependency:copy-dependencies -DoutputDirectory="$1"; }

type_step() {
    type_block guides/flink.md "$1" "s|node([123]):|$cluster_net.\\1:|g; s|/mnt/kafka|$(mount_of "$(living)")|"
}

# Adds $1 minutes of orders to each partition, up to 20 s out of order. Whole seconds put many on a window's boundary.
minutes=0
add_minutes() {
    local partition
    for partition in 0 1 2; do
        awk -v seed="$(random_below 1000000)" -v first=$((minutes * 60)) -v seconds=$(($1 * 60)) 'BEGIN {
            srand(seed); split("north south east west", shops)
            for (order = 0; order < seconds * 10; order++) {
                at = first + int(order / 10 + rand() * 20)
                printf "{\"shop\":\"%s\",\"time\":\"2026-01-05T15:%02d:%02dZ\"}\n", shops[1 + int(rand() * 4)], 30 + at / 60, at % 60
            } }' | kcat -Pq -b "$BOOTSTRAP" -t orders -p $partition -X enable.idempotence=true || fail 'the orders are written'
    done
    minutes=$((minutes + $1))
}

results() { sort "$(mount_of "$(living)")/$1/.kv/0"; }

# The last minute stays open.
has_all_results() { [ "$(results per-minute | wc -l)" -ge $((4 * (minutes - 1))) ]; }

check_results() {
    check 'a pipe counts the same orders' topicfs pipe -b "$BOOTSTRAP" orders expected --by .payload.shop \
        --time .payload.time --window 1m --count --until-end
    wait_for 120 has_all_results || { tail -n 30 flink.log; fail "Flink writes its results $1"; finish; }
    check_equal "the results equal the pipe's $1" "$(results expected)" "$(results per-minute)"
}

has_ended() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; }

kill_flink() {
    [ -e flink.pid ] || return 0
    check 'Flink runs until it is killed' kill -KILL "$(< flink.pid)"
    check 'and then ends' wait_for 20 has_ended "$(< flink.pid)"
    rm flink.pid
}

needs java mvn jq
pom=$source_root/examples/flink/pom.xml
prepare "$(cache_for flink "$pom")" fetch_jars # The guide's command then needs no download.
mkdir "$TEST_DIR/home" && ln -s "$(realpath "$TOPICFS")" "$TEST_DIR/home/topicfs"
cluster_open 3
cluster_start
cd "$TEST_DIR/home" || exit 1
export SOURCE=$source_root PATH=$PWD:$PATH JAVA_TOOL_OPTIONS="-XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Djava.io.tmpdir=$PWD"
before_finish=kill_flink
make_placed orders 1,2,3 2,3,1 3,1,2

add_minutes 3
for step in 1 2 3; do type_step $step; done
add_minutes 1
check_results 'after the move'
type_step 4

victim=$(settled leader_of per-minute 0)
add_minutes 3
member_kill "$victim"
add_minutes 3
check_results 'after their leader is killed'
member_start "$victim"

add_minutes 3
kill_flink
type_step 5
add_minutes 3
check_results 'after Flink is killed'
check_all_blocks_typed
finish
