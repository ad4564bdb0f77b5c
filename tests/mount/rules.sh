#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A rule that .acls takes has its effect, a rule that it refuses fails the write, and its listing can be written back.
# shellcheck disable=SC2034,SC2317 # The harness reads variables and calls functions.
limit_seconds=300
# shellcheck source=/dev/null
. "$(dirname "$0")/../harness.sh"
needs kcat iconv

authorizer=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
acls=$MOUNT/.acls
saved=$TEST_DIR/saved

# The shell's own printf, which ignores the result of close(2).
rule() { printf '%b\n' "$1" > "$acls"; }
reads() { [ "$(kcat -C -e -q -b "${2:-$BOOTSTRAP}" -t "$1" 2> "$TEST_DIR/kcat.err")" = secret ]; }
is_denied() { ! reads "$@" && grep -qi authorization "$TEST_DIR/kcat.err"; }
topic() { mkdir "$MOUNT/$1" && echo secret >> "$MOUNT/$1/0"; }
reason_has() { grep -v 'event=' "$MOUNT/.errors" | tail -n 1 | grep -qF -- "$1"; }
remove_all() { sed 's/^/remove /' "$1" > "$acls"; }
has_rule() { rule "$1" 2> /dev/null && grep -q . "$acls"; }

choose_port
listeners=PLAINTEXT://127.0.0.1:$PORT
if grep -qs '^0*1 ' /proc/net/if_inet6; then
    listeners+=",SIX://[::1]:$PORT"
fi
start_node "$authorizer" "listeners=$listeners" listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SIX:PLAINTEXT
check 'a rule is taken' wait_for 30 has_rule 'TOPIC PREFIXED pay ALLOW READ * User:*'

# ---- taken: it denies ----
number=0
for form in 'RULE\r' 'RULE  # since May' '\xef\xbb\xbf# rules\r\n\r\n \tRULE \r\n'; do
    name=pay$((++number))
    topic "$name"
    check "$name is readable" reads "$name"
    check "$form is taken" rule "${form/RULE/TOPIC  LITERAL  $name  DENY  READ  *  User:ANONYMOUS}"
    check 'and denies' is_denied "$name"
done
topic pay-mapped
rule 'TOPIC LITERAL pay-mapped DENY READ ::ffff:7f00:1 User:*'
check 'an IPv4-mapped address denies the IPv4 client' is_denied pay-mapped
if [[ $listeners == *SIX* ]]; then
    topic pay-six
    rule 'TOPIC LITERAL pay-six DENY READ 0:0:0:0:0:0:0:1 User:*'
    check "Kafka's spelling of ::1 denies that client" is_denied pay-six "[::1]:$PORT"
    check 'and no other' reads pay-six
else
    skip 'this machine has no ::1'
fi

# ---- refused: the write fails, and nothing of the file takes effect ----
cat "$acls" > "$saved"
for wrong in 'TOPIC LITERAL a DENY READ * '{ann,user:eve,'User: eve','User:CN=Team #1','User:CN=a, O=b'} \
    'TOPIC LITERAL a DENY READ * User:eve'{' // left','#left',';'} \
    'TOPIC PREFIXED orders-* DENY READ * User:eve' 'CLUSTER LITERAL prod DENY ALTER * User:ann' \
    'TOPIC LITERAL a DENY READ localhost User:eve' 'remove TOPIC PREFIXED pay ALLOW WRITE * User:*'; do
    check_error "$wrong" 'Invalid argument' rule "# two rules\nTOPIC LITERAL b ALLOW READ * User:ann\n$wrong"
    check 'is refused with its line' reason_has 'line 3: '
done
# The shell writes these line by line, and goes on after a failed write.
good='TOPIC LITERAL b ALLOW READ * User:ann'
check_error 'a bad line between good ones' 'Invalid argument' rule "$good\nbad\n$good"
check 'is the last reason' reason_has 'line 2: '
check_error 'a bad first line' 'Invalid argument' rule "bad\n$good\n$good"
check 'is the last reason, too' reason_has 'line 1: '
check_error 'UTF-16 is refused' 'Invalid argument' cp <(iconv -t UTF-16 "$saved") "$acls"
check 'in clear words' reason_has 'save it as UTF-8'
check_same 'the rules are as they were' "$saved" "$acls"
echo secret > "$MOUNT/.users/dev-%2A/password"
check 'the name of an existing user is no mistake' rule 'TOPIC LITERAL a DENY READ * User:dev-*'
echo secret > "$MOUNT/.users/c%23sharp/password"
check 'nor is its # a comment' rule 'TOPIC LITERAL a DENY READ * User:c#sharp'

