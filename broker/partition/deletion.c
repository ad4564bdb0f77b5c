/* SPDX-License-Identifier: Apache-2.0 */
/* Deleting records: the log is opened, its start is moved, the checkpoint is written. */
#include "partition/deletion.h"

#include "log/shared_start.h"
#include "partition/replica.h"
#include "partition/restoring.h"

static enum error leader_check(const struct partition_deletion *deletion)
{
    const struct partition *partition = deletion->partition;
    if (deletion->is_of_restore && (partition_restores(partition) || partition_mirrors(partition)))
        return ERROR_NONE;
    enum error error = partition_check_leader(partition, -1);
    return error == ERROR_NONE && partition_is_mirrored(partition) ? ERROR_MIRRORED : error;
}

static void deletion_end(struct partition_deletion *deletion, enum error error)
{
    struct partition *partition = deletion->partition;
    deletion->error = error;
    deletion->done(deletion); /* Which may free it. */
    partition_unref(partition);
}

static void start_stored(struct checkpoint_wait *wait, enum error error)
{
    struct partition_deletion *deletion = container_of(wait, struct partition_deletion, checkpoint);
    if (error == ERROR_NONE)
        partition_tell(deletion->partition, PARTITION_NEWS_START);
    deletion_end(deletion, error);
}

static enum error start_check(struct log_loan *loan)
{
    struct partition_deletion *deletion = container_of(loan, struct partition_deletion, loan);
    enum error error = leader_check(deletion);
    if (error == ERROR_NONE &&
        (deletion->offset < 0 || deletion->offset > loan->partition->high_watermark))
        return ERROR_OFFSET_OUT_OF_RANGE;
    return deletion->error != ERROR_NONE ? deletion->error : error;
}

static enum error start_move(struct log_loan *loan, struct log *log)
{
    int64_t offset = container_of(loan, struct partition_deletion, loan)->offset;
    log_visible_advance(log, offset);
    return log_start_advance(log, offset);
}

static void start_moved(struct log_loan *loan, struct partition *partition, enum error error)
{
    struct partition_deletion *deletion = container_of(loan, struct partition_deletion, loan);
    if (deletion->error != ERROR_NONE)
        error = deletion->error;
    /* Also when the log started there already: the checkpoint of that may have failed. */
    if (error == ERROR_NONE)
        error = partition_note_checkpoint(partition);
    if (error != ERROR_NONE) {
        deletion_end(deletion, error);
        return;
    }
    deletion->offset = log_start_offset(partition->log);
    if (log_has_dead_segment(partition->log)) /* A new record would keep the active one. */
        partition_retain_soon(partition);
    checkpoint_await(partition->table, &deletion->checkpoint, start_stored);
}

static void deletion_begin(struct log_lookup *lookup)
{
    static const struct log_loan_kind kind = {
        .begin = start_check, .run = start_move, .done = start_moved};
    struct partition_deletion *deletion = container_of(lookup, struct partition_deletion, lookup);
    struct partition *partition = deletion->partition;
    deletion->error = leader_check(deletion);
    if (deletion->error == ERROR_NONE)
        deletion->error = partition_need_log(partition, lookup);
    if (log_lookup_wait(lookup, partition->table->options.executor, deletion_begin))
        return;
    if (deletion->offset == -1)
        deletion->offset = partition->high_watermark;
    loan_ask(partition, &deletion->loan, &kind); /* Which also delivers a refusal. */
}

static void deletion_start(struct partition *partition, struct partition_deletion *deletion,
                           bool is_of_restore)
{
    *deletion = (struct partition_deletion){.offset = deletion->offset,
                                            .done = deletion->done,
                                            .partition = partition_ref(partition),
                                            .is_of_restore = is_of_restore};
    deletion_begin(&deletion->lookup);
}

void partition_delete_records(struct partition *partition, struct partition_deletion *deletion)
{
    deletion_start(partition, deletion, false);
}

void partition_restore_start(struct partition *partition, struct partition_deletion *deletion)
{
    deletion_start(partition, deletion, true);
}
