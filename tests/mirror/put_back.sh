#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# After going back, `topicfs set-aside` returns what the standby never got: once, without aborted records, and without
# overwriting newer values. It discards only what is named, needs a login and ALTER, and is audited.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/mirror.bash"
needs kcat

east=$TEST_DIR/east/mount west=$TEST_DIR/west/mount said=$TEST_DIR/said
aside() { "$TOPICFS" set-aside -b "${site_address[east]}" "$@"; }
tell() { aside "$@" > "$said"; }
has() { [ "$(at east consume "$1" 0 | xargs)" = "$2" ]; }
keys() { (cd "$east/accounts/.keys" && grep '' -- * | xargs); }
line() { printf '{"topic":"%s","payload":"%s"}\n' "$@"; }
ends_at() { [ "$(kcat -Q -b "${site_address[$1]}" -t "$2:0:-1" -X isolation.level=read_uncommitted 2> /dev/null)" = "$2 [0] offset $3" ]; }

site_start east
site_start west
mkdir "$east"/{orders,torn,accounts,large,deleted,remade}
echo LogAppendTime > "$east/large/.config/message.timestamp.type"
echo compact > "$east/accounts/.config/cleanup.policy"
printf 'one\t100\ntwo\t200\n' >> "$east/accounts/.kv/0"
for topic in orders large deleted remade; do echo both >> "$east/$topic/0"; done
check 'west stands by' at west mirror start east
exec 5> "$east/.tx"
line torn first >&5
for topic in orders large deleted remade torn; do wait_for 20 ends_at west $topic 1; done
wait_for 20 ends_at west accounts 2
check 'and falls behind in the middle of a transaction' at west mirror pause east
{ line torn second; echo commit; line orders ABORTED; } >&5
wait_for 20 ends_at east orders 2
{ echo abort; line orders paid; echo commit; } >&5
echo key:plain | kcat -P -b "${site_address[east]}" -t orders -p 0 -K : -H trace=7 -z zstd
lost=$(records "${site_address[east]}" orders | tail -n 2 | cut -d ' ' -f 3-)
# A node ends the transactions of its mount when it starts, but not those of a client.
exec 6> >(exec kcat -P -b "${site_address[east]}" -t orders -p 0 -X transactional.id=open -X transaction.timeout.ms=200000 2> /dev/null)
producer=$!
printf 'open\n%01024d' 0 >&6 # kcat reads whole blocks.
wait_for 20 ends_at east orders 7
printf 'one\t101\nthree\t300\n' >> "$east/accounts/.kv/0"
seq -f '%0200g' 60000 > "$TEST_DIR/large"
cat "$TEST_DIR/large" >> "$east/large/0"
echo lost | tee -a "$east/deleted/0" >> "$east/remade/0"
site_kill east
kill -9 $producer
exec 5>&- 6>&-
check 'west takes over' at west mirror switch east --without-source
echo west >> "$west/orders/0"
printf 'one\t5\ntwo\t\\N\n' >> "$west/accounts/.kv/0"
site_start east topicfs.trash.anonymous=true
check 'west removes its mirror' at west mirror remove east
check 'east follows west' at east mirror start west
check 'rewinds' at east mirror rewind west --topics '*'
check_error 'a topic that is still a mirror takes nothing back' 'doubt topics: orders/0' aside restore orders
check 'and takes over again' at east mirror switch west
check 'health names the command' wait_for 20 grep -q '^set aside: .*topicfs set-aside list' "$east/.health"

check 'list' tell list
check 'counts the records' grep -qx 'orders/0: offsets 1 to 6: 2 missing, 1 undecided, 1 aborted' "$said"
check 'shows the undecided one' grep -q 'undecided: offset 6 .* value "open"' "$said"
check 'and names the key with a newer value' grep -q 'newer value: key "one"' "$said"
check_error 'discard refuses records that were not restored' 'has 3 records of orders/0' aside discard orders
check_error 'a mistyped name is refused' 'set aside order' aside discard order --accept records
check_error 'and so is a mistyped kind' 'not record:' aside discard orders --accept record
check_error 'discard needs a name' 'needs TOPIC' aside discard

mkdir "$east/brief"
echo 1s > "$east/brief/.config/retention.ms"
check_error 'records that retention would remove are a doubt' 'orders/0 has 2 records older than retention.ms of brief' aside restore orders --into brief
check 'and none is written' ends_at east brief 0
echo 1d > "$east/orders/.config/retention.ms"
for run in first second; do
    check "the $run restore" tell restore orders torn/0 accounts
    check 'gives the committed records once' has orders 'both west paid plain'
    check 'a transaction across the fork whole' has torn 'first second'
    check_equal 'and keeps the newer values' 'one:5 three:300' "$(keys)"
    check 'which it names' grep -q 'newer value: key "one"' "$said"
done
check_equal 'times, keys and headers stay' "$lost" "$(records "${site_address[east]}" orders | tail -n 2 | cut -d ' ' -f 3-)"
check 'when asked' tell restore orders accounts --include undecided,newer
check 'the undecided record returns' has orders 'both west paid plain open'
check_equal 'and the older value' 'one:101 three:300' "$(keys)"

# The first run is killed at its first batch, and two more run at once.
"$TOPICFS" set-aside -b "${site_address[east]}" restore large > /dev/null &
check 'a large tail begins to return' timeout 60 grep -qm 1 '^0*1$' <(timeout 60 tail -n +1 -f "$east/large/0")
kill -9 $! 2> /dev/null
aside restore large > /dev/null &
check 'a second run ends it' tell restore large
check 'and so does a third' wait $!
check_same 'each record is stored once' <(echo both; cat "$TEST_DIR/large") "$east/large/0"

rmdir "$east/deleted" "$east/remade"
mkdir "$east/remade"
for topic in deleted remade; do
    check_error "$topic: another topic of that name gets nothing" "$topic/0 is left out" aside restore $topic
done
check 'a doubt about retention can be accepted' tell restore remade --into brief --accept retention
check 'another topic takes them' tell restore deleted remade --into found
check 'and is made for that' has found 'lost lost'
check 'discard' tell discard deleted
check 'removes only what it is given' test ! -e "$TEST_DIR/east/data/set-aside/deleted-0" -a -e "$TEST_DIR/east/data/set-aside/remade-0"

site_stop east
site_start east
check_error 'without a login nothing is shown' 'needs a login' aside list
site_stop east
echo secret > "$TEST_DIR/password"
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-256 sasl.username=ann sasl.password=secret > "$TEST_DIR/login"
site_start east "listeners=SASL_PLAINTEXT://${site_address[east]}" \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
cp "$TEST_DIR/password" "$east/.users/ann/password"
for words in list 'restore --all' 'discard --all'; do
    # shellcheck disable=SC2086 # They are several words.
    check_error "$words needs ALTER" 'ALTER on the cluster' aside $words --command-config "$TEST_DIR/login"
done
echo 'CLUSTER LITERAL kafka-cluster ALLOW ALTER * User:ann' >> "$east/.acls"
check 'with that right it restores' tell restore orders --into found --command-config "$TEST_DIR/login"
check 'what is restored needs no confirmation' tell discard --all --command-config "$TEST_DIR/login"
check 'the health line ends' wait_for 20 bash -c "! grep '^set aside' '$east/.health'"
for change in '"list"' 'restore into partition 0' 'discard [0-9]*:set-aside/orders-0/' CLUSTER_AUTHORIZATION_FAILED; do
    check "the audit has $change" wait_for 20 grep -q "User:ann.*SetAside.*$change" "$east/__audit/0"
done
finish
