/* SPDX-License-Identifier: Apache-2.0 */
/* Begins and ends the scrub's passes, and stores its place. The lanes do the work. */
#include "partition/check/scrub.h"

#include "base/assertion.h"
#include "base/report.h"
#include "partition/replica.h"

enum {
    BUSY_TICK_MS = 1000,
    IDLE_TICK_MS = 60000,
    BEHIND_MS_MIN = 3600000,
    SURVEYED_IN_A_TURN = 1024,
};

/* ---- time ---- */

/* The keeper reads the clock at each tick, so a longer silence was a sleep. */
int64_t scrub_clock_ms(const struct partition_table *table)
{
    int64_t passed_ms = executor_monotonic_ms(table->options.executor) - table->scrub.clock_read_ms;
    return table->scrub.clock_ms + (passed_ms / 2 < IDLE_TICK_MS ? passed_ms : 2L * IDLE_TICK_MS);
}

static bool is_long_ago(const struct partition_table *table, int64_t since_ms)
{
    int64_t passed_ms = scrub_clock_ms(table) - since_ms;
    int64_t interval_ms = table->options.scrub_interval_ms;
    return interval_ms > 0 && passed_ms > BEHIND_MS_MIN && passed_ms / 2 > interval_ms;
}

struct scrub_figures scrub_figures_of(const struct partition_table *table)
{
    const struct scrub *scrub = &table->scrub;
    return (struct scrub_figures){
        .age_ms = scrub_clock_ms(table) - scrub->pass_ended_ms,
        .pass_ms = scrub_clock_ms(table) - scrub->pass_begun_ms,
        .read_bytes = scrub->read_bytes,
        .comparisons = scrub->comparisons,
        .uncompared = HASH_COUNT(scrub->lanes[SCRUB_COMPARE].tasks),
        .is_running = scrub->is_in_pass || scrub->is_asked,
        .is_behind = scrub->is_in_pass && is_long_ago(table, scrub->pass_begun_ms),
    };
}

bool scrub_cannot_compare(const struct partition *partition)
{
    const struct scrub_task *task =
        scrub_task_find(&partition->table->scrub.lanes[SCRUB_COMPARE], scrub_key_of(partition));
    return task != NULL && task->failing_since_ms != 0 &&
           is_long_ago(partition->table, task->failing_since_ms);
}

/* ---- surveys: which partitions get a task ---- */

enum survey_kind { SURVEY_SIZES, SURVEY_FIRST, SURVEY_PASS };

/* False: there is no memory. */
static bool task_plan(struct scrub_lane *lane, struct partition *partition, enum survey_kind kind)
{
    struct scrub *scrub = &lane->table->scrub;
    struct scrub_task *task = scrub_task_add(lane, scrub_key_of(partition));
    if (task == NULL || kind != SURVEY_PASS)
        return task != NULL;
    scrub_task_set_in_pass(scrub, task, true);
    if (scrub->is_hurried)
        task->begins_anew = task->is_asked = true;
    return true;
}

static bool partition_survey(struct partition *partition, enum survey_kind kind)
{
    struct scrub *scrub = &partition->table->scrub;
    struct scrub_lane *lanes = scrub->lanes;
    /* The node that has found the difference may be gone. */
    if (scrub->peers != NULL && scrub->peers->noted_offset(scrub->peers, partition) >= 0 &&
        agreement_is_own_job(partition) &&
        !task_plan(&lanes[SCRUB_RECHECK], partition, SURVEY_SIZES))
        return false;
    if (kind == SURVEY_SIZES || !partition_has_log(partition))
        return true;
    bool reads = kind == SURVEY_PASS || partition->log != NULL;
    return (!reads || task_plan(&lanes[SCRUB_READ], partition, kind)) &&
           (!partition->repair.is_replicated || task_plan(&lanes[SCRUB_COMPARE], partition, kind));
}

