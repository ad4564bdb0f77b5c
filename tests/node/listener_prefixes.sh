#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The keys of tokens and of connections work with Kafka's prefixes, beside a PLAINTEXT listener, and a claim may be a URL.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/clients/oauthbearer/provider.bash"
cd "$TEST_DIR" || exit 1
trap 'provider_clean_up; clean_up' EXIT
mount=no
spare_address
choose_port
sasl=${spare[0]} own=listener.name.sasl_plaintext.
listeners=listeners=PLAINTEXT://$BOOTSTRAP,SASL_PLAINTEXT://$sasl
issue token ec '{"name":"bob","https://example.com/groups":["sales"],"a.b":{"c.d":["sales"]}}'

for prefix in '' $own ${own}oauthbearer.; do
    for claim in '"https://example.com/groups"' https://example.com/groups '"a.b"."c.d"'; do
        keys=("$keys_in_file" "${token_settings[@]:2}" sasl.oauthbearer.sub.claim.name=name connections.max.reauth.ms=1h
            "topicfs.oauthbearer.groups.claim=$claim" topicfs.oauthbearer.groups.prefix=sso/)
        start_node "$listeners" "${token_settings[@]:0:2}" "${rule_settings[@]}" "${keys[@]/#/$prefix}"
        check_equal "the claim $claim with the prefix '$prefix'" 'User:bob Group:sso/sales' \
            "$(files_as "$sasl" token cat .access/cluster | awk '/^# (User|Group):/ { print $2 }' | xargs)"
        stop_node
    done
done
check_empty 'no node warns about its keys' grep -E 'event=(token_|settings_without_effect)' "$NODE_LOG"

issue token ec
logs_in() { [ "$(verdict "$sasl" token)" = ann ]; }
start_node "$listeners" "${token_settings[@]}" "$keys_in_file" authorizer.class.name= ${own}max.connections=1 listener.name.gone.ssl.client.auth=required
check 'a key that no listener could use is reported' wait_for 10 grep -q 'settings_without_effect.*listener.name.gone' "$NODE_LOG"
exec 5<> "/dev/tcp/${sasl/://}"
check_equal "a listener's max.connections holds" 'no verdict' "$(verdict "$sasl" token)"
check 'and is named' wait_for 10 grep -q 'connection_refused.*listener SASL_PLAINTEXT has 1 connections' "$NODE_LOG"
check_equal 'the other listener serves' ok "$("$TOPICFS" files -b "$BOOTSTRAP" cat .health)"
exec 5>&-
check 'a closed connection makes room' wait_for 10 logs_in
stop_node

start_node "$listeners" "${token_settings[@]}" "$keys_in_file" authorizer.class.name= ${own}max.connection.creation.rate=1
for _ in {1..40}; do : <> "/dev/tcp/${sasl/://}"; done
check "a listener's rate holds" wait_for 10 grep -q 'connection_refused.*too fast' "$NODE_LOG"
stop_node
finish
