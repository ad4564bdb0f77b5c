#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The pods of examples/container/kubernetes.yaml under podman: founding, racks, a lost volume and a rolling restart under
# load, and a fourth pod. This script is the kubelet and the DNS: it asks the probes, and goes on when a pod is ready.
limit_seconds=300
. "$(dirname "$0")/engine.sh"

needs curl dnsmasq setpriv kcat jq /usr/bin/catatonit
/usr/bin/python3 -c 'import yaml' 2> /dev/null || skip_all "$TEST_NAME: needs python3-yaml"

pods=$TEST_DIR/pods
zones=(east west north '') # The fourth pod has no label, as before Kubernetes 1.35.
addresses=() services=()
bootstrap=topicfs.streams.svc:9092

# The cluster's DNS has a file of names for each pod. Podman's own DNS knows no readiness, and stalls on a deleted name.
publish() {
    echo "${addresses[$1]} $2" >> "$pods/names/$1"
    kill -HUP "$dns"
}

pod_start() {
    local name own_name
    read -r name own_name "services[$1]" liveness readiness < <("$source_root/tests/container/statefulset.py" \
        "$source_root/examples/container/kubernetes.yaml" "$pods" "$1" "${zones[$1]}")
    podman kube play -q --network pods "$pods/$name.yaml" > /dev/null || { fail "pod $1 starts"; finish; }
    addresses[$1]=$(container_address "$name-topicfs")
    publish "$1" "$own_name"
}

pod_await() {
    wait_for 60 is_ready "$1" && publish "$1" "${services[$1]}"
}

pod_delete() {
    rm "$pods/names/$1"
    kill -HUP "$dns"
    stop_container "topicfs-$1-topicfs"
    podman pod rm -f -t 0 "topicfs-$1" > /dev/null
}

get() {
    curl -fs --noproxy '*' --max-time 20 "http://${addresses[$1]}:$2"
}

is_alive() { get "$1" "$liveness" > /dev/null; }
is_ready() { get "$1" "$readiness" > /dev/null; }

# Without -E kcat gives up when its first connection fails, as one to a deleted pod does.
client() {
    kcat -E -b "$bootstrap" -m 30 \
        -X reconnect.backoff.max.ms=200 -X socket.connection.setup.timeout.ms=1000 "$@" 2>> "$TEST_DIR/kcat.log"
}

produce_orders() {
    client -P -t orders -X acks=all -X enable.idempotence=true -X message.timeout.ms=$((30000 * ${PATIENCE:-1}))
}

# The number of ISRs that have pod $1, as it knows them. Another pod may drop out for a moment on a busy machine.
in_sync_count() {
    client -b "${addresses[$1]}:9092" -L -J -t orders | jq "[.topics[0].partitions[].isrs[] | select(.id == $1)] | length"
}

all_are_in_sync() {
    [ "$(client -L -J -t orders | jq '[.topics[0].partitions[].isrs[]] | length')" = 18 ]
}

# Whether every pod lists these ids. A ready pod may not have heard yet of one that came after it.
all_list() {
    local address
    for address in "${addresses[@]}"; do
        [ "$(client -b "$address:9092" -L -J | jq -c '[.brokers[].id] | sort')" = "$1" ] || return 1
    done
}

racks_are() {
    [ "$(podman exec topicfs-0-topicfs kafka-broker-api-versions --bootstrap-server "$bootstrap" |
        sed -n 's/.* rack: \([a-z]*\).*/\1/p' | sort | xargs)" = "$1" ]
}

# A leader that has just taken over may not know yet that the last records are committed.
all_are_read() {
    cmp <(sort "$TEST_DIR/written") <(client -C -t orders -e -q | sort)
}

make_image
mkdir -p "$pods"/{topicfs-token,names}
head -c 32 /dev/urandom | base64 | tr -d '\n' > "$pods/topicfs-token/token"
podman network create --disable-dns --subnet 10.89.0.0/24 pods > /dev/null
echo 'nameserver 127.0.0.1' > "$pods/resolv.conf"
mount --bind "$pods/resolv.conf" /etc/resolv.conf
setpriv --pdeathsig KILL dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/#/ --addn-hosts="$pods/names" \
    2> "$TEST_DIR/dns.log" &
dns=$!
wait_for 20 grep -qs started "$TEST_DIR/dns.log"

pod_start 0
check 'the first pod is alive while it waits' wait_for 20 is_alive 0
check_not 'but not ready' is_ready 0
pod_start 1
pod_start 2
for pod in 0 1 2; do check "pod $pod becomes ready" pod_await $pod; done
check 'they are one cluster, with the ordinals as ids' wait_for 20 all_list '[0,1,2]'

check 'a topic is created through the Service' \
    podman exec topicfs-0-topicfs kafka-topics --bootstrap-server "$bootstrap" --create --topic orders --partitions 6
check 'the zones are the racks' wait_for 20 racks_are 'east north west'

# One producer writes numbers through all that follows. It fails if a record is not acknowledged in time.
mkfifo "$TEST_DIR/silent"
exec {silent}<> "$TEST_DIR/silent"
numbers() {
    local next=1
    until [ -e "$TEST_DIR/stop" ]; do
        read -r -t 0.05 -u "$silent" # Only the pace: read can drop a line that comes as its time ends.
        printf '%d\n' $((next++)) $((next++)) $((next++)) $((next++))
    done
}
numbers | tee "$TEST_DIR/written" | produce_orders &
producer=$!

# Pod 2 also loses its volume. The next two restarts need its replicas and its vote.
for pod in 2 1 0; do
    pod_delete $pod
    check "writes go on without pod $pod" produce_orders <<< "without $pod"
    [ $pod != 2 ] || rm -r "$pods/data-topicfs-2"
    pod_start $pod
    check "pod $pod comes back" pod_await $pod
    check_equal 'and is ready only when all its replicas are in sync' 6 "$(in_sync_count $pod)"
done
check 'in the end every replica is in sync' wait_for 20 all_are_in_sync
touch "$TEST_DIR/stop"
check 'no write failed' wait "$producer"
printf 'without %d\n' 0 1 2 >> "$TEST_DIR/written"
check 'every record is there once' wait_for 10 all_are_read

pod_start 3
check 'a fourth pod without a zone joins' pod_await 3
check 'and the others kept their ids' wait_for 20 all_list '[0,1,2,3]'
kill "$dns"
finish
