/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a log follow the rewinds that it has missed.
 *
 *   a loan reads the file --the log ends below their offsets--> it writes the file
 *       ^-- the cut <--' it does not */
#include "partition/rewinds.h"

#include "base/report.h"
#include "log/check/damage.h"
#include "log/file_name.h"
#include "partition/replica.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define REWIND_FILE_NAME "topicfs.rewind"

enum { REWIND_FILE_BYTES = 16 };

void rewinds_add(struct rewinds *rewinds, int32_t epoch, int64_t offset)
{
    if (rewinds->count == REWINDS_MAX) {
        if (rewinds->offsets[0] < rewinds->offsets[1])
            rewinds->offsets[1] = rewinds->offsets[0];
        rewinds->count--;
        memmove(rewinds->epochs, rewinds->epochs + 1, rewinds->count * sizeof *rewinds->epochs);
        memmove(rewinds->offsets, rewinds->offsets + 1, rewinds->count * sizeof *rewinds->offsets);
    }
    rewinds->epochs[rewinds->count] = epoch;
    rewinds->offsets[rewinds->count++] = offset;
}

/* ---- the check ---- */

struct checking {
    struct rewinds due; /* Not empty. */
    int64_t offset;     /* The result of the loan: the lowest of those that the log has missed. */
    bool needs_cut;
    struct log_loan loan;
    struct partition_truncation truncation;
};

/* A file that is missing or damaged names no rewind. */
static enum error file_read(struct storage *storage, const char *path, int64_t *ret_epoch)
{
    char *text = NULL;
    size_t size;
    enum error error = storage_read_whole(storage, path, REWIND_FILE_BYTES, &text, &size);
    *ret_epoch = error == ERROR_NONE ? strtoll(text, NULL, 10) : 0;
    memory_free(text);
    return error == ERROR_NOT_FOUND || error == ERROR_TOO_LARGE ? ERROR_NONE : error;
}

static enum error check_run(struct log_loan *loan, struct log *log)
{
    struct checking *checking = container_of(loan, struct checking, loan);
    const struct rewinds *due = &checking->due;
    char path[FILE_PATH_BYTES], text[REWIND_FILE_BYTES];
    struct storage *storage = log_file_path(log, REWIND_FILE_NAME, path);
    int64_t followed;
    enum error error = file_read(storage, path, &followed);
    /* A number above the last rewind is damage, or from a newer catalog. */
    int32_t last = due->epochs[due->count - 1];
    followed =
        log_rewind_keep(log, followed < last ? (int32_t)(followed > 0 ? followed : 0) : last);
    /* A batch of a later epoch was written after that rewind's check, so losing the file must not
     * cut it. */
    if (followed < log_epoch_latest(log) - 1)
        followed = log_epoch_latest(log) - 1;
    checking->offset = INT64_MAX;
    for (uint32_t i = 0; i < due->count; i++)
        if (due->epochs[i] > followed && due->offsets[i] < checking->offset)
            checking->offset = due->offsets[i];
    checking->needs_cut = log_end_offset(log) > checking->offset;
    if (error != ERROR_NONE || checking->needs_cut || checking->offset == INT64_MAX)
        return error;
    int size = snprintf(text, sizeof text, "%" PRId32 "\n", last);
    error = storage_write_whole(storage, path, text, (size_t)size);
    if (error == ERROR_NONE)
        (void)log_rewind_keep(log, last);
    return error;
}

/* After an error the waiters are told, and the next use of the log tries again. */
static void check_end(struct checking *checking, struct partition *partition, enum error error)
{
    partition->rewind_check.runs = false;
    partition->rewind_check.awaits_repair =
        (error != ERROR_NONE || checking->needs_cut) && partition_is_damaged(partition);
    if (error == ERROR_NONE && !checking->needs_cut) {
        partition->rewind_check.epoch = checking->due.epochs[checking->due.count - 1];
    } else if (!partition->rewind_check.awaits_repair) {
        partition->open_error = error;
        partition->open_failure = ++partition->table->open_failures;
        queue_refuse(partition, error);
    }
    memory_free(checking);
}

static void check_done(struct log_loan *loan, struct partition *partition, enum error error);

static const struct log_loan_kind check = {.run = check_run, .done = check_done};

static void was_cut(struct partition_truncation *truncation)
{
    struct checking *checking = container_of(truncation, struct checking, truncation);
    struct partition *partition = truncation->partition;
    if (truncation->error == ERROR_NONE) {
        loan_ask(partition, &checking->loan, &check);
        return;
    }
    check_end(checking, partition, truncation->error);
    if (!queue_is_busy(partition))
        partition_resume(partition);
}

static void cut_begin(struct task *task)
{
    struct checking *checking = container_of(task, struct checking, truncation.task);
    struct partition *partition = checking->truncation.partition;
    truncation_rewind(partition, checking->offset, &checking->truncation);
    partition_unref(partition);
}

/* The cut borrows the log too, so it begins after the end of this loan. */
static void check_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    struct checking *checking = container_of(loan, struct checking, loan);
    if (error != ERROR_NONE || !checking->needs_cut || partition_is_damaged(partition)) {
        check_end(checking, partition, error);
        if (partition->log == NULL || partition->deleted)
            partition_resume(partition);
        return;
    }
    partition_report(partition, REPORT_INFO, "rewind_missed", "offset=%lld end=%lld",
                     (long long)checking->offset, (long long)log_end_offset(partition->log));
    checking->truncation = (struct partition_truncation){
        .task.run = cut_begin, .partition = partition_ref(partition), .done = was_cut};
    executor_post(partition->table->options.executor, &checking->truncation.task);
}

bool rewinds_may_be_missed(const struct partition *partition)
{
    const struct rewinds *noted = &partition->mirroring.rewinds;
    return noted->count > 0 && noted->epochs[noted->count - 1] > partition->rewind_check.epoch;
}

enum error rewinds_check(struct partition *partition)
{
    const struct rewinds *noted = &partition->mirroring.rewinds;
    uint32_t count = noted->count;
    /* Until the next epoch, records from before the cut may still be on their way. */
    while (count > 0 && noted->epochs[count - 1] > partition->leader_epoch)
        count--;
    if (partition->rewind_check.runs)
        return ERROR_PENDING;
    /* A log that cannot be cut has no vote, and is checked when it is opened again. */
    if (count == 0 || noted->epochs[count - 1] <= partition->rewind_check.epoch ||
        partition_log_is_stopped(partition) ||
        (partition->rewind_check.awaits_repair && partition_is_damaged(partition)) ||
        partition->deleted)
        return ERROR_NONE;
    if (partition->table->closing)
        return ERROR_CLOSING;
    struct checking *checking = memory_new(sizeof *checking);
    checking->due = *noted;
    checking->due.count = count;
    partition->rewind_check.runs = true;
    loan_ask(partition, &checking->loan, &check);
    return ERROR_PENDING;
}
