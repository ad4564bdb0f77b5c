#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Nexmark's 23 queries, written as pipes, give DuckDB's answers. q4 and q6 take two pipes, and each other query takes one.
#
# The events have fewer fields than Nexmark's, and the constants suit 4,000 events in 200 s. A comment names any other difference.
# q5, q15 and q16 keep a whole map in one value of the state, which must fit into a record.
# shellcheck disable=SC2016 # The programs expand them.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"
. "$source_root/tests/pipe/nexmark/answers.bash"

# run QUERY OPTION...: one pipe. The functions below only add its program.
run() {
    check "the pipe of $1 runs" pipe --group "$@"
}

# each_bid QUERY FILTER [JQ_OPTION...]: the filter changes or drops a bid.
each_bid() {
    run "$1" bids "$1" -- jq -c "${@:3}" ".payload = (.payload | $2)"
}

# The view shows a key of several fields as an array.
old_state='($state | map({key: (.key | tostring), value: .payload}) | from_entries)'
new_state='to_entries[] | {key, payload: .value}'

# fold QUERY OPTION... FILTER: the filter makes a key's new value from the old one and the event $e.
fold() {
    run "${@:1:$#-1}" -- jq -nc --slurpfile state /dev/fd/3 "
        reduce inputs as {\$key, payload: \$e} ($old_state; .[\$key | tostring] |= (${!#})) | $new_state"
}

# join_to_many QUERY OPTION... FILTER: the first input has one event for a key, and the second has many, which wait for it.
# The filter gets each pair as {one, many}. jq cannot write files, so awk takes the lines of the state to $STATE.
join_to_many() {
    run "${@:1:$#-1}" --state "$1.open" -- bash -o pipefail -c 'jq "$@" | awk "$0"' \
        '/^."key"/ { print >> ENVIRON["STATE"]; next } { print }' -nc --slurpfile state /dev/fd/3 --arg first "${2%,*}" "
        reduce inputs as {\$topic, \$key, \$payload} ($old_state;
            if \$topic == \$first then .[\$key].one = \$payload else .[\$key].many += [\$payload] end)
        | {payload: (.[] | select(.one) | .many = .many[]? | ${!#})}, (map_values(if .one then {one} else . end) | $new_state)"
}

# answer QUERY FIELDS SQL: the jq filter FIELDS only unpacks the results into rows.
answer() {
    committed "$1" | jq -c "$2" > "$1.json"
    check_answer "$1" "$3"
}

# The same for the last value of each key in a state.
state_answer() {
    committed "$1" -J | jq -sc "INDEX(.key)[] | {key, value: (.payload | fromjson)} | $2" > "$1.json"
    check_answer "$1" "$3"
}

mount=no
pipes_begin
check 'the events are generated' events_generate --events 4000 --step 50
check 'the events are sent' events_send {persons,auctions,bids}.?
event_time=(--time .payload.time --grace 3s --close)
by_seller=(--by persons=.payload.id --by auctions=.payload.seller)
by_auction=(--by auctions=.payload.id --by bids=.payload.auction)

# Every bid, unchanged.
run q0 bids q0 -- cat
answer q0 . 'FROM bids'

# The prices in euros. jq computes with doubles.
each_bid q1 '.price *= 0.908'
answer q1 . 'SELECT * REPLACE (price::DOUBLE * 0.908 AS price) FROM bids'

# The bids on some auctions.
each_bid q2 'select(.auction % 13 == 0) | {auction, price}'
answer q2 . 'SELECT auction, price FROM bids WHERE auction % 13 = 0'

# The sellers of three states in category 10.
join_to_many q3 persons,auctions q3 "${by_seller[@]}" \
    'select(.many.category == 10 and (.one.state | IN("OR", "ID", "CA"))) | (.one | {name, city, state}) + {auction: .many.id}'
answer q3 . "SELECT name, city, state, a.id AS auction FROM persons p JOIN auctions a ON seller = p.id
    WHERE category = 10 AND state IN ('OR', 'ID', 'CA')"

# The highest bid while each auction was open. q9 comes early, because it is also the first pipe of q4 and q6.
# A result comes a minute after the auction's last event, which is longer than any auction. An unsold auction has one too, without a bid.
fold q9 auctions,bids "${by_auction[@]}" "${event_time[@]}" --expire 1m --final q9 \
    'if $e.seller then $e elif . and $e.time <= .expires and $e.price > .bid.price then .bid = $e else . end'
sql 'CREATE VIEW sales AS SELECT id, seller, category, expires, first(b ORDER BY price DESC, b.time) AS bid
    FROM auctions a JOIN bids b ON auction = id AND b.time BETWEEN a.time AND expires GROUP BY ALL'
answer q9 .value 'SELECT auctions.*, bid FROM auctions LEFT JOIN sales USING (id)'

# The mean winning price in each category. The key changes, so this is a second pipe.
fold q4 q9 --by .payload.value.category --state q4 \
    'if $e.value.bid then .sales += 1 | .cents += ($e.value.bid.price * 100 | round) | .mean = .cents / .sales else . // {} end'
state_answer q4 '{key, mean: .value.mean | values}' 'SELECT category AS key, sum(bid.price * 100)::BIGINT / count(*) AS mean FROM sales GROUP BY ALL'

# The auctions with the most bids in each hopping window. The result also has the counts of the others.
fold q5 bids --by all "${event_time[@]}" --window 10s/2s --final q5 '
    "\($e.auction)" as $id | .bids[$id] += 1
    | if .bids[$id] > .most then .most = .bids[$id] | .hot = [$id] elif .bids[$id] == .most then .hot += [$id] else . end'
answer q5 '{start, auction: .value.hot[], most: .value.most}' '
    FROM (SELECT window_start(time, 2000, hops_back := range) AS start, auction, count(*) AS most FROM bids, range(5) GROUP BY ALL)
    QUALIFY most = max(most) OVER (PARTITION BY start)'

# The mean price of each seller's last ten sales. This is a second pipe too.
fold q6 q9 --by .payload.value.seller --state q6 '
    .last |= (. + [$e.value | select(.bid) | [.expires, .id, (.bid.price * 100 | round)]] | sort[-10:])
    | .mean = (.last | if length > 0 then (map(.[2]) | add) / length else null end)'
state_answer q6 '{key, mean: .value.mean | values}' 'SELECT seller AS key, sum(bid.price * 100)::BIGINT / count(*) AS mean
    FROM (FROM sales QUALIFY row_number() OVER (PARTITION BY seller ORDER BY expires DESC, id DESC) <= 10) GROUP BY ALL'

# The highest bids of each window.
fold q7 bids --by all "${event_time[@]}" --window 10s --final q7 \
    'if $e.price > .[0].price then [$e] elif $e.price == .[0].price then . + [$e] else . end'
answer q7 '.value[]' 'FROM bids QUALIFY price = max(price) OVER (PARTITION BY time // 10000)'

# The people who began an auction in the window in which they registered. Each is printed once, when both have been seen.
run q8 persons,auctions q8 "${by_seller[@]}" "${event_time[@]}" --window 10s --state q8.open -- python3 -c '
import json, os, sys
with open(os.environ["STATE"], "r+") as file:
    state = {line["key"]: line["payload"] for line in map(json.loads, file)}
    for line in map(json.loads, sys.stdin):
        seen = state.setdefault(line["key"], {})
        if line["topic"] not in seen:
            seen[line["topic"]] = line["payload"]
            print(json.dumps({"key": line["key"], "payload": seen}), file=file)
            if len(seen) == 2:
                print(json.dumps({"payload": seen["persons"] | {"start": line["key"].split("@")[1]}}))'
answer q8 . 'SELECT id, name, window_start(time, 10000) AS start FROM persons p
    SEMI JOIN auctions a ON seller = p.id AND a.time // 10000 = p.time // 10000'

# The bids in files, with a directory for each minute. A sink works at least once, and no marker says that a minute is complete.
run q10 bids -- python3 -c '
import json, os, sys, time
for line in map(json.loads, sys.stdin):
    directory = time.strftime("q10/day=%F/minute=%H-%M", time.gmtime(line["payload"]["time"] // 1000))
    os.makedirs(directory, exist_ok=True)
    with open(os.path.join(directory, str(line["partition"])), "a") as file:
        print(json.dumps(line), file=file)'
jq -c '.payload + {partition, offset, directory: input_filename[:-2]}' q10/*/*/* | sort -u > q10.json
check_answer q10 "SELECT *, strftime(epoch_ms(time), 'q10/day=%Y-%m-%d/minute=%H-%M') AS directory FROM bids"

# The number of bids in each session of a bidder.
run q11 bids q11 --by .payload.bidder "${event_time[@]}" --expire 10s --count
answer q11 . 'SELECT bidder AS key, epoch_ms(min(time)) AS start, epoch_ms(max(time) + 10000) AS end, count(*) AS count
    FROM bids_in_sessions(10000) GROUP BY bidder, session'

# The number of a bidder's bids in windows of processing time. A pipe has no such time, so this is the time of sending.
run q12 bids q12 --by .payload.bidder --window 10ms --close --count
committed bids -f '{"sent":%T,"bid":%s}\n' > sent.json
answer q12 . "SELECT bid.bidder AS key, window_start(sent, 10) AS start, count(*) AS count FROM 'sent.json' GROUP BY ALL"

# Each bid with a row of a fixed file. The row's key is computed, which --table cannot do.
jq -nc 'range(80) | {id: ., note: "note \(.)"}' > notes.json
run q13 bids q13 -- jq -nc --slurpfile notes notes.json \
    'INDEX($notes[]; .id) as $rows | inputs | .payload.note = ($rows["\(.payload.auction % 100)"].note | values)'
answer q13 . "SELECT bids.*, note FROM bids JOIN 'notes.json' ON id = auction % 100"

# The bids in a range of prices, with the part of the day and the count of a letter.
each_bid q14 '.price *= 0.908 | select(.price > 1000 and .price < 50000) | .letters = (.url | split("c") | length - 1)
    | .part = ["night", "morning", "afternoon", "evening"][(.time / 1000 | gmtime[3]) / 6 | floor]'
answer q14 . "FROM (SELECT * REPLACE (price::DOUBLE * 0.908 AS price), len(regexp_extract_all(url, 'c')) AS letters,
    ['night', 'morning', 'afternoon', 'evening'][hour(epoch_ms(time)) // 6 + 1] AS part FROM bids) WHERE price > 1000 AND price < 50000"

# For each day, the numbers of bids, of different bidders and of different auctions, in all and at three levels of price.
# In q15 to q17 the state has the running figures, and the test compares the final ones.
levels='("all", if $e.price < 100 then "low" elif $e.price < 10000 then "middle" else "high" end)'
sql "CREATE VIEW graded AS SELECT *, window_start(time, 86400000) AS start,
    unnest(['all', CASE WHEN price < 100 THEN 'low' WHEN price < 10000 THEN 'middle' ELSE 'high' END]) AS level FROM bids"
distinct="reduce $levels"' as $level (.; .[$level] |= (.bids += 1 | .latest = ([.latest, $e.time] | max)
    | if .seen["b\($e.bidder)"] then . else .seen["b\($e.bidder)"] = 1 | .bidders += 1 end
    | if .seen["a\($e.auction)"] then . else .seen["a\($e.auction)"] = 1 | .auctions += 1 end))'
distinct_columns='start, level, count(*) AS bids, count(DISTINCT bidder) AS bidders, count(DISTINCT auction) AS auctions'
each_level='{key, start} + (.value | to_entries[] | {level: .key} + .value)'
fold q15 bids --by all "${event_time[@]}" --window 1d --final q15 "$distinct"
answer q15 "$each_level" "SELECT $distinct_columns FROM graded GROUP BY ALL"

# The same for each channel, with the time of the latest bid.
fold q16 bids --by .payload.channel "${event_time[@]}" --window 1d --final q16 "$distinct"
answer q16 "$each_level" "SELECT channel AS key, max(time) AS latest, $distinct_columns FROM graded GROUP BY ALL"

# The bids and prices of each auction and day.
fold q17 bids --by .payload.auction "${event_time[@]}" --window 1d --final q17 "reduce $levels"' as $level (.; .[$level] |= (
    .bids += 1 | .cents += ($e.price * 100 | round) | .mean = .cents / .bids
    | .min = ([.min // empty, $e.price] | min) | .max = ([.max, $e.price] | max)))'
answer q17 "$each_level" 'SELECT auction AS key, start, level, count(*) AS bids, sum(price * 100)::BIGINT AS cents, cents / bids AS mean,
    min(price) AS min, max(price) AS max FROM graded GROUP BY auction, start, level'

# The last bid of each bidder on each auction.
fold q18 bids --by .payload.bidder,.payload.auction --state q18 '[., $e] | max_by([.time, .price])'
state_answer q18 .value 'FROM bids QUALIFY row_number() OVER (PARTITION BY bidder, auction ORDER BY time DESC, price DESC) = 1'

# The ten highest bids of each auction.
fold q19 bids --by .payload.auction --state q19 '. + [$e] | sort_by([-.price, .time, .bidder])[:10]'
state_answer q19 '.value | to_entries[] | .value + {place: (.key + 1)}' \
    'SELECT *, row_number() OVER (PARTITION BY auction ORDER BY price DESC, time, bidder) AS place FROM bids QUALIFY place <= 10'

# Each bid in category 10 with its auction.
join_to_many q20 auctions,bids q20 "${by_auction[@]}" 'select(.one.category == 10)'
answer q20 . 'SELECT auctions AS one, bids AS many FROM auctions JOIN bids ON auction = id WHERE category = 10'

# The id of each bid's channel, from a list or from the URL.
each_bid q21 '.channel_id = ({apple: "0", google: "1", facebook: "2", baidu: "3"}[.channel] // (.url | capture("[?&]channel_id=(?<id>[^&]+)").id))'
answer q21 . "SELECT *, coalesce((list_position(['apple', 'google', 'facebook', 'baidu'], channel) - 1)::TEXT,
    split_part(url, 'channel_id=', 2)) AS channel_id FROM bids WHERE channel_id <> ''"

# The three directories in each bid's URL.
each_bid q22 '.directories = (.url / "/")[3:6]'
answer q22 . "SELECT *, string_split(url, '/')[4:6] AS directories FROM bids"

stop_node
finish
