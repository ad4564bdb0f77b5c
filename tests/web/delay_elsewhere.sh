#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A delay of a queue passes through a node that does not hold the claim.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/web/cluster.bash"

start_http_cluster
make_queue crew
make_placed jobs 1
at 1 post jobs/0 'one\ntwo\n'
line=$(at 1 post '.groups/crew/jobs/claim?wait=50' '')
check_status 'a delay behind the line is refused through another node' '400 right after release' \
    at 2 post .groups/crew/jobs/ack "release $line 1h"
check 'one before the line is taken' at 2 post .groups/crew/jobs/ack "release 1h $line"
check_equal 'and the next record passes' $'0:1\ttwo' "$(at 2 post '.groups/crew/jobs/claim?wait=50' '')"
check 'a note that ends like a delay is ignored' at 1 post .groups/crew/jobs/ack 'release 0:1\tfailed after 1h'
finish
