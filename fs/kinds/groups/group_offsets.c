/* SPDX-License-Identifier: Apache-2.0 */
/* .groups/GROUP/TOPIC/PARTITION: the committed offset, read and written; `none` forgets it. A
 * file is there when the group has committed an offset; writing to a new one commits the first. For
 * a share group the file is the start offset.
 *
 *   write: what the text means --> committed so far (+N, -N) --> the partition's leader: start,
 * end, time --> commit, the same number until it is answered */
#include "fs/formats/name.h"
#include "fs/formats/selector.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/records/leader_stats.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/work/worker.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_delete.h"

#include <stdio.h>

enum { OFFSET_COMMIT_VERSION = 9, OFFSET_DELETE_VERSION = 0, PARTITION_NAME_BYTES = 16 };

/* ---- what is committed ---- */

/* The committed offset, -1 when there is none. False: the op has failed. */
static bool committed_of(struct node_op *op, int64_t *ret_offset)
{
    const group_offsets *offsets = group_fetched(op);
    if (offsets == NULL)
        return false;
    *ret_offset =
        offsets->topics_count == 0 ? -1 : offsets->topics[0].partitions[0].committed_offset;
    return true;
}

static void offset_render_fetched(struct node_op *op)
{
    int64_t offset;
    if (!committed_of(op, &offset))
        return;
    if (offset >= 0)
        text_add(&op->text, "%lld\n", (long long)offset);
    node_op_done(op, ERROR_NONE);
}

static void offset_render(struct node_op *op)
{
    const struct inode *topic = op->op.inode->parent;
    group_fetch(op, inode_name(topic->parent), inode_name(topic), op->op.inode->index,
                offset_render_fetched);
}

/* ---- committing: op->value is the offset ---- */

void group_refuse_members(struct node_op *op)
{
    node_op_fail(op, ERROR_NON_EMPTY_GROUP,
                 "the group has members: they commit its offsets, see .members");
}

static enum error commit_error(struct client_request *request)
{
    const struct offset_commit_response *response = request->response;
    if (response->topics_count != 1 || response->topics[0].partitions_count != 1)
        return ERROR_NETWORK;
    return error_from_kafka(response->topics[0].partitions[0].error_code);
}

static void offset_committed(struct node_op *op)
{
    enum error error = op->request.error;
    if (error == ERROR_UNKNOWN_MEMBER_ID || error == ERROR_ILLEGAL_GENERATION ||
        error == ERROR_REBALANCE_IN_PROGRESS)
        group_refuse_members(op);
    else if (error == ERROR_GROUP_ID_NOT_FOUND) /* A commit makes a group that is really missing. */
        share_start_set(op);
    else
        node_op_done(op, error);
}

/* A commit would be refused while the group has members. */
static void offset_check_looked(struct node_op *op)
{
    enum error error = op->request.error;
    if (error == ERROR_NONE && client_group_description(&op->request)->members_count > 0)
        group_refuse_members(op);
    else
        node_op_done(op, error == ERROR_GROUP_ID_NOT_FOUND ? ERROR_NONE : error);
}

static void offset_rights_checked(struct node_op *op)
{
    enum error error = op->request.error;
    if (error == ERROR_GROUP_AUTHORIZATION_FAILED || error == ERROR_TOPIC_AUTHORIZATION_FAILED)
        node_op_done(op, error);
    else
        group_look(op, group_id_of(op->op.inode), offset_check_looked);
}

