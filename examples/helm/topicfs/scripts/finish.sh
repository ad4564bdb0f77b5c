# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs after Helm has scaled. A pod that was replaced between prepare.sh and the scaling has joined again.
command -v topicfs-shrink > /dev/null || exit 0
write_client_file

# Without --wait the nodes may be restarting, or still have the old logins. That must not fail the upgrade.
until ids=$(timeout 10 topicfs files ls .brokers); do
    [ $SECONDS -lt 10 ] || { echo 'the cluster does not answer: the next upgrade looks for surplus nodes again' && exit; }
    sleep 0.5
done
for id in $ids; do
    [ "$id" -lt "$NODES" ] || exec topicfs-shrink --from "$NODES" --timeout "$TIMEOUT_SECONDS"
done
