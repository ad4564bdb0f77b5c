/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the marks of local replicas at once, and asks the leaders for the others. */
#include "fs/sources/losses.h"

#include "handle/broker.h"
#include "log/layout.h"
#include "partition/check/found.h"
#include "partition/cleaner.h"

enum { TIMEOUT_MS = 10000, EPOCH_SHIFT = 44 };

static void replica_look(struct loss_look *look, struct partition *replica)
{
    struct log *log;
    if (!partition_has_log(replica) || partition_log(replica, &log) != ERROR_NONE)
        return;
    int64_t cleaned = partition_cleaned_offset(replica);
    bool compacts = cleaned > 0 || look->may_compact;
    struct loss_mark mark = {.start_offset = log_start_offset(log),
                             .compaction = cleaned > 0 ? (uint64_t)cleaned : 0,
                             .layout = compacts ? log_layout_checksum(log) : 0};
    look->found(look, partition_index(replica), mark, compacts ? log_text_moves(log) : 0);
}

/* Compaction moves the start of the text up. Another leader may count from another start. */
static void leaders_answered(void *context)
{
    struct loss_look *look = context;
    for (uint32_t i = 0; i < look->stats.count; i++) {
        const struct text_stat_response_partition_answer *answer = look->stats.each[i].answer;
        if (answer == NULL)
            continue;
        uint64_t compaction =
            ((uint64_t)answer->leader_epoch << EPOCH_SHIFT) + (uint64_t)answer->text_start;
        struct loss_mark mark = {.start_offset = answer->log_start_offset,
                                 .compaction = look->may_compact ? compaction : 0};
        look->found(look, look->stats.each[i].index, mark, 0);
    }
    client_stats_done(&look->stats);
    look->done(look);
}

void loss_look_start(struct loss_look *look, struct broker *broker,
                     const struct catalog_topic *topic)
{
    struct client_stats *stats = &look->stats;
    bool can_ask =
        client_stats_init(stats, broker, SLICE_NULL, topic->partition_count) == ERROR_NONE;
    look->may_compact = broker_partition_config(broker, topic->config).compacted;
    stats->count = 0;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        struct partition *replica = partition_table_find_id(broker->partitions, &topic->id, i);
        if (replica != NULL)
            replica_look(look, replica);
        else if (can_ask)
            stats->each[stats->count++] = (struct client_stat){.topic_id = topic->id, .index = i};
    }
    stats->read_uncommitted = true;
    stats->done = leaders_answered;
    stats->context = look;
    if (stats->count > 0)
        client_stats_start(stats, TIMEOUT_MS);
    else
        leaders_answered(look);
}

void loss_look_cancel(struct loss_look *look)
{
    if (look->stats.count > 0)
        client_stats_cancel(&look->stats);
}

uint32_t loss_copies(const struct broker *broker, const struct uuid *topic_id, int32_t index)
{
    const struct partition *replica = partition_table_find_id(broker->partitions, topic_id, index);
    return replica != NULL ? partition_copies(replica) : 0;
}
