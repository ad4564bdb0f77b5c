/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of one partition. Each step decides anew from the catalog and the log, and starts one
 * operation at most.
 *
 *   find the source's leader --> compare --> fetch, write, follow the log start --> seal
 *       ^---- an error, a new leader ---|------'
 *       '---- rewind <-- stopped <------' */
#include "mirror/copy/copying.h"

#include "base/assertion.h"
#include "base/backoff.h"
#include "base/report.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    BACKOFF_MS_MIN = 20,
    BACKOFF_MS_MAX = 2000,
    PROPOSALS_MAX = 512,
    /* The leader is at most two windows ahead of its followers, so they stay in sync. */
    WINDOW_BYTES = 64 << 20
};

/* ---- waiting and failing ---- */

void copying_step_soon(struct copying *copying)
{
    if (list_empty(&copying->task.link))
        executor_post(copying->copier->broker->executor, &copying->task);
}

void copying_step_in(struct copying *copying, int64_t delay_ms)
{
    executor_timer_start(copying->copier->broker->executor, &copying->timer, delay_ms);
}

void copying_wait(struct copying *copying)
{
    partition_wait_remove(&copying->wait);
    partition_wait_add(copying->partition, &copying->wait);
    copying_step_in(copying, COPYING_POLL_MS);
}

void copying_fail(struct copying *copying, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(copying->trouble, sizeof copying->trouble, format, arguments);
    va_end(arguments);
    copying->backoff_ms = backoff_next(copying->backoff_ms, BACKOFF_MS_MIN, BACKOFF_MS_MAX);
    copying->rests_until_ms = copier_now_ms(copying->copier) + copying->backoff_ms;
    copying->is_refreshed = false;
    markers_interrupt(copying);
    compare_again(copying, INT64_MAX);
}

void copying_fail_locally(struct copying *copying, enum error error)
{
    write_drop_parts(copying); /* Nothing may be written behind a gap. */
    copying_fail(copying, "node %d cannot store the copy: %s", copying->copier->broker->node_id,
                 error_text(error));
}

void copying_operation_ended(struct copying *copying, enum error error)
{
    copying->is_busy = false;
    if (error != ERROR_NONE && !copying->has_changed)
        copying_fail_locally(copying, error);
    copying_step_soon(copying);
}

/* ---- proposals ---- */

void copying_proposed(struct proposal *proposal)
{
    struct copying *copying = container_of(proposal, struct copying, proposal);
    copying->copier->proposal_count--;
    /* This node's catalog may not show the change yet. */
    copying->rests_until_ms = copier_now_ms(copying->copier) + BACKOFF_MS_MIN;
    copying_operation_ended(copying, proposal->outcome.error);
}

void copying_propose(struct copying *copying, const struct catalog_command *command,
                     void (*done)(struct proposal *proposal))
{
    puller_leave(copying);
    write_drop_parts(copying);
    if (copying->copier->proposal_count >= PROPOSALS_MAX) {
        copying_step_in(copying, COPYING_POLL_MS);
        return;
    }
    copying->copier->proposal_count++;
    copying->is_busy = true;
    copying->proposal = (struct proposal){.done = done != NULL ? done : copying_proposed};
    proposal_start(copying->copier->broker, command, COPYING_PROPOSAL_MS, &copying->proposal);
}

void copying_note(struct copying *copying, const struct mirrored_partition *note)
{
    ASSERT(note->state != MIRRORED_REWINDING); /* A leader never decides that by itself. */
    char text[MIRRORED_NOTE_BYTES];
    struct catalog_note place = mirrored_note(&copying->name.topic_id, copying->name.index);
    mirrored_partition_write(note, copying->mirrored.turn, text);
    struct catalog_command command =
        catalog_note_command(place, copying->leader_epoch,
                             catalog_note_find(copying->copier->broker->catalog, place), text);
    copying_propose(copying, &command, NULL);
}

