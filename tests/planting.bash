# SPDX-License-Identifier: Apache-2.0
# Builds a program with a planted bug. Source it after harness.sh. It changes into the build directory of $TOPICFS.
# Only the patched files are compiled. They are linked in front of the libraries, and so replace their originals.
needs patch ninja jq
cd "${TOPICFS%/broker/daemon/topicfs}" || exit
jq -r '.[] | "\(.file) \(.command)"' compile_commands.json > "$TEST_DIR/commands"

# plant PATCH TARGET PROGRAM: builds the target as PROGRAM, whose folder also gets the patched files.
plant() {
    local patch=$1 target=$2 program=$3 folder=${3%/*} file command objects=()
    while read -r file; do
        [[ $file == *.c ]] || { echo "$file is no C file, so its users would not be compiled again" && return 1; }
        install -D -m 644 "$source_root/$file" "$folder/$file"
        objects+=("$folder/$file.o")
    done < <(sed -n 's|^+++ b/\([^[:blank:]]*\).*|\1|p' "$patch")
    patch -s -p1 -d "$folder" < "$patch" || return
    for file in "${objects[@]%.o}"; do
        command=$(grep -m 1 "^[^ ]*/${file#"$folder/"} " "$TEST_DIR/commands" | cut -d ' ' -f 2-)
        eval "${command%% -MD *} -w -o ${file@Q}.o -c ${file@Q}" || return
    done
    command=$(ninja -t commands -s "$target")
    eval "${command/" -o $target "/" -o ${program@Q} ${objects[*]@Q} "}"
}
