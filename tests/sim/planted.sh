#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The simulator catches each bug of planted_SCENARIO/*.patch, with a seed that passes without the bug: planted.sh SCENARIO
# Only the patched files are compiled. They are linked in front of the libraries beside $TOPICFS, and so replace their originals.
limit_seconds=900
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
needs patch ninja jq

SEEDS_MAX=4000
scenario=${1:?name a scenario of scenarios.txt}
read -r _ program first _ < <(grep "^$scenario " "$source_root/tests/sim/scenarios.txt")
cd "${TOPICFS%/broker/daemon/topicfs}" || exit
link=$(ninja -t commands -s "tests/sim/$program")
jq -r '.[] | "\(.file) \(.command)"' compile_commands.json > "$TEST_DIR/commands"

# Builds $name/program with the bug of $patch.
plant() {
    local file command objects=()
    while read -r file; do
        [[ $file == *.c ]] || { echo "$file is no C file, so its users would not be compiled again" && return 1; }
        install -D -m 644 "$source_root/$file" "$name/$file"
        objects+=("$name/$file.o")
    done < <(sed -n 's|^+++ b/\([^[:blank:]]*\).*|\1|p' "$patch")
    patch -s -p1 -d "$name" < "$patch" || return
    for file in "${objects[@]%.o}"; do
        command=$(grep -m 1 "^[^ ]*/${file#"$name/"} " "$TEST_DIR/commands" | cut -d ' ' -f 2-)
        eval "${command%% -MD *} -w -o ${file@Q}.o -c ${file@Q}" || return
    done
    eval "${link/" -o tests/sim/$program "/" -o ${name@Q}/program ${objects[*]@Q} "}"
}

# Succeeds when one of $2 seeds from $1 on breaks a promise or an assertion, and sets $seed. A timeout shows nothing.
seeds_show() {
    timeout 300 "$name/program" --seed "$1" --count "$2" > "$name/output" 2>&1
    case $? in 0 | 124) return 1 ;; esac
    seed=$(grep -o '^seed [0-9]*' "$name/output" | tail -n 1 | cut -d ' ' -f 2)
    [ -n "$seed" ]
}

# A change to the simulator or the product gives a seed another course. Then the search begins anew.
catches() {
    local known
    known=$(sed -n 's/^Seed \([0-9]*\) shows it\.$/\1/p' "$patch")
    if [ -z "$known" ] || ! seeds_show "$known" 1; then
        seeds_show "$first" "$SEEDS_MAX" || return
        echo "  To save the search, write into $patch: Seed $seed shows it."
    fi
    echo "  $(grep -h -m 1 'BROKEN\|ssert\|belief' "$name/output")"
    "tests/sim/$program" --seed "$seed" > "$name/without" 2>&1 || { echo "seed $seed fails without the bug too" && return 1; }
}

for patch in "$source_root/tests/sim/planted_$scenario"/*.patch; do
    bug=$(basename "$patch" .patch)
    name=$TEST_DIR/$bug
    if plant; then check "$bug is caught" catches; else fail "$bug: the patch applies and builds"; fi
    rm -f "$name/program"
done
finish
