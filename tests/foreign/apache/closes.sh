# SPDX-License-Identifier: Apache-2.0
# Unfinished last pieces against Apache Kafka at $APACHE.
# shellcheck shell=bash
# shellcheck source=tests/mount/closes.bash
. "$(dirname "${BASH_SOURCE[0]}")/../../mount/closes.bash"

mount_remote closes "$APACHE" -o write
check_closes "closes$$" "$TEST_DIR/closes"
unmount_remote closes
