#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Programs that go by a file's size or blocks get its bytes: tar --sparse, cp --sparse, tac, and polars on a growing topic.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
. "$source_root/tests/table/prepare.sh"
needs python3 tar
prepare_table_readers

start_node offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
cd "$TEST_DIR" || exit 1
mkdir "$MOUNT"/{t,live,.groups/g}
touch "$MOUNT"/{t,live}/1
seq 3000 | sed 's/.*/k&\t&/' >> "$MOUNT/t/.kv/all"
exec 5> "$MOUNT/.tx"
for outcome in commit abort; do
    echo "{\"topic\":\"t\",\"partition\":0,\"payload\":\"$outcome\"}" >&5
    sync /dev/fd/5
    echo $outcome >&5
done
exec 5>&-
echo 7 > "$MOUNT/.groups/g/t/0"
mount_remote far "$BOOTSTRAP"
mount_remote any "$BOOTSTRAP" -o compat

# Prints the files of a mount that a program gets wrong.
wrong_copies() {
    local file
    for file in t/{0,0@-5,.json/0,.raw/0,.all,.all@-5,.all@-1h,.json/all,.keys/k7,.info,.config/retention.ms} .groups/g/t/0 .help; do
        cat "$1/$file" > wanted
        tar -C "$1" -cSf saved.tar "$file" && tar -xOf saved.tar | cmp -s - wanted || echo "tar: $file"
        cp -f --sparse=always "$1/$file" copy && cmp -s copy wanted || echo "cp: $file"
        tac "$1/$file" | cmp -s - <(tac wanted) || echo "tac: $file"
    done
}
for root in "$MOUNT" far any; do check_empty "${root##*/}: each kind of file is copied" wrong_copies "$root"; done

for root in "$MOUNT" far any; do
    check "${root##*/}: polars reads a topic that grows" "${table_python:?}" - "$MOUNT/live" "$root/live" << 'PYTHON'
import itertools, os, sys, threading, polars
files = [os.open(f"{sys.argv[1]}/{index}", os.O_WRONLY | os.O_APPEND) for index in range(2)]
def write():
    for file in itertools.cycle(files):
        os.write(file, b'{"n":1}\n')
os.write(files[0], b'{"n":1}\n')
threading.Thread(target=write, daemon=True).start()
for _ in range(10):
    assert set(polars.read_ndjson(sys.argv[2] + "/.all")["n"]) == {1}
    assert set(polars.read_csv(sys.argv[2] + "/.all", has_header=False, quote_char=None).to_series()) == {'{"n":1}'}
    rows = polars.read_ndjson(sys.argv[2] + "/.json/all").filter(partition=0)
    assert rows["offset"].to_list() == list(range(len(rows)))
PYTHON
done
unmount_remote far
unmount_remote any
stop_node
finish
