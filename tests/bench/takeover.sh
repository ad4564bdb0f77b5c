#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# takeover.sh PROGRAM: how long a node takes from its start until it serves a directory of a killed Apache Kafka.
# tests/takeover/kafka_directory.py writes 2,000 partitions of ten records, and a setting and an access rule for each topic.
set -eu
if [ $# != 1 ] || [ "$1" = --help ]; then
    sed -n '3,4s/^# //p' "$0"
    exit 2
fi
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
overrides=()
for setting in "log.dirs=$directory/data" node.id=1 listeners=PLAINTEXT://127.0.0.1:0 topicfs.http.listener=none \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer; do
    overrides+=(--override "$setting")
done
for topics in 1 200 2000; do
    rm -rf "$directory/data"
    python3 -B "$(dirname "$0")/../takeover/kafka_directory.py" "$directory/data" many $topics $((2000 / topics))
    sync -f "$directory"
    began=${EPOCHREALTIME/./}
    "$1" --no-mount "${overrides[@]}"
    ended=${EPOCHREALTIME/./}
    pid=$(cat "$directory/data/topicfs.pid")
    ticks=$(awk '{ print $14 + $15 }' "/proc/$pid/stat")
    kill -KILL "$pid"
    grep -q 'event=node_started .* partitions=2000 ' "$directory/data/topicfs.report"
    echo "$topics topics: $(((ended - began) / 1000)) ms, CPU $((ticks * 1000 / $(getconf CLK_TCK))) ms"
    tail -s 0.1 --pid="$pid" -f /dev/null
done
