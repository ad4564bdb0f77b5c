# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Creates or updates topics. Each has the arguments NAME PARTITIONS REPLICAS [KEY=VALUE]... and then an empty one.
trap 'exit 143' TERM
write_client_file
client=(--bootstrap-server "$BOOTSTRAP" --command-config "$TOPICFS_CLIENT_CONFIG")

# The nodes may wait long for their volumes, or still have the logins of the last revision.
until kafka-broker-api-versions "${client[@]}" > /dev/null; do sleep 2; done

while [ $# -gt 0 ]; do
    topic=$1 partitions=$2 replicas=$3 options=() changes=
    shift 3
    while [ -n "$1" ]; do
        options+=(--config "$1")
        changes+=",${1%%=*}=[${1#*=}]"
        shift
    done
    shift
    [ -z "$partitions" ] || options+=(--partitions "$partitions")
    [ -z "$replicas" ] || options+=(--replication-factor "$replicas")

    topics=$(kafka-topics "${client[@]}" --list)
    if ! grep -qxF -e "$topic" <<< "$topics"; then
        kafka-topics "${client[@]}" --create --topic="$topic" "${options[@]}"
        continue
    fi
    # Here --topic takes a regular expression.
    pattern=${topic//./[.]}
    description=$(kafka-topics "${client[@]}" --describe --topic="$pattern")
    [[ $description =~ PartitionCount:\ ([0-9]+).ReplicationFactor:\ ([0-9]+) ]] || refuse "cannot describe $topic"
    had_partitions=${BASH_REMATCH[1]} had_replicas=${BASH_REMATCH[2]}
    [ "${partitions:-$had_partitions}" = "$had_partitions" ] ||
        kafka-topics "${client[@]}" --alter --topic="$pattern" --partitions "$partitions"
    [ "${replicas:-$had_replicas}" = "$had_replicas" ] ||
        topicfs files write "/$topic/.config/replication.factor" "$replicas"
    [ -z "$changes" ] ||
        kafka-configs "${client[@]}" --alter --entity-type topics --entity-name="$topic" --add-config "${changes#,}"
done
