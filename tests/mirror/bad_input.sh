#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A wrong order stores nothing. A topic that cannot be mirrored is named, forbids the switch, and stops no other.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"

site_start old authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
site_start new
old=$TEST_DIR/old/mount new=$TEST_DIR/new/mount
printf '%s ALLOW ALL * User:ANONYMOUS\n' {TOPIC,GROUP}' LITERAL *' 'CLUSTER LITERAL kafka-cluster' >> "$old/.acls"
printf 'TOPIC LITERAL %s * User:ANONYMOUS\n' 'hidden DENY ALL' 'unset DENY DESCRIBE_CONFIGS' 'unread DENY READ' >> "$old/.acls"
for topic in good hidden unset unread both a.b gone again __service; do
    mkdir "$old/$topic" && echo one >> "$old/$topic/0"
done
mkdir "$new"/{both,a_b}

choose_port
echo "bootstrap.servers=$BOOTSTRAP" > "$MIRRORS/nobody.properties"
printf '%s\n' "bootstrap.servers=${site_address[old]}" security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN \
    sasl.username=ann sasl.password=wrong > "$MIRRORS/login.properties"
refused() { check_error "start ${*:2}" "$1" at new mirror start "${@:2}"; }
refused absent.properties absent
refused "$BOOTSTRAP" nobody
refused SASL login
refused topicfs.mirror.dir old -F "$MIRRORS/../old.properties"
refused "a mirror's name" ../old
refused 'no regular expression' old --topics 'a|b'
refused 'bytes a second' old --rate fast
refused 'a local topic has this name' old --topics both
check_empty 'none of them is stored' at new mirror list

check 'a mirror may wait for its first topic' at new mirror start old --topics 'none-*' --accept rules
check 'and says so' says new 'the pattern none-\* matches no topic'
check_error 'but cannot switch' 'has no topics' at new mirror switch old

at new mirror start old --topics '*,hidden' --accept rules > "$TEST_DIR/started"
check_equal 'a start succeeds with skipped topics' 0 $?
for line in 'hidden is skipped: .* DESCRIBE on' 'unset is skipped: .* DESCRIBE_CONFIGS' 'both is skipped: a local topic' \
    'a.b is skipped: .* collides' '__service is left out'; do
    check "and says: $line" grep -q "topic $line" "$TEST_DIR/started"
done
check 'a missing READ is named' wait_for 15 says new 'unread/0 .* READ'
for topic in good gone again; do check "$topic is copied" wait_for 15 holds "$new/$topic/0" one; done
check 'the local topic is untouched' append_line "$new/both/0" mine
check_error 'a skipped topic forbids the switch' 'topic hidden is skipped' at new mirror switch old
check_error 'and so does an unread one' 'unread/0' at new mirror switch old --topics unread --timeout 1
refused 'names this cluster itself' old -F new.properties
check 'and the mirror keeps its client file' holds "$new/.mirrors/old/client" old.properties

check 'the patterns are narrowed' at new mirror start old --topics 'g*,again,unset,__s*' --accept rules
check 'a topic outside them is named' wait_for 15 says new 'topic unread is no longer chosen'
rmdir "$new/unread" "$old"/{gone,again}
mkdir "$old/again" && echo two >> "$old/again/0"
echo 'remove TOPIC LITERAL unset DENY DESCRIBE_CONFIGS * User:ANONYMOUS' >> "$old/.acls"
for topic in unset __service; do check "$topic follows by itself" wait_for 15 holds "$new/$topic/0" one; done
check 'a deleted topic stops' wait_for 15 says new 'topic gone is stopped: .* --without-source --topics gone'
check 'and one that was made anew' wait_for 15 says new 'topic again is stopped: .* rewind old --topics again'
check_equal 'both keep their records' 'one one' "$(cat "$new"/{gone,again}/0 | xargs)"
check_error 'and forbid the switch' 'topic gone is stopped' at new mirror switch old
check_error 'the deleted one cannot rewind' 'cannot rewind' at new mirror rewind old --topics gone
check 'but it opens' at new mirror switch old --without-source --topics gone
check 'the other rewinds' at new mirror rewind old --topics again
rmdir "$new/good"
check 'then the mirror switches' at new mirror switch old
check_equal 'with all records, also of a copy that was deleted' 'one two one' "$(cat "$new"/{gone,again,good}/0 | xargs)"
finish
