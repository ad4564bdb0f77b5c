# SPDX-License-Identifier: Apache-2.0
# Readers of Parquet for tests. Read it after the harness.
table_dir=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
. "$table_dir/../clients/cache.sh"

fetch_table_readers() {
    python3 -m venv "$1" &&
        "$1/bin/pip" install --quiet --disable-pip-version-check --only-binary :all: -r "$table_dir/requirements.txt"
}

# Sets $table_python to a Python that has duckdb, pyarrow, polars, fastavro, protobuf and pydantic.
prepare_table_readers() {
    local packages
    packages=$(cache_for table-readers "$table_dir/requirements.txt" <(python3 -V))
    prepare "$packages" fetch_table_readers
    export table_python=$packages/bin/python
}
