# SPDX-License-Identifier: Apache-2.0
# Each of our clients under each quota of the cluster at $BOOTSTRAP. They wait side by side, each with its own client id.
# The script defines `limit CLIENT_ID QUOTA`, and gives the cluster "${quota_settings[@]}".
# shellcheck shell=bash
. "$source_root/tests/foreign/mounts.bash"
. "$source_root/tests/mirror/mirror.bash"
needs kcat

# Tests transaction.max.timeout.ms: the output of one whole batch takes longer than a transaction may.
# shellcheck disable=SC2034
quota_settings=(transaction.max.timeout.ms=12000 transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
    group.initial.rebalance.delay.ms=0 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1)
declare -A client_pid=()

topics() { "$TOPICFS-tools" kafka-topics --bootstrap-server "$BOOTSTRAP" "$@"; }
read_all() { kcat -C -eq -b "${2:-$BOOTSTRAP}" -t "$1" | sort; }
quota_pipe() { "$TOPICFS" pipe -b "$BOOTSTRAP" -X "client.id=$1" --view values --until-end "$2" "$1" -- cat; }
make_topics() { mkdir maker/first && echo 10 > maker/first/.config/partitions && mkdir maker/second && rmdir maker/first; }
read_partitions() { cat reader/in/{0,1,2,3} | sort > read; }
write_partitions() { cat lines >> writer/written/.all; }

tool_makes_topics() {
    printf '%s\n' client.id=tool default.api.timeout.ms=4000 request.timeout.ms=4000 > tool.properties
    topics --command-config tool.properties --create --topic wide --partitions 10 &&
        topics --command-config tool.properties --create --topic next --partitions 1
}

client_start() {
    "${@:2}" > "$1.out" 2>&1 &
    client_pid[$1]=$!
}

# client_check NAME QUOTA [LOG]
client_check() {
    if wait "${client_pid[$1]}"; then pass "$1 ends under its quota"; else fail "$1 ends under its quota: $(tail -n 3 "$1.out")"; fi
    check "$1 names the quota" grep -q "a quota slows this client down.*$2" "${3:-$1.out}"
}

# quota_checks PERCENT: a request_percentage that a pipe exceeds as it starts.
quota_checks() {
    local partition name
    seq -f %01000g 3200 > lines
    topics --create --topic in --partitions 4 && topics --create --topic written --partitions 4
    for partition in 0 1 2 3; do split -n "r/$((partition + 1))/4" lines | kcat -P -b "$BOOTSTRAP" -t in -p $partition -X batch.size=200000; done
    seq 3 | kcat -P -b "$BOOTSTRAP" -t small
    for name in producing writer; do limit $name producer_byte_rate=100000; done
    for name in consuming reader mirror; do limit $name consumer_byte_rate=100000; done
    for name in maker tool; do limit $name controller_mutation_rate=0.4; done
    limit busy "request_percentage=$1"

    # Tests timeo: the throttles of one operation add up to more.
    mount_remote writer "$BOOTSTRAP" -X client.id=writer -o write,timeo=15
    mount_remote reader "$BOOTSTRAP" -X client.id=reader -o timeo=5
    # Tests timeo: a change of topics waits out one shorter throttle.
    mount_remote maker "$BOOTSTRAP" -X client.id=maker -o write,timeo=60
    printf '%s\n' "bootstrap.servers=$BOOTSTRAP" client.id=mirror > "$MIRRORS/source.properties"
    site_start standby
    client_start producing quota_pipe producing in
    client_start consuming quota_pipe consuming in
    client_start busy quota_pipe busy small
    client_start writer write_partitions
    client_start reader read_partitions
    client_start maker make_topics
    client_start tool tool_makes_topics
    check 'a mirror starts' at standby mirror start source --topics in

    client_check producing producer_byte_rate
    client_check consuming consumer_byte_rate
    client_check busy request_percentage
    client_check writer producer_byte_rate writer.log
    client_check reader consumer_byte_rate reader.log
    client_check maker controller_mutation_rate maker.log
    client_check tool controller_mutation_rate
    for name in producing consuming written; do check_same "$name has each record once" lines <(read_all $name); done
    check_same 'the reader has got all' lines read
    check_equal 'the busy pipe has copied all' '1 2 3' "$(read_all busy | xargs)"
    check_empty 'no pipe blames anything else' grep -h -v -e quota -e 'created the topic' -e 'days ago' {producing,consuming,busy}.out
    check 'the mirror copies all' wait_for 60 has_same_records "$BOOTSTRAP" "${site_address[standby]}" in
    check 'and names the quota' grep -q 'mirror_throttled.*consumer_byte_rate' standby/node.log
    for name in writer reader maker; do unmount_remote $name; done
}
