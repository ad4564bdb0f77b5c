#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A mirror, a pipe, mounts, the bucket, the identity provider, a registry and a proxy are reached by name. They go on
# while the name server is dead or fails, or the names are gone, and follow names that move. The test has a network and a mount
# namespace, with the servers of names.py.
# shellcheck disable=SC2317 # The checks call the functions.
if [ -z "${IS_IN_NAMESPACE:-}" ] && unshare --mount --net true 2> /dev/null; then
    IS_IN_NAMESPACE=yes exec unshare --mount --net "$0"
fi
. "$(dirname "$0")/../harness.sh"
[ -n "${IS_IN_NAMESPACE:-}" ] || skip_all 'needs a mount and a network namespace'
needs python3 ip
. "$source_root/tests/foreign/mounts.bash"
. "$source_root/tests/mirror/mirror.bash"
. "$source_root/tests/clients/oauthbearer/provider.bash"
cd "$TEST_DIR" || exit
ip link set lo up
printf 'nameserver 127.0.0.1\noptions timeout:30 attempts:5\n' > resolv.conf
mount --bind resolv.conf /etc/resolv.conf || skip_all 'needs its own /etc/resolv.conf'
# The last source denies each name that the name server fails to give, as myhostname does on Red Hat's systems.
echo 'hosts: files dns files' > nsswitch.conf
mount --bind nsswitch.conf /etc/nsswitch.conf || skip_all 'needs its own /etc/nsswitch.conf'
unset "${!AWS_@}" {http,https,all}_proxy {HTTPS,ALL,NO}_PROXY no_proxy
export AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=secret AWS_REGION=test
openssl req -x509 -newkey ed25519 -nodes -subj /CN=provider.example.org -addext subjectAltName=DNS:provider.example.org -keyout key.pem -out web.pem 2> /dev/null
export CURL_CA_BUNDLE=$TEST_DIR/web.pem
issue token rsa
echo '[]' > subjects

site_do far choose_port
python3 "$source_root/tests/foreign/names.py" "${site_address[far]#*:}" 2> names.log &
others=($!)
python3 "$source_root/tests/backup/flawed_s3.py" 9001 2> bucket.log &
others+=($!)
trap 'kill "${others[@]}" 2> /dev/null; clean_up' EXIT
wait_for 20 port_answers 8080 && wait_for 20 port_answers 9001

echo bootstrap.servers=kafka.example.org:9092 > "$MIRRORS/far.properties"
site_start far "listeners=PLAINTEXT://${site_address[far]},SASL_PLAINTEXT://127.0.0.1:9094" "${token_settings[@]}" \
    advertised.listeners=PLAINTEXT://kafka.example.org:9092,SASL_PLAINTEXT://login.example.org:9093 group.initial.rebalance.delay.ms=0 \
    sasl.oauthbearer.jwks.endpoint.url=https://provider.example.org:8443/keys sasl.oauthbearer.jwks.endpoint.refresh.ms=1000
mkdir far/mount/{orders,piped}
site_start home topicfs.backup.url=s3://sound/prefix topicfs.backup.s3.endpoint=http://bucket.example.org:9000 topicfs.backup.interval.ms=1000
check 'a mirror starts' at home mirror start far --topics orders
"$TOPICFS" pipe -b kafka.example.org:9092 orders piped --each -- cat 2> pipe.log &
others+=($!)
mount_remote plain kafka.example.org:9092 -o compat -X schema.registry.url=http://registry.example.org:8080
http_proxy=http://proxy.example.org:8080 mount_remote proxied kafka.example.org:9092 -o compat -X schema.registry.url=http://behind.example.com
mount_remote login login.example.org:9093 -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=OAUTHBEARER -X sasl.oauthbearer.method=oidc \
    -X sasl.oauthbearer.token.endpoint.url=https://provider.example.org:8443/token -X "https.ca.location=$TEST_DIR/web.pem" \
    -X sasl.oauthbearer.client.id=app -X sasl.oauthbearer.client.secret=s3cret

has() { timeout $((10 * ${PATIENCE:-1})) grep -qsx "$2" "$1"; }
lists() { [ "$(timeout $((10 * ${PATIENCE:-1})) ls "$1/.schemas")" = "$2" ]; }
backs_up() { echo more >> home/mount/own/0 && has seen "$1 9000"; }
logs_in() { curl -s 127.0.0.1:8080/cut && has login/orders/0 "$1" && has seen "$2 /token"; }
become() {
    echo "[\"$2\"]" > subjects
    curl -sS "127.0.0.1:8080/become/$1"
    echo "$2" >> far/mount/orders/0
}
# go_on ANSWER ADDRESS WORD: the checks that hold with each answer of the name server.
go_on() {
    become "$1" "$3"
    check "$3: the mirror copies" wait_for 10 has home/mount/orders/0 "$3"
    check "$3: the pipe works" wait_for 10 has far/mount/piped/0 "$3"
    check "$3: the mount reads" wait_for 10 has plain/orders/0 "$3"
    check "$3: the registry answers" wait_for 10 lists plain "$3"
    check "$3: the bucket is reached" wait_for 10 backs_up "$2"
    check "$3: the provider's keys are fetched" wait_for 10 has seen "$2 /keys"
    [ "$1" != gone ] || return 0
    check "$3: a proxy is reached" wait_for 10 lists proxied "$3"
    check "$3: a mount gets a token and logs in" wait_for 10 logs_in "$3" "$2"
}
mkdir home/mount/own

go_on 127.0.0.2 127.0.0.2 sound
go_on dead 127.0.0.2 dead
check 'health names the name' wait_for 10 has home/mount/.health 'name trouble: kafka.example.org does not resolve .* 127.0.0.2; .*'
check 'after ok' wait_for 10 has home/mount/.health ok
go_on 127.0.0.3 127.0.0.3 moved
check 'the line ends by itself' wait_for 10 eval '! grep -q "name trouble" home/mount/.health'
go_on failing 127.0.0.3 failing
go_on gone 127.0.0.3 gone
refuses_login() { timeout 1 cat login/orders/0 > /dev/null 2>&1; has login/.health '.*no login is tried there.*'; }
check 'without TLS a name that is gone ends the logins' wait_for 10 refuses_login
become gone later
check_not 'so that mount reads nothing new' timeout 1 grep -qx later login/orders/0
check_not 'and has sent nothing' grep ' 9093$' seen

become 127.0.0.3 back
check 'it logs in when the name is back' wait_for 10 has login/orders/0 back
for name in plain proxied login; do unmount_remote $name; done
kill "${others[2]}" && wait "${others[2]}"
finish
