/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an order and begins it. Health and the metrics show how it goes on. */
#include "handle/records/scrub_orders.h"

#include "catalog/differences.h"
#include "catalog/ids.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "partition/check/scrub.h"
#include "partition/repair/repairing.h"
#include "wire/api_delete_records.h"

#include <stdio.h>

static enum error refuse(struct request *request, enum error error, const char *why)
{
    ((struct delete_records_response *)request->response)->loss_error_message = slice_of(why);
    return error;
}

static enum error pass_order(struct request *request)
{
    char node[16];
    if (!access_allows(request, ACL_ALTER, ACL_CLUSTER, slice_of(ACL_CLUSTER_NAME)))
        return refuse(request, ERROR_CLUSTER_AUTHORIZATION_FAILED,
                      "it needs the right Alter on the cluster");
    scrub_ask(request->broker->partitions);
    (void)snprintf(node, sizeof node, "%d", request->broker->node_id);
    audit_done(request, "BROKER", slice_of(node), slice_of("scrub"));
    return ERROR_NONE;
}

/* Whether a noted difference has both nodes on the same side. */
static bool share_difference(const struct catalog *catalog, struct catalog_note place, int32_t one,
                             int32_t other)
{
    struct difference_note note;
    return note_find(catalog, place, &note) == NOTE_FOUND &&
           ((ids_contain(note.having, note.having_count, one) &&
             ids_contain(note.having, note.having_count, other)) ||
            (ids_contain(note.lacking, note.lacking_count, one) &&
             ids_contain(note.lacking, note.lacking_count, other)));
}

static enum error copy_order(struct request *request)
{
    const struct delete_records_request *body = request->body;
    const struct broker *broker = request->broker;
    const struct catalog_topic *topic = catalog_topic_find(broker->catalog, body->copied_topic);
    struct partition *partition =
        partition_table_find(broker->partitions, body->copied_topic, body->loss_partition);
    struct catalog_partition place;
    char change[64];
    if (!access_allowed(request, ACL_TOPIC, body->copied_topic))
        return refuse(request, ERROR_TOPIC_AUTHORIZATION_FAILED,
                      "it needs the right Delete on the topic");
    if (partition == NULL || topic == NULL ||
        !catalog_partition_find(broker->catalog, topic, body->loss_partition, &place))
        return refuse(request, ERROR_INVALID_REQUEST,
                      "this node has no replica of such a partition");
    if (place.leader < 0 ||
        !catalog_partition_is_held_without(broker->catalog, &place, broker->node_id))
        return refuse(request, ERROR_POLICY_VIOLATION, "no other replica is up and in sync");
    if (place.leader != broker->node_id &&
        share_difference(broker->catalog,
                         (struct catalog_note){NOTE_DIFFERS, topic->id, place.index}, place.leader,
                         broker->node_id))
        return refuse(
            request, ERROR_POLICY_VIOLATION,
            "the leader is on the same side of the difference: let a right replica lead first");
    repair_distrust(partition);
    (void)snprintf(change, sizeof change, "copy-anew %d on node %d", body->loss_partition,
                   broker->node_id);
    audit_done(request, "TOPIC", body->copied_topic, slice_of(change));
    return ERROR_NONE;
}

void scrub_order_handle(struct request *request)
{
    const struct delete_records_request *body = request->body;
    struct delete_records_response *response = request_response(request);
    if (response != NULL)
        response->loss_error_code =
            error_to_kafka(body->scrubs ? pass_order(request) : copy_order(request));
    request_end(request, response != NULL);
}
