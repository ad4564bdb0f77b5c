/* SPDX-License-Identifier: Apache-2.0 */
/* One group of each type in a combined seed. A member remembers nothing, so it depends on the
 * position that the cluster has stored. Checked:
 *
 *   no position lies behind a record that the group never got
 *   in the end each group has got every record */
#include "sim/combined.h"

#include "wire/api_consumer_group_heartbeat.h"
#include "wire/api_join_group.h"
#include "wire/api_leave_group.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_fetch.h"
#include "wire/api_share_acknowledge.h"
#include "wire/api_share_fetch.h"
#include "wire/api_share_group_heartbeat.h"
#include "wire/api_streams_group_heartbeat.h"
#include "wire/api_sync_group.h"

#include <inttypes.h>
#include <stdio.h>

enum { SESSION_MS = 1000, REBALANCE_MS = 200, RANGES_MAX = 64, ACCEPT = 1, SESSION_CLOSES = -1 };

const char *const combined_group_names[READERS] = {"classic", "consumer", "streams", "share"};

struct member {
    struct combined *all;
    enum combined_group group;
    struct slice name;
    int32_t coordinator;
    char id[96];
    int32_t epoch;
    struct slice topics[LOG_LATE];
    uint32_t topic_count;
};

/* ---- joining ---- */

static bool classic_join(struct member *member)
{
    struct combined *all = member->all;
    struct join_group_request *join = combined_open(all, API_JOIN_GROUP, 3, member->coordinator);
    join->group_id = member->name;
    join->session_timeout_ms = SESSION_MS;
    join->rebalance_timeout_ms = REBALANCE_MS;
    join->protocol_type = slice_of("consumer");
    COMBINED_ONE(all, join->protocols)->name = slice_of("alone");
    join->protocols->metadata = SLICE_EMPTY;
    const struct join_group_response *joined = combined_call(all);
    if (joined == NULL || joined->error_code != 0)
        return false;
    (void)snprintf(member->id, sizeof member->id, "%.*s", SLICE_PRINT(joined->member_id));
    member->epoch = joined->generation_id;
    struct sync_group_request *sync = combined_open(all, API_SYNC_GROUP, 2, member->coordinator);
    sync->group_id = member->name;
    sync->generation_id = member->epoch;
    sync->member_id = slice_of(member->id);
    const struct sync_group_response *synced = combined_call(all);
    return synced != NULL && synced->error_code == 0;
}

static void classic_leave(struct member *member)
{
    struct leave_group_request *body =
        combined_open(member->all, API_LEAVE_GROUP, 2, member->coordinator);
    body->group_id = member->name;
    body->member_id = slice_of(member->id);
    (void)combined_call(member->all);
}

static bool consumer_join(struct member *member)
{
    struct combined *all = member->all;
    struct consumer_group_heartbeat_request *body =
        combined_open(all, API_CONSUMER_GROUP_HEARTBEAT, 1, member->coordinator);
    body->group_id = member->name;
    body->member_id = slice_of(member->id);
    body->rebalance_timeout_ms = REBALANCE_MS;
    body->subscribed_topic_names = member->topics;
    body->subscribed_topic_names_count = member->topic_count;
    body->topic_partitions = client_call_take(&all->call, sizeof *body->topic_partitions);
    const struct consumer_group_heartbeat_response *response = combined_call(all);
    member->epoch = response == NULL || response->error_code != 0 ? 0 : response->member_epoch;
    return member->epoch > 0;
}

static bool streams_join(struct member *member)
{
    struct combined *all = member->all;
    struct streams_group_heartbeat_request *body =
        combined_open(all, API_STREAMS_GROUP_HEARTBEAT, 0, member->coordinator);
    body->group_id = member->name;
    body->member_id = body->process_id = slice_of(member->id);
    body->rebalance_timeout_ms = REBALANCE_MS;
    body->topology = client_call_take(&all->call, sizeof *body->topology);
    COMBINED_ONE(all, body->topology->subtopologies)->subtopology_id = slice_of("0");
    body->topology->subtopologies->source_topics = member->topics;
    body->topology->subtopologies->source_topics_count = member->topic_count;
    body->active_tasks = body->standby_tasks = body->warmup_tasks =
        client_call_take(&all->call, sizeof *body->active_tasks);
    const struct streams_group_heartbeat_response *response = combined_call(all);
    member->epoch = response == NULL || response->error_code != 0 ? 0 : response->member_epoch;
    return member->epoch > 0;
}

