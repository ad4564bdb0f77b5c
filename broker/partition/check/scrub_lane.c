/* SPDX-License-Identifier: Apache-2.0 */
/* A lane of the scrub gives its tasks turns, at the pace that ends a pass in half the interval. */
#include "base/assertion.h"
#include "partition/replica.h"

enum {
    BYTES_PER_SECOND_MIN = 4 << 20,
    PAUSE_US_MIN = 10000,
    RETRY_MS_MIN = 500,
    RETRY_MS_MAX = 16000,
    ASSIGNED_WITHIN_MS = 60000, /* After a start, a stored task waits so long for its partition. */
    PASSED_IN_A_TURN = 1024,
};

/* ---- tasks ---- */

struct scrub_key scrub_key_of(const struct partition *partition)
{
    _Static_assert(sizeof(struct scrub_key) == sizeof(struct uuid) + 4, "padding would be hashed");
    return (struct scrub_key){partition->topic->id, partition->index};
}

struct scrub_task *scrub_task_find(const struct scrub_lane *lane, struct scrub_key key)
{
    struct scrub_task *task = NULL;
    HASH_FIND(hh, lane->tasks, &key, sizeof key, task);
    return task;
}

struct scrub_task *scrub_task_add(struct scrub_lane *lane, struct scrub_key key)
{
    struct scrub *scrub = &lane->table->scrub;
    struct scrub_task *task = scrub_task_find(lane, key);
    if (lane->tasks == NULL) /* The keeper may be idle. */
        procedure_signal(&scrub->keeper);
    if (task == NULL) {
        task = memory_new(sizeof *task);
        task->key = key;
        HASH_ADD(hh, lane->tasks, key, sizeof key, task);
        if (task->hh.tbl == NULL) {
            memory_free(task);
            return NULL;
        }
    }
    task->due_ms = task->pause_ms = lane->due_ms = 0;
    scrub->is_changed = true;
    return task;
}

void scrub_task_set_in_pass(struct scrub *scrub, struct scrub_task *task, bool is_in_pass)
{
    ASSERT(scrub->pass_tasks >= task->is_in_pass);
    scrub->pass_tasks = scrub->pass_tasks - task->is_in_pass + is_in_pass;
    task->is_in_pass = is_in_pass;
}

static void task_remove(struct scrub_lane *lane, struct scrub_task *task)
{
    ASSERT(lane->tasks != NULL);
    HASH_DELETE(hh, lane->tasks, task);
    memory_free(task);
}

void scrub_lane_free(struct scrub_lane *lane)
{
    struct scrub_task *task = lane->tasks;
    HASH_CLEAR(hh, lane->tasks);
    for (struct scrub_task *next; task != NULL; task = next) {
        next = task->hh.next;
        memory_free(task);
    }
}

/* ---- the pace ---- */

static bool is_hurried(const struct scrub_lane *lane)
{
    const struct partition_table *table = lane->table;
    int64_t half_ms = table->options.scrub_interval_ms / 2;
    return lane->kind == SCRUB_RECHECK || table->scrub.is_hurried || half_ms <= 0 ||
           (table->scrub.is_in_pass &&
            scrub_clock_ms(table) - table->scrub.pass_begun_ms > half_ms);
}

/* Even in a hurry a lane works only half of the time. */
void scrub_lane_spend(struct scrub_lane *lane, int64_t bytes, int64_t begun_ns)
{
    const struct partition_table *table = lane->table;
    int64_t took_us = (executor_monotonic_ns(table->options.executor) - begun_ns) / 1000;
    int64_t planned_us = 0;
    if (!is_hurried(lane)) {
        double rate =
            2000 * (double)table->scrub.stored_bytes / (double)table->options.scrub_interval_ms;
        planned_us = (int64_t)(1e6 * (double)(bytes > SCRUB_LOOK_BYTES ? bytes : SCRUB_LOOK_BYTES) /
                               (rate > BYTES_PER_SECOND_MIN ? rate : BYTES_PER_SECOND_MIN));
    }
    /* The machine may have slept during the step. */
    int64_t rest_us = took_us / 1000 < RETRY_MS_MAX ? took_us : RETRY_MS_MAX * 1000L;
    lane->owed_us += planned_us - took_us > rest_us ? planned_us - took_us : rest_us;
}

