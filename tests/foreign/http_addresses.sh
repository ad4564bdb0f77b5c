#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The name of an HTTP server has two addresses, and the first accepts connections and closes them. The second is used.
# The test has a mount namespace with its own /etc/hosts.
if [ -z "${IS_IN_NAMESPACE:-}" ] && unshare --mount true 2> /dev/null; then
    IS_IN_NAMESPACE=yes exec unshare --mount "$0"
fi
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
needs python3 getent openssl
[ -n "${IS_IN_NAMESPACE:-}" ] || skip_all 'needs a mount namespace'

printf '127.0.0.1 localhost\n127.0.0.2 web.example.org\n127.0.0.3 web.example.org\n' > "$TEST_DIR/hosts"
mount --bind "$TEST_DIR/hosts" /etc/hosts || skip_all 'needs its own /etc/hosts'
read -r first second < <(getent ahosts web.example.org | awk '$2 == "STREAM" { print $1 }' | paste -sd ' ')
[ -n "$second" ] || skip_all 'needs "multi on" in /etc/host.conf'
cd "$TEST_DIR" || exit
export no_proxy=web.example.org AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=secret AWS_REGION=test
openssl req -x509 -newkey ed25519 -nodes -subj /CN=web.example.org -addext subjectAltName=DNS:web.example.org -keyout key.pem -out web.pem 2> /dev/null

# Serves this directory with and without TLS, and prints the two ports.
echo '["orders-value"]' > subjects
echo '<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>' | tee plain > secure
python3 -c 'import http.server, socketserver, ssl, sys, threading
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("web.pem", "key.pem")
good = [socketserver.TCPServer((sys.argv[2], 0), http.server.SimpleHTTPRequestHandler) for _ in range(2)]
good[1].socket = tls.wrap_socket(good[1].socket, server_side=True)
ports = [server.server_address[1] for server in good]
for server in good + [socketserver.TCPServer((sys.argv[1], port), socketserver.BaseRequestHandler) for port in ports]:
    threading.Thread(target=server.serve_forever).start()
print(*ports, flush=True)' "$first" "$second" > ports 2> requests &
servers=$!
trap 'kill "$servers"; clean_up' EXIT
wait_for 20 test -s ports
read -r http https < ports

# The bucket is empty, so the command's status says nothing.
is_reached() {
    timeout $((10 * ${PATIENCE:-1})) "$TOPICFS" backup list "s3://$1/prefix" --override "topicfs.backup.s3.endpoint=$2" \
        --override "topicfs.backup.s3.ca.file=$TEST_DIR/web.pem"
    grep -q "GET /$1" requests
}
check 'a bucket is reached' is_reached plain "http://web.example.org:$http"
check 'also with TLS' is_reached secure "https://web.example.org:$https"

start_node
mount_remote far "$BOOTSTRAP" -o compat -X "schema.registry.url=http://web.example.org:$http"
check_equal 'and so is a schema registry' orders-value "$(ls far/.schemas)"
unmount_remote far
stop_node
finish
