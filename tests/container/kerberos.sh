#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The image takes Kerberos tickets with a JAAS file as Kafka's images do, with a read-only root and without krb5.conf.
# shellcheck source=engine.sh
. "$(dirname "$0")/engine.sh"
# shellcheck source=tests/clients/kerberos/realm.bash
. "$source_root/tests/clients/kerberos/realm.bash"
needs krb5kdc kdb5_util kadmin.local kinit

make_image
secrets=$TEST_DIR/secrets
mkdir "$secrets"
check 'the KDC starts' realm_start "$TEST_DIR" 127.0.0.1:8800
realm_key "$secrets/node.keytab" kafka/127.0.0.1
realm_key "$TEST_DIR/user.keytab" billing
check 'a user gets a ticket' kinit -k -t "$TEST_DIR/user.keytab" -S kafka/127.0.0.1 billing
kill "$kdc_pid"
echo 'KafkaServer { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/etc/kafka/secrets/node.keytab"; };' > "$secrets/jaas"
chmod -R a+rX "$secrets"
start_container kafka -p 9092:9092 --read-only --read-only-tmpfs=false --user 4711:4711 --cap-drop ALL -v "$secrets:/etc/kafka/secrets:ro" \
    -e KAFKA_LISTENERS=SASL_PLAINTEXT://:9092 -e KAFKA_ADVERTISED_LISTENERS=SASL_PLAINTEXT://127.0.0.1:9092 \
    -e KAFKA_SASL_ENABLED_MECHANISMS=GSSAPI -e KAFKA_OPTS=-Djava.security.auth.login.config=/etc/kafka/secrets/jaas "$IMAGE"
check 'the node starts' wait_for 10 log_has kafka event=node_started
exchange=("$source_root/tests/clients/kerberos/exchange.py" 9092 kafka/127.0.0.1@EXAMPLE.COM)
check_equal 'the ticket logs in while the KDC is down' accepted "$("${exchange[@]}")"
check_equal 'the replay cache works' closed "$("${exchange[@]}" replay)"
stop_container kafka
finish
