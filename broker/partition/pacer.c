/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when the next piece of background work begins, and how large it is. */
#include "partition/pacer.h"

#include "base/assertion.h"
#include "base/disk_gate.h"

enum {
    QUIET_MS = 250,
    /* A throttled disk answers at once until its budget is spent, so even the fastest piece gets a
     * pause. Calm jobs then write about 16 MiB/s together. */
    PAUSE_MS_MIN = 7,
    PAUSE_MS_MAX = 100,
    PAUSE_PER_PIECE = 4,
    WAIT_MS_MAX = 1000, /* A job that stays urgent would otherwise starve the calm ones. */
    /* Shorter pauses cost clients less than larger pieces, so the pieces grow later. */
    GROWTH_FROM = 25,
    GROWTH_STEP = 15,
    URGENT_LAG_PERCENT = 25,
};

_Static_assert(PACE_BYTES_MIN << (PACE_URGENT - GROWTH_FROM) / GROWTH_STEP == PACE_BYTES_MAX,
               "an urgent job gets the largest piece");

static struct paced_job *job_at(struct list *link)
{
    return container_of(link, struct paced_job, link);
}

bool pacer_is_quiet(const struct pacer *pacer)
{
    return executor_monotonic_ms(pacer->executor) >= pacer->quiet_from_ms;
}

uint32_t pace_by_lag(double done, double due)
{
    double urgency = (due - done) * 100 / URGENT_LAG_PERCENT * PACE_URGENT;
    if (urgency <= 0)
        return PACE_CALM;
    return urgency < PACE_URGENT ? (uint32_t)urgency : PACE_URGENT;
}

static uint32_t urgency_of(const struct pacer *pacer, struct paced_job *job)
{
    if (pacer->is_stopping || pacer_is_quiet(pacer))
        return PACE_URGENT;
    uint32_t urgency = job->urgency != NULL ? job->urgency(job) : PACE_CALM;
    return urgency < PACE_URGENT ? urgency : PACE_URGENT;
}

static int64_t pause_ms(const struct pacer *pacer, uint32_t urgency)
{
    int64_t calm_ms = PAUSE_PER_PIECE * pacer->piece_ms;
    int64_t ease = PACE_URGENT - urgency;
    if (calm_ms < PAUSE_MS_MIN)
        calm_ms = PAUSE_MS_MIN;
    if (calm_ms > PAUSE_MS_MAX)
        calm_ms = PAUSE_MS_MAX;
    return calm_ms * ease * ease / PACE_URGENT / PACE_URGENT;
}

static void look_soon(struct pacer *pacer)
{
    if (!list_empty(&pacer->waiting) && list_empty(&pacer->task.link))
        executor_post(pacer->executor, &pacer->task);
}

static void turn_give(struct pacer *pacer, struct paced_job *job)
{
    uint32_t urgency = urgency_of(pacer, job);
    uint32_t doublings = urgency > GROWTH_FROM ? (urgency - GROWTH_FROM) / GROWTH_STEP : 0;
    list_remove(&job->link);
    job->state = PACED_RUNNING;
    job->begun_ms = executor_monotonic_ms(pacer->executor);
    pacer->running_count++;
    executor_timer_stop(pacer->executor, &pacer->timer);
    list_remove(&pacer->task.link);
    look_soon(pacer);
    job->turn(job, (uint32_t)PACE_BYTES_MIN << doublings);
}

