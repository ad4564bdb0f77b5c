# SPDX-License-Identifier: Apache-2.0
# What the tests of writers and of HTTP share. Source it after limits.bash.
# shellcheck shell=bash
needs curl python3
cd "$TEST_DIR" || exit 1

# start_limited with the files over HTTP. It sets $WEB_PORT.
start_serving() {
    : > "$NODE_LOG"
    start_limited topicfs.files.listener=127.0.0.1:0 topicfs.files.anonymous=true "$@"
    wait_for 20 grep -q event=files_http_started "$NODE_LOG"
    WEB_PORT=$(sed -n 's/.*event=files_http_started.* port=\([0-9]*\).*/\1/p' "$NODE_LOG")
}

# rows_make MB: the file `rows` has so many megabytes, in numbered lines of 200 bytes.
rows_make() {
    seq -f '%0199.0f' $(($1 * 5000)) > rows
}

topic_make() {
    mkdir "$MOUNT/$1" && echo "$2" > "$MOUNT/$1/.config/partitions"
}

# request PATH CURL_OPTION...: prints the answer, and then its status.
request() {
    curl -sS --noproxy '*' -m $((60 * ${PATIENCE:-1})) -w '%{http_code}\n' "${@:2}" "http://127.0.0.1:$WEB_PORT/files/$1"
}

is_given_back() {
    [ "$(held_mib "$1")" -eq 0 ]
}

check_given_back() {
    check "$1: the kind $2 is given back" wait_for 20 is_given_back "$2"
    check_unkilled "$1"
    check_recovers "$1"
}

# hold_begin FILE.py ARGUMENT...: the load holds what it has got until hold_end. Its one line of results is in $held.
hold_begin() {
    coproc holder { load "$@"; }
    holder_pid=$!
    read -r held <&"${holder[0]}"
    echo "# $held; $(awk '$2 + 0 >= 1048576 { printf "%s=%d ", $1, $2 / 1048576 }' "$MOUNT/.cluster/memory")"
}

hold_end() {
    echo >&"${holder[1]}"
    wait "$holder_pid"
}
