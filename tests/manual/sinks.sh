#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guides that load PostgreSQL and call an HTTP service work as written, for an ordinary user.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/manual/guides.bash"

needs curl psql setpriv
run_scenes postgres service
finish
