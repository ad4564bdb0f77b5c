#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The chart refuses values that drop the logins or the access rules of the installed release, unless it is told to.
# So does a node's pod, which gets such values by a rollback.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/kubernetes/packages.sh"
needs jq curl
install_helm

cd "$TEST_DIR" || exit 1
choose_port
chart=$source_root/examples/helm/topicfs
installed() { helm template topicfs "$chart" "$@" -s templates/settings.yaml | query '.. | objects | select(.kind == "ConfigMap")' > installed; }
upgrade() {
    KUBECONFIG=/dev/null KUBECACHEDIR=$TEST_DIR/cache helm template topicfs "$chart" -n default --is-upgrade --dry-run=server \
        --disable-openapi-validation --kube-apiserver "http://127.0.0.1:$PORT" "$@" > /dev/null
}

installed
python3 -B "$source_root/tests/kubernetes/config_map_server.py" "$PORT" installed 2> server.log &
server=$!
trap 'kill $server; clean_up' EXIT
check 'the API answers' wait_for 10 curl -sf --noproxy '*' -o /dev/null "http://127.0.0.1:$PORT/version"
check 'a release without logins is upgraded' upgrade
check 'and can gain them' upgrade --set logins.enabled=true

installed --set logins.enabled=true
check 'the same values pass' upgrade --set logins.enabled=true
check_error 'forgotten values are refused' 'turn the logins off' upgrade --set image.tag=next
check 'unless the removal is allowed' upgrade --set logins.allowRemoval=true
check 'the rules can be turned off by name' upgrade --set logins.enabled=true,logins.accessRules=false
check 'a release of another name is installed' upgrade --set fullnameOverride=other

installed --set 'settings.authorizer\.class\.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer'
check_error 'rules from the settings are not dropped either' 'turn the access rules off' upgrade

# Runs the script of a node's pod with these options of Helm. Its files are below pod/, and it ends before the node starts.
pod_starts() {
    local words
    words=$(helm template topicfs "$chart" "$@" | query 'the("StatefulSet").spec.template.spec.containers[0] |
        .command[2] |= (gsub(" /(?<top>etc|mnt|tmp)/"; " pod/\(.top)/") | gsub("(?<sign>[=\"])/(?<top>etc|var)/"; "\(.sign)pod/\(.top)/") |
            sub("exec topicfs.*"; "env > pod/environment; exit")) |
        [.env[] | select(.value) | .name + "=" + .value] + ["TOPICFS_CLIENT_CONFIG=pod/client"] + .command | map(split("$$") | join("$")) | @sh')
    eval "env ${words:-false}"
}
mkdir -p pod/{etc/topicfs-{founders,logins},mnt/shared/config,tmp,var/lib/kafka/data}
echo controller.quorum.voters=0@node:9093 > pod/etc/topicfs-founders/server.properties
echo secret > pod/etc/topicfs-logins/admin
check 'a pod starts without logins' pod_starts
check 'and then with them' pod_starts --set logins.enabled=true
for try in first second; do check_error "it refuses a rollback at the $try try" 'turn the logins off' pod_starts; done
check_error 'or an empty key' 'turn the rules off' pod_starts --set-json 'logins={"enabled":true},extraEnv=[{"name":"KAFKA_AUTHORIZER_CLASS_NAME","value":""}]'
check_error 'giving up the rules does not give up the logins' 'turn the logins off' pod_starts --set logins.accessRules=false
check 'it drops the rules by name' pod_starts --set logins.enabled=true,logins.accessRules=false
check 'by an empty key' grep -qx KAFKA_AUTHORIZER_CLASS_NAME= pod/environment
check 'and the logins with consent' pod_starts --set logins.allowRemoval=true
check 'which empties the key too' grep -qx KAFKA_AUTHORIZER_CLASS_NAME= pod/environment
check 'consent alone drops nothing' pod_starts --set logins.enabled=true,logins.allowRemoval=true
check_not 'and leaves the key as it is' grep -q KAFKA_AUTHORIZER_CLASS_NAME pod/environment
pod_starts --set logins.allowRemoval=true
check 'which it needs only once' pod_starts
finish