/* The jobs take turns in their order, with the pauses of the most urgent one. */
static void look(struct pacer *pacer)
{
    bool has_gap = pacer->has_gap;
    uint32_t highest = PACE_CALM;
    int64_t now_ms = executor_monotonic_ms(pacer->executor);
    ASSERT(!list_empty(&pacer->waiting));
    pacer->has_gap = false;
    list_each(struct paced_job, job, &pacer->waiting, link) {
        uint32_t urgency = urgency_of(pacer, job);
        if (urgency == PACE_URGENT || now_ms - job->begun_ms >= WAIT_MS_MAX) {
            turn_give(pacer, job);
            return;
        }
        highest = urgency > highest ? urgency : highest;
    }
    /* The next sync is farthest away when one has just ended. That is worth a second pause. */
    int64_t pause = pause_ms(pacer, highest);
    int64_t latest_ms = pacer->ended_ms + 2 * pause;
    bool is_free = pacer->running_count == 0;
    if (is_free && now_ms >= (has_gap ? latest_ms - pause : latest_ms))
        turn_give(pacer, job_at(pacer->waiting.next));
    else if (!timer_running(&pacer->timer))
        executor_timer_start(pacer->executor, &pacer->timer,
                             is_free ? latest_ms - now_ms : PAUSE_MS_MAX);
}

static void look_asked(struct task *task)
{
    look(container_of(task, struct pacer, task));
}

static void look_due(struct timer *timer)
{
    look(container_of(timer, struct pacer, timer));
}

void pacer_init(struct pacer *pacer, struct executor *executor)
{
    *pacer = (struct pacer){.executor = executor, .task.run = look_asked, .timer.fire = look_due};
    disk_budget_init(&pacer->budget);
    list_init(&pacer->waiting);
    list_init(&pacer->task.link);
}

void pacer_stop(struct pacer *pacer)
{
    pacer->is_stopping = true;
    if (pacer->executor->disk_gate != NULL)
        disk_gate_limit(pacer->executor->disk_gate, 0, 0);
    look_soon(pacer);
}

void pacer_ask(struct pacer *pacer, struct paced_job *job)
{
    ASSERT(job->state == PACED_IDLE);
    job->state = PACED_WAITING;
    job->begun_ms = executor_monotonic_ms(pacer->executor);
    list_push(&pacer->waiting, &job->link);
    look_soon(pacer);
}

void pacer_done(struct pacer *pacer, struct paced_job *job)
{
    ASSERT(job->state == PACED_RUNNING);
    job->state = PACED_IDLE;
    pacer->running_count--;
    pacer->ended_ms = executor_monotonic_ms(pacer->executor);
    pacer->piece_ms = pacer->ended_ms - job->begun_ms;
    executor_timer_stop(pacer->executor, &pacer->timer);
    look_soon(pacer);
}

uint32_t pacer_budget_bytes(const struct pacer *pacer)
{
    int64_t now_us = executor_monotonic_ms(pacer->executor) * 1000;
    return pacer->is_stopping ? 0 : disk_budget_limit(&pacer->budget, now_us);
}

uint64_t pacer_budget_waited_us(const struct pacer *pacer)
{
    return pacer->executor->disk_gate != NULL ? pacer->executor->disk_gate->waited_us : 0;
}

static void budget_note(struct pacer *pacer, int64_t begun_ns)
{
    struct disk_gate *gate = pacer->executor->disk_gate;
    int64_t now_us = executor_monotonic_ns(pacer->executor) / 1000;
    if (!disk_budget_note(&pacer->budget, begun_ns / 1000, now_us))
        return;
    disk_budget_adjust(&pacer->budget, gate != NULL ? disk_gate_take_peak(gate) : 0);
    uint32_t bytes = pacer_budget_bytes(pacer);
    if (gate != NULL)
        disk_gate_limit(gate, bytes,
                        bytes == 0 ? 0 : (pacer->budget.held_until_us - now_us) / 1000);
}

void pacer_note_sync(struct pacer *pacer, int64_t begun_ns)
{
    if (begun_ns != pacer->noted_ns)
        budget_note(pacer, begun_ns);
    pacer->noted_ns = begun_ns;
    pacer->quiet_from_ms = executor_monotonic_ms(pacer->executor) + QUIET_MS;
    pacer->has_gap = !list_empty(&pacer->waiting);
    look_soon(pacer);
}
