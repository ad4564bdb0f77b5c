#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A journal in topicfs.journal.dir restores the newest records. A missing, foreign or old one is refused, and a moved one is found.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/refusal.sh"
causes damage 'it takes the journal away and cuts a segment'
causes stepping_back "it takes the journal's disk away"

data=$TEST_DIR/data journal=$TEST_DIR/journal
key=topicfs.journal.dir=$journal
segment=$data/orders-0/00000000000000000000.log

append() { echo "record $(wc -l < "$TEST_DIR/sent")" | tee -a "$TEST_DIR/sent" >> "$MOUNT/orders/0"; }
has_journal() { append && grep -qx topicfs.journal.files=2 "$data/meta.properties"; }
all_are_witnessed() { (( 16#$(cut -d' ' -f2 "$data/topicfs.witness") >= $(cat "$journal"/topicfs.journal.* | grep -ao orders-0 | wc -l) )); }
refuses() { refuses_to_start "$1" --override "$key"; }

restore() {
    rm -rf "$data" "$journal"
    cp -a "$TEST_DIR/killed"/{data,journal} "$TEST_DIR"
}

# check_restored WHAT [SETTING]
check_restored() {
    start_node "${@:2}"
    check_same "$1" "$TEST_DIR/sent" "$MOUNT/orders/0"
    stop_node
    check_equal 'no journal is left' 0 "$(find "$data" "$journal" -name 'topicfs.journal.*' | wc -l)"
}

check 'the directory must exist' refuses 'mount its disk'
key=topicfs.journal.dir=journal check 'and be absolute' refuses 'not an absolute path'
key=topicfs.journal.dir=$data check 'and lie outside the data' refuses 'outside log.dirs'
mkdir "$journal" "$TEST_DIR/killed"
: > "$TEST_DIR/sent"
start_node "$key"
check 'two nodes cannot share it' refuses_to_start "$journal is in use" --override "$key" --override "log.dirs=$TEST_DIR/second"
mkdir "$MOUNT/orders"
check 'the node makes a journal' wait_for 20 has_journal
check_not 'outside the data directory' compgen -G "$data/topicfs.journal.*"
append && append
size=$(stat -c %s "$segment")
cp -a "$journal" "$TEST_DIR/old"
for _ in {1..10}; do append; done
check 'the witness follows it' wait_for 20 all_are_witnessed
kill_node
truncate -s "$size" "$segment" # As a power cut may.
cp -a "$data" "$journal" "$TEST_DIR/killed"

check 'a start without the key is refused' refuses_to_start 'topicfs.journal.0 is missing'
check 'another node leaves the journal alone' refuses_to_start 'another node or run' --override "$key" --override "log.dirs=$TEST_DIR/second"
rm "$journal"/topicfs.journal.*
check 'an empty directory is refused' refuses 'topicfs.journal.0 is missing'
cp "$TEST_DIR/old"/topicfs.journal.* "$journal"
check 'so is an old copy' refuses 'an old copy'
cp "$TEST_DIR/killed/journal"/topicfs.journal.* "$journal"
sed -i 's/ 0/ 1/' "$data/topicfs.witness"
check 'and a damaged witness' refuses topicfs.witness
cp "$TEST_DIR/killed/data/topicfs.witness" "$data"
check_restored 'after these refusals the right journal restores the records' "$key"

cp "$TEST_DIR/old"/topicfs.journal.* "$journal"
cp "$TEST_DIR/killed/data/topicfs.witness" "$data" # The last run may have begun another journal.
check_restored 'files that a stop did not remove are no obstacle' "$key"

restore
mv "$journal"/topicfs.journal.* "$data"
check_restored 'a journal in the data directory is found in spite of the key' "$key"

restore
lost=$(sed -n s/topicfs.journal.id/topicfs.journal.lost/p "$data/meta.properties")
check_restored 'a journal that is there is replayed, though it is named as lost' "$key" "$lost"
restore
rm "$journal"/topicfs.journal.*
check 'the id of another journal gives up nothing' refuses_to_start "$lost" --override "$key" --override topicfs.journal.lost=0000000000000001

restore
cp "$TEST_DIR/old"/topicfs.journal.* "$journal"
sed -i s/version=4/version=1/ "$data/meta.properties"
start_node "$key"
check 'the operator can give the journal up' grep -q 'level=warning event=journal_given_up' "$NODE_LOG"
stop_node
finish
