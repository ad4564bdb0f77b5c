/* SPDX-License-Identifier: Apache-2.0 */
/* Everything that is stored is read again now and then and compared with its checksums: what rots
 * is found while another replica still has it.
 *
 *   timer --> some bytes of one partition after the other: the pool reads and checks --> next
 *     ^                                                       '--> not sound: read once more
 *     '--- a step's bytes are used up; all were read: until the next round is due
 *
 * The first round opens no log, which keeps a start cheap. A log that is opened later gets another
 * pass of the same round. Replication opens all logs that have other replicas.
 */
#include "partition/replica.h"

#include "base/assertion.h"
#include "log/check/damage.h"

enum {
    READ_BYTES = 1 << 20,
    STEP_BYTES = 4 << 20, /* A second: nothing beside what disks and checksums take. */
    STEP_MS = 1000,
    PASSED_IN_A_TURN = 4096,
    LOOK_BYTES = 64 << 10 /* What a partition costs however little it holds. */
};

/* ---- on the pool ---- */

static void scrub_run(struct work *work)
{
    struct scrub *scrub = container_of(work, struct scrub, work);
    struct partition_batches batches = {0};
    size_t size = 0;
    uint8_t *bytes = memory_allocate_raw(scrub->slice.size);
    enum error error = bytes == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    if (error == ERROR_NONE)
        error =
            storage_read(scrub->slice.file, scrub->slice.position, bytes, scrub->slice.size, &size);
    if (error == ERROR_NONE)
        error = partition_batches_check(bytes, size, &scrub->codec, &batches);
    if (error == ERROR_NONE && batches.count == 0)
        error = ERROR_CORRUPT_MESSAGE;
    if (error == ERROR_NONE)
        scrub->next_offset = batch_last_offset(&batches.facts[batches.count - 1].header) + 1;
    scrub->error = error;
    partition_batches_done(&batches);
    memory_free(bytes);
    codec_context_trim(&scrub->codec);
}

/* ---- which is next ---- */

static bool is_scrubbed(const struct scrub *scrub, struct partition *partition)
{
    bool is_open = partition->log != NULL || partition->lent.log != NULL;
    return partition->repair.scrubbed_round != scrub->round && !partition_is_damaged(partition) &&
           (is_open || (scrub->round > 1 && partition_has_log(partition)));
}

/* The cursor is still at the partition's place, even if that was deleted. */
static void scrub_pass(struct scrub *scrub, struct partition *partition)
{
    partition->scrubbed_offset = 0;
    scrub->unchecked_offset = scrub->end_offset = 0;
    scrub->cursor.index++;
}

static void scrub_finish(struct scrub *scrub, struct partition *partition)
{
    partition->repair.scrubbed_round = scrub->round;
    scrub_pass(scrub, partition);
}

/* False: nothing more of it is to be read in this round. */
static bool read_next(struct scrub *scrub)
{
    struct partition *partition = scrub->partition;
    int64_t offset = partition->scrubbed_offset;
    if (partition_need_log(partition, &scrub->lookup) != ERROR_NONE)
        return false;
    if (offset < log_local_start(partition->log))
        offset = log_local_start(partition->log);
    if (offset >= scrub->unchecked_offset) { /* The log tells its watcher what it finds. */
        int64_t next = -1;
        if (log_segment_check(partition->log, offset, LOG_CHECK_SUMS, &scrub->lookup, &next) ==
            ERROR_PENDING)
            return false;
        scrub->unchecked_offset = next < 0 ? INT64_MAX : next;
    }
    /* The end is fixed when the turn begins, because producers may be faster than the scrub. */
    if (scrub->end_offset == 0 || partition->scrubbed_offset == 0)
        scrub->end_offset = log_end_offset(partition->log);
    if (offset >= scrub->end_offset)
        return false;
    /* scrub_run checks the batches, and the sum above their headers, so the log need not. */
    enum error error = log_slice_find(partition->log, offset, READ_BYTES, true, LOG_READ_END,
                                      &scrub->lookup, &scrub->slice);
    error = partition_read_failed(partition, offset, error);
    return error == ERROR_NONE && scrub->slice.size > 0;
}

static void scrub_rest(struct partition_table *table, int64_t ms)
{
    table->scrub.spent = 0;
    log_lookup_end(&table->scrub.lookup);
    executor_timer_start(table->options.executor, &table->scrub.timer, ms);
}

/* Until the next round is due. */
static int64_t round_left_ms(const struct partition_table *table)
{
    return table->options.scrub_interval_ms -
           (executor_monotonic_ms(table->options.executor) - table->scrub.round_ended_ms);
}

