# SPDX-License-Identifier: Apache-2.0
# Appends and transactions against Apache Kafka at $APACHE.
# shellcheck shell=bash
. "$(dirname "${BASH_SOURCE[0]}")/../writes.bash"

check_writes "writes$$" "$APACHE"
