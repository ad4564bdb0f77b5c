/* SPDX-License-Identifier: Apache-2.0 */
/* What an answer says of each partition: records are checked, on the pool when they are many, then
 * appended; logs that part are cut; refusals are waited out.
 *
 *   arrived: few --checked at once--.
 *            many ------------------+--> landed, in order --many: the pool--> appended --> vote
 *                 '--> the next is asked for ahead
 *
 * While parts wait to be appended nothing else is done with their partition. What an answer asks
 * for then (to cut, to begin anew, to wait) it will ask for again: what is ahead is given up, and
 * the partition is named anew once its parts have ended. */
#include "base/assertion.h"
#include "base/prefetch.h"
#include "partition/prefetch.h"
#include "partition/producer_expiry.h"
#include "partition/stale_producers.h"
#include "record/codec_turn.h"
#include "replicate/core/fetcher_state.h"

/* ---- truncations ---- */

static void truncating_end(struct fetched *fetched, enum error error)
{
    fetched->fetcher->fetchers->truncations--;
    ASSERT(fetched->state == FETCHED_TRUNCATING);
    fetched->state = FETCHED_FETCHING;
    if (fetched_release(fetched))
        return;
    if (error != ERROR_NONE)
        fetched_fail(fetched, error);
    else
        fetched_announce(fetched);
}

static void truncation_done(struct partition_truncation *truncation)
{
    truncating_end(container_of(truncation, struct fetched, truncation), truncation->error);
}

static void truncation_prepare(struct fetched *fetched)
{
    ASSERT(fetched->parts == 0);
    fetched->state = FETCHED_TRUNCATING;
    fetched->awaited = false;
    list_remove(&fetched->link);
    fetched->fetcher->fetchers->truncations++;
    fetched->truncation = (struct partition_truncation){.done = truncation_done};
}

static void out_of_range(struct fetched *fetched,
                         const struct replica_fetch_response_replica_partition *answer)
{
    struct partition_position position = {0};
    enum error error = partition_position(fetched->partition, &position);
    int64_t start = answer->log_start_offset;
    /* Between the leader's start and end its log knows nothing of our last epoch: no place where
     * the logs agree can be found, and nothing of ours is thrown away for a guess. */
    bool above = position.last_epoch < 0 && position.end_offset > answer->diverging_end_offset;
    if (error == ERROR_NONE && (start < 0 || (position.end_offset >= start && !above)))
        error = ERROR_OFFSET_OUT_OF_RANGE;
    if (error != ERROR_NONE) {
        fetched_fail(fetched, error);
        return;
    }
    truncation_prepare(fetched);
    partition_reset_replica(fetched->partition, fetched->leader_epoch, start, &fetched->truncation);
}

static void caught_up(struct partition_catch_up *catch_up)
{
    truncating_end(container_of(catch_up, struct fetched, catch_up), catch_up->error);
}

static void moved_to_bucket(struct fetched *fetched,
                            const struct replica_fetch_response_replica_partition *answer)
{
    truncation_prepare(fetched);
    fetched->catch_up = (struct partition_catch_up){.partition = fetched->partition,
                                                    .leader_epoch = fetched->leader_epoch,
                                                    .start_offset = answer->log_start_offset,
                                                    .local_start = answer->diverging_end_offset,
                                                    .done = caught_up};
    partition_catch_up(&fetched->catch_up);
}

/* ---- records ---- */

static void batches_check(struct codec_context *codec, struct slice records,
                          struct partition_batches *ret_batches, enum error *ret_error)
{
    codec_turn_begin();
    *ret_error = partition_batches_check(records.data, records.size, codec, ret_batches);
    codec_turn_end();
}

static size_t records_bytes(const struct replica_fetch_response *response, uint32_t *ret_count)
{
    size_t bytes = 0;
    *ret_count = 0;
    for (uint32_t i = 0; i < response->topics_count; i++) {
        for (uint32_t k = 0; k < response->topics[i].partitions_count; k++)
            bytes += response->topics[i].partitions[k].records.data.size;
        *ret_count += response->topics[i].partitions_count;
    }
    return bytes;
}

void flight_check_early(struct call *call)
{
    struct flight *flight = container_of(call, struct flight, call);
    const struct replica_fetch_response *response = call->response;
    uint32_t count;
    size_t bytes = records_bytes(response, &count);
    if (bytes == 0 || bytes > flight->early_bytes_max)
        return;
    flight->early = arena_allocate_array(&call->arena, count, sizeof *flight->early);
    if (flight->early == NULL)
        return; /* The pool tries again. */
    for (uint32_t i = 0; i < response->topics_count; i++) {
        const struct replica_fetch_response_replica_topic *topic = &response->topics[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            struct early_check *early = &flight->early[flight->early_count++];
            *early = (struct early_check){0};
            batches_check(&flight->lane->early_codec, topic->partitions[k].records.data,
                          &early->batches, &early->error);
        }
    }
    codec_context_trim(&flight->lane->early_codec);
}

