#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# As power_cut.sh, on XFS.
: "${CUTS:=5}"
# shellcheck disable=SC2034 # power_cut.sh reads them.
file_system=xfs journal_bytes=1048576
. "$(dirname "$0")/power_cut.sh"
