/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the batches of an answer outside the monitor, and hands each partition its part. */
#include "foreign/fetched.h"
#include "mirror/copy/copying.h"

#include <stdio.h>

typedef struct fetch_response_partition_data partition_data;

/* An answer to a Fetch, until its batches are written. */
struct pulled {
    struct puller *puller;
    struct work work;
    struct buffer *frame; /* Counted. */
    int64_t bytes;
    size_t holds;
    struct answer_part parts[]; /* In the order of the response. */
};

static void pulled_release(struct pulled *answer)
{
    if (--answer->holds > 0)
        return;
    answer->puller->answer_count--;
    puller_schedule(answer->puller);
    buffer_unref(answer->frame);
    memory_free(answer);
}

void answer_part_release(struct answer_part *part)
{
    list_remove(&part->link);
    check_done(part);
    pulled_release(part->answer);
}

/* NULL: the answer does not count for that partition. */
static struct copying *addressee_of(struct puller *puller, struct slice name, const struct uuid *id,
                                    int32_t partition)
{
    const struct catalog *catalog = puller->source->broker->catalog;
    const struct catalog_topic *theirs =
        name.size > 0 ? catalog_topic_find(catalog, name) : catalog_topic_find_id(catalog, id);
    const struct catalog_topic *own =
        theirs == NULL
            ? NULL
            : catalog_topic_find(puller->copier->broker->catalog, slice_of(theirs->name));
    struct copying *copying = own == NULL ? NULL : copier_find(puller->copier, own->id, partition);
    if (copying == NULL || copying->puller != puller || !copying->is_asked)
        return NULL;
    copying->is_asked = false; /* It may be named twice. */
    return copying;
}

/* The broker may have restarted, or a topic may have been made anew, since the comparison. */
static void outdated_dismiss(struct puller *puller)
{
    struct broker *source = puller->source->broker;
    uint64_t view = fetch_view(source, puller->node_id);
    bool have_topics_changed = puller->topics_version != catalog_topics_version(source->catalog);
    puller->topics_version = catalog_topics_version(source->catalog);
    list_each_safe(struct copying, copying, &puller->copyings, puller_link) {
        if (copying->replica.view != view)
            route_fail(copying, ERROR_NETWORK);
        else if (have_topics_changed &&
                 catalog_topic_find_id(source->catalog, &copying->source_id) == NULL)
            route_fail(copying, ERROR_UNKNOWN_TOPIC_ID);
    }
}

/* ---- ListOffsets ---- */

/* An offset that is out of range lies below the source's start, or the source lacks it. */
static void start_take(struct copying *copying, int64_t start)
{
    int64_t offset = copying->asked.fetch_offset;
    copying->is_out_of_range = false;
    if (!copying_is_verified(copying)) {
        if (start > offset)
            compare_starts(copying, start);
        else
            compare_lacks(copying, INT64_MAX);
    } else if (start > offset) {
        copying->asked.fetch_offset = start;
        copying->asked.last_fetched_epoch = -1;
        copying->skips = copying->puller->is_session_stale = true;
    } else if (offset > 0 && (offset == start || offset == copying->offsets.log_start_offset)) {
        compare_again(copying, offset - 1); /* No batch is left to compare. */
    } else {
        route_fail(copying, ERROR_OFFSET_OUT_OF_RANGE);
    }
}

static void offset_take(struct copying *copying, int64_t offset)
{
    if (copying->is_out_of_range && offset >= 0 && offset < INT64_MAX / 2) {
        start_take(copying, offset);
    } else if (!copying->is_out_of_range && copying->gap == GAP_ASKED) {
        copying->gap = offset == -1 ? GAP_CONFIRMED : GAP_DENIED;
        copying_step_soon(copying);
    }
}

static void offsets_take(struct puller *puller)
{
    const struct list_offsets_response *response = puller->call.response;
    outdated_dismiss(puller);
    for (uint32_t i = 0; i < response->topics_count; i++) {
        for (uint32_t k = 0; k < response->topics[i].partitions_count; k++) {
            const struct list_offsets_response_list_offsets_partition_response *found =
                &response->topics[i].partitions[k];
            struct copying *copying = addressee_of(puller, response->topics[i].name,
                                                   &(struct uuid){0}, found->partition_index);
            if (copying != NULL && found->error_code != 0)
                route_fail(copying, error_from_kafka(found->error_code));
            else if (copying != NULL)
                offset_take(copying, found->offset);
        }
    }
    list_each_safe(struct copying, other, &puller->copyings, puller_link)
        if (other->is_out_of_range || other->is_asked)
            route_fail(other, ERROR_MALFORMED);
    puller_finish(puller, ERROR_NONE, 0, response->throttle_time_ms);
}

/* ---- Fetch ---- */

/* A new leader's high watermark may lag behind records that it has. Only a Fetch behind the offset
 * tells that from a loss: it is refused if the log is shorter. */
