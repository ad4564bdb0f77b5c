/* SPDX-License-Identifier: Apache-2.0 */
/* The limits, and what each thread has spent. */
#include "fs/kinds/records/size_budget.h"

#include "fs/kinds/records/partition_file.h"
#include "fs/process/size_need.h"
#include "fs/tree/op.h"

enum {
    FILE_MIB = 16,
    FILE_BYTES = FILE_MIB << 20,
    THREAD_BYTES = 64 << 20,
    THREAD_MS = PARTITION_STAT_WAIT_MS,
    PERIOD_MS = 60000,
};

static int64_t now_of(struct tree *tree)
{
    return executor_monotonic_ms(tree_executor(tree));
}

/* A new thread replaces the one whose minute ends first. */
static struct size_spender *spender_of(struct node_op *op)
{
    struct size_spender *all = op->op.tree->kinds->size_spenders, *oldest = all;
    int64_t now_ms = now_of(op->op.tree);
    for (struct size_spender *one = all; one < all + SIZE_SPENDERS; one++) {
        if (one->thread == op->thread && now_ms < one->until_ms)
            return one;
        if (one->until_ms < oldest->until_ms)
            oldest = one;
    }
    *oldest = (struct size_spender){.thread = op->thread, .until_ms = now_ms + PERIOD_MS};
    return oldest;
}

struct size_budget *size_budget_of(struct node_op *op)
{
    static const struct op_state_class class = {sizeof(struct size_budget), NULL, NULL};
    return node_op_state(op, &class);
}

bool size_budget_begin(struct node_op *op, bool is_open)
{
    struct tree *tree = op->op.tree;
    enum size_need need = size_need_of(op->program);
    const struct size_spender *spender = need == SIZE_LISTED && !is_open ? spender_of(op) : NULL;
    records_of(op->op.inode)->number_told_to = 0;
    if (need == SIZE_UNUSED ||
        (spender != NULL && (spender->bytes >= THREAD_BYTES || spender->spent_ms >= THREAD_MS))) {
        records_of(op->op.inode)->number_told_to = is_open ? 0 : op->thread;
        size_unknown_end(op, ERROR_TOO_LARGE, NULL);
        return false;
    }
    struct size_budget *budget = size_budget_of(op);
    if (budget == NULL)
        return false;
    bool is_fstat = is_open && op->file == NULL && op->process == 0;
    bool has_limit = need == SIZE_LISTED || (need == SIZE_OPTIONAL && is_fstat);
    *budget = (struct size_budget){.bytes_max = has_limit ? FILE_BYTES : UINT64_MAX,
                                   .begun_ms = now_of(tree),
                                   .until_ms = INT64_MAX,
                                   .wait_ms = tree->options.answer_timeout_ms,
                                   .is_shared = spender != NULL};
    if (spender == NULL)
        return true;
    int64_t left_ms = THREAD_MS - spender->spent_ms;
    budget->until_ms = budget->begun_ms + left_ms;
    if (budget->wait_ms > left_ms)
        budget->wait_ms = left_ms;
    if (budget->bytes_max > THREAD_BYTES - spender->bytes)
        budget->bytes_max = THREAD_BYTES - spender->bytes;
    return true;
}

bool size_budget_is_hopeless(struct node_op *op, uint64_t start)
{
    const struct size_excess *excess = &records_of(op->op.inode)->excess;
    struct size_budget *budget = size_budget_of(op);
    budget->start = start;
    return budget->bytes_max <= FILE_BYTES && excess->start == start &&
           now_of(op->op.tree) < excess->until_ms;
}

bool size_budget_is_spent(struct tree *tree, const struct size_budget *budget)
{
    return budget != NULL && (budget->bytes > budget->bytes_max || now_of(tree) > budget->until_ms);
}

void size_budget_end(struct node_op *op, enum error error)
{
    const struct size_budget *budget = size_budget_of(op);
    int64_t now_ms = now_of(op->op.tree);
    if (error == ERROR_TOO_LARGE && budget->bytes > FILE_BYTES)
        records_of(op->op.inode)->excess = (struct size_excess){budget->start, now_ms + PERIOD_MS};
    if (!budget->is_shared)
        return;
    struct size_spender *spender = spender_of(op);
    spender->bytes += budget->bytes;
    spender->spent_ms += now_ms - budget->begun_ms;
}

void size_unknown_end(struct node_op *op, enum error error, const char *reason)
{
    if (!size_is_trusted_by(op->program)) {
        op->op.verb = NULL;
        op->reason[0] = '\0';
        guard_stat(op->op.tree, op->op.caller, op->op.inode, &op->found_stat);
        node_op_done(op, ERROR_NONE);
        return;
    }
    op->op.verb = "stat"; /* So that .errors has the reason. */
    if (error == ERROR_TOO_LARGE)
        node_op_fail(op, error,
                     "fstat would download more than %d MiB for %s, which reads the file all the "
                     "same. For the size, use os.stat or a seek to the end, or mount with -o sizes",
                     FILE_MIB, op->program);
    else if (reason != NULL)
        op_complete(&op->op, error, reason);
    else
        node_op_done(op, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error);
}
