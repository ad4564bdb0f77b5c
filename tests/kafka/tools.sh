#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The same commands run against one node, with Apache Kafka's tools and with topicfs-tools. Output and status agree.
limit_seconds=420
# shellcheck source=../clients/connect.sh
. "$(dirname "$0")/../clients/connect.sh"
# shellcheck source=../clients/java/prepare.sh
. "$source_root/tests/clients/java/prepare.sh"

needs kcat
prepare_java
cd "$TEST_DIR" || exit 1
check 'the runner of the tools builds' javac -nowarn -d classes -cp "$jars/*" "$suite_dir"/java/Tool{,Server}.java
coproc JAVA { exec java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dlog4j2.level=OFF -cp "classes:$jars/*" ToolServer . 2> java.err; }
package=org.apache.kafka.tools
declare -A classes=([topics]=$package.TopicCommand [broker-api-versions]=$package.BrokerApiVersionsCommand
    [console-producer]=$package.ConsoleProducer [console-consumer]=$package.consumer.ConsoleConsumer
    [consumer-groups]=$package.consumer.group.ConsumerGroupCommand [configs]=$package.ConfigCommand
    [cluster]=$package.ClusterTool [metadata-quorum]=$package.MetadataQuorumCommand [get-offsets]=$package.GetOffsetShell
    [acls]=$package.AclCommand [transactions]=$package.TransactionsCommand)

# run TOOL ARGUMENT...: runs the tool of $side on $input, and prints its output and its status. Ids and times are
# masked. Kafka also prints warnings about the older names of options there.
run() {
    local status IFS=$'\t'
    printf '%b' "${input:-}" > in
    if [ "$side" = kafka ]; then
        echo "${classes[$1]}$IFS${*:2}" >&"${JAVA[1]}"
        read -r status <&"${JAVA[0]}"
    else
        "${TOPICFS%/*}/topicfs-tools" "kafka-$1" "${@:2}" < in > out 2> said
        status=$?
    fi
    # Kafka's kafka-consumer-groups ends with 0 after a refusal, and ours with 1.
    [ "$side${refused:+ refused} $status" != 'kafka refused 0' ] || status=1
    sed -E '/is deprecated and will be removed/d; s/TopicId: \S+/TopicId/; s/CreateTime:[0-9]+/CreateTime/
        s/^(HighWatermark: +)[0-9]+/\1/; s/^ \t/\t/' out | if [ -n "${any_order:-}" ]; then sort; else cat; fi
    echo "status $status"
}

# step TOOL ARGUMENT...: runs it against the node, and keeps what it prints for the comparison.
step() {
    steps[++step_count]="kafka-$*"
    run "$@" --bootstrap-server "$BOOTSTRAP" > "$side.$step_count"
}

topics_scenario() {
    local filter
    step topics --list --exclude-internal
    step topics --create --topic a.b --partitions 2 --replication-factor=1 --config cleanup.policy=delete --config retention.ms=9000000
    step topics --create --topic a.b
    step topics --create --topic a.b --if-not-exists
    step topics --create --topic plain --replication-factor 3
    step topics --create --topic plain --config no
    step topics --create --topic plain --partitions 0
    step topics --create --topic 'a b'
    step topics --create
    step topics --list --create --topic plain
    step topics --create --topic plain
    step topics --create --topic placed --replica-assignment 1,1
    step topics --alter --topic placed --partitions 3 --replica-assignment 1,1,1
    step topics --alter --topic placed --partitions 2
    step topics --alter --topic placed --config retention.ms=1
    step topics --alter --topic no --partitions 2 --if-exists
    step topics --list --topic 'pla.*,a.b'
    step topics --describe --topic a.b
    step topics --describe --topic no
    for filter in exclude-internal topics-with-overrides at-min-isr-partitions under-min-isr-partitions \
        under-replicated-partitions unavailable-partitions; do
        any_order=yes step topics --describe --topic 'a.b|pla.*' "--$filter"
    done
    step topics --delete --topic no
    step topics --delete --topic no --if-exists
}

