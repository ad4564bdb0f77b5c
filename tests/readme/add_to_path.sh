#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The quickstart's wrappers make a command for root and for other users, and never hide or replace an installed one.
if [ -z "${HAS_OWN_MOUNTS:-}" ] && unshare --mount true 2> /dev/null; then
    HAS_OWN_MOUNTS=1 exec unshare --mount "$0"
fi
. "$(dirname "$0")/../harness.sh"

needs setpriv
[ -n "${HAS_OWN_MOUNTS:-}" ] || skip_all "$TEST_NAME: needs root for mounts of its own"
cp "$source_root/examples/add_to_path.sh" "$TEST_DIR"
{ mount -t tmpfs -o mode=755 commands /usr/local/bin && mount -t tmpfs home /srv; } || { fail 'the test has its own directories'; finish; }
install "$TEST_DIR/add_to_path.sh" /srv
install -d -o nobody /srv/home
cd /srv || exit 1

# stand_in FILE WORD: a program that prints the word and its arguments.
stand_in() {
    printf '#!/bin/sh\nprintf "[%%s]" %s "$@"\n' "$2" | install -D /dev/stdin "$1"
}
path=/usr/local/bin:/srv/package:/usr/bin
as_root() { env HOME=/srv/root PATH="$path" "$@"; }
as_user() { setpriv --reuid=nobody --regid=nogroup --clear-groups env HOME=/srv/home PATH="$path" "$@"; }
odd="ann's \$first & checkout"
stand_in "$odd/probe" first
stand_in second/probe second

check_equal 'root gets a command' 'Command:      /usr/local/bin/probe' "$(as_root ./add_to_path.sh "$odd/probe")"
check_equal 'it passes its arguments on, for any user and from any directory' '[first][a b][][c:*]' "$(cd / && as_user probe 'a b' '' 'c:*')"
check 'another checkout may run the script' as_root ./add_to_path.sh second/probe
check_equal 'and takes the command over' '[second]' "$(as_root probe)"
check_equal 'a directory may be on the PATH twice' '[second]' "$(path=$path:$path as_root probe)"

stand_in package/probe package
check_equal 'a package that is installed later wins' '[package][a b]' "$(as_root probe 'a b')"
rm /usr/local/bin/probe
check 'a package that was there before is named' grep -q '/srv/package/probe was installed before' <<< "$(as_root ./add_to_path.sh second/probe)"
check_empty 'and gets no wrapper' ls /usr/local/bin
rm package/probe

stand_in /usr/local/bin/probe installed
check 'the script runs beside an installed program that is not on the PATH' as_root env PATH=/usr/bin ./add_to_path.sh second/probe
check_equal 'and leaves it alone' '[installed]' "$(/usr/local/bin/probe)"
rm /usr/local/bin/probe

printf '#!/bin/sh\necho asked >> ~/sudo; exit 1\n' | install /dev/stdin package/sudo
for run in first second; do
    advice=$(as_user ./add_to_path.sh second/probe | sed -n 's/^Type first://p')
    check_equal "if sudo refuses, the $run run says how to get the command" '[second]' "$(as_user bash -c "$advice; probe")"
done
rm -r home/.local
check 'root adds a wrapper of another checkout' as_root ./add_to_path.sh "$odd/probe"
path=/srv/home/.local/bin:$path
check_equal 'a user with ~/.local/bin on the PATH needs no advice' 'Command:      /srv/home/.local/bin/probe' "$(as_user ./add_to_path.sh second/probe)"
check_equal "and does not get root's checkout" '[second]' "$(as_user probe)"
check_equal 'only the first of these runs asked sudo' asked "$(cat home/sudo)"
finish
