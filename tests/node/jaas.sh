#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The users of plain.sasl.jaas.config are those that Apache Kafka finds in the same file, and a mistake stops the start.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
needs kcat

mount=no
choose_port
file=$TEST_DIR/server.properties
key=listener.name.sasl_plaintext.plain.sasl.jaas.config
node_options=(-c "$file" --override "listeners=SASL_PLAINTEXT://$BOOTSTRAP" --override topicfs.insecure=true)

# kcat retries a refused login until its time is over, so it is stopped at its first verdict.
verdict() {
    local line pid
    exec 3< <(exec kcat -L -m 60 -b "$BOOTSTRAP" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN \
        -X "sasl.username=$1" -X "sasl.password=$2" 2>&1)
    pid=$!
    line=$(grep -m 1 -o 'Authentication failed\|^Metadata for' <&3 | head -n 1)
    kill "$pid" 2> /dev/null
    exec 3<&-
    echo "$line"
}
logs_in() { check_equal "$1" 'Metadata for' "$(verdict "$2" "$3")"; }
is_refused() { check_equal "$1" 'Authentication failed' "$(verdict "$2" "$3")"; }

# As saved on Windows. The file's escapes are read first, then those of JAAS.
sed "s/KEY/$key/; s/\$/\r/" > "$file" <<'PROPERTIES'
KEY=org.apache.kafka.common.security.plain.PlainLoginModule required \
    /* user_left="left-pw" */ \
    /* user_bob="leaked" */ user_bob="fresh" \
    // user_dan="dan-pw" \n\
    user_eve="a\\"b\\\\c//\u00e9" \
    user_cy="first" user_cy="second"; // user_gone="gone-pw"
PROPERTIES
start_node
logs_in 'the password after a comment logs in' bob fresh
logs_in 'the last value of an option counts' cy second
logs_in 'escapes of the file and of JAAS are both read' eve 'a"b\c//é'
is_refused 'a password in a comment does not' bob leaked
is_refused 'nor a replaced one' cy first
is_refused 'nor a user in a comment' left left-pw
is_refused 'nor one in a line comment' dan dan-pw
is_refused 'nor one in a comment after the end' gone gone-pw
stop_node

refuses_to_start() { # WORDS VALUE REASON
    printf '# Users\n%s=%s\n' "$key" "$2" > "$file"
    check_not "$1 stops the start" timeout 20 "$TOPICFS" -f --no-mount --override "log.dirs=$TEST_DIR/data" \
        "${node_options[@]}" 2> "$TEST_DIR/said"
    check 'the refusal names the line, the key and the reason' grep -q "line 2: $key: character [0-9]*, .*$3" "$TEST_DIR/said"
    check_not 'and no password' grep -q sesame "$TEST_DIR/said"
}
refuses_to_start 'an unclosed quote' 'x required user_ann="sesame;' 'the quote is not closed'
refuses_to_start 'a # in a continued line' $'x required \\\n # user_ann="sesame" \\\n user_bob="b";' '# begins no comment'
refuses_to_start 'a // that hides the continued lines' $'x required \\\n // user_ann="sesame" \\\n user_bob="b";' 'a slash hides the rest'
refuses_to_start 'a missing semicolon' 'x required user_ann="sesame"' 'the closing ; is missing'

rm "$TEST_DIR/data/topicfs.origin"{,.copy} # Release 0.1 did not write them.
refuses_to_start 'also on the data of release 0.1, a missing semicolon' 'x required user_ann="sesame"' 'the closing ; is missing'

printf '%s\n' "$key=x required user_ann= \\ " '    "sesame";' > "$file"
check_not 'a blank after the backslash stops the start' timeout 20 "$TOPICFS" -f --no-mount --override "log.dirs=$TEST_DIR/data" \
    "${node_options[@]}" 2> "$TEST_DIR/said"
check 'the refusal says how lines are continued' grep -q 'line 2: .*end it with a backslash' "$TEST_DIR/said"
check_not 'and does not show the password as a key' grep -q sesame "$TEST_DIR/said"
finish
