#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Who may come in and what he may do: the ordinary clients log in by every mechanism, and are refused without a password.
limit_seconds=300
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/python/prepare.sh"

needs kcat
prepare_python
prepare_java
mount=yes
choose_port
users_port=$PORT users_reservation=$PORT_RESERVATION
trap 'rmdir "$users_reservation"; clean_up' EXIT
choose_port
# PLAIN without TLS only where topicfs.insecure=true.
settings=(num.partitions=1 group.initial.rebalance.delay.ms=0 topicfs.insecure=true
    "listeners=PLAINTEXT://127.0.0.1:$PORT,USERS://127.0.0.1:$users_port"
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT
    'listener.name.users.plain.sasl.jaas.config=x required user_carl="from the file";')
start_node "${settings[@]}"
USERS=127.0.0.1:$users_port

# ---- users, through the mount ----
has_level() {
    echo secret > "$MOUNT/.users/ann/password" 2> /dev/null
}
check 'a user is made by writing a password' wait_for 20 has_level
echo secret2 > "$MOUNT/.users/bob/password"
check_equal 'users are listed' 'ann bob' "$(ls "$MOUNT/.users" | xargs)"
check_equal 'and their mechanisms' 'SCRAM-SHA-512 SCRAM-SHA-256' "$(xargs < "$MOUNT/.users/ann/mechanisms")"
check_empty 'a password cannot be read' cat "$MOUNT/.users/ann/password"

# ---- kcat, that is librdkafka ----
log_in() { # MECHANISM USER PASSWORD COMMAND...
    kcat -b "$USERS" -X security.protocol=SASL_PLAINTEXT -X "sasl.mechanisms=$1" -X "sasl.username=$2" \
        -X "sasl.password=$3" "${@:4}"
}
refused() {
    kcat -m 1 -b "$USERS" -X security.protocol=SASL_PLAINTEXT -X "sasl.mechanisms=$1" -X "sasl.username=$2" \
        -X "sasl.password=$3" -L 2>&1 | grep -q 'uthentication failed\|invalid credentials'
}
for mechanism in SCRAM-SHA-256 SCRAM-SHA-512 PLAIN; do
    check "kcat writes with $mechanism" log_in $mechanism ann secret -P -t "$PREFIX" <<< "$mechanism"
    check "kcat with another password and $mechanism is refused" wait_for 20 refused $mechanism ann secret2
done
check 'kcat as nobody is refused' wait_for 20 refused SCRAM-SHA-256 eve secret
sees_topic() {
    log_in "$@" -L -t "$PREFIX" | grep -q 'partition 0,'
}
check 'a user of the configuration logs in with PLAIN' sees_topic PLAIN carl 'from the file'
check_equal 'all of it is there' 3 "$(log_in PLAIN bob secret2 -C -q -e -t "$PREFIX" -o beginning | wc -l)"

# ---- bytes: what clients before Kafka 1.0 send, and what nobody may ----
cat > "$TEST_DIR/bytes.py" <<'PYTHON'
import socket
import struct
import sys


def ask(steps: list[bytes]) -> list[bytes]:
    """The answer to each frame; b"" when the connection was closed instead."""
    host, port = sys.argv[1].split(":")
    answers = []
    with socket.create_connection((host, int(port)), timeout=20) as connection:
        stream = connection.makefile("rb")
        for step in steps:
            try:
                connection.sendall(struct.pack(">i", len(step)) + step)
                size = stream.read(4)
                answers.append(stream.read(struct.unpack(">i", size)[0]) + b"." if size else b"")
            except ConnectionError:
                answers.append(b"")
    return answers


def request(key: int, version: int, body: bytes) -> bytes:
    return struct.pack(">hhih", key, version, 7, -1) + body


def text(value: bytes) -> bytes:
    return struct.pack(">h", len(value)) + value


metadata = request(3, 0, struct.pack(">i", 0))
handshake = request(17, 0, text(b"PLAIN"))
checks = {
    "a bare token is taken after SaslHandshake 0": lambda: [bool(answer) for answer in ask(
        [handshake, b"\0ann\0secret", metadata])] == [True, True, True],
    "and a wrong one closes the connection": lambda: ask([handshake, b"\0ann\0wrong", metadata])[1:] == [b"", b""],
    "who has not logged in is not served": lambda: ask([metadata]) == [b""],
    "nor may he send more than 512 KiB": lambda: ask([request(18, 0, bytes(600000))]) == [b""],
}
for words, passes in checks.items():
    print("ok -" if passes() else "not ok -", words)
PYTHON
bytes=$(python3 "$TEST_DIR/bytes.py" "$USERS")
echo "$bytes"
[ "$(grep -c '^ok' <<< "$bytes")" -eq 4 ] || checks_failed=$((checks_failed + 1))

