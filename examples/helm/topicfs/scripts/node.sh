# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Starts a node with the settings that are known only inside its pod.

# A rollback and `helm template` pass by checks.yaml, so the volume remembers whether it had the guard $1. $2 is its value now.
keep_guard() {
    local mark=/var/lib/kafka/data/.helm.$1
    if [ -n "$2" ]; then
        [ -e "$mark" ] || : > "$mark"
    elif [ -e "$mark" ]; then
        [[ ${MAY_DROP:-} == *$1* ]] ||
            refuse "these values would turn the $1 off: repeat the earlier values, or set logins.allowRemoval=true"
        rm "$mark"
    fi
}
keep_guard logins "$(grep ^SASL_ <<< "$PROTOCOL")"
keep_guard rules "${KAFKA_AUTHORIZER_CLASS_NAME-$(grep '^authorizer[.]class[.]name=.' <<< "$SETTINGS")}"
# A node keeps its rules when the key is only missing.
if [[ ${MAY_DROP:-} == *rules* ]] && ! grep -q '^authorizer[.]class[.]name=' <<< "$SETTINGS"; then
    export KAFKA_AUTHORIZER_CLASS_NAME=${KAFKA_AUTHORIZER_CLASS_NAME-}
fi

write_client_file
founders=$(grep '^controller.quorum.voters=' /etc/topicfs-founders/server.properties)
printf '%s\n' "$founders$SETTINGS" > /mnt/shared/config/server.properties

if [[ $PROTOCOL == SASL_* ]]; then
    export KAFKA_CLIENT_USERS='' KAFKA_CLIENT_PASSWORDS_FILE=/tmp/passwords
    for file in /etc/topicfs-logins/*; do
        KAFKA_CLIENT_USERS+=${file##*/},
        password_of "${file##*/}"
    done > /tmp/passwords
fi

# Each Kubernetes has its own issuer, and the node's own token names it.
if [ -n "${ACCOUNTS_AUDIENCE:-}" ]; then
    claims=$(cut -d . -f 2 /etc/topicfs-account/token | tr _- /+)
    while ((${#claims} % 4)); do claims+='='; done
    claims=$(base64 -d <<< "$claims")
    [[ ! $claims =~ \"aud\":\[[^]]*\""$ACCOUNTS_AUDIENCE"\" ]] ||
        refuse "logins.serviceAccounts.audience must not be that of Kubernetes' API"
    [[ $claims =~ \"iss\":\"([^\"]+)\" ]] || refuse "the token of the node's service account names no issuer"
    issuer=${BASH_REMATCH[1]} api=$KUBERNETES_SERVICE_HOST
    export no_proxy=${no_proxy:-${NO_PROXY:-}}
    [ "$no_proxy" = '*' ] || no_proxy+=${no_proxy:+,}$api
    [[ $api != *:* ]] || api=[$api]
    printf 'listener.name.clients.sasl.oauthbearer.%s\n' "expected.issuer=$issuer" \
        "jwks.endpoint.url=https://$api:$KUBERNETES_SERVICE_PORT/openid/v1/jwks" >> /mnt/shared/config/server.properties
fi

if [ -n "${EXTERNAL_TYPE:-}" ]; then
    host=${EXTERNAL_HOST:-$(< /tmp/balancer)} port=$EXTERNAL_PORT
    host=${host//'{id}'/$KAFKA_NODE_ID}
    [[ $host != *:* ]] || host=[$host]
    [ "$EXTERNAL_TYPE" != NodePort ] || port=$((port + 1 + KAFKA_NODE_ID))
    KAFKA_ADVERTISED_LISTENERS+=,EXTERNAL://$host:$port
fi

exec topicfs --container --no-mount
