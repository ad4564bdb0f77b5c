# SPDX-License-Identifier: Apache-2.0
# Prints each bid in category 10 with its auction's seller. The first file is the state.
# The state has the auction, or else the prices of the bids that wait for it.
function pair_print(price) {
    if (category[key] == 10) printf "{\"payload\":{\"auction\":%d,\"seller\":%d,\"price\":\"%s\"}}\n", key, seller[key], price
}

{ key = field("key") }
/"waiting":/ { waiting[key] = field("waiting"); next }
/"seller":/ {
    seller[key] = field("seller")
    category[key] = field("category")
    for (i = split(waiting[key], prices, " "); i > 0; i--) pair_print(prices[i])
    delete waiting[key]
    next
}
key in seller { pair_print(field("price")); next }
{ waiting[key] = waiting[key] " " field("price") }

END {
    state = ENVIRON["STATE"]
    for (key in waiting) printf "{\"key\":\"%s\",\"payload\":{\"waiting\":\"%s\"}}\n", key, waiting[key] > state
    for (key in seller) printf "{\"key\":\"%s\",\"payload\":{\"seller\":%d,\"category\":%d}}\n", key, seller[key], category[key] > state
}
