#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node fetches a provider's keys before it refuses a token, saves them for a bounded time, and says why a token is refused.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/clients/oauthbearer/provider.bash"
cd "$TEST_DIR" || exit 1
trap 'provider_clean_up; clean_up' EXIT
mount=no
for _ in 1 2 3; do spare_address; done
choose_port
sasl=${spare[0]} url=sasl.oauthbearer.jwks.endpoint.url=http://${spare[1]}/keys saved=data/.topicfs.SASL_PLAINTEXT.jwks
settings=("listeners=PLAINTEXT://$BOOTSTRAP,SASL_PLAINTEXT://$sasl" "topicfs.registry.listener=SASL_PLAINTEXT://${spare[2]}" "${token_settings[@]}" "$url")

health() { "$TOPICFS" files -b "$BOOTSTRAP" cat .health; }
lacks_keys() { health | grep -q '^no token keys: .*SASL_PLAINTEXT.*cannot connect'; }
http_status() { curl -so /dev/null -w '%{http_code}\n' -H "Authorization: Bearer $(< "$1")" "http://${spare[2]}/subjects"; }
fetches() { wc -l < provider/fetches; }
has_fetched_since() { [ "$(fetches)" -gt "$1" ]; }
# A node reports one refusal a second.
is_reported() { "${@:2}" > /dev/null && grep -qF -- "$1" "$NODE_LOG"; }
for key in rsa ec next stranger; do issue $key $key; done

provider publish rsa
provider_start "${spare[1]}"
no_proxy='' http_proxy=http://${spare[1]} start_node "${settings[@]}"
check_equal 'keys come by http from this machine' ann "$(verdict "$sasl" rsa)"
check_equal 'and never through a proxy' /keys "$(sort -u provider/fetches)"
issue token rsa '{"scope":""}'
check_equal 'an empty scope logs in' ann "$(verdict "$sasl" token)"

issue token rsa '{"sub":"a\"\nb","aud":["account","web"]}'
said='expected.audience (user a\x22\x0ab, issuer https://127.0.0.1/issuer, audience account,web)'
check 'a refusal describes the token' wait_for 10 is_reported "$said" verdict "$sasl" token
issue token rsa '{"iss":"x\"\ny"}'
check 'also over HTTP' wait_for 10 is_reported 'expected.issuer (user ann, issuer x\x22\x0ay,' http_status token

# ---- new keys ----
provider publish rsa ec
check_equal 'the first login with a new key succeeds' ann "$(verdict "$sasl" ec)"
provider publish ec next
check_equal 'also over HTTP, and right after a fetch' 200 "$(http_status next)"
check_equal 'a withdrawn key is refused' refused "$(verdict "$sasl" rsa)"
check 'and named' wait_for 10 grep -q 'login_refused.*kid rsa' "$NODE_LOG"
before=$(fetches) began=$SECONDS
check_equal 'many tokens with an unknown key are refused' 401 "$({ for _ in {1..20}; do http_status stranger & done; wait; } | sort -u)"
check 'with one fetch in two seconds' test $(($(fetches) - before)) -le $(((SECONDS - began + 1) / 2 + 1))

# ---- the provider hangs ----
touch provider/hangs
before=$(fetches)
http_status stranger > waited &
waiter=$!
check 'a login waits for the provider' wait_for 10 has_fetched_since "$before"
check_equal 'known keys work meanwhile' 'ann 200' "$(verdict "$sasl" ec) $(http_status ec)"
check_equal 'an unknown one gets no verdict' 'no verdict' "$(verdict "$sasl" stranger)"
wait $waiter
check_equal 'and over HTTP 503' 503 "$(< waited)"
http_status stranger > /dev/null &
verdict "$sasl" stranger > /dev/null 2>&1 &
check_equal 'a node with keys is healthy' 'ann ok' "$(verdict "$sasl" ec) $(health)"
stop_node # While those two wait.
rm provider/hangs
provider_stop

# ---- the provider is away ----
start_node "${settings[@]}"
check_equal 'a node starts with the saved keys' 'ann ok' "$(verdict "$sasl" next) $(health)"
check_equal 'which lack the withdrawn one' 'no verdict' "$(verdict "$sasl" rsa)"
stop_node
start_node "${settings[@]}" "$url/other"
check 'they do not count for another address' lacks_keys
stop_node
start_node "${settings[@]}" "topicfs.oauthbearer.jwks.saved.max.ms=$((EPOCHSECONDS - $(head -c 10 $saved) + 3))000"
check 'they end while the node runs' wait_for 20 lacks_keys
check_equal 'and then nobody logs in' 'no verdict' "$(verdict "$sasl" next)"
stop_node
truncate -s -20 $saved
start_node "${settings[@]}"
check 'a damaged copy is not used' lacks_keys
provider_start "${spare[1]}"
check_equal "the first login after the provider's return succeeds" 'ann ok' "$(verdict "$sasl" next) $(health)"
stop_node
start_node "${settings[@]}" topicfs.oauthbearer.jwks.saved.max.ms=0
check 'with a time of 0 the copy is removed' test ! -e $saved
stop_node
check_empty 'no report has a token' grep eyJ "$NODE_LOG"
finish
