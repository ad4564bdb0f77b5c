#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs, builds and runs every test, or only those named: run.sh [SUITE|SUITE/TEST]...
#   unit asan tsan        the programs of `meson test`: gcc; clang with address and undefined-behaviour
#                         sanitizers; clang with the thread sanitizer. After unit, tsan leaves out the programs that started no thread there
#   tidy fuzz             the house rules, lint of C and shell (tests/lint.sh), lint and types of Python; each fuzz target for a short run with a fixed seed
#   node mount foreign programs hostile crash backup readme sim clients kafka cluster container package runner   the scripts tests/SUITE/*.sh (see tests/harness.sh)
# How often the crash tests do it: ROUNDS (kill -9, 25), CUTS (power cuts, 8), STOPS (8); a release does 100 of each.
# The cluster's: CYCLES (kill -9, 60), PARTITIONS (of the network, 30), PAUSES (8), DELAYS (3), JUMPS (8), CUTS; a release does 300 CYCLES, 50 CUTS.
# At the end each failed test is printed with its seed and the last lines of its log and of its nodes' logs.
# TEST_SEED=N repeats the random choices of a script.
# The last line is "N passed, N failed, N skipped" over all of it. With CI=true what is skipped counts as failed.
# Each run builds afresh in build-gcc, build-asan and build-tsan; logs are in build-logs.
# Each test is printed with its seconds on the clock and on the processors.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

script_suites=(package node mount foreign programs hostile crash backup readme sim clients kafka cluster container runner)
# These take minutes: begun last, one of them would run alone at the end.
first_scripts=(container/build package/package sim/planted node/quickstart)
# These only compute and have no deadline: they run on the processor time that the other scripts leave.
spare_scripts=(sim/cluster_seeds sim/run_seeds)
sanitized_scripts=(kafka/wire mount/append mount/groups mount/topics cluster/forming cluster/groups cluster/remote_files
    foreign/reads foreign/writes foreign/groups)
