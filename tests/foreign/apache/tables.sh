# SPDX-License-Identifier: Apache-2.0
# TOPIC/.parquet on Apache Kafka at $APACHE, with the registry at $APACHE_REGISTRY. A fragment, as reads.sh is.
# shellcheck shell=bash source=/dev/null disable=SC2154 # The harness sets the variables.
. "$source_root/tests/table/queries.bash"

tables_topic=tables-$$-$RANDOM
tables_files=$TEST_DIR/tables/$tables_topic
tables_mount() { mount_remote tables "$APACHE" -o "write,rmdir=any,registry=$APACHE_REGISTRY,cache_dir=$TEST_DIR/cache"; }

tables_mount
mkdir "$tables_files"
order_schema > "$TEST_DIR/tables/.schemas/$tables_topic-value/new"
check_equal 'Apache: an empty table answers' 0 "$(query "$tables_files" 'count(id)')"
orders 1 100 0 >> "$tables_files/.decoded/0"
printf '%s\n' "{\"topic\":\"$tables_topic\",\"payload\":\"aborted\"}" abort > "$TEST_DIR/tables/.tx"
orders 101 200 1 >> "$tables_files/.decoded/0"
wait_for 20 grep -qa k200 "$tables_files/.kv/0"
check_equal 'Apache: each committed record is a row' 200,20100 "$(query "$tables_files" 'count(*), sum(id)')"
tables_sums=$(table_sums "$tables_files")
kill_remote tables
tables_mount
check_equal 'Apache: the next mount has the same files' "$tables_sums" "$(table_sums "$tables_files")"
if [ "${BROKERS:-1}" -eq 1 ]; then # Only the leader takes the request.
    delete_records "$APACHE" "$tables_topic" 50
    check_equal 'Apache: deleted records are no rows' 150,51 "$(query "$tables_files" 'count(*), min(id)')"
fi
rmdir "$tables_files"
unmount_remote tables
