/* SPDX-License-Identifier: Apache-2.0 */
/* Writes to .groups/GROUP/TOPIC/PARTITION and to `all`. One request commits all offsets of a write,
 * after each of them is known to be in its partition.
 *
 *   the text --> committed so far (+N, -N) --> the leaders: start, end, time --> commit */
#include "base/assertion.h"
#include "fs/formats/selector.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/records/leader_stats.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/time_check.h"
#include "fs/sources/writable.h"
#include "handle/cluster/clock_state.h"
#include "handle/groups/group_moves.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_delete.h"
#include "wire/trial_commit.h"

#define OFFSETS_TOPIC "__consumer_offsets"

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
    const struct offset_commit_request *body = request->body;
    uint32_t count = body->topics[0].partitions_count;
    if (response->topics_count != 1 || response->topics[0].partitions_count != count)
        return ERROR_NETWORK;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++)
        error = error_from_kafka(response->topics[0].partitions[i].error_code);
    return error;
}

/* With op->only_checks it is a trial. A coordinator checks the rights first, and then refuses the
 * commit of a member that it does not know. */
static bool commit_send_await(struct node_op *op, const struct file_offsets *offsets)
{
    struct offset_commit_request *body =
        node_op_request(op, API_OFFSET_COMMIT, OFFSET_COMMIT_VERSION);
    struct offset_commit_request_topic topic = {.name = inode_name(op->op.inode->parent),
                                                .partitions_count = offsets->count};
    topic.partitions = node_op_allocate(op, offsets->count, sizeof *topic.partitions);
    if (topic.partitions == NULL)
        return false;
    for (uint32_t i = 0; i < offsets->count; i++) {
        offset_commit_request_partition_init(&topic.partitions[i]);
        topic.partitions[i].partition_index = offsets->each[i].index;
        topic.partitions[i].committed_offset = offsets->each[i].offset;
        topic.partitions[i].committed_metadata = SLICE_EMPTY;
    }
    body->group_id = group_id_of(op->op.inode);
    body->member_id = SLICE_EMPTY;
    body->topics = &topic;
    body->topics_count = 1;
    if (op->only_checks) {
        body->member_id = slice_of(TRIAL_COMMIT_MEMBER);
        body->generation_id_or_member_epoch = INT32_MAX;
    }
    op->request.target = client_to_group(body->group_id);
    op->request.error_of = commit_error;
    return group_send_await(op);
}

struct offsets_log_wait {
    struct writable_wait wait;
    struct node_op *op;
};

static void offsets_log_decided(struct writable_wait *wait, enum error error)
{
    struct node_op *op = container_of(wait, struct offsets_log_wait, wait)->op;
    if (error == ERROR_NONE)
        node_op_done(op, ERROR_NONE);
    else
        node_op_fail(op, error,
                     "the group's partition of " OFFSETS_TOPIC " takes no writes (%s), "
                     "so nothing was changed: see .health",
                     error_text(error));
}

static void offsets_log_stop(void *state)
{
    writable_wait_stop(&((struct offsets_log_wait *)state)->wait);
}

void offsets_log_check(struct node_op *op)
{
    static const struct op_state_class class = {sizeof(struct offsets_log_wait), offsets_log_stop,
                                                NULL};
    struct tree *tree = op->op.tree;
    const struct catalog_topic *topic =
        catalog_topic_find(tree->broker->catalog, slice_of(OFFSETS_TOPIC));
    if (topic == NULL || !tree_can(tree)->knows_coordinators) {
        node_op_done(op, ERROR_NONE);
        return;
    }
    struct offsets_log_wait *log = node_op_state(op, &class);
    if (log == NULL)
        return;
    *log = (struct offsets_log_wait){.wait = {.done = offsets_log_decided}, .op = op};
    int32_t index = group_partition_of(group_id_of(op->op.inode), topic->partition_count,
                                       group_rule_of(tree->broker));
    if (!writable_wait(tree, &log->wait, &topic->id, index, CLIENT_WRITE_LATER))
        node_op_done(op, ERROR_NONE);
}

/* A commit would be refused without the rights, while the group has members, and on a full disk. */
static void commit_check_await(struct node_op *op, const struct file_offsets *offsets)
{
    if (!tree_can(op->op.tree)->checks_rights) {
        if (!commit_send_await(op, offsets))
            return;
        if (op->request.error == ERROR_GROUP_AUTHORIZATION_FAILED ||
            op->request.error == ERROR_TOPIC_AUTHORIZATION_FAILED) {
            node_op_done(op, op->request.error);
            return;
        }
    }
    if (!group_look_await(op, group_id_of(op->op.inode)))
        return;
    enum error error = op->request.error;
    if (error == ERROR_NONE && client_group_description(&op->request)->members_count > 0)
        group_refuse_members(op);
    else if (error == ERROR_NONE || error == ERROR_GROUP_ID_NOT_FOUND)
        offsets_log_check(op);
    else
        node_op_done(op, error);
}

static void commit_await(struct node_op *op, const struct file_offsets *offsets)
{
    struct text numbers = {0};
    file_offsets_print(op->op.inode, offsets, &numbers);
    if (numbers.failed)
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    else /* A step such as +1 would be taken again by the next program. */
        value_resolve(op, slice_from(numbers.bytes, numbers.size));
    text_done(&numbers);
    if (op->op.complete || !commit_send_await(op, offsets))
        return;
    enum error error = op->request.error;
    if (error == ERROR_UNKNOWN_MEMBER_ID || error == ERROR_ILLEGAL_GENERATION ||
        error == ERROR_REBALANCE_IN_PROGRESS)
        group_refuse_members(op);
    else if (error == ERROR_GROUP_ID_NOT_FOUND) /* A commit makes a group that is really missing. */
        share_start_set_await(op, offsets);
    else
        node_op_done(op, error);
}

