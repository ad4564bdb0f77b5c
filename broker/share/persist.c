/* SPDX-License-Identifier: Apache-2.0 */
/* Builds ReadShareGroupState and WriteShareGroupState, and applies their answers. */
#include "share/persist.h"

#include "base/arena.h"
#include "base/assertion.h"
#include "base/backoff.h"
#include "base/report.h"
#include "config/config_group.h"
#include "share/dead_letters.h"
#include "share/state_coordinator.h"
#include "wire/api_key.h"
#include "wire/api_read_share_group_state.h"
#include "wire/api_write_share_group_state.h"

enum {
    CALL_PARTITIONS_MAX = 500,
    READ_PARTITIONS_MAX = 50, /* The answer fits one message even if each has STATE_RANGES_MAX. */
    CALL_ARENA_BYTES_MAX = 16 << 20,
    RETRY_FIRST_MS = 10,
    RETRY_MAX_MS = 320,
    FAILURES_BEFORE_REPORT = 30, /* A change of coordinator takes fewer. */
};

_Static_assert(2 * WINDOW_UNFINISHED_MAX < (int)STATE_RANGES_MAX, "a wide window can be stored");

struct persist_slot {
    struct share_partition *share; /* NULL once its answer is applied. */
    int64_t start;                 /* As it is written. */
    int64_t end;                   /* Behind its last range. */
};

struct persist_call {
    struct share_call call;
    struct share_leader *leader;
    struct arena arena;
    bool reads;
    uint32_t count;
    uint32_t cursor; /* Answers usually come in the order of the request. */
    struct persist_slot slots[];
};

/* ---- what is due ---- */

/* A read follows the changes made before it was wanted. So neither reads nor writes starve, and a
 * member's new session finds the records free that the end of its old one has released. */
static bool reads_next(const struct share_partition *share)
{
    return share->reads_done < share->reads_wanted &&
           (window_is_stored(&share->window) || share->window.stored >= share->read_follows);
}

void persist_consider(struct share_partition *share)
{
    struct share_leader *leader = share->leader;
    if (share->phase == SHARE_FAILED || share->call != NULL || !list_empty(&share->due) ||
        timer_running(&share->retry_timer) || log_lookup_is_waiting(&share->opening) ||
        (window_is_stored(&share->window) && !reads_next(share)))
        return;
    list_push(&leader->due, &share->due);
    if (list_empty(&leader->flush.link))
        executor_post(leader->executor, &leader->flush);
}

uint64_t persist_verify(struct share_partition *share)
{
    if (share->reads_wanted <= share->reads_begun)
        share->read_follows = share->window.changed;
    share->reads_wanted = share->reads_begun + 1;
    persist_consider(share);
    return share->reads_wanted;
}

void persist_cancel(struct share_partition *share)
{
    struct share_leader *leader = share->leader;
    list_remove(&share->due);
    log_lookup_end(&share->opening);
    executor_timer_stop(leader->executor, &share->retry_timer);
    /* Other share partitions have their answers in the same call, unless all are stopped. */
    if (share->call != NULL && leader->is_stopped)
        leader->link->cancel(leader->link, &share->call->call);
}

/* ---- failures ---- */

static void retry_due(struct timer *timer)
{
    struct share_partition *share = container_of(timer, struct share_partition, retry_timer);
    if (share_partition_check(share) == ERROR_NONE)
        persist_consider(share);
}

/* The error that clients get, as from Apache Kafka. NONE: another attempt may succeed. */
static enum error final_error(enum error error)
{
    if (error == ERROR_FENCED_LEADER_EPOCH || error == ERROR_FENCED_STATE_EPOCH)
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    if (error == ERROR_INVALID_REQUEST || error == ERROR_GROUP_ID_NOT_FOUND ||
        error == ERROR_UNKNOWN_SERVER || error == ERROR_CORRUPT_MESSAGE)
        return ERROR_UNKNOWN_SERVER;
    return ERROR_NONE;
}

