# SPDX-License-Identifier: Apache-2.0
# check_keys MOUNT TOPIC BROKERS [kafka]: what TOPIC/.keys owes on every mount that can write. It makes the topic.
# With `kafka` the mount has no conditional writes.
# shellcheck shell=bash

key_names() { find "$1" -mindepth 1 -printf '%f\n' | LC_ALL=C sort; }
key_put() { printf %s "$2" > "$1"; }
key_add() { printf %s "$2" >> "$1"; }
key_is() { [ "$(cat "$1" 2> /dev/null)" = "$2" ]; }

check_keys() {
    local root=$1 topic=$2 brokers=$3 keys=$1/$2/.keys large=$TEST_DIR/$2.large
    send() { kcat -P -b "$brokers" -t "$topic" -K: -Z -X topic.partitioner=murmur2 "$@"; }
    records_of() { kcat -C -q -e -b "$brokers" -t "$topic" -f '%k %p %S\n' | sed -n "s/^$1 //p" | sort -s -k 1,1 | xargs; }
    mkdir "$root/$topic" && echo 3 > "$root/$topic/.config/partitions"
    check_empty "$topic: a new topic has no keys" ls -A "$keys"
    { seq 500 | sed 's/.*/k&:old/'; seq 400 | sed 's/.*/k&:v&/'; seq 401 500 | sed 's/.*/k&:/'; echo keyless; } | send -z zstd
    check_equal 'a key has its latest value' v7 "$(cat "$keys/k7")"
    check_equal 'the keys with a value are listed' "$(seq -f k%g 400 | LC_ALL=C sort)" "$(key_names "$keys")"
    check_error 'a deleted key is not there' 'No such file' cat "$keys/k401"
    check_equal 'but its history is' '"old" null' "$(jq .payload "$keys/.history/k401" | paste -sd ' ')"
    check_equal 'grep -r finds a value' "$keys/k399:v399" "$(grep -r v399 "$keys")"
    send <<< k7:newer
    check_equal 'the record of another client is shown at once' newer "$(cat "$keys/k7")"

    key_put "$keys/ann" one
    if [ "${4:-}" = kafka ]; then
        check_error 'without conditions a shell hears that >> is refused' 'Invalid argument' key_add "$keys/ann" ' lost'
        check_error 'so is an edit' 'Invalid argument' truncate -s 1 "$keys/ann"
        check_error 'and a rename' 'not permitted' mv "$keys/ann" "$keys/anna"
        check 'touch makes a key' eval 'touch "$keys/touched" && rm "$keys/touched"'
        add() { key_put "$1" "$(cat "$1")$2"; }
    else
        add() { key_add "$@"; }
    fi
    add "$keys/ann" ' two'
    check_equal 'a writer reads its write, and >> adds to the value' 'one two' "$(cat "$keys/ann")"
    send <<< ann:x
    rm "$keys/ann"
    check "each was one record, in the partition of Java's client" grep -Eqx '(.) 3 \1 7 \1 1 \1 -1' <(records_of ann)
    random_bytes 300000 > "$large"
    cp "$large" "$keys/large"
    check_equal 'an exclusive create is one record, also where the leader cannot check it' 1 "$(wc -l < "$keys/.history/large")"
    check_same 'a large value is read from the log' "$large" "$keys/large"

    echo '{"key":"twice","payload":"late","ts":2000000}' >> "$root/$topic/.json/0"
    echo '{"key":"twice","payload":"early","ts":1000000}' >> "$root/$topic/.json/2"
    check_equal 'of two partitions the later record counts, with its time' 'late 4 2000' "$(cat "$keys/twice") $(stat -c '%s %Y' "$keys/twice")"
    check_equal 'and its history ends with it' 'early late' "$(jq -r .payload "$keys/.history/twice" | xargs)"
    key_put "$keys/twice" x
    rm "$keys/twice"
    check_equal 'a write goes there, and rm to both' '0 4 0 1 0 -1 2 5 2 -1' "$(records_of twice)"

    send -H type=Customer <<< k2:v2
    exec 5> "$root/.tx"
    printf '{"topic":"%s","key":"%s","payload":"aborted"}\n' "$topic" k1 "$topic" k2 "$topic" k3 >&5
    check_equal 'an open transaction is not shown' v1 "$(cat "$keys/k1")"
    key_put "$keys/k2" mi
    add "$keys/k2" ne
    rm "$keys/k3"
    check_equal 'a writer reads its changes behind it' 'mine k2' "$(cat "$keys/k2") $(key_names "$keys" | grep -x 'k[23]')"
    echo abort >&5
    printf '{"topic":"%s","key":"k1","payload":"committed"}\ncommit\n' "$topic" >&5
    exec 5>&-
    check 'a committed record is shown' wait_for 20 key_is "$keys/k1" committed
    check_equal 'and an aborted one never' 'old v2 v2 mi mine' "$(jq -r .payload "$keys/.history/k2" | xargs)"
    check_equal 'both writes behind it have kept the headers' 3 "$(grep -c Customer "$keys/.history/k2")"
}
