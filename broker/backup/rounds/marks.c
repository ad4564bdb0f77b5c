/* SPDX-License-Identifier: Apache-2.0 */
/* A node's steps in a round: it holds back commits, and marks the partitions that it leads.
 * These two steps are no procedures. Commits wait for them, so they answer inside the request if
 * they can, and give way to a new round at once. */
#include "backup/rounds/state.h"

#include "backup/uploader.h"
#include "base/memory.h"
#include "handle/handlers.h"
#include "partition/repair/loss.h"
#include "partition/resting.h"
#include "transaction/hold.h"

#include <stdlib.h>

enum { HOLD_POLL_MS = 2, MARK_POLL_MS = 10 };

void marking_answer(struct rounds *rounds, const struct failure *failure)
{
    struct marking *marking = &rounds->marking;
    struct request *request = marking->request;
    struct backup_round_response *response = request->response;
    const struct failure *told = failure != NULL ? failure : &marking->behind;
    executor_timer_stop(rounds->executor, &marking->timer);
    marking->request = NULL;
    if (failure != NULL) {
        response->error_code = error_to_kafka(failure->code);
        response->is_final = failure->code == ERROR_NOT_PERMITTED;
    }
    response->error_message = arena_copy(&request->arena, slice_of(told->where));
    response->applied_index = catalog_applied_index(rounds->broker->catalog);
    request_end(request, !slice_is_null(response->error_message));
}

static void refuse(struct rounds *rounds, enum error error, const char *why)
{
    struct failure failure = {0};
    (void)failure_because(&failure, error, "%s", why);
    marking_answer(rounds, &failure);
}

void marking_behind(struct rounds *rounds, const struct mark *mark, enum error error,
                    const char *why)
{
    const struct catalog_topic *topic =
        catalog_held_find_id(rounds->broker->catalog, &mark->row.topic_id);
    if (rounds->marking.behind.code == ERROR_NONE)
        (void)failure_because(&rounds->marking.behind, error, "%.100s/%d is behind: %s",
                              topic == NULL ? "a new topic" : topic->name, mark->row.partition,
                              why != NULL ? why : error_text(error));
}

/* ---- the hold ---- */

/* False: this node does not hold, or its timer has ended the hold. */
static bool hold_end(struct rounds *rounds)
{
    bool held = rounds->marking.holds && transaction_hold_end(rounds->broker->transactions);
    rounds->marking.holds = false;
    return held;
}

/* With the lease, no other node has begun to coordinate for these partitions. */
static bool coordinates(struct broker *broker, const struct backup_round_request *body)
{
    bool is_ready = true;
    for (uint32_t i = 0; i < body->coordinators_count; i++) {
        const struct backup_round_request_coordinator *wanted = &body->coordinators[i];
        const struct partition *partition = partition_table_find(
            broker->partitions, slice_of("__transaction_state"), wanted->partition_index);
        is_ready &= partition != NULL &&
                    partition_check_leader(partition, wanted->leader_epoch) == ERROR_NONE &&
                    transaction_shard_is_loaded(broker->transactions, wanted->partition_index);
    }
    return is_ready;
}

static void hold_poll(struct timer *timer)
{
    struct rounds *rounds = container_of(timer, struct rounds, marking.timer);
    struct request *request = rounds->marking.request;
    struct backup_round_response *response = request->response;
    response->is_held = coordinates(rounds->broker, request->body) &&
                        transaction_commits_are_complete(rounds->broker->transactions);
    if (!response->is_held && rounds_now_ms(rounds) < rounds->marking.deadline_ms) {
        executor_timer_start(rounds->executor, timer, HOLD_POLL_MS);
        return;
    }
    if (!response->is_held)
        (void)hold_end(rounds);
    marking_answer(rounds, NULL);
}

/* ---- marks ---- */

/* Whether the new row can be made from the last one alone. */
static bool rests(struct partition *partition, const struct backup_round_request_partition *last,
                  struct mark *mark)
{
    struct partition_glance glance;
    if (!partition_has_log(partition))
        return true;
    if (last->is_doubted || last->witness_end_offset > 0 || !partition_is_resting(partition))
        return false;
    partition_glance(partition, &glance);
    struct checkpoint_row row = mark->row;
    row.start_offset = glance.log_start_offset;
    int64_t floor = checkpoint_row_floor(&row);
    if (glance.high_watermark != last->end_offset || floor < last->floor_offset ||
        floor > last->end_offset)
        return false;
    mark->row.start_offset = glance.log_start_offset;
    mark->end = last->end_offset;
    mark->end_epoch = last->last_epoch;
    return true;
}

