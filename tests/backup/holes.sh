#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A single node loses segments that the backup must not fill. Its backup and its standby keep their copies, also after the loss is accepted.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/mirror.bash"
. "$source_root/tests/mirror/copies.bash"
. "$source_root/tests/crash/holes.bash"
causes damage 'it removes segments and changes cached pieces'

data=$TEST_DIR/old/data
settings=("topicfs.backup.url=$TEST_DIR/bucket" topicfs.backup.interval.ms=300 topicfs.backup.piece.bytes=20000
    log.retention.check.interval.ms=200)

backup() {
    timeout $((60 * ${PATIENCE:-1})) "$TOPICFS" backup "$@" --bootstrap-server "${site_address[old]}" >> "$TEST_DIR/told"
}

# restores TOPIC COUNT [OPTION...]
restores() {
    local copy=copy$((++copies))
    backup restore --topic "$1" --as "$copy" "${@:3}" && cmp <(seq 0 $(($2 - 1))) "$old/$copy/0"
}
copies=0

held_checkpoint() {
    sed -n 's/^backup ahead: .*in checkpoint \([0-9A-Za-z.-]*[0-9a-z]\).*/\1/p' "$old/.health"
}

has_pieces() {
    [ "$(find "$TEST_DIR"/bucket/*/pieces -type f 2> /dev/null | wc -l)" -ge "$1" ]
}

mkdir "$TEST_DIR/bucket"
site_start old "${settings[@]}"
site_start new
MOUNT=$old
make_segmented pieces && fill pieces 0 2000
check 'a topic has a piece' wait_for 20 has_pieces 1
make_segmented compacted cleanup.policy=compact min.compaction.lag.ms=3600000ms && fill compacted 0 500
for topic in tails behind sound; do make_segmented $topic && fill $topic 0 500; done
make_segmented tiered remote.storage.enable=true local.retention.ms=1ms && fill tiered 0 500
check 'the standby starts' at new mirror start old
check 'and copies' is_copied pieces compacted tails behind
check 'it pauses' at new mirror pause old
fill behind 500 800
check 'all is saved' backup now

check 'a tiered topic leaves the disk' wait_for 30 test ! -e "$data/tiered-0/00000000000000000400.log"
flip() { printf '\377' | dd of="$1" bs=1 seek=500 conv=notrunc status=none; }
renumber() { printf '\1' | dd of="$1" bs=1 seek=7 conv=notrunc status=none; }
shorten() { truncate -s 100 "$1"; }
by_file() { cut -f 2 "$old/tiered/.kv/0"; }
by_port() { kcat -C -q -e -b "${site_address[old]}" -t tiered -p 0 -X fetch.wait.max.ms=10 -X check.crcs=true -f '%o\n'; }
check_equal 'and is read from the bucket' "$(seq 0 499)" "$(by_port 2>&1)"
for spoil in flip renumber shorten; do
    for reader in by_port by_file; do
        for file in "$data"/bucket.cache/*; do [ -e "$file" ] && $spoil "$file"; done
        check_equal "a cached piece is fetched again: $spoil, $reader" "$(seq 0 499)" "$($reader 2>&1)"
    done
done

# The backup fills no records from before an accepted loss.
site_stop old
for topic in pieces compacted tails; do lose_segments "$data/$topic-0" 0; done
lose_segments "$data/behind-0" 600
site_start old
for topic in pieces compacted tails behind; do check "without the backup, $topic accepts a first loss" accept_as_told $topic; done

site_stop old
for topic in pieces compacted tails; do check "$topic loses its first segments" lose_segments "$data/$topic-0" 0 100 200; done
lose_segments "$data/behind-0" 600
site_start old "${settings[@]}"
check 'the standby resumes' at new mirror start old
fill pieces 2000 2100
for topic in compacted tails sound; do fill $topic 500 600; done
declare -A count=([pieces]=2100 [compacted]=600 [tails]=600 [sound]=600)
check 'the backup goes on' backup now
check 'the checkpoint of the first losses is released' backup repair --give-up "$(held_checkpoint)"
for topic in "${!count[@]}"; do
    check "it has all of $topic" restores "$topic" "${count[$topic]}"
    check 'so has the standby' wait_for 20 prints "$(seq 0 $((count[$topic] - 1)))" cat "$new/$topic/0"
done
check 'a copy that lacks the lost records stops there' wait_for 20 status_has 'behind.*damaged batch.* 600'
check_equal 'and skips nothing' '0 600' "$(ask new ends behind)"

check 'the backup leaves such a hole' wait_for 30 health_has '^damaged: pieces/0 .*the backup cannot put them back'
check 'a loss that pieces cover is accepted' accept_as_told pieces
fill pieces 2100 3500
check 'the backup goes on' backup now
check 'and its newest checkpoint still has the records' restores pieces 3500
check 'so no checkpoint is held' health_lacks '^backup ahead'
for topic in tails compacted; do
    check "the loss in $topic is accepted" accept_as_told $topic
    check '.health names a checkpoint' wait_for 20 health_has "^backup ahead: $topic/0"
    checkpoint=$(held_checkpoint)
    fill $topic 600 2000
    check 'the backup goes on' backup now
    check '.health names the lost offsets, and no released loss' \
        health_has "^backup ahead: $topic/0 has lost records below offset 300, .*accepted in $topic/0@0:300;"
    check 'the backup is pruned' backup prune --before -0s
    check 'the checkpoint has the lost records' restores $topic 600 --checkpoint "$checkpoint"
    check 'it can be released' backup repair --give-up "$checkpoint"
    check 'the standby has all records' wait_for 20 prints "$(seq 0 1999)" cat "$new/$topic/0"
done
check 'the last loss is accepted' accept_as_told behind
check 'and the standby goes on behind it' wait_for 30 prints "$(seq 0 599; seq 700 799)" cat "$new/behind/0"

site_stop old
site_start old
make_segmented unsaved && fill unsaved 0 500
site_stop old
lose_segments "$data/unsaved-0" 200
site_start old "${settings[@]}"
fill sound 600 700
check 'a hole that was never saved is found' wait_for 30 health_has '^damaged: unsaved/0'
check_error 'so a save does not succeed' unsaved/0 backup now --timeout $((3 * ${PATIENCE:-1}))
check 'but the other topics are saved' restores sound 700
check 'that loss is accepted' accept_as_told unsaved
check 'and the backup is complete again' backup now
finish
