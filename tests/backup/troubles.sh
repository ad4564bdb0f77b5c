#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The commands of "A BUCKET IN TROUBLE" in topicfs-backup(7), on three nodes. The bucket is read-only, full, replaced by an
# older copy, and moved from a directory to S3.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$(dirname "$0")/../crash/disk.sh"
. "$(dirname "$0")/s3_server.sh"
causes damage 'it puts an old copy of the bucket back'

disk=$TEST_DIR/disk bucket=$TEST_DIR/disk/bucket lines=$TEST_DIR/lines

# Runs the manual's command that matches $1, with further options. Sets $said and $status.
manual() {
    local words
    read -ra words < <(sed -n '/^# A BUCKET IN TROUBLE/,/^# [^A]/s/^    topicfs //p' "$source_root/examples/manual/topicfs-backup.7.md" |
        grep -m 1 -e "$1" | sed "s|/srv/backup|$bucket|; s|my-bucket|$S3_BUCKET|")
    [ ${#words[@]} -gt 1 ] || { fail "the manual has $1"; finish; }
    [ "${words[1]}" = copy ] || words+=(--bootstrap-server "$(address_of 2)")
    said=$("$TOPICFS" "${words[@]}" "${@:2}" 2>&1)
    status=$?
    echo "  ${words[*]:1:3}: $said"
}

check_status_3() {
    said=$("$TOPICFS" backup "$@" 2> /dev/null)
    check_equal "$1 names a copy that lacks checkpoints" '3 half copied' "$? $(grep -o 'half copied' <<< "$said")"
}

now() { "$TOPICFS" backup now --bootstrap-server "$BOOTSTRAP" > /dev/null; }
health_says() { grep -q -e "$1" "$one/.health"; }
has_no_trouble() { ! grep -q ^backup "$TEST_DIR"/[123]/mount/.health; }
has_shed() { [ "$(awk '$1 == 0 { print $12 }' "$one/$1/.info")" -ge "$2" ]; }
has_all() { cmp -s "$one/$1/0" "$lines" 2> /dev/null; }

add_records() {
    local topic
    seq -f '%099.0f' "$1" "$2" | tee -a "$lines" > "$TEST_DIR/new"
    for topic in orders kept late; do
        kcat -b "$BOOTSTRAP" -P -t "$topic" -p 0 -X batch.num.messages=50 -X enable.idempotence=true < "$TEST_DIR/new"
    done
}

cluster_open 3
mkdir "$disk"
mount -t tmpfs -o size=16m bucket "$disk"
trap 's3_clean_up; cluster_clean_up; harness_clean_up' EXIT # The cluster waits for all children.
mkdir "$bucket"
# Node 3 keeps all records on its disk, and leads nothing that is tiered.
cluster_start topicfs.audit=false min.insync.replicas=1 "topicfs.backup.url=$bucket" topicfs.backup.interval.ms=200 \
    topicfs.backup.piece.bytes=30000 log.local.retention.bytes=60000
member_stop 3
member_start 3 log.local.retention.bytes=-2
one=$(mount_of 1)
now
make_placed orders 1,2
make_placed kept 1,3
make_placed late 1,3
make_placed junk 1
for topic in orders kept late; do
    echo 50000 > "$one/$topic/.config/internal.segment.bytes"
    echo true > "$one/$topic/.config/remote.storage.enable"
done

# ---- read-only, and full ----

seq -f '%099.0f' 20000 > "$one/junk/0"
now
echo 1ms > "$one/junk/.config/retention.ms"
echo true > "$one/junk/.config/remote.storage.enable" # Retention looks at once.
check 'old records expire' wait_for 20 test ! -s "$one/junk/0"
now
wait_for 10 mount -o remount,ro "$disk" # It is busy while an object is written.
add_records 0 499
check 'a read-only bucket is named' wait_for 20 health_says 'the bucket is read-only'
mount -o remount,rw "$disk"
fill_disk "$disk/other"
add_records 500 1999
check 'a full bucket is named' wait_for 20 health_says 'the bucket is full'
manual prune
check_equal 'a prune keeps the checkpoints that are younger' '0 removed 0' "$status ${said:0:9}"
faketime=(/usr/lib/*/faketime/libfaketimeMT.so.1)
LD_PRELOAD=${faketime[0]} FAKETIME=+30d FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 manual prune --before -7d
check_equal 'also on a machine whose clock is a month ahead' '0 removed 0' "$status ${said:0:9}"
manual prune --before -0s
check 'after a prune of all, the backup catches up' now
rm "$disk/other"

# ---- an older copy ----

mkdir "$disk/old"
"$TOPICFS" backup copy "$bucket" "$disk/old"
add_records 2000 4999
for topic in orders kept late; do check "$topic leaves the leader's disk" wait_for 30 has_shed "$topic" 3500; done
now
member_stop 3
# A node that wrote between the two steps would keep the older copy from arriving.
for node in 1 2; do member_pause $node; done
rm -r "${bucket:?}"/*
check 'the older copy takes the place of the bucket' mv "$disk/old"/* "$bucket"
for node in 1 2; do member_resume $node; done
manual 'repair$'
check_equal 'a repair says that records are lost' 3 "$status"
check 'health names them' wait_for 10 health_says 'lacks orders/0, offsets [0-9]* to [0-9]*; .*--give-up orders/0'
read -r from to < <(sed -n 's|.*lacks orders/0, offsets \([0-9]*\) to \([0-9]*\);.*|\1 \2|p' "$one/.health")
manual give-up --give-up orders/1
check_equal 'records that are not named cannot be given up' 1 "$status"
manual give-up --give-up late
member_start 3 log.local.retention.bytes=-2
check 'a follower uploads what the leader lacks' wait_for 30 has_all kept
manual give-up
check_equal 'the order mends the backup' 0 "$status"
check 'health is ok' wait_for 20 has_no_trouble
check 'a replica that returns brings back what was given up' wait_for 30 has_all late
cat "$one/orders/0" > "$TEST_DIR/left"
unnamed_losses() {
    comm -3 "$lines" "$TEST_DIR/left" | awk -v from="$from" -v to="$to" '$1 < from || $1 > to'
}
check_empty 'only named records are gone' unnamed_losses
check 'kcat reads across the gap' cmp "$TEST_DIR/left" <(kcat -b "$BOOTSTRAP" -C -t orders -p 0 -e -q -o beginning)
check 'so does the follower' cmp "$TEST_DIR/left" "$(mount_of 2)/orders/0"

# ---- a move, after a restore that leaves the old records in the parent generation ----

now
for number in 1 2 3; do member_kill "$number"; done
start_node "topicfs.backup.url=$bucket" topicfs.audit=false
one=$MOUNT
check 'the mended backup is restored' "$TOPICFS" backup restore --bootstrap-server "$BOOTSTRAP"
now
child=$("$TOPICFS" backup status --bootstrap-server "$BOOTSTRAP" | sed -n 's/^generation *//p')
start_s3
start_s3_proxy
s3_proxy 'deny?method=PUT&match=checkpoints' > /dev/null
manual copy --to-override "topicfs.backup.s3.endpoint=$S3_PROXY"
check_equal 'an interrupted copy fails' 1 "$status"
check_error 'and offers no checkpoint' 'no checkpoint' "$TOPICFS" backup verify "s3://$S3_BUCKET/production"
echo newest | tee -a "$lines" >> "$one/kept/0"
now
stop_node
manual copy
check_equal 'the second copy completes it' 0 "$status"
mkdir -p "$disk/stranger/$(printf %032d 1)" && echo x > "$disk/stranger/$(printf %032d 1)/format"
check_error "another cluster's prefix is refused" 'another cluster' "$TOPICFS" backup copy "$bucket" "$disk/stranger"
rm "$bucket/$child"/checkpoints/*
check_status_3 verify "$bucket"
mv "$bucket" "$disk/half"
s3_proxy pass > /dev/null
start_node "${S3_SETTINGS[@]}" "topicfs.backup.s3.endpoint=$S3_PROXY" "topicfs.backup.url=s3://$S3_BUCKET/production" \
    topicfs.audit=false topicfs.backup.interval.ms=200
check 'the backup goes on in the new place' now
check_not 'which lacks nothing' grep 'job=check ' "$NODE_LOG"
check 'tiered records are read from there' has_all kept
check 'and the backup is sound' "$TOPICFS" backup verify "s3://$S3_BUCKET/production"
for fault in 'deny read-only' 'full full'; do
    s3_proxy "${fault% *}?method=PUT" > /dev/null
    echo more >> "$one/kept/0"
    check "S3: ${fault#* } is named" wait_for 20 health_says "the bucket is ${fault#* }"
done
stop_node
rm -r "$TEST_DIR/data"
start_node "topicfs.backup.url=$disk/half"
check_error 'a half copied bucket is not restored unasked' 'doubt records: the bucket is half copied' \
    "$TOPICFS" backup restore --bootstrap-server "$BOOTSTRAP"
check_status_3 restore --accept records --bootstrap-server "$BOOTSTRAP"
stop_node
finish
