#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A job that was killed fails the run. A job that has ended well does not, even if its process id has been reused.
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
cd "$TEST_DIR" || exit

cat > run.sh << 'SCRIPT'
set -u
logs=$(mktemp -d logs.XXXXXX)
. "$1/tests/outcomes.sh"
. "$1/tests/jobs.sh"
killed() { kill -KILL $BASHPID; }
idle_tests() { start_job sample/idle "$@" && wait; }
# The next child of this shell gets process id $1, once that process has ended.
reuse() { timeout 60 tail -s 0.05 --pid="$1" -f /dev/null && echo $(($1 - 1)) > /proc/sys/kernel/ns_last_pid; }
start_test 2 sample/good echo 'ok - fine'
eval "$2"
wait_for_tests
wait_for_tests
conclude
SCRIPT

# Prints the failed tests and the totals of a run that also does $1. The rest is a command to run it under.
summary() {
    "${@:2}" bash run.sh "$source_root" "$1" 2> errors | sed -nE 's/^FAILED //p; /passed, /p' | xargs
}

check_equal 'tests and idle work count' '2 passed, 0 failed, 0 skipped' \
    "$(summary 'start_idle_work idle_tests run_test sample/idle echo "ok - fine"')"
check_equal 'a test that was killed fails' 'sample/bad 1 passed, 1 failed, 0 skipped' "$(summary 'start_test 2 sample/bad killed')"
check_equal 'so does idle work' 'idle_work 1 passed, 1 failed, 0 skipped' "$(summary 'start_idle_work killed')"
check_equal 'also if it exits with status 0' 'idle_work 1 passed, 1 failed, 0 skipped' "$(summary 'start_idle_work exit 0')"
check_equal 'and so does a test of the idle work' 'sample/idle 1 passed, 1 failed, 0 skipped' "$(summary 'start_idle_work idle_tests killed')"
# shellcheck disable=SC2016 # The inner shell expands it.
check_equal 'a test that runs alone has no other beside it' '3 passed, 0 failed, 0 skipped' "$(summary '
    is_only() { [ "$(ls "$unfinished")" = "$1" ] && echo "ok - alone"; }
    run_alone sample/alone is_only sample-alone
    start_test 2 sample/next is_only sample-next')"

own_ids=(unshare --map-root-user --pid --fork --mount-proc)
"${own_ids[@]}" sh -c 'echo 100 > /proc/sys/kernel/ns_last_pid' 2> /dev/null || skip_all "$TEST_NAME: cannot choose the next process id"
# shellcheck disable=SC2016 # The inner shell expands it.
check_equal 'idle work has ended well, although a test gets its process id' '3 passed, 0 failed, 0 skipped' "$(summary '
    wait_for_tests
    start_idle_work true
    reuse "$idle_work"
    start_test 2 sample/later echo "ok - fine"
    [ $! -ne "$idle_work" ] || note passed reused' "${own_ids[@]}")"
finish
