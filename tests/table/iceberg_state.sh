#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs-iceberg keeps the current state, repeats no record, misses no deletion, and obeys the table's retention. CASES chooses cases.
limit_seconds=600
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/table/prepare.sh
. "$(dirname "$0")/prepare.sh"
# shellcheck source=tests/delete_records.bash
. "$source_root/tests/delete_records.bash"

needs python3
prepare_iceberg
export HOME=$TEST_DIR XDG_DATA_HOME=$TEST_DIR/share PYTHONPATH=$source_root/examples/iceberg MOUNT BOOTSTRAP
export -f delete_records
start_node log.cleaner.backoff.ms=100 log.retention.ms=-1
check 'the tables agree with their topics' "$ICEBERG_ENVIRONMENT/bin/python" -B "$table_dir/iceberg_state_cases.py"
stop_node
finish
