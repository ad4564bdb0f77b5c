/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the leaders for the ends of partitions, and compares them with the committed offsets. */
#include "page/lag.h"

#include "page/readings.h"
#include "page/remote.h"

enum { PROBED_LAG_MAX = 1000 };

static struct client_stat stat_of(const struct picture *picture,
                                  const struct picture_partition *partition, int64_t offset)
{
    return (struct client_stat){.topic_id = picture->topics[partition->topic].id,
                                .index = partition->index,
                                .places = {{.value = offset}}};
}

static bool needs_leader(const struct picture *picture, const struct picture_partition *partition)
{
    const struct picture_scope *scope = &picture->scope;
    const struct picture_topic *topic = &picture->topics[partition->topic];
    const struct picture_node *leader = picture_node_find(picture, partition->leader);
    if (leader == NULL || leader->is_silent)
        return false;
    if (slice_equals(scope->topic, topic->name))
        return true;
    if (leader->id == picture->node_id || !(partition->is_asked || topic->is_read || scope->whole))
        return false;
    /* Only the leader knows how far the replicas are, and this node's may be the one behind. */
    return !partition->has_replica ||
           (scope->with_details && partition->in_sync < partition->replicas);
}

static void answer_take(struct picture *picture, struct picture_partition *partition,
                        const struct client_stat *stat)
{
    const struct text_stat_response_partition_answer *answer = stat->answer;
    if (answer == NULL) {
        remote_note_failure(picture, partition->leader, stat->error);
        return;
    }
    partition->start_offset = answer->log_start_offset;
    partition->high_watermark = answer->high_watermark;
    partition->size_bytes = answer->log_size_bytes;
    for (uint32_t i = 0; partition->each_replica != NULL && i < partition->replicas; i++) {
        for (uint32_t k = 0; k < answer->replicas_count; k++) {
            if (answer->replicas[k].node_id == partition->each_replica[i].node_id)
                partition->each_replica[i].end_offset = answer->replicas[k].end_offset;
        }
    }
}

static enum error ask_leaders(struct picture *picture, struct monitor *monitor,
                              struct broker *broker)
{
    struct client_stats stats;
    uint32_t count = 0;
    for (uint32_t i = 0; i < picture->partition_count; i++) {
        picture->partitions[i].is_asked = needs_leader(picture, &picture->partitions[i]);
        count += picture->partitions[i].is_asked;
    }
    enum error error = client_stats_init(&stats, broker, SLICE_NULL, count);
    struct client_stat *stat = stats.each;
    for (uint32_t i = 0; i < picture->partition_count && error == ERROR_NONE; i++) {
        if (picture->partitions[i].is_asked)
            *stat++ = stat_of(picture, &picture->partitions[i], 0);
    }
    stats.with_replicas = picture->scope.with_details;
    if (error == ERROR_NONE)
        error = remote_stats_take(&stats, monitor, broker);
    stat = stats.each;
    for (uint32_t i = 0; i < picture->partition_count && error == ERROR_NONE; i++) {
        if (picture->partitions[i].is_asked)
            answer_take(picture, &picture->partitions[i], stat++);
    }
    client_stats_done(&stats);
    return error;
}

/* Calls `each` for every committed offset whose partition exists and whose lag is to be computed.
 */
static void each_read(struct picture *picture,
                      void (*each)(struct picture_offset *, struct picture_partition *))
{
    for (uint32_t i = 0; i < picture->group_count; i++) {
        for (uint32_t k = 0; k < picture->groups[i].offset_count; k++) {
            struct picture_offset *offset = &picture->groups[i].offsets[k];
            struct picture_partition *partition =
                picture_partition_find(picture, offset->topic, offset->partition);
            if (partition != NULL && !offset->is_lag_given)
                each(offset, partition);
        }
    }
}

static void want_end(struct picture_offset *offset, struct picture_partition *partition)
{
    (void)offset;
    partition->is_asked = true;
}

