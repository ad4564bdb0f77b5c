#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A copy with a missing right, a rate limit, and in the trash; then going back to logs that were purged.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"

rules=('CLUSTER LITERAL kafka-cluster ALLOW ALL * User:*' 'TOPIC LITERAL * ALLOW ALL * User:*' 'GROUP LITERAL * ALLOW ALL * User:*')

stops_on_old() {
    at old mirror status new > "$TEST_DIR/status" && grep -q -- "$1" "$TEST_DIR/status"
}

site_start old authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true
site_start new
mkdir "$old"/{secret,bulk,emptied,passed}
for topic in secret emptied passed; do echo first >> "$old/$topic/0"; done
printf '%s\n' "${rules[@]}" 'TOPIC LITERAL secret DENY READ * User:*' > "$old/.acls"
check 'the mirror starts' at new mirror start old --rate 100000 --accept rules
check 'a missing right is named' wait_for 20 status_has 'secret.*needs READ'
echo 'remove TOPIC LITERAL secret DENY READ * User:*' > "$old/.acls"
check 'the copy begins once it is given' is_copied secret emptied passed

began_us=${EPOCHREALTIME/[.,]/}
for _ in {1..30}; do printf '%10000s\n' line >> "$old/bulk/0"; done
check 'three seconds of the rate arrive' wait_for 30 cmp -s "$old/bulk/0" "$new/bulk/0"
check 'in more than two' test $((${EPOCHREALTIME/[.,]/} - began_us)) -gt 2000000

check 'the mirror pauses' at new mirror pause old
rmdir "$new/secret"
echo second >> "$old/secret/0"
check 'a copy comes back from the trash' mv "$new"/.trash/secret@* "$new/secret"
check_error 'as a mirror' 'Read-only' append_line "$new/secret/0" line
check 'which resumes' at new mirror start old
check 'and goes on' is_copied secret

check_error 'a copy gets no partition here' 'Read-only' touch "$new/secret/1"
rmdir "$new/secret"
check 'it comes back under another name' mv "$new"/.trash/secret@* "$new/kept"
check 'and opens' wait_for 20 append_line "$new/kept/0" third
check_equal 'behind its records' 'first second third' "$(xargs < "$new/kept/0")"
check 'the mirror makes a new copy' is_copied secret
check_not 'and does not count the old one' status_has kept
check_error "a shell's write to a key of a copy fails" 'Read-only' append_line "$new/secret/.keys/k" line

check 'the rate falls' at new mirror set old --rate 1000
check 'the mirror pauses again' at new mirror pause old
for _ in {1..30}; do printf '%100000s\n' line >> "$old/bulk/0"; done
check 'and resumes' at new mirror start old
check 'far behind' wait_for 20 status_has '^lag: [a-z ]*[1-9]'
check 'a forced switch' at new mirror switch old --without-source
check 'names the offsets that it lacks' status_has "^missing: *bulk/0: offsets $(wc -l < "$new/bulk/0") to 59 are missing"
for topic in emptied passed; do
    echo 'only on the old site' >> "$old/$topic/0"
    seq 5 >> "$new/$topic/0"
done
{ ask old delete emptied 2 && ask new delete passed 4; } > /dev/null
check 'the old site goes back' at old mirror start new --accept writes # It was written after the switch.
check 'an empty log that went further stops' wait_for 20 stops_on_old 'emptied.*from offset 1 to 1'
check "so does one below the source's start" wait_for 20 stops_on_old 'passed.*from offset 1 to 1'
check 'both are rewound' at old mirror rewind new --topics '*'
check 'and copied' wait_for 20 prints "$(ask new digest 'emptied passed')" ask old digest 'emptied passed'
check 'the record that was never copied is set aside' grep -rq 'only on the old site' "$TEST_DIR/old/data/set-aside/passed-0"
finish
