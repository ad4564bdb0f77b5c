/* SPDX-License-Identifier: Apache-2.0 */
/* Looks through the other voters. */
#include "replicate/core/next_controller.h"

#include "handle/cluster/verdict.h"

bool next_controller_exists(const struct heartbeat_options *options)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(options->quorum, members, QUORUM_MEMBERS_MAX);
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        if (members[i].role == QUORUM_VOTER && members[i].node_id != options->node_id)
            return true;
    }
    return false;
}

int32_t next_controller_choose(const struct heartbeat_options *options)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(options->quorum, members, QUORUM_MEMBERS_MAX);
    int32_t well_id = -1;
    bool any_is_sick = false;
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        const struct catalog_node *node = catalog_node_find(options->catalog, members[i].node_id);
        if (members[i].role != QUORUM_VOTER || node == NULL || node->id == options->node_id)
            continue;
        if (verdict_of(options->view, node->id).steps_back)
            any_is_sick = true;
        else if (!node->fenced && !node->shutting_down)
            well_id = node->id;
    }
    return any_is_sick ? well_id : -1;
}
