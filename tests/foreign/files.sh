#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `topicfs mount`: a cluster read through a Kafka client is the same files, for programs of every kind.
# shellcheck disable=SC2012 # The listings are the subject.
. "$(dirname "$0")/../harness.sh"
needs kcat busybox coreutils rsync tar

prod=$TEST_DIR/prod
trap 'umount -l "$prod" 2> /dev/null; clean_up' EXIT
mount_prod() {
    "$TOPICFS" mount "$@" "$BOOTSTRAP" "$prod"
}

gone() {
    ! grep -q " $prod " /proc/self/mounts && ! pgrep -f "topicfs mount.* $prod\$" > /dev/null
}

start_node
mkdir "$prod" "$MOUNT/orders" "$MOUNT/empty" "$MOUNT/%2Ehidden"
touch "$MOUNT/orders/1"
seq -f 'order %g' 20000 >> "$MOUNT/orders/0"
printf '%s\t%s\n' ann paid '\N' open >> "$MOUNT/orders/.kv/1"
echo '{"key":"eve","payload":null,"headers":["trace","1f","trace",null]}' >> "$MOUNT/orders/.json/1"

check 'it is mounted' mount_prod -o ro
check_equal 'topics are listed' '%2Ehidden empty orders' "$(cd "$prod" && ls -A | LC_ALL=C sort | paste -sd ' ')"
check_equal 'and what is in them' '.bin .info .json .kv 0 1' "$(ls -A "$prod/orders" | LC_ALL=C sort | paste -sd ' ')"
for program in cat 'busybox cat' 'coreutils cat' 'tail -n +1' 'dd status=none if='; do
    # shellcheck disable=SC2086 # The command's words; dd wants no blank.
    case $program in dd*) copy=$(dd status=none if="$prod/orders/0" | cksum) ;; *) copy=$($program "$prod/orders/0" | cksum) ;; esac
    check_equal "$program reads all" "$(cksum < "$MOUNT/orders/0")" "$copy"
done
for view in .kv .json .parsed .bin; do
    check_same "$view is the same" "$MOUNT/orders/$view/1" <(cat "$prod/orders/$view/1")
done
check_empty 'an empty partition is empty' cat "$prod/empty/0"
check_equal 'wc counts' 20000 "$(wc -l < "$prod/orders/0")"
check_equal 'the last lines' $'order 19999\norder 20000' "$(tail -n 2 "$prod/orders/0")"
check_equal 'a place' 'order 20000' "$(cat "$prod/orders/0@-1")"
check_equal 'a range' $'order 2\norder 3' "$(cat "$prod/orders/0@1:3")"
check_equal 'a time' 20000 "$(wc -l < "$prod/orders/0@-1h")"
check_equal '.info tells how far it reaches' $'0\t20000' "$(sed -n 2p "$prod/orders/.info" | cut -f 5-)"
check_error 'other names are not there' 'No such file' cat "$prod/orders/2"
check_error 'nor other topics' 'No such file' ls "$prod/nothing"
check_error 'nothing is written' 'Read-only file system' touch "$prod/orders/2"
check_error 'and no topic is made' 'Read-only file system' mkdir "$prod/new"

timeout 20 cat "$prod/orders/.follow/0" > "$TEST_DIR/followed" &
follower=$!
tail -n 1 -f "$prod/orders/0" > "$TEST_DIR/tailed" &
tail=$!
wait_for 10 grep -q 'order 20000' "$TEST_DIR/tailed"
has_followed() {
    echo next >> "$MOUNT/orders/0"
    grep -q next "$TEST_DIR/followed"
}
check 'a follower gets new records' wait_for 10 has_followed
check 'and so does tail -f' wait_for 10 grep -q next "$TEST_DIR/tailed"
check_equal 'which repeats nothing' 1 "$(grep -c 'order 20000' "$TEST_DIR/tailed")"
check 'a reader that waits can be stopped' kill "$follower"
kill "$tail"
wait "$follower" "$tail" 2> /dev/null
check 'it is unmounted' wait_for 10 umount "$prod"
detach_copies "$prod"
check 'and its program ends' wait_for 10 gone

check 'it knows sizes when told to' mount_prod -o sizes
check_equal 'ls has them' "$(stat -c %s "$MOUNT/orders/0")" "$(stat -c %s "$prod/orders/0")"
rsync -a "$prod/orders/" "$TEST_DIR/rsync/"
check_same 'rsync copies' "$MOUNT/orders/.json/1" "$TEST_DIR/rsync/.json/1"
mkdir "$TEST_DIR/tar"
tar -C "$prod" -c orders | tar -C "$TEST_DIR/tar" -x
check_same 'and tar' "$MOUNT/orders/0" "$TEST_DIR/tar/orders/0"
check_same 'also .info' "$prod/orders/.info" "$TEST_DIR/tar/orders/.info"
wait_for 10 umount "$prod"

mkdir "$MOUNT/committed"
printf '%s\n' '{"topic":"committed","payload":"one"}' commit > "$MOUNT/.tx"
live=$BOOTSTRAP
choose_port # Nobody listens there.
for key in bootstrap.servers metadata.broker.list; do
    printf '%s\n' "$key=$BOOTSTRAP" enable.partition.eof=false > "$TEST_DIR/client"
    check "the command line wins over $key" "$TOPICFS" mount -F "$TEST_DIR/client" "$live" "$prod"
    check_equal 'and a partition ends, whatever the file says' $'one\n0' "$(timeout 20 cat "$prod/committed/0"; echo $?)"
    wait_for 10 umount "$prod"
done
# Tests timeo: the start gives up after it.
check_error 'a cluster that does not answer is named' 'Connection refused' mount_prod -o timeo=1
rmdir "$PORT_RESERVATION"
check 'rw is accepted' "$TOPICFS" mount -o rw "$live" "$prod"
check_error 'and the mount stays read-only' 'Read-only file system' mkdir "$prod/new"
wait_for 10 umount "$prod"
check_error 'a wrong property is refused' 'No such configuration property' "$TOPICFS" mount -X nothing=1 a:9092 "$prod"
printf 'security.protocol=plaintext\n# a comment\n\nsasl.username\n' > "$TEST_DIR/client"
check_error 'with its line' 'client, line 4: "sasl.username" is not KEY=VALUE' "$TOPICFS" mount -F "$TEST_DIR/client" a:9092 "$prod"
stop_node
finish
