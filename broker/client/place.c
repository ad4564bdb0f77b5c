/* SPDX-License-Identifier: Apache-2.0 */
/* OffsetForLeaderEpoch for one partition. */
#include "client/place.h"

#include "handle/ask/backend.h"
#include "wire/api_offset_for_leader_epoch.h"

enum { CHECK_VERSION = 4, CHECK_WAIT_MS = 3000 };

typedef struct offset_for_leader_epoch_request_offset_for_leader_partition asked_partition;
typedef struct offset_for_leader_epoch_response_epoch_end_offset epoch_end;

void client_place_note(struct client_place *place, int64_t offset, int32_t batch_epoch,
                       int32_t leader_epoch)
{
    bool has_batch = batch_epoch >= 0 && batch_epoch <= leader_epoch;
    if (leader_epoch < 0 || client_place_is_due(place, leader_epoch) || offset < place->offset ||
        (offset == place->offset && !has_batch))
        return;
    *place = (struct client_place){offset, has_batch ? batch_epoch : leader_epoch, leader_epoch};
}

static asked_partition *asked_of(const struct client_request *request)
{
    const struct offset_for_leader_epoch_request *body = request->body;
    return body->topics->partitions;
}

static const epoch_end *answer_of(const struct client_request *request)
{
    const struct offset_for_leader_epoch_response *response = request->response;
    if (response->topics_count != 1 || response->topics->partitions_count != 1)
        return NULL;
    return response->topics->partitions;
}

static enum error check_error(struct client_request *request)
{
    const epoch_end *answer = answer_of(request);
    if (answer == NULL || answer->partition != asked_of(request)->partition)
        return ERROR_NETWORK;
    enum error error = error_from_kafka(answer->error_code);
    /* The partition may have moved. Only the catalog says that a topic is deleted. */
    return error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_NOT_LEADER_OR_FOLLOWER : error;
}

void client_place_check_init(struct client_request *request, struct broker *broker,
                             struct uuid topic_id, struct slice topic, int32_t partition)
{
    client_request_init(request, broker, SLICE_NULL, API_OFFSET_FOR_LEADER_EPOCH, CHECK_VERSION);
    struct offset_for_leader_epoch_request *body = request->body;
    struct {
        struct offset_for_leader_epoch_request_offset_for_leader_topic topic;
        asked_partition partition;
    } *parts = arena_new(&request->arena, sizeof *parts);
    parts->partition.partition = partition;
    parts->topic.topic = topic;
    parts->topic.partitions = &parts->partition;
    parts->topic.partitions_count = 1;
    body->replica_id = -1;
    body->topics = &parts->topic;
    body->topics_count = 1;
    request->target = client_to_leader(topic_id, partition);
    request->channel = CALL_READ;
    request->attempt_ms = CHECK_WAIT_MS;
    request->error_of = check_error;
    client_request_spare(request);
}

void client_place_check_fill(struct client_request *request, const struct client_place *place,
                             int32_t leader_epoch)
{
    asked_of(request)->leader_epoch = place->epoch;
    asked_of(request)->current_leader_epoch = leader_epoch;
}

enum error client_place_check_end(const struct client_request *request, struct client_place *place,
                                  int64_t *ret_cut_offset)
{
    const asked_partition *asked = asked_of(request);
    if (request->error != ERROR_NONE && request->error != ERROR_UNSUPPORTED_VERSION)
        return request->error;
    if (asked->leader_epoch != place->epoch)
        return ERROR_NONE; /* Another reader has moved the place meanwhile. */
    int64_t end = request->error == ERROR_NONE ? answer_of(request)->end_offset : -1;
    /* The leader's epoch has gone back, as in a cluster that was put back to an older copy. */
    if (request->error == ERROR_NONE && end < 0 &&
        asked->current_leader_epoch < place->leader_epoch)
        end = 0;
    if (end >= 0 && end < place->offset) {
        *ret_cut_offset = end;
        return ERROR_STALE;
    }
    place->leader_epoch = asked->current_leader_epoch;
    return ERROR_NONE;
}
