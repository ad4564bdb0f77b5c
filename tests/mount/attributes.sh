#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tools that copy a file onto a partition set its mode, owner and times too: they succeed, and what is set by hand is true.
. "$(dirname "$0")/../harness.sh"
needs python3 rsync

start_node
mkdir "$MOUNT/orders"
cd "$MOUNT/orders" || exit 1
touch 1 2 3 4 5 6
source=$TEST_DIR/source
echo record > "$source"
is_stored() { [ "$(cat "$1")" = record ]; }

for mode in 600 640 644 444 755; do
    chmod $mode "$source"
    check "shutil.copy of a file of mode $mode" python3 -c '
import shutil, sys
shutil.copy2(sys.argv[1], sys.argv[2])' "$source" 0
    check 'and its record is there, once' is_stored 0
    rmdir "$MOUNT/orders" && mkdir "$MOUNT/orders" && cd "$MOUNT/orders" && touch 1 2 3 4 5 6
done
chmod 640 "$source"
[ "$(id -u)" = 0 ] && chown 1:1 "$source"
check 'cp -p' cp -p "$source" 1
check 'cp -a' cp -a "$source" 2
check 'a copy that sets the mode before it writes' python3 -c '
import os, sys
file = os.open("3", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
os.fchmod(file, 0o600)
os.write(file, open(sys.argv[1], "rb").read())' "$source"
check 'rsync -a --inplace' rsync -a --inplace "$source" 4
for partition in 1 2 3 4; do check "the record of partition $partition is there, once" is_stored $partition; done
check 'cp -a of a setting' cp -a "$source" "$TEST_DIR/retention.ms"
echo 5000 > "$TEST_DIR/retention.ms"
check 'onto another' cp -p "$TEST_DIR/retention.ms" .config/retention.ms
check_equal 'sets it' 5000 "$(cat .config/retention.ms)"

private=$TEST_DIR/private
(umask 077 && mkdir -p "$private/.config" && echo record > "$private/0" && echo 86400000 > "$private/.config/retention.ms")
check 'cp -a of a directory of mode 700' cp -a "$private" ../by-cp
mkdir ../by-contents
check 'and of its contents' cp -a "$private/." ../by-contents
check 'tar x of it' tar xp -C .. < <(tar c -C "$TEST_DIR" private)
check 'shutil.copytree of it' python3 -c 'import shutil, sys; shutil.copytree(*sys.argv[1:])' "$private" ../by-python
for topic in by-cp by-contents private by-python; do check "topic $topic has the record" is_stored ../$topic/0; done
check_error 'chmod 700 of such a topic is still refused' 'Operation not permitted' chmod 700 ../by-cp
check 'install as the next partition' install -m 600 "$source" 7
check 'stores the record' is_stored 7

chmod 644 "$source" && chown "$(id -u):$(id -g)" "$source"
check 'rsync -a over a file that is up to date' rsync -a --inplace --size-only "$source" 1
check 'by hand: the mode that it has' chmod 666 0
check 'and the owner' chown "$(stat -c %u:%g 0)" 0
check 'and the time of now' touch 0
for change in 'chmod 644 0' 'chmod +x 0' 'chmod 666 .info' 'chmod 755 .' 'chmod 644 .config/retention.ms' 'touch -d 2020-01-01 0' 'touch -d 2020-01-01 .'; do
    # shellcheck disable=SC2086 # These are a command's words.
    check_error "$change would change nothing" 'Operation not permitted' $change
done
check 'the reason is in .errors' grep -q 'setattr.orders/0.EPERM.*times are not stored' "$MOUNT/.errors"
check_error 'a program that has not written the file sets no time' 'Operation not permitted' python3 -c 'import os; os.utime("0", (1, 1))'
check_error 'a mode that would keep nobody out' 'Operation not permitted' chmod 600 0
check 'the reason names the option that does' grep -q 'setattr.orders/0.EPERM.*noallow_other' "$MOUNT/.errors"
check_error 'another owner' 'Operation not permitted' chown 1 0
check_equal 'nothing of it is kept' 666 "$(stat -c %a 0)"
check_equal 'nor of what was copied' 666 "$(stat -c %a 1)"

cd / || exit 1
stop_node
node_options=(-o noallow_other)
start_node
check_error 'no mode is kept where nobody else comes in' 'Operation not permitted' chmod 600 "$MOUNT/orders/0"
stop_node
finish
