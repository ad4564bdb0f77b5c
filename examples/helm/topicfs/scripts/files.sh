# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Mounts the cluster for the applications of this machine. The arguments are options of topicfs mount.
write_client_file
if [ -n "$REGISTRY" ]; then
    echo "schema.registry.url=$REGISTRY"
    [[ $PROTOCOL != SASL_* ]] || echo basic.auth.credentials.source=SASL_INHERIT
    [ ! -s /etc/topicfs-tls/ca.crt ] || echo schema.registry.ssl.ca.location=/etc/topicfs-tls/ca.crt
fi >> "$TOPICFS_CLIENT_CONFIG"

# mkdir fails on the dead mount of a killed pod, which topicfs replaces.
grep -q ' /mnt/kafka ' /proc/mounts || mkdir -p /mnt/kafka
exec topicfs mount -f -F "$TOPICFS_CLIENT_CONFIG" "$@" /mnt/kafka
