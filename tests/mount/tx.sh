#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Transactions through .tx: a shell writes to several topics and a group at once, beside Kafka readers.
. "$(dirname "$0")/../harness.sh"
needs kcat python3

start_node
cd "$MOUNT" || exit 1
mkdir orders totals && touch totals/{1,2,3}
committed() { kcat -C -b "$BOOTSTRAP" -t "$1" -e -q -X isolation.level=read_committed; }

check_empty 'it is reached by name only' find . -maxdepth 1 -name .tx
exec 5> .tx
echo '{"topic":"orders","payload":"one"}' >&5
printf '%s\n' '{"topic":"totals","partition":2,"payload":"1","headers":["by","shell"]}' \
    '{"group":"billing","topic":"orders","partition":0,"offset":1}' >&5
check_empty 'nothing is seen before the commit' eval 'committed orders && committed totals && cat orders/0 totals/2'
check_not 'nor is the offset' test -s .groups/billing/orders/0
check 'the commit succeeds' eval 'echo commit >&5'
check_equal 'and shows all' $'one\n1\n1' "$(cat orders/0 totals/2 .groups/billing/orders/0)"
check_equal 'to Kafka readers too' $'one\n1' "$(committed orders; committed totals)"
check_equal 'with their headers' by=shell "$(kcat -C -b "$BOOTSTRAP" -t totals -p 2 -e -q -f '%h')"

# Keys go where other clients send them.
keys=$(seq -f 'key-%g' 40)
for key in $keys; do echo "{\"topic\":\"totals\",\"key\":\"$key\",\"payload\":\"$key\"}"; done >&5
echo commit >&5
sed 's/.*/&|&/' <<< "$keys" | kcat -P -b "$BOOTSTRAP" -t totals -K'|' -X partitioner=murmur2_random
for partition in 0 1 2 3; do sort totals/$partition | grep key- | uniq -c; done > "$TEST_DIR/keys"
check_equal 'a key has one partition, whoever writes it' 40 "$(grep -c '^ *2 ' "$TEST_DIR/keys")"

# The partition of a line that was read says where it stood.
mkdir moved && touch moved/{1,2}
echo keyless >> totals/3
{ jq -c 'select(.key or .payload == "keyless") | .topic = "moved"' totals/.json/all && echo commit; } >&5
sed 's/.*/&\t&/' <<< "$keys" >> moved/.kv/all
for partition in 0 1 2; do sort moved/$partition | grep key- | uniq -c; done > "$TEST_DIR/keys"
check_equal 'a key that moves to another topic goes where it belongs there' 40 "$(grep -c '^ *3 ' "$TEST_DIR/keys")"
check 'a record without a key follows its partition' grep -qx keyless moved/0

# What fails is not seen, and not half of it.
before=$(cat orders/0)
check_error 'a wrong line is refused' 'Bad message' bash -c 'echo "{\"topic\":\"orders\",\"payload\":\"half\"}
{\"topic\":\"orders\"}" >&5'
check 'with its reason' grep -q 'payload is missing' .errors
check_error 'what follows it too' 'Bad message' bash -c 'echo "{\"topic\":\"orders\",\"payload\":\"half\"}" >&5'
check_error 'and the commit' 'Bad message' bash -c 'echo commit >&5'
echo '{"topic":"orders","payload":"aborted"}' >&5
echo abort >&5
echo '{"topic":"orders","payload":"closed"}' >&5
exec 5>&-
bash -c 'exec 5> .tx; echo "{\"topic\":\"orders\",\"payload\":\"killed\"}" >&5; kill -KILL $$'
stable() { [ "$(echo last >> orders/0; tail -n 1 orders/0)" = last ]; }
check 'transactions that were left hold nobody up' wait_for 20 stable
check_equal 'nothing of them is seen' "$before" "$(grep -v last orders/0)"
check_equal 'by Kafka readers neither' "$before" "$(committed orders | grep -v last)"

# Read and written with one file: what was read comes again until its results are committed.
exec 5<> .tx
check_error 'reading needs a group' 'Invalid argument' bash -c 'read -r line <&5 || cat <&5'
echo '{"group":"copies","topic":"orders"}' >&5
read -r first <&5
check_equal 'it gives whole records' "$(head -n 1 orders/.json/0)" "$first"
echo abort >&5
read -r again <&5
check_equal 'again after an abort' "$first" "$again"
echo "${again/orders/totals}" >&5
echo commit >&5
check_equal 'the offset is committed with the copy' 1 "$(cat .groups/copies/orders/0)"
exec 5>&-

mkdir bell
check 'poll(2) waits for a record' timeout 60 python3 -c '
import os, select
tx = os.open(".tx", os.O_RDWR)
os.write(tx, b"{\"group\":\"polling\",\"topic\":\"bell\"}\n")
assert not select.select([tx], [], [], 0.2)[0]
with open("bell/0", "a") as bell:
    bell.write("ring\n")
assert select.select([tx], [], [])[0] and b"ring" in os.read(tx, 4096)'

# One large transaction, from a program that writes as it likes.
python3 -c '
for number in range(5000):
    print("{\"topic\":\"orders\",\"payload\":\"%d\"}" % number)
print("commit")' > .tx
check_equal 'a large one is whole' "$(seq 0 4999 | md5sum)" "$(tail -n 5000 orders/0 | md5sum)"

# The kernel cuts this write behind the 16th line, and hides the failure of the second piece.
check 'the rest of a failed write is not committed by itself' python3 -c '
import mmap, os
text = (b"{\"topic\":\"orders\",\"payload\":\"%65504d\"}\n" % 0) * 16 + b"{\"topic\":\"late\",\"payload\":\"half\"}\ncommit\n"
pages = mmap.mmap(-1, len(text))
pages.write(text)
tx = os.open(".tx", os.O_WRONLY)
assert os.write(tx, pages) == 1 << 20
os.mkdir("late")
try:
    os.write(tx, text[1 << 20:])
except FileNotFoundError:
    assert open("late/0").read() == ""
else:
    raise SystemExit("half of it is committed")'
cd / && stop_node
finish
