/* SPDX-License-Identifier: Apache-2.0 */
/* Sets and deletes the start offsets of a share group. Both look at the group first, because
 * AlterShareGroupOffsets would make a missing one. */
#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"
#include "wire/api_alter_share_group_offsets.h"
#include "wire/api_delete_share_group_offsets.h"

static void change_send_await(struct node_op *op)
{
    op->request.target = client_to_group(group_id_of(op->op.inode));
    if (!group_send_await(op))
        return;
    if (op->request.error == ERROR_NON_EMPTY_GROUP)
        group_refuse_members(op);
    else
        node_op_done(op, op->request.error);
}

/* ---- setting ---- */

static enum error alteration_error(struct client_request *request)
{
    const struct alter_share_group_offsets_response *response = request->response;
    if (response->error_code != 0)
        return error_from_kafka(response->error_code);
    const struct alter_share_group_offsets_request *body = request->body;
    if (response->responses_count != body->topics_count)
        return ERROR_NETWORK;
    int64_t unanswered = 0;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        unanswered += body->topics[i].partitions_count;
        for (uint32_t k = 0; k < response->responses[i].partitions_count; k++, unanswered--) {
            if (response->responses[i].partitions[k].error_code != 0)
                return error_from_kafka(response->responses[i].partitions[k].error_code);
        }
    }
    return unanswered == 0 ? ERROR_NONE : ERROR_NETWORK;
}

void share_starts_set_await(struct node_op *op, const struct share_starts *starts)
{
    struct alter_share_group_offsets_request *body =
        node_op_request(op, API_ALTER_SHARE_GROUP_OFFSETS, 0);
    body->group_id = group_id_of(op->op.inode);
    body->topics = starts->topics;
    body->topics_count = starts->count;
    op->request.error_of = alteration_error;
    change_send_await(op);
}

bool share_starts_copy(struct node_op *op, const group_offsets *offsets,
                       struct share_starts *ret_starts)
{
    ret_starts->count = offsets->topics_count;
    ret_starts->topics = node_op_allocate(op, ret_starts->count, sizeof *ret_starts->topics);
    for (uint32_t i = 0; ret_starts->topics != NULL && i < ret_starts->count; i++) {
        const struct offset_fetch_response_topics *from = &offsets->topics[i];
        struct alter_share_group_offsets_request_topic *topic = &ret_starts->topics[i];
        uint8_t *name = node_op_allocate(op, from->name.size, 1);
        if (name == NULL || (topic->partitions = node_op_allocate(
                                 op, from->partitions_count, sizeof *topic->partitions)) == NULL)
            return false;
        topic->topic_name =
            slice_from(memcpy(name, from->name.data, from->name.size), from->name.size);
        topic->partitions_count = from->partitions_count;
        for (uint32_t k = 0; k < from->partitions_count; k++) {
            topic->partitions[k].partition_index = from->partitions[k].partition_index;
            topic->partitions[k].start_offset = from->partitions[k].committed_offset;
        }
    }
    return ret_starts->topics != NULL;
}

void share_start_set_await(struct node_op *op, const struct file_offsets *offsets)
{
    if (!group_look_await(op, group_id_of(op->op.inode)))
        return;
    enum error error = group_look_error(op);
    if (error != ERROR_NONE || client_group_type(&op->request) != GROUP_SHARE) {
        node_op_done(op, error == ERROR_NONE ? ERROR_GROUP_ID_NOT_FOUND : error);
        return;
    }
    struct alter_share_group_offsets_request_topic topic = {
        .topic_name = inode_name(op->op.inode->parent), .partitions_count = offsets->count};
    topic.partitions = node_op_allocate(op, offsets->count, sizeof *topic.partitions);
    if (topic.partitions == NULL)
        return;
    for (uint32_t i = 0; i < offsets->count; i++) {
        topic.partitions[i].partition_index = offsets->each[i].index;
        topic.partitions[i].start_offset = offsets->each[i].offset;
    }
    share_starts_set_await(op, &(struct share_starts){&topic, 1});
}

/* ---- deleting ---- */

static enum error deletion_error(struct client_request *request)
{
    const struct delete_share_group_offsets_response *response = request->response;
    if (response->error_code != 0)
        return error_from_kafka(response->error_code);
    if (response->responses_count != 1)
        return ERROR_NETWORK;
    enum error error = error_from_kafka(response->responses[0].error_code);
    /* The group has no state in that topic. This error would be retried. */
    return error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_NONE : error;
}

static void topic_remove_run(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    if (!group_look_await(op, group_id_of(op->op.inode)))
        return;
    enum error error = group_look_error(op);
    if (error != ERROR_NONE) {
        node_op_done(op, error);
        return;
    }
    if (client_group_type(&op->request) != GROUP_SHARE || !name_to_topic(op->name, name)) {
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "only a share group forgets a whole topic by rmdir: echo none > "
                     ".groups/GROUP/TOPIC/all forgets the offsets of this one");
        return;
    }
    struct delete_share_group_offsets_request_topic topic = {.topic_name = slice_of(name)};
    struct delete_share_group_offsets_request *body =
        node_op_request(op, API_DELETE_SHARE_GROUP_OFFSETS, 0);
    body->group_id = group_id_of(op->op.inode);
    body->topics = &topic;
    body->topics_count = 1;
    op->request.error_of = deletion_error;
    op->request.program = slice_of(op->program);
    change_send_await(op);
}

void share_topic_remove(struct node_op *op)
{
    node_op_spawn(op, topic_remove_run);
}
