#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# examples/secure.sh: a secured node in a minute; then rules are taken away again through the mount.
. "$(dirname "$0")/../harness.sh"
needs kcat openssl

choose_port
first=$PORT first_reservation=$PORT_RESERVATION
choose_port
home=$TEST_DIR/secure
trap 'kill "$(cat "$home/data/topicfs.pid" 2> /dev/null)" 2> /dev/null; rmdir "$first_reservation"; clean_up' EXIT
mkdir "$TEST_DIR/papers" && touch "$TEST_DIR/papers/letter"
check_error "a directory of the user's own is not emptied" 'holds other files' "$source_root/examples/secure.sh" "$TEST_DIR/papers"
HOST=127.0.0.1 HOME=$TEST_DIR LOCAL_PORT=$first PORT=$PORT check 'the example runs' "$source_root/examples/secure.sh" "$home"
acls=$home/mount/.acls
check_equal 'its rules' 2 "$(wc -l < "$acls")"
ann_reads() { kcat -F "$home/clients/ann.librdkafka" -C -q -e -t orders-new 2> /dev/null | grep -qx 'first order'; }
check 'ann reads' ann_reads
rule=$(grep orders- "$acls")
check 'a rule as it is shown is taken away' bash -c "echo 'remove $rule' > '$acls'"
check_equal 'one is left' $'GROUP LITERAL *\tALLOW READ * User:ann' "$(cat "$acls")"
is_refused() { ! ann_reads; }
check 'ann reads no more' is_refused
echo "remove $rule" > "$acls"
check 'taken away twice, it is missed' grep -q 'acls.*there is no such rule' "$home/mount/.errors"
check_error 'what is no rule is refused' 'Invalid argument' bash -c "echo 'let ann in' > '$acls'"
check 'with its form' grep -q 'TOPIC PREFIXED orders- ALLOW READ' "$home/mount/.errors"
node=$(cat "$home/data/topicfs.pid")
kill "$node"
is_gone() { ! kill -0 "$node" 2> /dev/null; }
check 'the node stops' wait_for 20 is_gone
finish