/* Only a stop ends it early. */
static enum error survey_await(struct procedure *self, struct partition_table *table,
                               enum survey_kind kind)
{
    struct partition_cursor cursor = {0};
    struct partition *partition;
    uint32_t turn = executor_turn_size(self->executor, SURVEYED_IN_A_TURN), count = 0;
    int64_t bytes = 0;
    while (procedure_error(self) == ERROR_NONE &&
           (partition = partition_cursor_peek(table, &cursor)) != NULL) {
        if (!partition_survey(partition, kind)) {
            (void)pause_await(self, BUSY_TICK_MS);
            continue;
        }
        bytes += SCRUB_LOOK_BYTES + (partition->log != NULL ? log_local_bytes(partition->log) : 0);
        cursor.index++;
        if (++count % turn == 0)
            (void)pause_await(self, 0);
    }
    table->scrub.stored_bytes = bytes;
    return procedure_error(self);
}

/* Files may have changed while the log was closed. Without memory the next pass reads it. */
void scrub_opened(struct partition *partition)
{
    struct partition_table *table = partition->table;
    if (table->options.scrub_interval_ms <= 0 || log_end_offset(partition->log) == 0)
        return;
    struct scrub_task *task =
        scrub_task_add(&table->scrub.lanes[SCRUB_READ], scrub_key_of(partition));
    if (task != NULL)
        task->repeats = task->position > 0;
}

/* ---- passes ---- */

static int64_t pass_due_in_ms(const struct partition_table *table)
{
    const struct scrub *scrub = &table->scrub;
    if (scrub->is_asked)
        return 0;
    if (scrub->is_in_pass || table->options.scrub_interval_ms <= 0)
        return INT64_MAX;
    return table->options.scrub_interval_ms - (scrub_clock_ms(table) - scrub->pass_begun_ms);
}

static void pass_begin_await(struct procedure *self, struct partition_table *table)
{
    struct scrub *scrub = &table->scrub;
    scrub->is_hurried = scrub->is_asked;
    scrub->is_asked = false;
    scrub->is_in_pass = scrub->is_changed = true;
    int64_t last_begun_ms = scrub->pass_begun_ms;
    scrub->pass_begun_ms = scrub_clock_ms(table);
    if (survey_await(self, table, SURVEY_PASS) != ERROR_NONE) {
        scrub->is_in_pass = false; /* It lacks partitions, so the next start begins it again. */
        scrub->pass_begun_ms = last_begun_ms;
    }
    for (int i = 0; i < SCRUB_LANES; i++)
        procedure_signal(&scrub->lanes[i].procedure);
}

static void pass_end(struct partition_table *table)
{
    struct scrub *scrub = &table->scrub;
    struct scrub_figures figures = scrub_figures_of(table);
    if (scrub->is_hurried)
        report(REPORT_INFO, "scrub_ended", "", "took_ms=%lld uncompared=%u",
               (long long)figures.pass_ms, figures.uncompared);
    scrub->is_in_pass = scrub->is_hurried = false;
    scrub->is_changed = true;
    scrub->pass_ended_ms = scrub_clock_ms(table);
}

/* ---- the keeper ---- */

/* Returns the time until the next tick. */
static int64_t lanes_wake(struct partition_table *table)
{
    struct scrub *scrub = &table->scrub;
    bool is_busy = scrub->is_changed;
    for (int i = 0; i < SCRUB_LANES; i++) {
        scrub_lane_wake(&scrub->lanes[i]);
        is_busy |= scrub->lanes[i].tasks != NULL;
    }
    int64_t due_ms = pass_due_in_ms(table);
    if (is_busy || due_ms < BUSY_TICK_MS)
        return BUSY_TICK_MS;
    return due_ms < IDLE_TICK_MS ? due_ms : IDLE_TICK_MS;
}

/* A node has its partitions only when it has caught up with the metadata. */
static enum error partitions_await(struct procedure *self, struct partition_table *table)
{
    while (pause_await(self, BUSY_TICK_MS) == ERROR_NONE)
        if (!table->is_recovering && (table->by_id != NULL || table->scrub.is_asked))
            break;
    return procedure_error(self);
}

