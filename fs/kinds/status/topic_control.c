/* SPDX-License-Identifier: Apache-2.0 */
/* TOPIC/.ctl takes the order "delete-before 0:100 1:50", and sends DeleteRecords to the leaders.
 * The order names offsets, so repeating it deletes no newer record. */
#include "fs/formats/selector.h"
#include "fs/kinds/records/leader_stats.h"
#include "fs/kinds/status/status.h"
#include "wire/api_delete_records.h"

#include <string.h>

enum { DELETE_RECORDS_VERSION = 2 };

#define BEYOND_END "the offset lies beyond its end"

static const char verb[] = "delete-before ";

/* Returns the checked list of pairs. NULL: the op has failed. */
static const char *order_parse(struct node_op *op, uint32_t partition_count)
{
    char *text = node_op_allocate(op, op->input.size + 1, 1);
    if (text == NULL)
        return NULL;
    if (op->input.size > 0)
        memcpy(text, op->input.data, op->input.size);
    const char *at = strncmp(text, verb, strlen(verb)) == 0 ? text + strlen(verb) : "";
    for (int64_t index, offset; selector_parse_pair(&at, &index, &offset);) {
        if (index >= partition_count) {
            node_op_fail(op, ERROR_INVALID_REQUEST, "the topic has no partition %lld",
                         (long long)index);
            return NULL;
        }
        if (at == text + op->input.size)
            return text + strlen(verb);
    }
    node_op_fail(op, ERROR_INVALID_REQUEST,
                 "write delete-before PARTITION:OFFSET, such as delete-before 0:100 1:50");
    return NULL;
}

static enum error deletion_prepare(struct client_request *request, int32_t wait_ms)
{
    struct delete_records_request *body = request->body;
    body->timeout_ms = wait_ms;
    return ERROR_NONE;
}

static enum error deletion_error_of(struct client_request *request)
{
    const struct delete_records_response *response = request->response;
    if (response->topics_count != 1 || response->topics[0].partitions_count != 1)
        return ERROR_NETWORK;
    return error_from_kafka(response->topics[0].partitions[0].error_code);
}

static void deletion_fail(struct node_op *op, int32_t index, bool is_first)
{
    enum error error = op->request.timed_out ? ERROR_REQUEST_TIMED_OUT : op->request.error;
    const char *mistake =
        error == ERROR_OFFSET_OUT_OF_RANGE ? BEYOND_END
        : error == ERROR_POLICY_VIOLATION  ? "the topic's cleanup.policy lacks delete"
        : error == ERROR_INVALID_TOPIC     ? "the records of an internal topic cannot be deleted"
                                           : NULL;
    node_op_fail(op, mistake != NULL ? ERROR_INVALID_REQUEST : error, "partition %d: %s%s%s", index,
                 mistake != NULL ? mistake : error_text(op->request.error),
                 op->request.maybe_applied ? "; its records may be deleted all the same" : "",
                 is_first ? "" : "; the partitions named before it are done");
}

/* False: the op is complete. */
static bool deletion_await(struct node_op *op, int32_t index, int64_t offset, bool is_first)
{
    struct delete_records_request *body =
        node_op_request(op, API_DELETE_RECORDS, DELETE_RECORDS_VERSION);
    if (!node_op_copy_topic_name(op))
        return false;
    struct delete_records_request_delete_records_partition partition = {index, offset};
    struct delete_records_request_delete_records_topic topic = {slice_of(op->topic_name),
                                                                &partition, 1};
    body->topics = &topic;
    body->topics_count = 1;
    op->request.target = client_to_leader(op->op.inode->topic_id, index);
    op->request.grace_ms = CLIENT_GRACE_MS;
    op->request.prepare = deletion_prepare;
    op->request.error_of = deletion_error_of;
    if (!node_op_send_await(op, op->op.tree->options.write_timeout_ms))
        return false;
    if (op->request.error == ERROR_NONE)
        return true;
    deletion_fail(op, index, is_first);
    return false;
}

/* The deletion before offset 0 removes nothing, but is refused for all else that the order would be
 * refused for. False: the op is complete. */
static bool deletion_check_await(struct node_op *op, int32_t index, int64_t offset)
{
    struct client_stats *stats = leader_stats_make(op, 1);
    if (stats == NULL)
        return false;
    stats->each[0] = (struct client_stat){.topic_id = op->op.inode->topic_id, .index = index};
    stats->must_be_exact = true;
    if (!leader_stats_await(op, op->op.tree->options.write_timeout_ms))
        return false;
    if (stats->each[0].answer == NULL)
        node_op_fail(op, stats->each[0].error, "partition %d: %s", index,
                     error_text(stats->each[0].error));
    else if (offset > stats->each[0].answer->high_watermark)
        node_op_fail(op, ERROR_INVALID_REQUEST, "partition %d: " BEYOND_END, index);
    return !op->op.complete && deletion_await(op, index, 0, true);
}

static void control_store_await(struct node_op *op)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic == NULL || topic->deleted_ms != 0) {
        node_op_done(op, ERROR_STALE);
        return;
    }
    const char *pairs = order_parse(op, topic->partition_count);
    if (pairs == NULL)
        return;
    bool is_first = true;
    for (int64_t index, offset; selector_parse_pair(&pairs, &index, &offset);) {
        if (op->only_checks ? !deletion_check_await(op, (int32_t)index, offset)
                            : !deletion_await(op, (int32_t)index, offset, is_first))
            return;
        is_first = false;
    }
    node_op_done(op, ERROR_NONE);
}

const struct inode_class topic_control_class = {
    .name = "topic-control",
    .mode = S_IFREG | 0200,
    .file = &value_file_ops,
    .value_kind = VALUE_ORDER,
    .store_await = control_store_await,
};
