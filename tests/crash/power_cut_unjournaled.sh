#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# As power_cut.sh, on an ext4 without a journal of its own.
: "${CUTS:=5}"
# shellcheck disable=SC2034 # power_cut.sh reads them.
file_system=ext4_unjournaled journal_bytes=1048576
. "$(dirname "$0")/power_cut.sh"
