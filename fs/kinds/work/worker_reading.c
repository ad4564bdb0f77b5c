/* SPDX-License-Identifier: Apache-2.0 */
/* Records handed to readers one by one. */
#include "base/memory.h"
#include "base/typed_text.h"
#include "fs/kinds/work/worker_state.h"

#include <errno.h>

static struct worker_op *worker_op_of(struct op *op)
{
    return container_of(op, struct worker_op, op);
}

/* ---- giving ---- */

/* The line was given whole, and its reader is done with it. */
static void job_confirm(struct worker *worker)
{
    struct job *job = worker->job;
    if (job->place != NULL && job->place->confirmed < job->offset + 1)
        job->place->confirmed = job->offset + 1;
    memory_free(job);
    worker->job = NULL;
    worker->given = 0;
    worker_commit(worker);
}

void worker_confirm(struct worker *worker)
{
    if (worker->job != NULL && worker->given == worker->job->size)
        job_confirm(worker);
}

/* From each partition in turn. */
static struct job *job_next(struct worker *worker)
{
    struct job *job = NULL;
    list_for_each_safe(link, &worker->places)
    {
        struct place *place = container_of(link, struct place, link);
        struct list *first = list_take(&place->jobs);
        place_fetch(place);
        if (first == NULL)
            continue;
        job = container_of(first, struct job, link);
        list_remove(&place->link);
        list_push(&worker->places, &place->link);
        break;
    }
    return job;
}

/* The record that was begun in another life comes first: its reader may have a part of it, or be at
 * work on it. False: it has not come yet. */
static bool past_found(struct worker *worker)
{
    struct past_job *past = &worker->past;
    if (!past->is_due)
        return true;
    list_for_each(link, &worker->places)
    {
        struct place *place = container_of(link, struct place, link);
        if (place->partition != past->partition || !place->is_known)
            continue;
        struct list *first = list_take(&place->jobs);
        place_fetch(place);
        if (first == NULL)
            return false;
        worker->job = container_of(first, struct job, link);
        past->is_due = false;
        if (worker->job->offset == past->offset) {
            worker->begin = past->begin;
            worker->given = past->given < worker->job->size ? past->given : worker->job->size;
        }
        return true;
    }
    return false; /* Until its partitions are known. */
}

/* False: there is nothing to give yet. */
static bool job_ready(struct worker *worker)
{
    worker_confirm(worker);
    while (worker->job == NULL) {
        worker->job = job_next(worker);
        if (worker->job == NULL)
            return false;
        if (!worker->takes)
            return true;
        worker->job->place->confirmed = worker->job->offset + 1;
        worker_commit(worker);
    }
    if (!worker->takes || worker->given > 0)
        return true;
    if (worker->job->place != NULL)
        return worker->job->place->committed > worker->job->offset;
    memory_free(worker->job); /* Not committed, and another member's by now. */
    worker->job = NULL;
    return job_ready(worker);
}

/* Programs that read more than a line put the file back behind it (bash's read): what they have
 * read too much of the record comes again. */
static void rewind_to(struct worker *worker, uint64_t position)
{
    if (worker->job != NULL && position >= worker->begin &&
        position < worker->begin + worker->given)
        worker->given = (size_t)(position - worker->begin);
}

static void give(struct worker *worker, struct worker_op *read)
{
    if (worker->given == 0)
        worker->begin = read->position;
    size_t left = worker->job->size - worker->given;
    size_t count = left < read->size ? left : read->size;
    read->bytes = memory_allocate_raw(count + 1);
    if (read->bytes == NULL) {
        op_complete(&read->op, ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    memcpy(read->bytes, worker->job->line + worker->given, count);
    read->size = count;
    worker->given += count;
    worker_note(worker); /* Before the answer: a reader that has it goes on behind it. */
    op_complete(&read->op, ERROR_NONE, NULL);
}

void worker_serve(struct worker *worker)
{
    while (!list_empty(&worker->waiting)) {
        struct worker_op *read = container_of(worker->waiting.next, struct worker_op, link);
        if (worker->error == ERROR_NONE && !past_found(worker))
            return;
        rewind_to(worker, read->position);
        if (worker->error == ERROR_NONE && !job_ready(worker))
            return;
        list_remove(&read->link);
        if (worker->error != ERROR_NONE)
            op_complete(&read->op, worker->error, NULL);
        else
            give(worker, read);
    }
}

/* ---- operations ---- */

static void worker_op_cancel(struct op *op)
{
    list_remove(&worker_op_of(op)->link);
    op_complete(op, ERROR_INTERRUPTED, NULL);
}

static void worker_op_release(struct op *op)
{
    memory_free(worker_op_of(op)->bytes);
    memory_free(worker_op_of(op));
}

static bool reply_bytes(struct op *op)
{
    const struct worker_op *read = worker_op_of(op);
    if (read->would_wait)
        return reply_errno(op->tree, op->fuse, EAGAIN);
    if (op->error != ERROR_NONE)
        return reply_error(op->tree, op->fuse, op->error);
    return reply_data(op->tree, op->fuse, read->bytes, read->size);
}

static bool reply_ack(struct op *op)
{
    if (op->error != ERROR_NONE)
        return reply_error(op->tree, op->fuse, op->error);
    return reply_written(op->tree, op->fuse, worker_op_of(op)->size);
}

/* NULL: out of memory, and answered. */
static struct worker_op *worker_op_new(struct worker *worker, struct fuse_req *request,
                                       const char *verb, size_t size, bool (*reply)(struct op *op))
{
    struct worker_op *one = memory_allocate(sizeof *one);
    if (one == NULL) {
        (void)reply_error(worker->tree, request, ERROR_OUT_OF_MEMORY);
        return NULL;
    }
    op_begin(&one->op, worker->tree, request, worker->inode, verb);
    one->op.caller = worker->caller;
    one->op.reply = reply;
    one->op.cancel = worker_op_cancel;
    one->op.release = worker_op_release;
    one->worker = worker;
    one->size = size;
    list_init(&one->link);
    return one;
}

void worker_read(struct tree *tree, struct fuse_req *request, struct worker *worker, size_t size,
                 uint64_t position, bool waits)
{
    struct worker_op *read = worker_op_new(worker, request, "read", size, reply_bytes);
    if (read == NULL)
        return;
    read->position = position;
    read->op.is_interruptible = true;
    monitor_enter(tree->monitor);
    op_enter(&read->op);
    list_push(&worker->waiting, &read->link);
    worker_serve(worker);
    if (!waits && !read->op.complete) {
        read->would_wait = true;
        worker_op_cancel(&read->op);
    }
    monitor_leave(tree->monitor);
    op_settle(&read->op);
}

void worker_write(struct tree *tree, struct fuse_req *request, struct worker *worker,
                  struct slice bytes)
{
    struct worker_op *ack = worker_op_new(worker, request, "write", bytes.size, reply_ack);
    if (ack == NULL)
        return;
    monitor_enter(tree->monitor);
    op_enter(&ack->op);
    if (!slice_equals_text(typed_trim(typed_without_mark(bytes)), "ack")) {
        op_complete(&ack->op, ERROR_INVALID_REQUEST,
                    "only the line ack can be written here: it commits the record read last");
    } else {
        worker_confirm(worker);
        if (worker_owes_commit(worker))
            list_push(&worker->acks, &ack->link);
        else
            op_complete(&ack->op, worker->error, NULL);
    }
    monitor_leave(tree->monitor);
    op_settle(&ack->op);
}
