/* SPDX-License-Identifier: Apache-2.0 */
/* A consumer group and a share group that move from one cluster to the other. Checked:
 *
 *   a group finds the position that it stored last, on whichever side that was
 *   after a switch without the source it skips no work
 *
 * The ledger shows that both logs are equal, so such a group gets each record once. */
#include "sim/mirrors.h"

#include "wire/api_alter_share_group_offsets.h"
#include "wire/api_consumer_group_heartbeat.h"
#include "wire/api_describe_share_group_offsets.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_fetch.h"
#include "wire/api_share_group_heartbeat.h"

#include <inttypes.h>

const char *const mirroring_group_names[MIRRORING_GROUPS] = {"readers", "queue"};

static void *group_open(struct side *side, enum mirroring_group group, int16_t key, int16_t version)
{
    return side_open(side, key, version,
                     side_coordinator(side, mirroring_group_names[group], false));
}

static bool readers_fetch(struct side_log *log, int64_t *ret_offset)
{
    struct side *side = log->side;
    struct offset_fetch_request *body = group_open(side, READERS, API_OFFSET_FETCH, 7);
    body->group_id = slice_of(mirroring_group_names[READERS]);
    SIDE_ONE(side, body->topics)->name = slice_of(log->topic);
    *SIDE_ONE(side, body->topics->partition_indexes) = log->partition;
    const struct offset_fetch_response *response = side_call(side);
    if (response == NULL || response->error_code != 0 ||
        response->topics->partitions->error_code != 0)
        return false;
    *ret_offset = response->topics->partitions->committed_offset;
    return true;
}

static bool readers_store(struct side_log *log, int64_t offset)
{
    struct side *side = log->side;
    struct offset_commit_request *body = group_open(side, READERS, API_OFFSET_COMMIT, 9);
    body->group_id = slice_of(mirroring_group_names[READERS]);
    SIDE_ONE(side, body->topics)->name = slice_of(log->topic);
    offset_commit_request_partition_init(SIDE_ONE(side, body->topics->partitions));
    body->topics->partitions->partition_index = log->partition;
    body->topics->partitions->committed_offset = offset;
    if (offset > 0 && log->cells[offset - 1].hash != 0)
        body->topics->partitions->committed_leader_epoch = log->cells[offset - 1].leader_epoch;
    const struct offset_commit_response *response = side_call(side);
    return response != NULL && response->topics->partitions->error_code == 0;
}

static bool queue_fetch(struct side_log *log, int64_t *ret_offset)
{
    struct side *side = log->side;
    struct describe_share_group_offsets_request *body =
        group_open(side, QUEUE, API_DESCRIBE_SHARE_GROUP_OFFSETS, 0);
    SIDE_ONE(side, body->groups)->group_id = slice_of(mirroring_group_names[QUEUE]);
    SIDE_ONE(side, body->groups->topics)->topic_name = slice_of(log->topic);
    *SIDE_ONE(side, body->groups->topics->partitions) = log->partition;
    const struct describe_share_group_offsets_response *response = side_call(side);
    if (response == NULL || response->groups->error_code != 0 ||
        response->groups->topics->partitions->error_code != 0)
        return false;
    *ret_offset = response->groups->topics->partitions->start_offset;
    return true;
}

static bool queue_store(struct side_log *log, int64_t offset)
{
    struct side *side = log->side;
    struct alter_share_group_offsets_request *body =
        group_open(side, QUEUE, API_ALTER_SHARE_GROUP_OFFSETS, 0);
    body->group_id = slice_of(mirroring_group_names[QUEUE]);
    SIDE_ONE(side, body->topics)->topic_name = slice_of(log->topic);
    SIDE_ONE(side, body->topics->partitions)->partition_index = log->partition;
    body->topics->partitions->start_offset = offset;
    const struct alter_share_group_offsets_response *response = side_call(side);
    return response != NULL && response->error_code == 0 &&
           response->responses->partitions->error_code == 0;
}

bool side_position_fetch(struct side_log *log, enum mirroring_group group, int64_t *ret_offset)
{
    return (group == READERS ? readers_fetch : queue_fetch)(log, ret_offset);
}

