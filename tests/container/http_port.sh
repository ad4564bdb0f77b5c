#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Access to the probes, the metrics and the page at a container's port 9644, and the probes before a name resolves.
limit_seconds=120
. "$(dirname "$0")/engine.sh"

needs curl

# The statuses of /readyz, /metrics and / at the address $1.
statuses() {
    local path
    for path in readyz metrics ''; do
        curl -s --noproxy '*' -o /dev/null --max-time 20 -w '%{http_code}\n' "http://$1/$path"
    done | xargs
}

answers() {
    [ "$(statuses "$1")" = "$2" ]
}

make_image
logins=(-e KAFKA_LISTENERS=SASL_PLAINTEXT://:9092 -e KAFKA_INTER_BROKER_LISTENER_NAME=SASL_PLAINTEXT)
start_container open -p 9644:9644 "$IMAGE"
start_container closed -p 9645:9644 "${logins[@]}" "$IMAGE"
start_container opened -p 9646:9644 "${logins[@]}" -e KAFKA_TOPICFS_HTTP_LISTENER=:9644 "$IMAGE"

check 'an open node shows everything on its published port' wait_for 20 answers 127.0.0.1:9644 '200 200 200'
check 'a node with logins shows only the probes' wait_for 20 answers 127.0.0.1:9645 '200 403 403'
check 'and names the way out' grep -q KAFKA_TOPICFS_HTTP_LISTENER=:9644 <<< "$(curl -s --noproxy '*' http://127.0.0.1:9645/)"
check 'which works' wait_for 20 answers 127.0.0.1:9646 '200 200 200'

inside=(nsenter -n -t "$(podman container inspect -f '{{.State.Pid}}' closed)" curl -s --noproxy '*' -o /dev/null -w '%{http_code}')
check_equal 'inside the container the metrics are served' 200 "$("${inside[@]}" http://127.0.0.1:9644/metrics)"
check_equal 'but not to a page of another site' 403 "$("${inside[@]}" -H 'Host: other.example' http://127.0.0.1:9644/metrics)"

start_container early -p 9647:9644 -e KAFKA_LISTENERS=PLAINTEXT://early:9092,LATE://late:9093 \
    -e KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,LATE:PLAINTEXT --dns-option timeout:1 --dns-option attempts:1 "$IMAGE"
says() { grep -q "$2" <<< "$(curl -s --noproxy '*' --max-time 20 "http://127.0.0.1:9647/$1")"; }
check 'a node that waits for a name says so' wait_for 30 says readyz '^not ready: waiting to resolve late'
check 'and is alive' says livez '^alive$'
podman exec -u 0 early sh -c "echo $(container_address early) late >> /etc/hosts"
check 'it is ready once the name resolves' wait_for 30 says readyz '^ready$'
finish
