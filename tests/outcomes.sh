# SPDX-License-Identifier: Apache-2.0
# How tests/run.sh runs a test, counts its outcomes and reports its failure. Set $logs, the directory for logs, then source it.

results=${logs:?}/results
runner=() # A command that `meson test` runs under.

log_of() {
    echo "$logs/${1//\//-}.log"
}

indent() {
    cut -c 1-400 | awk '{ print "    " $0 }'
}

# Prints the seed that log $1 names: a script's, the fuzzer's, or those at which a simulator stopped.
seed_in() {
    local seeds
    seeds=$(sed -nE 's/^# (TEST_SEED=[0-9]+) .*/\1/p; s/^INFO: Seed: ([0-9]+)$/-seed=\1/p
        / trace [0-9a-f]{16}/d; s/^(seed |BROKEN seed=)([0-9]+).*/--seed \2/p' "$1" | awk '!seen[$0]++' | head -n 20 | paste -sd ' ')
    echo "${seeds:-none, the test takes no seed}"
}

# Prints the end of log $1. The end of a sanitizer's report is its legend, so the beginning of the report comes first.
print_log() {
    local start
    start=$(grep -anEm 1 '(ERROR|WARNING): ([A-Za-z]+Sanitizer|libFuzzer)|: runtime error: ' "$1" | cut -d : -f 1)
    if [ -n "$start" ] && [ $(($(wc -l < "$1") - start)) -ge 30 ]; then
        echo "  the first report in $1:"
        tail -n +"$start" "$1" | head -n 30 | indent
    fi
    echo "  the last lines of $1:"
    tail -n 30 "$1" | indent
}

# Prints the first failed checks in log $1, each with the lines that follow it. A script may go on for long after them.
print_details() {
    awk '/^(ok|not ok|skip) - / { left = /^not/ && ++checks <= 3 ? 8 : 0 } left-- > 0' "$1" | indent
}

# Prints the logs in directory $1 of a script: those of all nodes, and the three newest of other programs.
print_kept_logs() {
    local file others=0
    while read -r file; do
        if [[ $file == */node.log || $file == */topicfs.report ]] || grep -aq ' event=' "$file" || ((others++ < 3)); then
            print_log "$file"
        fi
    done < <(
        # A test that was killed may have left a mount that does not answer. Segments are called *.log too.
        timeout 20 find "$1" -xdev -maxdepth 4 \( -name mount -o -name raft \) -prune -o -type f -size +0 \
            \( -name '*.log' -o -name topicfs.report \) ! -regex '.*/[0-9]+[0-9][0-9][0-9][0-9][0-9]\.log' -printf '%T@ %p\n' |
            sort -rn | cut -d ' ' -f 2-
    )
}

# CI keeps nothing but the output of the run, so this has to be enough to begin the search.
print_failures() {
    local name log directory counted=failed
    [ "${CI:-}" != true ] || counted='failed|skipped'
    while read -r name; do
        log=$(log_of "$name")
        printf '\nFAILED %s\n' "$name"
        awk -F'\t' -v name="$name" -v counted="$counted" '$2 == name && $1 ~ counted { print $1 ": " $3 }' "$results" |
            head -n 20 | indent
        [ -s "$log" ] || continue
        echo "  seed: $(seed_in "$log")"
        print_details "$log"
        print_log "$log"
        while read -r directory; do
            [ ! -d "$directory" ] || print_kept_logs "$directory"
        done < <(sed -n 's/^# TEST_SEED=[0-9]* TEST_DIR=//p' "$log")
    done < <(awk -F'\t' -v counted="$counted" '$1 ~ counted && !seen[$2]++ { print $2 }' "$results")
}

# A CI service may show only the end of the output, so each failed test is named there with its first failed checks.
print_summary() {
    printf '\nlogs: %s\n' "$logs"
    awk -F'\t' '$1 == "failed" && shown[$2]++ < 2 { print "failed " $2 ": " $3 }' "$results" | cut -c 1-200
}

# Writes down one outcome; of what; why. The outcome is passed, failed, skipped, or excused: a skip that CI accepts.
note() {
    printf '%s\t%s\t%s\n' "$1" "$2" "${3:-}" >> "$results"
    [ "$1" = passed ] || printf '%-8s %s: %s\n' "$1" "$2" "${3:-}"
}

count() {
    awk -F'\t' -v outcome="$1" '$1 == outcome { n++ } END { print n + 0 }' "$results"
}

# Ends the run: the failures, the totals and the exit status.
conclude() {
    local passed failed skipped
    passed=$(count passed) failed=$(count failed) skipped=$(count skipped)
    print_failures
    [ "$failed" -eq 0 ] || print_summary
    if [ "${CI:-}" = true ] && [ "$skipped" -gt 0 ]; then
        echo "CI: what was skipped counts as failed"
        failed=$((failed + skipped)) skipped=0
    fi
    awk -F'\t' '$1 == "excused" && !seen[$2]++ { names = names " " $2 }
        END { if (names) print "skipped, since this checkout has no git history:" names }' "$results"
    echo "$passed passed, $failed failed, $((skipped + $(count excused))) skipped"
    [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
    exit
}

# A program that says nothing and ends well has passed; a script that does has checked nothing.
note_silent() {
    case ${1%%/*} in
    tidy | fuzz) note passed "$1" ;;
    *) note failed "$1" "checked nothing" ;;
    esac
}

# Counts the outcomes in the output $2 of test $1, which ended with status $3.
count_output() {
    local name=$1 output=$2 status=$3 counted failures words
    counted=$(grep -c '^\(ok\|not ok\|skip\) - ' "$output")
    failures=$(grep -c '^not ok - ' "$output")
    while read -r words; do note passed "$name" "${words#ok - }"; done < <(grep '^ok - ' "$output")
    while read -r words; do note failed "$name" "${words#not ok - }"; done < <(grep '^not ok - ' "$output")
    while read -r words; do
        case $words in
        *'lacks the history'*) note excused "$name" "${words#skip - }" ;;
        *) note skipped "$name" "${words#skip - }" ;;
        esac
    done < <(grep '^skip - ' "$output")
    case $status in
    0) [ "$counted" -gt 0 ] || note_silent "$name" ;;
    124 | 137) note failed "$name" "took longer than its limit" ;;
    *) [ "$failures" -gt 0 ] || note failed "$name" "ended with status $status" ;;
    esac
}

# Records in the file $history whether test $1 has passed on the tree $source. Its outcomes have names that match $2,
# by default its own name. A failure deletes the earlier passes, so the next `ci` or `all --resume` repeats the test.
# A pass with short rounds is not recorded, or `all --resume` would leave out the full ones.
# A test that cannot run here has had its turn, or it would keep the other heavy tests waiting.
remember() {
    [ -n "${history:-}" ] || return 0
    (
        flock 8
        outcomes=$(awk -F'\t' -v names="^(${2:-$1})$" '$2 ~ names { print $1 }' "$results" | sort -u)
        if [ "$outcomes" = passed ]; then
            [ "${TEST_ROUNDS:-}" = short ] || echo "$1 ${source:?}" >> "$history"
        elif [ "$1" != tidy/changes ]; then # Its passes say which commits need no lint again.
            [ ! -e "$history" ] || sed -i "\|^$1 |d" "$history"
            [[ $outcomes == *failed* ]] || echo "$1 skipped" >> "$history"
        fi
    ) 8> "$history.lock"
}

# Runs the command after $1 and adds its output to file $1; sets $took.
timed() {
    local output=$1 status clock user system TIMEFORMAT='%0R %0U %0S'
    shift
    { time "$@" >> "$output" 2>&1 < /dev/null; } 2> "$output.time"
    status=$?
    read -r clock user system < <(tail -n 1 "$output.time")
    rm "$output.time"
    took="$clock s, CPU $((user + system)) s"
    return $status
}

# Runs test $1, the command after it, and keeps its output as a log.
run_test() {
    local name=$1 output status
    output=$(log_of "$name")
    shift
    timed "$output" "$@"
    status=$?
    (
        flock 9
        echo "$name ($took)"
        count_output "$name" "$output" $status
        remember "$name"
    ) 9> "$logs/lock"
}

# Runs the meson tests of build directory $2 as suite $1; the rest are options of `meson test`.
run_meson_tests() {
    local suite=$1 dir=$2 outcome name words
    shift 2
    rm -f "$dir/meson-logs/$suite"*.json
    timed "$logs/$suite.log" "${runner[@]}" meson test -C "$dir" --no-rebuild --logbase "$suite" \
        --timeout-multiplier "${PATIENCE:-1}" "$@"
    echo "$suite ($took)"
    # The name of a wrapper becomes part of the name of the log.
    python3 tests/read_meson_log.py "$suite" "$dir/meson-logs/$suite"*.json "$logs" > "$logs/$suite.outcomes"
    while IFS=$'\t' read -r outcome name words; do note "$outcome" "$name" "$words"; done \
        < "$logs/$suite.outcomes"
    grep -q . "$logs/$suite.outcomes" || note failed "$suite" "ran no test"
}
