# SPDX-License-Identifier: Apache-2.0
# Reads the table of the guide to upgrading, so that the tests try what it promises. Source it after released.sh.
# shellcheck shell=bash disable=SC2154 # The harness and released.sh set the variables.

IFS='|' read -r _ _ way_back_early way_back_late _ < <(
    grep -F "| $("$TOPICFS_OLD" --version | cut -d ' ' -f 2) |" "$source_root/examples/manual/guides/upgrade.md")
check 'the guide says how to go back to this release' test -n "$way_back_late"

# The guide excepts the builds of format 1.
goes_back_while_mixed() {
    [ "$way_back_early" = ' in place ' ] && [ "$release_format" -gt 1 ]
}

goes_back_afterwards() {
    [ "$way_back_late" = ' in place ' ]
}