static bool share_join(struct member *member)
{
    struct share_group_heartbeat_request *body =
        combined_open(member->all, API_SHARE_GROUP_HEARTBEAT, 1, member->coordinator);
    body->group_id = member->name;
    body->member_id = slice_of(member->id);
    body->subscribed_topic_names = member->topics;
    body->subscribed_topic_names_count = member->topic_count;
    const struct share_group_heartbeat_response *response = combined_call(member->all);
    return response != NULL && response->error_code == 0;
}

/* ---- positions ---- */

/* The first record below the offset that the group has yet to get; NULL: there is none. */
static const struct combined_record *first_missed(const struct combined *all,
                                                  enum combined_group group,
                                                  const struct combined_log *log, int64_t offset)
{
    for (uint32_t i = 0; (log->readers >> group & 1) != 0 && i < all->record_count; i++) {
        const struct combined_record *record = &all->records[i];
        if (record->log == log && record->is_live && (record->got >> group & 1) == 0 &&
            !record->has_expired && record->offset < offset &&
            (record->offset < log->reused_from || record->offset >= log->reused_to))
            return record;
    }
    return NULL;
}

static bool position_fetch(struct member *member, const struct combined_log *log,
                           int64_t *ret_offset)
{
    struct combined *all = member->all;
    struct offset_fetch_request *body =
        combined_open(all, API_OFFSET_FETCH, 7, member->coordinator);
    body->group_id = member->name;
    COMBINED_ONE(all, body->topics)->name = slice_of(log->topic);
    *COMBINED_ONE(all, body->topics->partition_indexes) = log->partition;
    const struct offset_fetch_response *response = combined_call(all);
    if (response == NULL || response->error_code != 0 ||
        response->topics->partitions->error_code != 0)
        return false;
    int64_t offset = response->topics->partitions->committed_offset;
    *ret_offset = offset < 0 ? 0 : offset;
    return true;
}

static void log_consume(struct member *member, struct combined_log *log)
{
    struct combined *all = member->all;
    const char *name = combined_group_names[member->group];
    int64_t position;
    if (!position_fetch(member, log, &position))
        return;
    struct combined_reading reading = {
        .offset = position, .leader_epoch = -1, .groups = 1U << member->group};
    if (!combined_read(all, log, &reading))
        return;
    cluster_say(all->cluster, "combined: %s reads %s-%d from %" PRId64 " to %" PRId64, name,
                log->topic, log->partition, position, reading.offset);
    const struct combined_record *missed = first_missed(all, member->group, log, reading.offset);
    if (missed != NULL)
        combined_record_fail(all, missed, "is passed by the group ", name);
    if (reading.offset == position)
        return;
    struct offset_commit_request *body =
        combined_open(all, API_OFFSET_COMMIT, 9, member->coordinator);
    body->group_id = member->name;
    body->generation_id_or_member_epoch = member->epoch;
    body->member_id = slice_of(member->id);
    COMBINED_ONE(all, body->topics)->name = slice_of(log->topic);
    offset_commit_request_partition_init(COMBINED_ONE(all, body->topics->partitions));
    body->topics->partitions->partition_index = log->partition;
    body->topics->partitions->committed_offset = reading.offset;
    body->topics->partitions->committed_leader_epoch =
        all->commits_epochs ? reading.leader_epoch : -1;
    const struct offset_commit_response *response = combined_call(all);
    if (response != NULL && response->topics->partitions->error_code == 0)
        all->positioned |= reading.groups;
}

/* ---- the share group ---- */

struct acquired {
    int32_t leader;
    struct uuid topic_id;
    struct share_acknowledge_request_acknowledgement_batch ranges[RANGES_MAX];
    uint32_t count;
};