void flight_early_done(struct flight *flight)
{
    for (uint32_t i = 0; i < flight->early_count; i++)
        partition_batches_done(&flight->early[i].batches);
    flight->early = NULL;
    flight->early_count = 0;
}

static void parts_check(struct flight *flight)
{
    for (uint32_t i = 0; i < flight->parts_count; i++) {
        struct flight_part *part = &flight->parts[i];
        batches_check(&flight->lane->pool_codec, part->records, &part->batches, &part->error);
    }
    codec_context_trim(&flight->lane->pool_codec);
}

/* Nothing more of what is on its way counts; the partition is named anew after its parts. */
static void ahead_give_up(struct fetched *fetched)
{
    ASSERT(fetched->state == FETCHED_CHECKING);
    ASSERT(fetched->parts > 0);
    fetched->ahead_offset = -1;
    fetched->awaited = false;
    fetched->renewed = true;
    list_remove(&fetched->link);
}

/* Whether the part is still what comes next in its partition's log. */
static enum error part_check(const struct flight_part *part)
{
    struct partition_position position;
    enum error error = part->error;
    /* Not even one whole batch: the leader gives at least that. */
    if (error == ERROR_NONE && part->batches.count == 0)
        error = ERROR_CORRUPT_MESSAGE;
    if (error == ERROR_NONE)
        error = partition_position(part->fetched->partition, &position);
    /* A gap would be taken for one that compaction has left. */
    if (error == ERROR_NONE && position.end_offset != part->from_offset)
        error = ERROR_OFFSET_OUT_OF_RANGE;
    return error;
}

static void part_succeed(struct flight_part *part)
{
    struct fetched *fetched = part->fetched;
    throttle_spend(fetched, part->batches.size);
    fetched_succeed(fetched);
    fetched->leader_high_watermark = part->high_watermark;
}

/* The part is in the log, or `error` says why not. */
static void part_end(struct flight_part *part, enum error error)
{
    struct fetched *fetched = part->fetched;
    ASSERT(fetched->parts > 0);
    fetched->parts--;
    if (fetched_release(fetched))
        return;
    bool silent = false;
    if (part->life == fetched->life) {
        ASSERT(fetched->state == FETCHED_CHECKING);
        if (error == ERROR_NONE)
            error = partition_replica_high_watermark(fetched->partition, fetched->leader_epoch,
                                                     part->high_watermark, part->log_start_offset);
        if (error == ERROR_CORRUPT_MESSAGE)
            fetched->unsound_offset = part->from_offset;
        if (error != ERROR_NONE) {
            fetched_fail(fetched, error);
            return;
        }
        partition_producers_expire_below(fetched->partition, part->expired_offset);
        part_succeed(part);
        const struct batch_facts *last = &part->batches.facts[part->batches.count - 1];
        int64_t end_offset = batch_last_offset(&last->header) + 1;
        bool votes = partition_config(fetched->partition)->durability != PARTITION_FSYNC;
        fetched_urge(fetched, votes ? URGENCY_VOTE : URGENCY_NEXT_RECORDS, end_offset);
        silent = fetched_vote_can_wait(fetched, end_offset);
    }
    if (fetched->state != FETCHED_CHECKING)
        return;
    if (fetched->parts == 0) {
        fetched->state = FETCHED_FETCHING;
        fetched->ahead_offset = -1; /* There the log ends now. */
        if (!fetched->awaited)      /* No records are under way in the old lane. */
            fetched->lane = fetched_next_lane(fetched);
    }
    if (fetched_may_be_named(fetched) && !silent)
        fetched_announce(fetched);
}

static void landed_proceed(struct fetch_lane *lane);

/* All parts have ended. */
static void landed_end(struct flight *flight)
{
    for (uint32_t i = 0; i < flight->parts_count; i++)
        partition_batches_done(&flight->parts[i].batches);
    flight->parts_count = 0;
    flight->landed = false;
    flight->checked = false;
    list_remove(&flight->link);
    if (!flight->waited)
        return; /* flight_landed lets go of the rest. */
    call_done(&flight->call);
    arena_done(&flight->arena);
}

static void part_appended(struct partition_replica_append *append)
{
    struct flight_part *part = container_of(append, struct flight_part, append);
    struct flight *flight = part->flight;
    struct fetch_lane *lane = flight->lane;
    part_end(part, append->error);
    if (--flight->parts_left > 0)
        return;
    landed_end(flight);
    landed_proceed(lane);
    fetch_lane_wake(lane);
}

