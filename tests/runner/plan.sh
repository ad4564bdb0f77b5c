#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each depth of tests/run.sh chooses the tests that tests/README.md names, in a copy of the tree with a history of its own.
limit_seconds=300
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
needs git python3
mkdir "$TEST_DIR/tree"
cp -r "$source_root"/{.gitignore,README.md,meson.build,broker,fs,replicate,examples,tests} "$TEST_DIR/tree"
cd "$TEST_DIR/tree" || exit
unset SINCE CALLED_FROM
export XDG_CACHE_HOME=$TEST_DIR/cache GIT_{AUTHOR,COMMITTER}_{NAME=test,EMAIL=test@localhost}

commit() {
    git add -A && git commit -q --allow-empty -m "$1"
}
# Prints the tests that must run for these arguments of run.sh.
chosen() {
    tests/run.sh --list "$@" 2>> "$TEST_DIR/said" | awk '$1 != "release" && $1 != "lint" { print $2 }' | sort
}
# Prints the lines of file $1 that match $2 and are missing from standard input.
lacking() {
    comm -13 - <(grep -E "$2" "$1")
}
# Records that the tests on standard input have passed on this source.
have_passed() {
    sed "s/\$/ $(python3 tests/plan.py --source)/" >> "$history"
}
history=$XDG_CACHE_HOME/topicfs-tests/history
mkdir -p "${history%/*}"

git init -q . && commit release
release=$(git rev-parse --short HEAD)
echo "$release 9.9.9 99" >> tests/releases.txt
commit 'after the release'
all=$TEST_DIR/all quick=$TEST_DIR/quick
chosen all > "$all"
chosen > "$quick"

unplanned_scripts() {
    find tests -mindepth 2 -maxdepth 2 -name '*.sh' -perm -u+x -not -path 'tests/bench/*' \
    -not -name run_seeds.sh | sed 's|^tests/||; s|\.sh$||' | sort | comm -23 - <(cut -d @ -f 1 "$all" | sort -u)
}
check_empty 'all has every script' unplanned_scripts
check_equal 'and an upgrade from each release' "$(grep -vc '^#' tests/releases.txt)" "$(grep -c '^cluster/upgrade@' "$all")"
check_empty 'the first depth has the unit tests and the simulator' lacking "$all" '^(unit|sim/slice)$' < "$quick"
check_not 'but no second build' grep -E '^(asan|tsan|fuzz|tidy)|upgrade@' "$quick"
check_empty 'ci has the first depth' lacking "$quick" . < <(chosen ci)
tests/run.sh --list all | awk '$1 == "light" && $2 != "tidy/lint" { print $2 }' | sort > "$TEST_DIR/light"
check 'most tests are light' test "$(wc -l < "$TEST_DIR/light")" -gt $(($(wc -l < "$all") / 2))
check_equal 'ci builds only the last release' "release $release" "$(tests/run.sh --list ci | grep ^release)"
check_not 'and leaves out a script that needs an older one' grep -x mount/rules_upgrade <(chosen ci)
awk -v cache="${history%/*}" '!/^#/ { print cache "/topicfs-" $1 }' tests/releases.txt | xargs -d '\n' touch
check 'until that release is built' grep -x mount/rules_upgrade <(chosen ci)
check_empty 'ci then has every light test' lacking "$TEST_DIR/light" . < <(chosen ci)
check_empty 'and the sanitizers, the package and the last release' lacking "$all" "^(asan|tsan|fuzz|package/[a-z_]*$)|upgrade@$release" < <(chosen ci)
check_equal 'the releases of a run are named' "release 922f401" "$(tests/run.sh --list mount/rules_upgrade mount/read | grep ^release)"

# ---- turns ----

