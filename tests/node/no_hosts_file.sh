#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The commands reach localhost on a minimal system, where /etc/hosts does not name it.
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
unshare --mount true 2> /dev/null || skip_all "$TEST_NAME: needs the right to make a mount namespace"

echo 'hosts: files' > "$TEST_DIR/nsswitch.conf"
without_hosts() {
    # shellcheck disable=SC2016 # For the inner shell.
    unshare --mount sh -ec 'mount --bind /dev/null /etc/hosts; mount --bind "$0" /etc/nsswitch.conf; exec "$@"' \
        "$TEST_DIR/nsswitch.conf" "$@"
}

start_node
mkdir "$MOUNT/quiet"
echo hello >> "$MOUNT/quiet/0"
check_not 'the name is unknown' without_hosts getent ahosts localhost
check 'a pipe runs' without_hosts "$TOPICFS" pipe -b "localhost:$PORT" quiet loud --view values --until-end -- tr '[:lower:]' '[:upper:]'
check_equal 'and files reads its result' HELLO "$(without_hosts "$TOPICFS" files -b "localhost:$PORT" cat loud/0)"
finish