static void part_begin(struct flight_part *part)
{
    struct fetched *fetched = part->fetched;
    enum error error = ERROR_NONE;
    bool current = !fetched->gone && part->life == fetched->life;
    if (current)
        error = part_check(part);
    if (!current || error != ERROR_NONE) {
        part_end(part, error);
        return;
    }
    partition_copy_note(fetched->partition, &part->batches, part->high_watermark);
    partition_purge_source_told(
        fetched->partition, (struct purge_source){part->purged_offset, part->cleaned_offset,
                                                  part->log_start_offset, part->high_watermark});
    part->flight->parts_left++;
    part->append = (struct partition_replica_append){.done = part_appended};
    partition_append_replica(fetched->partition, fetched->leader_epoch, &part->batches,
                             &part->append);
}

/* False: parts are being appended, and part_appended goes on. */
static bool parts_begin(struct flight *flight)
{
    struct partition_prefetch group;
    partition_prefetch_begin(&group, PREFETCH_TO_APPEND);
    for (uint32_t i = 0; i < flight->parts_count; i++)
        (void)partition_prefetch_add(&group, flight->parts[i].fetched->partition);
    partition_prefetch_finish(&group);
    flight->parts_left = 1; /* Ours, until all are begun. */
    for (uint32_t i = 0; i < flight->parts_count; i++)
        part_begin(&flight->parts[i]);
    return --flight->parts_left == 0;
}

static void checking_run(struct work *work)
{
    parts_check(container_of(work, struct flight, work));
}

static void checking_done(struct work *work)
{
    struct flight *flight = container_of(work, struct flight, work);
    struct fetch_lane *lane = flight->lane;
    flight->checking = false;
    flight->checked = true;
    landed_proceed(lane);
    fetch_lane_wake(lane);
}

/* One after the other: what was asked for later is of use only behind what was asked for before. */
static void landed_proceed(struct fetch_lane *lane)
{
    while (!list_empty(&lane->landed)) {
        struct flight *flight = container_of(lane->landed.next, struct flight, link);
        if (flight->checking || flight->parts_left > 0)
            return;
        if (!flight->checked) {
            flight->checking = true;
            flight->work = (struct work){.run = checking_run, .done = checking_done};
            executor_work_as(lane->fetcher->fetchers->options.executor, WORK_LOG, &flight->work);
            return;
        }
        if (!parts_begin(flight))
            return;
        landed_end(flight);
    }
}

/* What is behind the records, as their headers have it; nothing is believed but where to ask. */
static void ahead_look(struct fetched *fetched, struct slice records)
{
    size_t at = 0;
    fetched->ahead_offset = -1;
    while (records.size - at >= BATCH_HEADER_BYTES) {
        struct batch_header header;
        if (batch_header_peek(records.data + at, records.size - at, &header) != ERROR_NONE ||
            header.size > records.size - at)
            break;
        if (header.base_offset < 0 || header.last_offset_delta < 0 ||
            header.base_offset > INT64_MAX - INT32_MAX - 1 ||
            batch_last_offset(&header) < fetched->asked_offset)
            break;
        fetched->ahead_offset = batch_last_offset(&header) + 1;
        fetched->ahead_epoch = header.leader_epoch;
        at += header.size;
    }
}

static void part_add(struct flight *flight, struct fetched *fetched,
                     const struct replica_fetch_response_replica_partition *answer,
                     struct early_check *early)
{
    struct flight_part *part = &flight->parts[flight->parts_count++];
    *part = (struct flight_part){
        .flight = flight,
        .fetched = fetched,
        .life = fetched->life,
        .from_offset = fetched->asked_offset,
        .records = answer->records.data,
        .high_watermark = answer->high_watermark,
        .log_start_offset = answer->log_start_offset,
        .expired_offset = answer->expired_offset,
        .purged_offset = answer->purged_offset,
        .cleaned_offset = answer->cleaned_offset,
    };
    if (early != NULL) {
        part->batches = early->batches;
        part->error = early->error;
        early->batches = (struct partition_batches){0};
    }
    /* A limited copy has its own lane, and must not make the others wait for new connections. */
    if (!partition_copy_is_limited(fetched->partition))
        fetch_lanes_count(fetched->fetcher, part->records.size);
    fetched->parts++;
    fetched->state = FETCHED_CHECKING;
    fetched->awaited = false;
    fetched->ahead_offset = -1;
    list_remove(&fetched->link);
    /* A throttled one pays for what it has first, and one that is to move has to come to rest. */
    bool waits = early == NULL || !list_empty(&flight->lane->landed);
    if (waits && throttle_current(fetched) == FETCH_FREE &&
        fetched_next_lane(fetched) == fetched->lane)
        ahead_look(fetched, answer->records.data);
    if (fetched_may_be_named(fetched))
        fetched_announce(fetched);
}

/* ---- answers ---- */