# ---- the listing, written back ----
check 'escapes say that it is the name' rule 'TOPIC LITERAL a DENY READ * User:eve\\x23left \\x2f\\x2f x\\x3b'
rule 'GROUP LITERAL night shift\tALLOW READ * User:CN=Zoë \\x231,O=Doe\\, Jo'
for number in {1..200}; do
    printf 'GROUP LITERAL g%0400d ALLOW READ * User:ann\n' "$number"
done > "$TEST_DIR/many"
check 'a file of more than 64 KiB is taken' cp "$TEST_DIR/many" "$acls"
cat "$acls" > "$saved"
check_equal 'whole' 200 "$(grep -c '^GROUP LITERAL g0' "$saved")"
grep -v 'night' "$saved" > "$TEST_DIR/edited"
check_error 'a listing that lacks a line fails' 'Invalid argument' cp "$TEST_DIR/edited" "$acls"
check 'and names the command that removes the rule' reason_has "(1 here): append with >> to keep such rules, or remove each, as in echo 'remove GROUP LITERAL night"
check_error 'so does an emptied file' 'Invalid argument' cp /dev/null "$acls"
check 'with the same advice' reason_has 'nothing was changed, because a rule stays when its line is left out'
check_error 'also after ftruncate, as in vim' 'Invalid argument' truncate -s 0 "$acls"
check_error 'and a text without a rule' 'Invalid argument' cp <(echo '# none') "$acls"
write_late() { { /bin/true && head -n 1 "$TEST_DIR/many"; } > "$acls"; }
check 'a shell may open the file long before it writes' write_late
check 'and is not blamed for an empty file' test "$(grep -c 'nothing was changed, because' "$MOUNT/.errors")" -eq 4
check 'the edited listing can be appended' dd status=none if="$TEST_DIR/edited" of="$acls" oflag=append conv=notrunc
check 'rules that were typed may be written again' cp "$TEST_DIR/many" "$acls"
check_same 'none of this changes a rule' "$saved" "$acls"
sed '/night/s/^/remove /' "$saved" > "$TEST_DIR/edited"
check 'the word remove works in a listing' cp "$TEST_DIR/edited" "$acls"
check 'and so does a listing with a further rule' cp "$saved" "$acls"
check 'every line as shown removes its rule' remove_all "$saved"
check_empty 'none is left' cat "$acls"
check 'and then the file may be emptied' cp /dev/null "$acls"
check 'the saved listing is taken' cp "$saved" "$acls"
check_same 'and gives the same rules' "$saved" "$acls"
rule 'remove GROUP LITERAL night\\x20shift ALLOW READ * User:CN=Zoë \\x231,O=Doe\\, Jo\nGROUP LITERAL day ALLOW READ * User:ann'
check_equal 'one file removes and adds' 'GROUP LITERAL day' "$(grep -o '^GROUP LITERAL \(day\|night\)' "$acls")"
rule 'TOPIC LITERAL ordered ALLOW READ * User:*\nTOPIC LITERAL ordered DENY READ * User:tom'
check 'both rules of a write are audited' wait_for 20 grep -q 'ordered.*ALLOW' "$MOUNT/__audit/0"
check_equal 'a DENY is stored before the ALLOW that it limits' DENY "$(grep -m 1 ordered "$MOUNT/__audit/0" | grep -ow 'ALLOW\|DENY')"
rule 'remove TOPIC LITERAL ordered DENY READ * User:tom\nTOPIC LITERAL ordered DENY READ * User:tom'
check 'the last line still decides' grep -q 'ordered.DENY' "$acls"
check_not 'no good rule was reported' grep event=access_rule_dead "$NODE_LOG"
stop_node
finish
