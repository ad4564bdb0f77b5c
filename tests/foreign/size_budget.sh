#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ls has a budget of download for sizes, and cat needs none. A program that the mount does not know gets the true size.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
rust_head=/usr/lib/cargo/bin/coreutils/head
needs $rust_head busybox git perl python3 rsync ss tar

received() { ss -Htinp "dport = :$PORT" | grep -A 1 "pid=${REMOTE_PID[any]}," | grep -o 'bytes_received:[0-9]*' | awk -F: '{ sum += $2 } END { print sum + 0 }'; }
downloads_at_most() { # KIB COMMAND...
    local before
    before=$(received)
    "${@:2}" > /dev/null && [ "$before" -gt 0 ] && [ $(($(received) - before)) -le $(($1 << 10)) ]
}
records() { seq -f "$2%01000g" "$1"; }
open_size() { stat -c %s - < "$1"; }
# Reads as DuckDB does.
trusts() {
    python3 -c 'import os, sys
file = os.open(sys.argv[1], os.O_RDONLY)
print(os.pread(file, os.fstat(file).st_size, 0).count(b"\n"))' "$1"
}
listed_size() { find "$1" -printf %s; }
first_line() { python3 -c 'import sys; print(open(sys.argv[1]).readline())' "$1"; }
# saved PROGRAM ROOT FILE: prints the copy that the program makes.
saved() {
    local out=$TEST_DIR/saved.tar
    rm -rf "$out"
    case $1 in
    tar) tar -C "$2" -cf "$out" "$3" && tar -xOf "$out" ;;
    busybox) busybox tar -C "$2" -cf "$out" "$3" && tar -xOf "$out" ;;
    tarfile) env -C "$2" python3 -m tarfile -c "$out" "$3" && tar -xOf "$out" ;;
    rsync) rsync "$2/$3" "$out" && cat "$out" ;;
    git) git init -q --bare "$out" && git -C "$out" cat-file blob "$(git -C "$out" -c core.compression=0 hash-object -w "$2/$3")" ;;
    perl) perl -e 'open my $file, "<", shift or die $!; read $file, my $text, -s $file; print $text' "$2/$3" ;;
    esac
}
# saves PROGRAM ROOT FILE. A listing comes first, whose size the kernel must not pass on.
saves() {
    ls -l "$2/$3" > /dev/null
    check_same "$1 saves ${2##*/}/$3" "$MOUNT/$3" <(saved "$@")
}

start_node
mkdir "$MOUNT"/{small,most,large,keys}
touch "$MOUNT/small/1"
seq 20000 >> "$MOUNT/small/0"
seq 3 >> "$MOUNT/small/1"
records 15000 '' >> "$MOUNT/most/0"
records 30000 '' >> "$MOUNT/large/0"
records 20000 '' | sed 's/$/\tvalue/' >> "$MOUNT/keys/.kv/0"
mount_remote any "$BOOTSTRAP" -o compat
mount_remote far "$BOOTSTRAP"
any=$TEST_DIR/any far=$TEST_DIR/far

# ---- within the budget ----
for file in 0 .kv/0 .raw/0 0@5:9 .all .all@-7 .json/all; do
    check_equal "$file has its size" "$(stat -c %s "$MOUNT/small/$file"{,})" "$(stat -c %s "$any/small/$file" && open_size "$any/small/$file")"
done
check_equal 'so has a view of topicfs' "$(stat -c %s "$MOUNT/small/.kv/0")" "$(stat -c %s "$far/small/.kv/0")"
check_equal 'a program that reads by the size gets every record' 20000 "$(trusts "$any/small/0")"
check_equal 'also of 15 MB' 15000 "$(trusts "$any/most/0")"
mkdir "$TEST_DIR/tar"
check 'tar saves a topic' tar -C "$any" -cf "$TEST_DIR/small.tar" small
tar -C "$TEST_DIR/tar" -xf "$TEST_DIR/small.tar"
check 'with all its files' diff -r "$any/small" "$TEST_DIR/tar/small"
check 'so does rsync' rsync -r "$any/small" "$TEST_DIR/rsync"
check 'with all its files' diff -r "$any/small" "$TEST_DIR/rsync/small"
chmod -R u+w "$TEST_DIR"/{tar,rsync}

# ---- beyond it ----
check 'head counts nothing' downloads_at_most 6000 head -n 1 "$any/large/0"
check 'a listing ends with the budget' downloads_at_most $((25 << 10)) listed_size "$any/large/0"
check_equal 'and has the size 0' 0 "$(listed_size "$any/large/0")"
# shellcheck disable=SC2016 # The script expands it.
printf '#!/bin/sh\ntest -f "$1"\n' > "$TEST_DIR/nightly"
chmod +x "$TEST_DIR/nightly"
check "so does a shell script, which has its own name" downloads_at_most $((25 << 10)) "$TEST_DIR/nightly" "$any/large/0@3"
check 'cat downloads the file once' downloads_at_most $((35 << 10)) cat "$any/large/.bin/0"
check 'ls -lR has one budget for all files' downloads_at_most $((100 << 10)) ls -lRa "$any"
check_equal 'ls -l causes no error' 0 "$(grep -c stat "$any/.errors")"
check "Python's open ends with the budget" downloads_at_most $((29 << 10)) first_line "$any/large/.json/0"
check_error 'and its fstat fails' 'Message too long' trusts "$any/large/.json/0"
check '.errors names the way out' grep -q '16 MiB.*(python.*-o sizes' "$any/.errors"
check_equal 'but not stat of the open file, or a seek' "$(stat -c %s "$MOUNT"/large/{.parsed/0,0@2})" "$(python3 -c 'import os, sys
with open(sys.argv[1]) as named, open(sys.argv[2]) as sought:
    print(os.stat(named.name).st_size, sought.seek(0, os.SEEK_END), sep="\n")' "$any"/large/{.parsed/0,0@2})"
saves tar "$any" keys/0
saves busybox "$any" large/0
saves tarfile "$any" large/.kv/0
saves git "$any" large/0@1
saves perl "$any" large/.all
saves rsync "$far" large/.kv/0
saves busybox "$far" large/.json/all
check_equal "Rust's head gets the size that it goes by" "$(seq 2)" "$($rust_head -n -1 "$any/small/1")"
check_equal 'a small file has its size too' "$(cat "$any/large/.info")" "$(saved busybox "$any" large/.info)"
check_equal 'cat, tail and Python read all' "30000 $(records 30000 '' | tail -n 1) 30000" \
    "$(wc -l < <(cat "$any/large/0")) $(tail -n 1 "$any/large/0") $(python3 -c 'import sys; print(len(list(open(sys.argv[1]))))' "$any/large/.all")"
check_equal 'a selection of it is small' 10 "$(trusts "$any/large/0@-10")"

# ---- callers that the mount cannot see ----
if unshare --pid --fork true 2> /dev/null; then
    printf '#!/bin/sh\nexec unshare --pid --kill-child %q "$@"\n' "$TOPICFS" > "$TEST_DIR/apart"
    chmod +x "$TEST_DIR/apart"
    TOPICFS=$TEST_DIR/apart mount_remote blind "$BOOTSTRAP" -o compat
    saves tar "$TEST_DIR/blind" large/0
    check_same 'cat reads there too' "$MOUNT/keys/0" "$TEST_DIR/blind/keys/0"
    unmount_remote blind
else
    skip 'a pid namespace'
fi

for name in any far; do unmount_remote "$name"; done
stop_node
finish
