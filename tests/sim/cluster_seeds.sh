#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A fixed slice of seeds of the simulated clusters, and of the metadata quorum alone. For others:
# SIMULATE=build/tests/sim/simulate_cluster run_seeds.sh FROM COUNT.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
: "${TOPICFS:=$here/../../build/broker/daemon/topicfs}"
programs=${TOPICFS%/broker/daemon/topicfs}/tests/sim
status=0
SIMULATE=$programs/simulate_cluster "$here/run_seeds.sh" 101 1000 || status=1
SIMULATE=$programs/simulate_cluster "$here/run_seeds.sh" 90000 100 || status=1 # Lost disks of nodes with a node.id.
SIMULATE=$programs/simulate_cluster "$here/run_seeds.sh" 100000 500 || status=1 # With disasters.
SIMULATE=$programs/simulate_cluster "$here/run_seeds.sh" 5000030 50 || status=1 # With a backup.
SIMULATE=$programs/simulate_cluster "$here/run_seeds.sh" 10000100 500 || status=1 # Consumer, share and streams groups.
SIMULATE=$programs/simulate_quorum "$here/run_seeds.sh" 101 400 3000 || status=1
exit $status
