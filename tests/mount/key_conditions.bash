# SPDX-License-Identifier: Apache-2.0
# Races of conditional writes to keys. Each argument KEYS is the directory .keys of the same topic, on any mount.
# shellcheck shell=bash
needs python3

version_of() { cut -f 1 "$1/.versioned/$2" | head -n 1; }
put_if() { echo "$3 $4" > "$1/.versioned/$2"; } # KEYS KEY VERSION VALUE
values_of() { jq -r .payload "$1/.history/$2" | xargs; }

# The functions of the manual, which take the file .versioned/KEY.
eval "$(sed -n '/^    [a-z]*() {$/,/^    }$/p' "$source_root/examples/manual/topicfs-tables.7.md")"

# check_counter KEY TIMES KEYS...: a shell for each KEYS raises the counter so many times.
check_counter() {
    local keys pids=()
    for keys in "${@:3}"; do
        for _ in $(seq "$2"); do raise "$keys/.versioned/$1"; done 2>> "$TEST_DIR/$1.lost" &
        pids+=($!)
    done
    wait "${pids[@]}"
    check_equal "${#pids[@]} shells store each number once" "$(seq $(($2 * ${#pids[@]})) | xargs)" "$(values_of "$3" "$1")"
    check_empty 'and each loser was told File exists' cat "$TEST_DIR/$1.lost"
}

# check_claims NAME KEYS...: in each round one program for each KEYS creates the same key, and exactly one wins.
check_claims() {
    check "$1 has one winner in each race" python3 - "$@" << 'PYTHON'
import concurrent.futures, ctypes, os, sys, threading
name, directories = sys.argv[1], sys.argv[2:]
barrier = threading.Barrier(len(directories))
libc = ctypes.CDLL(None, use_errno=True)

def claim(key: str, me: int) -> bool:
    path, draft = f"{directories[me]}/{key}", f"{directories[me]}/.{key}.{me}"
    if name == "RENAME_NOREPLACE":
        with open(draft, "x+") as file:
            file.write(str(me))
    barrier.wait()
    try:
        if name == "O_EXCL":
            with open(path, "x") as file:
                file.write(str(me))
        elif libc.renameat2(-100, draft.encode(), -100, path.encode(), 1) != 0:
            error = ctypes.get_errno()
            os.unlink(draft)
            raise OSError(error, os.strerror(error))
    except FileExistsError:
        return False
    return True

with concurrent.futures.ThreadPoolExecutor(len(directories)) as pool:
    for key in (f"{name}-{number}" for number in range(10)):
        won = list(pool.map(claim, [key] * len(directories), range(len(directories))))
        with open(f"{directories[0]}/.history/{key}") as history, open(f"{directories[0]}/{key}") as value:
            assert (won.count(True), len(history.readlines()), value.read()) == (1, 1, str(won.index(True))), won
PYTHON
}

# check_appends KEY TIMES KEYS...: a job for each KEYS appends two lines at a time, in turn as a shell and as .NET does.
check_appends() {
    local keys number pids=() job=0
    for keys in "${@:3}"; do
        if ((++job % 2)); then
            for number in $(seq "$2"); do { echo "$job.$number" && echo "$job.$number"; } >> "$keys/$1"; done &
        else
            python3 -c 'import os, sys
for number in range(1, int(sys.argv[3]) + 1):
    file = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)
    os.pwrite(file, f"{sys.argv[2]}.{number}\n".encode() * 2, os.fstat(file).st_size)
    os.close(file)' "$keys/$1" $job "$2" &
        fi
        pids+=($!)
    done
    wait "${pids[@]}"
    check_equal "the appends of $job jobs are all there, once, whole and in order" \
        "$(for number in $(seq $job); do seq -f "2 $number.%g" "$2"; done | xargs)" "$(uniq -c "$3/$1" | sort -s -t . -k 1,1 | xargs)"
}
