/* SPDX-License-Identifier: Apache-2.0 */
/* AddRaftVoter, RemoveRaftVoter (KIP-853) and UnregisterController: the cluster chooses its voters
 * by itself, so they are refused, as by an Apache Kafka whose voters are fixed. */
#include "handle/handlers.h"
#include "wire/api_add_raft_voter.h"
#include "wire/api_remove_raft_voter.h"
#include "wire/api_unregister_controller.h"

static enum error refuse(struct request *request, struct slice cluster_id,
                         struct slice *ret_message)
{
    struct cluster_name own = broker_cluster_id(request->broker);
    if (!slice_is_null(cluster_id) && !slice_equals_text(cluster_id, own.text)) {
        *ret_message = arena_format(&request->arena,
                                    "The given id \"%.*s\" doesn't match the cluster id \"%s\"",
                                    SLICE_PRINT(cluster_id), own.text);
        return ERROR_INCONSISTENT_CLUSTER_ID;
    }
    *ret_message =
        slice_of("The cluster chooses its voters by itself among its nodes: start a node "
                 "with topicfs.nodes to add one, unregister one to remove it.");
    return ERROR_UNSUPPORTED_VERSION;
}

void handle_add_raft_voter(struct request *request)
{
    const struct add_raft_voter_request *body = request->body;
    struct add_raft_voter_response *response = request_response(request);
    response->error_code =
        error_to_kafka(refuse(request, body->cluster_id, &response->error_message));
    request_end(request, response->error_message.data != NULL);
}

void handle_remove_raft_voter(struct request *request)
{
    const struct remove_raft_voter_request *body = request->body;
    struct remove_raft_voter_response *response = request_response(request);
    response->error_code =
        error_to_kafka(refuse(request, body->cluster_id, &response->error_message));
    request_end(request, response->error_message.data != NULL);
}

void handle_unregister_controller(struct request *request)
{
    struct unregister_controller_response *response = request_response(request);
    response->error_code = error_to_kafka(refuse(request, SLICE_NULL, &response->error_message));
    request_complete(request);
}