/* ---- what the text means ---- */

/* Within what the partition holds: relative places stop at its edges, a number beyond them is
 * refused. `*offset_now` is the committed offset, and becomes the new one. */
static enum error offset_resolve(const struct node_op *op, const struct selector *selector,
                                 const struct text_stat_response_partition_answer *stat,
                                 int64_t *offset_now)
{
    ASSERT(stat != NULL);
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

/* Keeps the partitions that a list such as "0:42 2:17" names. False: the op has failed. */
static bool pairs_take(struct node_op *op, struct file_offsets *offsets)
{
    const char *text = op->input_text.bytes;
    bool is_all = op->op.inode->index < 0;
    uint32_t kept = 0;
    do {
        int64_t index, offset;
        if (!is_all || !selector_parse_pair(&text, &index, &offset)) {
            node_op_fail(
                op, ERROR_INVALID_REQUEST,
                "an offset is N, start, end, +N, -N, @-1h, @2026-08-23T10:00:00Z, @MS or none%s",
                is_all ? "; a list is PARTITION:N PARTITION:N, without leading zeros" : "");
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

/* Asks the leaders for the start and the end of each partition, and sets the offsets to the place.
 * Without a place it checks the offsets of a list. */
static bool offsets_resolve_await(struct node_op *op, const struct selector *place,
                                  struct file_offsets *offsets)
{
    struct client_stats *stats = leader_stats_make(op, offsets->count);
    if (stats == NULL)
        return false;
    for (uint32_t i = 0; i < offsets->count; i++)
        stats->each[i] = (struct client_stat){.topic_id = op->op.inode->topic_id,
                                              .index = offsets->each[i].index};
    stats->must_be_exact = true;
    if (place != NULL)
        leader_stats_add_place(stats, selector_place(place));
    if (!leader_stats_await(op, group_time_left_ms(op)))
        return false;
    for (uint32_t i = 0; i < offsets->count; i++) {
        const struct client_stat *stat = &stats->each[i];
        const struct selector listed = {.kind = SELECTOR_OFFSET, .value = offsets->each[i].offset};
        enum error error = stat->error;
        if (error == ERROR_NONE)
            error = offset_resolve(op, place != NULL ? place : &listed, stat->answer,
                                   &offsets->each[i].offset);
        if (error != ERROR_NONE) {
            partition_refuse(op, stat, error);
            return false;
        }
    }
    return true;
}

/* ---- forgetting: OffsetDelete ---- */

static enum error removal_error(struct client_request *request)
{
    const struct offset_delete_response *response = request->response;
    if (response->error_code != 0)
        return error_from_kafka(response->error_code);
    const struct offset_delete_request *body = request->body;
    uint32_t count = body->topics[0].partitions_count;
    if (response->topics_count != 1 || response->topics[0].partitions_count != count)
        return ERROR_NETWORK;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++)
        error = error_from_kafka(response->topics[0].partitions[i].error_code);
    return error;
}

static void offsets_forget_await(struct node_op *op, const struct file_offsets *offsets)
{
    if (!client_groups_exist(op->op.tree->broker)) {
        node_op_done(op, ERROR_GROUP_ID_NOT_FOUND);
        return;
    }
    if (op->only_checks) {
        const group_description *group = group_describe_await(op);
        if (group != NULL && group->members_count == 0 && tree_can(op->op.tree)->checks_rights) {
            offsets_log_check(op);
            return;
        }
        if (op->op.complete)
            return;
        /* Only the coordinator knows whether a member subscribes to the topic, or rights that are
         * not checked here, and OffsetDelete has no dry run. So the offset is deleted now; doing it
         * again at close(2) is harmless. */
    }
    struct offset_delete_request *body =
        node_op_request(op, API_OFFSET_DELETE, OFFSET_DELETE_VERSION);
    struct offset_delete_request_topic topic = {.name = inode_name(op->op.inode->parent),
                                                .partitions_count = offsets->count};
    topic.partitions = node_op_allocate(op, offsets->count, sizeof *topic.partitions);
    if (topic.partitions == NULL)
        return;
    for (uint32_t i = 0; i < offsets->count; i++)
        topic.partitions[i].partition_index = offsets->each[i].index;
    body->group_id = group_id_of(op->op.inode);
    body->topics = &topic;
    body->topics_count = 1;
    op->request.target = client_to_group(body->group_id);
    op->request.error_of = removal_error;
    if (!group_send_await(op))
        return;
    if (op->request.error == ERROR_GROUP_ID_NOT_FOUND)
        share_start_set_await(op, offsets);
    else
        node_op_done(op, op->request.error);
}

/* ---- the file ---- */

void offset_store_await(struct node_op *op)
{
    struct selector place;
    struct file_offsets offsets;
    int64_t now_ms = clock_earliest_ms(op->op.tree->broker);
    bool is_place = selector_parse(op->input_text.bytes, now_ms, &place);
    bool is_step = is_place && (place.kind == SELECTOR_FORWARD || place.kind == SELECTOR_BACKWARD);
    if (!file_offsets_await(op, is_step, &offsets))
        return;
    if (slice_equals_text(op->input, "none")) {
        offsets_forget_await(op, &offsets);
        return;
    }
    if (is_place && !time_check_await(op, &place, op->op.inode->index, ERROR_INVALID_REQUEST))
        return;
    if ((!is_place && !pairs_take(op, &offsets)) ||
        !offsets_resolve_await(op, is_place ? &place : NULL, &offsets))
        return;
    if (op->only_checks)
        commit_check_await(op, &offsets);
    else
        commit_await(op, &offsets);
}