records_scenario() {
    local read=(console-consumer --topic plain) all=('--property=print.'{timestamp,partition,offset,headers,key}'=true')
    input='one\r\n\ntwo\rthree' step console-producer --topic plain --sync
    input='k:v:w\nNIL:NIL\n:\n' step console-producer --topic plain --sync --property parse.key=true \
        --property key.separator=: --property null.marker=NIL --compression-codec
    # With acks=1 the producer is not idempotent. By default it would repeat a record whose sync takes 1.5 s.
    input='h:1,i:\tk\tv\nbare\n' step console-producer --topic plain --sync --reader-property parse.key=true \
        --reader-property parse.headers=true --reader-property ignore.error=true --request-required-acks 1 --request-timeout-ms 30000
    input='no key\n' step console-producer --topic plain --sync --property parse.key=true
    input='a\t1\nb\t2\nc\t3\nd\t4\n' step console-producer --topic placed --sync --property parse.key=true
    step get-offsets --topic 'pla.*'
    step get-offsets --topic placed --partitions 0,2 --time earliest
    step get-offsets --topic no
    step "${read[@]}" --from-beginning --max-messages 9 "${all[@]}" --property null.literal=-
    step "${read[@]}" --from-beginning --max-messages 3 --group readers
    step consumer-groups --describe --group readers
    step "${read[@]}" --from-beginning --max-messages 2 --group readers --property print.key=true --property 'key.separator= = '
    step "${read[@]}" --partition 0 --offset 7 --max-messages 1
    step "${read[@]}" --partition 0 --timeout-ms 300
    step console-consumer --include 'pl.in' --from-beginning --max-messages 1
    step consumer-groups --describe --group readers --state
    step consumer-groups --describe --group readers --members
    step configs --alter --group readers --add-config share.delivery.count.limit=3
    step configs --describe --entity-type groups --entity-name readers
    step configs --alter --group readers --delete-config share.delivery.count.limit
    step consumer-groups --describe --group no
    step consumer-groups --delete --group no
    step consumer-groups --delete --group readers
}

console_scenario() {
    local read=(console-consumer --topic plaza1 --partition 0) package=org.apache.kafka.common.serialization type
    local send=(console-producer --topic plaza1 --sync --request-timeout-ms 30000 --property parse.headers=true --property schema.registry.url=x)
    step topics --create --topic plaza1
    input='a:1|b:2||\tAAAA\n' step "${send[@]}" --property 'headers.separator=\|' --socket-buffer-size -1 --max-memory-bytes 9000000
    input='a:1 ; b:2,c:\tAAAAAAAA\n' step "${send[@]}" --property 'headers.separator=\s*[;,]\s*' --message-send-max-retries 0
    input='a:1,\t0\\00\n' step "${send[@]}" --max-partition-memory-bytes 0 --metadata-expiry-ms 900000
    input='a:1,,b:2\tv\n' step "${send[@]}"
    step console-consumer --include 'plaza\d' --from-beginning --max-messages 3 --timeout-ms -1 --property print.headers=true \
        --property print.delivery=true --property print.epoch=false --property idle=1 --property "headers.deserializer=$package.BytesDeserializer" \
        --consumer-property partition.assignment.strategy=org.apache.kafka.clients.consumer.RoundRobinAssignor \
        --consumer-property max.poll.interval.ms=30000 --consumer-property fetch.max.bytes=50000
    for type in Float Double Bytes; do
        step "${read[@]}" --offset 0 --max-messages 3 --skip-message-on-error --value-deserializer "$package.${type}Deserializer" \
            --consumer-property auto.offset.reset=none
    done
    step "${read[@]}" --offset 0 --max-messages 1 --value-deserializer "$package.LongDeserializer"
    step "${read[@]}" --offset 0 --max-messages 1 --formatter org.apache.kafka.tools.consumer.NoOpMessageFormatter
    step topics --delete --topic plaza1
}

offsets_scenario() {
    local any_order=yes reset=(consumer-groups --reset-offsets --group r) other='a "long", odd name' way
    step "${reset[@]}" --topic plain --shift-by 1
    step "${reset[@]}" --topic plain --to-current --dry-run
    step "${reset[@]}" --topic plain --topic placed:0,2 --to-offset 3 --execute
    for way in to-earliest to-latest shift-by={-2,99} to-offset=-1 by-duration={P1DT1H,PT0S} \
        to-datetime={2020-01-01T00:00:00.000,2999-01-01T00:00:00.000+02:00} to-current; do
        step "${reset[@]}" --all-topics "--$way"
    done
    step "${reset[@]}" --topic placed --to-latest --export
    cp out "$side.one.csv"
    step "${reset[@]}" --group "$other" --topic plain --to-offset 5 --export
    cp out "$side.two.csv"
    step "${reset[@]}" --from-file kafka.one.csv --execute
    step "${reset[@]}" --group "$other" --from-file kafka.two.csv --execute
    step "${reset[@]}" --group "$other" --all-topics --to-current
    refused=yes step consumer-groups --reset-offsets --group no --from-file kafka.two.csv
    refused=yes step "${reset[@]}" --topic plain:7 --to-earliest --execute
    step "${reset[@]}" --topic plain --to-earliest --to-latest
    step "${reset[@]}" --topic plain --to-earliest --dry-run --execute
    step consumer-groups --delete-offsets --group r --topic plain --topic placed:1
    refused=yes step consumer-groups --delete-offsets --group no --topic plain
    step consumer-groups --describe --group r
    step consumer-groups --reset-offsets --all-groups --all-topics --to-earliest --execute --export
    step consumer-groups --delete --group r
    step consumer-groups --delete --group "$other"
}