/* A new leader's high watermark may lie below records that are committed (KIP-207). */
static enum error log_mark(struct rounds *rounds, struct partition *partition, struct mark *mark,
                           struct log **ret_log)
{
    struct partition_offsets offsets;
    enum error error = partition_offsets(partition, &offsets);
    if (error == ERROR_NONE)
        error = partition_log(partition, ret_log);
    if (error != ERROR_NONE)
        return error;
    if (!partition_is_settled(partition) ||
        (catalog_node_count(rounds->broker->catalog) > 1 &&
         partition_epoch_start(partition) > offsets.high_watermark))
        return ERROR_OFFSET_NOT_AVAILABLE;
    mark->row.start_offset = offsets.log_start_offset;
    mark->end = offsets.high_watermark;
    mark->end_epoch = mark->end > 0 ? log_epoch_at(*ret_log, mark->end - 1) : -1;
    mark->log_generation = log_generation(*ret_log);
    return ERROR_NONE;
}

/* Whether the extents of the last row still lead from the floor to its end. */
static bool continues(const struct log *log, const struct backup_round_request_partition *last,
                      const struct mark *mark)
{
    int64_t floor = checkpoint_row_floor(&mark->row);
    if (floor < last->floor_offset || floor >= last->end_offset || last->end_offset > mark->end)
        return false;
    return log == NULL || log_epoch_at(log, last->end_offset - 1) == last->last_epoch;
}

/* A replica that was copied after a compaction may not know where an epoch began. */
static bool has_lost(const struct partition *partition, const struct log *log,
                     const struct backup_round_request_partition *last, const struct mark *mark)
{
    if (log == NULL || last->last_epoch < 0 || last->end_offset > log_end_offset(log))
        return last->end_offset > mark->end;
    /* The new records of a tiered log may have left the disk already. */
    if (last->end_offset > log_start_offset(log) &&
        log_epoch_at(log, last->end_offset - 1) > last->last_epoch)
        return true;
    return !partition_config(partition)->compacted &&
           !upload_log_agrees(log, last->end_offset, last->last_epoch);
}

/* Whether a row that begins anew would lack damaged records which the last row has. The repair
 * needs those. */
static bool drops_last_copy(const struct partition *partition,
                            const struct backup_round_request_partition *last,
                            const struct mark *mark)
{
    int64_t floor = checkpoint_row_floor(&mark->row);
    if (!mark->restarts || floor >= last->end_offset || partition_damage(partition) < 0)
        return false;
    struct loss_extent loss = loss_extent_of(partition);
    return loss.offset < last->end_offset && loss.end_offset > floor;
}

static enum error mark_make(struct rounds *rounds,
                            const struct backup_round_request_partition *last, struct mark *mark)
{
    struct checkpoint_row *row = &mark->row;
    struct log *log = NULL;
    struct partition *partition =
        partition_table_find_id(rounds->broker->partitions, &row->topic_id, row->partition);
    enum error error = partition == NULL ? ERROR_UNKNOWN_LEADER_EPOCH
                                         : partition_check_leader(partition, mark->leader_epoch);
    if (error != ERROR_NONE)
        return error;
    struct uploader_standing standing = uploader_standing(rounds->backup, partition);
    row->manifest = standing.head;
    if ((standing.is_outdated || !rests(partition, last, mark)) &&
        (error = log_mark(rounds, partition, mark, &log)) != ERROR_NONE)
        return error;
    if (standing.is_outdated || row->manifest.end_offset > mark->end)
        return ERROR_INVALID_UPDATE_VERSION;
    /* The last leader may have moved the log start further than this one knows. */
    if (row->manifest.start_offset > row->start_offset)
        row->start_offset = row->manifest.start_offset;
    mark->has_lost = has_lost(partition, log, last, mark);
    const struct backup_round_request_partition witness = {.end_offset = last->witness_end_offset,
                                                           .last_epoch = last->witness_epoch};
    mark->lacks_witness = witness.end_offset > 0 && has_lost(partition, log, &witness, mark);
    mark->restarts = !continues(log, last, mark);
    if (drops_last_copy(partition, last, mark))
        return ERROR_CORRUPT_MESSAGE;
    mark->from = row->end_offset = mark->restarts ? checkpoint_row_floor(row) : last->end_offset;
    if (mark->from == mark->end)
        row->last_epoch = mark->end_epoch;
    else if (!mark->restarts)
        row->last_epoch = last->last_epoch;
    else
        row->last_epoch = uuid_is_zero(&row->manifest.id) ? -1 : row->manifest.last_epoch;
    return ERROR_NONE;
}

static const char *mark_obstacle(enum error error)
{
    switch (error) {
    case ERROR_PENDING:
        return "its log is being opened";
    case ERROR_OFFSET_NOT_AVAILABLE:
        return "its leader does not know yet which records are committed";
    case ERROR_INVALID_UPDATE_VERSION:
        return "its pieces are being brought in step with its log";
    case ERROR_CORRUPT_MESSAGE:
        return "its log is damaged";
    case ERROR_UNKNOWN_LEADER_EPOCH:
    case ERROR_FENCED_LEADER_EPOCH:
    case ERROR_NOT_LEADER_OR_FOLLOWER:
        return "its leader is changing";
    default:
        return NULL;
    }
}