static void offset_commit(struct node_op *op)
{
    const struct inode *topic = op->op.inode->parent;
    if (op->only_checks && tree_can(op->op.tree)->checks_rights) {
        group_look(op, inode_name(topic->parent), offset_check_looked);
        return;
    }
    if (!node_op_request(op, API_OFFSET_COMMIT, OFFSET_COMMIT_VERSION))
        return;
    struct arena *arena = &op->request.arena;
    struct offset_commit_request *body = op->request.body;
    body->topics = arena_allocate_array(arena, 1, sizeof body->topics[0]);
    struct offset_commit_request_partition *partition = arena_allocate(arena, sizeof *partition);
    body->group_id = arena_copy(arena, inode_name(topic->parent));
    struct slice name = arena_copy(arena, inode_name(topic));
    if (body->topics == NULL || partition == NULL || slice_is_null(body->group_id) ||
        slice_is_null(name)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    offset_commit_request_topic_init(&body->topics[0]);
    offset_commit_request_partition_init(partition);
    partition->partition_index = op->op.inode->index;
    partition->committed_offset = op->value;
    partition->committed_metadata = SLICE_EMPTY;
    body->member_id = SLICE_EMPTY;
    body->topics[0].name = name;
    body->topics[0].partitions = partition;
    body->topics[0].partitions_count = 1;
    body->topics_count = 1;
    op->request.target = client_to_group(body->group_id);
    op->request.error_of = commit_error;
    /* No guard has checked the rights. A coordinator checks them first, and then
     * refuses the commit of a member that it does not know. */
    if (op->only_checks) {
        body->member_id = slice_of("topicfs-mount-checks-its-rights");
        body->generation_id_or_member_epoch = INT32_MAX;
    }
    group_send(op, op->only_checks ? offset_rights_checked : offset_committed);
}

/* ---- what the text means ---- */

/* Within what the partition holds: relative places stop at its edges, a number beyond them is
 * refused. op->value is what was committed. */
static enum error offset_resolve(const struct node_op *op, const struct selector *selector,
                                 const struct text_stat_response_partition_answer *stat,
                                 int64_t *ret_offset)
{
    int64_t start = stat->log_start_offset, end = stat->high_watermark;
    int64_t offset = tree_end_offset(op->op.tree, end, stat->last_stable_offset);
    int64_t committed = op->value < 0 ? start : op->value;
    switch (selector->kind) {
    case SELECTOR_OFFSET:
        offset = selector->value;
        if (offset < start || offset > end)
            return ERROR_OFFSET_OUT_OF_RANGE;
        break;
    case SELECTOR_START:
        offset = start;
        break;
    case SELECTOR_END:
        break;
    case SELECTOR_FORWARD:
        if (__builtin_add_overflow(committed, selector->value, &offset))
            offset = INT64_MAX;
        break;
    case SELECTOR_BACKWARD:
        offset = committed - selector->value;
        break;
    case SELECTOR_TIME:
        offset = stat->places[0].offset;
        break;
    }
    if (offset < start)
        offset = start;
    *ret_offset = offset > end ? end : offset;
    return ERROR_NONE;
}

/* The text was found to be one when the write began. */
static void selector_of(const struct node_op *op, struct selector *ret_selector)
{
    const char *text = op->input_text.bytes == NULL ? "" : op->input_text.bytes;
    (void)selector_parse(text, executor_wall_clock_ms(tree_executor(op->op.tree)), ret_selector);
}

/* A step such as +1 would be taken again by the next program. */
static void offset_commit_resolved(struct node_op *op)
{
    char number[sizeof "9223372036854775807"];
    (void)snprintf(number, sizeof number, "%lld", (long long)op->value);
    value_resolve(op, slice_of(number));
    offset_commit(op);
}

static void offset_measured(struct node_op *op)
{
    struct selector selector = {.kind = SELECTOR_END};
    const struct client_stat *stat = leader_stats_of(op)->each;
    enum error error = stat->error;
    selector_of(op, &selector);
    if (error == ERROR_NONE)
        error = offset_resolve(op, &selector, stat->answer, &op->value);
    if (error == ERROR_NONE)
        offset_commit_resolved(op);
    else if (error_is_retriable(error))
        node_op_fail(op, ERROR_REQUEST_TIMED_OUT,
                     "the partition's leader did not say where it ends (%s), so nothing was "
                     "committed: see .health, and write it again",
                     error_text(error));
    else
        node_op_done(op, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error);
}

/* Asks the partition's leader from where to where it reaches, and for the place. */
static void offset_measure(struct node_op *op)
{
    struct selector selector = {.kind = SELECTOR_END};
    const struct inode *inode = op->op.inode;
    struct client_stats *stats = leader_stats_make(op, 1);
    if (stats == NULL)
        return;
    selector_of(op, &selector);
    stats->each[0] = (struct client_stat){.topic_id = inode->topic_id, .index = inode->index};
    stats->must_be_exact = true;
    leader_stats_add_place(stats, selector_place(&selector));
    leader_stats_gather(op, group_time_left_ms(op), offset_measured);
}

/* ---- forgetting: OffsetDelete ---- */

static void offset_forget(struct node_op *op);

static enum error removal_error(struct client_request *request)
{
    const struct offset_delete_response *response = request->response;
    if (response->error_code != 0)
        return error_from_kafka(response->error_code);
    if (response->topics_count != 1 || response->topics[0].partitions_count != 1)
        return ERROR_NETWORK;
    return error_from_kafka(response->topics[0].partitions[0].error_code);
}

static void offset_removed(struct node_op *op)
{
    op->value = -1;
    if (op->request.error == ERROR_GROUP_ID_NOT_FOUND)
        share_start_set(op);
    else
        node_op_done(op, op->request.error);
}

static void offset_forget_looked(struct node_op *op)
{
    enum error error = op->request.error;
    if (error != ERROR_NONE || (client_group_description(&op->request)->members_count == 0 &&
                                tree_can(op->op.tree)->checks_rights)) {
        node_op_done(op, error);
        return;
    }
    /* Only the coordinator knows whether a member subscribes to the topic, or rights that are
     * not checked here, and OffsetDelete has no dry run. So the offset is deleted now; doing it
     * again at close(2) is harmless. */
    op->only_checks = false;
    offset_forget(op);
}

static void offset_forget(struct node_op *op)
{
    const struct inode *topic = op->op.inode->parent;
    if (!client_groups_exist(op->op.tree->broker)) {
        node_op_done(op, ERROR_GROUP_ID_NOT_FOUND);
        return;
    }
    if (op->only_checks) {
        group_look(op, inode_name(topic->parent), offset_forget_looked);
        return;
    }
    if (!node_op_request(op, API_OFFSET_DELETE, OFFSET_DELETE_VERSION))
        return;
    struct arena *arena = &op->request.arena;
    struct offset_delete_request *body = op->request.body;
    body->topics = arena_allocate_array(arena, 1, sizeof body->topics[0]);
    struct offset_delete_request_partition *partition = arena_allocate(arena, sizeof *partition);
    body->group_id = arena_copy(arena, inode_name(topic->parent));
    struct slice name = arena_copy(arena, inode_name(topic));
    if (body->topics == NULL || partition == NULL || slice_is_null(body->group_id) ||
        slice_is_null(name)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    offset_delete_request_topic_init(&body->topics[0]);
    partition->partition_index = op->op.inode->index;
    body->topics[0].name = name;
    body->topics[0].partitions = partition;
    body->topics[0].partitions_count = 1;
    body->topics_count = 1;
    op->request.target = client_to_group(body->group_id);
    op->request.error_of = removal_error;
    group_send(op, offset_removed);
}

/* ---- the file ---- */

static void offset_store_fetched(struct node_op *op)
{
    if (committed_of(op, &op->value))
        offset_measure(op);
}

static void offset_store(struct node_op *op)
{
    const struct inode *topic = op->op.inode->parent;
    struct selector selector;
    const char *text = op->input_text.bytes == NULL ? "" : op->input_text.bytes;
    if (slice_equals_text(op->input, "none"))
        offset_forget(op);
    else if (!selector_parse(text, executor_wall_clock_ms(tree_executor(op->op.tree)), &selector))
        node_op_fail(
            op, ERROR_INVALID_REQUEST,
            "an offset is N, start, end, +N, -N, @-1h, @2026-08-23T10:00:00Z, @MS or none");
    else if (selector.kind == SELECTOR_FORWARD || selector.kind == SELECTOR_BACKWARD)
        group_fetch(op, inode_name(topic->parent), inode_name(topic), op->op.inode->index,
                    offset_store_fetched);
    else
        offset_measure(op);
}

static const struct inode_class group_offset_class = {
    .name = "group-offset",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .render = offset_render,
    .store = offset_store,
};

/* ---- .groups/GROUP/TOPIC/ ---- */

static bool group_topic_alive(struct tree *tree, const struct inode *inode)
{
    return inode_topic(tree, inode) != NULL;
}

/* False when the op was completed: the topic has no such partition. */
static bool partition_of(struct node_op *op, int32_t *ret_index)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic != NULL && name_to_partition(op->name, ret_index) &&
        (uint32_t)*ret_index < topic->partition_count)
        return true;
    node_op_done(op, ERROR_NOT_FOUND);
    return false;
}

