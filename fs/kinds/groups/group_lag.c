/* SPDX-License-Identifier: Apache-2.0 */
/* .groups/GROUP/.lag: what the group has committed, beside the ends of the partitions and the
 * members that read them. A partition without a commit counts from its first record.
 *
 *   coordinator: committed offsets, members --> leaders of the partitions: ends --> lines */
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/records/leader_stats.h"
#include "fs/tree/rehearse.h"
#include "wire/consumer_protocol.h"
#include "wire/load_metadata.h"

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

void group_description_rehearse(struct node_op *op, const group_description *group)
{
    struct assignments all = {0};
    if (op->op.rehearsed == NULL || client_group_type(&op->request) == GROUP_CLASSIC)
        return;
    if (!assignments_read(&all, group))
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    for (uint32_t i = 0; i < all.count && !op->op.complete; i++)
        if (i == 0 || !slice_equals(all.each[i - 1].topic, all.each[i].topic))
            rehearse_shown_topic(&op->op, all.each[i].topic);
    arena_done(&all.arena);
}

/* ---- rows ---- */

struct row {
    struct assigned place; /* Without a member. It comes first, for compare_assigned. */
    bool has_commit;
    int64_t committed;
    int64_t share_lag; /* The lag that the coordinator has given, or -1. */
};

struct rows {
    struct row *each;
    uint32_t count;
};

/* The commits, and a row without a partition for each assigned topic, sorted. */
static bool known_rows_make(struct node_op *op, const group_offsets *offsets,
                            const group_offsets *assigned, struct rows *ret_rows)
{
    const int64_t *share_lags =
        offsets->topics_count == 0 ? NULL : client_group_share_lags(&op->request);
    uint32_t room = assigned->topics_count, count = 0;
    for (uint32_t i = 0; i < offsets->topics_count; i++)
        room += offsets->topics[i].partitions_count;
    struct row *each = node_op_allocate(op, room, sizeof *each);
    if (each == NULL)
        return false;
    for (uint32_t i = 0, told = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++, told++) {
            if (load_metadata_marks(topic->partitions[k].metadata))
                continue;
            each[count++] = (struct row){
                .place = {.topic = topic->name, .partition = topic->partitions[k].partition_index},
                .has_commit = true,
                .committed = topic->partitions[k].committed_offset,
                .share_lag = share_lags == NULL ? -1 : share_lags[told]};
        }
    }
    for (uint32_t i = 0; i < assigned->topics_count; i++)
        each[count++].place = (struct assigned){.topic = assigned->topics[i].name, .partition = -1};
    qsort(each, count, sizeof *each, compare_assigned);
    *ret_rows = (struct rows){each, count};
    return true;
}

static void row_add(struct rows *rows, struct row row)
{
    if (rows->each != NULL)
        rows->each[rows->count] = row;
    rows->count++;
}

/* Adds the commits and all other partitions of the known topics. Without room it only counts. */
static void rows_complete(const struct node_op *op, struct rows known, struct rows *rows)
{
    struct tree *tree = op->op.tree;
    const struct row *row = known.each, *end = known.each + known.count;
    while (row < end) {
        struct row next = {.place.topic = row->place.topic, .share_lag = -1};
        const struct catalog_topic *topic =
            catalog_topic_find(tree->broker->catalog, row->place.topic);
        bool is_seen = topic != NULL && guard_sees_topic(tree, op->op.caller, topic);
        if (rows->each != NULL)
            rehearse_shown_topic(&op->op, next.place.topic);
        int32_t count = is_seen ? (int32_t)topic->partition_count : 0;
        for (; row < end && slice_equals(row->place.topic, next.place.topic); row++) {
            for (; next.place.partition < count && next.place.partition <= row->place.partition;
                 next.place.partition++)
                if (next.place.partition < row->place.partition)
                    row_add(rows, next);
            if (row->has_commit)
                row_add(rows, *row);
        }
        for (; next.place.partition < count; next.place.partition++)
            row_add(rows, next);
    }
}

/* Each assigned topic with its highest partition. */
static bool assigned_topics_make(struct node_op *op, const struct assignments *all,
                                 group_offsets *ret_topics)
{
    *ret_topics =
        (group_offsets){.topics = node_op_allocate(op, all->count, sizeof *ret_topics->topics)};
    if (ret_topics->topics == NULL)
        return false;
    for (uint32_t i = 0; i < all->count; i++) {
        if (i + 1 < all->count && slice_equals(all->each[i].topic, all->each[i + 1].topic))
            continue;
        struct offset_fetch_response_topics *topic =
            &ret_topics->topics[ret_topics->topics_count++];
        topic->name = all->each[i].topic;
        topic->partitions = node_op_allocate(op, 1, sizeof *topic->partitions);
        if (topic->partitions == NULL)
            return false;
        topic->partitions[topic->partitions_count++].partition_index = all->each[i].partition;
    }
    return true;
}

