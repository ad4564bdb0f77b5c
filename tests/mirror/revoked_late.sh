#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Rules, quotas and users that a site removes just before it is lost do not return from its standby.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"

settings=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS)
for site in east west; do site_start $site "${settings[@]}"; done
east=$TEST_DIR/east/mount west=$TEST_DIR/west/mount
read_by='TOPIC LITERAL orders ALLOW READ * User:' ban='TOPIC LITERAL orders DENY READ * User:pardoned'
named() { grep -v '^#' "$1/.acls" | sed 's/.*User://' | sort | xargs; }
names() { [ "$(named "$1")" = "$2" ]; }
said() { grep -Eq -e "$1" "$TEST_DIR/said"; }
quotas() { cat "$1"/.users/{freed,slowed}/quota | xargs; }

mkdir "$east/orders"
seq 3 >> "$east/orders/0"
printf '%s\n' "$read_by"{copied,regranted,shared,stayer} "$ban" >> "$east/.acls"
echo "${read_by}shared" >> "$west/.acls"
for user in freed leaver slowed; do echo secret | tee {"$east","$west"}/.users/$user/password > /dev/null; done
echo producer_byte_rate=1000 | tee "$east"/.users/{freed,slowed}/quota > /dev/null
check 'west stands by' at west mirror start east --acls --quotas
check 'and has the records' wait_for 15 holds "$west/orders/0" '1 2 3'

check 'the copy falls behind' at west mirror pause east
printf 'remove %s\n' "$read_by"{copied,regranted,shared} "$ban" >> "$east/.acls"
echo > "$east/.users/freed/quota"
echo producer_byte_rate=10 > "$east/.users/slowed/quota"
rmdir "$east/.users/leaver"
site_kill east
check 'west takes over' at west mirror switch east --without-source
printf '%s\n' "$read_by"{regranted,visitor} >> "$west/.acls"
check 'and drops its mirror' at west mirror remove east

site_start east "${settings[@]}"
at east mirror start west --acls --quotas > "$TEST_DIR/said"
check_equal 'east takes the new grants and the DENY, but no revoked right' 'pardoned regranted stayer visitor' "$(named "$east")"
check 'it names the right that west still gives' said 'User:copied was not copied: it was revoked here'
check 'and the user' said 'user leaver was removed here'
check_equal 'its quotas stay' producer_byte_rate=10 "$(quotas "$east")"
site_kill east
site_start east "${settings[@]}"
at east mirror switch west > "$TEST_DIR/said" 2>&1
check_equal 'after a restart the switch refuses' 1 $?
check "for west's own rule" said 'doubt rules: .*User:shared was revoked here'
check 'and for the DENY that has returned' said 'doubt rules: .*User:pardoned was removed here'
printf 'remove %s\n' "${read_by}shared" "$ban" >> "$west/.acls"
check 'until west has removed them too' at east mirror switch west
check_equal 'nothing revoked has returned' 'regranted stayer visitor' "$(named "$east")"

check 'west stands by under a new name' at west mirror start again -F east.properties --acls --quotas
check 'and loses the revoked right too' wait_for 15 names "$west" 'regranted stayer visitor'
check_empty 'and the removed quota' cat "$west/.users/freed/quota"
check 'and its user is a doubt' says west 'doubt users: user leaver was removed'

check 'the copy falls behind again' at west mirror pause again
echo "remove ${read_by}visitor" >> "$east/.acls"
site_kill east
check 'west takes over again' at west mirror switch again --without-source
site_start east "${settings[@]}"
check 'east follows' at east mirror start west
check_equal 'a right that was first granted on west stays revoked too' 'regranted stayer' "$(named "$east")"
finish
