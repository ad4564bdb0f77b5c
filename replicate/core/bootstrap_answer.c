/* SPDX-License-Identifier: Apache-2.0 */
/* What a node tells others about its cluster, from its founding file. */
#include "replicate/core/bootstrap.h"

enum error bootstrap_answer(const struct founding *founding, int32_t wanted_node_id,
                            uint64_t list_hash, struct arena *arena,
                            struct cluster_query_response *response)
{
    cluster_query_response_init(response);
    response->formed = founding->agreed;
    response->list_hash = (int64_t)list_hash;
    response->node_uuid = founding->node_uuid;
    response->node_id = founding->agreed ? founding->node_id : -1;
    response->leader_id = -1;
    response->wanted_node_id = wanted_node_id;
    response->as_founded = founding->founder;
    response->metadata_index = 0;
    if (!founding->agreed)
        return ERROR_NONE;
    response->cluster_id = founding->cluster_id;
    response->cluster_name = slice_of(founding->cluster_name.text);
    if (founding->lineage.count > 0) {
        uint8_t *bytes = arena_allocate(arena, LINEAGE_BYTES_MAX);
        if (bytes == NULL)
            return ERROR_OUT_OF_MEMORY;
        response->lineage = lineage_encode(&founding->lineage, bytes);
    }
    response->members =
        arena_allocate_array(arena, founding->member_count, sizeof *response->members);
    if (response->members == NULL)
        return ERROR_OUT_OF_MEMORY;
    response->members_count = founding->member_count;
    for (uint32_t i = 0; i < founding->member_count; i++) {
        cluster_query_response_member_init(&response->members[i]);
        response->members[i].node_id = founding->members[i].node_id;
        response->members[i].host = slice_of(founding->members[i].host);
        response->members[i].port = founding->members[i].port;
        response->members[i].node_uuid = founding->members[i].uuid;
    }
    return ERROR_NONE;
}
