#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the manual's tour and every demo against the installed service, as an ordinary user. package.sh starts it as
# root in a system of its own, with examples/ in /checkout. It prints a line for each check.
set -u
export TOPICFS=/usr/bin/topicfs LINES_WRITTEN=200 HOST=127.0.0.1 LC_ALL=C.UTF-8 HOME=/root
cd /checkout || exit 1
useradd --create-home --groups topicfs-users tourist

as_user() { HOME=/home/tourist setpriv --reuid=tourist --regid=tourist --init-groups "$@"; }

# All lines run in one shell, which the first failure ends.
awk '/^```sh$/ { inside = 1; next } /^```$/ { inside = 0 } inside' examples/manual/start/tour.md > /tmp/tour
# shellcheck disable=SC2016 # The user's shell expands it.
as_user timeout 90 bash -c 'while IFS= read -r command <&9; do
    eval "$command" > ~/output 2>&1 < /dev/null || { echo "not ok - tour: $command"; head ~/output; exit; }
    echo "ok - tour: $command"
done 9< /tmp/tour' || echo 'not ok - the tour ends in time'

as_user env -u TOPICFS examples/three_nodes.sh > /tmp/three 2>&1 || { echo 'not ok - a user starts three nodes'; tail /tmp/three; }
[ "$(stat -c %a /home/tourist/topicfs-three/{*/data,token} | xargs)" = '700 700 700 600' ] || echo 'not ok - their data and their token are private'
if as_user examples/three_nodes.sh /home/tourist 2>&1 | grep -q 'holds other files'; then
    echo 'ok - three_nodes.sh does not empty a directory with other files'
else
    echo 'not ok - three_nodes.sh does not empty a directory with other files'
fi
env -u TOPICFS examples/secure.sh > /tmp/secure 2>&1 || { echo 'not ok - root starts a secure node'; tail /tmp/secure; }

# $1: as_user, or env for root.
demo_prints_its_end() {
    local expected
    expected=$(sed '1,/^# It prints:$/d; s/^# //' "$2")
    "$1" timeout 60 "$2" < /dev/null > /tmp/printed 2> /tmp/complaints || echo "status $?" >> /tmp/printed
    if [ "$expected" = "$(cat /tmp/printed)" ]; then
        echo "ok - $2"
    else
        echo "not ok - $2"
        diff <(echo "$expected") /tmp/printed
        tail -n 5 /tmp/complaints
    fi
}
for demo in examples/demos/*.sh; do
    case $demo in
    */access.sh | */killed.sh) ;;
    */container.sh)
        if as_user unshare --user true 2> /dev/null; then
            demo_prints_its_end as_user "$demo"
        else
            echo "skip - $demo: users have no namespaces here"
        fi
        ;;
    *) demo_prints_its_end as_user "$demo" ;;
    esac
done
# Only root may act as another user, and kill the service.
demo_prints_its_end env examples/demos/access.sh
if [ -d /run/systemd/system ]; then
    demo_prints_its_end env examples/demos/killed.sh
else
    echo 'skip - examples/demos/killed.sh: no systemd restarts the service here'
fi

for file in /home/tourist/topicfs-three/*/data/topicfs.pid /root/topicfs-secure/data/topicfs.pid; do
    pid=$(cat "$file") && kill "$pid" && timeout 30 tail --pid="$pid" -s 0.1 -f /dev/null
done
echo 'the tour and the demos are over'
