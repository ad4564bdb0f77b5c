#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sizes are exact within a budget of download. Beyond it a program that trusts a size fails, and others read on.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
needs python3 rsync ss tar

received() { ss -Htinp "dport = :$PORT" | grep -A 1 "pid=${REMOTE_PID[any]}," | grep -o 'bytes_received:[0-9]*' | awk -F: '{ sum += $2 } END { print sum + 0 }'; }
downloads_at_most() { # KIB COMMAND...
    local before
    before=$(received)
    "${@:2}" > /dev/null && [ "$before" -gt 0 ] && [ $(($(received) - before)) -le $(($1 << 10)) ]
}
records() { seq -f "$2%01000g" "$1"; }
open_size() { stat -c %s - < "$1"; }
# Reads as DuckDB does. With a second argument it has that library loaded.
trusts() {
    python3 -c 'import ctypes, os, sys
libraries = [ctypes.CDLL(name) for name in sys.argv[2:]]
file = os.open(sys.argv[1], os.O_RDONLY)
print(os.pread(file, os.fstat(file).st_size, 0).count(b"\n"))' "$@"
}
duckdb=$TEST_DIR/libduckdb.so
cp "$(ldd "$TOPICFS" | awk '/libz\.so/ { print $3 }')" "$duckdb"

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
check_equal 'a program that reads by the size gets every record' 20000 "$(trusts "$any/small/0" "$duckdb")"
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
check 'a count ends with the budget' downloads_at_most $((25 << 10)) open_size "$any/large/0"
exec 3< "$any/large/.kv/0"
check_equal 'and the size is 0' 0 "$(stat -c %s - <&3)"
check 'the file is not counted again' downloads_at_most $((5 << 10)) stat - <&3
exec 3<&-
check 'ls -lR has one budget for all files' downloads_at_most $((100 << 10)) ls -lRa "$any"
check_equal 'ls -l causes no error' 0 "$(grep -c stat "$any/.errors")"
for file in large/{0,.kv/0,0@1,.all} keys/0; do
    check_error "tar fails for $file" 'Message too long' tar -C "$any" -cf "$TEST_DIR/large.tar" "$file"
done
check '.errors names the way out' grep -q '16 MiB.*(tar).*-o sizes' "$any/.errors"
check_error 'rsync fails for a view of topicfs' 'Message too long' rsync "$far/large/.kv/0" "$TEST_DIR/copy"
check_error 'DuckDB is known as a library' 'Message too long' trusts "$any/large/0" "$duckdb"
check_equal 'cat, tail and Python read all' "30000 $(records 30000 '' | tail -n 1) 30000" \
    "$(wc -l < <(cat "$any/large/0")) $(tail -n 1 "$any/large/0") $(python3 -c 'import sys; print(len(list(open(sys.argv[1]))))' "$any/large/.all")"
check_equal 'a selection of it is small' 10 "$(trusts "$any/large/0@-10" "$duckdb")"

for name in any far; do unmount_remote "$name"; done
stop_node
finish
