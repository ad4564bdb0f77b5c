#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A topic that was copied out with cp, tar or rsync is put back with the same: every record, in order, once.
. "$(dirname "$0")/../harness.sh"
needs python3 tar

start_node
backup=$TEST_DIR/backup
mkdir "$backup" "$MOUNT/orders"
# cp goes by inode numbers. Here they rise, so that the settings come first.
mount -t tmpfs backup "$backup" 2> /dev/null
cd "$MOUNT" || exit 1
# Twelve, so that names do not sort as numbers do; one stays empty, one holds a record larger than the default.
echo 12 > orders/.config/partitions
echo 604800000 > orders/.config/retention.ms
echo 3000000 > orders/.config/max.message.bytes
for number in 0 1 2 3 4 5 6 8 9 10 11; do seq "$number" 7 $((1000 + number * 100)) >> "orders/$number"; done
{ head -c 2000000 /dev/zero | tr '\0' x && echo; } >> orders/4

# Is what was copied, and nothing else, in the topic?
are_records_restored() {
    local number
    [ "$(ls orders | xargs)" = "$(ls "$backup/orders" | xargs)" ] || return 1
    for number in $(ls "$backup/orders"); do cmp "orders/$number" "$backup/orders/$number" || return 1; done
}
is_restored() {
    are_records_restored && [ "$(cat orders/.config/retention.ms) $(cat orders/.config/max.message.bytes)" = '604800000 3000000' ]
}

check 'cp -r brings a topic out' cp -r orders "$backup/"
check 'tar c too' tar cf "$backup/mount.tar" orders
tar cf "$backup/disk.tar" --sort=name -C "$backup" orders
check 'and the copy is whole' is_restored
restores() {
    local words=$1
    shift
    rmdir orders
    check "$words puts it back" "$@"
    check 'every record, in order, with its configuration' is_restored
}
restores 'tar x of the mount'"'"'s files' tar xf "$backup/mount.tar"
restores 'tar x of a copy'"'"'s files' tar xf "$backup/disk.tar"
restores 'tar x --overwrite' tar x --overwrite -f "$backup/disk.tar"
restores 'cp -a' cp -a "$backup/orders" .
if command -v rsync > /dev/null; then
    # It would bring settings last, and only the end of each: records larger than the node's default go with cp or tar.
    mv "$backup/orders/4" "$backup/large"
    touch "$backup/orders/4"
    rmdir orders
    check 'rsync -r --append puts records back' rsync -r --append --exclude=.config "$backup/orders" .
    check 'all of them, in order' are_records_restored
    check 'once more' rsync -r --append --exclude=.config "$backup/orders" .
    check 'adds nothing' are_records_restored
    check_error 'the end of a value is none' 'Invalid argument' rsync --append "$backup/orders/.config/retention.ms" orders/.config/
    check_equal 'and changes nothing' -1 "$(cat orders/.config/retention.ms)"
    mv "$backup/large" "$backup/orders/4"
fi
rmdir orders
mkdir orders
check_error 'a partition is refused before its turn' 'Invalid argument' cp "$backup/orders/11" orders/
check 'with the way out' grep -q 'write their total to .config/partitions' .errors
check 'the settings are copied first' cp -r "$backup/orders/.config" orders/
check 'and then the partitions in any order' cp "$backup"/orders/{11..0} orders/
check 'with the same result' is_restored
rmdir orders
mkdir orders
check 'cp -r into a topic that was made before' cp -r "$backup/orders" .
check 'is the same' is_restored
restores 'cp -r' cp -r "$backup/orders" .
cd / || exit 1
stop_node
start_node log.segment.bytes=2000000
cd "$MOUNT" || exit 1
check_equal 'what was a default when it was copied is still one' 2000000 "$(cat orders/.config/segment.bytes)"
check_error 'over what is there it is refused' 'Operation not permitted' cp -r "$backup/orders" .
check 'and no record comes twice' is_restored

# The offsets of a group, and whole records.
mkdir .groups/billing
echo 5 > .groups/billing/orders/0
echo 7 > .groups/billing/orders/9
check 'cp -r brings a group out' cp -r .groups/billing "$backup/"
check_equal 'with its offsets only' 'orders' "$(ls -A "$backup/billing")"
tar cf "$backup/group.tar" .groups/billing
puts_group_back() {
    rmdir .groups/billing
    check "$1 puts it back" "${@:2}"
    check_equal 'each offset' '5 7' "$(cat .groups/billing/orders/* | xargs)"
}
puts_group_back 'cp -r' cp -r "$backup/billing" .groups/
puts_group_back 'tar x' tar xf "$backup/group.tar"
puts_group_back 'tar x --overwrite' tar x --overwrite -f "$backup/group.tar"
mkdir keyed "$backup/whole"
printf '%s\t%s\n' a first b second >> keyed/.kv/0
check 'cp -r brings batches out' cp -r keyed/.raw "$backup/whole/"
check 'and puts them back as a new topic' cp -r "$backup/whole" again
check_equal 'with their keys' "$(cat keyed/.json/0)" "$(sed 's/"again"/"keyed"/' again/.json/0)"
rmdir again keyed

# The one who makes a topic is told that its files are not there only while it makes them.
check 'who made a topic finds what is in it' python3 -c '
import errno, os
os.mkdir("made")
assert os.listdir("made") == [".config", "0"]
assert os.stat("made/0").st_size == 0
assert open("made/0").read() == "" and open("made/.config/partitions").read() == "1\n"
with open("made/0", "x") as file: file.write("first\n")
for path in "made/0", "made/9999/0":
    try: open(path, "x")
    except (FileExistsError, FileNotFoundError): continue
    raise SystemExit("made twice")
assert open("made/0").read() == "first\n"'
mkdir other
check_error 'for everybody else they are there' 'File exists' python3 -c 'open("other/0", "x")'
check_error 'a mode that would hide it is refused' 'Operation not permitted' mkdir -m 700 hidden
check 'a partition that never held a record may be emptied' truncate -s 0 other/0
check 'by a shell too' bash -c 'echo first > other/0'
check_error 'but once' 'Operation not permitted' bash -c 'echo second > other/0'
check_equal 'and keeps its record' first "$(cat other/0)"

cd / || exit 1
stop_node
finish
