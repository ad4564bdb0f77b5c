# SPDX-License-Identifier: Apache-2.0
# For the tests of what returns after a failover: the sites `east` and `west`. Read it after the harness.
# shellcheck shell=bash disable=SC2034,SC2154
. "$source_root/tests/mirror/mirror.bash"
. "$source_root/tests/mirror/copies.bash"

east=$TEST_DIR/east/mount west=$TEST_DIR/west/mount said=$TEST_DIR/said
settings=(topicfs.trash.anonymous=true offsets.topic.num.partitions=1 "$one_coordinator")

aside() { "$TOPICFS" set-aside -b "${site_address[east]}" "$@"; }
tell() { "$@" > "$said" 2>&1; }
# values SITE TOPIC
values() { at "$1" consume "$2" 0 | xargs; }

fail_over() {
    site_kill east
    check 'west takes over' at west mirror switch east --without-source
}

# The output of the switch is left in $said.
go_back() {
    site_start east "${settings[@]}"
    check 'east follows west' at east mirror start west
    check 'rewinds' at east mirror rewind west --topics '*'
    check 'and takes over again' tell at east mirror switch west
}
