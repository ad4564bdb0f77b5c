#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Clients of the Kafka port cannot fill the memory with fetch sessions, waiting requests or compressed batches.
. "$(dirname "$0")/../harness.sh"
default_mib=64
. "$(dirname "$0")/limits.bash"
. "$(dirname "$0")/port.bash"

sessions() {
    start_limited
    drive sessions
    check_equal 'every fetch has its whole answer' 0 "$(count_of wrong)"
    check 'the first consumers get a session' test "$(count_of with_session)" -gt 0
    check 'later ones go without' test "$(count_of without)" -gt 0
    check 'nobody is refused' health_is_ok
}

parked() {
    start_limited
    drive parked
    check_closed parked requests
}

compressed() {
    start_limited
    drive compressed
    check_equal 'every batch is stored, and every search finds it' 'found=16 stored=16' "$said"
    check 'the memory comes back' holds_nothing unpacking
}

run_cases sessions parked compressed
finish
