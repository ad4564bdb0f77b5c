#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Records of Python's json and Pydantic, in the forms of Connect's converters, and with wild values become right columns.
limit_seconds=300
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/table/prepare.sh
. "$(dirname "$0")/prepare.sh"

needs python3
prepare_table_readers
choose_port && registry_address=127.0.0.1:$PORT
choose_port
start_node "topicfs.registry.listener=$registry_address"
check 'DuckDB and polars find the sums, minima and maxima of the originals' \
    "$table_python" -B "$table_dir/table_producers.py" "$MOUNT" "http://$registry_address" "$TEST_SEED"
stop_node
finish
