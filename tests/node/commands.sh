#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# All commands agree on the help, on mistakes, on -b and the client file, and on a node that does not answer.
limit_seconds=120
mount=no
. "$(dirname "$0")/../harness.sh"
needs jq
cd "$TEST_DIR" || finish

# says STATUS PATTERN ARGUMENT...
says() {
    local said status
    said=$("$TOPICFS" "${@:3}" 2>&1 < /dev/null)
    status=$?
    if [[ $status == "$1" && $said =~ $2 ]]; then pass "${*:3}"; else fail "${*:3}: status $status: ${said:0:500}"; fi
}
verbs_of() {
    "$TOPICFS" "$@" --help | sed -n '/^Commands/,/^$/s/^  \([a-z][a-z-]*\) .*/\1/p'
}

# ---- help and version ----
check_equal 'the help lists the commands' 'status files mount load pipe pipes backup mirror set-aside recover help version' "$(verbs_of | xargs)"
for command in '' status files mount load pipe pipes backup mirror set-aside recover; do
    says 0 "^Usage: topicfs $command" $command -h
    says 0 "^Usage: topicfs $command" $command help
    says 0 '^topicfs [0-9.]+$' $command version
    says 0 '^topicfs [0-9.]+$' $command --version
done
for command in files pipes backup mirror set-aside; do
    for verb in $(verbs_of $command); do
        "$TOPICFS" help $command "$verb" >> helps
        check "$command $verb has a help" grep -q "^Usage: topicfs $command $verb " helps
    done
done
check_not 'every help fits a terminal' grep '.\{81\}' helps <("$TOPICFS" -h) <("$TOPICFS" mount -h)
says 0 log.retention.ms help config
says 2 HOST:PORT files -b localhost:abc ls
says 2 HOST:PORT backup status -b localhost:abc
says 2 HOST:PORT mount -b localhost:abc "$TEST_DIR"
TOPICFS=$TOPICFS-tools says 0 kafka-topics -h
TOPICFS=$TOPICFS-tools says 0 '^topicfs-tools [0-9]' version

# ---- mistakes ----
says 2 "no such directory; the nearest command is 'status'" stauts
says 2 'unmounting stops it' stop
says 2 "is 'files'" file ls -b localhost
says 2 "is 'backup restore'" restore --topic orders
says 2 "is 'mirror'" help mirorr
says 2 "is 'cat'" files cta orders/0
says 2 "is 'restore'" backup resotre
says 2 "is 'switch'" mirror -b localhost swich old
says 2 "is 'discard'" set-aside discrad
says 2 'there are list, restore, discard' set-aside
says 2 'the nearest is --json' status --jsno
says 2 'option --overide; the nearest is --override' --overide a=b /mnt
says 2 'may mean --topic or --timeout' backup restore --t 5
says 2 'may mean --view or --version' pipe --v json
says 2 'takes no value' backup forget 1 --yes=no
says 2 'takes no --json' backup now --json
TOPICFS=$TOPICFS-tools says 2 "is 'kafka-topics'" kafka-topcis

# ---- a directory is a mount point, whatever its name ----
mkdir -p names/{status,help,version,files,mount,load,pipe,pipes,backup,mirror,set-aside,stauts}/full
cd names || finish
for name in *; do says 1 "names/$name.*not empty" "$name" --override "log.dirs=$TEST_DIR/unused"; done
says 2 'both a mount point and --no-mount' -f backup --no-mount
says 0 '^Usage: topicfs status' status -h
cd .. || finish
says 2 'both a mount point and --no-mount' --container made-by-the-node --no-mount

# ---- no node ----
asking=(status 'files ls' 'backup status' 'mirror list' 'set-aside list')
choose_port
users=$BOOTSTRAP reservation=$PORT_RESERVATION
trap 'rmdir "$reservation"; clean_up' EXIT
# all_fail PATTERN OPTION...: runs the commands side by side. After a long wait they would say "gave up".
all_fail() {
    local command pids=()
    for command in "${asking[@]}"; do
        read -ra words <<< "$command"
        { "$TOPICFS" "${words[@]}" "${@:2}"; echo "status $?"; } > "$command.out" 2>&1 &
        pids+=($!)
    done
    wait "${pids[@]}"
    for command in "${asking[@]}"; do check "$command: $1" grep -qzE "no node answers: $1.*status 1" "$command.out"; done
}
all_fail "$users: Connection refused.* -b " -b "$users"
choose_port
"$TOPICFS" mirror list -b "$BOOTSTRAP" --timeout 600 2> waiting &
first=$!
"$TOPICFS" files ls -b "$BOOTSTRAP" --timeout 600 &
second=$!
"$TOPICFS" backup now -b "$BOOTSTRAP" 2> ordering &
order=$!
check "a script's order waits for a node" wait_for 20 grep -q 'waiting for the cluster' ordering
kill $order
check '--timeout waits for a node' wait_for 20 grep -q 'waiting for the cluster' waiting

# ---- a node ----
bucket=$TEST_DIR/'a "bucket"'
mkdir "$bucket"
start_node "topicfs.backup.url=$bucket" "listeners=PLAINTEXT://$BOOTSTRAP,SASL_PLAINTEXT://$users" topicfs.insecure=true \
    'plain.sasl.jaas.config=PlainLoginModule required user_ann="se\\cret" user_bob="other";' \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer 'super.users=User:ann;User:ANONYMOUS'
check 'until it has started' wait $first
check 'and so does topicfs files' wait $second
says 0 '^$' files mkdir orders -b "$BOOTSTRAP"
says 0 "^health +ok.*in progress +nothing.*1 +$BOOTSTRAP +online +controller" -b "$BOOTSTRAP" status
check_equal 'the status as JSON' "true|$bucket|1|online|null|0" \
    "$("$TOPICFS" status --json -b "$BOOTSTRAP" | jq -r '.healthy, .backup.url, (.nodes[] | .id, .state, .rack), (.in_progress | length)' | paste -sd '|')"
for command in "${asking[@]}" 'mirror status' 'files stat orders/0'; do
    read -ra words <<< "$command"
    check_equal "$command --json prints one object" object "$("$TOPICFS" "${words[@]}" -b "$BOOTSTRAP" --json | jq -r type)"
done

printf '%s\r\n' "metadata.broker.list=$users" security.protocol=sasl_plaintext sasl.{mechanisms=PLAIN,username=ann,'password=se\cret'} > kcat.conf
printf '%s\r\n' "bootstrap.servers=$users" security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN own.key=1 \
    'sasl.jaas.config=PlainLoginModule required username="ann" password="se\\\\cret";' > java.properties
for command in "${asking[@]}"; do
    read -ra words <<< "$command"
    says 0 '' "${words[@]}" -F kcat.conf
    says 0 '' "${words[@]}" --command-config java.properties
    TOPICFS_CLIENT_CONFIG=kcat.conf says 0 '' "${words[@]}" -b "$users"
    TOPICFS_CLIENT_CONFIG=kcat.conf says 0 '' "${words[@]}" -b "$BOOTSTRAP"
done
says 1 'DESCRIBE' status -F kcat.conf -X sasl.username=bob -X sasl.password=other
says 1 "^topicfs files: $users" files ls -F kcat.conf -X sasl.password=wrong --timeout 600
says 1 "^topicfs status: $users" status -F kcat.conf -X sasl.password=wrong --timeout 600
all_fail "$users: .*login" -b "$users"
stop_node
finish
