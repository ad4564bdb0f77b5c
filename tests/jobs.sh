# SPDX-License-Identifier: Apache-2.0
# How tests/run.sh runs tests side by side, in background jobs. Source it after outcomes.sh.
# The kernel may reuse a process id within minutes, and bash then forgets the status of the job that had it.
# So each job has a file until its command returns, and no outcome depends on the id of a job that has ended.

unfinished=${logs:?}/unfinished
mkdir -p "$unfinished"
running=() # The process ids of the tests.
idle_work= # The process id of the idle work.

# Runs the command after $1 in the background, as job $1.
start_job() {
    local file=$unfinished/${1//\//-}
    echo "$1" > "$file"
    { "${@:2}"; rm "$file"; } &
}

# Waits half a second. True where tests used less than two thirds of the processors meanwhile; idle work does not count.
wait_and_see_idle() {
    local before after used unused
    read -ra before < /proc/stat # cpu user nice system idle iowait ...
    sleep 0.5
    read -ra after < /proc/stat
    used=$((after[1] + after[3] - before[1] - before[3]))
    unused=$((after[2] + after[4] + after[5] - before[2] - before[4] - before[5]))
    [ $used -lt $((2 * unused)) ]
}

# Waits until one more test may begin: two run at any time, up to $1 while the processors are idle.
wait_for_turn() {
    while :; do
        forget_ended_tests
        [ ${#running[@]} -ge 2 ] || return 0
        if [ ${#running[@]} -ge "$1" ]; then
            sleep 0.2
        elif wait_and_see_idle; then
            return 0
        fi
    done
}

forget_ended_tests() {
    local index
    for index in "${!running[@]}"; do
        kill -0 "${running[index]}" 2> /dev/null || unset 'running[index]'
    done
}

# As run_test, beside fewer than $1 other tests: each has a node, a port and a directory of its own.
start_test() {
    wait_for_turn "$1"
    start_job "$2" run_test "${@:2}"
    running+=($!)
}

# As run_test, with only the idle work beside it. It is a job too, so that a ^C ends it.
run_alone() {
    wait_for_running_tests
    start_test 2 "$@"
    wait_for_running_tests
}

wait_for_running_tests() {
    forget_ended_tests
    [ ${#running[@]} -eq 0 ] || wait "${running[@]}"
    running=()
}

# Gives nice value $1 and scheduling policy $2 to process $3 and its descendants.
set_priority() {
    local child
    chrt "$2" -p 0 "$3" && renice -n "$1" -p "$3" > /dev/null
    for child in $(pgrep -P "$3"); do set_priority "$1" "$2" "$child"; done
}

# Runs a command that gets a processor only while the tests wait.
start_idle_work() {
    start_job idle_work "$@"
    idle_work=$!
    # Only root may raise the priority again.
    [ "$(id -u)" -ne 0 ] || set_priority 19 --idle "$idle_work" 2> /dev/null
}

# Waits for the tests and the idle work. A job that was killed has noted no outcome, so it fails here.
wait_for_tests() {
    local file
    wait_for_running_tests
    # On a busy machine the idle work would never end otherwise.
    [ ! -e "$unfinished/idle_work" ] || set_priority 0 --other "$idle_work" 2> /dev/null
    wait
    for file in "$unfinished"/*; do
        [ -e "$file" ] || continue
        note failed "$(< "$file")" 'was ended before it noted its outcomes'
        rm "$file"
    done
}

# Ends these subshells and their tests. A ^C does not reach a script, which has a process group of its own.
# On SIGTERM it removes its nodes and mounts.
end_processes() {
    local child below
    for child; do
        below=
        [ "$(ps -o comm= -p "$child")" != bash ] || below=$(pgrep -P "$child")
        kill "$child" 2> /dev/null && timeout 20 tail -s 0.1 --pid="$child" -f /dev/null
        # shellcheck disable=SC2086 # A word each process.
        end_processes $below
    done
}