static void attempt_failed(struct share_partition *share, enum error error)
{
    int64_t pause_ms = backoff_after(share->failures, RETRY_FIRST_MS, RETRY_MAX_MS);
    if (final_error(error) != ERROR_NONE) {
        share_partition_fail(share, final_error(error));
        return;
    }
    if (++share->failures % FAILURES_BEFORE_REPORT == 0)
        share_partition_report(share, REPORT_WARNING, "share_state_unavailable",
                               "error=%s outcome=\"the group waits for its share coordinator\"",
                               error_name(error));
    share->retry_timer.fire = retry_due;
    executor_timer_start(share->leader->executor, &share->retry_timer, pause_ms);
}

/* ---- answers ---- */

static struct persist_slot *slot_find(struct persist_call *call, const struct uuid *topic_id,
                                      int32_t partition)
{
    for (uint32_t tried = 0; tried < call->count; tried++) {
        struct persist_slot *slot = &call->slots[call->cursor++ % call->count];
        if (slot->share != NULL && slot->share->key.partition == partition &&
            uuid_equals(&slot->share->key.topic_id, topic_id))
            return slot;
    }
    return NULL;
}

static void slot_end(struct persist_slot *slot, enum error error)
{
    struct share_partition *share = slot->share;
    slot->share = NULL;
    share->call = NULL;
    if (share->phase != SHARE_FAILED && error != ERROR_NONE) {
        attempt_failed(share, error);
    } else if (share->phase != SHARE_FAILED) {
        share->failures = 0;
        dead_letters_consider(share);
    }
    share_partition_changed(share);
}

/* A time further away than the stored wait shows that a clock was or is wrong. The corrected time
 * is stored, because otherwise each new leader would begin the wait again. */
static void wait_load(struct share_partition *share, const struct window_range *range,
                      const struct read_share_group_state_response_state_batch *batch)
{
    int64_t most_ms = batch->wait_ms < SHARE_DELAY_MS_MAX ? batch->wait_ms : SHARE_DELAY_MS_MAX;
    bool is_wrong = batch->due_timestamp > share->loaded_ms + most_ms;
    int64_t left_ms = is_wrong ? most_ms : batch->due_timestamp - share->loaded_ms;
    int64_t due_ms = left_ms > 0 ? executor_monotonic_ms(share->leader->executor) + left_ms : 0;
    window_load_wait(&share->window, range, due_ms, is_wrong);
}

static enum error state_load(struct share_partition *share,
                             const struct read_share_group_state_response_partition_result *state)
{
    share_partition_forget(share);
    int32_t delivery_limit = share_partition_rules(share, NULL).delivery_limit;
    share->state_epoch = state->state_epoch;
    share->stored_start = state->start_offset;
    share->stored_end = -1;
    share->loaded_ms = executor_wall_clock_ms(share->leader->executor);
    if (state->start_offset < 0) {
        share->phase = SHARE_UNPLACED;
        return ERROR_NONE;
    }
    window_init(&share->window, state->start_offset);
    share->window.dropped = state->dropped_count;
    for (uint32_t i = 0; i < state->state_batches_count; i++) {
        const struct read_share_group_state_response_state_batch *batch = &state->state_batches[i];
        struct window_range range = {batch->first_offset, batch->last_offset, batch->delivery_count,
                                     (uint8_t)batch->delivery_state};
        enum error error = window_load(&share->window, &range, delivery_limit);
        if (error != ERROR_NONE) {
            window_done(&share->window);
            return error;
        }
        if (batch->due_timestamp > 0)
            wait_load(share, &range, batch);
        share->stored_end = batch->last_offset + 1;
    }
    share->phase = SHARE_READY;
    return ERROR_NONE;
}

/* A group that was deleted and made again may have the same state epoch as before. Then the start
 * offset shows it, which only this leader moves, or the lack of the ranges that it has stored. */
