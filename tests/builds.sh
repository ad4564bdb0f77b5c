# SPDX-License-Identifier: Apache-2.0
# The three builds of tests/run.sh: build-gcc, build-asan and build-tsan. Source it after outcomes.sh.
# A build directory stays from run to run, and a run builds only the targets that its tests need.

export CC_LD=mold # Hundreds of programs are linked: this one takes a tenth of the time.
# shellcheck source=../examples/build_flags.sh
. examples/build_flags.sh
[[ $PACKAGE_FLAGS == *-O2* ]] || { note failed packages "dpkg-buildflags gives no -O2: $PACKAGE_FLAGS"; conclude; }

# Sets build directory $1 up, unless it has these options already.
configure() {
    local dir=$1 compiler=clang options
    # A report names only lines and functions. Full debug information takes much longer to build.
    case $dir in
    build-gcc) compiler=cc options=("${shared_options[@]:?}") ;;
    build-asan)
        # Without the optimiser the checks double the size and the time of hundreds of programs. Inlining only costs
        # compile time. A program at a fixed address needs no relocation for each check.
        options=(-Doptimization=1 -Dc_args='-g1 -fno-inline -fno-optimize-sibling-calls -fno-sanitize-recover=all'
            -Dc_link_args='-no-pie -Wno-unused-command-line-argument' -Db_lundef=false "-Db_sanitize=address,undefined")
        ;;
    build-tsan) options=(-Doptimization=0 -Dc_args=-g1 -Db_lundef=false -Db_sanitize=thread) ;;
    esac
    if [ "$dir" = build-gcc ] && [ -n "${UNTESTED:-}" ]; then
        mkdir -m 777 "${logs:?}/marks"
        cc -O2 -fPIC -D_GNU_SOURCE -DMARKS_DIRECTORY="\"$logs/marks\"" -c -o "$logs/marker.o" tests/function_marker.c
        options=(-Doptimization=plain -Dc_args="$PACKAGE_FLAGS -finstrument-functions" -Dc_link_args="$logs/marker.o -Wl,--build-id")
    fi
    if [ "$(cat "$dir/options" 2> /dev/null)" != "${options[*]}" ] || [ -e "$dir/warned" ]; then
        rm -rf "$dir"
        CC="ccache $compiler" meson setup "$dir" -Ddebug=false "${options[@]}" && echo "${options[*]}" > "$dir/options"
    else
        ninja -C "$dir" build.ninja
    fi >> "$(log_of "$dir")" 2>&1
}

# Prints the programs of directory $1 whose path matches the regular expression $2.
programs_in() {
    jq -r --arg dir "$PWD/$1/" --arg pattern "$2" '.[] | select(.type | IN("executable", "shared module", "shared library"))
        | .filename[] | ltrimstr($dir) | select(test($pattern))' "$1/meson-info/intro-targets.json"
}

# Prints "NAME PROGRAM" for each unit test of directory $1. A test in Python has the program that it drives, or its source.
unit_tests_in() {
    jq -r --arg dir "$PWD/$1/" '.[] | select(.suite | index("topicfs:unit"))
        | "\(.name) \(.cmd | map(select(test("(^|/)tests/")))[-1] | ltrimstr($dir))"' "$1/meson-info/intro-tests.json"
}

# Compiles what the targets after directory $1 are made of. Linking is left to build: it writes gigabytes, and tests
# that sync would wait for them. A failure here shows there.
compile() {
    local dir=$1 objects
    shift
    [ $# -gt 0 ] || return 0
    mapfile -t objects < <(ninja -C "$dir" -t inputs "$@" | grep '\.o$')
    timed "$(log_of "$dir")" ninja -C "$dir" "${objects[@]}"
    echo "$dir: compiling (${took:?})"
}

# Builds the targets after directory $1. The run ends where they do not build.
build() {
    local dir=$1
    shift
    if [ ! -e "$dir/options" ] || ! timed "$(log_of "$dir")" ninja -C "$dir" build.ninja "$@"; then
        note failed "$dir" "does not build"
        conclude
    fi
    echo "$dir: building ($took)"
}

# A later compiler's new warning must not stop a user's run, so it fails only where $1 is `ci` or `all`, and with CI=true.
# Ninja shows a warning only once. So the next run builds that directory anew, and the cache repeats the warning.
judge_warnings() {
    local dir warnings
    for dir in build-gcc build-asan build-tsan; do
        warnings=$(grep -saE '^[^ ]+:[0-9]+:[0-9]+: warning: |^(cc1|cc1plus|clang): warning: ' "$(log_of "$dir")" | sort -u)
        [ -n "$warnings" ] || continue
        touch "$dir/warned"
        head -n 20 <<< "$warnings"
        [[ $1 != ci && $1 != all && ${CI:-} != true ]] || note failed "$dir" "the compiler warns: ${warnings%%$'\n'*}"
    done
}

print_untested() {
    local program programs=()
    for program in $(programs_in build-gcc .); do [ ! -e "build-gcc/$program" ] || programs+=("build-gcc/$program"); done
    tests/untested.py "$logs/marks" "${programs[@]}" || note failed untested "the functions cannot be listed"
}
