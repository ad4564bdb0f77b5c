#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Debezium on PostgreSQL and MySQL, Spring and Kafka Streams write topics. DuckDB, polars, pandas, Spark and ClickHouse find
# the original values in them, and agree on every other table of this suite.
# Maven Central lacks Confluent's three converters. They take part if CONFLUENT_CLASSPATH has them.
limit_seconds=1500
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/table/prepare.sh
. "$(dirname "$0")/prepare.sh"
# shellcheck source=tests/table/producers/databases.bash
. "$table_dir/producers/databases.bash"

fetch_jars() { mvn -q -B -f "$table_dir/producers/pom.xml" dependency:copy-dependencies -DoutputDirectory="$1"; }
# PySpark has no wheel.
fetch_five_readers() {
    python3 -m venv "$1" && "$1/bin/pip" install --quiet --disable-pip-version-check \
        -r "$table_dir/requirements.txt" -r "$table_dir/heavy_requirements.txt"
}
run_java() {
    java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=error \
        -cp "$TEST_DIR/classes:${CONFLUENT_CLASSPATH:+$CONFLUENT_CLASSPATH:}$jars/*" "$@"
}

needs python3 java javac mvn
jars=$(cache_for table-producers "$table_dir/producers/pom.xml")
prepare "$jars" fetch_jars
packages=$(cache_for table-heavy "$table_dir"/{,heavy_}requirements.txt <(python3 -V))
prepare "$packages" fetch_five_readers
export TZ=UTC SPARK_LOCAL_IP=127.0.0.1 PYSPARK_PYTHON=$packages/bin/python
converters=(json=org.apache.kafka.connect.json.JsonConverter apicurio=ApicurioAvro)
[ -z "${CONFLUENT_CLASSPATH:-}" ] || converters+=(avro=io.confluent.connect.avro.AvroConverter
    jsonschema=io.confluent.connect.json.JsonSchemaConverter protobuf=io.confluent.connect.protobuf.ProtobufConverter)

check 'the producers build' javac -J-XX:TieredStopAtLevel=1 -proc:none -d "$TEST_DIR/classes" -cp "$jars/*" "$table_dir"/producers/*.java
check 'PostgreSQL starts' start_postgres
check 'MySQL starts' start_mysql
choose_port && registry_address=127.0.0.1:$PORT
choose_port
start_node "topicfs.registry.listener=$registry_address"
check 'Debezium captures both' run_java Changes "$BOOTSTRAP" "http://$registry_address" "$table_dir/producers" "$TEST_DIR" \
    "$postgres_port" "$mysql_port" "${converters[@]}"
stop_databases
check 'Spring and Kafka Streams write their topics' run_java Applications "$BOOTSTRAP" "$TEST_DIR"
check 'five readers find the originals, and the same rows' env -C "$TEST_DIR" "$packages/bin/python" -B \
    "$table_dir/table_five_readers.py" "$MOUNT" "http://$registry_address" "$TEST_SEED" \
    "$(realpath "$(dirname "$TOPICFS")/../../tests/table/table_driver")" "$TEST_DIR" "${converters[@]%=*}"
stop_node
finish
