/* SPDX-License-Identifier: Apache-2.0 */
/* Writes to .groups/GROUP/TOPIC/PARTITION and to `all`. One request commits all offsets of a write,
 * after each of them is known to be in its partition.
 *
 *   the text --> committed so far (+N, -N) --> the leaders: start, end, time --> commit */
#include "fs/formats/selector.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/records/leader_stats.h"
#include "fs/kinds/records/partition_file.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_delete.h"

enum { OFFSET_COMMIT_VERSION = 9, OFFSET_DELETE_VERSION = 0 };

/* ---- committing ---- */

void group_refuse_members(struct node_op *op)
{
    node_op_fail(op, ERROR_NON_EMPTY_GROUP,
                 "the group has members: they commit its offsets, see .members");
}

static enum error commit_error(struct client_request *request)
{
    const struct offset_commit_response *response = request->response;
    uint32_t count = file_offsets_of(container_of(request, struct node_op, request))->count;
    if (response->topics_count != 1 || response->topics[0].partitions_count != count)
        return ERROR_NETWORK;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++)
        error = error_from_kafka(response->topics[0].partitions[i].error_code);
    return error;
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
    const struct file_offsets *offsets = file_offsets_of(op);
    struct offset_commit_request_partition *partitions =
        arena_allocate_array(arena, offsets->count, sizeof *partitions);
    body->group_id = arena_copy(arena, inode_name(topic->parent));
    struct slice name = arena_copy(arena, inode_name(topic));
    if (body->topics == NULL || partitions == NULL || slice_is_null(body->group_id) ||
        slice_is_null(name)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    offset_commit_request_topic_init(&body->topics[0]);
    for (uint32_t i = 0; i < offsets->count; i++) {
        offset_commit_request_partition_init(&partitions[i]);
        partitions[i].partition_index = offsets->each[i].index;
        partitions[i].committed_offset = offsets->each[i].offset;
        partitions[i].committed_metadata = SLICE_EMPTY;
    }
    body->member_id = SLICE_EMPTY;
    body->topics[0].name = name;
    body->topics[0].partitions = partitions;
    body->topics[0].partitions_count = offsets->count;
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
 * refused. `*offset_now` is the committed offset, and becomes the new one. */
static enum error offset_resolve(const struct node_op *op, const struct selector *selector,
                                 const struct text_stat_response_partition_answer *stat,
                                 int64_t *offset_now)
{
    int64_t start = stat->log_start_offset, end = stat->high_watermark;
    int64_t offset = tree_end_offset(op->op.tree, end, stat->last_stable_offset);
    int64_t committed = *offset_now < 0 ? start : *offset_now;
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
    *offset_now = offset > end ? end : offset;
    return ERROR_NONE;
}

static const char *input_of(const struct node_op *op)
{
    return op->input_text.bytes == NULL ? "" : op->input_text.bytes;
}

static bool selector_of(const struct node_op *op, struct selector *ret_selector)
{
    return selector_parse(input_of(op), executor_wall_clock_ms(tree_executor(op->op.tree)),
                          ret_selector);
}

/* Keeps the partitions that a list such as "0:42 2:17" names. False: the op has failed. */
static bool pairs_take(struct node_op *op)
{
    struct file_offsets *offsets = file_offsets_of(op);
    const char *text = input_of(op);
    bool is_all = op->op.inode->index < 0;
    uint32_t kept = 0;
    do {
        int64_t index, offset;
        if (!is_all || !selector_parse_pair(&text, &index, &offset)) {
            node_op_fail(
                op, ERROR_INVALID_REQUEST,
                "an offset is N, start, end, +N, -N, @-1h, @2026-08-23T10:00:00Z, @MS or none%s",
                is_all ? "; a list is PARTITION:N PARTITION:N" : "");
            return false;
        }
        if (index >= offsets->count) {
            node_op_fail(op, ERROR_INVALID_REQUEST, "the topic has no partition %lld",
                         (long long)index);
            return false;
        }
        offsets->each[index].offset = offset;
    } while (*text != '\0');
    for (uint32_t i = 0; i < offsets->count; i++) {
        if (offsets->each[i].offset >= 0)
            offsets->each[kept++] = offsets->each[i];
    }
    offsets->count = kept;
    return true;
}

/* A step such as +1 would be taken again by the next program. */
static void offset_commit_resolved(struct node_op *op)
{
    struct text numbers = {0};
    file_offsets_print(op, &numbers);
    if (numbers.failed) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    } else {
        value_resolve(op, slice_from(numbers.bytes, numbers.size));
        offset_commit(op);
    }
    text_done(&numbers);
}

