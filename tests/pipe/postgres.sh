#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guide's loader asks for a retry in every outage of PostgreSQL, and fails only the records that are bad.
# shellcheck disable=SC2034 # The harness reads them.
TEST_LOGS=/tmp
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"
. "$source_root/tests/pipe/postgres.bash"

# check_retry WORDS [SCRIPT]
check_retry() {
    sh "${2:-load}" orders.sql < "$MOUNT/orders/.parsed/0"
    check_equal "$1 means a retry" 75 $?
}

pipes_begin
before_finish=postgres_stop
{ user_home_enter && guide_files postgres.md load table.sql orders.sql && postgres_create; } || { fail 'the database starts'; finish; }
topic orders
printf 'a\t%s\n' '{\r\n\t"id": 9223372036854775807, "note": "\\\\.\\n\\u0001é,\\""\r\n}' >> "$MOUNT/orders/.kv/0"
check_retry 'a missing table'
sql "$(< table.sql)"
PGUSER=stranger check_retry 'a wrong login'
PGOPTIONS='-c default_transaction_read_only=on' check_retry 'a read-only database'

mkfifo unfinished
for signal in INT QUIT KILL; do
    check 'the table is locked' orders_lock
    ./load orders.sql < "$MOUNT/orders/.parsed/0" &
    inserting=$!
    ./load orders.sql < unfinished &
    copying=$!
    exec 5> unfinished
    cat "$MOUNT/orders/.parsed/0" >&5
    check 'one loader is in its INSERT' wait_for 30 loader_waits
    check 'and one in its COPY' wait_for 30 sql_finds pg_stat_progress_copy
    [ $signal != KILL ] || check_retry 'a database that hangs' <(sed 's/verbose 45/verbose 0.5/' load)
    postgres_end $signal
    exec 5>&-
    wait $copying
    check_equal "SIG$signal during COPY means a retry" 75 $?
    wait $inserting
    status=$?
    check_retry 'a database that is down'
    check 'the database starts again' postgres_start
    # The lock's holder may end first, and the loader may then still commit.
    if [ $status -eq 0 ]; then
        check 'a loader that succeeds has stored its row' sql_finds orders
    else
        check_equal "SIG$signal during INSERT means a retry" 75 $status
    fi
    sql 'TRUNCATE orders'
done

sql 'ALTER TABLE orders ADD CHECK (id > 0)'
bad=('{"id":"x"}' '{"id":-1}' '{"note":"\u0000"}')
printf '%s\n' "${bad[@]}" '{"id":5}' >> "$MOUNT/orders/0"
check 'a pipe loads the topic' pipe orders --group load --retry 75 --dead dead -- ./load orders.sql
check_equal 'the bad records are dead letters' "${bad[*]}" "$(values dead)"
check 'a record can come again' ./load orders.sql < "$MOUNT/orders/.parsed/0@4"
check_equal 'each good record is one exact row' $'9223372036854775807|\\.\n\001é,"\n5|' \
    "$(sql "SELECT id, payload->>'note' FROM orders ORDER BY id DESC")"
finish
