#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Compose files for Debezium's image start the broker with this script.
[ "${1:-start}" != start ] || exec topicfs-start
exec "$@"
