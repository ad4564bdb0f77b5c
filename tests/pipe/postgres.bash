# SPDX-License-Identifier: Apache-2.0
# Debian's PostgreSQL and the guides' scripts, for an ordinary user.
# shellcheck shell=bash disable=SC2154 # The harness sets the variables.
postgres_programs=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
postgres_pid=
postgres_options=()
as_user=()
[ "$(id -u)" -ne 0 ] || as_user=(setpriv --reuid=nobody --regid=nogroup --clear-groups)

# Enters a home with a copy of topicfs, because the build directory may be closed to other users. Needs TEST_LOGS=/tmp.
user_home_enter() {
    mkdir -m 777 "$TEST_DIR/home" && chmod 755 "$TEST_DIR" && cd "$TEST_DIR/home" && install "$TOPICFS" topicfs
}

# guide_files GUIDE FILE...: saves the files that the guide's numbered steps write.
guide_files() {
    local file
    for file in "${@:2}"; do
        sed -n "/ cat > $file << 'END'/,/^   END/p" "$source_root/examples/manual/guides/$1" | sed '1d; $d; s/^   //' > "$file"
        [ -s "$file" ] && chmod +x "$file" || return
    done
}

# The database and its socket lie in the working directory, so it needs no port.
postgres_create() {
    needs psql setpriv "$postgres_programs/initdb"
    export PGDATA=$PWD/postgres PGHOST=$PWD PGPORT=5432 PGUSER=loader PGDATABASE=postgres
    "${as_user[@]}" "$postgres_programs/initdb" -U loader --auth-local=trust --auth-host=scram-sha-256 -E UTF8 --no-locale --no-sync > /dev/null && postgres_start
}

postgres_start() {
    "${as_user[@]}" "$postgres_programs/postgres" -h '' -k "$PGHOST" -F -c dynamic_shared_memory_type=mmap "${postgres_options[@]}" \
        >> "$TEST_DIR/postgres.out" 2>&1 &
    postgres_pid=$!
    wait_for 60 "$postgres_programs/pg_isready" -q
}

have_ended() {
    ! ps -o stat= -p "$*" | grep -qv Z
}

# postgres_end SIGNAL: INT is the usual shutdown, QUIT an immediate one, and KILL hits all its processes.
postgres_end() {
    local processes=("$postgres_pid")
    [ -n "$postgres_pid" ] || return 0
    if [ "$1" = KILL ]; then
        kill -STOP "$postgres_pid"
        mapfile -t -O 1 processes < <(pgrep -P "$postgres_pid")
    fi
    {
        kill "-$1" "${processes[@]}"
        wait "$postgres_pid"
    } 2> /dev/null
    postgres_pid=
    wait_for 30 have_ended "${processes[@]}"
}

postgres_stop() {
    postgres_end QUIT
}

sql() {
    PGCLIENTENCODING=UTF8 "$postgres_programs/psql" -XqAtc "$1"
}

sql_finds() {
    [ "$(sql "SELECT EXISTS (SELECT FROM $1)")" = t ]
}

# Until the database ends, a loader waits in the middle of its batch.
orders_lock() {
    sql 'BEGIN; LOCK orders IN EXCLUSIVE MODE; SELECT pg_sleep(3600)' &> /dev/null &
    wait_for 60 sql_finds "pg_stat_activity WHERE wait_event = 'PgSleep'"
}

loader_waits() {
    sql_finds "pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE 'INSERT%'"
}
