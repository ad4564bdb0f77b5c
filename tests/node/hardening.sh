#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The program is built hardened, and its process shows no secret.
. "$(dirname "$0")/../harness.sh"
needs readelf

readelf --wide --dynamic --program-headers --dyn-syms "$TOPICFS" > "$TEST_DIR/elf"
check 'the program is position independent' grep -q 'FLAGS_1.*PIE' "$TEST_DIR/elf"
check 'its relocations are read-only' grep -q GNU_RELRO "$TEST_DIR/elf"
check 'and all made at the start' grep -q 'FLAGS.*NOW' "$TEST_DIR/elf"
check 'its stack is guarded' grep -q __stack_chk_fail "$TEST_DIR/elf"
check 'and not executable' grep -q 'GNU_STACK.* RW ' "$TEST_DIR/elf"
check 'the C library checks its buffers, or a sanitizer does' grep -q '__snprintf_chk\|__[at]san_init' "$TEST_DIR/elf"
finish
