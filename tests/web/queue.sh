#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A batch of a queue always ends in a whole answer, and its claims outlive the request.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"

start_http_node
cd "$TEST_DIR" || exit 1
for user in ann bob; do echo secret > "$MOUNT/.users/$user/password"; done
curl_options=(-u ann:secret)
mkdir "$MOUNT"/{jobs,odd,.groups/odd}
seq 3 >> "$MOUNT/jobs/0"
# gather COUNT PATH: a batch may have fewer records than are waiting.
gather() {
    : > gathered
    for _ in $(seq "$1"); do
        [ "$(wc -l < gathered)" -ge "$1" ] || post "$2" '' >> gathered || return
    done
    cut -f 2 gathered | xargs
}

for type in classic share; do
    for name in take next claim; do
        queue=.groups/$type-$name/jobs
        mkdir "$MOUNT/${queue%/*}"
        [ $type = classic ] || make_plain_queue "$MOUNT/${queue%/*}"
        check_equal "$type $name: max is a limit" 1 "$(gather 1 "$queue/$name?max=1")"
        [ $name != claim ] || check 'a claim outlives its request' post "$queue/ack" 0:0
        check_equal 'fewer records than max are a whole answer' '2 3' "$(gather 2 "$queue/$name?max=10")"
        if [ $name = claim ]; then
            check_status 'another user cannot settle a claim' '410 no reader of claim' post "$queue/ack" 0:1 -u bob:secret
            check_equal 'the list of clients blames the claim, not the topic' INVALID_RECORD_STATE \
                "$(jq -r 'select(.user == "User:bob").refusal.error' "$MOUNT/.cluster/clients")"
            check 'its owner can' get "$queue/ack" --data-binary @gathered
        fi
        check_equal 'an empty queue is an empty answer' 200 "$(post "$queue/$name?wait=1" '' -w '%{http_code}')"
        check 'all records are done' wait_for 10 grep -qx 3 "$MOUNT/$queue/0"
    done
done

mkdir "$MOUNT/.groups/handed"
post .groups/handed/jobs/claim '' > handed 2> /dev/null &
wait_for 20 grep -qs '^0:0' handed
check "another user settles a stream's claim" post .groups/handed/jobs/ack 0:0 -u bob:secret

post '.groups/share-take/jobs/take?max=10&wait=200' '' > woken &
echo 4 >> "$MOUNT/jobs/0"
wait $!
check_equal 'a new record ends the wait' 4 "$(cat woken)"
for type in classic share; do
    queue=.groups/$type-claim/jobs
    check_equal "a $type claim is left alone" 4 "$(gather 1 "$queue/claim?hold=1")"
    check_equal 'and comes again after its time' 4 "$(gather 1 "$queue/claim?wait=50")"
done
check 'a claim is released' post "$queue/ack" 'release 0:3'
check_equal 'and comes again at once' 4 "$(gather 1 "$queue/claim?max=1")"
check 'an idle reader leaves its group' wait_for 20 get .groups/classic-take -X DELETE -o /dev/null

printf '{"payload":"a\\n%0700000d"}\n' 0 0 0 >> "$MOUNT/odd/.json/0"
check_equal 'a large record with a newline is one record' 700003 "$(post '.groups/odd/odd/take?max=1' '' | wc -c)"

for query in max=0 max=101 max=x wait=0 wait=241 wait=1.5 hold=-1 hold=99999999999999999999; do
    check_status "$query is refused" '400 whole number' post "$queue/claim?$query" ''
done
check_status 'so is lines beside wait' '400 use max' post "$queue/take?lines=2&wait=1" ''
check_status 'and hold for take' '400 only claim' post "$queue/take?hold=1" ''
check_status 'and max for a partition' '400 claim, take or next' post 'jobs/0?max=1' five
check_status 'and wait for a follower' '400 claim, take or next' get 'jobs/.follow/0?wait=1'
stop_node # It still holds claims.
finish