static bool rows_await(struct node_op *op, const struct assignments *all, struct rows *ret_rows)
{
    group_offsets assigned;
    struct rows known, counted = {0};
    const group_offsets *offsets = group_fetch_await(op, SLICE_NULL, -1);
    if (offsets == NULL || !assigned_topics_make(op, all, &assigned) ||
        !group_topics_refresh_await(op, offsets) || !group_topics_refresh_await(op, &assigned) ||
        !known_rows_make(op, offsets, &assigned, &known))
        return false;
    rows_complete(op, known, &counted);
    *ret_rows = (struct rows){.each = node_op_allocate(op, counted.count, sizeof *ret_rows->each)};
    if (ret_rows->each == NULL)
        return false;
    rows_complete(op, known, ret_rows);
    return true;
}

/* ---- lines ---- */

static const struct assigned *member_find(const struct assignments *all, struct assigned wanted)
{
    return all->count == 0
               ? NULL
               : bsearch(&wanted, all->each, all->count, sizeof *all->each, compare_assigned);
}

/* A partition of a share group may have several. */
static void add_members(struct text *text, const struct assignments *all, struct assigned wanted)
{
    char member[256];
    const struct assigned *found = member_find(all, wanted);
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

/* Records that retention has removed are no lag. */
static int64_t lag_of(const struct row *row, const struct client_stat *stat, int64_t end)
{
    int64_t start = stat->answer->log_start_offset < 0 ? 0 : stat->answer->log_start_offset;
    int64_t lag = row->share_lag >= 0 ? row->share_lag
                                      : end - (row->committed > start ? row->committed : start);
    return lag < 0 || client_stat_is_read_up(stat) ? 0 : lag;
}

static void add_cell(struct text *text, bool is_known, int64_t number)
{
    if (is_known)
        text_add(text, "\t%lld", (long long)number);
    else
        text_add(text, "\t-");
}

static void add_line(struct node_op *op, const struct row *row, const struct client_stat *stat,
                     const struct assignments *all)
{
    int64_t end = -1, lag = -1;
    bool is_known = stat->answer != NULL && !stat->answer->unsettled;
    if (is_known) {
        end = tree_end_offset(op->op.tree, stat->answer->high_watermark,
                              stat->answer->last_stable_offset);
        lag = lag_of(row, stat, end);
    }
    if (!row->has_commit && lag == 0 && member_find(all, row->place) == NULL)
        return;
    text_add(&op->text, "%.*s\t%d", SLICE_PRINT(row->place.topic), row->place.partition);
    add_cell(&op->text, row->has_commit && row->committed >= 0, row->committed);
    add_cell(&op->text, is_known, end);
    add_cell(&op->text, is_known, lag);
    add_members(&op->text, all, row->place);
}

static void lines_write_await(struct node_op *op, struct rows rows, const struct assignments *all)
{
    const struct client_stat *stats = leader_stats_of(op)->each;
    uint32_t turn_lines = executor_turn_size(tree_executor(op->op.tree), TURN_LINES);
    text_add(&op->text, "topic\tpartition\tcommitted\tend\tlag\tmember\n");
    for (uint32_t i = 0; i < rows.count; i++) {
        if (i > 0 && i % turn_lines == 0 && !node_op_pause_await(op, 0))
            return;
        add_line(op, &rows.each[i], &stats[i], all);
    }
    node_op_done(op, ERROR_NONE);
}

/* ---- requests ---- */

static bool ends_await(struct node_op *op, struct rows rows)
{
    struct client_stats *stats = leader_stats_make(op, rows.count);
    if (stats == NULL)
        return false;
    const struct catalog_topic *known = NULL;
    for (uint32_t i = 0; i < rows.count; i++) {
        const struct row *row = &rows.each[i];
        if (i == 0 || !slice_equals(row->place.topic, row[-1].place.topic))
            known = catalog_topic_find(op->op.tree->broker->catalog, row->place.topic);
        stats->each[i].topic_id = known == NULL ? UUID_ZERO : known->id;
        stats->each[i].index = row->place.partition;
        stats->each[i].places[0].value = row->committed;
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
        struct rows rows;
        if (rows_await(op, &all, &rows) && ends_await(op, rows))
            lines_write_await(op, rows, &all);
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
