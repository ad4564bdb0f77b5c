#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The first lines of the README and of install.md print what the trials of a release will expect.
if [ -z "${STEPS_INSIDE:-}" ] && [ "$(id -u)" -eq 0 ]; then STEPS_INSIDE=1 exec unshare --net "$0"; fi
. "$(dirname "$0")/../harness.sh"
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for a network of its own"
needs ip kcat

# follow PAGE [HEADING]
follow() {
    # shellcheck disable=SC2016 # For the inner shell.
    PATH=$TEST_DIR/bin:$PATH env -C "$MOUNT" bash -c '. "$1"; replay_block "${@:2}"' - "$source_root/examples/release/follow.sh" "$@"
}

mkdir "$TEST_DIR/bin"
ln -s "$(realpath "$TOPICFS")" "$TEST_DIR/bin/topicfs"
ip link set lo up
PORT=9092
start_node
check "the README's first lines" follow "$source_root/README.md"
check 'a record and a pipe' follow "$source_root/examples/install.md" 'A record and a pipe'
stop_node
rm -r "$TEST_DIR/data"
start_node
check 'the same through the port' follow "$source_root/examples/install.md" 'Without a mount'
stop_node
finish
