#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Staging is restored beside an idle production, and writes to the same bucket. No command takes its data for production's.
# A topic that it has emptied comes back from the checkpoint that the restore names.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/mirror.bash"
needs kcat fusermount3
cd "$TEST_DIR" || finish
mkdir bucket files
settings=("topicfs.backup.url=$TEST_DIR/bucket" log.retention.check.interval.ms=200)

backup() { "$TOPICFS" backup "$@" -b "$BOOTSTRAP"; }
count() { records "$BOOTSTRAP" "$1" | wc -l; }
has_answered() { [ "$(find "bucket/$production/checkpoints" -type f | wc -l)" -gt "$checkpoints" ]; }
is_empty() { [ "$(count orders)" = 0 ]; }
advice_read() { read -ra advice < <(grep -om 1 -- '--checkpoint [^ ]* --keep-expired' said); }

site_start production "${settings[@]}"
seq 100 | at production produce orders 0
at production backup now > /dev/null
production=$(ls bucket)
checkpoints=$(find "bucket/$production/checkpoints" -type f | wc -l)
site_start staging "${settings[@]}"
check 'staging is restored' at staging backup restore
check 'the idle production answers with a checkpoint' wait_for 5 has_answered

at staging backup now > /dev/null
echo 7ms > staging/mount/orders/.config/retention.ms
check 'a short retention empties the topic of staging' at staging wait_for 10 is_empty
at staging backup now > /dev/null
check_not 'its restore is refused' eval 'at staging backup restore --topic orders --as back 2> said'
advice_read
check 'the advised options restore it' at staging backup restore --topic orders --as back "${advice[@]}"
check_equal 'with all records, and without that retention' '100 -1' "$(at staging count back) $(cat staging/mount/back/.config/retention.ms)"

check 'production restores its own topic' at production backup restore --topic orders --as own
check_equal 'with its own records' 100 "$(at production count own)"
for site in production staging; do check "$site prunes" at $site backup prune --before -0s; done
for generation in bucket/*/format; do
    generation=${generation%/*}
    check 'and the other keeps a sound backup' "$TOPICFS" backup verify bucket --generation "${generation#*/}"
done
site_kill production
site_stop staging

start_node "${settings[@]}"
both="(a copy), ${production:0:8} until"
check_error 'a restore names both' "$both" backup restore
check_error 'and so does that of a topic' "$both" backup restore --topic orders
check_error 'verify' "$both" "$TOPICFS" backup verify bucket
check_error 'and a mount' "$both" "$TOPICFS" mount ./bucket files
check 'the option chooses' backup restore --generation "${production:0:8}"
check_equal "production's records" 100 "$(count orders)"
backup now > /dev/null
stop_node

start_node "${settings[@]}" log.retention.ms=7ms
check "a short retention in the node's file empties the topic" wait_for 10 is_empty
backup now > /dev/null
check_not 'its restore is refused too' eval 'backup restore --topic orders --as back 2> said'
advice_read
check 'and the advice works' backup restore --topic orders --as back "${advice[@]}"
check_equal 'for good' '100 -1' "$(count back) $(cat "$MOUNT/back/.config/retention.ms")"
stop_node
finish
