#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The port of the files is off by default, and refuses other machines, proxies and sites unless they have a login.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
cd "$TEST_DIR" || exit 1

start_other() {
    local setting words=()
    for setting in log.dirs=other listeners=PLAINTEXT://127.0.0.1:0 topicfs.{http,registry}.listener=none topicfs.insecure=true "$@"; do
        words+=(--override "$setting")
    done
    timeout 60 "$TOPICFS" -f --no-mount "${words[@]}"
}

start_node topicfs.files.anonymous=true
mkdir "$MOUNT/orders"
echo one >> "$MOUNT/orders/0"
echo secret > "$MOUNT/.users/ann/password"
check_error 'a busy port is an error' 'topicfs.files.listener: ' start_other "topicfs.files.listener=$BOOTSTRAP"
stop_node
check_not 'the port is off by default' grep -q files_http_started "$NODE_LOG"
for protocol in PLAINTEXT SASL_PLAINTEXT SSL; do
    check_error "$protocol does not serve other machines" 'lacks TLS or authentication' \
        start_other topicfs.files.listener=:0 "listeners=$protocol://127.0.0.1:0" ssl.keystore.location=node.pem
done
check_error 'other machines always need a login' 'only for this machine' \
    start_other topicfs.files.listener=:0 listeners=SASL_SSL://127.0.0.1:0 ssl.keystore.location=node.pem topicfs.files.anonymous=true
check_error 'a malformed value is refused' 'is not HOST:PORT' start_other topicfs.files.listener=yes

start_http_node topicfs.insecure=true
for path in / /main.js /files/orders/0 /topics/orders; do check_status "$path needs a login" '401 needs a login' http $path; done
check_status 'a user has one' '200 one' get orders/0 -u ann:secret
stop_node

: > "$NODE_LOG"
start_http_node topicfs.files.anonymous=true
check_status 'the key admits this machine' '200 User:ANONYMOUS' http /user
check_status 'also as localhost' '200 one' get orders/0 -H 'Host: localhost:1'
check_status 'a login still counts' '200 User:ann' http /user -u ann:secret
check_status 'and a wrong one is refused' '401 refused' http /user -u ann:wrong
for option in '-HForwarded: for=a' '-HX-Forwarded-For: 127.0.0.1' '-Hx-real-ip;' '-HVia: 1.1 a' --http1.0 \
    '-HHost: example.com' '-HHost: localhost.example.com' '-HHost: 127.0.0.1.example.com' '-HHost: 10.0.0.1' -HHost:; do
    check_status "$option needs a login" '401 because' post orders/0 'two\n' "$option"
    check_status 'and works with one' '200 one' get orders/0 "$option" -u ann:secret
done
check_status 'a page whose name leads here reads nothing' '401 its host' \
    get orders/0 -H 'Host: example.com' -H 'Origin: http://example.com' -H 'Sec-Fetch-Site: same-origin'
for header in 'Origin: http://example.com' 'Origin: null' "Origin: ${URL}0" 'Sec-Fetch-Site: cross-site' 'Sec-Fetch-Site: same-site'; do
    check_status "$header reads nothing" '403 other sites' get orders/0 -H "$header" -H 'Sec-Fetch-Dest: document'
    check_status 'and writes nothing, even with a login' '403 other sites' post orders/0 'two\n' -H "$header" -u ann:secret
done
proxied=(--http1.0 -H 'Origin: http://example.com:8090' -u ann:secret)
check_status 'the page loads behind a proxy that replaces Host' '200 import' http /main.js "${proxied[@]}"
check_status 'but only with a login' 401 http /main.js "${proxied[@]:0:3}"
check_status 'and not for another site' '403 other sites' http /main.js "${proxied[@]}" -H 'Sec-Fetch-Site: cross-site'
for path in /user /files /files/main.js /main.js/../files/orders/0; do
    check_status "$path is no file of the page" '403 other sites' http $path "${proxied[@]}"
done
check_status 'a refusal names the remedy' "403 proxy_set_header Host \$http_host" post orders/0 'two\n' "${proxied[@]}"
check_status 'which works' '200 one' get orders/0 "${proxied[@]}" -H 'Host: example.com:8090'
check_status 'the own origin passes' '200 one' get orders/0 -H "Origin: $URL"
check_status 'also that of a proxy' '200 one' get orders/0 -u ann:secret -H 'Origin: https://example.com' -H 'X-Forwarded-Host: example.com'

check_status 'a large body is refused before it is sent' 413 post orders/0 'two\n' -H 'Content-Length: 16777217'
check_status 'a body in an unknown coding is refused' 501 post orders/0 'two\n' -H 'Transfer-Encoding: gzip, chunked'
check_status 'the page takes no body' 405 http / -d two
check_equal 'nothing was stored' one "$(cat "$MOUNT/orders/0")"
stop_node
finish
