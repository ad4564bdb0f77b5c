#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# As power_cut.sh, while the node switches between its journal and syncs in place. The journal is so small that its
# flushes keep the disk busy, and the node runs long enough to notice. CUTS=300 is the full run.
: "${CUTS:=3}"
# shellcheck disable=SC2034 # power_cut.sh reads them.
journal_bytes=131072 work_ms=1500
. "$(dirname "$0")/power_cut.sh"
