#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compose files for three brokers of apache/kafka, cp-kafka and bitnami/kafka, with and without separate controllers,
# form one cluster each. It passes records and outlives a killed node.
limit_seconds=600
# shellcheck source=engine.sh
. "$(dirname "$0")/engine.sh"

needs docker-compose kcat
brokers=localhost:19092,localhost:29092,localhost:39092

compose() {
    docker-compose -p "$style" -f "$file" "$@" >> "$TEST_DIR/compose.log" 2>&1
}

container_of() {
    podman ps -aq --filter "label=com.docker.compose.project=$style" --filter "label=com.docker.compose.service=$1"
}

# Whether each broker names the same three, and no other.
is_one_cluster() {
    local broker
    for broker in ${brokers//,/ }; do
        [ "$(kcat -L -m 2 -b "$broker" 2> /dev/null | sed -n 's/^  broker [0-9]* at \([^ ]*\).*/\1/p' | sort | paste -sd ,)" = "$brokers" ] ||
            return 1
    done
}

has_metric() {
    podman exec "$(container_of kafka-2)" wget -qO- http://localhost:9644/metrics | grep -x "$1" > /dev/null
}

is_replicated() {
    kcat -L -m 2 -b "$brokers" -t orders -X allow.auto.create.topics=true 2> /dev/null | grep -qE 'isrs: [0-9]+,[0-9]+,[0-9]+$'
}

write() {
    timeout $((30 * ${PATIENCE:-1})) kcat -P -b "$brokers" -t orders -p 0 -X enable.idempotence=true 2>> "$TEST_DIR/kcat.log"
}

group_reads_all() {
    [ "$(timeout 30 kcat -b "$brokers" -G "readers-$SRANDOM" -X auto.offset.reset=earliest -e -q orders 2>> "$TEST_DIR/kcat.log")" = "$(seq 100)" ]
}

# runs FILE SERVICE: the service is killed.
runs() {
    file=$1 style=$(basename "$1" .yaml)
    check "$style: comes up" compose up -d
    check "$style: three brokers are one cluster" wait_for 30 is_one_cluster
    check "$style: a topic has three replicas" wait_for 30 is_replicated
    check "$style: records are written" write < <(seq 50)
    check "$style: the cluster is healthy" wait_for 30 has_metric 'topicfs_healthy 1'
    # Where the file has fewer controllers, brokers get votes some time after they have joined.
    check "$style: three nodes or more vote" wait_for 30 has_metric 'topicfs_quorum_voters [3-5]'
    podman kill "$(container_of "$2")" > /dev/null
    check "$style: and written without $2" write < <(seq 51 100)
    check "$style: a group reads them all" wait_for 30 group_reads_all
}

ends() {
    [ "$checks_failed" -eq 0 ] || finish # The logs of this cluster are kept.
    podman rm -a -f -v -t 0 > /dev/null
}

make_image
start_docker_api

runs "$source_root/examples/container/cluster.yaml" kafka-1
podman rm "$(container_of kafka-1)" > /dev/null
podman volume rm cluster_data-1 > /dev/null
check 'a node is made anew, without its volume' compose up -d
check 'it comes back by itself' wait_for 30 is_one_cluster
check 'and catches up' wait_for 30 is_replicated
ends
for case in apache_separate:controller-1 confluent:kafka-3 confluent_separate:controller-1 bitnami:kafka-1 bitnami_separate:kafka-1; do
    runs "$source_root/tests/container/three/${case%:*}.yaml" "${case#*:}"
    ends
done
finish
