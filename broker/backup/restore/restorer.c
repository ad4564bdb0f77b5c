/* SPDX-License-Identifier: Apache-2.0 */
/* The restorer of one node: its life, the timer that compares state while a job runs, and the
 * job's progress. */
#include "backup/restore/state.h"
#include "base/memory.h"
#include "base/report.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    LOOK_MS = 100,
    /* A look visits every partition of the job, so a large job waits longer between two. */
    ENTRIES_IN_A_MS = 500
};

void restorer_report(struct restorer *restorer, int level, const char *event, const char *topic,
                     int32_t partition, const char *format, ...)
{
    struct partition_reporter *reporter = restorer->backup->reporter;
    char detail[REPORT_LINE_BYTES];
    if (reporter == NULL)
        return;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(detail, sizeof detail, format, arguments);
    va_end(arguments);
    reporter->report(reporter, level, event, topic, partition, detail);
}

/* ---- progress ---- */

static bool plan_is_ready(const struct restorer *restorer, const struct restore_job *job)
{
    return restorer->plan.is_ready && restorer->plan.job.started_ms == job->started_ms;
}

static void progress_count(const struct restorer *restorer, const struct restore_job *job,
                           struct restore_progress *progress)
{
    const struct restore_plan *plan = &restorer->plan;
    progress->bytes_done = progress->bytes_all;
    progress->partitions_done = progress->partitions_all;
    for (uint32_t i = 0; i < plan->entry_count; i++) {
        const struct restore_entry *entry = &plan->entries[i];
        const char *text = catalog_note_find(
            restorer->broker->catalog, catalog_restoring_note(&entry->topic_id, entry->partition));
        if (text == NULL)
            continue;
        progress->partitions_done -= progress->partitions_done > 0;
        struct restore_mark mark = restore_mark_read(text);
        bool is_failed = mark.failed_attempt == job->attempt;
        if (mark.bytes < entry->bytes)
            progress->bytes_done -= entry->bytes - mark.bytes;
        if (is_failed ? progress->partitions_failed++ == 0
                      : mark.failed_attempt == 0 && progress->failure.code == ERROR_NONE)
            progress->failure = mark.failure;
    }
    if (progress->bytes_done < 0) /* The controller could read fewer tails than this node. */
        progress->bytes_done = 0;
    if (progress->partitions_failed > 0 &&
        progress->partitions_done + progress->partitions_failed == progress->partitions_all)
        progress->state = RESTORE_STUCK;
}

void restore_progress(const struct backup *backup, struct restore_progress *ret_progress)
{
    const struct restorer *restorer = backup->restorer;
    struct restore_job job = restore_job_of(backup->broker->catalog);
    if (!restore_job_runs(&job) && catalog_awaits_refill(backup->broker->catalog)) {
        *ret_progress = (struct restore_progress){.state = RESTORE_PREPARING,
                                                  .kind = RESTORE_OF_SURVIVORS,
                                                  .failure = restorer->own_order.failure};
        return;
    }
    *ret_progress = (struct restore_progress){.state = job.state,
                                              .kind = job.kind,
                                              .checkpoint = job.checkpoint,
                                              .started_ms = job.started_ms,
                                              .bytes_all = job.bytes,
                                              .partitions_all = job.partitions};
    if (job.state == RESTORE_CANCELLING || job.state == RESTORE_CANCELLED)
        ret_progress->failure = job.failure;
    memcpy(ret_progress->topic, job.topic, sizeof job.topic);
    if (job.state == RESTORE_DONE) {
        ret_progress->remark = job.failure;
        ret_progress->bytes_done = job.bytes;
        ret_progress->partitions_done = job.partitions;
        ret_progress->may_lack_records = (job.flags & RESTORE_HAS_SKIPPED) != 0;
    } else if (job.state == RESTORE_COPYING && plan_is_ready(restorer, &job)) {
        progress_count(restorer, &job, ret_progress);
    } else if (plan_is_of(&restorer->plan, &job)) {
        ret_progress->failure =
            restorer->plan.is_ready ? groups_failure(restorer) : restorer->plan.failure;
        if (restore_job_refills(&job) && restorer->refusal.code != ERROR_NONE)
            ret_progress->failure = restorer->refusal;
    }
}

/* ---- comparing state ---- */

