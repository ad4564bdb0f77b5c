#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs backup check-bucket names the one flaw of a server, and cleans up after a failure or a signal.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
# shellcheck source=check_bucket.bash
. "$(dirname "$0")/check_bucket.bash"
needs curl python3

choose_port
python3 "$(dirname "$0")/flawed_s3.py" "$PORT" > "$TEST_DIR/server.log" 2>&1 &
server=$!
trap 'kill "$server"; clean_up' EXIT
wait_for 20 port_answers "$PORT" || { fail 'the server started'; finish; }
unset "${!AWS_@}"
export AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret
checker=("$TOPICFS" backup check-bucket --override "topicfs.backup.s3.endpoint=http://127.0.0.1:$PORT")
ask() { curl -sf --noproxy '*' "http://127.0.0.1:$PORT/.$1/$2"; }

# This one takes ten seconds, so it runs beside the others.
said=$TEST_DIR/busy.said outcome "${checker[@]}" s3://busy/p > "$TEST_DIR/busy" &
busy=$!

while IFS='|' read -r flaw steps cause; do
    check_equal "$flaw fails only its step" "3,$steps" "$(outcome "${checker[@]}" "s3://$flaw/p")"
    check 'the cause is named' says "$cause"
    check_equal 'and so is each object that is left' "left: $(ask keys "$flaw")" "left: $(named_as_left)"
done << 'END'
bare-404|recognise a missing object|HTTP 404
no-etag|write an object|no ETag
late-listing|list it at once, with its size|lacks the new object
wrong-size|list it at once, with its size|listed with 70032
wrong-time|list it with its time|1970-01-02
flipped-bit|read it back|at byte 69999
wrong-range|read parts of it|at byte 17
write-once|write it again|PreconditionFailed
keeps-all|remove it,clean up|can still be read
no-folders|list folders|in place of listed/0000/$
exact-start|list from a given key|its end in place of listed/0001/object
one-page|list over 1,000 objects in order|its end in place of listed/1000/object
unordered|list over 1,000 objects in order|in place of listed/00
quota|list over 1,000 objects in order,store a large object|is full
small-only|store a large object|34.0 MiB: EntityTooLarge
one-locked|clean up|s3:DeleteObject
END

# interrupt SIGNAL BUCKET: sends the signal while the server holds an upload.
interrupt() {
    "${checker[@]}" "s3://$2/p" > "$said" 2>&1 &
    running=$!
    wait_for 30 ask waits "$2" || fail 'the upload came'
    kill "-$1" "$running"
    check "SIG$1 begins the cleaning" wait_for 20 grep -q 'cleaning up' "$said"
}

for signal in INT TERM; do
    interrupt $signal "held-${signal,,}"
    ask release "held-${signal,,}"
    wait "$running"
    check_equal "the status is the signal's" "$signal" "$(kill -l $?)"
    check_empty 'nothing is left, not even the upload that was open' ask keys "held-${signal,,}"
done
interrupt INT held-for-good
kill -INT "$running"
wait "$running"
check_equal 'a second signal ends the wait' 130 $?
check 'the folder is named' says "Remove s3://held-for-good/$(ask keys held-for-good | sed -n '1s/listed.*//p') yourself"
check 'and so is the open upload' says 'may still appear'

wait "$busy"
check_equal 'a server that is away gets no verdict' '1,look for backups' "$(cat "$TEST_DIR/busy")"
finish
