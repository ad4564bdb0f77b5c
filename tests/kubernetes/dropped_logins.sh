#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The chart refuses values that drop the logins or the access rules of the installed release, unless it is told to.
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
finish
