/* SPDX-License-Identifier: Apache-2.0 */
/* The checksum of a file that grows and is cut: the sum of a hash of each entry. A change costs
 * only the entries that it adds or removes. */
#ifndef BROKER_LOG_CHECK_SUM_H
#define BROKER_LOG_CHECK_SUM_H

#include <stdbool.h>
#include <stdint.h>

enum sum_state { SUM_UNCHECKED, SUM_PASSED, SUM_FAILED };

/* Zero-initialised for a file that another program wrote: its first check sets the value. */
struct sum {
    uint32_t value;
    uint32_t adopted; /* What the first check has added to an unknown value. */
    bool is_known;
    enum sum_state state;
    int64_t until_ms; /* Monotonic: a passed check counts until then. */
};

/* The hash of one entry. It is part of the stored format. */
static inline uint32_t sum_term(uint64_t first, uint64_t second, uint64_t third)
{
    const uint64_t odd = 0x9e3779b97f4a7c15;
    uint64_t hash = (first + 1) * odd;
    hash = ((hash ^ hash >> 32) + second) * odd;
    hash = ((hash ^ hash >> 32) + third) * odd;
    return (uint32_t)((hash ^ hash >> 32) * odd >> 32);
}

/* Ends a check that has found this value in the file. */
static inline void sum_judge(struct sum *sum, uint32_t found)
{
    if (!sum->is_known)
        *sum = (struct sum){.value = found, .adopted = found - sum->value, .is_known = true};
    sum->state = found == sum->value ? SUM_PASSED : SUM_FAILED;
}

#endif