/* Returns whether all are made that a short wait can help. */
static bool marks_try(struct rounds *rounds, bool is_last_try)
{
    struct marking *marking = &rounds->marking;
    const struct backup_round_request *body = marking->request->body;
    bool is_done = true;
    for (uint32_t i = 0; i < body->partitions_count; i++) {
        struct mark *mark = &marking->marks[marking->first + i];
        const struct backup_round_request_partition *last = &body->partitions[i];
        if (mark->is_made)
            continue;
        *mark =
            (struct mark){.row = {.topic_id = last->topic_id, .partition = last->partition_index},
                          .leader_epoch = last->leader_epoch};
        enum error error = mark_make(rounds, last, mark);
        mark->is_made = error == ERROR_NONE;
        if (!is_last_try && (error == ERROR_PENDING || error == ERROR_OFFSET_NOT_AVAILABLE ||
                             error == ERROR_UNKNOWN_LEADER_EPOCH))
            is_done = false;
        else if (error != ERROR_NONE)
            marking_behind(rounds, mark, error, mark_obstacle(error));
    }
    return is_done;
}

static void marks_poll(struct timer *timer)
{
    struct rounds *rounds = container_of(timer, struct rounds, marking.timer);
    struct marking *marking = &rounds->marking;
    const struct backup_round_request *body = marking->request->body;
    bool is_late = rounds_now_ms(rounds) >= marking->deadline_ms;
    if (!rounds->backup->is_stopped)
        generation_review(rounds);
    bool has_generation = !uuid_is_zero(&marking->generation) &&
                          uuid_equals(&rounds->backup->generation, &marking->generation);
    if (!has_generation && rounds->check.failure.code != ERROR_NONE)
        marking_answer(rounds, &rounds->check.failure);
    else if (!has_generation && is_late)
        refuse(rounds, ERROR_REQUEST_TIMED_OUT,
               "it has not found the generation in the bucket yet");
    else if (!has_generation || !marks_try(rounds, is_late))
        executor_timer_start(rounds->executor, timer, MARK_POLL_MS);
    else if (body->step == STEP_SAVE)
        procedure_start(&marking->upload, rounds->executor, tails_run, NULL);
    else
        marking_answer(rounds, NULL);
}

static bool marks_add(struct marking *marking, uint32_t count)
{
    size_t all = (size_t)marking->count + count;
    struct mark *marks =
        all > INT32_MAX ? NULL : memory_resize(marking->marks, (all + 1) * sizeof *marks);
    if (marks == NULL)
        return false;
    memset(marks + marking->count, 0, count * sizeof *marks);
    marking->marks = marks;
    marking->first = marking->count;
    marking->count = (uint32_t)all;
    return true;
}

/* ---- steps ---- */

static void step_cancel(struct rounds *rounds)
{
    if (procedure_is_running(&rounds->marking.upload))
        procedure_cancel(&rounds->marking.upload);
    else if (rounds->marking.request != NULL)
        refuse(rounds, ERROR_REQUEST_TIMED_OUT, "the round has ended");
}

static void cancelled(struct request *request)
{
    struct rounds *rounds = request->handler_state;
    marking_end(rounds, rounds->marking.round_id);
}

void marking_end(struct rounds *rounds, int64_t round_id)
{
    if (round_id != rounds->marking.round_id)
        return;
    (void)hold_end(rounds);
    step_cancel(rounds);
}

static void round_begin(struct rounds *rounds, const struct backup_round_request *body)
{
    struct marking *marking = &rounds->marking;
    memory_free(marking->marks);
    marking->marks = NULL;
    marking->count = 0;
    marking->round_id = body->round_id;
    marking->generation = body->generation;
    marking->base_ms = body->current_ms;
    marking->behind = (struct failure){0};
}

void marking_handle(struct rounds *rounds, struct request *request)
{
    struct marking *marking = &rounds->marking;
    const struct backup_round_request *body = request->body;
    struct backup_round_response *response = request->response;
    if (body->round_id != marking->round_id)
        marking_end(rounds, marking->round_id);
    if (marking->request != NULL) {
        response->error_code = error_to_kafka(ERROR_REQUEST_TIMED_OUT);
        response->error_message = slice_of("it is still busy with an earlier round");
        request_complete(request);
        return;
    }
    if (body->round_id != marking->round_id)
        round_begin(rounds, body);
    marking->request = request;
    marking->deadline_ms = rounds_now_ms(rounds) + body->max_wait_ms;
    request->handler_state = rounds;
    request->cancel = cancelled;
    if (body->step == STEP_HOLD) {
        marking->holds = true;
        transaction_hold_begin(rounds->broker->transactions);
        marking->timer.fire = hold_poll;
        hold_poll(&marking->timer);
        return;
    }
    if (body->step == STEP_SAVE || !body->is_held) {
        bool is_leading = marking->holds && coordinates(rounds->broker, body);
        response->is_held = hold_end(rounds) && is_leading;
    }
    marking->timer.fire = marks_poll;
    if (marks_add(marking, body->partitions_count))
        marks_poll(&marking->timer);
    else
        refuse(rounds, ERROR_OUT_OF_MEMORY, error_text(ERROR_OUT_OF_MEMORY));
}

void marking_free(struct marking *marking)
{
    memory_free(marking->marks);
    memory_free(marking->previous);
}