/* Whether the answer is one to what was last asked, and not to an earlier life of the partition. */
static struct fetched *fetched_for(struct flight *flight, const struct uuid *topic_id,
                                   const struct replica_fetch_response_replica_partition *answer)
{
    struct partition_key key = {.topic_id = *topic_id, .index = answer->partition_index};
    struct fetched *fetched = fetched_find(flight->lane->fetcher, &key);
    if (fetched == NULL || fetched->lane != flight->lane ||
        fetched->leader_epoch != answer->leader_epoch || !fetched_may_be_named(fetched) ||
        !fetched->awaited || flight->number < fetched->named_number)
        return NULL;
    return fetched;
}

static void answer_take(struct flight *flight, const struct uuid *topic_id,
                        const struct replica_fetch_response_replica_partition *answer,
                        struct early_check *early)
{
    struct fetched *fetched = fetched_for(flight, topic_id, answer);
    if (fetched == NULL)
        return;
    enum error error = answer->error_code == 0 ? ERROR_NONE : error_from_kafka(answer->error_code);
    bool acts = error != ERROR_NONE || answer->diverging_epoch >= 0;
    if (!acts)
        partition_purge_limit_told(fetched->partition, answer->purge_limit);
    if (acts && fetched->parts > 0) {
        ahead_give_up(fetched);
    } else if (error == ERROR_OFFSET_OUT_OF_RANGE) {
        out_of_range(fetched, answer);
    } else if (error == ERROR_OFFSET_MOVED_TO_TIERED_STORAGE) {
        moved_to_bucket(fetched, answer);
    } else if (error != ERROR_NONE) {
        fetched_fail(fetched, error);
    } else if (answer->diverging_epoch >= 0) {
        struct partition_divergence divergence = {.epoch = answer->diverging_epoch,
                                                  .end_offset = answer->diverging_end_offset,
                                                  .leader_end_offset = answer->log_end_offset};
        truncation_prepare(fetched);
        partition_truncate_replica(fetched->partition, fetched->leader_epoch, divergence,
                                   &fetched->truncation);
    } else if (fetched->parts == 0 &&
               partition_may_have_stale_producers(fetched->partition, answer->log_start_offset)) {
        truncation_prepare(fetched);
        fetched->renewed = true; /* The leader must send this answer's records again. */
        partition_drop_stale_producers(fetched->partition, fetched->leader_epoch,
                                       &fetched->truncation);
    } else if (answer->records.data.size > 0) {
        part_add(flight, fetched, answer, early);
    } else {
        error = partition_replica_high_watermark(fetched->partition, fetched->leader_epoch,
                                                 answer->high_watermark, answer->log_start_offset);
        if (error != ERROR_NONE)
            fetched_fail(fetched, error);
        else
            fetched_succeed(fetched);
    }
}

static void answers_prefetch(struct fetcher *fetcher, const struct replica_fetch_response *response)
{
    const struct fetched *found[PREFETCH_PARTITIONS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < response->topics_count; i++) {
        const struct replica_fetch_response_replica_topic *topic = &response->topics[i];
        for (uint32_t k = 0; k < topic->partitions_count && count < PREFETCH_PARTITIONS_MAX; k++) {
            struct partition_key key = {topic->topic_id, topic->partitions[k].partition_index};
            found[count] = fetched_find(fetcher, &key);
            prefetch(found[count++], offsetof(struct fetched, timer));
        }
    }
    struct partition_prefetch group;
    partition_prefetch_begin(&group, PREFETCH_TO_READ);
    for (uint32_t i = 0; i < count; i++)
        (void)partition_prefetch_add(&group, found[i] == NULL ? NULL : found[i]->partition);
    partition_prefetch_finish(&group);
}

void flight_take(struct flight *flight, const struct replica_fetch_response *response)
{
    struct fetch_lane *lane = flight->lane;
    uint32_t count;
    flight->bytes = records_bytes(response, &count);
    if (flight->bytes > 0)
        lane->answer_bytes = flight->bytes;
    fetch_lanes_fit(lane->fetcher);
    ASSERT(flight->parts_count == 0);
    ASSERT(!flight->landed);
    flight->parts = arena_allocate_array(&flight->call.arena, count, sizeof *flight->parts);
    if (flight->parts == NULL && count > 0) {
        fetcher_restart(lane->fetcher, true);
        return;
    }
    answers_prefetch(lane->fetcher, response);
    uint32_t number = 0;
    for (uint32_t i = 0; i < response->topics_count; i++) {
        const struct replica_fetch_response_replica_topic *topic = &response->topics[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++, number++)
            answer_take(flight, &topic->topic_id, &topic->partitions[k],
                        flight->early == NULL ? NULL : &flight->early[number]);
    }
    if (flight->parts_count == 0)
        return;
    flight->landed = true;
    flight->checked = flight->early != NULL;
    flight->waited = false;
    list_push(&lane->landed, &flight->link);
    landed_proceed(lane);
    flight->waited = flight->landed;
}
