# SPDX-License-Identifier: Apache-2.0
# TOPIC/.keys against Apache Kafka at $APACHE.
# shellcheck shell=bash
. "$(dirname "${BASH_SOURCE[0]}")/../keys.bash"

mount_remote far "$APACHE" -o "write,cache_dir=$TEST_DIR/cache"
check_keys "$TEST_DIR/far" "keys$$" "$APACHE" kafka
unmount_remote far