with_kubelet=$(grep -lx use_cluster tests/kubernetes/*.sh | sed 's|^tests/||; s|\.sh$||' | paste -s -d '|')
only_in_all=$(awk '!/^#/ && $2 ~ /(^|,)all(,|$)/ { sub(/^\+/, "", $1); print $1 }' tests/plan.txt | paste -s -d '|')
comm -23 "$all" <(sort "$TEST_DIR/light" "$quick") | grep -vE '^(package/|sick/slice|network/slice|life/fixed|clients/logs_slice|writers/slice)' > "$TEST_DIR/heavy"
grep -vE "^($only_in_all|$with_kubelet)([/@]|$)" "$TEST_DIR/heavy" > "$TEST_DIR/take_turns"
count=$(wc -l < "$TEST_DIR/take_turns")
turn() {
    chosen ci | comm -12 - "$TEST_DIR/heavy"
}
touch "$history"
# Many runs of CI that pass, in one process for speed.
TEST_HISTORY=$history PYTHONPATH=tests python3 -B - "$count" << 'PYTHON'
import os, sys, plan
tests = plan.load_tests()
for _ in range(int(sys.argv[1])):
    if len(plan.passes()) < int(sys.argv[1]):
        heavy = [test for test in plan.choose_for_ci(tests) if test.turn() != "light" and not test.marks & {"quick", "ci"}]
        with open(os.environ["TEST_HISTORY"], "a") as history:
            history.writelines(f"{test.name} earlier\n" for test in heavy)
PYTHON
check_same 'each heavy test has its turn, and no other' "$TEST_DIR/take_turns" <(cut -d ' ' -f 1 "$history" | sort -u)
check 'without repeats in between' test "$(wc -l < "$history")" -lt $((count + 6))
grep -vx clients/tls "$all" | have_passed
check 'the test with the oldest pass is next' grep -qx clients/tls <(turn)
have_passed <<< clients/tls
check_not 'and then waits' grep -qx clients/tls <(turn)

# ---- shards, and resuming ----

check_same 'the shards have each test once' "$all" <(for shard in 1 2 3; do chosen all "$shard/3"; done | sort)
for shard in 0/3 4/3 x; do check_error "the shard $shard is refused" 'a shard such as' tests/run.sh --list all "$shard"; done
check_empty 'after a whole pass nothing is left to resume' chosen all --resume
source=$(git rev-parse HEAD)
(
    logs=$TEST_DIR
    # shellcheck source=../outcomes.sh
    . tests/outcomes.sh
    run_test mount/append printf 'ok - one\nnot ok - two\n'
    run_test mount/read echo 'skip - a program is missing'
    run_test mount/tx sh -c 'echo "ok - one"; exit 143'
    run_test mount/keys echo 'ok - one'
    sed -i '\|^mount/door |d' "$history"
    TEST_ROUNDS=short run_test mount/door echo 'ok - one'
) > /dev/null
check_equal 'a test that failed, skipped, was interrupted or had short rounds is left' 'mount/append mount/door mount/read mount/tx' "$(chosen all --resume | xargs)"
check_equal 'but a skipped test has had its turn' 'mount/read skipped' "$(grep -E '^mount/(append|read|tx) ' "$history")"
echo >> fs/kinds/acls.c
check_same 'an edit makes all passes stale' "$all" <(chosen all --resume)
commit change
check_same 'and so does a commit' "$all" <(chosen all --resume)
check_equal 'unless SINCE accepts them' 'mount/append mount/door mount/read mount/tx' "$(SINCE=HEAD^ chosen all --resume | xargs)"
SINCE=nowhere check_error 'a wrong commit is refused' 'SINCE=nowhere is no commit' tests/run.sh --list ci

git rev-parse HEAD^ > tests/lint.passed
check_equal 'the tree can name a pass of the lint' 'lint fs/kinds/acls.c lint tests/lint.passed' "$(tests/run.sh --list ci | grep ^lint | xargs)"
git checkout -q tests/lint.passed
have_passed <<< tidy/changes
check_equal 'the lint takes the changes since its last pass on an earlier commit' 'lint fs/kinds/acls.c' "$(tests/run.sh --list ci | grep ^lint)"

# ---- without git history ----

mv .git "$TEST_DIR/git"
export GIT_CEILING_DIRECTORIES=$TEST_DIR
check_empty 'without git, ci has the same light tests' lacking "$TEST_DIR/light" . < <(chosen ci)
without_history() (
    logs=$(mktemp -d -p "$TEST_DIR") history='' CI=true
    # shellcheck source=../outcomes.sh
    . tests/outcomes.sh
    run_test mount/keys echo 'ok - one'
    run_test mount/rules_upgrade tests/mount/rules_upgrade.sh
    conclude
) > "$TEST_DIR/printed"
check 'a test that needs a release does not fail CI' without_history
check_equal 'but it is named and counted' $'skipped, since this checkout has no git history: mount/rules_upgrade\n1 passed, 0 failed, 1 skipped' \
    "$(tail -n 2 "$TEST_DIR/printed")"

# ---- names ----

check_equal 'a suite is named by its folder' "$(grep '^crash/' "$all")" "$(chosen crash)"
check_equal 'a file of the product has its unit tests and its quick scripts' "$(grep '^mount/' "$quick")"$'\nunit/fs' "$(chosen fs/kinds/acls.c)"
check_equal 'however its path is written' "$(chosen fs/kinds/acls.c)" "$(cd fs && ../tests/run.sh --list ./kinds/acls.c | cut -d ' ' -f 2 | sort)"
check_equal 'a test is named by its source too' 'mount/append unit/log/segment_test' "$(chosen tests/log/segment_test.c "$PWD/tests/mount/append.sh" | xargs)"
for path in broker/{log,partition}/journal broker/partition/journal/ring.c broker/base{,/storage_directory.c,/file_cache.c} ci; do
    check_empty "$path has the power cuts" lacking "$all" /power < <(chosen "$path")
done
check_not 'but other files of these modules have not' grep /power <(chosen broker/base/uuid.c broker/partition/isr.c)
check_empty 'each path that asks for them exists' env PYTHONPATH=tests python3 -B -c \
    'import plan; print(*(path for path in plan.DURABILITY if not any(plan.ROOT.glob(path + "*"))), end="")'
for name in mount/apend unit/lgo unit/log/none_test fuzz/none; do
    check_error "$name is refused, also beside a right name" "no test is called $name" tests/run.sh --list unit/log "$name"
done
mkdir build-logs
exec 7> >(exec -a run.sh cat)
echo $! > build-logs/pid
wait_for 5 grep -qa '^run.sh' "/proc/$!/cmdline"
check_error 'a second run in one checkout is refused' 'runs the tests in this checkout already' tests/run.sh unit/log
exec 7>&-
echo 'mount/gone quick broker/nowhere' >> tests/plan.txt
check_error 'and so is a row of the table that is out of date' 'unknown names: mount/gone broker/nowhere' tests/run.sh --list
finish
