#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The everyday tasks of the console, in a real browser: keys, emptying, groups, schemas, and menus that follow the rights.
limit_seconds=600
own_network=yes
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
needs chromium kcat python3

start_http_node topicfs.files.anonymous=true num.partitions=3 super.users=User:ANONYMOUS \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
check 'the browser went through all tasks' python3 -B "$source_root/tests/page/visit_tasks.py" "$TEST_DIR" "$MOUNT" "$URL" "$BOOTSTRAP"
stop_node
finish
