# SPDX-License-Identifier: Apache-2.0
# DuckDB over TOPIC/.parquet, for the scripts of several suites. Read it after the harness: it puts duckdb on the PATH.
# shellcheck shell=bash disable=SC2154 source=/dev/null # The harness sets the variables.
. "$source_root/tests/clients/cache.sh"
. "$source_root/tests/delete_records.bash"

fetch_duckdb() {
    python3 -m venv "$1/venv" &&
        "$1/venv/bin/pip" install --quiet --disable-pip-version-check --only-binary :all: -r "$source_root/tests/table/duckdb_requirements.txt" &&
        install -m 755 "$1"/venv/lib/*/site-packages/duckdb_cli/duckdb "$1/duckdb" && rm -r "$1/venv"
}
duckdb_directory=$(cache_for duckdb "$source_root/tests/table/duckdb_requirements.txt")
prepare "$duckdb_directory" fetch_duckdb
PATH=$duckdb_directory:$PATH

# query_files DIRECTORY COLUMNS [CLAUSES]
query_files() { duckdb -csv -noheader -c "set autoinstall_known_extensions = false; select $2 from '$1/*.parquet' ${3:-}"; }
# query TOPIC_DIRECTORY COLUMNS [CLAUSES]
query() { query_files "$1/.parquet" "${@:2}"; }
# Prints the names and the checksums of a topic's files.
table_sums() { (cd "$1/.parquet" && sha256sum -- *); }

# order_schema [MORE_FIELDS]
order_schema() { echo "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"id\",\"type\":\"long\"}${1:-}]}"; }
# orders FIRST LAST [DAY]: lines for .decoded or .parsed. Each later day of April 2026 ends a file.
orders() { seq "$1" "$2" | sed "s/.*/{\"ts\":$((1775001600000 + ${3:-0} * 86400000)),\"key\":\"k&\",\"payload\":{\"id\":&}}/"; }
