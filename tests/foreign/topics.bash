# SPDX-License-Identifier: Apache-2.0
# The checks of topics and settings that hold against every cluster. Read it after mounts.bash.
#
#   check_topics LABEL BROKERS TOPIC [OPTIONS]   mounts twice; OPTIONS, such as ",compat", are added to -o
# shellcheck shell=bash

topics_error_says() {
    check "$1" grep -qF -- "$3" "$2/.errors"
}

topics_lists() {
    [ "$(find "$1" -maxdepth 1 -name "$2" -printf %f)" = "$3" ]
}

topics_file_says() {
    [ "$(cat "$1" 2> /dev/null)" = "$2" ]
}

check_topics() {
    local on=$1 brokers=$2 name=$3 options=${4:-}
    local here=$TEST_DIR/$name-here there=$TEST_DIR/$name-there saved=$TEST_DIR/$name-saved
    local topic=$here/$name config=$here/$name/.config held
    mount_remote "$name-here" "$brokers" -o "write,rmdir=any$options"
    mount_remote "$name-there" "$brokers" -o "write$options"

    check_not "$on: a look-up makes no topic" test -e "$there/$name"
    check "$on: mkdir makes a topic" mkdir "$topic"
    check "$on: it takes a record at once" append_line "$topic/0" first
    check "$on: another mount finds it by name" wait_for 5 test -d "$there/$name"
    check_error "$on: it cannot be made twice" 'File exists' mkdir "$there/$name"
    check "$on: touch adds a partition" touch "$topic/1"
    check_equal "$on: it is listed at once" '0 1' "$(cd "$topic" && echo *)"
    check "$on: the total can be written" append_line "$config/partitions" 3
    check "$on: another mount finds the new partition" wait_for 5 append_line "$there/$name/2" second
    check_error "$on: partitions are not taken away" 'Invalid argument' append_line "$config/partitions" 1

    check "$on: a setting takes units" append_line "$config/retention.ms" 2d
    check_equal "$on: and shows at once" 172800000 "$(cat "$config/retention.ms")"
    check "$on: another mount shows it" wait_for 5 topics_file_says "$there/$name/.config/retention.ms" 172800000
    check_error "$on: a wrong value fails the write" 'Invalid argument' append_line "$config/cleanup.policy" shred
    topics_error_says "$on: with the cluster's reason" "$here" 'cleanup.policy'
    check_error "$on: an unknown key is refused" 'Invalid argument' append_line "$config/retention.mss" 1
    check "$on: a setting is reset" append_line "$config/segment.ms" default
    check_equal "$on: and shows the cluster's default" 604800000 "$(cat "$config/segment.ms")"
    check_error "$on: replicas are not moved" 'not permitted' append_line "$config/replication.factor" 2

    check_error "$on: rmdir keeps a topic with records" 'not empty' rmdir "$there/$name"
    topics_error_says "$on: and names the option" "$there" '-o rmdir=any'
    check "$on: cp -r saves a topic" cp -r "$topic" "$saved"
    exec {held}>> "$there/$name/0"
    check "$on: rmdir=any deletes it" rmdir "$topic"
    check "$on: cp -r brings it back at once" cp -r "$saved" "$topic"
    check "$on: with its records and settings" diff -r "$saved" "$topic"
    check_error "$on: a file of the deleted topic is stale" 'Stale file handle' bash -c "echo late >&$held"
    exec {held}>&-
    check "$on: the other mount shows the new topic" wait_for 5 topics_file_says "$there/$name/0" first
    check "$on: it is deleted again" rmdir "$topic"
    check "$on: and leaves the other mount's listing" wait_for 5 topics_lists "$there" "$name" ''
    check "$on: the default rmdir deletes an empty topic" bash -c "mkdir '$there/$name' && rmdir '$there/$name'"
    unmount_remote "$name-here"
    unmount_remote "$name-there"
}