all_suites=(tidy unit asan tsan fuzz "${script_suites[@]}")
logs=$PWD/build-logs
. tests/outcomes.sh
wanted=("$@")
[ ${#wanted[@]} -gt 0 ] || wanted=("${all_suites[@]}")

# True where $1 (SUITE, or SUITE/TEST) is among what was asked for.
is_wanted() {
    local name
    for name in "${wanted[@]}"; do
        case $1 in "$name" | "$name"/*) return 0 ;; esac
        case $name in "$1"/*) return 0 ;; esac
    done
    return 1
}

# Prints the names of the unit tests for the thread sanitizer: all but those seen to start no thread (tests/thread_marker.c).
threaded_tests() {
    local name program
    jq -r '.[] | select(.suite | index("topicfs:unit")) | "\(.name) \(.cmd[0])"' build-tsan/meson-info/intro-tests.json |
        while read -r name program; do
            { is_wanted unit && grep -qsx 0 "build-gcc/${program##*/build-tsan/}.threads"; } || echo "$name"
        done | sort -u
}

# Prints the targets of ninja that this run needs in directory $1.
targets_in() {
    [ "$1" = build-tsan ] || { echo all && return; }
    jq -r --arg names "$(threaded_tests)" --slurpfile targets "$1/meson-info/intro-targets.json" '
        [.[] | select(.name | IN($names | splits("\n"))) | .depends[]] as $needed
        | $targets[0][] | select(.id | IN($needed[])) | .filename[] | sub(".*/build-tsan/"; "")' "$1/meson-info/intro-tests.json"
}

objects_in() {
    [ "$1" = build-tsan ] || { ninja -C "$1" -t targets rule c_COMPILER && return; }
    targets_in "$1" | xargs ninja -C "$1" -t inputs | grep '\.o$'
}

# Compiles afresh in directory $1, with the meson options after it. Linking is left to finish_build: it writes
# gigabytes, and tests that sync would wait for them.
compile() {
    local dir=$1
    shift
    rm -rf "$dir"
    # A report names only lines and functions. Full debug information takes much longer to build.
    meson setup "$dir" --werror -Ddebug=false -Dc_args=-g1 "$@" > "$logs/$dir.log" 2>&1 || return
    # shellcheck disable=SC2046 # A word each object.
    timed "$logs/$dir.log" ninja -C "$dir" $(objects_in "$dir")
    echo "$dir: compiling ($took)"
}

# Builds what compile has left of directory $1; the run ends where it does not build.
finish_build() {
    local dir=$1
    # shellcheck disable=SC2046 # A word each target.
    if ! timed "$logs/$dir.log" ninja -C "$dir" $(targets_in "$dir"); then
        tail -n 40 "$logs/$dir.log"
        note failed "$dir" "does not build; see $logs/$dir.log"
        conclude
    fi
    note passed "$dir" "builds"
    echo "$dir: linking ($took)"
}

# Waits a second. True where tests used less than half of the processors meanwhile; spare work does not count.
wait_and_see_idle() {
    local before after used unused
    read -ra before < /proc/stat # cpu user nice system idle iowait ...
    sleep 1
    read -ra after < /proc/stat
    used=$((after[1] + after[3] - before[1] - before[3]))
    unused=$((after[2] + after[4] + after[5] - before[2] - before[4] - before[5]))
    [ $used -lt $unused ]
}

# Waits until one more test may begin: two run at any time, up to $1 while the processors are idle.
wait_for_turn() {
    local index
    while :; do
        for index in "${!running[@]}"; do
            kill -0 "${running[index]}" 2> /dev/null || unset 'running[index]'
        done
        [ ${#running[@]} -ge 2 ] || return 0
        if [ ${#running[@]} -ge "$1" ]; then
            sleep 0.2
        elif wait_and_see_idle; then
            return 0
        fi
    done
}

# As run_test, beside other tests: each has a node, a port and a directory of its own.
start_test() {
    case $1 in
    clients/* | fuzz/*) wait_for_turn 2 ;; # They need a processor each, also those that begin with a download.
    *) wait_for_turn 4 ;;
    esac
    run_test "$@" &
    running+=($!)
}

# The thread sanitizer of these compilers needs addresses laid out as they were before Linux 6.
fixed_addresses() {
    runner=()
    ! setarch "$(uname -m)" -R true 2> /dev/null || runner=(setarch "$(uname -m)" -R)
}

start_fuzz_targets() {
    local target name corpora seeds
    while read -r target; do
        name=$(basename "$target")
        is_wanted "fuzz/$name" || continue
        corpora=("$logs/$name")
        mkdir -p "$logs/$name"
        seeds=${target%_fuzz}_seeds
        [ ! -x "$seeds" ] || "$seeds" "$logs/$name"
        [ ! -d "tests/fuzz/corpus/${name%_fuzz}" ] || corpora+=("tests/fuzz/corpus/${name%_fuzz}")
        start_test "fuzz/$name" timeout 300 "$target" -runs=20000 -seed=1 -max_total_time=30 \
            -artifact_prefix="$logs/$name/" "${corpora[@]}"
    done < <(find build-asan -type f -name '*_fuzz' -perm -u+x | sort)
}

# True where script $1 runs an earlier release (tests/released.sh) that can be neither found nor built.
lacks_release() {
    local release
    release=$(sed -n 's/^release=//p' "tests/$1.sh")
    if [ -z "$release" ]; then
        [ -z "${TOPICFS_OLD:-}" ] && grep -q '^\. .*/released\.sh' "tests/$1.sh" || return 1
        release=$(cat tests/released.commit)
    fi
    ! git cat-file -e "$release" 2> /dev/null
}

start_script() {
    local settings=()
    [ -x "tests/$1.sh" ] && is_wanted "$1" || return 0
    if lacks_release "$1"; then
        echo "$1 is left out: this checkout has no history to build an earlier release from"
        return
    fi
    [[ $1 != sim/planted* ]] || settings=(CFLAGS="$package_flags")
    start_test "$1" env "${settings[@]}" "tests/$1.sh"
}

start_scripts() {
    local suite script name
    for name in "${first_scripts[@]}"; do start_script "$name"; done
    for suite in "${script_suites[@]}"; do
        for script in tests/"$suite"/*.sh; do
            name=$suite/$(basename "$script" .sh)
            [[ " ${first_scripts[*]} ${spare_scripts[*]} " == *" $name "* ]] || start_script "$name"
        done
    done
}

# Whole nodes under the address sanitizer: their threads, mounts and peers reach code that no unit test does.
start_sanitized_scripts() {
    local name
    for name in "${sanitized_scripts[@]}"; do
        start_test "asan/$name" env TOPICFS="$PWD/build-asan/broker/daemon/topicfs" "tests/$name.sh"
    done
}

# Work without deadlines, for the background. Beside scripts it gets a processor only while they wait.
run_spare_work() {
    local name self=$BASHPID
    if wants_any "${script_suites[@]}"; then
        renice -n 19 -p $self > /dev/null
        chrt --idle -p 0 $self
    fi
    ! wants_any asan fuzz || CC=clang compile build-asan -Db_lundef=false -Db_sanitize=address,undefined
    ! is_wanted tsan || CC=clang compile build-tsan -Db_lundef=false -Db_sanitize=thread
    ! is_wanted tidy || run_test tidy/lint env BUILD="$lint_build" tests/lint.sh
    for name in "${spare_scripts[@]}"; do
        ! is_wanted "$name" || run_test "$name" "tests/$name.sh"
    done
}

wants_any() {
    local suite
    for suite; do ! is_wanted "$suite" || return 0; done
    return 1
}

rm -rf "$logs"
mkdir -p "$logs"
: > "$results"
export TOPICFS=$PWD/build-gcc/broker/daemon/topicfs TEST_LOGS=$logs
# A report of any sanitizer fails its test. Tests of crashes fork, which the thread sanitizer must bear.
export UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1 TSAN_OPTIONS=die_after_fork=0:suppressions=$PWD/tests/tsan.suppressions
export PATIENCE=3 # Several tests run at a time, and the machine may have other work.
export CC_LD=mold # Hundreds of programs are linked, thrice: this one takes a tenth of the time.
export CCACHE_DEPEND=1 # A file that is not in the cache is preprocessed once, not twice.
# build-gcc, the package and the trees with planted bugs have the same flags, so the cache compiles each file once for
# all of them. Only build-gcc has -Werror, and it is compiled first. Debian's -Wformat would lower our level.
export CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1 CCACHE_IGNOREOPTIONS=-Werror DEB_CFLAGS_APPEND='-g1 -Wformat=2'
running=()
trap 'kill $(jobs -p) 2> /dev/null; exit 130' INT TERM

examples/install_packages.sh test || { note failed packages "not installed"; conclude; }
# As in examples/debian/rules.
package_flags=$(for kind in CFLAGS CPPFLAGS; do DEB_BUILD_MAINT_OPTIONS=hardening=+all,-fortify dpkg-buildflags --get $kind; done | xargs)
[[ $package_flags == *-O2* ]] || { note failed packages "dpkg-buildflags gives no -O2: $package_flags"; conclude; }
# A version manager's python3 is a script that takes longer than most of the programs that it starts.
python=$(python3 -c 'import sys; print(sys.executable)')
[ "$python" -ef "$(command -v python3)" ] || [[ $python == /usr/bin/* ]] || PATH=${python%/*}:$PATH
if is_wanted tidy; then
    start_test tidy python3 tests/tidy.py
    start_test tidy/python tests/check_python.sh
fi
! wants_any unit "${script_suites[@]}" || compile build-gcc -Doptimization=plain -Dc_args="$package_flags"
wait
! wants_any unit "${script_suites[@]}" || finish_build build-gcc
! is_wanted unit || run_meson_tests unit build-gcc --wrapper 'env LD_PRELOAD=tests/libthread_marker.so'
running=()
lint_build=$logs/none # The lint sets up a directory of its own unless this run has built one.
! wants_any unit "${script_suites[@]}" || lint_build=build-gcc
run_spare_work &
start_scripts
wait
running=()
! wants_any asan fuzz || finish_build build-asan
if is_wanted asan; then
    run_meson_tests asan build-asan --suite unit
    start_sanitized_scripts
fi
! is_wanted fuzz || start_fuzz_targets
wait
if is_wanted tsan; then
    finish_build build-tsan
    fixed_addresses
    mapfile -t threaded < <(threaded_tests)
    [[ " ${threaded[*]} " == *" monitor_test "* ]] || note failed tsan "tests/thread_marker.c did not see the threads of monitor_test"
    run_meson_tests tsan build-tsan --suite unit "${threaded[@]}"
fi
conclude
