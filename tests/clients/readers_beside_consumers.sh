#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The mount's take and next share a group with consumers of KIP-848, while it is upgraded and downgraded under load.
limit_seconds=600
. "$(dirname "$0")/connect.sh"
. "$suite_dir/python/prepare.sh"

prepare_python
mount=yes
start_node num.partitions=12 offsets.topic.num.partitions=3
run_program "$environment/bin/python" "$suite_dir/python/readers_beside_consumers.py" "$MOUNT"
disconnect
