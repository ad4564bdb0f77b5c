/* SPDX-License-Identifier: Apache-2.0 */
/* DescribeCluster (KIP-700): the nodes and who leads the metadata quorum. */
#include "catalog/roles.h"
#include "handle/cluster/node_address.h"
#include "handle/handlers.h"
#include "handle/operations.h"
#include "handle/security/access.h"
#include "wire/api_describe_cluster.h"

enum { ENDPOINT_BROKERS = 1, ENDPOINT_CONTROLLERS = 2 };

/* False without memory. */
static bool fill_nodes(struct request *request, struct describe_cluster_response *response)
{
    const struct describe_cluster_request *body = request->body;
    catalog_for_nodes(node, request->broker->catalog) {
        struct node_address address;
        if (node->fenced && !(request->version >= 2 && body->include_fenced_brokers))
            continue;
        if (!roles_is_broker(request->broker->catalog, node->id) ||
            !node_address_find(request, node, &address))
            continue;
        struct describe_cluster_response_describe_cluster_broker *answer =
            &response->brokers[response->brokers_count++];
        answer->broker_id = node->id;
        answer->host = arena_copy(&request->arena, slice_of(address.host));
        answer->port = address.port;
        bool racked = node->rack[0] != '\0';
        answer->rack = racked ? arena_copy(&request->arena, slice_of(node->rack)) : SLICE_NULL;
        answer->is_fenced = node->fenced;
        if (answer->host.data == NULL || (racked && answer->rack.data == NULL))
            return false;
    }
    return true;
}

/* Kafka's AuthHelper.computeDescribeClusterResponse, and its words. */
static void refuse(struct request *request, struct describe_cluster_response *response,
                   int8_t endpoint_type)
{
    bool known = endpoint_type == ENDPOINT_CONTROLLERS;
    response->error_code =
        error_to_kafka(known ? ERROR_MISMATCHED_ENDPOINT_TYPE : ERROR_UNSUPPORTED_ENDPOINT_TYPE);
    response->error_message =
        known ? slice_of("The request was sent to an endpoint of type BROKER, but we wanted an "
                         "endpoint of type CONTROLLER")
              : arena_format(&request->arena, "Unsupported endpoint type %d", endpoint_type);
    request_complete(request);
}

void handle_describe_cluster(struct request *request)
{
    const struct describe_cluster_request *body = request->body;
    struct describe_cluster_response *response = request_response(request);
    response->cluster_id = SLICE_EMPTY;
    if (body->endpoint_type != ENDPOINT_BROKERS) {
        refuse(request, response, body->endpoint_type);
        return;
    }
    struct cluster_name cluster_id = broker_cluster_id(request->broker);
    uint32_t capacity = catalog_node_count(request->broker->catalog);
    response->brokers = arena_allocate_array(&request->arena, capacity, sizeof *response->brokers);
    response->cluster_id = arena_copy(&request->arena, slice_of(cluster_id.text));
    if (response->brokers == NULL || response->cluster_id.data == NULL ||
        !fill_nodes(request, response)) {
        request_fail(request);
        return;
    }
    response->controller_id = broker_controller_for_clients(request->broker);
    if (body->include_cluster_authorized_operations)
        response->cluster_authorized_operations =
            access_operations(request, ACL_CLUSTER, SLICE_NULL, CLUSTER_OPERATIONS);
    request_complete(request);
}
