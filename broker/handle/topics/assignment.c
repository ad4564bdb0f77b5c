/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a manual assignment of replicas. */
#include "handle/topics/assignment.h"

#include "catalog/ids.h"
#include "catalog/roles.h"

#define INCLUDES "The manual partition assignment includes "

enum error assignment_take(struct request *request, const int32_t *ids, uint32_t count,
                           bool is_dry_run, struct catalog_assignment *ret_assignment,
                           struct slice *ret_reason)
{
    const struct catalog *catalog = request->broker->catalog;
    struct arena *arena = &request->arena;
    bool has_leader = false;
    if (count == 0 || count > CATALOG_REPLICAS_MAX) {
        *ret_reason = arena_format(arena, INCLUDES "%u replicas.", count);
        return ERROR_INVALID_REPLICA_ASSIGNMENT;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct catalog_node *node = catalog_node_find(catalog, ids[i]);
        if (ids_contain(ids, i, ids[i])) {
            *ret_reason = arena_format(arena, INCLUDES "the broker %d more than once.", ids[i]);
            return ERROR_INVALID_REPLICA_ASSIGNMENT;
        }
        if (node == NULL || !roles_is_broker(catalog, ids[i])) {
            *ret_reason = arena_format(
                arena, INCLUDES "broker %d, but no such broker is registered.", ids[i]);
            return ERROR_INVALID_REPLICA_ASSIGNMENT;
        }
        has_leader |= !node->fenced && !node->shutting_down;
    }
    if (is_dry_run && !has_leader) {
        *ret_reason = slice_of(INCLUDES "only brokers that are fenced or shutting down.");
        return ERROR_INVALID_REPLICA_ASSIGNMENT;
    }
    memcpy(ret_assignment->replicas, ids, count * sizeof *ids);
    ret_assignment->replica_count = count;
    return ERROR_NONE;
}
