/* SPDX-License-Identifier: Apache-2.0 */
/* The timer that moves the jobs, the rounds and the waiting requests on. */
#include "mirror/control/control.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "mirror/control/order.h"

enum { TICK_MS = 500, BUSY_TICK_MS = 50 };

void mirror_control_wake(struct mirror_control *control)
{
    if (control->is_started)
        executor_timer_start(control->broker->executor, &control->timer, 0);
}

bool mirror_control_leads(const struct mirror_control *control)
{
    const struct broker *broker = control->broker;
    return control->is_started && !control->mirrors->is_stopped && !broker->only_reads &&
           broker_controller_id(broker) == broker->node_id;
}

void mirror_control_report(struct mirror_job *job, int level, const char *event, const char *detail)
{
    struct partition_reporter *reporter = job->control->mirrors->reporter;
    char line[REPORT_LINE_BYTES];
    (void)snprintf(line, sizeof line, "mirror=%s %s", job->definition.name, detail);
    if (reporter != NULL)
        reporter->report(reporter, level, event, "", -1, line);
}

static bool control_idle(const struct mirrors *mirrors)
{
    const struct mirror_control *control = mirrors->control;
    return control == NULL ||
           (list_empty(&control->jobs) && list_empty(&control->orders) &&
            list_empty(&control->waiters) && control->rounds.begun == control->rounds.ended);
}

static void tick(struct timer *timer)
{
    struct mirror_control *control = container_of(timer, struct mirror_control, timer);
    struct mirror_definition definition = {0};
    bool leads = mirror_control_leads(control), has_mirrors = false, is_busy = false;
    while (mirror_definition_next(control->broker->catalog, definition.name, &definition)) {
        has_mirrors = !control->mirrors->is_stopped;
        if (leads)
            (void)mirror_job_provide(control, definition.name);
    }
    mirror_orders_advance(control);
    list_each_safe(struct mirror_job, job, &control->jobs, link) {
        is_busy = is_busy || mirror_order_due(job) != NULL;
        mirror_job_advance(job);
    }
    mirror_requests_advance(control);
    mirror_rounds_advance(control);
    if (!leads || !has_mirrors)
        mirror_summaries_age(control);
    is_busy = is_busy || !list_empty(&control->waiters) || control->mirrors->is_stopped;
    if (!timer_running(timer) && (has_mirrors || !control_idle(control->mirrors)))
        executor_timer_start(control->broker->executor, timer, is_busy ? BUSY_TICK_MS : TICK_MS);
}

static void note_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                         struct slice name)
{
    struct catalog_note note;
    if (resource == CATALOG_RESOURCE_NOTE && catalog_note_of_name(name, &note) &&
        uuid_is_zero(&note.topic_id))
        mirror_control_wake(container_of(watcher, struct mirror_control, watcher));
}

static void control_make(struct mirrors *mirrors)
{
    struct mirror_control *control = memory_take_fixed(sizeof *control); /* Large, but made once. */
    control->mirrors = mirrors;
    control->broker = mirrors->broker;
    control->timer.fire = tick;
    control->watcher.config_changed = note_changed;
    list_init(&control->jobs);
    list_init(&control->orders);
    list_init(&control->waiters);
    catalog_watch(control->broker->catalog, &control->watcher);
    mirrors->control = control;
    mirrors->service.summaries = control->summaries;
    mirrors->service.order = mirror_request_handle;
    mirrors->service.progress = mirror_progress_handle;
}

static void control_start(struct mirrors *mirrors)
{
    struct mirror_definition first;
    mirrors->control->is_started = true;
    mirrors->control->started_ms = mirror_now_ms(mirrors->control);
    if (mirror_definition_next(mirrors->broker->catalog, "", &first))
        mirror_control_wake(mirrors->control);
}

static void control_stop(struct mirrors *mirrors)
{
    if (!control_idle(mirrors))
        mirror_control_wake(mirrors->control);
}

static void control_free(struct mirrors *mirrors)
{
    struct mirror_control *control = mirrors->control;
    if (control == NULL)
        return;
    ASSERT(control_idle(mirrors));
    executor_timer_stop(control->broker->executor, &control->timer);
    catalog_unwatch(control->broker->catalog, &control->watcher);
    mirror_rounds_forget(control);
    mirrors->service.summary_count = 0;
    mirrors->control = NULL;
    memory_free(control);
}

const struct mirror_part mirror_control_part = {.make = control_make,
                                                .start = control_start,
                                                .stop = control_stop,
                                                .idle = control_idle,
                                                .free = control_free};
