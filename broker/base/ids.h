/* SPDX-License-Identifier: Apache-2.0 */
/* The search in a short list of nodes or partitions. */
#ifndef BROKER_BASE_IDS_H
#define BROKER_BASE_IDS_H

#include <stdbool.h>
#include <stdint.h>

static inline bool ids_contain(const int32_t *ids, uint32_t count, int32_t id)
{
    for (uint32_t i = 0; i < count; i++)
        if (ids[i] == id)
            return true;
    return false;
}

#endif
