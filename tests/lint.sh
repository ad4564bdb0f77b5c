#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs clang-tidy and shellcheck: lint.sh [FILE...]; without names on the whole tree.
# The files in tests/lint.exempt are left out, also after a move to another directory. A renamed file needs its line changed.
# Compile commands come from $BUILD, else from ./build, else from a build directory that is set up for this run.
set -uo pipefail
root=$(cd "$(dirname "$0")/.." && pwd -P)
# Debian 12 and 13 both have this version. Other versions have other checks.
clang_tidy=clang-tidy-19
declare -A exempt=()
status=0

refuse() {
    echo "lint.sh: $*" >&2
    exit 2
}

# Needs no git: a source archive gets the same verdict.
list_tree() {
    find . \( -path './build*' -o -name .git -o -name node_modules -o -name __pycache__ \) -prune -o -type f -printf '%P\n' | sort
}

# A listed file that is gone has moved if exactly one unlisted file has its name.
load_exempt() {
    local path candidate moved gone=()
    while read -r path; do
        if [ -e "$path" ]; then exempt[$path]=1; else gone+=("$path"); fi
    done < <(grep -v '^#' tests/lint.exempt)
    for path in "${gone[@]}"; do
        moved=()
        for candidate in "${tree[@]}"; do
            [[ /$candidate != */"${path##*/}" || -n ${exempt[$candidate]:-} ]] || moved+=("$candidate")
        done
        if [ ${#moved[@]} -eq 1 ]; then
            exempt[${moved[0]}]=1
        else
            echo "tests/lint.exempt: $path is gone: change its line to the new path, or remove it"
            status=1
        fi
    done
}

is_shell() {
    local first=
    [[ $1 != *.sh ]] || return 0
    read -r -n 80 first < "$1"
    [[ $first =~ ^#!.*[/\ ](ba|da)?sh($|\ ) ]]
}

# Sets $build to a directory with compile commands and the generated headers.
prepare_build() {
    local headers
    build=${BUILD:-build}
    if [ ! -e "$build/compile_commands.json" ]; then
        build=$scratch/build
        meson setup "$build" > "$scratch/build.log" 2>&1 || refuse "meson setup failed: $(tail -n 20 "$scratch/build.log")"
    fi
    mapfile -t headers < <(ninja -C "$build" -t targets rule CUSTOM_COMMAND | grep '\.h$')
    ninja -C "$build" build.ninja "${headers[@]}" > "$scratch/build.log" 2>&1 ||
        refuse "the generated headers do not build: $(tail -n 20 "$scratch/build.log")"
}

# Writes a compile command for each of the files $@. Headers, fuzz targets and programs that a script compiles have none in
# the build directory: they get the include paths of the whole tree, and the headers that the build puts before each file.
# The tree's paths serve only quoted names, or base/regex.h would hide <regex.h>.
write_compile_commands() {
    jq --arg root "$root" --arg build "$(realpath "$build")" '
        def absolute: if .file | startswith("/") then .file else .directory + "/" + .file end
            | reduce (split("/")[]) as $name ([]; if $name == ".." then .[:-1] else . + [$name] end) | join("/");
        (map({key: (absolute | ltrimstr($root + "/")), value: .}) | from_entries) as $known
        | ([.[].command | scan(" (-I[^ ]+|-isystem[^ ]+)")[0] | select(endswith(".p") | not)
            | sub("^-I(?=[^/])"; "-iquote")] | unique | join(" ")) as $paths
        | $ARGS.positional | map($known[.] // {
            directory: $build, file: ($root + "/" + .),
            command: ("cc -x \(if endswith(".cc") then "c++ -std=gnu++2b" else "c -std=gnu2x" end) -D_GNU_SOURCE \($paths) -include stdarg.h -include stddef.h -include stdint.h"
                + " -include setjmp.h -include stdio.h -include stdlib.h -include string.h -c " + ($root + "/" + . | @sh))})' \
        --args "$@" < "$build/compile_commands.json" > "$scratch/compile_commands.json"
}

# Checks source file $1; the rest are options of clang-tidy. Prints nothing unless it fails.
tidy_one() {
    local output model=()
    case $1 in
    tests/*) ;;
    *.cc) model=(--header-filter='\.hh$') ;; # Its parts do not compile alone.
    *) model=(--extra-arg=-include --extra-arg="$PWD/tests/lint_model.h") ;;
    esac
    # Compiler warnings are left to the builds: these commands may be gcc's.
    output=$("$clang_tidy" --quiet -p "$scratch" --extra-arg=-w "${model[@]}" \
        --extra-arg={-Xclang,-analyzer-config,-Xclang,max-nodes="$path_steps"} "$@" 2>&1) && return
    grep -v ' generated\.$' <<< "$output"
    return 1
}

lint_c() {
    local file includer sources=() includers=() fragments=()
    command -v "$clang_tidy" > /dev/null || refuse "$clang_tidy is missing: run examples/install_packages.sh test"
    for file; do
        if [[ $file == *.hh ]]; then
            file=$(grep -rlE --include='*.cc' "#include \".*/${file##*/}\"" "${file%/*}") || refuse "no C++ file includes a .hh file"
            [[ " ${sources[*]} $* " == *" $file "* ]] || sources+=("$file")
        elif [[ $file != *.inc ]]; then
            sources+=("$file")
        elif includer=$(grep -rlE --include='*.c' "#include \"(.*/)?${file##*/}\"" "${file%%/*}" | sort | head -n 1); then
            fragments+=("$file") includers+=("$includer")
        else
            refuse "no C file includes $file"
        fi
    done
    prepare_build
    write_compile_commands "${sources[@]}" "${includers[@]}" || refuse "$build/compile_commands.json cannot be read"
    export -f tidy_one
    export clang_tidy scratch path_steps
    # The path analysis walks a large heap: huge pages save a seventh of its time.
    export GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864
    # shellcheck disable=SC2016 # The inner shell expands it.
    [ ${#sources[@]} -eq 0 ] || printf '%s\0' "${sources[@]}" | xargs -0 -n 1 -P 2 bash -c 'tidy_one "$1"' _ || status=1
    # A fragment does not compile alone, and the file that includes it may be exempt.
    for file in "${!fragments[@]}"; do
        tidy_one "${includers[file]}" --header-filter='.*' --line-filter="[{\"name\":\"${fragments[file]##*/}\"}]" || status=1
    done
}

lint_shell() {
    command -v shellcheck > /dev/null || refuse "shellcheck is missing: run examples/install_packages.sh test"
    printf '%s\0' "$@" | xargs -0 -n 4 -P 2 shellcheck --format=gcc || status=1
}

files=()
for name; do
    [ -f "$name" ] || refuse "$name is not a file"
    files+=("$(realpath --relative-to="$root" "$name")")
done
[ -z "${BUILD:-}" ] || BUILD=$(realpath -m "$BUILD")
cd "$root" || exit 2
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
mapfile -t tree < <(list_tree)
# The path analysis gives a function up after so many steps. A change gets clang's default, hundreds of files a third.
path_steps=225000
[ ${#files[@]} -gt 0 ] || files=("${tree[@]}")
[ ${#files[@]} -le 200 ] || path_steps=75000
load_exempt
c_files=() shell_files=()
for name in "${files[@]}"; do
    [ -z "${exempt[$name]:-}" ] || continue
    case $name in
    *.c | *.h | *.inc | *.cc | *.hh) c_files+=("$name") ;;
    *) ! is_shell "$name" || shell_files+=("$name") ;;
    esac
done
[ ${#shell_files[@]} -eq 0 ] || lint_shell "${shell_files[@]}"
[ ${#c_files[@]} -eq 0 ] || lint_c "${c_files[@]}"
echo "lint.sh: checked ${#c_files[@]} C files and ${#shell_files[@]} shell files"
exit $status
