#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A running Java producer follows a switched mirror that takes its source's address. It writes nothing to another cluster
# at a node's address, because it names the cluster that it expects (KIP-1242).
# shellcheck disable=SC2317 # The checks call the functions.
limit_seconds=420
. "$(dirname "$0")/../clients/connect.sh"
# shellcheck source=../clients/java/prepare.sh
. "$suite_dir/java/prepare.sh"
. "$(dirname "$0")/mirror.bash"

mount=yes old=$TEST_DIR/old/mount new=$TEST_DIR/new/mount
producer() {
    java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dlog4j2.level=OFF -cp "$jars/*" org.apache.kafka.tools.ConsoleProducer \
        --bootstrap-server "$address" --topic orders --sync "$@"
}
has_line() { grep -qsx "$2" "$1/orders/0"; }
two_lines() {
    echo first
    wait_for 300 test -e "$TEST_DIR/swapped" && echo second
}

prepare_java
site_start old
site_start new
address=${site_address[old]}
mkdir "$old/orders"
two_lines | producer > "$TEST_DIR/producer.log" 2>&1 &
producing=$!
check 'the producer writes to the source' wait_for 60 has_line "$old" first
check 'a mirror starts' at new mirror start old
check 'and copies' wait_for 20 has_line "$new" first
check 'and is switched' at new mirror switch old

site_stop old
site_stop new
site_address["old"]=${site_address[new]} site_address["new"]=$address
site_start old
site_start new
touch "$TEST_DIR/swapped"
check 'the producer goes on after the clusters have swapped their addresses' wait "$producing"
check_equal 'the copy has each record once' 'first second' "$(xargs < "$new/orders/0")"

site_stop new
site_start new "advertised.listeners=PLAINTEXT://${site_address[old]}"
check_error 'a producer that is sent to the wrong cluster gives up' TimeoutException \
    producer --request-timeout-ms 2000 --command-property delivery.timeout.ms=4000 <<< third
check_equal 'and has written nothing there' first "$(cat "$old/orders/0")"
finish
