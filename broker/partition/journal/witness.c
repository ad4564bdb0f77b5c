/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the witness of a journal on its own disk about a second behind. No
 * answer waits for it: that would cost the sync of the data's disk that the journal saves. */
#include "partition/journal/internal.h"

#include "base/report.h"

enum { WITNESS_MS = 1000 };

bool journal_has_own_disk(const struct partition_table *table)
{
    return table->journal.ring.storage != table->options.storage;
}

static void witness_run(struct work *work)
{
    struct partition_table *table =
        container_of(work, struct partition_table, journal.witness.work);
    struct witness_writer *writer = &table->journal.witness;
    writer->error = journal_witness_store(table->options.storage, writer->stored);
}

static void witness_done(struct work *work)
{
    struct partition_table *table =
        container_of(work, struct partition_table, journal.witness.work);
    struct witness_writer *writer = &table->journal.witness;
    bool has_failed = writer->error != ERROR_NONE;
    writer->is_writing = false;
    table->works_under_way--;
    if (has_failed && !writer->is_failure_told)
        report(REPORT_WARNING, "journal_witness_failed", "", "error=\"%s\" lost=nothing do=\"%s\"",
               error_text(writer->error), error_advice(writer->error));
    writer->is_failure_told = has_failed;
    if (has_failed || writer->stored.sequence < writer->sequence)
        witness_note(table, writer->sequence);
}

static void witness_due(struct timer *timer)
{
    struct partition_table *table =
        container_of(timer, struct partition_table, journal.witness.timer);
    struct witness_writer *writer = &table->journal.witness;
    if (table->closing)
        return;
    writer->stored = (struct journal_witness){table->journal.ring.mark.id, writer->sequence};
    writer->work = (struct work){.run = witness_run, .done = witness_done};
    writer->is_writing = true;
    table->works_under_way++;
    executor_work_as(table->options.executor, WORK_LOG, &writer->work);
}

void witness_note(struct partition_table *table, uint64_t sequence)
{
    struct witness_writer *writer = &table->journal.witness;
    writer->sequence = sequence;
    if (!journal_has_own_disk(table) || writer->is_writing || timer_running(&writer->timer))
        return;
    writer->timer.fire = witness_due;
    executor_timer_start(table->options.executor, &writer->timer, WITNESS_MS);
}
