/* SPDX-License-Identifier: Apache-2.0 */
/* Questions about an encoded command that its kind answers. */
#include "catalog/costs.h"
#include "catalog/preview.h"

enum { KIND_AT = 1 }; /* See command.c. */

static int kind_of(const uint8_t *bytes, size_t size)
{
    return size > KIND_AT ? bytes[KIND_AT] : 0;
}

bool catalog_command_makes_partitions(const uint8_t *bytes, size_t size)
{
    int kind = kind_of(bytes, size);
    return kind == CATALOG_TOPIC_CREATE || kind == CATALOG_PARTITIONS_ADD;
}

bool catalog_command_may_cost(const uint8_t *bytes, size_t size)
{
    int kind = kind_of(bytes, size);
    return catalog_command_makes_partitions(bytes, size) || kind == CATALOG_REASSIGN ||
           kind == CATALOG_CONFIG_SET;
}

bool catalog_command_plans_moves(const uint8_t *bytes, size_t size)
{
    int kind = kind_of(bytes, size);
    return kind == CATALOG_NODE_SHUTDOWN || kind == CATALOG_NODE_DRAIN ||
           kind == CATALOG_ELECT_LEADERS || kind == CATALOG_REASSIGN ||
           kind == CATALOG_ISR_CHANGE || kind == CATALOG_ISR_CHANGES;
}

bool catalog_command_is_urgent(const uint8_t *bytes, size_t size)
{
    int kind = kind_of(bytes, size);
    return kind == CATALOG_ISR_CHANGE || kind == CATALOG_ISR_CHANGES ||
           kind == CATALOG_PRODUCER_IDS || kind == CATALOG_NODE_REGISTER ||
           kind == CATALOG_NODE_STORED || kind == CATALOG_NODE_LISTENERS;
}