bool side_position_check(struct side_log *log, enum mirroring_group group)
{
    const struct position *position = &log->positions[group];
    int64_t offset;
    if (!side_position_fetch(log, group, &offset))
        return false;
    if (log->inherited[group] == POSITION_UNREAD)
        log->inherited[group] = offset;
    if (offset < position->min || (offset > position->max && offset > log->deleted_to))
        cluster_fail(log->side->cluster,
                     "%s-%d: the group %s is at %" PRId64 ", and not from %" PRId64 " to %" PRId64,
                     log->topic, log->partition, mirroring_group_names[group], offset,
                     position->min, position->max);
    return true;
}

bool side_consume(struct side_log *log, enum mirroring_group group)
{
    struct position *position = &log->positions[group];
    if (!side_position_check(log, group))
        return false;
    int64_t from = position->max < 0 ? 0 : position->max;
    int64_t offset = from >= log->end || one_in(log->side->all, 2)
                         ? log->end
                         : random_between(&log->side->all->random, from, log->end);
    for (int64_t at = offset; at > 0 && log->passed_ticks[group][at] == 0; at--)
        log->passed_ticks[group][at] = log->side->all->tick + 1;
    bool is_stored = (group == READERS ? readers_store : queue_store)(log, offset);
    cluster_say(log->side->cluster, "%s-%d: %s stores %" PRId64 "%s", log->topic, log->partition,
                mirroring_group_names[group], offset, is_stored ? "" : " in vain");
    if (is_stored || offset < position->min)
        position->min = offset;
    if (is_stored || offset > position->max)
        position->max = offset;
    return is_stored;
}

/* A job stores a position after its results. They may be any records that were done by then. */
static void results_expect(const struct side_log *log, enum mirroring_group group)
{
    const struct side *side = log->side;
    int64_t position = log->inherited[group];
    if (position <= log->deleted_to)
        return;
    mirroring_met(MET_WORK_REPEATED, position < twin_of(log)->positions[group].min);
    for (uint32_t serial = 1; serial < side->all->record_count; serial++) {
        const struct mirroring_record *record = &side->all->records[serial];
        const struct side_log *results = &side->logs[record->log];
        if (record->side == side || record->done_tick == 0 ||
            record->done_tick >= twin_of(log)->passed_ticks[group][position] ||
            record->offset < twin_of(results)->deleted_to)
            continue;
        if (record->fate != WRITE_COMMITTED || record->offset >= side_note(results).offset)
            cluster_fail(side->cluster,
                         "%s-%d: the group %s is at %" PRId64 ", but its result %s-%d@%" PRId64
                         " is lost",
                         log->topic, log->partition, mirroring_group_names[group], position,
                         results->topic, results->partition, record->offset);
    }
}

void side_work_judge(struct side *side)
{
    logs_for_each(log, side)
    {
        for (enum mirroring_group group = 0; group < MIRRORING_GROUPS; group++) {
            SIDE_AWAIT(side, side_position_check(log, group), "a position cannot be read");
            results_expect(log, group);
        }
    }
}

static bool is_answered(int16_t code, bool joins)
{
    return code == 0 || (!joins && code == error_to_kafka(ERROR_UNKNOWN_MEMBER_ID));
}

bool side_member(struct side *side, enum mirroring_group group, bool joins)
{
    struct slice topic = slice_of(side->logs[EVENTS_0].topic);
    struct slice member = slice_of("AAAAAAAAAAAAAAAAAAAAAQ");
    if (group == QUEUE) {
        struct share_group_heartbeat_request *body =
            group_open(side, group, API_SHARE_GROUP_HEARTBEAT, 1);
        body->group_id = slice_of(mirroring_group_names[group]);
        body->member_id = member;
        body->member_epoch = joins ? 0 : -1;
        *SIDE_ONE(side, body->subscribed_topic_names) = topic;
        const struct share_group_heartbeat_response *response = side_call(side);
        return response != NULL && is_answered(response->error_code, joins);
    }
    struct consumer_group_heartbeat_request *body =
        group_open(side, group, API_CONSUMER_GROUP_HEARTBEAT, 1);
    body->group_id = slice_of(mirroring_group_names[group]);
    body->member_id = member;
    body->member_epoch = joins ? 0 : -1;
    body->rebalance_timeout_ms = MIRRORING_CALL_MS;
    *SIDE_ONE(side, body->subscribed_topic_names) = topic;
    body->topic_partitions = client_call_take(&side->call, sizeof *body->topic_partitions);
    const struct consumer_group_heartbeat_response *response = side_call(side);
    return response != NULL && is_answered(response->error_code, joins);
}
