# SPDX-License-Identifier: Apache-2.0
# Four merged pipes, each with a standby, work through Nexmark's events while workers and brokers are killed.
#
# All events are sent first. Open transactions, called gates here, cut partition 0 of the bids into parts, and no pipe
# can pass one until the test aborts it. A kill follows a pipe's first commit behind a gate, while the next gate is shut.
# So on a machine of any speed, it hits a pipe with open windows and unread records.
#
# EVENTS=1000000 is the full size. With the default, a pipe without a program may reach the next gate before its kill.
# The script gives $BOOTSTRAP and crash_broker ROUND.
# shellcheck shell=bash disable=SC2034,SC2154 # The harness shares its variables.
. "$source_root/tests/pipe/nexmark/answers.bash"

: "${EVENTS:=200000}"
jobs=(tumbling hopping sessions join)
gate_offsets=()
declare -A workers=()

# job_run JOB [OPTION...]: the grace is just the disorder, and a late record would stop the worker.
job_run() {
    local pipe=("$TOPICFS" pipe -b "$BOOTSTRAP" --group "$1" --time .payload.time --grace 3s "${@:2}")
    local awk=(awk -f "$nexmark_dir/fields.awk" -f)
    case $1 in
    tumbling) exec "${pipe[@]}" bids --by .payload.auction --window 10s --final tumbling -- "${awk[@]}" "$nexmark_dir/sum.awk" /dev/fd/3 - ;;
    hopping) exec "${pipe[@]}" bids hopping --by .payload.channel --window 1m/15s --sum .payload.price --min .payload.price --max .payload.price ;;
    sessions) exec "${pipe[@]}" bids sessions --by .payload.bidder --expire 5s --sum .payload.price ;;
    # All events of an auction lie within 20 s.
    join) exec "${pipe[@]}" auctions,bids join --by auctions=.payload.id --by bids=.payload.auction --expire 30s --state join.open \
        -- "${awk[@]}" "$nexmark_dir/join.awk" /dev/fd/3 - ;;
    esac
}

# The sums are compared to 20 places, which would show the error of a double.
results_check() {
    local job
    for job in "${jobs[@]}"; do committed "$job" > "$job.json"; done
    check_answer tumbling "SELECT auction AS key, window_start(time, 10000) AS start, window_start(time + 10000, 10000) AS end,
        {bids: count(*), cents: sum(price) * 100} AS value FROM bids GROUP BY ALL"
    check_answer hopping "SELECT channel AS key, window_start(time, 15000, hops_back := range) AS start,
        window_start(time + 60000, 15000, hops_back := range) AS end,
        count(*) AS count, sum(price)::DECIMAL(38, 20) AS sum, min(price) AS min, max(price) AS max FROM bids, range(4) GROUP BY ALL"
    check_answer sessions "SELECT bidder AS key, epoch_ms(min(time)) AS start, epoch_ms(max(time) + 5000) AS end,
        count(*) AS count, sum(price)::DECIMAL(38, 20) AS sum FROM bids_in_sessions(5000) GROUP BY bidder, session"
    check_answer join 'SELECT auction, seller, price FROM bids JOIN auctions ON auction = id WHERE category = 10'
}

# The later steps would only wait in vain.
require() {
    check "$@"
    [ "$checks_failed" -eq 0 ] || finish
}

gate_is_written() {
    local offset key
    read -r offset key < <(committed bids -p 0 -o -1 -c 1 -X isolation.level=read_uncommitted -f '%o %k\n')
    [ "$key" = "gate.$1" ] && gate_offsets[$1]=$offset
}

# A producer dies in its transaction. It gets many lines, because kcat reads its input in blocks.
# Without -m, kcat gives Kafka only five seconds to create its topic of transactions.
gate_shut() {
    local input producer status
    exec {input}> >(exec kcat -P -m 120 -b "$BOOTSTRAP" -t bids -p 0 -k "gate.$1" -X "transactional.id=gate.$1" -X transaction.timeout.ms=900000 2>> gates.log)
    producer=$!
    head -n 50 bids.0 >&"$input"
    wait_for 60 gate_is_written "$1"
    status=$?
    kill -KILL $producer
    exec {input}>&-
    return $status
}