static enum error state_take(struct share_partition *share,
                             const struct read_share_group_state_response_partition_result *state)
{
    bool is_ours = share->phase == SHARE_READY && state->state_epoch == share->state_epoch &&
                   state->start_offset >= share->stored_start &&
                   state->start_offset <= share->window.start &&
                   (state->state_batches_count > 0 || share->stored_end <= state->start_offset);
    enum error error = is_ours ? ERROR_NONE : state_load(share, state);
    if (error == ERROR_NONE)
        share->reads_done = share->reads_begun;
    return error;
}

static void read_answered(struct persist_call *call,
                          const struct read_share_group_state_response *response)
{
    for (uint32_t i = 0; i < response->results_count; i++) {
        for (uint32_t k = 0; k < response->results[i].partitions_count; k++) {
            const struct read_share_group_state_response_partition_result *state =
                &response->results[i].partitions[k];
            struct persist_slot *slot =
                slot_find(call, &response->results[i].topic_id, state->partition);
            if (slot == NULL)
                continue;
            enum error error = error_from_kafka(state->error_code);
            if (error == ERROR_NONE && state->cut_to > state->cut_from)
                share_partition_report(
                    slot->share, REPORT_WARNING, "share_start_moved",
                    "first=%lld last=%lld outcome=\"the log has lost these records; new ones with "
                    "their offsets are delivered\"",
                    (long long)state->cut_from, (long long)state->cut_to - 1);
            if (error == ERROR_NONE && slot->share->phase != SHARE_FAILED)
                error = state_take(slot->share, state);
            slot_end(slot, error);
        }
    }
}

static void write_answered(struct persist_call *call,
                           const struct write_share_group_state_response *response)
{
    for (uint32_t i = 0; i < response->results_count; i++) {
        for (uint32_t k = 0; k < response->results[i].partitions_count; k++) {
            const struct write_share_group_state_response_partition_result *result =
                &response->results[i].partitions[k];
            struct persist_slot *slot =
                slot_find(call, &response->results[i].topic_id, result->partition);
            if (slot == NULL)
                continue;
            if (result->error_code == 0) {
                slot->share->stored_start = slot->start;
                if (slot->end > slot->share->stored_end)
                    slot->share->stored_end = slot->end;
                window_write_committed(&slot->share->window);
            }
            slot_end(slot, error_from_kafka(result->error_code));
        }
    }
}

static void call_ended(struct share_call *share_call, enum error error, const void *response)
{
    struct persist_call *call = container_of(share_call, struct persist_call, call);
    if (error == ERROR_NONE && call->reads)
        read_answered(call, response);
    else if (error == ERROR_NONE)
        write_answered(call, response);
    for (uint32_t i = 0; i < call->count; i++) {
        if (call->slots[i].share != NULL)
            slot_end(&call->slots[i], error != ERROR_NONE ? error : ERROR_NETWORK);
    }
    arena_done(&call->arena);
    memory_free(call);
}

/* ---- requests ---- */

static bool begins_topic(const struct persist_call *call, uint32_t at)
{
    return at == 0 || !uuid_equals(&call->slots[at].share->key.topic_id,
                                   &call->slots[at - 1].share->key.topic_id);
}

/* Lets the coordinator compare the state with the log, as a follower compares its own. */
static bool epoch_ends_add(struct persist_call *call, const struct share_partition *share,
                           struct read_share_group_state_request_partition_data *part)
{
    struct partition_glance glance;
    const struct catalog *catalog = share->leader->catalog;
    const struct catalog_topic *topic = catalog_held_find_id(catalog, &share->key.topic_id);
    if (topic != NULL)
        part->setback_epoch = catalog_setback_epoch(catalog, topic, share->key.partition);
    partition_glance(share->partition, &glance);
    part->epoch_ends =
        arena_allocate_array(&call->arena, STATE_EPOCH_ENDS_MAX, sizeof *part->epoch_ends);
    if (part->epoch_ends == NULL)
        return false;
    for (int32_t epoch = share->leader_epoch - 1;
         epoch >= 0 && part->epoch_ends_count < STATE_EPOCH_ENDS_MAX; epoch--) {
        int64_t end_offset;
        if (partition_epoch_end(share->partition, epoch, &epoch, &end_offset) != ERROR_NONE ||
            end_offset < 0)
            break;
        part->epoch_ends[part->epoch_ends_count++] =
            (struct read_share_group_state_request_epoch_end){
                .epoch = epoch,
                .end_offset =
                    end_offset > glance.log_start_offset ? end_offset : glance.log_start_offset};
    }
    return true;
}

