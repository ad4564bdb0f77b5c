#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An entry of super.users that can match nobody is refused where Apache Kafka refuses it, and reported otherwise.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"

mount=no
rules_on=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
reported() { grep -o 'event=super_user_dead.* entry="[^"]*"' "$NODE_LOG" | cut -d '"' -f 2 | paste -s -d '|'; }

start_node "$rules_on" 'super.users=User:root; user:ann ;User:CN=bob,O=shop;'
stop_node
check_equal 'a misspelled entry is reported, and no other' user:ann "$(reported)"
: > "$NODE_LOG"
start_node "$rules_on" 'super.users=User:ann,User:bob'
stop_node
check_equal 'so are entries with a comma between them' User:ann,User:bob "$(reported)"

printf '%s\nsuper.users=User:ann;root\n' "$rules_on" > "$TEST_DIR/server.properties"
check_error 'an entry without a type stops the start' 'line 2: super.users: "root"' timeout 20 "$TOPICFS" -f --no-mount \
    -c "$TEST_DIR/server.properties" --override "log.dirs=$TEST_DIR/data" --override "listeners=PLAINTEXT://$BOOTSTRAP"
finish
