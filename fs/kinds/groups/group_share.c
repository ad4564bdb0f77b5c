/* SPDX-License-Identifier: Apache-2.0 */
/* Sets and deletes the start offsets of a share group. Both look at the group first, because
 * AlterShareGroupOffsets would make a missing one. */
#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/groups/tidying.h"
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
    uint32_t count = body->topics[0].partitions_count;
    if (response->responses_count != 1 || response->responses[0].partitions_count != count)
        return ERROR_NETWORK;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++)
        error = error_from_kafka(response->responses[0].partitions[i].error_code);
    return error;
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
    struct alter_share_group_offsets_request *body =
        node_op_request(op, API_ALTER_SHARE_GROUP_OFFSETS, 0);
    struct alter_share_group_offsets_request_topic topic = {
        .topic_name = inode_name(op->op.inode->parent), .partitions_count = offsets->count};
    if (body == NULL ||
        (topic.partitions = node_op_allocate(op, offsets->count, sizeof *topic.partitions)) == NULL)
        return;
    for (uint32_t i = 0; i < offsets->count; i++) {
        topic.partitions[i].partition_index = offsets->each[i].index;
        topic.partitions[i].start_offset = offsets->each[i].offset;
    }
    body->group_id = group_id_of(op->op.inode);
    body->topics = &topic;
    body->topics_count = 1;
    op->request.error_of = alteration_error;
    change_send_await(op);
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
        tidying_note_refusal(op);
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "only a share group forgets a whole topic by rmdir: echo none > "
                     ".groups/GROUP/TOPIC/all forgets the offsets of this one");
        return;
    }
    struct delete_share_group_offsets_request_topic topic = {.topic_name = slice_of(name)};
    struct delete_share_group_offsets_request *body =
        node_op_request(op, API_DELETE_SHARE_GROUP_OFFSETS, 0);
    if (body == NULL)
        return;
    body->group_id = group_id_of(op->op.inode);
    body->topics = &topic;
    body->topics_count = 1;
    op->request.error_of = deletion_error;
    op->request.program = slice_of(op->program);
    change_send_await(op);
}

void share_topic_remove(struct node_op *op)
{
    if (!tidying_is_refused(op))
        node_op_spawn(op, topic_remove_run);
}
