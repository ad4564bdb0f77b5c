#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# DuckDB reads a topic's Parquet files by URL, with a login and with ranges, as topicfs-http(7) shows.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/clients/cache.sh"

# DuckDB would download httpfs at its first use. conda-forge builds both from their source.
# Only DuckDB's makers can sign an extension, so this one needs -unsigned.
packages=(duckdb-cli=1.5.1 duckdb-extension-httpfs=1.5.1)
fetch_duckdb() { micromamba create -q -y -p "$1/environment" --override-channels -c conda-forge "${packages[@]}"; }
duckdb=$(cache_for duckdb-httpfs <(echo "${packages[@]}"))
[ -e "$duckdb/.complete" ] || needs micromamba
prepare "$duckdb" fetch_duckdb

start_http_node
echo secret > "$MOUNT/.users/ann/password"
mkdir "$MOUNT/orders" && touch "$MOUNT/orders/1"
for partition in 0 1; do seq -f '{"n":%.0f}' 20000 >> "$MOUNT/orders/$partition"; done

query=$(sed -n '/^# DUCKDB/,/^# [^D]/s/^    //p' "$source_root/examples/manual/topicfs-http.7.md" | sed "s|https://node:8082|$URL|")
env -i HOME="$TEST_DIR" "$duckdb/environment/bin/duckdb" -unsigned -bail -csv -noheader > "$TEST_DIR/rows" << SQL
SET autoinstall_known_extensions = false;
LOAD '$(find "$duckdb" -name httpfs.duckdb_extension)';
CALL enable_logging('HTTP', storage = 'memory');
$query
SELECT sum(_offset) FROM read_parquet(getvariable('files'));
SELECT count(*) > 0 FROM duckdb_logs WHERE message LIKE '%.parquet%PartialContent_206%';
SQL
check_equal 'it gets every row, by ranges' '40000 399980000 true' "$(tail -n 3 "$TEST_DIR/rows" | tr -d '\r' | xargs)"
stop_node
finish