/* A new pass ends the pause. */
static enum error pace_await(struct scrub_lane *lane)
{
    int64_t owed_us = lane->owed_us;
    if (owed_us < PAUSE_US_MIN)
        return procedure_error(&lane->procedure);
    lane->owed_us = 0;
    return signal_await(&lane->procedure, owed_us / 1000);
}

/* ---- turns ---- */

static enum scrub_outcome step_await(struct scrub_lane *lane, struct scrub_task *task)
{
    struct partition *partition =
        partition_table_find_id(lane->table, &task->key.topic_id, task->key.index);
    if (task->begins_anew) {
        task->position = task->end_offset = task->key_places = task->checked_offset = 0;
        task->begins_anew = task->repeats = task->counts_gaps = false;
    }
    if (partition == NULL)
        return task->is_loaded && !lane->table->scrub.is_hurried &&
                       scrub_clock_ms(lane->table) < ASSIGNED_WITHIN_MS
                   ? SCRUB_RETRIES
                   : SCRUB_DONE;
    task->is_loaded = false;
    (void)partition_ref(partition);
    enum scrub_outcome outcome = lane->kind == SCRUB_READ
                                     ? scrub_read_await(lane, task, partition)
                                     : agreement_step_await(lane, task, partition);
    partition_unref(partition);
    return task->begins_anew ? SCRUB_GOES_ON : outcome;
}

/* True: the task has ended. */
static bool turn_await(struct scrub_lane *lane, struct scrub_task *task)
{
    struct scrub *scrub = &lane->table->scrub;
    enum scrub_outcome outcome = SCRUB_GOES_ON;
    int steps = lane->kind == SCRUB_READ ? SCRUB_TURN_BYTES / SCRUB_READ_BYTES : 1;
    while (outcome == SCRUB_GOES_ON && steps-- > 0 && pace_await(lane) == ERROR_NONE) {
        outcome = step_await(lane, task);
        if (outcome == SCRUB_GOES_ON || outcome == SCRUB_DONE) {
            scrub->is_changed = true;
            task->pause_ms = 0;
        }
    }
    if (procedure_error(&lane->procedure) != ERROR_NONE || outcome == SCRUB_GOES_ON)
        return false;
    if (outcome != SCRUB_RETRIES)
        scrub_task_set_in_pass(scrub, task, false);
    if (outcome == SCRUB_DONE) {
        task->begins_anew = task->repeats;
        return !task->repeats;
    }
    if (task->pause_ms < RETRY_MS_MAX)
        task->pause_ms = task->pause_ms == 0 ? RETRY_MS_MIN : 2 * task->pause_ms;
    task->due_ms = scrub_clock_ms(lane->table) + task->pause_ms;
    return false;
}

static void lane_run(struct procedure *self)
{
    struct scrub_lane *lane = container_of(self, struct scrub_lane, procedure);
    uint32_t turn = executor_turn_size(self->executor, PASSED_IN_A_TURN), count = 0;
    lane->due_ms = INT64_MAX;
    for (struct scrub_task *task = lane->tasks, *next; task != NULL; task = next) {
        if (++count % turn == 0)
            (void)pause_await(self, 0);
        bool has_ended = task->due_ms <= scrub_clock_ms(lane->table) && turn_await(lane, task);
        next = task->hh.next;
        if (has_ended)
            task_remove(lane, task);
        else if (task->due_ms < lane->due_ms)
            lane->due_ms = task->due_ms;
    }
    /* The keeper may start the lane again at once. */
    (void)pause_await(self, 1);
}

void scrub_lane_wake(struct scrub_lane *lane)
{
    struct partition_table *table = lane->table;
    if (lane->tasks != NULL && lane->due_ms <= scrub_clock_ms(table) && !table->closing &&
        !procedure_is_running(&lane->procedure))
        procedure_start_child(&lane->procedure, &table->scrub.keeper, lane_run, NULL);
}
