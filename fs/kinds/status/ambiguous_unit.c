/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the leaders for the time of each partition's first record, where removals begin. */
#include "fs/kinds/status/ambiguous_unit.h"

#include "client/fetch.h"
#include "config/config_mistakes.h"
#include "fs/kinds/status/status.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"
#include "wire/api_list_offsets.h"

/* Whether the topic's policy uses the key, and the limit is lower than the present one. */
static bool keeps_less(const struct tree *tree, const struct catalog_topic *topic,
                       const struct config_row *row, int64_t limit_ms)
{
    const struct config_set *node = tree->broker->config;
    const char *policy = config_topic_value(node, topic->config, "cleanup.policy", NULL);
    int64_t present_ms = config_topic_number(node, topic->config, row->key);
    return strstr(policy, strcmp(row->key, "retention.ms") == 0 ? "delete" : "compact") != NULL &&
           (present_ms < 0 || limit_ms < present_ms);
}

/* False: the op is complete. If the leader gives no answer, that is in op->request.error. */
static bool first_time_await(struct node_op *op, int32_t index, int64_t *ret_time_ms)
{
    struct client_request *request = &op->request;
    if (node_op_request(op, API_LIST_OFFSETS, CLIENT_LIST_OFFSETS_VERSION) == NULL)
        return false;
    enum error error = client_offset_request_fill(request, slice_of(op->topic_name), index, 0);
    if (error != ERROR_NONE) {
        node_op_done(op, error);
        return false;
    }
    /* Retention also removes records behind an open transaction. */
    ((struct list_offsets_request *)request->body)->isolation_level = 0;
    request->target = client_to_leader(op->op.inode->topic_id, index);
    request->error_of = client_offset_error;
    if (!node_op_send_await(op, op->op.tree->options.write_timeout_ms))
        return false;
    const struct list_offsets_response *response = request->response;
    *ret_time_ms = INT64_MAX;
    if (request->error == ERROR_NONE && client_offset_found(request) >= 0)
        *ret_time_ms = response->topics[0].partitions[0].timestamp;
    return true;
}

bool ambiguous_unit_check_await(struct node_op *op, const struct config_row *row)
{
    struct tree *tree = op->op.tree;
    long long minutes =
        op->input.size == 0 ? -1 : config_ambiguous_minutes(row, op->input_text.bytes);
    if (minutes < 0)
        return true;
    if (!node_op_refresh_await(op, FOREIGN_TOPIC_CONFIG, slice_of(op->topic_name), 0) ||
        !node_op_copy_topic_name(op))
        return false;
    const struct catalog_topic *topic = inode_topic(tree, op->op.inode);
    int64_t limit_ms = minutes * 60000, now_ms = executor_wall_clock_ms(tree_executor(tree));
    uint32_t count = keeps_less(tree, topic, row, limit_ms) ? topic->partition_count : 0;
    for (uint32_t i = 0; i < count; i++) {
        int64_t first_ms;
        if (!first_time_await(op, (int32_t)i, &first_ms))
            return false;
        bool is_known = op->request.error == ERROR_NONE;
        if (is_known && first_ms >= now_ms - limit_ms)
            continue;
        node_op_fail(op, ERROR_INVALID_CONFIG,
                     "%lldM means minutes, not months, and %s remove records of partition %u at "
                     "once: write %lldmin, or %lldd for months",
                     minutes, is_known ? "would" : "might", i, minutes, minutes * 31);
        return false;
    }
    return true;
}