static void keeper_run(struct procedure *self)
{
    struct partition_table *table = container_of(self, struct partition_table, scrub.keeper);
    struct scrub *scrub = &table->scrub;
    enum error loaded = scrub_place_load_await(self, table); /* The metrics show it. */
    if (partitions_await(self, table) != ERROR_NONE)
        return;
    if (loaded != ERROR_NONE && loaded != ERROR_NOT_FOUND)
        pass_begin_await(self, table);
    /* After an upgrade the replicas have never been compared. */
    bool is_first = loaded == ERROR_NOT_FOUND;
    int64_t surveyed_ms = -IDLE_TICK_MS, store_due_ms = 0;
    do {
        int64_t now_ms = scrub->clock_ms = scrub_clock_ms(table);
        scrub->clock_read_ms = executor_monotonic_ms(self->executor);
        if (is_first && table->leased)
            is_first = survey_await(self, table, SURVEY_FIRST) != ERROR_NONE;
        if (pass_due_in_ms(table) <= 0)
            pass_begin_await(self, table);
        if (now_ms - surveyed_ms >= IDLE_TICK_MS) {
            surveyed_ms = now_ms;
            scrub->is_changed = true; /* The ages have grown. */
            (void)survey_await(self, table, SURVEY_SIZES);
        }
        if (scrub->is_in_pass && scrub->pass_tasks == 0)
            pass_end(table);
        if (scrub->is_changed && !is_first && now_ms >= store_due_ms)
            store_due_ms = now_ms + scrub_place_store_await(self, table);
    } while (signal_await(self, lanes_wake(table)) == ERROR_NONE);
    (void)children_await(self);
    procedure_shield(self, true);
    if (!is_first)
        (void)scrub_place_store_await(self, table);
}

static void keeper_ended(struct procedure *keeper)
{
    container_of(keeper, struct partition_table, scrub.keeper)->works_under_way--;
}

static void keeper_start(struct partition_table *table)
{
    if (!table->closing && !procedure_is_running(&table->scrub.keeper))
        procedure_start(&table->scrub.keeper, table->options.executor, keeper_run, keeper_ended);
}

void scrub_ask(struct partition_table *table)
{
    table->scrub.is_asked = true;
    keeper_start(table);
    procedure_signal(&table->scrub.keeper);
}

void partition_table_scrub_peers(struct partition_table *table, struct scrub_peers *peers)
{
    table->scrub.peers = peers;
    procedure_cancel(&table->scrub.lanes[SCRUB_COMPARE].procedure);
    procedure_cancel(&table->scrub.lanes[SCRUB_RECHECK].procedure);
}

void scrub_start(struct partition_table *table)
{
    struct scrub *scrub = &table->scrub;
    list_init(&scrub->sessions);
    scrub->clock_read_ms = executor_monotonic_ms(table->options.executor);
    for (enum scrub_lane_kind kind = 0; kind < SCRUB_LANES; kind++)
        scrub->lanes[kind] = (struct scrub_lane){.table = table, .kind = kind};
    if (table->options.scrub_interval_ms > 0)
        keeper_start(table);
}

/* The keeper counts as work only from here on, or the table would never be idle. */
void scrub_stop(struct partition_table *table)
{
    struct scrub *scrub = &table->scrub;
    table->works_under_way += !scrub->is_stopped && procedure_is_running(&scrub->keeper);
    scrub->is_stopped = true;
    procedure_cancel(&scrub->keeper);
    sums_stop(table);
}

void scrub_free(struct partition_table *table)
{
    ASSERT(!procedure_is_running(&table->scrub.keeper) && list_empty(&table->scrub.sessions));
    for (int i = 0; i < SCRUB_LANES; i++)
        scrub_lane_free(&table->scrub.lanes[i]);
}
