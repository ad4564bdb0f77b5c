#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Adds up a field of the records of the last ten minutes. A record without that number is an error.
set -e && cd "${1:-/mnt/kafka}"

mkdir sales
printf '%s\n' '{"item":"book","total":12.5}' '{"item":"pen","total":1.2}' >> sales/.all
jq -n 'reduce (inputs | .payload | fromjson | .total | tonumber) as $total (0; . + $total)' sales/.json/all@-10m
rmdir sales

# It prints:
# 13.7
