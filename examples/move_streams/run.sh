#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Moves a running Kafka Streams application with exactly_once_v2 from Apache Kafka to topicfs, and checks its counts.
# Needs the package or examples/quickstart.sh's build; TOPICFS names another program. Maven fetches Kafka, unless
# KAFKA_LIBS names a directory with its jars. Everything else lies in a temporary directory.
set -euo pipefail
here=$(realpath "$(dirname "$0")")

program=${TOPICFS:-$here/../../build/broker/daemon/topicfs}
[ -n "${TOPICFS:-}" ] || [ -x "$program" ] || program=$(command -v topicfs || echo "$program")
read -ra ports <<< "${PORTS:-9492 9493 9494}"
old=127.0.0.1:${ports[0]} controller=127.0.0.1:${ports[1]} new=127.0.0.1:${ports[2]}

say() {
    printf '\n== %s\n' "$*"
}

refuse() {
    echo "run.sh: $*" >&2
    exit 1
}

# Repeats a command for up to three minutes, until it succeeds.
wait_for() {
    local deadline=$((SECONDS + 180))
    until "$@" 2> /dev/null; do
        [ $SECONDS -le $deadline ] || { tail -n 5 ./*.log >&2; refuse "gave up waiting for: $*"; }
        sleep 0.2
    done
}

answers() {
    kcat -L -m 1 -b "$1" > /dev/null
}

# Writes random words to the address $1. Further arguments are more words to choose from.
write_words() {
    shuf -r -n 20000 -e apple cherry lemon mango pear "${@:2}" > drawn
    cat drawn >> written
    kcat -P -b "$1" -t words -X enable.idempotence=true -X sticky.partitioning.linger.ms=0 < drawn
}

counts() {
    kcat -C -q -e -b "$1" -t counts -f '%k %s\n' | awk '{ last[$1] = $2 } END { for (word in last) print word, last[word] }' | sort
}

counts_are_right() {
    [ "$(counts "$1")" = "$(sort written | uniq -c | awk '{ print $2, $1 }')" ]
}

[ -x "$program" ] || refuse "there is no $program: install the package, or run examples/quickstart.sh"
program=$(realpath "$program")
hash javac mvn kcat 2> /dev/null || { apt-get update && apt-get install -y default-jdk-headless maven kcat; } ||
    refuse "a JDK, Maven and kcat are needed"
home=$(mktemp -d)
trap '{ jobs -p | xargs -r kill -KILL; wait; } 2> /dev/null || true; rm -rf "$home"' EXIT
libs=$(realpath -m "${KAFKA_LIBS:-$home/libs}")
cd "$home"
[ -d "$libs" ] || mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies -DoutputDirectory="$libs"
javac -proc:none -d . -cp "$libs/*" "$here/Count.java"
java=(java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx512M "-Djava.io.tmpdir=$home" -cp ".:$libs/*")

say "the application counts on Apache Kafka at $old"
cat > kafka.properties << END
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@$controller
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://$old,CONTROLLER://$controller
log.dirs=$home/kafka
num.partitions=3
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
END
"${java[@]}" kafka.tools.StorageTool format -t move-streams -c kafka.properties > kafka.log 2>&1
"${java[@]}" kafka.Kafka kafka.properties >> kafka.log 2>&1 &
wait_for answers "$old"
write_words "$old" plum
"${java[@]}" Count "$old" state > count.log 2>&1 &
application=$!
wait_for counts_are_right "$old"
counts "$old"

say "topicfs at $new mirrors Kafka, while the application runs"
mkdir mirrors
echo "bootstrap.servers=$old" > mirrors/old.properties
"$program" -f --no-mount --override "listeners=PLAINTEXT://$new" --override "log.dirs=$home/topicfs" \
    --override "topicfs.mirror.dir=$home/mirrors" \
    --override topicfs.http.listener=none --override topicfs.registry.listener=none > topicfs.log 2>&1 &
wait_for answers "$new"
"$program" mirror start old -b "$new"
write_words "$old"
wait_for counts_are_right "$new"

say "the application stops in the middle of its input, and the topics switch"
write_words "$old"
kill "$application"
wait "$application" || true # Java's status after a signal.
write_words "$old"
"$program" mirror switch old -b "$new"

say "the application goes on with the new address"
"${java[@]}" Count "$new" state >> count.log 2>&1 &
application=$!
write_words "$new"
wait_for counts_are_right "$new"

say "it also goes on without its local state, from the mirrored changelog"
kill "$application"
wait "$application" || true
rm -r state
"${java[@]}" Count "$new" state >> count.log 2>&1 &
write_words "$new" plum # Its last count was written on Kafka.
wait_for counts_are_right "$new"
counts "$new"
echo "each of the $(wc -l < written) words was counted once"
