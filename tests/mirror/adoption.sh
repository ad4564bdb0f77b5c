#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A mirror adopts related topics: after a drill, from a restored source, as a second standby, and with fewer partitions.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"
# shellcheck source=tests/mirror/copies.bash
. "$(dirname "$0")/copies.bash"

# Runs an order on site $1, and keeps its output for `told`.
order() { at "$1" mirror "${@:2}" > "$TEST_DIR/told"; }
told() { grep -Eq -e "$1" "$TEST_DIR/told"; }
setting() { cat "$1/.config/$2"; }

settings=(offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1)
mkdir "$TEST_DIR/bucket"
site_start east "${settings[@]}" "topicfs.backup.url=$TEST_DIR/bucket"
for site in west north; do site_start $site "${settings[@]}"; done
east=$TEST_DIR/east/mount west=$TEST_DIR/west/mount north=$TEST_DIR/north/mount
mkdir "$east"/{orders,paid,gone,trimmed}
for topic in orders gone trimmed; do seq 3 >> "$east/$topic/0"; done
mkdir -p "$east/.groups/billing/orders"
echo 1 > "$east/.groups/billing/orders/0"
for site in west north; do check "$site stands by" order $site start east; done

# A drill
exec 5> "$east/.tx"
echo '{"topic":"paid","payload":"never"}' >&5
check 'an open transaction is copied' wait_for 15 says west '^paid +0 copying +1 ' east --partitions
check 'and so is an offset' wait_for 15 holds "$west/.groups/billing/orders/0" 1
check 'a drill opens the topics' order west switch east --topics 'orders,paid,gone,trimmed' --without-source
for topic in orders trimmed; do echo test >> "$west/$topic/0"; done
echo 3 > "$west/.groups/billing/orders/0"
rmdir "$west/gone"
check 'health names an open topic' wait_for 15 grep -q 'topic orders: it was opened without the source' "$west/.health"
check 'and the status a deleted one' wait_for 15 says west '^trouble: +topic gone is skipped: it was opened'
check_error 'which holds up a switch' 'topic gone is skipped' order west switch east
check 'resuming the mirror' order west start east
check 'closes nothing' append_line "$west/orders/0" test
check_error 'topics that were last written here are a doubt' 'doubt writes: topic orders' order west start east --topics '*'
exec 5>&-
for topic in orders paid gone; do echo 4 >> "$east/$topic/0"; done
seq 4 6 >> "$east/trimmed/0"
ask east delete trimmed 5 > /dev/null
echo 3600000ms > "$east/orders/.config/retention.ms"
check 'once the source has gone on, the drill ends' order west start east --topics '*'
for partition in 'orders/0 differs from offset 3' 'paid/0 differs from offset 1' 'trimmed/0 differs from offset 3'; do
    check "the start says that $partition" told "^compared: +$partition"
done
check 'the start of the source deletes no record' holds "$west/trimmed/0" '1 2 3 test'
check_equal 'and its retention waits' -1 "$(setting "$west/orders" retention.ms)"
check 'a rewind follows at once' order west rewind east --topics '*'
for topic in orders gone; do check "$topic is copied again" wait_for 15 holds "$west/$topic/0" '1 2 3 4'; done
check 'the transaction ends as on the source' wait_for 15 holds "$west/paid/0" 4
check "the drill's offset gives way to the source's" wait_for 15 holds "$west/.groups/billing/orders/0" 1
check 'the settings follow' wait_for 15 grep -qx 3600000 "$west/orders/.config/retention.ms"
check 'and the mirror has no trouble' wait_for 15 order west status --check

# A restored source
site_stop north
exec 5> "$east/.tx"
echo '{"topic":"paid","payload":"later"}' >&5
check 'another transaction is open' wait_for 15 says west '^paid +0 copying +4 ' east --partitions
check 'east has a checkpoint' "$TOPICFS" backup now --bootstrap-server "${site_address[east]}"
cp -a "$TEST_DIR/bucket" "$TEST_DIR/older"
echo commit >&5
exec 5>&-
check 'and commits afterwards' wait_for 15 holds "$west/paid/0" '4 later'
site_stop east
rm -r "$TEST_DIR"/{east/data,bucket}
mv "$TEST_DIR"/{older,bucket}
site_start east "${settings[@]}" "topicfs.backup.url=$TEST_DIR/bucket"
check_error 'an unrelated cluster is refused' "none of the mirror's topics has the same origin" order west start east
check 'east is restored' "$TOPICFS" backup restore --bootstrap-server "${site_address[east]}"
for topic in orders paid; do echo 5 >> "$east/$topic/0"; done
check 'a start goes on with it' order west start east
check 'after a comparison' told '^compared: +orders/0 agrees'
check 'and copies its new records' wait_for 15 holds "$west/orders/0" '1 2 3 4 5'
check 'the commit that the backup lacks is a fork' told '^compared: +paid/0 differs from offset 4'
check 'a rewind cuts it' order west rewind east --topics '*'
check "and the restore's marker aborts the transaction" wait_for 15 holds "$west/paid/0" '4 5'

# A second standby
check 'the copy on west pauses' order west pause east
touch "$east/orders/1"
echo lost >> "$east/orders/1"
site_kill east
check 'west takes over' order west switch east --without-source
echo 6 >> "$west/orders/0"
site_start north "${settings[@]}"
check 'north becomes its standby' order north start east -F west.properties
check 'without a rewind' wait_for 15 holds "$north/orders/0" '1 2 3 4 5 6'

# Going back to a site with more partitions
touch "$west/paid/1"
echo new >> "$west/paid/1"
site_start east "${settings[@]}" "topicfs.backup.url=$TEST_DIR/bucket"
check 'east adopts its topics' order east start west
check 'the partition that west lacks stops' told '^compared: +orders/1 differs from offset 0'
check 'east rewinds' order east rewind west --topics '*'
check 'and switches' order east switch west
echo again >> "$east/orders/1"
check_equal 'with the partitions of both' '1 2 3 4 5 6 again new' "$(cat "$east"/{orders/[01],paid/1} | xargs)"
check 'the lost record is set aside' grep -rq lost "$TEST_DIR/east/data/set-aside"
check 'west stands by again' order west start east
check 'for the whole chain' wait_for 30 holds "$north/orders/1" again

# Another mirror, and a planned switch of one topic
check 'north pauses its mirror' order north pause east
check 'and another adopts a topic' order north start direct -F east.properties --topics gone
check 'which switches as planned' order north switch direct --topics gone
check 'a later start with topics' order north start direct --topics gone
check 'leaves it open' told '^note: +topic gone stays open'
ask north delete gone 2 > /dev/null
check_error 'records that were deleted here are a doubt' 'doubt records: gone/0: the offsets 0 to 1' order north start direct --topics gone --accept switch
check 'an order that accepts both' order north start direct --topics gone --accept switch,records
check_error 'closes it' 'Read-only' append_line "$north/gone/0" no
finish
