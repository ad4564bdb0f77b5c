#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The unit tests and the simulator's slice pass on ARM64, under qemu-user. unit.sh [PATTERN] runs those whose
# "NAME PROGRAM" matches, such as tests/log/.
limit_seconds=7200
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=cross.bash
. "$source_root/tests/arm64/cross.bash"

exempt=$source_root/tests/arm64/exempt.txt
export QEMU_CPU=neoverse-n1 # The default has extensions that are slow to emulate.

# Some tests start other programs of the build. Since Linux 6.7 a user namespace has binfmt_misc handlers of its own.
with_qemu() {
    # shellcheck disable=SC2016 # For the inner shell.
    unshare --user --map-root-user --mount sh -c 'mount -t binfmt_misc handlers "$0" && printf %s "$1" > "$0/register" && shift && exec "$@"' \
        "$TEST_DIR/binfmt" ":qemu:M:18:\\xb7\\x00::$(command -v qemu-aarch64):P" "$@"
}

# Prints "NAME PROGRAM" for each test. A test in Python has the program that it drives.
all_tests() {
    jq -r --arg dir "$BUILD/" '.[] | select(.suite | any(IN("topicfs:unit", "topicfs:sim")))
        | "\(.name) \(.cmd | map(select(test("(^|/)tests/")))[-1] | ltrimstr($dir))"' "$BUILD/meson-info/intro-tests.json" | grep -v '\.py$'
}

is_exempt() {
    grep -qE "^$1 +$2 " "$exempt"
}

needs jq qemu-aarch64
mkdir "$TEST_DIR/binfmt"
with_qemu true || skip_all "$TEST_NAME: needs Linux 6.7 and user namespaces"
cross_configure
export QEMU_SET_ENV=GCONV_PATH=$SYSROOT/usr/lib/aarch64-linux-gnu/gconv
all_tests > "$TEST_DIR/tests"
# shellcheck disable=SC2016 # For awk.
check_empty 'each exempt test exists' awk 'NR == FNR { known[$1]; next } /^[a-z]/ && !($1 in known)' "$TEST_DIR/tests" "$exempt"

# Tests in two folders may have one name, and meson then runs both.
mapfile -t names < <(grep -E "${1:-.}" "$TEST_DIR/tests" | cut -d ' ' -f 1 | sort -u | grep -vxFf <(awk '$2 == "all" { print $1 }' "$exempt"))
[ ${#names[@]} -gt 0 ] || { fail "a test matches ${1:-.}"; finish; }
mapfile -t programs < <(grep -f <(printf '^%s \n' "${names[@]}") "$TEST_DIR/tests" | cut -d ' ' -f 2)
cross_build "${programs[@]}"
# Two kinds of warnings give false alarms with -O1.
check_empty 'the compiler does not warn' grep -P ': warning: (?!.*-W(maybe-uninitialized|format-truncation))' "$TEST_DIR/build.log"

results=$BUILD/meson-logs/testlog.json
rm -f "$results"
export PATIENCE=20
with_qemu meson test -C "$BUILD" --no-rebuild --timeout-multiplier $PATIENCE "${names[@]}" > "$TEST_DIR/meson.txt" 2>&1
check 'each test has run' test "$(wc -l < "$results")" -ge ${#programs[@]}
mkdir -p "$TEST_DIR/failed/output"
while read -r count outcome name words; do
    if [ "$outcome" = passed ]; then
        pass "${name#*/}: $count passed"
    elif [ "$outcome" = skipped ]; then
        is_exempt "${name#*/}" skips || skip "${name#*/}: $words"
    else
        is_exempt "${name#*/}" "$words" || fail "${name#*/}: $words"
    fi
done < <(python3 "$source_root/tests/read_meson_log.py" arm64 "$results" "$TEST_DIR/failed/output" | uniq -c)
finish
