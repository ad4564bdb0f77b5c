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
    tests/run.sh --list "$@" 2>> "$TEST_DIR/said" | awk '$1 != "spare" && $1 != "lint" { print $2 }' | sort
}
# Prints the lines of file $1 that match $2 and are missing from standard input.
lacking() {
    comm -13 - <(grep -E "$2" "$1")
}
# Prints the tests that every commit with a change to file $1 runs, whatever the rotation.
touched_by() {
    echo >> "$1"
    SINCE=HEAD python3 -B -c 'import sys; sys.path[0] = "tests"; import plan; plan.ROTATION = 1000; plan.main(["ci"])' \
        2> /dev/null | awk '$1 != "lint" { print $2 }' | sort
    git checkout -q -- "$1"
}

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
check_empty 'and the sanitizers, the lint and the last release' lacking "$all" "^(asan|tsan|fuzz|tidy)|upgrade@$release" < <(chosen ci)
check_equal 'but no other release' "cluster/upgrade@$release" "$(tests/run.sh --list ci 2> /dev/null | grep -o 'cluster/upgrade@.*')"

check_empty 'a change of fs/ runs the scripts of the mount' lacking "$all" '^(mount|programs)/' < <(touched_by fs/kinds/acls.c)
touched_by broker/http/client/exchange.c > "$TEST_DIR/touched"
check_empty 'a change of broker/s3 runs those of the backup' lacking "$all" '^backup/' < "$TEST_DIR/touched"
check 'and leaves most others out' test "$(wc -l < "$TEST_DIR/touched")" -lt $(($(wc -l < "$all") / 3))
check_not 'the image is not built for a change of the daemon' grep -x container/build <(touched_by broker/commands/main.c)
check 'but for one of its recipe' grep -qx container/build <(touched_by examples/container/Containerfile)
with_kubelet=$(grep -lx use_cluster tests/kubernetes/*.sh | sed 's|^tests/||; s|\.sh$||' | paste -s -d '|')
check_not 'ci starts no Kubernetes, whatever has changed' grep -xE "${with_kubelet:?}" \
    <(touched_by tests/kubernetes/life.sh; touched_by tests/kubernetes/cluster.sh; touched_by examples/helm/topicfs/values.yaml)
check_not 'nor in its spare time' grep -E " ($with_kubelet)\$" <(tests/run.sh --list ci 2> /dev/null)
check_equal 'but its name does' kubernetes/life "$(chosen kubernetes/life)"
check 'a changed script runs' grep -qx cluster/voters <(touched_by tests/cluster/voters.sh)
check_empty 'a change to the files of a suite runs that suite' lacking "$all" '^hostile/' < <(touched_by tests/hostile/suite.py)
check_empty 'a changed page runs the tests of the pages' lacking "$all" '^readme/' < <(touched_by examples/manual/topicfs-files.7.md)
check 'a change of a module runs the bugs that are planted in it' grep -qx sim/planted@groups <(touched_by broker/share/window.c)
unnamed=
for module in broker/*/ fs/ replicate/; do grep -qE " ${module%/}( |$)" tests/plan.txt || unnamed+=" $module"; done
check_empty 'the table names every module' printf %s "$unnamed"

echo >> fs/kinds/acls.c
commit change
check_equal 'the lint takes the changed files' 'lint fs/kinds/acls.c' "$(SINCE=HEAD^ tests/run.sh --list ci 2> /dev/null | grep '^lint')"
check_not 'a known change has no spare tests' grep -q '^spare' <(SINCE=HEAD^ tests/run.sh --list ci 2> /dev/null)
check 'an unknown change fills the time, first with what was touched since the release' \
    grep -qE '^spare (cluster|mount|foreign|readme|programs|clients)/' <(tests/run.sh --list ci 2> /dev/null | grep -m 1 '^spare')
echo >> tests/mount/append.sh # A change in fs/ touches too many tests for one run.
commit small
mkdir -p "$XDG_CACHE_HOME/topicfs-tests"
git rev-parse HEAD HEAD^ > "$XDG_CACHE_HOME/topicfs-tests/passed-commits"
check_equal 'the change begins at the last earlier commit that passed here' "$(SINCE=HEAD^ chosen ci)" "$(chosen ci)"
echo | tee -a fs/kinds/acls.c broker/{handle/broker,log/log,daemon/core,catalog/catalog}.c > /dev/null
check 'a change that touches most tests fills the time' grep -q '^spare' <(tests/run.sh --list ci 2> /dev/null)
check_not 'unless SINCE asks for all of them' grep -q '^spare' <(SINCE=HEAD tests/run.sh --list ci 2> /dev/null)
git checkout -q .
SINCE=nowhere check_error 'a wrong commit is refused' 'SINCE=nowhere is no commit' tests/run.sh --list ci

# The part follows from the commit's hash, so commits are made until each part has had its turn.
declare -A parts=()
while [ ${#parts[@]} -lt 8 ]; do
    commit empty
    part=$((0x$(git rev-parse HEAD | cut -c 40) % 8))
    [ -n "${parts[$part]:-}" ] || parts[$part]=$(SINCE=HEAD chosen ci)
done
check_empty 'the parts of the rotation have all the rest' printf %s \
    "$(printf '%s\n' "${parts[@]}" | sort -u | lacking "$all" . | grep -vE "upgrade[@_]|debian/fresh|container/build|table/five_readers|mirror/(kafka_2_8|old_logs)|$with_kubelet")"

check_equal 'a suite is named by its folder' "$(grep '^crash/' "$all")" "$(chosen crash)"
check_equal 'a file of the product has its unit tests and its quick scripts' "$(grep '^mount/' "$quick")"$'\nunit/fs' "$(chosen fs/kinds/acls.c)"
check_equal 'however its path is written' "$(chosen fs/kinds/acls.c)" "$(cd fs && ../tests/run.sh --list ./kinds/acls.c | cut -d ' ' -f 2 | sort)"
check_equal 'a test is named by its source too' 'mount/append unit/log/segment_test' "$(chosen tests/log/segment_test.c "$PWD/tests/mount/append.sh" | xargs)"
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
