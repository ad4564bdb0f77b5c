/* SPDX-License-Identifier: Apache-2.0 */
/* FindCoordinator: the leader of a group's partition of __consumer_offsets, of a transactional
 * id's partition of __transaction_state, or of a share partition's of __share_group_state. */
#include "group/group.h"
#include "handle/cluster/node_address.h"
#include "handle/groups/group_moves.h"
#include "handle/handlers.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "handle/share/share_state.h"
#include "handle/topics/topic_creation.h"
#include "partition/state_log.h"
#include "wire/api_find_coordinator.h"

enum { COORDINATOR_OF_GROUP = 0, COORDINATOR_OF_TRANSACTION = 1, COORDINATOR_OF_SHARE = 2 };

static enum error refuse(enum error error, const char *text, const char **ret_text)
{
    *ret_text = text;
    return error;
}

static enum error place_named(struct request *request, bool of_group, struct slice key,
                              struct catalog_partition *ret_place, const char **ret_text)
{
    struct broker *broker = request->broker;
    if (!access_allowed(request, of_group ? ACL_GROUP : ACL_TRANSACTIONAL_ID, key))
        return of_group ? ERROR_GROUP_AUTHORIZATION_FAILED
                        : ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    uint32_t count =
        (of_group ? offsets_topic_partitions : transactions_topic_partitions)(broker, true);
    if (count == 0)
        return refuse(ERROR_COORDINATOR_NOT_AVAILABLE,
                      of_group ? "the offsets topic is being made; try again"
                               : "the topic of transactions is being made; try again",
                      ret_text);
    const struct catalog_topic *topic = catalog_topic_find(
        broker->catalog, slice_of(of_group ? "__consumer_offsets" : "__transaction_state"));
    (void)catalog_partition_find(broker->catalog, topic,
                                 of_group ? group_partition_of(key, count, group_rule_of(broker))
                                          : state_log_partition_of(key, count),
                                 ret_place);
    return ERROR_NONE;
}

static enum error place_share(struct request *request, struct slice text,
                              struct catalog_partition *ret_place, const char **ret_text)
{
    struct state_key key;
    if (!access_allowed(request, ACL_CLUSTER, SLICE_NULL))
        return ERROR_CLUSTER_AUTHORIZATION_FAILED;
    if (!state_key_parse(text, &key))
        return refuse(ERROR_INVALID_REQUEST, "the key is not GROUP:TOPIC_ID:PARTITION", ret_text);
    (void)share_topic_partitions(request->broker, true);
    if (!share_state_place(request->broker, &key, ret_place))
        return refuse(ERROR_COORDINATOR_NOT_AVAILABLE,
                      "the topic of share groups is being made; try again", ret_text);
    return ERROR_NONE;
}

static enum error find(struct request *request, int8_t key_type,
                       struct find_coordinator_response_coordinator *answer, const char **ret_text)
{
    struct catalog_partition place = {.leader = -1};
    enum error error;
    if (key_type == COORDINATOR_OF_GROUP || key_type == COORDINATOR_OF_TRANSACTION)
        error =
            place_named(request, key_type == COORDINATOR_OF_GROUP, answer->key, &place, ret_text);
    else if (key_type == COORDINATOR_OF_SHARE && request->version >= 6)
        error = place_share(request, answer->key, &place, ret_text);
    else
        error = refuse(ERROR_INVALID_REQUEST, "unknown coordinator type", ret_text);
    if (error != ERROR_NONE)
        return error;
    struct node_address address;
    if (!node_address_of_leader(request, &place, &address))
        return refuse(ERROR_COORDINATOR_NOT_AVAILABLE,
                      "the coordinator is away or being elected; try again", ret_text);
    struct slice host = arena_copy(&request->arena, slice_of(address.host));
    if (host.data == NULL)
        return refuse(ERROR_COORDINATOR_NOT_AVAILABLE, error_text(ERROR_OUT_OF_MEMORY), ret_text);
    answer->node_id = node_likely_leader(request->broker, &place);
    answer->host = host;
    answer->port = address.port;
    return ERROR_NONE;
}

static void look_up(struct request *request, int8_t key_type, struct slice key,
                    struct find_coordinator_response_coordinator *answer)
{
    find_coordinator_response_coordinator_init(answer);
    answer->key = key;
    answer->node_id = -1;
    answer->port = -1;
    answer->host = SLICE_EMPTY;
    const char *text = NULL;
    enum error error = find(request, key_type, answer, &text);
    answer->error_code = error_to_kafka(error);
    if (error != ERROR_NONE)
        answer->error_message = slice_of(text != NULL ? text : error_text(error));
}

static bool find_step(struct request_walk *walk, uint32_t index)
{
    struct request *request = walk->request;
    const struct find_coordinator_request *body = request->body;
    struct find_coordinator_response *response = request->response;
    look_up(request, body->key_type, body->coordinator_keys[index], &response->coordinators[index]);
    return true;
}

void handle_find_coordinator(struct request *request)
{
    const struct find_coordinator_request *body = request->body;
    struct find_coordinator_response *response = request_response(request);
    bool many = request->version >= 4;
    uint32_t count = many ? body->coordinator_keys_count : 1;
    struct find_coordinator_response_coordinator *answers =
        arena_allocate_array(&request->arena, count, sizeof *answers);
    if (answers == NULL) {
        request_fail(request);
        return;
    }
    if (many) {
        response->coordinators = answers;
        response->coordinators_count = count;
        request_walk_start((struct request_walk){
            .request = request, .count = count, .item_cost = WALK_LOOKUP_COST, .step = find_step});
        return;
    }
    look_up(request, body->key_type, body->key, answers);
    response->error_code = answers[0].error_code;
    response->error_message = answers[0].error_message;
    response->node_id = answers[0].node_id;
    response->host = answers[0].host;
    response->port = answers[0].port;
    request_complete(request);
}
