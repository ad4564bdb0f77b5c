#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guide to capturing changes works as written, with PostgreSQL, Kafka Connect and Debezium's own plug-in.
limit_seconds=600
. "$(dirname "$0")/../clients/connect.sh"
. "$source_root/tests/clients/java/prepare.sh"
. "$source_root/tests/manual/guides.bash"

pom=$source_root/tests/manual/debezium/pom.xml
fetch_plugin() {
    mvn -q -B -f "$pom" dependency:copy-dependencies -DoutputDirectory="$1"
}

needs jq psql setpriv
prepare_java
export KAFKA_JARS=$jars
DEBEZIUM=$(cache_for debezium "$pom")
export DEBEZIUM
prepare "$DEBEZIUM" fetch_plugin
run_scenes debezium
finish
