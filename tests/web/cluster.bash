# SPDX-License-Identifier: Apache-2.0
# Three nodes that serve the files over TLS to the users ann and bob. Read it after requests.bash.
# shellcheck shell=bash
. "$source_root/tests/cluster/cluster.sh"
needs openssl

start_http_cluster() {
    local user number
    cluster_open 3
    cd "$TEST_DIR" || exit 1
    (umask 077 && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node -keyout - > node.pem 2> /dev/null)
    cluster_start "listeners=PLAINTEXT://:$cluster_port,SASL_SSL://:9093" ssl.keystore.type=PEM "ssl.keystore.location=$PWD/node.pem" \
        topicfs.files.listener=SASL_SSL://:8082 "$@"
    for user in bob ann; do wait_for 60 append_line "$(mount_of 1)/.users/$user/password" secret; done
    curl_options=(-k -u ann:secret)
    for number in 1 2 3; do await_http $number; done
}

# at NODE COMMAND...: the command's requests go to that node.
at() { URL=https://$cluster_net.$1:8082 "${@:2}"; }
await_http() { wait_for 60 at "$1" http /user -f -o /dev/null 2> /dev/null; }
make_queue() { mkdir "$(mount_of 1)/.groups/$1" && make_plain_queue "$(mount_of 1)/.groups/$1"; }
