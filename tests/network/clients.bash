# SPDX-License-Identifier: Apache-2.0
# Installs the Kafka clients of the sweep and of its benchmark. It needs $source_root, $TEST_DIR, `needs` and `skip_all`.
suite_dir=$source_root/tests/clients
. "$suite_dir/cache.sh"
. "$suite_dir/python/prepare.sh"
. "$suite_dir/java/prepare.sh"

compile_writer() {
    javac -cp "$CLIENT_CLASSES" -d "$1" "$source_root/tests/network/SteadyWriter.java"
}

# Exports $CLIENT_PYTHON, which has confluent-kafka, and the class path $CLIENT_CLASSES.
prepare_clients() {
    local classes
    prepare_python
    prepare_java
    export CLIENT_PYTHON=$environment/bin/python CLIENT_CLASSES
    CLIENT_CLASSES=$(printf '%s:' "$jars"/{kafka-clients,slf4j-api}-*.jar)
    classes=$(cache_for network "$source_root/tests/network/SteadyWriter.java" "$suite_dir/java/pom.xml")
    prepare "$classes" compile_writer
    CLIENT_CLASSES+=$classes
}
