# SPDX-License-Identifier: Apache-2.0
# Appends and transactions against Apache Kafka at $APACHE.
# shellcheck shell=bash
. "$source_root/tests/foreign/writes.bash"

check_writes "writes$$" "$APACHE"
