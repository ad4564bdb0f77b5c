# SPDX-License-Identifier: Apache-2.0
# Shared by the tests of offsets, rules and schemas. Their mirror is called `old`, and runs at $BOOTSTRAP.
# shellcheck shell=bash
# shellcheck source=tests/clients/connect.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../clients/connect.sh"
# shellcheck source=tests/clients/python/prepare.sh
. "$source_root/tests/clients/python/prepare.sh"
# shellcheck source=tests/mirror/mirror.bash
. "$source_root/tests/mirror/mirror.bash"
needs kcat
# shellcheck disable=SC2034 # The harness reads it.
mount=yes
cd "$TEST_DIR" || exit 1

offsets() {
    "$environment/bin/python" "$source_root/tests/mirror/state/offsets.py" "$@"
}

# prints EXPECTED COMMAND...
prints() {
    [ "$("${@:2}" 2> /dev/null)" = "$1" ]
}

status_has() {
    mirror status old | grep -q -- "$1"
}

# obstacle WORDS PATTERN [OPTION...]: a switch waits and names it. The switch is then ended by a pause.
obstacle() {
    local switch
    : > obstacles
    mirror switch old "${@:3}" > obstacles 2>&1 &
    switch=$!
    check "$1" wait_for 20 grep -q -- "$2" obstacles
    mirror pause old > /dev/null
    check_not 'and nothing switches' wait "$switch"
    sed 's/^/# /' obstacles
    mirror start old > /dev/null
}

# reader_start ADDRESS GROUP TOPIC: a member that reads and commits nothing. Sets $member.
reader_start() {
    : > member.log
    kcat -b "$1" -G "$2" -X client.id=till -X enable.auto.offset.store=false -X enable.auto.commit=false "$3" > /dev/null 2> member.log &
    member=$!
    wait_for 30 grep -q assigned: member.log
}

reader_stop() {
    kill "$member" && wait "$member"
}
