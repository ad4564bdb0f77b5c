/* SPDX-License-Identifier: Apache-2.0 */
/* .groups/GROUP/.lag: what the group has committed, beside the ends of the partitions and the
 * members that read them.
 *
 *   coordinator: committed offsets, members --> leaders of the partitions: ends --> lines */
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/records/leader_stats.h"
#include "wire/consumer_protocol.h"

#include <stdlib.h>

enum { ASSIGNMENT_VERSION_MAX = 3, ASSIGNMENT_BYTES_MAX = 16 << 20, TURN_LINES = 2000 };

/* Who reads what, sorted. */
struct assigned {
    struct slice topic;
    int32_t partition;
    struct slice member;
};

struct assignments {
    struct arena arena;
    struct assigned *each;
    uint32_t count;
    uint32_t room;
};

static int compare_assigned(const void *left, const void *right)
{
    const struct assigned *a = left, *b = right;
    int order = slice_compare(a->topic, b->topic);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

/* What cannot be read names nothing: groups need not be of consumers. */
static void assignment_add(struct assignments *all, struct slice member, struct slice bytes)
{
    struct consumer_protocol_assignment assignment;
    struct reader reader;
    if (bytes.size < sizeof(int16_t))
        return;
    reader_init(&reader, bytes);
    int16_t version = read_int16(&reader);
    if (version < 0 ||
        consumer_protocol_assignment_decode(
            &reader, version > ASSIGNMENT_VERSION_MAX ? ASSIGNMENT_VERSION_MAX : version,
            &all->arena, &assignment) != ERROR_NONE)
        return;
    for (uint32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_assignment_topic_partition *topic =
            &assignment.assigned_partitions[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            if (all->count < all->room)
                all->each[all->count] =
                    (struct assigned){topic->topic, topic->partitions[k], member};
            all->count++;
        }
    }
}

/* Once to count, once to fill. Copies what it keeps. False: out of memory. */
static bool assignments_read(struct assignments *all, const group_description *group)
{
    arena_init(&all->arena, ASSIGNMENT_BYTES_MAX);
    for (int round = 0; round < 2; round++) {
        all->room = all->count;
        all->count = 0;
        all->each = arena_allocate_array(&all->arena, all->room, sizeof *all->each);
        if (all->each == NULL)
            return false;
        for (uint32_t i = 0; i < group->members_count; i++) {
            struct slice member = group->members[i].member_id;
            struct slice bytes = group->members[i].member_assignment;
            if (round == 1 && bytes.size > 0) {
                member = arena_copy(&all->arena, member);
                bytes = arena_copy(&all->arena, bytes);
                if (slice_is_null(member) || slice_is_null(bytes))
                    return false;
            }
            assignment_add(all, member, bytes);
        }
    }
    if (all->count > all->room)
        all->count = all->room;
    if (all->count > 0)
        qsort(all->each, all->count, sizeof *all->each, compare_assigned);
    return true;
}

/* ---- lines ---- */

/* A partition of a share group may have several. */
static void add_members(struct text *text, const struct assignments *all, struct assigned wanted)
{
    char member[256];
    const struct assigned *found = all->count == 0 ? NULL
                                                   : bsearch(&wanted, all->each, all->count,
                                                             sizeof *all->each, compare_assigned);
    if (found == NULL) {
        text_add(text, "\t-\n");
        return;
    }
    while (found > all->each && compare_assigned(found - 1, &wanted) == 0)
        found--;
    for (const struct assigned *one = found;
         one < all->each + all->count && compare_assigned(one, &wanted) == 0; one++)
        text_add(text, "%c%s", one == found ? '\t' : ',',
                 report_escape(one->member.data, one->member.size, member, sizeof member));
    text_add(text, "\n");
}

/* `share_lag` is the lag that the coordinator has given, or -1. */
static void add_lag(const struct tree *tree, struct text *text, int64_t committed,
                    const struct client_stat *stat, int64_t share_lag)
{
    if (stat->answer == NULL) {
        text_add(text, "\t-\t-");
        return;
    }
    /* A client may commit what is no offset: then all of it is to come. */
    int64_t end =
        tree_end_offset(tree, stat->answer->high_watermark, stat->answer->last_stable_offset);
    int64_t lag = share_lag >= 0 ? share_lag : end - (committed < 0 ? 0 : committed);
    if (lag < 0 || client_stat_is_read_up(stat))
        lag = 0;
    text_add(text, "\t%lld\t%lld", (long long)end, (long long)lag);
}

static void lines_write_await(struct node_op *op, const group_offsets *offsets,
                              const struct assignments *all)
{
    const struct client_stat *stat = leader_stats_of(op)->each;
    const int64_t *share_lag =
        offsets->topics_count == 0 ? NULL : client_group_share_lags(&op->request);
    uint32_t turn_lines = executor_turn_size(tree_executor(op->op.tree), TURN_LINES);
    uint32_t line = 0, turn_end = turn_lines;
    text_add(&op->text, "topic\tpartition\tcommitted\tend\tlag\tmember\n");
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        if (line >= turn_end) {
            if (!node_op_pause_await(op, 0))
                return;
            turn_end = line + turn_lines;
        }
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++, line++) {
            int32_t index = topic->partitions[k].partition_index;
            int64_t committed = topic->partitions[k].committed_offset;
            text_add(&op->text, "%.*s\t%d\t%lld", SLICE_PRINT(topic->name), index,
                     (long long)committed);
            add_lag(op->op.tree, &op->text, committed, stat++,
                    share_lag == NULL ? -1 : share_lag[line]);
            add_members(&op->text, all,
                        (struct assigned){.topic = topic->name, .partition = index});
        }
    }
    node_op_done(op, ERROR_NONE);
}

/* ---- requests ---- */

static bool ends_await(struct node_op *op, const group_offsets *offsets)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < offsets->topics_count; i++)
        count += offsets->topics[i].partitions_count;
    struct client_stats *stats = leader_stats_make(op, count);
    if (stats == NULL)
        return false;
    struct client_stat *stat = stats->each;
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        const struct catalog_topic *known =
            catalog_topic_find(op->op.tree->broker->catalog, topic->name);
        for (uint32_t k = 0; k < topic->partitions_count; k++, stat++) {
            stat->topic_id = known == NULL ? UUID_ZERO : known->id;
            stat->index = topic->partitions[k].partition_index;
            stat->places[0].value = topic->partitions[k].committed_offset;
        }
    }
    stats->place_count = 1;
    return leader_stats_await(op, group_read_wait_ms(op->op.tree));
}

static void lag_render_run(struct node_op *op)
{
    struct assignments all = {0};
    const group_description *group = group_describe_await(op);
    if (group == NULL)
        return;
    if (assignments_read(&all, group)) {
        const group_offsets *offsets = group_fetch_await(op, SLICE_NULL, -1);
        if (offsets != NULL && group_topics_refresh_await(op, offsets) && ends_await(op, offsets))
            lines_write_await(op, offsets, &all);
    } else {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    }
    arena_done(&all.arena);
}

const struct inode_class group_lag_class = {
    .name = "group-lag",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = lag_render_run,
};