static void share_acquire(struct member *member, const struct combined_log *log,
                          struct acquired *acquired)
{
    static int8_t accept = ACCEPT;
    struct combined *all = member->all;
    struct share_fetch_request *body = combined_open(all, API_SHARE_FETCH, 1, acquired->leader);
    body->group_id = member->name;
    body->member_id = slice_of(member->id);
    body->max_wait_ms = 50;
    body->min_bytes = 1;
    body->max_records = body->batch_size = RANGES_MAX / 2;
    COMBINED_ONE(all, body->topics)->topic_id = acquired->topic_id;
    COMBINED_ONE(all, body->topics->partitions)->partition_index = log->partition;
    const struct share_fetch_response *response = combined_call(all);
    if (response == NULL || response->responses_count == 0)
        return;
    const struct share_fetch_response_partition_data *data = response->responses->partitions;
    ASSERT(data->acquired_records_count <= RANGES_MAX);
    for (uint32_t i = 0; i < data->acquired_records_count; i++) {
        const struct share_fetch_response_acquired_records *range = &data->acquired_records[i];
        struct combined_sight sight = {.from_offset = range->first_offset,
                                       .to_offset = range->last_offset + 1,
                                       .groups = 1U << READER_SHARE};
        cluster_say(all->cluster, "combined: share reads %s-%d from %" PRId64 " to %" PRId64,
                    log->topic, log->partition, sight.from_offset, sight.to_offset);
        combined_batches_note(all, data->records.data, &sight);
        acquired->ranges[acquired->count++] =
            (struct share_acknowledge_request_acknowledgement_batch){
                .first_offset = range->first_offset,
                .last_offset = range->last_offset,
                .acknowledge_types = &accept,
                .acknowledge_types_count = 1};
    }
}

static void share_consume(struct member *member, struct combined_log *log)
{
    struct combined *all = member->all;
    struct acquired acquired = {.count = 0};
    acquired.leader = combined_leader(all, log, &acquired.topic_id);
    if (acquired.leader >= 0)
        share_acquire(member, log, &acquired);
    if (acquired.count == 0)
        return;
    struct share_acknowledge_request *body =
        combined_open(all, API_SHARE_ACKNOWLEDGE, 1, acquired.leader);
    body->group_id = member->name;
    body->member_id = slice_of(member->id);
    body->share_session_epoch = SESSION_CLOSES;
    COMBINED_ONE(all, body->topics)->topic_id = acquired.topic_id;
    COMBINED_ONE(all, body->topics->partitions)->partition_index = log->partition;
    body->topics->partitions->acknowledgement_batches = acquired.ranges;
    body->topics->partitions->acknowledgement_batches_count = acquired.count;
    const struct share_acknowledge_response *response = combined_call(all);
    if (response != NULL && response->responses_count == 1 &&
        response->responses->partitions->error_code == 0)
        all->positioned |= 1U << READER_SHARE;
}

/* ---- all of them ---- */

void combined_consume(struct combined *all, enum combined_group group)
{
    static bool (*const joins[READERS])(struct member * member) = {classic_join, consumer_join,
                                                                   streams_join, share_join};
    const char *name = combined_group_names[group];
    struct member member = {.all = all,
                            .group = group,
                            .name = slice_of(name),
                            .coordinator = combined_coordinator(all, name, false),
                            .id = "AAAAAAAAAAAAAAAAAAAAAQ"};
    for (int i = 0; i < LOG_LATE; i++)
        if (all->logs[i].partition == 0)
            member.topics[member.topic_count++] = slice_of(all->logs[i].topic);
    if (member.coordinator < 0 || !joins[group](&member))
        return;
    for (int i = 0; i < LOG_LATE; i++)
        if ((all->logs[i].readers >> group & 1) != 0)
            (group == READER_SHARE ? share_consume : log_consume)(&member, &all->logs[i]);
    if (group == READER_CLASSIC && !combined_chance(all, 4))
        classic_leave(&member);
}

static void log_drain(struct combined *all, enum combined_group group, struct combined_log *log)
{
    int64_t end_ms = cluster_now_ms(all->cluster) + COMBINED_PATIENCE_MS;
    for (int64_t pause_ms = 0;; pause_ms += 10) {
        const struct combined_record *missed = first_missed(all, group, log, INT64_MAX);
        if (missed == NULL)
            return;
        if (cluster_now_ms(all->cluster) > end_ms)
            combined_record_fail(all, missed, "never comes to the group ",
                                 combined_group_names[group]);
        combined_pass(all, pause_ms);
        combined_consume(all, group);
        if (group == READER_SHARE) /* A share fetch does not tell where the log starts. */
            (void)combined_read(all, log, &(struct combined_reading){.offset = log->end_offset});
    }
}

void combined_groups_drain(struct combined *all)
{
    (void)combined_transaction_end(all);
    for (enum combined_group group = 0; group < READERS; group++)
        for (int i = 0; i < LOG_LATE; i++)
            log_drain(all, group, &all->logs[i]);
}
