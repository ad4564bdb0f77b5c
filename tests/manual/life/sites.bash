# SPDX-License-Identifier: Apache-2.0
# The sites of whole_life.sh, their clients, and the applications that run there.
# shellcheck shell=bash disable=SC2154,SC2034 # whole_life.sh and model.bash share the variables.
home=$TEST_DIR/1/home # The operator's files from guides/production.md.
export AUTHORITY=$home/authority.pem BROKERS REGISTRY
declare -A application_pids=()

# use_site REPLICAS NODE...: clients, changes and comparisons now go to these running nodes.
use_site() {
    replicas=$1 site=("${@:2}") files=$(mount_of "$2")
    BROKERS=$(printf 'node%s:9093\n' "${site[@]}" | paste -sd ,)
    REGISTRY=$(printf 'https://node%s:8081\n' "${site[@]}" | paste -sd ,)
}

# client_file USER PASSWORD AUTHORITY
client_file() {
    printf '%s\n' security.protocol=SASL_SSL sasl.mechanism=SCRAM-SHA-512 "sasl.username=$1" "sasl.password=$2" "ssl.ca.location=$3"
}

admin_file() {
    client_file admin "$(< "$home/admin.password")" "$AUTHORITY"
}

# Apache Kafka has no $files. It refuses the SCRAM login of Debian 12's kcat, which so uses its local listener.
client() {
    local kcat=(timeout $((60 * ${PATIENCE:-1})) kcat -q "$@")
    if [ -z "$files" ]; then on 1 "${kcat[@]}" -b localhost:9092; else "${kcat[@]}" -b "$BROKERS" -F <(admin_file); fi
} 2>> commands.log

tool() {
    admin_file > admin.properties
    "$TOPICFS-tools" "$1" --bootstrap-server "$BROKERS" --command-config admin.properties "${@:2}" >> commands.log || fail "$*"
}

# The guides' commands call this, so that the test can read what the operator was told.
topicfs() {
    echo "$ topicfs $*" >> ~/told
    command topicfs "$@" 2>&1 | tee -a ~/told
    return "${PIPESTATUS[0]}"
}
export -f topicfs

# type_commands GUIDE BLOCK [SED]: for a block whose output is that of the guide's own example.
type_commands() {
    type_block "$1" "$2" "${3:-}"';/[$] |```|<!--/! s/[^ ].*/.../'
}

check_healthy() {
    local number
    for number in "${site[@]}"; do
        wait_for 60 health_has "$number" ^ok
        check_empty "node $number is healthy" grep -v ^ok "$(mount_of "$number")/.health"
    done
}

start_kafka() {
    local java=(java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx512M -cp "$jars/*")
    on 1 install -D -m 644 "$life/kafka.properties" /etc/kafka/server.properties
    on 1 install -m 640 -g topicfs node.pem /etc/kafka/
    echo secret > "$home/admin.password"
    on 1 "${java[@]}" kafka.tools.StorageTool format --standalone -t d2hvbGUtbGlmZS1lYXN0IQ -c /etc/kafka/server.properties \
        '--add-scram=SCRAM-SHA-512=[name='{admin,billing,intern}',password=secret]' &> kafka.log
    "$source_root/tests/manual/machine/enter" node1 "${java[@]}" kafka.Kafka /etc/kafka/server.properties &>> kafka.log &
    kafka_pid=$!
    wait_for 120 client -L > /dev/null || { fail 'Apache Kafka starts'; tail kafka.log; finish; }
}

# The highest number that the shop has had acknowledged.
numbers_given() {
    awk '$1 > last { last = $1 } END { print last + 0 }' acknowledged lost
}

# start_shop [FIELD...]
start_shop() {
    "${python[@]}" "$life/applications.py" shop $(($(numbers_given) + 1)) "$@" >> acknowledged 2>> shop.log &
    application_pids[shop]=$!
}

start_billing() {
    "${python[@]}" "$life/applications.py" billing 2>> billing.log &
    application_pids[billing]=$!
}

stop_applications() {
    local name
    for name; do
        kill "${application_pids[$name]}"
        check "$name has run without a fatal error" wait "${application_pids[$name]}"
    done
}

orders_go_on() {
    has_given() { [ "$(numbers_given)" -ge "$1" ]; }
    check 'every partition takes new orders' wait_for 60 has_given $(($(numbers_given) + 6))
}
