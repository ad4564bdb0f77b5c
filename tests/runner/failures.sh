#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A run ends with the name, the seed and the logs of each failed test, of every kind, and a seed repeats a script's choices.
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
causes damage 'a planted bug loses the vote of a simulated node'
needs meson clang kcat
programs=${TOPICFS%/broker/daemon/topicfs}/tests/sim
cd "$TEST_DIR" || exit
mkdir logs samples

# Writes script $1, with standard input as its body.
sample_script() {
    { printf '#!/usr/bin/env bash\n. "%s/tests/harness.sh"\n' "$source_root" && cat; } > "samples/$1.sh"
    chmod +x "samples/$1.sh"
}
sample_script good <<< 'pass fine; finish'
sample_script skips <<< 'skip_all "a program is missing"'
sample_script draws << 'SCRIPT'
echo "$RANDOM $(random_below 1000000) $(random_below 1000000)" $(seq 9 | shuffled) "$(random_bytes 8 | base64)"
finish
SCRIPT
sample_script bad << 'SCRIPT'
mount=no
start_node topicfs.http.listener=none
kcat -L -b "$BOOTSTRAP" -t orders > /dev/null
produce orders 0 <<< 'a record, not a log line'
mkdir "$TEST_DIR/2"
echo 'the second node was refused' > "$TEST_DIR/2/node.log"
check_equal 'the sum' 4 5
finish
SCRIPT
sample_script slow << 'SCRIPT'
echo 'the node of a test that was killed' > "$NODE_LOG"
kill -KILL $$
SCRIPT

cat > samples/overflow.c << 'C'
#include <stdlib.h>
int main(int count, char **words) { char *volatile bytes = malloc(4); return bytes[count + 3] + !words; }
C
cat > samples/unit.c << 'C'
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
static void adds_up(void **state) { assert_int_equal(2 + 2, 5); }
int main(void) { const struct CMUnitTest tests[] = {cmocka_unit_test(adds_up)}; return cmocka_run_group_tests(tests, NULL, NULL); }
C
cat > samples/target.c << 'C'
int LLVMFuzzerTestOneInput(const char *bytes, unsigned long size) { if (size > 2) __builtin_trap(); return 0; }
C
printf '#!/bin/sh\nexec "%s" "$@" --plant vote_not_synced\n' "$programs/simulate_quorum" > samples/planted
chmod +x samples/planted
# The first seed that shows the planted bug, and the one before it, which passes.
seed=$(samples/planted --seed 2 --count 100 --steps 3000 2> /dev/null | awk '$1 == "seed" { last = $2 } END { print last }')
before=$((seed - 1))
[ "$before" -gt 1 ] || before=$seed
cat > samples/meson.build << MESON
project('samples')
test('unit', find_program('unit'))
test('overflow', find_program('overflow'))
test('quorum', find_program('planted'), args: ['--seed', '$before', '--count', '2', '--steps', '3000'])
MESON
build_samples() {
    cc samples/unit.c -lcmocka -o samples/unit && clang -fsanitize=address samples/overflow.c -o samples/overflow &&
        clang -fsanitize=fuzzer samples/target.c -o samples/target && meson setup built samples > meson.log
}
check 'the failing samples build' build_samples

(
    logs=$TEST_DIR/logs
    export TEST_LOGS=$logs TEST_SEED=4711 CI=true
    # shellcheck source=../outcomes.sh
    . "$source_root/tests/outcomes.sh"
    for name in good skips bad slow; do run_test "script/$name" "samples/$name.sh"; done
    run_test fuzz/target samples/target -seed=7 -runs=100000
    run_test sim/seeds env SIMULATE="$TEST_DIR/samples/planted" "$source_root/tests/sim/run_seeds.sh" "$before" $((seed - before + 1)) 3000
    cd "$source_root" && run_meson_tests unit "$TEST_DIR/built"
    conclude
) > printed 2>&1
check_equal 'the run fails' 1 $?

# Passes when the report on test $1 has a line that matches each further argument.
reports() {
    local name=$1 pattern
    shift
    awk -v name="$name" '/^FAILED / { inside = $2 == name } inside' printed > section
    for pattern; do grep -qE -- "$pattern" section || { echo "no line with $pattern in:" && cat section && return 1; }; done
}
check 'a script: its check, its seed, its log and its nodes' reports script/bad 'failed: the sum' '^  seed: TEST_SEED=4711$' \
    'expected: 4' 'event=node_started' 'the second node was refused'
check_not 'but no segment' grep -aq 'not a log line' printed
check 'a script that was killed' reports script/slow 'TEST_SEED=4711' 'the node of a test that was killed'
check 'a skipped test, in CI' reports script/skips 'skipped: a program is missing'
check 'a unit test' reports unit/unit 'failed: adds_up' 'seed: none' '4 != (0x)?5' 'command: .*/unit$'
check 'the beginning of a long report of a sanitizer' reports unit/overflow 'ERROR: AddressSanitizer: heap-buffer-overflow' '#0 .*overflow'
check 'a fuzz target' reports fuzz/target '^  seed: -seed=7$' 'deadly signal' 'Base64: '
check 'a simulator under meson' reports unit/quorum "^  seed: --seed $seed$" 'BROKEN|broken belief'
check 'a slice of seeds' reports sim/seeds "^  seed: --seed $seed$" "seed $seed fails"
check_not 'a test that passed is not reported' grep -q 'FAILED script/good' printed
check 'the end names each failed test' grep -q '^failed script/bad: the sum' <(tail -n 12 printed)
check_equal 'the totals stay the last line' '1 passed, 8 failed, 0 skipped' "$(tail -n 1 printed)"

draws() {
    env TEST_SEED="$1" samples/draws.sh | tail -n 1
}
check_equal 'a seed repeats the choices, in subshells too' "$(draws 1)" "$(draws 1)"
check 'another seed gives others' test "$(draws 1)" != "$(draws 2)"
read -r _ first second _ < <(draws 1)
check 'each draw is new' test "$first" != "$second"
finish