# ---- Java ----
cat > "$TEST_DIR/java.properties" <<'PROPERTIES'
security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="secret";
PROPERTIES
tool() { # CLASS ARGUMENTS...
    java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx256M -Dlog4j2.level=ERROR -cp "$jars/*" "$@" 2>&1
}
java_says() {
    tool org.apache.kafka.tools.ConfigCommand --bootstrap-server "$USERS" --command-config "$TEST_DIR/java.properties" "$@"
}
# Whether the output of COMMAND, which runs to its end, has WORDS.
says() {
    "${@:2}" > "$TEST_DIR/said"
    grep -q "$1" "$TEST_DIR/said"
}
check 'kafka-configs gives a user a password' \
    says 'Completed updating' java_says --alter --add-config 'SCRAM-SHA-256=[iterations=8192,password=secret4]' \
    --entity-type users --entity-name dora
check 'with which he logs in' sees_topic SCRAM-SHA-256 dora secret4

# ---- kafka-python ----
cat > "$TEST_DIR/log_in.py" <<'PYTHON'
import sys

import kafka

address, topic, mechanism, password = sys.argv[1:]
consumer = kafka.KafkaConsumer(
    topic, bootstrap_servers=address, security_protocol="SASL_PLAINTEXT", sasl_mechanism=mechanism,
    sasl_plain_username="ann", sasl_plain_password=password, auto_offset_reset="earliest", consumer_timeout_ms=30000)
print(next(consumer).value.decode())
PYTHON
for mechanism in SCRAM-SHA-256 SCRAM-SHA-512 PLAIN; do
    check_equal "kafka-python reads with $mechanism" SCRAM-SHA-256 \
        "$("$environment/bin/python" "$TEST_DIR/log_in.py" "$USERS" "$PREFIX" $mechanism secret 2> "$TEST_DIR/python.err")"
done

# ---- access rules ----
echo rootpw > "$MOUNT/.users/root/password"
stop_node
start_node "${settings[@]}" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
    super.users=User:root
sed -i 's/"ann" password="secret"/"root" password="rootpw"/' "$TEST_DIR/java.properties"
acls() {
    tool org.apache.kafka.tools.AclCommand --bootstrap-server "$USERS" --command-config "$TEST_DIR/java.properties" "$@"
}
check_not 'without a rule nobody reads' sees_topic PLAIN ann secret
check 'kafka-acls makes a rule' says 'Adding ACLs' acls --add --allow-principal User:ann --consumer \
    --topic "$PREFIX" --group billing
check_equal 'who is allowed reads' 3 "$(log_in PLAIN ann secret -C -q -e -t "$PREFIX" -o beginning | wc -l)"
check 'and in a group' bash -c "kcat -b $USERS -X security.protocol=SASL_PLAINTEXT -X sasl.mechanisms=PLAIN \
    -X sasl.username=ann -X sasl.password=secret -X auto.offset.reset=earliest -e -q -G billing $PREFIX 2>&1 | grep -q PLAIN"
writes() {
    log_in PLAIN "$1" "$2" -P -t "$PREFIX" -X message.timeout.ms=30000 <<< more 2> "$TEST_DIR/kcat.err"
}
check_not 'but does not write' writes ann secret
check_not 'nor does another user read' sees_topic PLAIN bob secret2
check 'a super user writes' writes root rootpw
check 'the mount shows the rules' grep -q "^TOPIC LITERAL $PREFIX.ALLOW READ \\* User:ann\$" "$MOUNT/.acls"
acls --remove --force --topic "$PREFIX" > "$TEST_DIR/acls.log"
check_not 'then he reads no more' sees_topic PLAIN ann secret

# ---- afterwards ----
rmdir "$MOUNT/.users/ann"
check 'who was removed is refused' wait_for 20 refused SCRAM-SHA-256 ann secret
check 'a group is deleted' wait_for 20 rmdir "$MOUNT/.groups/billing"

# ---- the audit ----
audit_tells() {
    grep -q "$1" "$MOUNT/__audit/0"
}
check 'the audit has wrong passwords' wait_for 20 audit_tells '"operation":"SaslAuthenticate","resource_type":"USER","resource":"eve"'
check 'a user made by a file' audit_tells '"principal":"User:root","host":"mount","operation":"AlterUserScramCredentials",.*"resource":"bob",.*"outcome":"DONE"'
check 'a rule and who made it' wait_for 20 audit_tells '"principal":"User:root","host":"127.0.0.1","operation":"CreateAcls",.*ALLOW READ'
check 'and a producer that was refused' wait_for 20 audit_tells '"principal":"User:ann",.*"Produce",.*"TOPIC_AUTHORIZATION_FAILED"'
check 'and the group that is gone' wait_for 20 audit_tells '"operation":"DeleteGroups",.*"resource":"billing",.*"outcome":"DONE"'
check_not 'nobody writes to it' append_line "$MOUNT/__audit/0" forged
check_not 'and no password is there' audit_tells 'secret\|rootpw'
check_not 'no password is in the report' grep -q 'secret\|from the file' "$NODE_LOG"
check_not 'nor in the configuration' grep -q 'from the file' "$MOUNT/.config"
stop_node
finish
