#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The image has the programs, the user and the writable directories that scripts for Kafka's images expect.
. "$(dirname "$0")/engine.sh"
. "$source_root/tests/container/encodings.bash"

make_image
start_container kafka -p 9092:9092 --read-only --user 4711:4711 --cap-drop ALL "$IMAGE" topicfs -f --no-mount \
    --override log.dirs=/var/lib/kafka/data --override topicfs.insecure=true \
    --override listeners=PLAINTEXT://:9092 --override advertised.listeners=PLAINTEXT://127.0.0.1:9092
check 'a node starts under any uid with a read-only root' wait_for 10 log_has kafka event=node_started
BOOTSTRAP=127.0.0.1:9092
produce orders 0 <<< first
check_equal 'a record passes through the published port' first "$(consume orders 0)"
start_container neighbour "$IMAGE" sleep 1000
check_equal 'the default user is not root' 1000:0 "$(podman exec neighbour bash -c 'sleep 0.1 && echo "$(id -u):$(id -g)"')"
# Podman's DNS server reloads whenever a container starts or ends, and nobody waits for that.
check 'and finds another container by name' wait_for 10 podman exec neighbour nc -z kafka 9092
check 'any uid writes the directories for data and scripts' podman run --rm --user 4711:4711 "$IMAGE" sh -c \
    'touch /var/lib/kafka/data/a /bitnami/kafka/a /tmp/a /mnt/kafka/a /etc/confluent/docker/a a && ! touch /usr/bin/a 2> /dev/null'
check 'curl and wget run, and the certificates and licences are there' podman exec kafka sh -c \
    'curl --version > /dev/null && command -v wget > /dev/null && grep -q CERTIFICATE /usr/lib/ssl/cert.pem &&
     zcat /usr/share/doc/libc6/copyright.gz | grep -q Copyright && grep -q "^busybox " /usr/share/doc/packages'
# shellcheck disable=SC2016 # For the container's shell.
check_empty 'and so is each licence that a copyright file refers to' podman exec kafka sh -c \
    'for text in $(zcat /usr/share/doc/*/copyright.gz | grep -oE "/usr/share/common-licenses/[[:alnum:].-]*[[:alnum:]]"); do
        test -s "$text" || echo "$text"; done'
check_error 'a pipe finds its time zone' 'behind -- the program' podman exec kafka topicfs pipe a b --window 1d --zone Europe/Berlin
check_encodings podman exec -i neighbour topicfs
check_same "the image has the text of topicfs's own licence" /usr/share/common-licenses/Apache-2.0 <(podman exec kafka cat /usr/share/doc/topicfs/LICENSE)
podman cp kafka:/usr/bin/topicfs "$TEST_DIR/program"
check 'the program keeps its symbols, for crash reports' grep -qw node_start <(nm "$TEST_DIR/program")
start_docker_api
check "Docker's API lists the container" \
    grep -q '"/kafka"' <(curl -s --unix-socket /run/docker.sock http://localhost/containers/json)
stop_container kafka
finish
