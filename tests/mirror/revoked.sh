#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Rules, quotas and users that are revoked on a standby stay revoked on both sites after going back.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"

settings=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS)
for site in east west; do site_start $site "${settings[@]}"; done
east=$TEST_DIR/east/mount west=$TEST_DIR/west/mount
read_by='TOPIC LITERAL orders ALLOW READ * User:' admin='CLUSTER LITERAL kafka-cluster ALLOW ALL * User:admin'
ban='TOPIC LITERAL orders DENY READ * User:banned'
named() { grep -v '^#' "$1/.acls" | sed 's/.*User://' | sort | xargs; }
names() { [ "$(named "$1")" = "$2" ]; }
said() { grep -Eq -e "$1" "$TEST_DIR/said"; }

mkdir "$east/orders"
seq 3 >> "$east/orders/0"
printf '%s\n' "$read_by"{leaver,stayer} "$admin" >> "$east/.acls"
for user in early leaver rotated stayer; do
    echo secret | tee {"$east","$west"}/.users/$user/password > /dev/null
    echo producer_byte_rate=1000 > "$east/.users/$user/quota"
done
check 'west stands by' at west mirror start east --acls --quotas
check 'and has the records' wait_for 15 holds "$west/orders/0" '1 2 3'
rmdir "$east/.users/early"
check 'a user that the source removes is a doubt' wait_for 15 says west 'doubt users: user early was removed on the source'
rmdir "$west/.users/early"
check 'until he is removed here' wait_for 15 eval '! says west "doubt users"'

check 'the copy falls behind' at west mirror pause east
echo "${read_by}newest" >> "$east/.acls"
site_kill east
printf 'remove %s\n' "${read_by}leaver" "$admin" >> "$west/.acls"
check 'west takes over' at west mirror switch east --without-source
printf '%s\n' "$ban" "${read_by}visitor" >> "$west/.acls"
rmdir "$west/.users/leaver"
echo other > "$west/.users/rotated/password"
echo producer_byte_rate=10 > "$west/.users/stayer/quota"
echo > "$west/.users/rotated/quota"
check 'and drops its mirror' at west mirror remove east

site_start east "${settings[@]}"
at east mirror start west > "$TEST_DIR/said"
check 'without --acls a revoked rule is a doubt' said 'doubt rules: .*User:leaver was revoked on the source.*--acls'
check 'and so is a new DENY' said 'doubt rules: .*lacks 1 of the DENY rules'
check 'and a changed quota' said 'doubt quotas: .*stayer'
check 'east copies rules and quotas' at east mirror start west --acls --quotas
check_equal 'it removes the revoked rule, but none that west never had' 'admin banned newest stayer visitor' "$(named "$east")"
check_equal 'its own quotas follow' producer_byte_rate=10 "$(cat "$east"/.users/{rotated,stayer}/quota | xargs)"
at east mirror switch west > "$TEST_DIR/said" 2>&1
check_equal 'the switch refuses' 1 $?
for doubt in 'rules: .*User:admin was revoked.*lock you out' 'users: user leaver was removed' 'users: user rotated has got a new password'; do
    check "for the doubt $doubt" said "doubt $doubt"
done
echo "remove $admin" >> "$east/.acls"
rmdir "$east/.users/leaver"
echo other > "$east/.users/rotated/password"
check 'until the operator has followed' at east mirror switch west

echo "remove ${read_by}visitor" >> "$east/.acls"
check 'west stands by again' at west mirror start east --acls --quotas
check 'and loses its own rule that east has revoked' wait_for 15 names "$west" 'banned newest stayer'
printf '%s\n' "${read_by}visitor" >> "$west/.acls"
check 'a rule is granted again' at west mirror start east
check_equal 'and stays' 'banned newest stayer visitor' "$(named "$west")"
finish
