#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Java's client, librdkafka and kafka-python read every record through a rotation of the provider's key, a rolling restart
# while the provider is away, and nodes whose settings differ.
limit_seconds=300
. "$(dirname "$0")/../clients/connect.sh"
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/clients/java/prepare.sh"
. "$source_root/tests/clients/python/prepare.sh"
. "$source_root/tests/clients/oauthbearer/provider.bash"
prepare_java
prepare_python
cd "$TEST_DIR" || exit 1
cluster_open 3
readers=()
trap 'kill "${readers[@]}" 2> /dev/null; provider_clean_up; cluster_clean_up; clean_up' EXIT

sasl() { echo "$cluster_net.$1:9093"; }
health_has() { grep -q -- "$2" "$(mount_of "$1")/.health"; }
is_whole() { health_has 1 '^ok$' && health_has 2 '^ok$' && health_has 3 '^ok$'; }
listeners() { echo "listeners=PLAINTEXT://$(address_of "$1"),SASL_PLAINTEXT://$(sasl "$1")"; }
restart() {
    member_stop "$1"
    member_start "$@" "$(listeners "$1")" || finish
}
has_read() { [ "$(sort "$1.out")" = "$(sort written)" ]; }
write_all() { for partition in 0 1 2; do echo "$1 $partition" | tee -a written >> "$(mount_of 1)/orders/$partition"; done; }
all_read() {
    write_all "$1"
    for client in java librdkafka kafka-python; do
        check "$client has every record $1" wait_for 40 has_read $client
        has_read $client || finish
    done
}

provider_start "$cluster_net.254:0"
provider_address=$cluster_net.254:$(< provider/port)
settings=("${token_settings[@]}" "${rule_settings[@]}" "sasl.oauthbearer.jwks.endpoint.url=http://$provider_address/keys"
    connections.max.reauth.ms=8000 topicfs.oauthbearer.groups.claim=groups)
check_error 'keys by http from another machine need a key' topicfs.oauthbearer.jwks.http.enable=true \
    in_node 1 "$TOPICFS" -f --no-mount --override "log.dirs=$PWD/refused" --override "$(listeners 1)" "${settings[@]/#/--override=}"
cluster_settings=("${settings[@]}" topicfs.oauthbearer.jwks.http.enable=true)
for node in 1 2 3; do member_launch $node "$cluster_list" "$(listeners $node)"; done
for node in 1 2 3; do member_await $node || finish; done
printf '%s\n' {TOPIC,GROUP}' LITERAL * ALLOW READ * User:*' 'TOPIC LITERAL salaries DENY READ * Group:guests' > "$(mount_of 1)/.acls"
make_placed orders 1,2,3 2,3,1 3,1,2
make_placed salaries 3,1,2
echo secret >> "$(mount_of 1)/salaries/0"

staff='{"groups":["staff"]}' all=$(sasl 1),$(sasl 2),$(sasl 3)
issue member rsa "$staff"
java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx256M -Dlog4j2.level=OFF -cp "$jars/*" "$oauth_dir/Follow.java" "$all" member > java.out 2> java.log &
readers+=($!)
for client in librdkafka kafka-python; do
    "$environment/bin/python" "$oauth_dir/follow.py" $client "$all" member > $client.out 2> $client.log &
    readers+=($!)
done
all_read 'at the start'

# ---- the provider signs with a new key at once ----
files_as "$(sasl 1)" member cat -n 2 orders/.follow/0@start > files.out 2>&1 &
follower=$!
check 'topicfs files follows too' wait_for 20 grep -qs start files.out
provider publish rsa next
issue member next "$staff"
for node in 1 2 3; do check "a renewed login brings node $node the key" wait_for 40 grep -q '"next"' $node/data/.topicfs.*.jwks; done
all_read 'after the rotation'
check 'and so has topicfs files' wait $follower

# ---- a rolling restart while the provider is away ----
provider_stop
for node in 1 2 3; do
    restart $node
    check "the cluster is whole after the restart of node $node" wait_for 60 is_whole
    write_all "after node $node"
done
all_read 'after the rolling restart'
check_empty 'no login was refused so far' grep login_refused {1,2,3}/node.log

rm 2/data/.topicfs.*.jwks
restart 2
check 'a node without saved keys is not healthy' health_has 2 '^no token keys: .*node 2'
check 'it leads again' wait_for 60 first_replicas_lead orders
check 'and clients try it' wait_for 40 grep -q 'login_refused.*no keys' 2/node.log
provider_start "$provider_address"
all_read "after the provider's return"
check 'the cluster is whole again' wait_for 60 is_whole

# ---- one node lacks the claim ----
issue guest next '{"groups":["guests"]}'
restart 3 topicfs.oauthbearer.groups.claim=
check_error "a group's DENY holds at a node that lacks the claim" 'Permission denied' files_as "$(sasl 3)" guest cat salaries/0
for node in 1 2 3; do check "node $node names the difference" wait_for 20 health_has $node '^settings differ: .*3.* topicfs.oauthbearer.groups.claim'; done
all_read 'while the settings differ'
restart 3 authorizer.class.name=
check 'a node without the authorizer is named too' wait_for 20 health_has 1 '^settings differ: nodes 1 and 3 differ in authorizer.class.name'
restart 3
check 'the line ends with the difference' wait_for 60 is_whole
check_equal 'and other groups read at that node' secret "$(files_as "$(sasl 3)" member cat salaries/0)"
all_read 'at the end'
finish
