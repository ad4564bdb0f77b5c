#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Web servers, loggers and log shippers do with a partition what they do with a file.
limit_seconds=600
TEST_LOGS=/tmp # Services have users of their own, who must get to the mount.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/topics.sh"
needs kcat python3 curl nginx rsyslogd logger logrotate logtail setpriv
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: services start as root"
chmod 711 "$TEST_DIR"

# The functions below are what the rows of services.table call, in the directory of a topic. What a
# service keeps is in $SERVICE, which both sides use in turn; $STATE is this side's.
export SERVICE=$TEST_DIR/service
export -f wait_for

service_begin() {
    STATE=$WORK/state/$(pwd | cksum | cut -d ' ' -f 1)
    rm -rf "$SERVICE" && mkdir -p "$SERVICE" "$STATE" && chmod 755 "$SERVICE"
}

# Runs the command behind $1 while process $1 does, and stops that in good order.
during_service() {
    local pid=$1 status
    shift
    "$@"
    status=$?
    kill -TERM "$pid"
    wait "$pid" || return 1
    return $status
}

# What with_* gives its command: `fetch [-r RANGE] NAME...` over HTTP.
fetch() {
    local arguments=() name
    [ "$1" != -r ] || { arguments=(-r "$2"); shift 2; }
    for name; do
        if [ "$name" = reopen ]; then
            kill -USR1 "$(cat "$SERVICE/pid")" # As after a rotation.
        else
            curl -sS "${arguments[@]}" "${server[@]}/$name" || return 1
        fi
    done
}

with_nginx() {
    local purpose=$1 settings
    shift
    service_begin
    case $purpose in
    serve) settings="access_log off; sendfile on; root $PWD;" ;;
    log) settings="access_log $PWD/0 plain; return 200;" ;;
    esac
    cat > "$SERVICE/conf" <<CONF
user root;
daemon off;
pid $SERVICE/pid;
events {}
http {
    log_format plain '\$request \$status';
    server { listen unix:$SERVICE/socket; $settings }
}
CONF
    nginx -e "$SERVICE/errors" -c "$SERVICE/conf" &
    wait_for 20 curl -s --unix-socket "$SERVICE/socket" -o /dev/null http://localhost/.ready
    server=(--unix-socket "$SERVICE/socket" http://localhost)
    during_service $! "$@"
}

with_python_server() {
    service_begin
    python3 -u -m http.server --bind 127.0.0.1 0 > "$SERVICE/said" 2> "$SERVICE/errors" &
    wait_for 20 grep -qs port "$SERVICE/said"
    server=("http://127.0.0.1:$(sed 's/.* port \([0-9]*\) .*/\1/' "$SERVICE/said")")
    "$@"
    kill $! # It knows no good order.
}

# log: what is said to its socket goes into the partition. ship: the partition's lines go to $OUT/shipped.
with_rsyslog() {
    local purpose=$1 input output
    shift
    service_begin
    case $purpose in
    log) input="imuxsock\" Socket=\"$SERVICE/log" output=$PWD/0 ;;
    ship) input="imfile\" File=\"$PWD/0\" Tag=\"" output=$OUT/shipped ;;
    esac
    cat > "$SERVICE/conf" <<CONF
global(workDirectory="$STATE")
module(load="imuxsock" SysSock.Use="off")
module(load="imfile" mode="polling" pollingInterval="1")
template(name="plain" type="string" string="%msg%\n")
input(type="$input")
action(type="omfile" file="$output" template="plain")
CONF
    rsyslogd -n -i "$SERVICE/pid" -f "$SERVICE/conf" 2> "$SERVICE/errors" &
    during_service $! "$@"
}

say() {
    local word
    wait_for 20 test -S "$SERVICE/log"
    for word; do logger -u "$SERVICE/log" -t test "$word"; done
    wait_for 20 grep -q "$word" 0
}

shipped() {
    has_shipped() { [ "$(wc -l < "$OUT/shipped")" -eq "$1" ]; }
    wait_for 20 has_shipped "$1" 2> /dev/null
}

ship_by_logtail() {
    service_begin
    logtail -f 0 -o "$STATE/offset"
}

ship_by_inode() {
    service_begin
    python3 "$PROGRAMS/ship.py" 0 "$STATE/registry"
}

as_postgres() {
    (cd / && setpriv --reuid=postgres --regid=postgres --clear-groups "$postgres/$@")
}

# Each statement is logged into the partition, by the settings that manuals name for it.
with_postgres() {
    local statement
    postgres=$(printf "%s\n" /usr/lib/postgresql/*/bin | tail -n 1)
    service_begin
    chown postgres "$SERVICE"
    as_postgres initdb -D "$SERVICE/data" --no-sync -A trust > /dev/null
    cat >> "$SERVICE/data/postgresql.conf" <<CONF
logging_collector = on
log_directory = '$PWD'
log_filename = '0'
log_file_mode = 0666
log_line_prefix = ''
log_statement = all
log_checkpoints = off
autovacuum = off
max_logical_replication_workers = 0
listen_addresses = ''
unix_socket_directories = '$SERVICE'
CONF
    # The log must be the same each time. A fast stop may kill a session that is just ending, and says so. The
    # logging collector outlives pg_ctl: it inherits descriptor 3, so cat waits for it.
    {
        as_postgres pg_ctl -D "$SERVICE/data" -w start 3>&1 > /dev/null 2>&1
        for statement; do as_postgres psql -qAt -h "$SERVICE" -d postgres -c "$statement"; done
        as_postgres pg_ctl -D "$SERVICE/data" -m smart -w stop > /dev/null
    } | cat
}

rotate_log() {
    service_begin
    printf '%s {\n su root root\n size 1\n rotate 1\n %s\n}\n' "$PWD/0" "$1" > "$SERVICE/conf"
    logrotate -f -s "$SERVICE/state" "$SERVICE/conf"
}
export -f service_begin during_service fetch with_nginx with_python_server with_rsyslog say shipped \
    ship_by_inode ship_by_logtail as_postgres with_postgres rotate_log

make_topics
run_table services.table
stop_node
finish
