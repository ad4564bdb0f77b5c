#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Offset files and their directories have the time of the last commit on every node, whichever node is down or has
# restarted. While one is down, .health stays short.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

time_of() { date -r "$groups/$1" +%s%3N; }
times_at() { (cd "$(mount_of "$1")/.groups" && stat -c '%n %.3Y' {busy,idle,queue}{,/orders{,/0,/all}} busy/other busy/orders/1); }
has_times() { [ "$(times_at "$1" 2>&1)" = "$times" ]; }
# commits FILE COMMAND...: the file gets a time at which the command ran. The kernel keeps a directory's for a second.
commits() {
    local before after
    before=$(date +%s%3N)
    "${@:2}"
    after=$(date +%s%3N)
    check "$1 has the time of its commit" test "$before" -le "$(time_of "$1")" -a "$(time_of "$1")" -le "$after"
}
same_time() { [ "$(time_of "$1")" = "$(time_of "$2")" ]; }

cluster_open 3
cluster_start
one=$(mount_of 1) groups=$(mount_of 1)/.groups
mkdir "$one"/{orders,other} "$groups"/{busy,idle,queue}
echo 2 > "$one/orders/.config/partitions"
seq 10 | tee -a "$one"/orders/{0,1} >> "$one/other/0"
make_plain_queue "$groups/queue"
for file in {idle,queue}/orders/0 busy/{other/0,orders/0,orders/1}; do commits "$file" append_line "$groups/$file" 1; done
echo end > "$groups/queue/orders/1"
exec 5<> "$groups/queue/orders/next"
read -r -u 5 _
commits queue/orders/0 eval 'echo ack >&5'
exec 5>&-
for pair in busy:busy/orders/1 busy/orders:busy/orders/1 busy/orders/all:busy/orders/1 busy/other:busy/other/0 queue:queue/orders/0; do
    check "${pair%:*} has the time of ${pair#*:}" wait_for 5 same_time "${pair%:*}" "${pair#*:}"
done
check_equal 'ls -t sorts the groups by their use' $'queue\nbusy\nidle' "$(ls -t "$groups")"
check_equal 'an open file has the same time' "$(stat -c %.3Y "$groups/idle/orders/0")" "$(stat -c %.3Y - < "$groups/idle/orders/0")"
mkdir "$groups/new"
check 'a group without a commit does not look older than it is' test "$groups/new" -nt "$groups/queue"
times=$(times_at 1)
for number in 2 3; do check "node $number shows the same times" wait_for 10 has_times "$number"; done

victim=$(cat "$groups/busy/.coordinator")
witness=$((victim % 3 + 1))
root=$(mount_of "$witness")
member_stop "$victim"
check 'so does a new coordinator' wait_for 20 has_times "$witness"
check '.health counts the under-replicated partitions' \
    wait_for 30 grep -Eq '^degraded: .* [0-9]{3} under-replicated; .cluster/health-details lists them' "$root/.health"
check 'in a few lines' test "$(wc -l < "$root/.health")" -le 6
lists_all() { awk '/^degraded/ { sum = $7 } /^under-replicated/ { count++ } END { exit count != sum || count < 100 }' "$root/.cluster/health-details"; }
check 'the details name each one' wait_for 10 lists_all

for number in "${NODES[@]}"; do [ "$number" = "$victim" ] || member_kill "$number"; done
cluster_start
for number in "${NODES[@]}"; do check "after a restart of all nodes, node $number shows the same times" wait_for 20 has_times "$number"; done
finish
