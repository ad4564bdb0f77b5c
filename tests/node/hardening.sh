#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The program is built hardened, and its process shows no secret.
. "$(dirname "$0")/../harness.sh"
needs readelf pgrep

readelf --wide --dynamic --program-headers --dyn-syms "$TOPICFS" > "$TEST_DIR/elf"
check 'the program is position independent' grep -q 'FLAGS_1.*PIE' "$TEST_DIR/elf"
check 'its relocations are read-only' grep -q GNU_RELRO "$TEST_DIR/elf"
check 'and all made at the start' grep -q 'FLAGS.*NOW' "$TEST_DIR/elf"
check 'its stack is guarded' grep -q __stack_chk_fail "$TEST_DIR/elf"
check 'and not executable' grep -q 'GNU_STACK.* RW ' "$TEST_DIR/elf"
check 'the C library checks its buffers, or a sanitizer does' grep -q '__snprintf_chk\|__[at]san_init' "$TEST_DIR/elf"

ulimit -S -c hard
start_node ssl.keystore.password=sesame 'listener.name.users.plain.sasl.jaas.config=x required user_ann="sesame";' \
    delegation.token.secret.key=sesame num.partitions=2
for process in "$NODE_PID" $(pgrep -P "$NODE_PID"); do
    name=$(cat "/proc/$process/comm")
    check_not "the command line of $name shows no secret" grep -aq sesame "/proc/$process/cmdline"
    check "$name writes no core file" grep -q '^Max core file size  *0 ' "/proc/$process/limits"
    [ ! -e /proc/self/coredump_filter ] ||
        check_equal 'and pipes no memory to a collector' 00000000 "$(cat "/proc/$process/coredump_filter")"
done
filters() { awk '$1 == "Seccomp_filters:" { print $2 }' "$@" | sort -u; }
check_equal 'every thread has the filter of system calls' $(($(filters /proc/$$/status) + 1)) "$(filters "/proc/$NODE_PID"/task/*/status)"
check 'other settings stay in the command line' grep -aq num.partitions=2 "/proc/$NODE_PID/cmdline"
check_not 'neither reports nor files show a secret' grep -rqs sesame "$NODE_LOG" "$MOUNT"/{.brokers,.cluster,.config}
stop_node
finish