configs_scenario() {
    step configs --alter --topic plain --add-config 'retention.ms=5000000,cleanup.policy=[compact,delete]'
    step configs --describe --entity-type topics --entity-name plain
    step configs --alter --entity-type topics --entity-name plain --delete-config retention.ms
    step configs --describe --topic plain --all
    step configs --describe --topic no
    step configs --alter --topic no --add-config retention.ms=1
    step configs --alter --entity-type brokers --entity-default --add-config log.retention.ms=100000000
    step configs --describe --entity-type brokers
    step configs --alter --broker-defaults --delete-config log.retention.ms
    step configs --alter --user ann --add-config 'SCRAM-SHA-256=[iterations=8192,password=secret]'
    step configs --alter --entity-type users --entity-name ann --add-config 'SCRAM-SHA-512=[password=secret]'
    step configs --describe --entity-type users
    step configs --alter --user ann --delete-config SCRAM-SHA-256
    step configs --alter --user ann --delete-config SCRAM-SHA-512
    step configs --alter --user ann --delete-config SCRAM-SHA-512
    step configs --describe --user ann
}

acls_scenario() {
    local any_order=yes
    step acls --add --allow-principal User:ann --operation DescribeConfigs --topic orders
    step acls --add --deny-principal User:eve --deny-host 192.0.2.1 --cluster
    step acls --add --allow-principal User:bob --producer --consumer --topic pay --group g --transactional-id t \
        --resource-pattern-type prefixed
    step acls --add --allow-principal=User:{cy,di} --producer --idempotent --topic orders
    step acls --list
    step acls --list --topic payments --resource-pattern-type match
    step acls --list --principal User:ann
    step acls --remove --force --allow-principal User:cy --operation write --operation CREATE --topic orders
    step acls --list --topic orders
    step acls --remove --force --topic orders --topic pay --group g --transactional-id t --resource-pattern-type any
    step acls --remove --force --cluster
    step acls --list
}

# Runs a command that changes nothing with both tools.
compare() {
    side=kafka run "$@" > expected
    side=topicfs run "$@" > got
    check_equal "kafka-$*" "$(< expected)" "$(< got)"
}

mount=yes # A transaction is left open in .tx.
start_node group.initial.rebalance.delay.ms=0 authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
    super.users=User:ANONYMOUS
kcat -L -b "$BOOTSTRAP" > /dev/null
steps=()
for side in kafka topicfs; do
    step_count=0
    topics_scenario
    records_scenario
    offsets_scenario
    console_scenario
    configs_scenario
    acls_scenario
    step topics --delete --topic 'a.b,pla.*'
    step topics --list --exclude-internal
done
for number in "${!steps[@]}"; do
    check_equal "${steps[number]}" "$(< "kafka.$number")" "$(< "topicfs.$number")"
done

produce live 0 <<< $'one\ntwo'
kcat -q -u -b "$BOOTSTRAP" -X auto.offset.reset=earliest -X auto.commit.interval.ms=600000 -G live live > consumed &
member=$!
check 'a member reads' wait_for 30 grep -q two consumed
for view in offsets members state; do
    compare consumer-groups --bootstrap-server "$BOOTSTRAP" --describe --group live "--$view"
    compare consumer-groups --bootstrap-server "$BOOTSTRAP" --describe --group live "--$view" --verbose
done
compare consumer-groups --bootstrap-server "$BOOTSTRAP" --delete --group live
refused=yes compare consumer-groups --bootstrap-server "$BOOTSTRAP" --reset-offsets --group live --topic live --to-earliest --execute
refused=yes compare consumer-groups --bootstrap-server "$BOOTSTRAP" --delete-offsets --group live --topic live
kcat -P -b "$BOOTSTRAP" -t live -X enable.idempotence=true <<< three
compare transactions --bootstrap-server "$BOOTSTRAP" describe-producers --topic live --partition 0
any_order=yes compare consumer-groups --bootstrap-server "$BOOTSTRAP" --list
compare consumer-groups --bootstrap-server "$BOOTSTRAP" --list --state stable
compare consumer-groups --bootstrap-server "$BOOTSTRAP" --list --state stable --type classic
compare consumer-groups --validate-regex 'a\d+'
kill "$member"

has_open_transaction() {
    side=topicfs run transactions --bootstrap-server "$BOOTSTRAP" describe-producers --topic live --partition 0 | grep -Eq $'\t3 *\t$'
}
exec 5>> "$MOUNT/.tx"
echo '{"topic":"live","payload":"open"}' >&5
check 'an open transaction is shown' wait_for 10 has_open_transaction
produce live 0 <<< behind
check_equal 'and aborted' 'status 0' "$(side=topicfs run transactions --bootstrap-server "$BOOTSTRAP" abort --topic live --partition 0 --start-offset 3)"
check_equal 'so readers go on' behind "$(kcat -C -q -e -b "$BOOTSTRAP" -t live -o 3)"
echo abort >&5
exec 5>&-
compare broker-api-versions --bootstrap-server "$BOOTSTRAP"
compare cluster cluster-id --bootstrap-server "$BOOTSTRAP"
compare metadata-quorum --bootstrap-server "$BOOTSTRAP" describe --status
stop_node
compare broker-api-versions --bootstrap-server "$BOOTSTRAP"
finish
