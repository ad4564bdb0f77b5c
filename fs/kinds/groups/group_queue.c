/* SPDX-License-Identifier: Apache-2.0 */
/* .groups/GROUP/.queue: the waiting and the dropped records of a share group in each partition. */
#include "fs/kinds/groups/group_files.h"
#include "fs/tree/rehearse.h"
#include "wire/api_describe_share_group_offsets.h"

#include <stdlib.h>

typedef struct describe_share_group_offsets_response_group group_answer;
typedef struct describe_share_group_offsets_response_topic topic_answer;
typedef struct describe_share_group_offsets_response_partition partition_answer;

static enum error counts_error(struct client_request *request)
{
    const struct describe_share_group_offsets_response *response = request->response;
    if (response->groups_count != 1)
        return ERROR_NETWORK;
    const group_answer *group = response->groups;
    for (uint32_t i = 0; i < group->topics_count; i++) {
        for (uint32_t k = 0; k < group->topics[i].partitions_count; k++) {
            enum error error = error_from_kafka(group->topics[i].partitions[k].error_code);
            if (error != ERROR_NONE && error != ERROR_UNKNOWN_TOPIC_OR_PARTITION)
                return error;
        }
    }
    return error_from_kafka(group->error_code);
}

static int compare_topics(const void *left, const void *right)
{
    const topic_answer *a = left, *b = right;
    return slice_compare(a->topic_name, b->topic_name);
}

static void lines_add(struct text *text, const topic_answer *topic)
{
    for (uint32_t i = 0; i < topic->partitions_count; i++) {
        const partition_answer *one = &topic->partitions[i];
        if (one->error_code != 0)
            continue;
        text_add(text, "%.*s\t%d\t", SLICE_PRINT(topic->topic_name), one->partition_index);
        if (one->waiting_count < 0) /* Apache Kafka and earlier releases do not count. */
            text_add(text, "-\t-\n");
        else
            text_add(text, "%lld\t%lld\n", (long long)one->waiting_count,
                     (long long)one->dropped_count);
    }
}

static void counts_write_await(struct node_op *op)
{
    struct describe_share_group_offsets_request_group asked = {.group_id =
                                                                   group_id_of(op->op.inode)};
    struct describe_share_group_offsets_request *body =
        node_op_request(op, API_DESCRIBE_SHARE_GROUP_OFFSETS, 0);
    body->groups = &asked;
    body->groups_count = 1;
    body->with_counts = true;
    op->request.target = client_to_group(asked.group_id);
    op->request.error_of = counts_error;
    if (!group_send_await(op))
        return;
    if (op->request.error == ERROR_NONE) {
        const struct describe_share_group_offsets_response *response = op->request.response;
        const group_answer *group = response->groups;
        if (group->topics_count > 0)
            qsort(group->topics, group->topics_count, sizeof *group->topics, compare_topics);
        for (uint32_t i = 0; i < group->topics_count; i++) {
            rehearse_shown_topic(&op->op, group->topics[i].topic_name);
            lines_add(&op->text, &group->topics[i]);
        }
    }
    node_op_done(op, op->request.error);
}

static void queue_render_run(struct node_op *op)
{
    if (!group_look_await(op, group_id_of(op->op.inode)))
        return;
    enum error error = group_look_error(op);
    text_add(&op->text, "topic\tpartition\twaiting\tdropped\n");
    if (error == ERROR_NONE && client_group_type(&op->request) == GROUP_SHARE)
        counts_write_await(op);
    else
        node_op_done(op, error);
}

const struct inode_class group_queue_class = {
    .name = "group-queue",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = queue_render_run,
};
