# SPDX-License-Identifier: Apache-2.0
# Requests for the files over HTTP. Read it after the harness. They go to $URL, with the options in curl_options.
# shellcheck shell=bash
needs curl jq
curl_options=()

# start_node with the listener on a free port. It sets $URL.
start_http_node() {
    start_node topicfs.files.listener=127.0.0.1:0 "$@"
    wait_for 20 grep -q event=files_http_started "$NODE_LOG"
    URL=http://127.0.0.1:$(sed -n 's/.*event=files_http_started.* port=\([0-9]*\).*/\1/p' "$NODE_LOG")
}

# Each takes a path, and then curl's options. `post` and `put` take the body in between, with printf's escapes.
http() { curl -sSN --noproxy '*' --path-as-is -m $((60 * ${PATIENCE:-1})) "${curl_options[@]}" "${@:2}" "$URL$1"; }
get() { http "/files/$1" --fail-with-body "${@:2}"; }
post() { printf '%b' "$2" | get "$1" --data-binary @- "${@:3}"; }
put() { post "$@" -X PUT; }
events() { get "$@" -H 'Accept: text/event-stream'; }

# check_status WORDS 'STATUS TEXT' COMMAND...: the answer has that status, and its body has the text.
check_status() {
    local said
    said=$("${@:3}" -w ' %{http_code}' 2> /dev/null)
    if [[ $said == *"${2:4}"*" ${2:0:3}" ]]; then pass "$1"; else fail "$1 (said: ${said:0:600})"; fi
}

# These read events, and leave out a last one that is cut short.
whole_events() { awk '{ held = held $0 "\n" } /^$/ { printf "%s", held; held = "" }'; }
ids() { whole_events | sed -n 's/^id: //p'; }
payloads() { whole_events | sed -n 's/^data: //p' | jq -r '.payload // empty'; }

# hold NAME COMMAND...: the command's output stalls behind its first byte. `resume NAME` reads the rest into NAME.out,
# and has the command's status.
declare -A held_pipes held_pids
hold() {
    local pipe
    mkfifo "$1.pipe"
    "${@:2}" > "$1.pipe" 2> "$1.err" &
    held_pids[$1]=$!
    exec {pipe}< "$1.pipe"
    held_pipes[$1]=$pipe
    head -c 1 <&$pipe > "$1.out"
}
resume() { cat <&"${held_pipes[$1]}" >> "$1.out" && wait "${held_pids[$1]}"; }
is_empty() { get "$1/.all?lines=1" > "$TEST_DIR/first" && [ ! -s "$TEST_DIR/first" ]; }