/* NULL: out of memory. */
static void *read_body(struct persist_call *call)
{
    struct read_share_group_state_request *body = arena_new(&call->arena, sizeof *body);
    struct read_share_group_state_request_read_state_data *topics =
        arena_allocate_array(&call->arena, call->count, sizeof *topics);
    struct read_share_group_state_request_partition_data *parts =
        arena_allocate_array(&call->arena, call->count, sizeof *parts);
    if (topics == NULL || parts == NULL)
        return NULL;
    body->group_id = call->slots[0].share->key.group_id;
    body->topics = topics;
    for (uint32_t i = 0; i < call->count; i++) {
        struct share_partition *share = call->slots[i].share;
        if (begins_topic(call, i)) {
            topics[body->topics_count].topic_id = share->key.topic_id;
            topics[body->topics_count++].partitions = &parts[i];
        }
        topics[body->topics_count - 1].partitions_count++;
        parts[i].partition = share->key.partition;
        parts[i].leader_epoch = share->leader_epoch;
        if (share->phase == SHARE_LOADING && !epoch_ends_add(call, share, &parts[i]))
            return NULL;
        share->reads_begun++;
    }
    return body;
}

/* The next leader has another monotonic clock, so the end of a wait is stored as a date. */
static void wait_write(struct executor *executor, const struct window_run *run,
                       struct write_share_group_state_request_state_batch *batch)
{
    int64_t left_ms = run->due_ms - executor_monotonic_ms(executor);
    batch->wait_ms = left_ms > 0 ? (int32_t)left_ms : 0;
    batch->due_timestamp = executor_wall_clock_ms(executor) + batch->wait_ms;
}

static bool write_part(struct persist_call *call, struct persist_slot *slot,
                       struct write_share_group_state_request_partition_data *part)
{
    struct share_partition *share = slot->share;
    struct window *window = &share->window;
    int64_t finished = window_finished(window);
    struct write_share_group_state_request_state_batch *batches =
        arena_allocate_array(&call->arena, window->count, sizeof *batches);
    if (batches == NULL)
        return false;
    part->partition = share->key.partition;
    part->state_epoch = share->state_epoch;
    part->leader_epoch = share->leader_epoch;
    part->start_offset = slot->start = window->start;
    part->delivery_complete_count = finished < INT32_MAX ? (int32_t)finished : INT32_MAX;
    part->dropped_count = window->dropped;
    part->state_batches = batches;
    for (uint32_t i = 0; i < window->count; i++) {
        const struct window_run *run = &window->runs[i];
        if (window_run_is_stored(window, run))
            continue;
        slot->end = run->last + 1;
        batches[part->state_batches_count++] = (struct write_share_group_state_request_state_batch){
            .first_offset = run->first,
            .last_offset = run->last,
            .delivery_state = (int8_t)run->state,
            .delivery_count = run->count,
        };
        if (window_run_waits(run))
            wait_write(call->leader->executor, run, &batches[part->state_batches_count - 1]);
    }
    window_write_begin(window);
    return true;
}

