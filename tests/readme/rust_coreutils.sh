#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The quickstart, the README, the tour and the demos give the same results with Rust's coreutils on the PATH.
limit_seconds=2400 # They may have to be compiled.
. "$(dirname "$0")/../harness.sh"

programs=$("$source_root/tests/coreutils.sh" rust-all)
[ $? -ne 77 ] || skip_all "$TEST_NAME: needs cargo or micromamba"
with_rust() { PATH=$programs:$PATH "$@"; }
check "Rust's programs come first" grep -q uutils <(with_rust env ls --version)
for script in node/quickstart readme/readme readme/demos; do
    check "$script passes with them" with_rust "$source_root/tests/$script.sh"
done
finish
