#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An unusual errno is a failure. It never passes for a missing file, an empty directory or a closed connection.
. "$(dirname "$0")/../harness.sh"
needs strace kcat openssl
cd "$TEST_DIR" || exit 1
data=$TEST_DIR/data

is_traced() { ! grep -qs '^TracerPid:[[:space:]]*0$' "/proc/$NODE_PID"/task/*/status; }
logged() { wait_for 20 grep -q "event=$1" "$NODE_LOG"; }

# inject CALLS ERRNO PATH: until `heal`, these calls of the running node fail on that file.
inject() {
    strace -qq -f -o trace -P "$3" -e "trace=$1" -e "inject=$1:error=$2" -p "$NODE_PID" &
    tracer=$!
    wait_for 10 is_traced || skip_all 'strace cannot attach here'
}
heal() { kill "$tracer" && wait "$tracer"; }

# start_with CALLS PATH: a start in which these calls on that file fail. The time limit ends a node that does not refuse.
start_with() {
    strace -qq -f -o trace -P "$2" -e "trace=$1" -e "inject=$1:error=EUCLEAN" timeout $((10 * ${PATIENCE:-1})) \
        "$TOPICFS" -f --override "log.dirs=$data" --override "listeners=PLAINTEXT://127.0.0.1:$PORT" "$MOUNT"
}

certify() {
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=node -keyout - -out - 2> /dev/null > next.pem && mv next.pem node.pem
}

echo "uid $(id -u) User:admin" > principals
node_options=(-o root_squash)
start_node "topicfs.mount.principals.file=$TEST_DIR/principals" 'super.users=User:admin;User:ANONYMOUS' \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
mkdir "$MOUNT/orders"
seq 100000 >> "$MOUNT/orders/0"

inject sendfile ENODATA "$data/orders-0/00000000000000000000.log"
kcat -C -q -e -E -b "$BOOTSTRAP" -t orders -o beginning > consumed 2> /dev/null &
consumer=$!
check 'a medium error in sendfile is reported' logged answer_unreadable
heal
check 'and the consumer goes on afterwards' wait $consumer
check_same 'with every record' <(seq 100000) consumed

strace -qq -f -o trace -e trace=accept4 -e inject=accept4:error=EHOSTUNREACH:when=1 -p "$NODE_PID" &
tracer=$!
wait_for 10 is_traced
check_equal 'a client is served after a network error in accept' 1 "$(kcat -Cq -b "$BOOTSTRAP" -t orders -c 1)"
heal
check 'the node has met that error' grep -q EHOSTUNREACH trace
check_not 'and does not take it for a shortage' grep -q event=accept_failed "$NODE_LOG"

inject read ENODATA "$TEST_DIR/principals"
echo "uid $(id -u) User:guest" > next && mv next principals
check 'a new principals file cannot be read' logged principals_unread
heal
is_guest() { ! append_line "$MOUNT/orders/0" more 2> /dev/null; }
check 'it applies when the disk works again' wait_for 20 is_guest
stop_node

check_error 'an unreadable mark does not turn on the rules of release 0.1' 'cannot tell which files' \
    start_with /access "$data/topicfs.origin"
check_error 'an unreadable mount point is not empty' 'Structure needs cleaning' start_with getdents64 "$MOUNT"
mv "$data/orders-0" elsewhere && ln -s "$TEST_DIR/elsewhere" "$data/orders-0"
start_with /stat orders-0 2> refusal
check_equal 'a partition of an unknown file type is not missing' 1 $?
rm "$data/orders-0" && mv elsewhere "$data/orders-0"

certify
start_node authorizer.class.name= listener.security.protocol.map=PLAINTEXT:SSL ssl.keystore.type=PEM "ssl.keystore.location=$TEST_DIR/node.pem"
inject read ENODATA "$TEST_DIR/node.pem"
certify
check 'a new certificate cannot be read' logged certificate_refused
heal
check 'it is used when the disk works again' logged certificate_renewed
finish
