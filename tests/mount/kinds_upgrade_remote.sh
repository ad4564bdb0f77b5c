#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Open files of every kind go on when this build replaces the last release. Only another node has the replicas.
# shellcheck disable=SC2034 source=/dev/null # The harness reads the variables.
limit_seconds=400
TEST_LOGS=/tmp # Other users must be able to reach the mount.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/kinds/way.sh"

test_upgrade node
