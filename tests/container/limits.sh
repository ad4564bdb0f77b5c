#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Threads and budgets follow the container's limits: many clients with large records do not get the node killed.
limit_seconds=400
. "$(dirname "$0")/engine.sh"
needs kcat pgrep
make_image
BOOTSTRAP=127.0.0.1:9092
producers=40 readers=5 records=4

check_error 'a limit too small for a setting is refused with the figures and the key' \
    'limit is 128 MiB and the settings need 219 MiB: raise the limit, or lower or remove socket.request.max.bytes=104857600' \
    podman run --rm --network none --memory 128m "$IMAGE" topicfs --container --override socket.request.max.bytes=104857600
start_container old --network none --memory 128m "$IMAGE" topicfs -f --no-mount --override log.dirs=/var/lib/kafka/data \
    --override socket.request.max.bytes=104857600
check 'without --container it is a warning' wait_for 20 log_has old 'event=memory_limit_small.*socket.request.max.bytes'
remove_container old

# The memory of a sanitizer is not the node's.
limit=64
! grep -qa '__[at]san_init' "$TOPICFS" || limit=1024
start_container kafka --network host --memory "${limit}m" --memory-swap "${limit}m" --cpus 0.9 "$IMAGE"
check 'the node reads both limits' wait_for 20 log_has kafka "event=memory_limited.*limit_mib=$limit cores=1 io_threads=1"
first=$(podman container inspect -f '{{.State.Pid}}' kafka)
node=$(pgrep -P "$first" -x topicfs)
if [ "$limit" = 64 ]; then
    check 'at rest it takes under 20 MiB' [ "$(awk '/^Pss:/ { sum += $2 } END { print sum }' "/proc/$first/smaps_rollup" "/proc/$node/smaps_rollup")" -lt 20480 ]
fi

record=$(random_bytes 675000 | base64 -w 0)
for _ in $(seq $records); do echo "$record"; done > "$TEST_DIR/records"
produce large 0 <<< first
clients=()
for reader in $(seq $readers); do
    kcat -C -q -b "$BOOTSTRAP" -t large -p 0 -o 1 -c $((producers * records)) -f '%S\n' -X queued.max.messages.kbytes=4096 \
        -X fetch.error.backoff.ms=50 > "$TEST_DIR/read.$reader" &
    clients+=($!)
done
# All producers begin at once, when the lock is released. One that is disconnected retries.
exec {gate}> "$TEST_DIR/gate"
flock "$gate"
for _ in $(seq $producers); do
    flock -s "$TEST_DIR/gate" cat "$TEST_DIR/records" |
        kcat -P -E -b "$BOOTSTRAP" -t large -p 0 -X enable.idempotence=true 2>> "$TEST_DIR/producers.log" &
    clients+=($!)
done
flock -u "$gate"
load_ended() { ! kill -0 "${clients[@]}" 2> /dev/null || [ ! -d "/proc/$node" ]; }
check 'the clients finish' wait_for 80 load_ended
kill "${clients[@]}" 2> /dev/null
check_equal 'every reader has every record' "$((readers * producers * records)) 900000" "$(sort "$TEST_DIR"/read.* | uniq -c | xargs)"

# Producers on slow links have most of a request in the node's memory at the same time, whatever the machine's speed.
{ printf '\0\20\0\0' && head -c 1000000 /dev/zero; } > "$TEST_DIR/unfinished"
(
    for _ in {1..120}; do
        exec {slow}<> /dev/tcp/127.0.0.1/9092
        cat "$TEST_DIR/unfinished" >&"$slow"
    done
) 2> /dev/null
check 'the node takes records after 120 unfinished requests of 1 MiB' produce large 0 <<< last
check 'and was not killed' container_runs kafka

# Forty megabytes of zeros are a small request.
head -c 40000000 /dev/zero > "$TEST_DIR/zeros"
[ "$limit" != 64 ] || check_error 'a batch that would fill the memory is refused' 'failed to validate' \
    kcat -P -b "$BOOTSTRAP" -t large -p 0 -z zstd -X message.max.bytes=50000000 "$TEST_DIR/zeros"
stop_container kafka
finish