static void trouble_tell(struct restorer *restorer)
{
    struct restore_progress progress;
    restore_progress(restorer->backup, &progress);
    bool is_troubled = progress.state < RESTORE_DONE && progress.failure.code != ERROR_NONE;
    backup_trouble(restorer->backup, BACKUP_JOB_RESTORE, is_troubled ? &progress.failure : NULL);
}

static void look(struct timer *timer)
{
    struct restorer *restorer = container_of(timer, struct restorer, timer);
    restorer->job = restore_job_of(restorer->broker->catalog);
    copies_keep(restorer);
    groups_keep(restorer);
    plan_keep(restorer);
    refill_keep(restorer);
    control_step(restorer);
    trouble_tell(restorer);
    bool goes_on = restore_job_runs(&restorer->job) || restorer->plan.is_ready ||
                   catalog_awaits_refill(restorer->broker->catalog);
    if (goes_on && !timer_running(timer))
        executor_timer_start(restorer->broker->executor, timer,
                             LOOK_MS + restorer->plan.entry_count / ENTRIES_IN_A_MS);
}

void restorer_wake(struct restorer *restorer)
{
    int64_t delay_ms = restorer->plan.entry_count / ENTRIES_IN_A_MS;
    if (!restorer->backup->is_started || restorer->backup->is_stopped)
        return;
    if (!timer_running(&restorer->timer) ||
        restorer->timer.due_ms > restorer_now_ms(restorer) + delay_ms)
        executor_timer_start(restorer->broker->executor, &restorer->timer, delay_ms);
}

static void catalog_applied(struct catalog_watcher *watcher, int64_t index)
{
    struct restorer *restorer = container_of(watcher, struct restorer, watcher);
    (void)index;
    if (catalog_awaits_refill(restorer->broker->catalog))
        restorer_wake(restorer);
    if (restore_job_text(restorer->broker->catalog) == NULL)
        return;
    bool ran = restore_job_runs(&restorer->job);
    restorer->job = restore_job_of(restorer->broker->catalog);
    if (ran || restore_job_runs(&restorer->job))
        restorer_wake(restorer);
}

static void pump(struct task *task)
{
    list_init(&task->link);
    downloads_pump(container_of(task, struct restorer, pump));
}

void restorer_pump_soon(struct restorer *restorer)
{
    if (list_empty(&restorer->pump.link))
        executor_post(restorer->broker->executor, &restorer->pump);
}

/* ---- life ---- */

static void restorer_make(struct backup *backup)
{
    struct restorer *restorer = memory_new(sizeof *restorer);
    restorer->backup = backup;
    restorer->broker = backup->broker;
    restorer->timer.fire = look;
    restorer->pump.run = pump;
    restorer->watcher.applied = catalog_applied;
    list_init(&restorer->pump.link);
    list_init(&restorer->orders);
    for (int stage = 0; stage < COPY_STAGES; stage++)
        list_init(&restorer->stages[stage]);
    catalog_watch(backup->broker->catalog, &restorer->watcher);
    backup->restorer = restorer;
}

static void restorer_start(struct backup *backup)
{
    restorer_wake(backup->restorer);
}

static void restorer_stop(struct backup *backup)
{
    struct restorer *restorer = backup->restorer;
    if (restorer == NULL)
        return;
    executor_timer_stop(restorer->broker->executor, &restorer->timer);
    orders_stop(restorer);
    copies_keep(restorer);
    groups_keep(restorer);
    plan_keep(restorer);
}

static bool restorer_idle(const struct backup *backup)
{
    const struct restorer *restorer = backup->restorer;
    return restorer == NULL ||
           (list_empty(&restorer->orders) && !procedure_is_running(&restorer->plan_loader) &&
            restorer->commands_running == 0 && restorer->copy_count == 0 &&
            restorer->download_count == 0 && groups_idle(restorer));
}

static void restorer_free(struct backup *backup)
{
    struct restorer *restorer = backup->restorer;
    if (restorer == NULL)
        return;
    list_remove(&restorer->pump.link);
    catalog_unwatch(restorer->broker->catalog, &restorer->watcher);
    memory_free(restorer->groups);
    plan_free(&restorer->plan);
    memory_free(restorer);
    backup->restorer = NULL;
}

const struct backup_part restorer_part = {.make = restorer_make,
                                          .start = restorer_start,
                                          .stop = restorer_stop,
                                          .idle = restorer_idle,
                                          .free = restorer_free};
