# SPDX-License-Identifier: Apache-2.0
# Nexmark's events in files, topics and DuckDB, and the comparison of a pipe's results with DuckDB's answer.
# The functions work in the current directory.
# shellcheck shell=bash disable=SC2154 # The harness sets the variables.
. "$source_root/tests/table/queries.bash"

needs kcat python3
export LC_ALL=C
TOPICFS=$(realpath "$TOPICFS")
nexmark_dir=$source_root/tests/pipe/nexmark

sql() {
    duckdb -bail -csv -noheader answers.duckdb -c "SET autoinstall_known_extensions = false; SET threads = 1; $1"
}

# events_generate OPTION...: writes the files TOPIC.PARTITION, loads them into DuckDB, and creates the empty topics.
events_generate() {
    local topic
    "$nexmark_dir/generate_events.py" . --seed "$TEST_SEED" --partitions 3 --disorder 3000 "$@" || return
    for topic in persons auctions bids; do
        "$TOPICFS-tools" kafka-topics --bootstrap-server "$BOOTSTRAP" --create --topic $topic --partitions 3 > /dev/null || return
    done
    sql "CREATE TABLE persons AS FROM read_json('persons.?');
        CREATE TABLE auctions AS FROM read_json('auctions.?');
        CREATE TABLE bids AS SELECT * REPLACE (price::DECIMAL(18, 2) AS price) FROM read_json('bids.?');
        CREATE MACRO window_start(ms, hop, hops_back := 0) AS epoch_ms((ms // hop - hops_back) * hop);
        CREATE MACRO bids_in_sessions(gap) AS TABLE
            SELECT *, sum(begins) OVER (PARTITION BY bidder ORDER BY time) AS session
            FROM (SELECT bidder, price, time, (time - lag(time, 1, 0) OVER (PARTITION BY bidder ORDER BY time) > gap)::INT AS begins FROM bids)"
}

# events_send FILE...: each name begins with TOPIC.PARTITION.
events_send() {
    local file topic partition
    for file; do
        IFS=. read -r topic partition _ <<< "$file"
        kcat -P -b "$BOOTSTRAP" -t "$topic" -p "$partition" -X enable.idempotence=true -l "$file" || return
    done
}

# committed TOPIC [OPTION...]
committed() {
    kcat -C -b "$BOOTSTRAP" -eq -X isolation.level=read_committed -X fetch.wait.max.ms=10 -t "$@"
}

# check_answer NAME QUERY: the lines of NAME.json are the query's rows, each as often. The query's columns choose the fields.
check_answer() {
    local rows
    # DuckDB would read a bare fraction as a double.
    sed -Ei 's/":([0-9]+\.[0-9]+)([,}])/":"\1"\2/g' "$1.json"
    rows=$(sql "CREATE TEMP TABLE expected AS $2;
        CREATE TEMP TABLE found AS FROM expected LIMIT 0;
        COPY found FROM '$1.json';
        SELECT count(*) FROM expected;
        SELECT 'missing', * FROM (FROM expected EXCEPT ALL FROM found) LIMIT 5;
        SELECT 'surplus', * FROM (FROM found EXCEPT ALL FROM expected) LIMIT 5" 2>&1)
    if [[ $rows =~ ^[1-9][0-9]*$ ]]; then pass "$1 has DuckDB's $rows rows"; else fail "$1 has DuckDB's rows: $rows"; fi
}