void copying_stop(struct copying *copying, int64_t offset, const char *format, ...)
{
    struct mirrored_partition note = {.state = MIRRORED_STOPPED, .offset = offset};
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(note.remark, sizeof note.remark, format, arguments);
    va_end(arguments);
    copying_note(copying, &note);
    if (copying->is_busy)
        progress_report(copying, REPORT_ERROR, "mirror_partition_stopped", note.remark);
}

bool copying_leads_epoch(struct copying *copying, int32_t source_epoch)
{
    struct broker *broker = copying->copier->broker;
    if (source_epoch <= copying->leader_epoch - MIRRORED_EPOCH_LEAD)
        return true;
    const struct catalog_node *node = catalog_node_find(broker->catalog, broker->node_id);
    write_drop_parts(copying);
    if (node == NULL || source_epoch > INT32_MAX / 4) {
        copying_fail(copying, "the leader epoch cannot be raised above the source's, which is %d",
                     source_epoch);
        return false;
    }
    struct catalog_command command = mirrored_epoch_command(
        node, &copying->name.topic_id, copying->name.index, source_epoch + 2 * MIRRORED_EPOCH_LEAD);
    compare_again(copying, INT64_MAX);
    copying_propose(copying, &command, NULL);
    return false;
}

/* ---- the local log ---- */

struct log *copying_log(struct copying *copying)
{
    struct log *log;
    bool is_there = copying->partition != NULL && partition_has_log(copying->partition) &&
                    partition_log(copying->partition, &log) == ERROR_NONE;
    return is_there ? log : NULL;
}

/* False: the copying waits, or has failed. */
static bool offsets_read(struct copying *copying)
{
    struct partition *partition = partition_table_find_id(
        copying->copier->broker->partitions, &copying->name.topic_id, copying->name.index);
    if (partition != copying->partition) {
        partition_unref(copying->partition);
        copying->partition = partition == NULL ? NULL : partition_ref(partition);
    }
    if (partition == NULL || !partition_mirrors(partition) ||
        partition_leader_epoch(partition) != copying->leader_epoch) {
        bool is_offline = partition != NULL && partition_role(partition) == PARTITION_OFFLINE;
        copying_fail_locally(copying, is_offline ? ERROR_STORAGE : ERROR_LEADER_NOT_AVAILABLE);
        return false;
    }
    if (!partition_has_log(partition)) {
        copying->offsets = (struct partition_offsets){0};
        return true;
    }
    enum error error = partition_need_log(partition, &copying->lookup);
    if (error == ERROR_NONE)
        error = partition_offsets(partition, &copying->offsets);
    if (error != ERROR_NONE && error != ERROR_PENDING)
        copying_fail_locally(copying, error);
    return error == ERROR_NONE;
}

/* True: the log start is being moved. */
static bool start_follows(struct copying *copying)
{
    const struct partition_offsets *offsets = &copying->offsets;
    if (copying->source_start <= offsets->log_start_offset ||
        copying->source_start > offsets->log_end_offset)
        return false;
    if (copying->source_start > offsets->high_watermark) {
        copying_wait(copying);
        return false;
    }
    ASSERT(!copying->noted.is_uncompared);
    write_start(copying, copying->source_start);
    return true;
}

/* False: no more is to be fetched for now. */
static bool has_room(struct copying *copying)
{
    enum error error = partition_mirror_admit(copying->partition);
    if (copying->window_bytes >= WINDOW_BYTES &&
        copying->offsets.high_watermark >= copying->window_offset) {
        copying->window_offset = copying->offsets.log_end_offset;
        copying->window_bytes = 0;
    }
    if (error == ERROR_NONE && copying->window_bytes < WINDOW_BYTES)
        return true;
    puller_leave(copying);
    if (error == ERROR_NONE || error == ERROR_PENDING)
        copying_wait(copying);
    else
        copying_fail_locally(copying, error);
    return false;
}

/* ---- steps ---- */

