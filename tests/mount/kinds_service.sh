#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# As kinds.sh, with the user and the rights of the service, and an ordinary user as the caller.
# shellcheck disable=SC2034 source=/dev/null # The harness reads the variables.
limit_seconds=400
TEST_LOGS=/tmp # Other users must be able to reach the mount.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/kinds/way.sh"

use_service_rights
test_kinds service "$@"
