# SPDX-License-Identifier: Apache-2.0
# Counts the bids of each key, and sums their prices in cents. The first file is the state.
{ key = field("key") }
FILENAME == ARGV[1] { bids[key] = field("bids"); cents[key] = field("cents"); next }
{ bids[key]++; cents[key] += int(field("price") * 100 + 0.5) }
END { for (key in bids) printf "{\"key\":\"%s\",\"payload\":{\"bids\":%d,\"cents\":%.0f}}\n", key, bids[key], cents[key] }
