# SPDX-License-Identifier: Apache-2.0
# Pipes count the paths in a log while workers and brokers are killed. Each pipe has three workers:
#
#     logs --grep--> paths --awk--> keyed --awk with state--> counts
#
# LOG_FILE names a real log, in place of 30,000 generated lines. The script gives $BOOTSTRAP and crash_broker ROUND.
# shellcheck shell=bash disable=SC2016,SC2034 # The programs expand them, and the harness reads before_finish.

needs kcat
export LC_ALL=C
pattern='/[a-z][a-z0-9_./-]*'
stages=(filter rekey count)
declare -A workers=()

# Each run leaves a mark, so that the kills can be aimed at work in progress.
stage_run() {
    local pipe=("$TOPICFS" pipe -b "$BOOTSTRAP" "${@:2}") marked=(sh -c ': > "$0" && exec "$@"' "$TEST_DIR/$1.ran")
    case $1 in
    filter) exec "${pipe[@]}" logs paths --view values --ok 0,1 -- "${marked[@]}" grep -aoE "$pattern" ;;
    rekey) exec "${pipe[@]}" paths keyed --view kv -- "${marked[@]}" awk -F '\t' '{ print $2 "\t" 1 }' ;;
    count) exec "${pipe[@]}" keyed --state counts --view kv -- "${marked[@]}" \
        awk -F '\t' '{ n[$1] += $2 } END { for (key in n) print key "\t" n[key] }' /dev/fd/3 - ;;
    esac
}

worker_start() {
    stage_run "${1%.*}" 2>> "$TEST_DIR/$1.log" &
    workers[$1]=$!
    beside_pids=${workers[*]} # For the clean-up of apache_kafka.sh.
}

workers_kill() {
    [ ${#workers[@]} -eq 0 ] || kill -KILL "${workers[@]}"
    workers=() beside_pids=
}

log_generate() {
    awk -v seed="$TEST_SEED" 'BEGIN {
        srand(seed)
        for (i = 0; i < 30000; i++) print i, rand() < 0.3 ? "a connection was closed" : "GET /page/" int(rand() ^ 3 * 2000) " 200" }'
}

log_send() {
    kcat -P -b "$BOOTSTRAP" -t logs -X enable.idempotence=true -X sticky.partitioning.linger.ms=0 -l "$1"
}

round_run() {
    local stage worker victims=()
    for stage in "${stages[@]}"; do victims+=("$stage.$(random_below 3)"); done
    rm -f "$TEST_DIR"/*.ran
    check "round $1: a part of the log is sent" log_send "$TEST_DIR/part.0$1"
    for worker in "${victims[@]}"; do
        wait_for 120 test -e "$TEST_DIR/${worker%.*}.ran" || { fail "${worker%.*} is at work"; finish; }
    done
    for worker in "${victims[@]}"; do
        kill -KILL "${workers[$worker]}"
        wait "${workers[$worker]}" 2> /dev/null
        check_equal "$worker ran until it was killed" 137 $?
    done
    crash_broker "$1"
    for worker in "${victims[@]}"; do worker_start "$worker"; done
}

stage_catch_up() {
    (stage_run "$1" --until-end)
}

# count_logs ROUNDS
count_logs() {
    local log=${LOG_FILE:-$TEST_DIR/generated.log} topic stage worker round
    [ -n "${LOG_FILE:-}" ] || log_generate > "$log"
    grep -aoE "$pattern" "$log" | sort | uniq -c > "$TEST_DIR/expected"
    split -d -n "l/$1" "$log" "$TEST_DIR/part."
    for topic in logs paths keyed; do
        "$TOPICFS-tools" kafka-topics --bootstrap-server "$BOOTSTRAP" --create --topic $topic --partitions 6 > /dev/null
    done
    before_finish=workers_kill
    for stage in "${stages[@]}"; do
        for worker in "$stage".{0,1,2}; do worker_start "$worker"; done
    done
    for ((round = 0; round < $1; round++)); do round_run $round; done
    for stage in "${stages[@]}"; do check "$stage catches up" stage_catch_up "$stage"; done
    kill "${workers[@]}"
    for worker in "${!workers[@]}"; do check "$worker stops cleanly" wait "${workers[$worker]}"; done
    workers=() beside_pids=
    kcat -C -b "$BOOTSTRAP" -t counts -eq -X isolation.level=read_committed -f '%k %s\n' |
        awk '{ n[$1] = $2 } END { for (key in n) printf "%7d %s\n", n[key], key }' | sort -k 2 > "$TEST_DIR/counted"
    check "the log has $(wc -l < "$log") lines with $(grep -aoE "$pattern" "$log" | wc -l) matches of $(wc -l < "$TEST_DIR/expected") different paths" test -s "$TEST_DIR/expected"
    check_same 'the counts are those of grep | sort | uniq -c' "$TEST_DIR"/{expected,counted}
}
