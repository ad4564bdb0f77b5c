#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The port of the files has a Kafka listener's TLS and logins, and a stream ends when its login does.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/http_logins.sh"
needs python3
cd "$TEST_DIR" || exit 1

start_with() {
    : > "$NODE_LOG"
    start_http_node "listeners=PLAINTEXT://127.0.0.1:$PORT,SASL_SSL://127.0.0.1:0,SSL://127.0.0.1:0" "topicfs.files.listener=$1://127.0.0.1:0" \
        "ssl.keystore.location=$PWD/node.pem" "ssl.truststore.location=$PWD/authority.crt" listener.name.ssl.ssl.client.auth=required \
        sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER "sasl.oauthbearer.jwks.endpoint.url=file://$PWD/keys.json" \
        sasl.oauthbearer.expected.{issuer=ours,audience=kafka} \
        sasl.oauthbearer.clock.skew.seconds=0 topicfs.audit=true "${@:2}"
    URL=${URL/http/https}
}

# follow NAME OPTION...: NAME.status gets curl's status.
follow() {
    { get orders/.follow/0@start "${@:2}" > "$1.out" 2> "$1.err"; echo $? > "$1.status"; } &
    check "$1 follows" wait_for 20 grep -qs one "$1.out"
}

was_cut() {
    wait_for 40 test -s "$1.status" && grep -qxE '18|56' "$1.status"
}

make_credentials
curl_options=(--cacert authority.crt)
choose_port
start_with SASL_SSL
mkdir "$MOUNT/orders"
echo one >> "$MOUNT/orders/0"
for user in ann bob; do echo "secret-of-$user" > "$MOUNT/.users/$user/password"; done
check_status 'a login is asked for' '200 User:ann' http /user --anyauth -u ann:secret-of-ann
check_status 'a token is one' '200 User:job' http /user --oauth2-bearer "$(token job 600)"
check_status 'unless it has expired' 401 http /user --oauth2-bearer "$(token job -600)"
check_status 'a stranger is refused' 401 http /user -u nobody:secret-of-ann
check 'and reported' wait_for 20 grep -q 'files_login_refused.*from=127.0.0.1' "$NODE_LOG"
check 'and audited' wait_for 20 grep -rqs 'FilesLogin.*nobody' "$MOUNT/__audit"
check 'HTTP/1.0 ends well over TLS' get orders/.json/0 -u ann:secret-of-ann --http1.0 -o /dev/null
# An answer's last piece may be added just after an earlier one has left.
check_equal 'the close cuts none of many short streams' 2000 "$(events 'orders/.follow/.json/0@start?lines=1&try=[1-2000]' \
    -u ann:secret-of-ann -H 'Connection: close' --parallel --parallel-immediate --parallel-max 8 --no-progress-meter | grep -c '^event: end')"

half_closed() { python3 "$source_root/tests/web/half_closed_tls.py" "${URL##*:}" "$@"; }
for ending in fin notify; do
    mkdir "$MOUNT/$ending"
    for lines in 1 1000 50000; do
        check_equal "a POST of $lines lines is answered after a $ending" '204 0' "$(half_closed $ending POST $ending/0 $lines)"
    done
    check_equal 'so is a long read' '200 51001' "$(half_closed $ending GET $ending/.json/0 0)"
    check 'a follower is ended, because it may have left' grep -Eqx '400 1|200 cut' <(half_closed $ending GET $ending/.follow/0 0)
done

follow ann -u ann:secret-of-ann
follow bob -u bob:secret-of-bob --http1.0
follow job --oauth2-bearer "$(token job $((5 + 2 * ${PATIENCE:-1})))"
rmdir "$MOUNT/.users/bob"
check "a removed user's stream fails" was_cut bob
check "an expired token's stream fails" was_cut job
echo two >> "$MOUNT/orders/0"
check 'the other stream goes on' wait_for 20 grep -q two ann.out
stop_node
check 'and fails when the node stops' was_cut ann
check_not 'no password is in the log' grep -q secret-of "$NODE_LOG"

start_with SASL_SSL sasl.oauthbearer.clock.skew.seconds=600
follow late --oauth2-bearer "$(token job -5)"
follow later --oauth2-bearer "$(token job $((-595 + 2 * ${PATIENCE:-1})))"
check 'the stream of an expired token fails when the skew is over' was_cut later
echo three >> "$MOUNT/orders/0"
check 'and goes on until then' wait_for 20 grep -q three late.out
stop_node

start_with SSL
check_status 'a certificate names the user' '200 User:CN=dora' http /user --cert dora.pem
check_not 'a certificate of another authority is refused' http /user -f --cert stranger.pem
check_not 'and so is a client without one' http /user -f
stop_node
finish
