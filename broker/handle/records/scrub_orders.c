/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an order and begins it. Health and the metrics show how it goes on. */
#include "handle/records/scrub_orders.h"

#include "base/procedure.h"
#include "catalog/differences.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "partition/check/scrub.h"
#include "partition/repair/dispute.h"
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
    if (!access_demands(request, ACL_ALTER, ACL_CLUSTER, slice_of(ACL_CLUSTER_NAME)))
        return refuse(request, ERROR_CLUSTER_AUTHORIZATION_FAILED,
                      "it needs the right Alter on the cluster");
    scrub_ask(request->broker->partitions);
    (void)snprintf(node, sizeof node, "%d", request->broker->node_id);
    audit_done(request, "BROKER", slice_of(node), slice_of("scrub"));
    return ERROR_NONE;
}

/* Several replicas may get the order at once, and the last one cannot follow it. */
struct copy_wait {
    struct procedure procedure;
    struct request *request;
    struct partition *partition; /* Counted. */
};

static void copy_wait_run(struct procedure *self)
{
    struct copy_wait *wait = container_of(self, struct copy_wait, procedure);
    struct delete_records_response *response = wait->request->response;
    const struct delete_records_request *body = wait->request->body;
    char change[64];
    enum error error = repair_distrust_await(self, wait->partition);
    if (error != ERROR_NONE) {
        response->loss_error_code =
            error_to_kafka(refuse(wait->request, error, "no other replica has taken its place"));
        return;
    }
    response->loss_error_code = error_to_kafka(ERROR_NONE);
    (void)snprintf(change, sizeof change, "copy-anew %d on node %d", body->loss_partition,
                   wait->request->broker->node_id);
    audit_done(wait->request, "TOPIC", body->copied_topic, slice_of(change));
}

static void copy_wait_ended(struct procedure *procedure)
{
    struct copy_wait *wait = container_of(procedure, struct copy_wait, procedure);
    partition_unref(wait->partition);
    wait->request->cancel = NULL;
    request_complete(wait->request);
}

static void copy_wait_cancel(struct request *request)
{
    procedure_cancel(request->handler_state);
}

/* PENDING: copy_wait_ended answers. */
static enum error copy_order(struct request *request)
{
    const struct delete_records_request *body = request->body;
    const struct broker *broker = request->broker;
    const struct catalog_topic *topic = catalog_topic_find(broker->catalog, body->copied_topic);
    struct partition *partition =
        partition_table_find(broker->partitions, body->copied_topic, body->loss_partition);
    struct catalog_partition place;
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
        difference_between(broker->catalog, &topic->id, place.index, place.leader,
                           broker->node_id) == SIDES_SAME)
        return refuse(
            request, ERROR_POLICY_VIOLATION,
            "the leader is on the same side of the difference: let a right replica lead first");
    struct copy_wait *wait = arena_new(&request->arena, sizeof *wait);
    *wait = (struct copy_wait){.request = request, .partition = partition_ref(partition)};
    request->handler_state = &wait->procedure;
    request->cancel = copy_wait_cancel;
    procedure_start(&wait->procedure, broker->executor, copy_wait_run, copy_wait_ended);
    return ERROR_PENDING;
}

void scrub_order_handle(struct request *request)
{
    const struct delete_records_request *body = request->body;
    struct delete_records_response *response = request_response(request);
    enum error error = body->scrubs ? pass_order(request) : copy_order(request);
    if (error == ERROR_PENDING)
        return;
    response->loss_error_code = error_to_kafka(error);
    request_complete(request);
}
