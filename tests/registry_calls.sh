# SPDX-License-Identifier: Apache-2.0
# Calls of the schema registry's REST API with curl. Read it after harness.sh.
needs curl jq
curl_options=()

# Sets $REGISTRY to the port that the node has reported last. $1 is the scheme.
find_registry() {
    wait_for 20 grep -q event=registry_started "$NODE_LOG"
    REGISTRY=${1:-http}://127.0.0.1:$(sed -n 's/.*event=registry_started.* port=\([0-9]*\).*/\1/p' "$NODE_LOG" | tail -n 1)
}

# call METHOD PATH [BODY] prints the answer. A BODY of @FILE is read from that file.
call() {
    curl -s --noproxy '*' -X "$1" ${3:+-H 'Content-Type: application/vnd.schemaregistry.v1+json' --data-binary "$3"} \
        "${curl_options[@]}" "$REGISTRY$2"
}

# answers EXPECTED METHOD PATH [BODY]
answers() {
    check_equal "$2 $3 answers $1" "$1" "$(call "${@:2}")"
}

# has FILTER EXPECTED METHOD PATH [BODY]
has() {
    check_equal "$3 $4 has $1 $2" "$2" "$(call "${@:3}" | jq -c "$1")"
}

# refused CODE METHOD PATH [BODY]: the error body has the code and a message, and the status is the code's beginning.
refused() {
    local curl_options=("${curl_options[@]}" -w ' %{http_code}')
    check_equal "$2 $3 is refused with $1" "[$1,true,${1:0:3}]" \
        "$(call "${@:2}" | jq -cs '[.[0].error_code, (.[0].message | length > 0), .[1]]')"
}

# avro NAME FIELDS [MEMBERS] prints the body for a record.
avro() {
    jq -nc --arg schema "{\"type\":\"record\",\"name\":\"$1\",\"fields\":[$2]}" "{schema: \$schema, ${3:-}}"
}
