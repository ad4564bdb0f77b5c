#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The node's program is killed and started again, as in an upgrade. Readers and writers wait, and then go on.
# Run it as root if the node is the service of the package.
set -e && cd "${1:-/mnt/kafka}"

mkdir steady
echo before >> steady/0
exec 3< <(exec tail -n +1 -f steady/0)
follower=$!
head -n 1 <&3
for node in $(pgrep -x topicfs); do
    mapfile -d '' -t command < "/proc/$node/cmdline"
    [ "${command[-1]}" != "$PWD" ] || break
done
service=$(grep -c '/topicfs[^/]*\.service$' "/proc/$node/cgroup" || true)
kill -9 "$node"
echo "while it was away" >> steady/0 &
[ "$service" -gt 0 ] || (cd / && "${command[@]}" 3<&-) # systemd restarts its services itself.
wait $!
echo after >> steady/0
head -n 2 <&3
kill $follower
rmdir steady

# It prints:
# before
# while it was away
# after