static void partition_refuse(struct node_op *op, const struct client_stat *stat, enum error error)
{
    if (stat->error == ERROR_NONE)
        node_op_fail(op, error,
                     "partition %d has the offsets %lld to %lld, so nothing was committed",
                     stat->index, (long long)stat->answer->log_start_offset,
                     (long long)stat->answer->high_watermark);
    else if (error_is_retriable(error))
        node_op_fail(op, ERROR_REQUEST_TIMED_OUT,
                     "the leader of partition %d did not say where it ends (%s), so nothing was "
                     "committed: see .health, and write it again",
                     stat->index, error_text(error));
    else
        node_op_done(op, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error);
}

static void offset_measured(struct node_op *op)
{
    struct selector selector;
    struct file_offsets *offsets = file_offsets_of(op);
    bool is_list = !selector_of(op, &selector);
    for (uint32_t i = 0; i < offsets->count; i++) {
        const struct client_stat *stat = &leader_stats_of(op)->each[i];
        enum error error = stat->error;
        if (is_list)
            selector = (struct selector){SELECTOR_OFFSET, offsets->each[i].offset};
        if (error == ERROR_NONE)
            error = offset_resolve(op, &selector, stat->answer, &offsets->each[i].offset);
        if (error != ERROR_NONE) {
            partition_refuse(op, stat, error);
            return;
        }
    }
    offset_commit_resolved(op);
}

/* Asks the leaders for the start and the end of each partition, and for the place. */
static void offset_measure(struct node_op *op)
{
    struct selector selector;
    const struct file_offsets *offsets = file_offsets_of(op);
    struct client_stats *stats = leader_stats_make(op, offsets->count);
    if (stats == NULL)
        return;
    for (uint32_t i = 0; i < offsets->count; i++)
        stats->each[i] = (struct client_stat){.topic_id = op->op.inode->topic_id,
                                              .index = offsets->each[i].index};
    stats->must_be_exact = true;
    if (selector_of(op, &selector))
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
    uint32_t count = file_offsets_of(container_of(request, struct node_op, request))->count;
    if (response->topics_count != 1 || response->topics[0].partitions_count != count)
        return ERROR_NETWORK;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++)
        error = error_from_kafka(response->topics[0].partitions[i].error_code);
    return error;
}

static void offset_removed(struct node_op *op)
{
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
    const struct file_offsets *offsets = file_offsets_of(op);
    struct offset_delete_request_partition *partitions =
        arena_allocate_array(arena, offsets->count, sizeof *partitions);
    body->group_id = arena_copy(arena, inode_name(topic->parent));
    struct slice name = arena_copy(arena, inode_name(topic));
    if (body->topics == NULL || partitions == NULL || slice_is_null(body->group_id) ||
        slice_is_null(name)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    offset_delete_request_topic_init(&body->topics[0]);
    for (uint32_t i = 0; i < offsets->count; i++)
        partitions[i].partition_index = offsets->each[i].index;
    body->topics[0].name = name;
    body->topics[0].partitions = partitions;
    body->topics[0].partitions_count = offsets->count;
    body->topics_count = 1;
    op->request.target = client_to_group(body->group_id);
    op->request.error_of = removal_error;
    group_send(op, offset_removed);
}

/* ---- the file ---- */

static void offset_store_fetched(struct node_op *op)
{
    if (file_offsets_fetched(op))
        offset_measure(op);
}

static void offset_store_refreshed(struct node_op *op)
{
    struct selector selector;
    bool is_place = selector_of(op, &selector);
    if (!file_offsets_begin(op))
        return;
    if (slice_equals_text(op->input, "none"))
        offset_forget(op);
    else if (is_place && (selector.kind == SELECTOR_FORWARD || selector.kind == SELECTOR_BACKWARD))
        file_offsets_fetch(op, offset_store_fetched);
    else if (is_place || pairs_take(op))
        offset_measure(op);
}

void offset_store(struct node_op *op)
{
    file_offsets_refresh(op, offset_store_refreshed);
}
