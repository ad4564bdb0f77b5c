/* SPDX-License-Identifier: Apache-2.0 */
/* Sets and deletes the start offsets of a share group. Both look at the group first, because
 * AlterShareGroupOffsets would make a missing one. */
#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"
#include "wire/api_alter_share_group_offsets.h"
#include "wire/api_delete_share_group_offsets.h"

/* After group_look. The user may be allowed this topic and not the group's others. */
static enum error look_error(const struct node_op *op)
{
    enum error error = op->request.error;
    return error == ERROR_TOPIC_AUTHORIZATION_FAILED ? ERROR_NONE : error;
}

static void changed(struct node_op *op)
{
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
    uint32_t count = file_offsets_of(container_of(request, struct node_op, request))->count;
    if (response->responses_count != 1 || response->responses[0].partitions_count != count)
        return ERROR_NETWORK;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++)
        error = error_from_kafka(response->responses[0].partitions[i].error_code);
    return error;
}

static void start_looked(struct node_op *op)
{
    const struct inode *topic = op->op.inode->parent;
    enum error error = look_error(op);
    if (error != ERROR_NONE || client_group_type(&op->request) != GROUP_SHARE) {
        node_op_done(op, error == ERROR_NONE ? ERROR_GROUP_ID_NOT_FOUND : error);
        return;
    }
    if (!node_op_request(op, API_ALTER_SHARE_GROUP_OFFSETS, 0))
        return;
    struct arena *arena = &op->request.arena;
    struct alter_share_group_offsets_request *body = op->request.body;
    const struct file_offsets *offsets = file_offsets_of(op);
    struct alter_share_group_offsets_request_partition *partitions =
        arena_allocate_array(arena, offsets->count, sizeof *partitions);
    struct slice name = arena_copy(arena, inode_name(topic));
    body->topics = arena_allocate(arena, sizeof *body->topics);
    body->group_id = arena_copy(arena, group_id_of(topic));
    if (partitions == NULL || body->topics == NULL || slice_is_null(name) ||
        slice_is_null(body->group_id)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    for (uint32_t i = 0; i < offsets->count; i++) {
        partitions[i].partition_index = offsets->each[i].index;
        partitions[i].start_offset = offsets->each[i].offset;
    }
    body->topics[0] = (struct alter_share_group_offsets_request_topic){
        .topic_name = name, .partitions = partitions, .partitions_count = offsets->count};
    body->topics_count = 1;
    op->request.target = client_to_group(body->group_id);
    op->request.error_of = alteration_error;
    group_send(op, changed);
}

void share_start_set(struct node_op *op)
{
    group_look(op, group_id_of(op->op.inode), start_looked);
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

static void topic_looked(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    enum error error = look_error(op);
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
    if (!node_op_request(op, API_DELETE_SHARE_GROUP_OFFSETS, 0))
        return;
    struct arena *arena = &op->request.arena;
    struct delete_share_group_offsets_request *body = op->request.body;
    struct slice topic = arena_copy(arena, slice_of(name));
    body->topics = arena_allocate(arena, sizeof *body->topics);
    body->group_id = arena_copy(arena, group_id_of(op->op.inode));
    if (body->topics == NULL || slice_is_null(topic) || slice_is_null(body->group_id)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    body->topics[0].topic_name = topic;
    body->topics_count = 1;
    op->request.target = client_to_group(body->group_id);
    op->request.error_of = deletion_error;
    group_send(op, changed);
}

void share_topic_remove(struct node_op *op)
{
    group_look(op, group_id_of(op->op.inode), topic_looked);
}
