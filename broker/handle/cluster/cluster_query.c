/* SPDX-License-Identifier: Apache-2.0 */
/* ClusterQuery: what a node knows of its cluster, asked by those that look for one
 * (replicate/README.md). Before there is a catalog to ask the daemon answers. */
#include "handle/handlers.h"
#include "handle/nodes/membership.h"
#include "wire/api_cluster_query.h"

/* From the catalog alone. */
static enum error query_catalog(struct request *request, struct cluster_query_response *response)
{
    const struct broker *broker = request->broker;
    const struct catalog_node *self = catalog_node_find(broker->catalog, broker->node_id);
    response->members = arena_allocate_array(&request->arena, catalog_node_count(broker->catalog),
                                             sizeof *response->members);
    if (response->members == NULL)
        return ERROR_OUT_OF_MEMORY;
    catalog_for_nodes(node, broker->catalog) {
        struct cluster_query_response_member *told = &response->members[response->members_count++];
        cluster_query_response_member_init(told);
        told->node_id = node->id;
        told->host = arena_copy(&request->arena, slice_of(node->host));
        told->port = node->port;
        told->node_uuid = node->directory_id;
        if (told->host.data == NULL)
            return ERROR_OUT_OF_MEMORY;
    }
    response->cluster_id = catalog_cluster_id(broker->catalog);
    response->formed = !uuid_is_zero(&response->cluster_id);
    response->node_id = broker->node_id;
    if (self != NULL)
        response->node_uuid = self->directory_id;
    response->leader_id = broker_controller_id(broker);
    return ERROR_NONE;
}

void handle_cluster_query(struct request *request)
{
    struct formation *formation = request->broker->formation;
    struct cluster_query_response *response = request_response(request);
    enum error error;
    if (formation != NULL)
        error = formation->ops->query(formation, &request->arena, request->requester.peer_node_id,
                                      request->body, response);
    else
        error = query_catalog(request, response);
    if (error == ERROR_OUT_OF_MEMORY) {
        request_fail(request);
        return;
    }
    response->error_code = error_to_kafka(error);
    request_complete(request);
}
