# SPDX-License-Identifier: Apache-2.0
# PostgreSQL and MySQL for Debezium. Read it after the harness.
# shellcheck shell=bash disable=SC2154,SC2034 # The harness sets and reads the variables.
database_pids=()

fetch_mysql() { micromamba create -q -y -p "$1/environment" --override-channels -c conda-forge "$mysql_package"; }
mysql_package='mysql-server=9.6.0'
mysql=$(cache_for mysql <(echo "$mysql_package"))
[ -e "$mysql/.complete" ] || needs micromamba
prepare "$mysql" fetch_mysql
postgres=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -n 1)
needs "$postgres/initdb" unshare

# Sets $postgres_port. PostgreSQL refuses to run as root, so it gets another id in a user namespace.
start_postgres() {
    local not_root=(unshare --map-user=65534 --map-group=65534)
    choose_port && postgres_port=$PORT
    "${not_root[@]}" "$postgres/initdb" -D "$TEST_DIR/postgres" -U root -A trust -E UTF8 --no-locale --no-sync > /dev/null || return
    "${not_root[@]}" "$postgres/postgres" -D "$TEST_DIR/postgres" -h 127.0.0.1 -p "$PORT" -k '' -F -c wal_level=logical \
        > "$TEST_DIR/postgres.log" 2>&1 &
    database_pids+=($!)
    wait_for 60 "$postgres/pg_isready" -q -h 127.0.0.1 -p "$PORT"
}

# Sets $mysql_port.
start_mysql() {
    local server=("$mysql/environment/bin/mysqld" --no-defaults "--user=$(id -un)" "--datadir=$TEST_DIR/mysql")
    choose_port && mysql_port=$PORT
    "${server[@]}" --initialize-insecure > "$TEST_DIR/mysql.log" 2>&1 || return
    "${server[@]}" --bind-address=127.0.0.1 "--port=$PORT" --socket=socket --mysqlx=off --default-time-zone=+00:00 \
        >> "$TEST_DIR/mysql.log" 2>&1 &
    database_pids+=($!)
    wait_for 60 grep -q 'ready for connections' "$TEST_DIR/mysql.log"
}

stop_databases() {
    [ ${#database_pids[@]} -gt 0 ] || return 0
    kill -QUIT "${database_pids[@]}"
    wait "${database_pids[@]}"
    database_pids=()
}
before_finish=stop_databases
