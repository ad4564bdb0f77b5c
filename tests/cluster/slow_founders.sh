#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The controller registers founders that need longer than a session to start. Their cluster still denies by default.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs strace

cluster_open 3
member_wrapper=(strace -D -f --seccomp-bpf -o /dev/null -e 'trace=fsync,fdatasync' -e 'inject=fsync,fdatasync:delay_exit=200ms')
for number in "${NODES[@]}"; do
    member_launch "$number" "$cluster_list" topicfs.insecure=false "listeners=SASL_PLAINTEXT://$(address_of "$number")"
done
check 'a controller is elected' wait_for 60 grep -qs event=controller_elected "$TEST_DIR"/{1,2,3}/node.log
# The machine stalls for a session. The slow syncs let that happen before the founders have stored anything.
for number in "${NODES[@]}"; do member_pause "$number"; done
PATIENCE=1 wait_for 2 false
for number in "${NODES[@]}"; do member_resume "$number"; done

for number in "${NODES[@]}"; do
    wait_for 60 grep -q event=access_ "$TEST_DIR/$number/node.log"
    check "node $number denies by default" grep -q event=access_denied_by_default "$TEST_DIR/$number/node.log"
done
for number in "${NODES[@]}"; do member_stop "$number"; done
finish
