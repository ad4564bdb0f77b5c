#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A real Prometheus with the example's configuration: it scrapes a node, every query of the dashboard and of the alerts finds
# what it asks for, and an alert fires when the node is gone.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"

needs kcat curl prometheus promtool python3
examples=$source_root/examples/monitoring

mkdir "$TEST_DIR/backup"
start_node topicfs.http.listener=127.0.0.1:0 "topicfs.backup.url=$TEST_DIR/backup"
wait_for 20 grep -q event=http_started "$NODE_LOG"
http=$(sed -n 's/.* event=http_started .* port=//p' "$NODE_LOG" | tail -n 1)
mkdir "$MOUNT/orders" "$MOUNT/.mirrors/old"
kcat -b "$BOOTSTRAP" -P -t orders -p 0 < <(seq 10)
kcat -b "$BOOTSTRAP" -G billing -X auto.offset.reset=earliest -c 10 -q orders > /dev/null 2> "$TEST_DIR/kcat.err"
mkdir "$MOUNT/.groups/crew"
make_plain_queue "$MOUNT/.groups/crew"
head -n 1 "$MOUNT/.groups/crew/orders/take" > /dev/null

minutes() { "$TOPICFS" pipe -b "127.0.0.1:$PORT" events minutes --by all --count --time .payload:s --window 1m --until-end "$@"; }
mkdir "$MOUNT/events"
printf '%s\n' 1700000000 1700000600 >> "$MOUNT/events/0"
minutes

# The example's files, in a hurry.
check 'the alerts are sound' promtool check config "$examples/prometheus.yml"
sed "s/scrape_interval: .*/scrape_interval: 1s\n  evaluation_interval: 1s/; s/127.0.0.1:9644/127.0.0.1:$http/" \
    "$examples/prometheus.yml" > "$TEST_DIR/prometheus.yml"
sed 's/for: .*/for: 0s/' "$examples/alerts.yml" > "$TEST_DIR/alerts.yml"
node_port=$PORT node_reservation=$PORT_RESERVATION
choose_port
prometheus --config.file="$TEST_DIR/prometheus.yml" --storage.tsdb.path="$TEST_DIR/tsdb" \
    --web.listen-address="127.0.0.1:$PORT" > "$TEST_DIR/prometheus.log" 2>&1 &
prometheus_pid=$!
api=http://127.0.0.1:$PORT/api/v1
rmdir "$PORT_RESERVATION"
PORT=$node_port PORT_RESERVATION=$node_reservation

# Whether Prometheus answers query $1 with a sample.
finds() {
    curl -sS --max-time 10 --data-urlencode "query=$1" "$api/query" 2> /dev/null | grep -q '"value":'
}
check 'Prometheus scrapes the node' wait_for 30 finds 'up{job="topicfs"} == 1'
check 'for long enough to make rates' wait_for 30 finds 'count_over_time(up{job="topicfs"}[30s]) > 4'

cat > "$TEST_DIR/queries.py" <<'PYTHON'
import json
import re
import sys

dashboard = json.load(open(sys.argv[1], encoding="utf-8"))
for panel in dashboard["panels"]:
    for target in panel["targets"]:
        print(target["expr"].replace("$__rate_interval", "30s"))
for line in open(sys.argv[2], encoding="utf-8"):
    if line.strip().startswith("expr:"):
        for name in re.findall(r"\b(?:kafka|topicfs|process)_\w+", line):
            print(name)
PYTHON
mapfile -t missing < <(python3 "$TEST_DIR/queries.py" "$examples/dashboard.json" "$examples/alerts.yml" | sort -u)
check 'there are queries' [ "${#missing[@]}" -gt 20 ]
# A scrape that takes longer than its second fails, and hides all series until the next one.
finds_missing() {
    local query left=()
    for query in "${missing[@]}"; do finds "$query" || left+=("$query"); done
    missing=("${left[@]}")
    [ "${#missing[@]}" -eq 0 ]
}
wait_for 10 finds_missing
check_empty 'every query finds something' printf '%s\n' "${missing[@]}"

# Of alert $1 in the state "firing".
fires() {
    finds "ALERTS{alertname=\"$1\",alertstate=\"firing\"}"
}
no_alert() { ! finds 'ALERTS{severity="critical"}'; }
check 'a node that runs is no reason for a critical alert' wait_for 20 no_alert
mkdir "$MOUNT/unread" "$MOUNT/.groups/stuck"
append_line "$MOUNT/unread/0" first
exec 5< "$MOUNT/.groups/stuck/unread/next"
read -r _ <&5
check 'a consumer that is stuck in its first record gets a warning' wait_for 30 finds 'ALERTS{alertname="TopicfsGroupStuck",consumergroup="stuck"}'
exec 5<&-
check_not 'a sound pipe has no alert' finds 'ALERTS{alertname=~"TopicfsPipe.*"}'
append_line "$MOUNT/events/0" 1700000000
check_error 'a late record stops it' 'is late' minutes
check 'which has one' wait_for 30 fires TopicfsPipeFailed
minutes --dead late
check 'and so has its dead letter' wait_for 30 fires TopicfsPipeLateRecords
check_not 'a queue that has dropped nothing has no alert' fires TopicfsQueueDropsRecords
for _ in 1 2 3 4 5; do read -r _ <&5 && echo release >&5; done 5<> "$MOUNT/.groups/crew/unread/next"
check 'a dropped record has one' wait_for 30 fires TopicfsQueueDropsRecords
shows() { curl -sS --max-time 20 "http://127.0.0.1:$http/group?name=$1" | sed 's/<[^>]*>//g' | grep "$2" > /dev/null; }
check 'the status page counts it' wait_for 30 shows crew Waiting0Dropped1Members

mkdir "$MOUNT/jobs" "$MOUNT/.groups/work"
make_plain_queue "$MOUNT/.groups/work"
echo 1h > "$MOUNT/.groups/work/.config/topicfs.share.retry.delay.ms"
seq 8002 >> "$MOUNT/jobs/0"
head -n 1 "$MOUNT/.groups/work/jobs/take" > /dev/null
check_not 'a backlog does not count as held up' fires TopicfsQueueHeldUp
python3 -B "$source_root/tests/cluster/share_worker.py" fail "127.0.0.1:$node_port" > "$TEST_DIR/failed" 2>&1 &
worker=$!
check 'a queue in which too many records wait has an alert' wait_for 90 fires TopicfsQueueHeldUp
check 'the status page counts them' wait_for 30 shows work Waiting8,000Dropped0Members
kill "$worker"
wait "$worker"
stop_node
check 'a node that has stopped is critical' wait_for 30 fires TopicfsNodeDown
kill "$prometheus_pid"
wait "$prometheus_pid"
finish
