/* SPDX-License-Identifier: Apache-2.0 */
/* No leader moves the high watermark of such a log any more, or ends its transactions. */
#include "partition/leaving.h"

#include "base/assertion.h"
#include "base/report.h"
#include "log/set_aside.h"
#include "partition/replica.h"

void leaving_commit(struct partition *partition, int64_t offset)
{
    ASSERT(offset <= log_end_offset(partition->log));
    if (offset > partition->high_watermark)
        partition->high_watermark = offset;
    partition_advance(partition);
    partition_wake_waits(partition);
}

struct copy {
    struct log_loan loan;
    struct procedure *waiter;
    int64_t offset, wall_clock_ms;
    enum error error;
    char path[SET_ASIDE_PATH_BYTES];
};

static enum error copy_run(struct log_loan *loan, struct log *log)
{
    struct copy *copy = container_of(loan, struct copy, loan);
    return set_aside_tail(log, copy->offset, copy->wall_clock_ms, copy->path);
}

static void copy_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    struct copy *copy = container_of(loan, struct copy, loan);
    if (error == ERROR_NONE)
        partition_report(partition, REPORT_WARNING, "records_set_aside",
                         "from=%lld end=%lld file=%s reason=\"a piece is missing or damaged, and "
                         "this log lacks the end of a transaction in it\" do=\"see AFTER A "
                         "DISASTER in topicfs-cluster(7)\"",
                         (long long)copy->offset, (long long)partition->lent.position.end_offset,
                         copy->path);
    if (error == ERROR_CORRUPT_MESSAGE)
        partition_suspect(partition, copy->offset, SIZE_MAX);
    /* A disk that cannot give the records counts as one that lacks them. */
    copy->error = error == ERROR_CORRUPT_MESSAGE || error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    procedure_resume(copy->waiter);
}

enum error leaving_set_aside_await(struct procedure *self, struct partition *partition,
                                   int64_t offset)
{
    static const struct log_loan_kind kind = {.run = copy_run, .done = copy_done};
    struct copy copy = {
        .waiter = self, .offset = offset, .wall_clock_ms = executor_wall_clock_ms(self->executor)};
    loan_ask(partition, &copy.loan, &kind);
    enum error error = operation_await(self, NULL, NULL);
    return error != ERROR_NONE ? error : copy.error;
}
