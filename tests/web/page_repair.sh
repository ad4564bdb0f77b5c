#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# In a real browser, a user finds one customer's dead letters of one hour, which Python has produced, and sends them again.
limit_seconds=600
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/clients/cache.sh"
. "$source_root/tests/clients/python/prepare.sh"
needs chromium

suite_dir=$source_root/tests/clients prepare_python
start_http_node num.partitions=3 authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
echo secret > "$MOUNT/.users/ann/password"
printf '%s PREFIXED %s ALLOW %s * User:%s\n' TOPIC orders READ ann TOPIC orders WRITE ann TOPIC archive READ ann \
    TOPIC orders WRITE ANONYMOUS TRANSACTIONAL_ID open WRITE ANONYMOUS > "$MOUNT/.acls"
check 'the browser found the dead letters and sent them again' "$environment/bin/python" -B "$source_root/tests/page/visit_repair.py" \
    "$TEST_DIR" "$MOUNT" "${URL/:\/\//://ann:secret@}" "$BOOTSTRAP"
stop_node
finish
