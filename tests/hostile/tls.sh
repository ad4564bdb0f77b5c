#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A port with TLS under odd clients: names of all kinds (SNI), old versions, renegotiation, handshakes that never end.
. "$(dirname "$0")/../harness.sh"
needs openssl python3
here=$(cd "$(dirname "$0")" && pwd)
cd "$TEST_DIR" || exit 1

keystore() { # FILE SUBJECT HOST KEY...
    openssl req -x509 -newkey "${@:4}" -nodes -subj "/CN=$2" -addext "subjectAltName=DNS:$3" -keyout key -out certificate \
        2> /dev/null && cat key certificate > new && mv new "$1"
}
curve=(ec -pkeyopt ec_paramgen_curve:prime256v1)
keystore own.pem own own.inside.test "${curve[@]}"
keystore public.pem public public.test rsa:2048
keystore inside.pem inside '*.inside.test' "${curve[@]}"
mount=no
choose_port
start_node "listeners=SSL://$BOOTSTRAP" ssl.keystore.location=own.pem "topicfs.sni.keystores=$PWD/public.pem,$PWD/inside.pem" \
    topicfs.connection.receive.timeout.ms=4000 socket.listen.backlog.size=1000

handshake() {
    openssl s_client -connect "$BOOTSTRAP" "$@" < /dev/null 2>&1
}
serves() { # SUBJECT OPTION...
    handshake "${@:2}" | grep -qx "subject=CN *= *$1"
}
for version in -tls1_2 -tls1_3; do
    check "$version: a name gets its certificate" serves public $version -servername PUBLIC.test
    check "$version: by a wildcard too" serves inside $version -servername a.inside.test
    check "$version: the keystore comes first" serves own $version -servername own.inside.test
    check "$version: and serves unknown names" serves own $version -servername "$(printf '%0250d' 0)"
    check "$version: and clients without a name" serves own $version -noservername
done
keystore public.pem renewed public.test "${curve[@]}"

for version in -tls1 -tls1_1; do
    check "$version is refused" grep -q 'alert protocol version' <(handshake $version -cipher ALL:@SECLEVEL=0)
done
mkfifo typed
exec 3<> typed
echo R >&3
check_error 'renegotiation is refused' 'no renegotiation' openssl s_client -connect "$BOOTSTRAP" -tls1_2 <&3

memory_kib() {
    awk '/^RssAnon/ { print $2 }' "/proc/$NODE_PID/status"
}
before=$(memory_kib)
check '1,000 half handshakes keep no client out, and are closed' python3 "$here/half_handshakes.py" "$PORT" 1000
is_small_again() {
    [ "$(memory_kib)" -lt $((before + 6144)) ]
}
# A sanitizer's allocator keeps freed memory on purpose.
grep -aq '__[at]san_init' "$TOPICFS" || check 'their memory goes back to the system' wait_for 10 is_small_again

check "a name's certificate is renewed without a restart" wait_for 15 serves renewed -servername public.test
stop_node
{ cat key && openssl x509 -in own.pem; } > mixed.pem
check_error 'a key of another certificate stops the start' mixed.pem "$TOPICFS" -f --no-mount --override log.dirs=data \
    --override "listeners=SSL://$BOOTSTRAP" --override ssl.keystore.location=own.pem --override "topicfs.sni.keystores=$PWD/mixed.pem"
finish
