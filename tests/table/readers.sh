#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# DuckDB, pyarrow, polars and Java's parquet-hadoop read the files of broker/table. ROUNDS counts the random schemas of
# each format.
limit_seconds=900
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/table/prepare.sh
. "$(dirname "$0")/prepare.sh"

fetch_jars() {
    mvn -q -B -f "$table_dir/pom.xml" dependency:copy-dependencies -DoutputDirectory="$1"
}

needs python3 java javac mvn
prepare_table_readers
jars=$(cache_for parquet-hadoop "$table_dir/pom.xml")
prepare "$jars" fetch_jars
check 'four readers find the rows that the deserializers and the manual give' \
    "$table_python" -B "$table_dir/table_readers.py" "$(dirname "$TOPICFS")/../../tests/table/table_driver" "$TEST_DIR" \
    "$jars/*" "$TEST_SEED" "${ROUNDS:-6}"
finish
