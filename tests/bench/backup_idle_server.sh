#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs backup.py with these arguments against an S3 server of its own. The server has idle priority and keeps its data in
# memory, so it takes about as little from the node as one on another machine.
TEST_LOGS=/dev/shm
limit_seconds=900
. "$(dirname "$0")/../harness.sh"
# shellcheck source=../backup/s3_server.sh
. "$(dirname "$0")/../backup/s3_server.sh"

start_s3
check 'the server has idle priority' chrt --idle --all-tasks --pid 0 "$S3_PID"
AWS_ACCESS_KEY_ID=$S3_KEY AWS_SECRET_ACCESS_KEY=$S3_SECRET "$(dirname "$0")/backup.py" --url "s3://$S3_BUCKET" "$@" ||
    fail 'the benchmark ran'
finish