static void probe_take(struct copying *copying, const partition_data *data,
                       const struct partition_batches *batches)
{
    int64_t offset = copying->comparison.offset;
    if (batches->count > 0 && copying->asked.fetch_offset == offset) {
        compare_batches(copying, batches);
    } else if (data->high_watermark > offset) {
        copying->asked.fetch_offset = offset;
    } else {
        copying->asked.fetch_offset = offset + 1;
        (void)snprintf(copying->trouble, sizeof copying->trouble,
                       "the source's new leader has not committed offset %lld yet",
                       (long long)offset);
    }
}

/* True: the copying has taken the part. */
static bool records_take(struct copying *copying, const partition_data *data,
                         struct answer_part *part)
{
    const struct partition_batches *batches = &part->batches;
    bool is_at_end = copying->source_end <= copying->asked.fetch_offset;
    if (!copying_reads_follower(copying)) {
        copying->source_start = data->log_start_offset;
    } else if (copying->replica.start_offset != data->log_start_offset) {
        /* Each replica has its own retention, so only the leader's start counts. */
        copying->replica.start_offset = data->log_start_offset;
        copying->replica.until_ms = 0;
    }
    copying->source_stable = data->last_stable_offset;
    copying_step_soon(copying);
    if (batches->count == 0 && !(copying->skips && is_at_end))
        return false;
    copying->skips = false;
    part->from_offset = copying->asked.fetch_offset;
    part->asked_ms = copying->puller->sent_ms;
    part->node_id = copying->replica.node_id;
    list_push(&copying->parts, &part->link);
    if (batches->count > 0) {
        const struct batch_header *last = &batches->facts[batches->count - 1].header;
        copying->fetched_timestamp = batches->facts[0].header.max_timestamp;
        copying->asked.fetch_offset = batch_last_offset(last) + 1;
        copying->asked.last_fetched_epoch = compare_epoch_of(last);
    }
    return true;
}

/* Some servers send batches from before the offset. */
static void earlier_drop(struct partition_batches *batches, int64_t offset)
{
    uint32_t count = 0;
    for (; count < batches->count && batch_last_offset(&batches->facts[count].header) < offset;
         count++)
        batches->size -= batches->facts[count].header.size;
    batches->count -= count;
    if (count > 0)
        memmove(batches->facts, batches->facts + count, batches->count * sizeof *batches->facts);
}

static void hunger_note(struct copying *copying, const partition_data *data,
                        const struct answer_part *part)
{
    struct puller *puller = copying->puller;
    bool has_records = part->batches.count > 0;
    bool was_alone = puller->kind == PULL_STARVED && part->answer->bytes == 0 &&
                     data->preferred_read_replica < 0 &&
                     data->high_watermark == copying->source_end;
    withheld_note(copying, has_records, was_alone);
    /* Without a session the broker serves the first ones first, and one from remote storage. */
    if (has_records || (was_alone && part == part->answer->parts)) {
        list_remove(&copying->puller_link);
        list_push(&puller->copyings, &copying->puller_link);
    }
}

/* A follower may lack records only because it lags. A leader that names a follower checks no
 * epoch, but it knows that the follower has reached the offset. */
static bool needs_leader(const struct copying *copying, const partition_data *data)
{
    return copying_reads_follower(copying) &&
           (error_from_kafka(data->error_code) == ERROR_OFFSET_OUT_OF_RANGE ||
            (data->diverging_epoch.end_offset >= 0 &&
             copying->asked.fetch_offset != copying->replica.named_offset));
}

/* The leader may name a follower in place of records (KIP-392). A comparison that waits for the
 * high watermark needs the leader's own answers. */
static void hint_follow(struct copying *copying, const partition_data *data)
{
    if (data->preferred_read_replica >= 0 && copying->puller != NULL &&
        !copying_reads_follower(copying) && copying->gap != GAP_ASKED &&
        data->preferred_read_replica != copying->route.node_id &&
        (copying_is_verified(copying) || data->high_watermark > copying->comparison.offset))
        route_move(copying, data->preferred_read_replica);
}

/* True: the copying has taken the part. */
static bool partition_take(struct copying *copying, const partition_data *data,
                           struct answer_part *part)
{
    enum error error = data->error_code != 0 ? error_from_kafka(data->error_code) : part->error;
    copying->is_answered = false;
    if (needs_leader(copying, data)) {
        route_move(copying, copying->route.node_id);
        return false;
    }
    if (copying_asks_outcome(copying) &&
        (error == ERROR_NONE || error == ERROR_OFFSET_OUT_OF_RANGE)) {
        earlier_drop(&part->batches, copying->asked.fetch_offset);
        markers_take(copying, data, &part->batches);
        hint_follow(copying, data);
        return false;
    }
    if (data->error_code == 0 && error != ERROR_NONE) {
        check_fail(copying, part);
        return false;
    }
    if (error == ERROR_OFFSET_OUT_OF_RANGE) {
        copying->is_out_of_range = true;
        return false;
    }
    if (error == ERROR_NONE && data->diverging_epoch.end_offset >= 0) {
        compare_diverges(copying, data->diverging_epoch.end_offset);
        return false;
    }
    if (error == ERROR_NONE && (data->high_watermark < 0 || data->high_watermark > INT64_MAX / 2))
        error = ERROR_MALFORMED;
    if (error != ERROR_NONE) {
        route_fail(copying, error);
        return false;
    }
    if (data->high_watermark > copying->source_end ||
        (data->high_watermark < copying->source_end && !copying_reads_follower(copying))) {
        copying->source_end = data->high_watermark;
        copying->empty_answers = 0;
        copying->gap = GAP_UNKNOWN;
    }
    copying->is_answered = true;
    earlier_drop(&part->batches, copying->asked.fetch_offset);
    hunger_note(copying, data, part);
    bool is_taken = false;
    if (copying_is_verified(copying))
        is_taken = records_take(copying, data, part);
    else
        probe_take(copying, data, &part->batches);
    hint_follow(copying, data);
    return is_taken;
}