static void offset_found(struct node_op *op, int32_t index)
{
    struct inode_key key = {&group_offset_class, op->op.inode, NULL, index,
                            slice_of(op->name),  NULL};
    node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

static void group_topic_fetched(struct node_op *op)
{
    int32_t index;
    int64_t offset;
    if (!committed_of(op, &offset) || !partition_of(op, &index))
        return;
    if (offset >= 0)
        offset_found(op, index);
    else
        node_op_done(op, ERROR_NOT_FOUND);
}

static void offset_lookup(struct node_op *op)
{
    int32_t index;
    const struct inode *topic = op->op.inode;
    if (!partition_of(op, &index))
        return;
    if (op->finds != NULL)
        offset_found(op, index);
    else
        group_fetch(op, inode_name(topic->parent), inode_name(topic), index, group_topic_fetched);
}

static void group_topic_lookup(struct node_op *op)
{
    int32_t index;
    if (fixed_lookup(op, queue_files))
        return;
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic != NULL && name_to_partition(op->name, &index) &&
        (uint32_t)index >= topic->partition_count)
        node_op_refresh(op, FOREIGN_TOPIC, slice_of(topic->name), REFRESH_ALWAYS, offset_lookup);
    else
        offset_lookup(op);
}

static void group_topic_make_file(struct node_op *op)
{
    int32_t index;
    if (partition_of(op, &index))
        offset_found(op, index);
}

static void group_topic_list_fetched(struct node_op *op)
{
    char name[PARTITION_NAME_BYTES];
    const group_offsets *offsets = group_fetched(op);
    if (offsets == NULL)
        return;
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        if (!slice_equals(topic->name, inode_name(op->op.inode)))
            continue;
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            (void)snprintf(name, sizeof name, "%d", topic->partitions[k].partition_index);
            listing_add(&op->listing, false, name);
        }
    }
    node_op_done(op, ERROR_NONE);
}

static void group_topic_list(struct node_op *op)
{
    group_fetch(op, inode_name(op->op.inode->parent), SLICE_NULL, -1, group_topic_list_fetched);
}

/* rm -r on a group, which is refused, would have taken its offsets on the way. */
static void group_topic_remove_file(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "rm forgets no offset: echo none > FILE does, and rmdir deletes the group");
}

const struct inode_class group_topic_class = {
    .name = "group-topic",
    .mode = S_IFDIR | 0777,
    .scope = SCOPE_GROUP_TOPIC,
    .alive = group_topic_alive,
    .lookup = group_topic_lookup,
    .list = group_topic_list,
    .make_file = group_topic_make_file,
    .remove_file = group_topic_remove_file,
};