static void join(struct copying *copying)
{
    if (!route_find(copying) || !compare_next(copying))
        return;
    if (copying_asks_outcome(copying)) {
        copying->asked.fetch_offset = copying->markers.first_offset;
        copying->asked.last_fetched_epoch = -1;
        copying->asked.partition_max_bytes = 1; /* The first batch comes whole. */
    }
    enum error error = puller_join(copying);
    if (error != ERROR_NONE)
        copying_fail_locally(copying, error);
}

static void copy_on(struct copying *copying)
{
    bool may_fetch = has_room(copying);
    progress_advance(copying);
    if (adopted_notes_agreement(copying))
        return;
    if (copying_is_verified(copying) && start_follows(copying))
        return;
    if (copying_is_verified(copying) && misses_correct(copying))
        return;
    if (!list_empty(&copying->parts))
        write_part(copying);
    else if (!may_fetch || markers_stop(copying))
        return;
    else if (copying->puller == NULL)
        join(copying);
    else
        withheld_step(copying);
}

static void begin_anew(struct copying *copying)
{
    write_drop_parts(copying);
    log_lookup_end(&copying->lookup);
    compare_again(copying, INT64_MAX);
    copying->has_changed = copying->has_stored_start = false;
    copying->backoff_ms = copying->rests_until_ms = 0;
    copying->window_offset = copying->comparison.lost_since_ms = 0;
    markers_interrupt(copying);
    copying->trouble[0] = '\0';
}

static void looked_up(struct log_lookup *lookup)
{
    copying_step_soon(container_of(lookup, struct copying, lookup));
}

static void act(struct copying *copying)
{
    if (copying->noted.state == MIRRORED_REWINDING)
        mirror_rewind_step(copying);
    else if (copying->mirrored.is_switched)
        mirror_seal_step(copying);
    else if (copying->noted.state == MIRRORED_COPYING && copying->feed->is_running)
        copy_on(copying);
}

static void step(struct task *task)
{
    struct copying *copying = container_of(task, struct copying, task);
    struct executor *executor = copying->copier->broker->executor;
    list_init(&task->link);
    if (copying->is_busy)
        return;
    executor_timer_stop(executor, &copying->timer);
    partition_wait_remove(&copying->wait);
    if (copying->has_changed && !tiered_tail_drop(copying))
        return;
    if (copying->has_changed)
        begin_anew(copying);
    list_remove(&task->link);
    if (!copying->is_wanted) {
        partition_unref(copying->partition);
        copier_remove(copying);
        return;
    }
    if (log_lookup_is_waiting(&copying->lookup))
        return;
    /* Parts do not wait for the pause, because their answer holds up the puller. */
    int64_t rest_ms = copying->rests_until_ms - copier_now_ms(copying->copier);
    if (rest_ms > 0 && list_empty(&copying->parts))
        copying_step_in(copying, rest_ms);
    else if (offsets_read(copying))
        act(copying);
    if (!log_lookup_wait(&copying->lookup, executor, looked_up))
        log_lookup_end(&copying->lookup);
}

static void timer_fired(struct timer *timer)
{
    copying_step_soon(container_of(timer, struct copying, timer));
}

static void woken(struct task *task)
{
    struct copying *copying = container_of(task, struct copying, wait.task);
    copying->wait.posted = false;
    copying_step_soon(copying);
}

void copying_init(struct copying *copying)
{
    copying->task.run = step;
    copying->timer.fire = timer_fired;
    copying->wait.task.run = woken;
    list_init(&copying->task.link);
    list_init(&copying->wait.link);
    list_init(&copying->wait.task.link);
    list_init(&copying->parts);
    fetch_request_fetch_partition_init(&copying->asked);
    copying->asked.partition = copying->name.index;
    copying->offsets.high_watermark = copying->source_end = copying->mark_offset = -1;
    copying->heard_ms = -1;
    copying->caught_up_ms = copier_now_ms(copying->copier);
}