static void pass_end(struct partition_table *table)
{
    struct scrub *scrub = &table->scrub;
    if (scrub->round_ended_ms < 0)
        scrub->round_ended_ms = executor_monotonic_ms(table->options.executor);
    int64_t left_ms = round_left_ms(table);
    scrub->cursor = (struct partition_cursor){0};
    scrub->is_between_passes = true;
    scrub_rest(table, scrub->has_missed || left_ms < 0 ? STEP_MS : left_ms);
}

void scrub_opened(struct partition *partition)
{
    struct partition_table *table = partition->table;
    struct scrub *scrub = &table->scrub;
    if (log_end_offset(partition->log) == 0)
        return;
    partition->repair.scrubbed_round = 0;
    if (scrub->is_between_passes && !scrub->has_missed && !table->closing)
        scrub_rest(table, STEP_MS);
    scrub->has_missed = true;
}

static void scrub_proceed(struct partition_table *table);

static void scrub_looked_up(struct log_lookup *lookup)
{
    scrub_proceed(container_of(lookup, struct partition_table, scrub.lookup));
}

static void scrub_proceed(struct partition_table *table)
{
    struct scrub *scrub = &table->scrub;
    uint32_t passes_left = executor_turn_size(table->options.executor, PASSED_IN_A_TURN);
    while (scrub->spent < STEP_BYTES) {
        struct partition *partition = partition_cursor_peek(table, &scrub->cursor);
        if (partition == NULL) {
            pass_end(table);
            return;
        }
        if (!is_scrubbed(scrub, partition)) {
            scrub_pass(scrub, partition);
            if (--passes_left > 0)
                continue;
            executor_next_turn(table->options.executor, &scrub->timer);
            return;
        }
        scrub->partition = partition;
        bool reads = read_next(scrub);
        if (log_lookup_wait(&scrub->lookup, table->options.executor, scrub_looked_up)) {
            scrub->partition = NULL; /* It is chosen again. */
            return;
        }
        log_lookup_end(&scrub->lookup);
        scrub->spent += LOOK_BYTES;
        if (reads) {
            (void)partition_ref(scrub->partition);
            table->works_under_way++;
            executor_work_as(table->options.executor, WORK_UPKEEP, &scrub->work);
            return;
        }
        scrub_finish(scrub, partition);
        scrub->partition = NULL;
    }
    scrub_rest(table, STEP_MS);
}

static void scrub_done(struct work *work)
{
    struct scrub *scrub = container_of(work, struct scrub, work);
    struct partition_table *table = container_of(scrub, struct partition_table, scrub);
    struct partition *partition = scrub->partition;
    size_t size = scrub->slice.size;
    log_slice_release(&scrub->slice);
    scrub->partition = NULL;
    scrub->spent += size;
    table->works_under_way--;
    /* What was cut meanwhile looks as bad as what rotted: it is read again. */
    if ((scrub->error == ERROR_CORRUPT_MESSAGE || scrub->error == ERROR_STORAGE) &&
        !partition->deleted)
        partition_suspect(partition, partition->scrubbed_offset, size);
    if (scrub->error == ERROR_NONE)
        partition->scrubbed_offset = scrub->next_offset;
    else
        scrub_finish(scrub, partition);
    partition_unref(partition);
    if (!table->closing)
        scrub_proceed(table);
}

static void scrub_due(struct timer *timer)
{
    struct partition_table *table = container_of(timer, struct partition_table, scrub.timer);
    struct scrub *scrub = &table->scrub;
    if (scrub->is_between_passes) {
        scrub->is_between_passes = scrub->has_missed = false;
        if (round_left_ms(table) <= 0) {
            scrub->round++;
            scrub->round_ended_ms = -1;
        }
    }
    scrub_proceed(table);
}

void scrub_start(struct partition_table *table)
{
    struct scrub *scrub = &table->scrub;
    codec_context_init(&scrub->codec);
    scrub->round = 1;
    scrub->round_ended_ms = -1;
    scrub->timer.fire = scrub_due;
    scrub->work = (struct work){.run = scrub_run, .done = scrub_done};
    if (table->options.scrub_interval_ms > 0)
        scrub_rest(table, STEP_MS);
}

void scrub_stop(struct partition_table *table)
{
    log_lookup_end(&table->scrub.lookup);
    executor_timer_stop(table->options.executor, &table->scrub.timer);
}

void scrub_free(struct partition_table *table)
{
    ASSERT(table->scrub.partition == NULL);
    codec_context_done(&table->scrub.codec);
}
