#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Nodes whose only listener has TLS and asks for certificates: they show each other those of the operator's own
# authority, and the token alone lets nobody in.
limit_seconds=120
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs openssl python3

# authority NAME, and certificate NAME AUTHORITY: $TEST_DIR/NAME.pem
authority() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60 -subj "/CN=$1" \
        -addext keyUsage=critical,keyCertSign,cRLSign -keyout "$TEST_DIR/$1.key" -out "$TEST_DIR/$1.pem" 2> /dev/null
}
certificate() {
    openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -keyout "$TEST_DIR/$1.key" 2> /dev/null |
        openssl x509 -req -CA "$TEST_DIR/$2.pem" -CAkey "$TEST_DIR/$2.key" -days 60 > "$TEST_DIR/$1.crt" 2> /dev/null
    cat "$TEST_DIR/$1.key" "$TEST_DIR/$1.crt" > "$TEST_DIR/$1.pem"
}
cluster_open 3
authority ours && authority theirs
for name in node-1 node-2 node-3 client; do certificate $name ours; done
certificate stranger theirs

# What node $1 is started with, and the certificate $2.
with() {
    echo "listeners=SSL://$(address_of "$1") ssl.keystore.location=$TEST_DIR/$2.pem"
}
cluster_settings=(topicfs.insecure=false ssl.client.auth=required "ssl.truststore.location=$TEST_DIR/ours.pem")
# shellcheck disable=SC2046
for number in "${NODES[@]}"; do member_launch "$number" "$cluster_list" $(with "$number" "node-$number"); done
for number in "${NODES[@]}"; do member_await "$number" || finish; done
is_well() { grep -qx ok "$(mount_of 1)/.health"; }
check 'the nodes form a cluster' wait_for 30 is_well

mkdir "$(mount_of 1)/orders"
as_client() {
    kcat -b "$(address_of 2)" -X security.protocol=ssl -X ssl.ca.location="$TEST_DIR/ours.pem" \
        -X ssl.endpoint.identification.algorithm=none "$@"
}
known=(-X "ssl.certificate.location=$TEST_DIR/client.pem" -X "ssl.key.location=$TEST_DIR/client.key")
writes() { echo 'from a client' | as_client "${known[@]}" -P -t orders -p 0 -X acks=all -X message.timeout.ms=10000; }
for number in "${NODES[@]}"; do
    check "node $number denies by default" wait_for 10 grep -q access_denied_by_default "$TEST_DIR/$number/node.log"
done
check_error 'a client without a rule is refused' 'authorization failed' writes
allow() { echo 'TOPIC LITERAL orders ALLOW ALL * User:CN=client' > "$(mount_of 1)/.acls"; }
check 'it gets a rule' wait_for 20 allow
check 'a client with a certificate writes' wait_for 20 writes
check 'every node has the record' wait_for 10 grep -q 'from a client' "$(mount_of 3)/orders/0"
check_not 'one without is refused' timeout 20 bash -c "$(declare -f as_client address_of); cluster_net=$cluster_net \
    cluster_port=$cluster_port TEST_DIR=$TEST_DIR; as_client -L -m 3 2> /dev/null"
check 'and is in the audit' wait_for 20 grep -qs '"operation":"TlsHandshake"' "$(mount_of 1)/__audit/0"

# A hello of a node is answered in clear. By a client's TLS it may be passed on by somebody between two nodes.
cat > "$TEST_DIR/hello.py" <<'PYTHON'
import socket
import ssl
import struct
import sys

host, port, directory, way = sys.argv[1:]
text = b"\x02x"
nonce = b"r" * (3 if way == "wrong" else 32)
body = struct.pack(">hhb16si16si", 1, 1, 0, bytes(16), -1, b"n" * 16, -1) + text + bytes([len(nonce) + 1]) + nonce
body += bytes([2, 0, 1, 1, 1, 1, 1])  # Two tagged fields: it encrypts, and it has a certificate.
frame = struct.pack(">hhih", 10000, 0, 1, 1) + b"t\0" + body
stream = socket.create_connection((host, int(port)), timeout=30)
if way == "encrypted":
    context = ssl.create_default_context(cafile=f"{directory}/ours.pem")
    context.check_hostname = False
    context.load_cert_chain(f"{directory}/client.pem")
    stream = context.wrap_socket(stream)
stream.sendall(struct.pack(">i", len(frame)) + frame)
if way == "large":  # Only the size of a request: without a bound the node waits for the rest.
    answers = stream.makefile("rb")
    answer = answers.read(struct.unpack(">i", answers.read(4))[0])
    assert answer[5:7] == bytes(2), answer  # A refused hello would end the connection, too.
    stream.sendall(struct.pack(">i", 600_000))
    stream.settimeout(15)
print("answered" if stream.recv(4) else "closed")
PYTHON
hello() { python3 "$TEST_DIR/hello.py" "$cluster_net.1" "$cluster_port" "$TEST_DIR" "$1"; }
check_equal 'a hello is answered in clear' answered "$(hello clear)"
check_equal "and not by a client's TLS" closed "$(hello encrypted)"
check_equal 'no large request is taken before the proof' closed "$(hello large)"
hello wrong > /dev/null
check 'a refused hello is in the audit' wait_for 20 grep -qs '"operation":"NodeHandshake"' "$(mount_of 1)/__audit/0"

# A node beside them has the token, and a certificate of somebody else's.
member_open 4
# shellcheck disable=SC2046
member_launch 4 "$(address_of 1)" $(with 4 stranger)
check 'the token alone is not enough' wait_for 30 grep -q 'event=connection_closed.*certificate' "$TEST_DIR/1/node.log"
check_not 'that node has no part in the cluster' test -e "$(mount_of 1)/.brokers/4"
member_kill 4
# shellcheck disable=SC2046
member_launch 4 "$(address_of 1)" $(with 4 client)
has_joined() { test -e "$(mount_of 1)/.brokers/4"; }
check 'with a certificate of the authority it joins' wait_for 30 has_joined
check 'and denies by default as the founders do' wait_for 30 grep -q access_denied_by_default "$TEST_DIR/4/node.log"
for number in 4 1 2 3; do member_stop "$number"; done
finish
