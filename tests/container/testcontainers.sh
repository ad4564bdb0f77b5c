#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The Kafka modules of Testcontainers for Java, Go, Python and Node start the image, and a group reads a record.
limit_seconds=600 # The first run fetches and compiles their libraries.
# shellcheck source=engine.sh
. "$(dirname "$0")/engine.sh"
# shellcheck source=../clients/cache.sh
. "$source_root/tests/clients/cache.sh"

needs java javac mvn go python3 node npm setpriv
programs=$source_root/tests/container/testcontainers
# The tag of examples/container.md: Python and Node take it for Confluent's version.
tagged=$IMAGE:7.9.0
export GOTOOLCHAIN=auto GOFLAGS=-mod=readonly

fetch_java() {
    outside mvn -q -B -f "$programs/pom.xml" dependency:copy-dependencies -DoutputDirectory="$1"
}

build_go() {
    outside go build -C "$programs" -buildvcs=false -o "$1/records" .
}

fetch_python() {
    python3 -m venv "$1" && outside "$1/bin/pip" install --quiet --disable-pip-version-check --only-binary :all: \
        --retries 1 --timeout 20 -r "$programs/requirements.txt"
}

fetch_node() {
    npm_install "$programs" "$1" outside
}

# passes LANGUAGE RECORDS COMMAND...
passes() {
    local log=$TEST_DIR/$1.log records
    records=$(timeout 150 "${@:3}" "$tagged" 2> "$log") || { fail "$1 ends with status 0"; tail -n 20 "$log"; }
    check_equal "$1: ${2// / and }" "$2" "${records//$'\n'/ }"
}

jars=$(cache_for testcontainers-java "$programs/pom.xml")
built=$(cache_for testcontainers-go "$programs"/{go.sum,main.go})
python=$(cache_for "testcontainers-$(python3 -V | tr ' ' -)" "$programs/requirements.txt")
modules=$(cache_for testcontainers-node "$programs/package-lock.json")
prepare "$jars" fetch_java
prepare "$built" build_go
prepare "$python" fetch_python
prepare "$modules" fetch_node

make_image "$tagged"
start_docker_api
setpriv --pdeathsig KILL python3 "$programs/whole_copies.py" /run/relay.sock /run/docker.sock > "$TEST_DIR/relay.log" 2>&1 &
wait_for 20 grep -qs listening "$TEST_DIR/relay.log"
DOCKER_HOST=unix:///run/relay.sock
passes Java 'KafkaContainer ConfluentKafkaContainer' \
    java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx256M -cp "$jars/*" "$programs/Records.java"
passes Go KRaft "$built/records"
passes Python 'ZooKeeper KRaft' "$python/bin/python" "$programs/pass_records.py"
passes Node 'default KRaft' env NODE_PATH="$modules/node_modules" KAFKAJS_NO_PARTITIONER_WARNING=1 node "$programs/records.js"
finish
