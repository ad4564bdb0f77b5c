#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A mirror reads only client files in topicfs.mirror.dir, stores only the name, and follows changes of the file.
# shellcheck disable=SC2317 # wait_for calls the functions.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/mirror.bash
. "$source_root/tests/mirror/mirror.bash"
cd "$TEST_DIR" || exit 1

status_has() { at new mirror status old | grep -q "$1"; }
copy_is() { [ "$(xargs 2> /dev/null < new/mount/orders/0)" = "$1" ]; }

mkdir backup
site_start old
site_start other
site_start new "topicfs.backup.url=$PWD/backup"
mkdir {old,other}/mount/orders
echo one >> old/mount/orders/0
seq 5 >> other/mount/orders/0

cp mirrors/old.properties outside.properties
echo hush > mirrors/password
mkfifo mirrors/pipe.properties
echo client.id=mine > mirrors/empty.properties
for file in "$PWD/outside.properties" ../outside.properties "$MIRRORS/../outside.properties"; do
    check_error "${file#"$PWD/"} is outside the directory" "$MIRRORS" at new mirror start old -F "$file"
done
check_error 'another kind of file is not parsed' .properties at new mirror start old -F password
check_error 'a pipe is not waited for' 'not a regular file' at new mirror start pipe
check_error 'a missing file is named' 'missing.properties: No such file' at new mirror start missing
check_error 'so is a missing address' 'lacks bootstrap.servers' at new mirror start empty
check_empty 'none of them is stored' at new mirror list

printf '\xef\xbb\xbfbootstrap.servers=%s\r\nsasl.password=very-hush\r\n' "${site_address[old]}" > mirrors/old.properties
check 'a file from Windows works' at new mirror start old
check 'and the record arrives' wait_for 10 copy_is one
check 'the cluster is saved' "$TOPICFS" backup now --bootstrap-server "${site_address[new]}"
check_not 'the disk, the log and the backup lack the secret' files_hold very-hush new/data new/node.log backup

rm mirrors/old.properties
check 'a removed file ends the mirroring' wait_for 20 status_has 'old.properties: No such file'
echo two >> old/mount/orders/0
cp mirrors/other.properties mirrors/old.properties
check 'a file that names another cluster is refused' wait_for 20 status_has "but the mirror's source is"
check 'and nothing of that is copied' copy_is one
cp outside.properties mirrors/old.properties
check 'the mirror goes on with the right file' wait_for 20 copy_is 'one two'

site_stop old
site_stop other
site_start old "log.dirs=$PWD/other/data"
check "another cluster at the source's address is refused" wait_for 40 status_has "another cluster\|but the mirror's source is"
check 'and nothing of that is copied either' copy_is 'one two'
finish
