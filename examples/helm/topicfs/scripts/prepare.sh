# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs before Helm changes anything. It makes the token, and empties the nodes that the release no longer has.

# The Secret is no part of the release, so it stays with the volumes. Status 409 says that it exists.
if [ -n "$TOKEN_SECRET" ]; then
    token=$(head -c 32 /dev/urandom | base64)
    printf '{"metadata": {"name": "%s", "labels": %s}, "stringData": {"token": "%s"}}' \
        "$TOKEN_SECRET" "$TOKEN_LABELS" "$token" > /tmp/secret
    status=$(call_kubernetes "api/v1/namespaces/$NAMESPACE/secrets" -H 'Content-Type: application/json' -d @/tmp/secret)
    [[ $status == 201 || $status == 409 ]] || refuse "cannot make the Secret $TOKEN_SECRET: $(< /tmp/answer)"
fi

# Kubernetes tells the number of nodes, so that an upgrade can also repair a cluster that does not answer.
status=$(call_kubernetes "apis/apps/v1/namespaces/$NAMESPACE/statefulsets/$NAME/scale")
[ "$status" != 404 ] || exit 0
replicas='"spec":\{("replicas":([0-9]+))?\}'
[[ $status == 200 && $(< /tmp/answer) =~ $replicas ]] || refuse "cannot read the StatefulSet $NAME: $(< /tmp/answer)"
[ "${BASH_REMATCH[2]:-0}" -gt "$NODES" ] || exit 0

write_client_file
command -v topicfs-shrink > /dev/null || refuse "this image cannot remove nodes: upgrade it first, and lower nodes afterwards"
exec topicfs-shrink --from "$NODES" --timeout "$TIMEOUT_SECONDS"
