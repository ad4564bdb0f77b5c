#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A command removes secrets from its command line before it reads a file or waits for a node.
. "$(dirname "$0")/../harness.sh"
start_node
cd "$TEST_DIR" || exit 1
mkdir files
mkfifo settings

# check_hides PROGRAM WORD...: the command waits for its file of settings while the test looks at it.
check_hides() {
    "$@" 2>> said &
    exec 3> settings
    check "$2 still has a command line" grep -aq settings "/proc/$!/cmdline"
    check_not "${*:2} shows no secret" grep -aq sesame "/proc/$!/cmdline"
    kill -KILL $! && wait $! 2> /dev/null
    exec 3>&-
}
cluster=(--bootstrap-server "$BOOTSTRAP" --command-config settings)
check_hides "$TOPICFS" mount -F settings -X sasl.password=sesame "$BOOTSTRAP" files
check_hides "$TOPICFS" pipe "${cluster[@]}" -Xsasl.password=sesame in out -- cat
check_hides "$TOPICFS" status "${cluster[@]}" --property=sasl.password=sesame
check_hides "$TOPICFS" files write "${cluster[@]}" .users/ann/password sesame
check_hides "$TOPICFS-tools" kafka-configs "${cluster[@]}" --alter --user ann --add-config 'SCRAM-SHA-256=[password=sesame]'
check_hides "$TOPICFS-tools" kafka-console-consumer "${cluster[@]}" --topic t --consumer-property sasl.password=sesame
check_hides "$TOPICFS-tools" kafka-console-producer "${cluster[@]}" --topic t --producer-property=sasl.password=sesame
stop_node
finish