/* NULL: out of memory. */
static void *write_body(struct persist_call *call)
{
    struct write_share_group_state_request *body = arena_new(&call->arena, sizeof *body);
    struct write_share_group_state_request_write_state_data *topics =
        arena_allocate_array(&call->arena, call->count, sizeof *topics);
    struct write_share_group_state_request_partition_data *parts =
        arena_allocate_array(&call->arena, call->count, sizeof *parts);
    if (topics == NULL || parts == NULL)
        return NULL;
    body->group_id = call->slots[0].share->key.group_id;
    body->topics = topics;
    for (uint32_t i = 0; i < call->count; i++) {
        if (begins_topic(call, i)) {
            topics[body->topics_count].topic_id = call->slots[i].share->key.topic_id;
            topics[body->topics_count++].partitions = &parts[i];
        }
        topics[body->topics_count - 1].partitions_count++;
        if (!write_part(call, &call->slots[i], &parts[i]))
            return NULL;
    }
    call->leader->counts.state_writes++;
    return body;
}

/* Moves the first due share partition to `taken`, and those that can go in the same request. */
static uint32_t due_take(struct share_leader *leader, struct list *taken)
{
    const struct share_partition *first =
        container_of(leader->due.next, struct share_partition, due);
    uint32_t count = 0, runs = 0;
    uint32_t count_max = reads_next(first) ? READ_PARTITIONS_MAX : CALL_PARTITIONS_MAX;
    list_each_safe(struct share_partition, share, &leader->due, due) {
        if (share->coordinator != first->coordinator || reads_next(share) != reads_next(first) ||
            !slice_equals(share->key.group_id, first->key.group_id))
            continue;
        runs += share->window.count;
        if (count == count_max || (count > 0 && runs > WINDOW_WIDTH_MAX))
            break;
        list_remove(&share->due);
        list_push(taken, &share->due);
        count++;
    }
    return count;
}

static void call_start(struct share_leader *leader)
{
    struct list taken;
    list_init(&taken);
    uint32_t count = due_take(leader, &taken);
    struct persist_call *call = memory_allocate(sizeof *call + count * sizeof *call->slots);
    for (struct list *link; (link = list_take(&taken)) != NULL;) {
        struct share_partition *share = container_of(link, struct share_partition, due);
        if (call == NULL) {
            attempt_failed(share, ERROR_OUT_OF_MEMORY);
            continue;
        }
        call->reads = reads_next(share);
        share->call = call;
        call->slots[call->count++].share = share;
    }
    if (call == NULL)
        return;
    ASSERT(call->count > 0);
    call->leader = leader;
    call->call.done = call_ended;
    arena_init(&call->arena, CALL_ARENA_BYTES_MAX);
    void *body = call->reads ? read_body(call) : write_body(call);
    int16_t api_key = call->reads ? API_READ_SHARE_GROUP_STATE : API_WRITE_SHARE_GROUP_STATE;
    enum error error = body == NULL ? ERROR_OUT_OF_MEMORY
                                    : leader->link->ask(leader->link, &call->slots[0].share->key,
                                                        api_key, body, &call->call);
    if (error != ERROR_NONE)
        call_ended(&call->call, error, NULL);
}

static void log_opened(struct log_lookup *lookup)
{
    struct share_partition *share = container_of(lookup, struct share_partition, opening);
    if (share_partition_check(share) == ERROR_NONE)
        persist_consider(share);
}

/* A share partition whose log is not open is no longer due. */
static void log_open_wait(struct share_partition *share)
{
    enum error error = partition_await_stored(share->partition, &share->opening);
    if (log_lookup_wait(&share->opening, share->leader->executor, log_opened)) {
        list_remove(&share->due);
        return;
    }
    log_lookup_end(&share->opening);
    if (error != ERROR_NONE)
        share_partition_fail(share, error);
}

void persist_flush(struct task *task)
{
    struct share_leader *leader = container_of(task, struct share_leader, flush);
    list_init(&leader->flush.link);
    list_each_safe(struct share_partition, share, &leader->due, due) {
        share->coordinator = leader->link->coordinator(leader->link, &share->key);
        if (share->phase == SHARE_LOADING && share->leader_epoch > 0)
            log_open_wait(share);
    }
    while (!list_empty(&leader->due))
        call_start(leader);
}