# A new producer with the same id aborts the transaction.
gate_open() {
    require "gate $1 opens at offset ${gate_offsets[$1]}" kcat -P -m 120 -b "$BOOTSTRAP" -t bids -X "transactional.id=gate.$1" < /dev/null 2>> gates.log
}

# input_send GATES
input_send() {
    local gate
    split -d -a 1 -n "l/$(($1 + 1))" bids.0 bids.0.
    events_send persons.? auctions.? bids.{1,2} bids.0.0 || return
    for ((gate = 1; gate <= $1; gate++)); do
        gate_shut $gate && events_send bids.0.$gate || return
    done
}

group_describe() {
    "$TOPICFS-tools" kafka-consumer-groups --bootstrap-server "$BOOTSTRAP" --describe --group "$@" 2>> groups.log
}

# Sets $offset and $owner to the job's committed offset and its worker in partition 0 of the bids.
place_read() {
    read -r offset owner < <(group_describe "$1" | awk '$2 == "bids" && $3 == 0 && $4 != "-" { print $4, $NF }')
}

# has_passed JOB GATE
has_passed() {
    place_read "$1" && [ "$offset" -gt "${gate_offsets[$2]}" ] && [ -n "${workers[$owner]:-}" ]
}

has_standby() {
    [[ $(group_describe "$1" --state) =~ Stable\ +2 ]]
}

# Starts the workers that are missing.
workers_start() {
    local job worker
    for job in "${jobs[@]}"; do
        for worker in "$job".{0,1}; do
            [ -z "${workers[$worker]:-}" ] || continue
            job_run "$job" -X "client.id=$worker" 2>> "$worker.log" &
            workers[$worker]=$!
        done
    done
    for job in "${jobs[@]}"; do require "$job has a worker and a standby" wait_for 120 has_standby "$job"; done
}

workers_kill() {
    [ ${#workers[@]} -eq 0 ] || kill -KILL "${workers[@]}"
    workers=()
}

# job_kill JOB GATE owner|both: prints the names of the killed workers.
job_kill() {
    local worker
    wait_for 120 has_passed "$1" "$2" || return
    for worker in "$1".{0,1}; do
        [[ $3 == both || $worker == "$owner" ]] || continue
        kill -KILL "${workers[$worker]}" && echo "$worker" || return
    done
}

# workers_crash GATE owner|both
workers_crash() {
    local job worker next=${gate_offsets[$1 + 1]}
    local -A killers=()
    for job in "${jobs[@]}"; do
        job_kill "$job" "$@" > "$job.killed" &
        killers[$job]=$!
    done
    gate_open "$1"
    for job in "${jobs[@]}"; do
        require "$job passes the gate" wait "${killers[$job]}"
        for worker in $(< "$job.killed"); do
            wait "${workers[$worker]}"
            check_equal "$worker ran until it was killed" 137 $?
            unset "workers[$worker]"
        done
        place_read "$job"
        check "$job has reached offset $offset, and the next gate is at $next" test "$offset" -le "$next"
    done
}

# broker_crash GATE ROUND: the pipes are not in step, so each round aims at another.
broker_crash() {
    local job=${jobs[-1 - $2]}
    gate_open "$1"
    require "a broker is killed as $job passes the gate" wait_for 120 has_passed "$job" "$1"
    crash_broker "$2"
    for job in "${jobs[@]}"; do require "the standby of $job has taken over" wait_for 120 has_passed "$job" "$1"; done
}

# crash_jobs ROUNDS
crash_jobs() {
    local round job last_gate=$((2 * $1 + 2))
    cd "$TEST_DIR" || finish
    before_finish=workers_kill
    require "$EVENTS events are generated" events_generate --events "$EVENTS"
    require 'the events are sent' input_send $last_gate
    workers_start
    for ((round = 0; round < $1; round++)); do
        workers_crash $((2 * round + 1)) owner
        broker_crash $((2 * round + 2)) $round
        workers_start
    done
    workers_crash $((last_gate - 1)) both
    gate_open $last_gate
    for job in "${jobs[@]}"; do
        job_run "$job" --close 2>> "$job.log" &
        workers[$job]=$!
    done
    for job in "${jobs[@]}"; do check "$job reads the rest and closes its windows" wait "${workers[$job]}"; done
    workers=()
    results_check
}
