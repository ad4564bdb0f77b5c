# SPDX-License-Identifier: Apache-2.0
# The common part of tests/mount/kinds*.sh. Source it after harness.sh.
# shellcheck shell=bash disable=SC2154 # The harness sets the variables.

needs python3 kcat
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root, to call as other users"
: "${LIST_KINDS:=$(dirname "$TOPICFS")/../../tests/fs/list_kinds}"
export TOPICFS_FAR=$TOPICFS # The second node always runs as root.

# $1: root, service, container or upgrade. The other arguments name the parts to run; the default is all.
test_kinds() {
    local ports=() way=$1
    shift
    reservations=()
    trap 'rmdir "${reservations[@]}"; clean_up' EXIT
    for _ in node logins other_node; do
        choose_port
        ports+=("$PORT") reservations+=("$PORT_RESERVATION")
    done
    chmod 755 "$TEST_DIR"
    mkdir -p "$MOUNT" "$TEST_DIR/data"
    "$LIST_KINDS" > "$TEST_DIR/kinds" || fail 'the table of kinds is listed'
    PYTHONPATH=$source_root/tests/mount python3 -B -u -m kinds "$way" "$TOPICFS" "$TEST_DIR" "${ports[@]}" "$@" ||
        fail "$way: every kind of file has every property"
    finish
}

# $1: the source of the records, local or node.
test_upgrade() {
    # shellcheck source=/dev/null
    release=$(awk 'END { print $1 }' "$source_root/tests/releases.txt") . "$source_root/tests/released.sh"
    export TOPICFS_NEW=$TOPICFS TOPICFS_FAR=$TOPICFS_OLD
    TOPICFS=$TOPICFS_OLD
    test_kinds upgrade "$1"
}
