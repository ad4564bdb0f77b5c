# SPDX-License-Identifier: Apache-2.0
# The scenes of one node and a client's packages. A scene has no network, so its script fetches them first.
# shellcheck shell=bash

# The cache is closed to other users, so the environment gets a second path.
scene_python() {
    scene_user && mkdir /srv/python && mount --bind "$PYTHON_ENVIRONMENT" /srv/python && PATH=/srv/python/bin:$PATH
}

scene_duckdb() {
    command -v duckdb > /dev/null && scene_node
}

# Maven has the jars of Kafka's download, but not its scripts.
scene_java() {
    export KAFKA_HOME=/srv/kafka
    scene_node && mkdir -p $KAFKA_HOME/bin && ln -s "$KAFKA_JARS" $KAFKA_HOME/libs || return
    cat > $KAFKA_HOME/bin/connect-standalone.sh << 'SCRIPT'
#!/bin/sh
exec java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$KAFKA_HOME/libs/*" org.apache.kafka.connect.cli.ConnectStandalone "$@"
SCRIPT
    chmod +x $KAFKA_HOME/bin/connect-standalone.sh
}

scene_iceberg() {
    unset XDG_DATA_HOME
    # shellcheck disable=SC2154 # The harness sets source_root.
    scene_node && ln -s "$source_root/examples/iceberg/topicfs-iceberg" /srv/bin/ &&
        mkdir -p ~/.local/share/topicfs && ln -s "$ICEBERG_ENVIRONMENT" ~/.local/share/topicfs/venv
}

# The node also has the listener and the user of guides/remote_client.md.
scene_login() {
    local key=(-nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256)
    cd "$TEST_DIR" && echo '127.0.0.1 localhost node1' > hosts && mount --bind hosts /etc/hosts &&
        openssl req -x509 "${key[@]}" -subj /CN=authority -keyout authority.key -out authority.pem 2> openssl.log &&
        openssl req "${key[@]}" -subj /CN=topicfs -CA authority.pem -CAkey authority.key -keyout node.pem -out node.pem \
            -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:node1 2> openssl.log &&
        scene_node --override listeners=PLAINTEXT://127.0.0.1:9092,SASL_SSL://node1:9093 --override authorizer.class.name= \
            --override "ssl.keystore.location=$TEST_DIR/node.pem" &&
        cp "$TEST_DIR/authority.pem" ~ && echo YOUR_PASSWORD > /mnt/kafka/.users/billing/password
}

scene_rust() {
    scene_login && cp -r "$RUST_PACKAGE/.cargo" ~
}

# PostgreSQL runs as another user, and Debezium reaches it over TCP with a password.
scene_debezium() {
    # shellcheck source=tests/pipe/postgres.bash
    . "$source_root/tests/pipe/postgres.bash"
    # shellcheck disable=SC2034 # The harness reads it.
    before_finish=postgres_stop
    postgres_options=(-h 127.0.0.1 -c wal_level=logical)
    scene_java && mkdir ~/plugins && tar -xf "$DEBEZIUM"/*-plugin.tar.gz -C ~/plugins && chown nobody ~ && postgres_create
}
