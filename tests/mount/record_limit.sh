#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# max.decompressed.message.bytes holds for producers and for each kind of file, and a mirror copies the key.
# shellcheck disable=SC2317 # The checks call the functions.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../mirror/mirror.bash"
. "$(dirname "$0")/../foreign/mounts.bash"
needs kcat

key=max.decompressed.message.bytes
old=$TEST_DIR/old/mount
# A record has 7 bytes beside such a value.
fits=$(printf '%0993d' 0) long=$(printf '%0994d' 0)
send() { kcat -P -b "${site_address[old]}" -t "$1" -p 0 -z "$2" <<< "$3"; }
write_to() { cat >> "$1" <<< "$2"; }
copy_batches() { cat "$old/roomy/.raw/0" >> "$1"; }

site_start old "$key=1000"
mkdir "$old"/{plain,packed,roomy}
echo gzip > "$old/packed/.config/compression.type"
echo 2000 > "$old/roomy/.config/$key"
for codec in gzip snappy lz4 zstd; do
    check "$codec: a record of the limit's size is stored" send plain $codec "$fits"
    check_error 'one byte more is refused' 'failed to validate record' send plain $codec "$long"
done
check 'a record without compression is not checked' send plain none "$long"
check "a topic's own limit goes before the node's" send roomy gzip "$long"
check_error '.raw refuses that batch elsewhere' 'Message too long' copy_batches "$old/plain/.raw/0"
check_equal 'nothing that was refused is stored' 5 "$(wc -l < "$old/plain/0")"

# From the 65th record of a batch on, the offset takes one more byte.
for _ in {1..100}; do echo "$fits"; done > "$TEST_DIR/lines"
mount_remote far "${site_address[old]}" -o write
for root in "$old" "$TEST_DIR/far"; do
    check 'the limit is for a record, not for a write' \
        dd if="$TEST_DIR/lines" of="$root/packed/0" bs=1M oflag=append conv=notrunc,fsync status=none
    check_error 'a longer line is refused where the mount compresses' 'Message too long' write_to "$root/packed/0" "$long"
    check 'and the key is named' grep -qF "$key" <(tail -n 1 "$root/.errors")
    check_error 'so is a line of JSON' 'Message too long' write_to "$root/packed/.json/0" "{\"payload\":\"$long\"}"
    check_error 'and a blob' 'Message too long' write_to "$root/packed/.blob/0" "$long"
done
unmount_remote far
check_equal 'only the lines that fit are stored' 200 "$(wc -l < "$old/packed/0")"
mkdir "$old/table"
echo compact > "$old/table/.config/cleanup.policy"
echo gzip > "$old/table/.config/compression.type"
check_error "a key's value is refused too" 'Message too long' cp "$TEST_DIR/lines" "$old/table/.keys/one"

echo 500 > "$old/roomy/.config/$key"
site_start new
check 'a mirror starts' at new mirror start old
check 'it copies a record from before the limit' wait_for 20 cmp -s "$old/roomy/0" "$TEST_DIR/new/mount/roomy/0"
check "and the topic's limit" wait_for 20 grep -qsx 500 "$TEST_DIR/new/mount/roomy/.config/$key"
check "and the source's default" wait_for 20 grep -qsx 1000 "$TEST_DIR/new/mount/plain/.config/$key"
finish