/* A session leaves out the partitions that have not changed. */
static void session_take(struct puller *puller, const struct fetch_response *response)
{
    int64_t now_ms = copier_now_ms(puller->copier);
    puller->session_id = response->session_id;
    puller->session_epoch = response->session_id == 0 ? 0 : puller->session_epoch % INT32_MAX + 1;
    if (response->responses_count == 0 && response->throttle_time_ms > 0)
        return;
    list_each(struct copying, copying, &puller->copyings, puller_link) {
        if (!copying->is_answered || !copying_is_verified(copying))
            continue;
        copying->heard_ms = now_ms;
        if (copying->source_end <= copying->offsets.log_end_offset) {
            copying->backoff_ms = copying->comparison.lost_since_ms = 0;
            copying->trouble[0] = '\0';
        }
        progress_advance(copying);
    }
}

static void hints_expire(struct puller *puller)
{
    int64_t now_ms = copier_now_ms(puller->copier);
    list_each_safe(struct copying, copying, &puller->copyings, puller_link)
        if (copying_reads_follower(copying) && now_ms >= copying->replica.until_ms)
            route_move(copying, copying->route.node_id);
}

static void parts_deliver(struct work *work)
{
    struct pulled *answer = container_of(work, struct pulled, work);
    struct puller *puller = answer->puller;
    const struct fetch_response *response = puller->call.response;
    struct answer_part *part = answer->parts;
    outdated_dismiss(puller);
    for (uint32_t i = 0; i < response->responses_count; i++) {
        const struct fetch_response_fetchable_topic_response *topic = &response->responses[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++, part++) {
            const partition_data *data = &topic->partitions[k];
            struct copying *copying =
                addressee_of(puller, topic->topic, &topic->topic_id, data->partition_index);
            part->answer = answer;
            if (copying != NULL && partition_take(copying, data, part))
                answer->holds++;
            else
                check_done(part);
        }
    }
    if (puller->kind == PULL_SESSION)
        session_take(puller, response);
    hints_expire(puller);
    puller_finish(puller, ERROR_NONE, answer->bytes, response->throttle_time_ms);
    pulled_release(answer);
}

static void parts_check(struct work *work)
{
    struct pulled *answer = container_of(work, struct pulled, work);
    const struct fetch_response *response = answer->puller->call.response;
    struct answer_part *part = answer->parts;
    struct codec_context codecs;
    codec_context_init(&codecs);
    for (uint32_t i = 0; i < response->responses_count; i++) {
        for (uint32_t k = 0; k < response->responses[i].partitions_count; k++, part++)
            check_records(response->responses[i].partitions[k].records.data, &codecs, part);
    }
    codec_context_done(&codecs);
}

static void fetch_take(struct puller *puller)
{
    const struct fetch_response *response = puller->call.response;
    enum error error = error_from_kafka(response->error_code);
    size_t count = 0;
    int64_t bytes = 0;
    for (uint32_t i = 0; i < response->responses_count; i++)
        for (uint32_t k = 0; k < response->responses[i].partitions_count; k++, count++)
            bytes += (int64_t)response->responses[i].partitions[k].records.data.size;
    struct pulled *answer = error != ERROR_NONE
                                ? NULL
                                : memory_allocate(sizeof *answer + count * sizeof *answer->parts);
    if (answer == NULL) {
        puller_finish(puller, error != ERROR_NONE ? error : ERROR_OUT_OF_MEMORY, 0,
                      response->throttle_time_ms);
        return;
    }
    *answer = (struct pulled){.puller = puller,
                              .work = {.run = parts_check, .done = parts_deliver},
                              .frame = bytes == 0 ? NULL : buffer_ref(puller->call.frame),
                              .bytes = bytes,
                              .holds = 1};
    puller->answer_count++;
    if (bytes == 0)
        parts_deliver(&answer->work);
    else
        executor_work(puller->copier->broker->executor, &answer->work);
}

void answer_arrived(struct call *call)
{
    struct puller *puller = container_of(call, struct puller, call);
    puller->state = PULLER_CHECKS;
    if (call->error != ERROR_NONE)
        puller_finish(puller, call->error, 0, 0);
    else if (puller->kind == PULL_OFFSETS)
        offsets_take(puller);
    else
        fetch_take(puller);
}
