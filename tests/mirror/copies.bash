# SPDX-License-Identifier: Apache-2.0
# For the tests of copied partitions: the site `old` is the source, and `new` has the mirror. Read it after mirror.bash.
# shellcheck shell=bash disable=SC2034,SC2154

needs kcat python3
old=$TEST_DIR/old/mount new=$TEST_DIR/new/mount
one_coordinator=transaction.state.log.num.partitions=1

# ask SITE VERB TOPIC [NUMBER...]: see by_request.py.
ask() {
    python3 -S "$(dirname "${BASH_SOURCE[0]}")/by_request.py" "${site_address[$1]}" "${@:2}"
}

prints() {
    [ "$("${@:2}" 2> /dev/null)" = "$1" ]
}

# Waits until partition 0 of each topic has the same ends and bytes on both sites.
is_copied() {
    local wanted
    wanted=$(ask old digest "$*") && wait_for 20 prints "$wanted" ask new digest "$*"
}

status_has() {
    at new mirror status old > "$TEST_DIR/status" && grep -q -- "$1" "$TEST_DIR/status"
}