/* Records that retention has removed are no lag. A follower may know an older end than the group.
 */
static void fill_lag(struct picture_offset *offset, struct picture_partition *partition)
{
    if (partition->high_watermark < 0)
        return;
    int64_t from =
        offset->committed > partition->start_offset ? offset->committed : partition->start_offset;
    offset->lag = partition->high_watermark > from ? partition->high_watermark - from : 0;
    if (offset->lag > 0 && (partition->foremost == NULL || offset->lag < partition->foremost->lag))
        partition->foremost = offset;
}

/* Each probe costs the leader a read. So the first round probes one offset a partition, the one
 * with the least lag: if a record lies behind that, one lies behind all others too. */
static void choose_foremost(struct picture_offset *offset, struct picture_partition *partition)
{
    offset->probed = offset == partition->foremost ? partition : NULL;
}

static void choose_others(struct picture_offset *offset, struct picture_partition *partition)
{
    offset->probed = offset->lag > 0 && partition->foremost->lag == 0 ? partition : NULL;
}

/* Records of an open transaction, and those behind it, are lag although no reader gets them yet. */
static bool has_no_lag(const struct client_stat *stat)
{
    return client_stat_is_read_up(stat) &&
           stat->answer->last_stable_offset == stat->answer->high_watermark;
}

/* Pages and the history look at every group, and must not read for each one that is far behind. */
static bool is_worth_probing(const struct picture *picture, const struct picture_offset *offset)
{
    const struct picture_node *leader = picture_node_find(picture, offset->probed->leader);
    return leader != NULL && !leader->is_silent &&
           (!picture->scope.with_details || offset->lag <= PROBED_LAG_MAX);
}

/* Transaction markers and aborted records are no lag, where nothing else is left to read. */
static enum error probe_lags(struct picture *picture, struct monitor *monitor,
                             struct broker *broker)
{
    struct client_stats stats;
    uint32_t count = 0;
    for (uint32_t i = 0; i < picture->group_count; i++) {
        for (uint32_t k = 0; k < picture->groups[i].offset_count; k++) {
            struct picture_offset *offset = &picture->groups[i].offsets[k];
            if (offset->probed != NULL && !is_worth_probing(picture, offset))
                offset->probed = NULL;
            count += offset->probed != NULL;
        }
    }
    enum error error = client_stats_init(&stats, broker, SLICE_NULL, count);
    struct client_stat *stat = stats.each;
    for (uint32_t i = 0; i < picture->group_count && error == ERROR_NONE; i++) {
        for (uint32_t k = 0; k < picture->groups[i].offset_count; k++) {
            const struct picture_offset *offset = &picture->groups[i].offsets[k];
            if (offset->probed != NULL)
                *stat++ = stat_of(picture, offset->probed, offset->committed);
        }
    }
    stats.place_count = 1;
    if (error == ERROR_NONE)
        error = remote_stats_take(&stats, monitor, broker);
    stat = stats.each;
    for (uint32_t i = 0; i < picture->group_count && error == ERROR_NONE; i++) {
        for (uint32_t k = 0; k < picture->groups[i].offset_count; k++) {
            struct picture_offset *offset = &picture->groups[i].offsets[k];
            if (offset->probed != NULL && has_no_lag(stat++))
                offset->lag = 0;
        }
    }
    client_stats_done(&stats);
    return error;
}

enum error lag_take(struct picture *picture, struct monitor *monitor, struct broker *broker)
{
    enum error error = readings_find(picture);
    each_read(picture, want_end);
    if (error == ERROR_NONE)
        error = ask_leaders(picture, monitor, broker);
    each_read(picture, fill_lag);
    each_read(picture, choose_foremost);
    if (error == ERROR_NONE)
        error = probe_lags(picture, monitor, broker);
    each_read(picture, choose_others);
    if (error == ERROR_NONE)
        error = probe_lags(picture, monitor, broker);
    if (error == ERROR_NONE)
        readings_sum(picture);
    return error;
}
