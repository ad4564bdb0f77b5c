/* SPDX-License-Identifier: Apache-2.0 */
/* The life of a file operation: begun by a worker, completed once, answered once, interrupted at
 * any time between. */
#include "fs/tree/op.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "fs/kernel/fuse.h"
#include "fs/kernel/ops.h"
#include "fs/kinds/all/all_file.h"
#include "fs/kinds/records/growth.h"
#include "fs/kinds/records/notifier.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/reason.h"
#include "fs/process/writer.h"
#include "fs/tree/guard.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"

#include <stdarg.h>
#include <stdio.h>

enum { OP_COMPLETE = 1, OP_LEFT = 2 };
enum { OP_PATH_BYTES = 1024, SIGNALS_LOOK_MS = 200 };

static _Thread_local uint64_t asked;
static _Thread_local bool asked_again;

void op_ask(uint64_t request, bool is_again)
{
    asked = request;
    asked_again = is_again;
}

bool op_asked_again(void)
{
    return asked_again;
}

uint64_t op_asked(void)
{
    return asked;
}

void op_begin(struct op *op, struct tree *tree, struct fuse_req *fuse, struct inode *inode,
              const char *verb)
{
    list_init(&op->link);
    list_init(&op->late.link);
    op->tree = tree;
    op->fuse = fuse;
    op->request = fuse == NULL ? 0 : asked;
    op->is_again = fuse != NULL && asked_again;
    op->inode = inode;
    op->verb = verb;
    op->caller = fuse == NULL ? NULL : guard_caller(tree, fuse);
    op->started_ns = executor_monotonic_ns(tree_executor(tree));
    atomic_init(&op->state, 0);
    atomic_init(&op->references, 1);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
}

void op_enter(struct op *op)
{
    list_push(&op->tree->parked, &op->link);
    (void)inode_ref(op->inode);
    if (op->is_late)
        late_begin(op->tree, &op->late, op->inode, LATE_WAIT_MS);
}

void op_unref(struct op *op)
{
    if (atomic_fetch_sub_explicit(&op->references, 1, memory_order_acq_rel) > 1)
        return;
    struct tree *tree = op->tree;
    op->release(op);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

/* What failed, where and why, for whoever saw only an errno. A name that is not there is no
 * failure worth keeping, nor is an interrupt. */
static void op_note(struct op *op, const char *reason)
{
    if (op->verb == NULL || op->error == ERROR_INTERRUPTED)
        return;
    struct tree *tree = op->tree;
    char path[OP_PATH_BYTES], found[REASON_BYTES];
    if (reason == NULL)
        reason = reason_of(tree, op->inode, op->error, found);
    size_t size = strlen(inode_path(op->inode, path, sizeof path));
    if (op->name != NULL)
        (void)snprintf(path + size, sizeof path - size, "%s%s", size > 0 ? "/" : "", op->name);
    guard_note(tree, op->caller, op->verb, path, op->error, reason);
    memory_free(op->inode->error);
    const char *text = reason != NULL ? reason : error_text(op->error);
    op->inode->error = memory_copy_text(text, strlen(text));
    op->inode->error_of = op->caller;
}

/* What took long for other reasons than the operation (who was interrupted) counts too. */
static void op_measure(const struct op *op)
{
    static const struct {
        const char *verb;
        enum timed kind;
    } kinds[] = {
        {"read", TIMED_FILE_READ}, {"write", TIMED_FILE_WRITE}, {"fsync", TIMED_FILE_SYNC}};
    enum timed kind = TIMED_FILE_OTHER;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds && op->verb != NULL; i++) {
        if (strcmp(op->verb, kinds[i].verb) == 0)
            kind = kinds[i].kind;
    }
    latency_add(&op->tree->broker->latencies[kind],
                executor_monotonic_ns(tree_executor(op->tree)) - op->started_ns);
}

static bool is_refusal(enum error error)
{
    return error == ERROR_TOPIC_AUTHORIZATION_FAILED || error == ERROR_GROUP_AUTHORIZATION_FAILED ||
           error == ERROR_CLUSTER_AUTHORIZATION_FAILED;
}

/* What access rules make of the end of an op that somebody else than the owner waits for. */
static void op_judge(struct op *op, const char **reason, char text[GUARD_REASON_BYTES])
{
    enum error error = ERROR_NONE;
    if (op->is_interruptible) /* It has waited: the rules may have changed. */
        error = guard_check(op->tree, op->caller, op->inode, NEED_READ, text);
    if (error != ERROR_NONE) { /* Who has a file open knows that it is there. */
        op->error = error == ERROR_NOT_FOUND ? ERROR_TOPIC_AUTHORIZATION_FAILED : error;
        *reason = text;
    } else if (is_refusal(op->error) && op->verb == NULL) {
        op->error = ERROR_NOT_FOUND; /* A look-up: what may not be described is not there. */
    } else if (is_refusal(op->error)) {
        const char *found = guard_explain(op, text);
        *reason = found != NULL ? found : *reason;
    }
}

void op_complete(struct op *op, enum error error, const char *reason)
{
    char text[GUARD_REASON_BYTES];
    ASSERT(!op->complete);
    op_measure(op);
    op->complete = true;
    op->error = error;
    if (op->caller != NULL)
        op_judge(op, &reason, text);
    error = op->error;
    if (error != ERROR_NONE)
        op_note(op, reason);
    list_remove(&op->link);
    list_remove(&op->late.link);
    executor_timer_stop(tree_executor(op->tree), &op->interrupt);
    if (error != ERROR_NONE || op->sized == NULL || op->fuse == NULL || !growth_defers(op))
        op_answer(op);
}

static void reply_deferred(struct task *task)
{
    struct op *op = container_of(task, struct op, replying);
    (void)op->reply(op);
    atomic_fetch_sub(&op->tree->replies_deferred, 1);
    op_unref(op);
}

void op_answer(struct op *op)
{
    inode_unref(&op->tree->inodes, op->inode, 1);
    if (!(atomic_fetch_or(&op->state, OP_COMPLETE) & OP_LEFT))
        return;
    if (op->replies_outside) {
        atomic_fetch_add(&op->tree->replies_deferred, 1);
        op->replying.run = reply_deferred;
        monitor_defer(op->tree->monitor, &op->replying);
        return;
    }
    op->inside = true;
    (void)op->reply(op);
    op_unref(op);
}

/* Looked at inside the monitor, which costs some microseconds: the threads for work that blocks may
 * all hang with the disk, and that is when people kill. */
static void op_look_at_signals(struct timer *timer)
{
    struct op *op = container_of(timer, struct op, interrupt);
    if (op->is_interruptible || writer_is_stopped(fuse_req_ctx(op->fuse)->pid))
        op->cancel(op);
    else
        executor_timer_start(tree_executor(op->tree), timer, SIGNALS_LOOK_MS);
}

/* libfuse may call this for a request that was answered a moment ago: only what is still parked is
 * looked at, and a request's address is not used again while this runs. */
static void op_interrupted(fuse_req_t request, void *context)
{
    struct tree *tree = context;
    monitor_enter(tree->monitor);
    list_for_each(link, &tree->parked)
    {
        struct op *op = container_of(link, struct op, link);
        if (op->fuse != request)
            continue;
        op->interrupt.fire = op_look_at_signals;
        op_look_at_signals(&op->interrupt);
        break;
    }
    monitor_leave(tree->monitor);
}

void op_settle(struct op *op)
{
    /* The interrupt is registered outside the monitor (libfuse calls op_interrupted with its own
     * lock held) and only when there is something to wait for. */
    if (!(atomic_load(&op->state) & OP_COMPLETE) && op->fuse != NULL)
        fuse_req_interrupt_func(op->fuse, op_interrupted, op->tree);
    if (atomic_fetch_or(&op->state, OP_LEFT) & OP_COMPLETE) {
        (void)op->reply(op);
        op_unref(op);
    }
}

void op_cancel_all(struct tree *tree)
{
    struct list waiting;
    tree->closing = true;
    list_move(&tree->parked, &waiting);
    while (!list_empty(&waiting)) {
        struct op *op = container_of(waiting.next, struct op, link);
        list_remove(&op->link);
        list_push(&tree->parked, &op->link);
        op->cancel(op);
    }
}

/* ---- operations on names, directories and small files ---- */

static void node_op_release(struct op *op)
{
    struct node_op *node = node_op_of(op);
    ASSERT(node->found == NULL);
    if (node->has_ask)
        ask_done(&node->ask);
    node_op_gather_clear(node);
    memory_free(node->stats.each);
    text_done(&node->text);
    text_done(&node->input_text);
    listing_done(&node->listing);
    memory_free(node);
}

static void node_op_cancel(struct op *op)
{
    struct node_op *node = node_op_of(op);
    executor_timer_stop(tree_executor(op->tree), &node->retry);
    remote_look_stop(&node->look);
    log_lookup_end(&node->lookup);
    file_count_stop(&node->count);
    all_count_stop(node->count_all);
    if (node->found != NULL)
        inode_unref(&op->tree->inodes, node->found, 1);
    node->found = NULL;
    if (node->has_ask)
        ask_cancel(&node->ask);
    list_for_each(link, &node->asks)
    {
        ask_cancel(container_of(link, struct ask, link));
    }
    op_complete(op, ERROR_INTERRUPTED, NULL);
}

struct node_op *node_op_new(struct tree *tree, struct fuse_req *fuse, struct inode *inode,
                            const char *verb, bool (*reply)(struct op *op))
{
    struct node_op *op = memory_allocate(sizeof *op);
    if (op == NULL) {
        if (fuse != NULL)
            (void)fuse_reply_err(fuse, ENOMEM);
        return NULL;
    }
    op_begin(&op->op, tree, fuse, inode, verb);
    list_init(&op->asks);
    op->op.reply = reply;
    op->op.cancel = node_op_cancel;
    op->op.release = node_op_release;
    return op;
}

static void found_end(struct node_op *op)
{
    op->op.sized = op->found;
    if (op->opens != NULL)
        op->opens(op, op->found);
    else
        op_complete(&op->op, ERROR_NONE, NULL);
}

static void found_counted(struct file_count *count)
{
    struct node_op *op = container_of(count, struct node_op, count);
    if (count->error == ERROR_NONE) {
        partition_file_counted(op->found, count->size);
        op->found_stat.st_size = (off_t)op->found->counted_size;
    }
    found_end(op);
}

/* The size of a file with a format is not waited for, unless somebody reads the file: the kernel
 * has one size for all, and `tail -f` would be told this one. */
static void found_looked(struct node_op *op)
{
    if (op->found->class->is_selection)
        view_looked(op->found, &op->look);
    if (inode_is_whole(op->found) && !notifier_is_own_name(op->name))
        op->found = partition_file_renew(op->op.tree, op->found);
    guard_stat(op->op.tree, op->op.caller, op->found, &op->found_stat);
    if (op->found->class->follows ||
        (op->found->class->format == NULL && !op->found->class->is_all)) {
        found_end(op);
        return;
    }
    op->found_stat.st_size = OPS_VIEW_SIZE_UNKNOWN;
    op->count.done = found_counted;
    if (op->opens == NULL && !op->found->class->is_all &&
        partition_file_is_read(op->op.tree, op->found))
        file_count_start(op->op.tree, op->found, &op->count);
    else
        found_end(op);
}

/* The size of "0@7:8" is the length of one record, so even a look-up needs READ. True: the op is
 * complete, and the reference is dropped. */
static bool selection_is_refused(struct node_op *op, struct inode *found)
{
    char reason[GUARD_REASON_BYTES];
    if (!found->class->is_selection || found->class->follows)
        return false;
    enum error error = guard_check(op->op.tree, op->op.caller, found, NEED_READ, reason);
    if (error == ERROR_NONE)
        return false;
    inode_unref(&op->op.tree->inodes, found, 1);
    op->op.verb = "open"; /* So that .errors names the missing rule. */
    op_complete(&op->op, error, reason);
    return true;
}

void node_op_found(struct node_op *op, struct inode *found)
{
    if (found == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    if (op->finds != NULL) {
        op->found = found;
        op_complete(&op->op, ERROR_NONE, NULL);
        return;
    }
    bool is_directory = S_ISDIR(found->class->mode);
    if (op->creation == (is_directory ? CREATION_DIRECTORY : CREATION_FILE)) {
        inode_unref(&op->op.tree->inodes, found, 1);
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    /* Who makes something is told so, even if he may not look at it. */
    if (op->op.verb == NULL && !guard_allows(op->op.tree, op->op.caller, found, NEED_SEE)) {
        inode_unref(&op->op.tree->inodes, found, 1);
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    if (selection_is_refused(op, found))
        return;
    op->found = found;
    node_op_look(op, found, PARTITION_STAT_AGE_MS, PARTITION_STAT_WAIT_MS, found_looked);
}

void node_op_done(struct node_op *op, enum error error)
{
    if (error == ERROR_NONE && (op->text.failed || op->listing.failed))
        error = ERROR_OUT_OF_MEMORY;
    op_complete(&op->op, error, op->reason[0] != '\0' ? op->reason : NULL);
}

void node_op_fail(struct node_op *op, enum error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(op->reason, sizeof op->reason, format, arguments);
    va_end(arguments);
    node_op_done(op, error);
}

/* False: the op is complete. */
static bool ask_prepare(struct node_op *op, struct ask *ask, int16_t api_key, int16_t version)
{
    enum error error = ask_init(ask, op->op.tree, op->op.caller, api_key, version);
    op->op.asked = ask->request.api;
    if (op->op.user != NULL)
        ask->request.requester.file_user = slice_of(op->op.user->name);
    if (error == ERROR_UNSUPPORTED_VERSION)
        node_op_fail(op, error, "%s is not in this build", ask->request.api->name);
    else if (error != ERROR_NONE)
        node_op_done(op, error);
    return error == ERROR_NONE;
}

bool node_op_request(struct node_op *op, int16_t api_key, int16_t version)
{
    if (op->has_ask)
        ask_done(&op->ask);
    op->has_ask = true;
    return ask_prepare(op, &op->ask, api_key, version);
}

static void node_op_answered(struct ask *ask)
{
    struct node_op *op = container_of(ask, struct node_op, ask);
    if (!op->op.complete)
        op->answered(op);
    op_unref(&op->op);
}

void node_op_ask(struct node_op *op, int32_t node_id, int64_t timeout_ms,
                 void (*answered)(struct node_op *op))
{
    op->answered = answered;
    op->ask.done = node_op_answered;
    atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
    ask_start(&op->ask, node_id, timeout_ms);
}

static void node_op_answered_here(struct ask *ask)
{
    struct node_op *op = container_of(ask, struct node_op, ask);
    if (!op->op.complete && ask->error != ERROR_NONE)
        node_op_done(op, ask->error);
    node_op_answered(ask);
}

void node_op_start(struct node_op *op, void (*answered)(struct node_op *op))
{
    op->answered = answered;
    op->ask.done = node_op_answered_here;
    atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
    ask_start(&op->ask, op->op.tree->broker->node_id, 0);
}

/* ---- several requests at once ---- */

void node_op_gather_clear(struct node_op *op)
{
    ASSERT(op->asks_running == 0);
    for (struct list *link; (link = list_take(&op->asks)) != NULL;) {
        struct ask *ask = container_of(link, struct ask, link);
        ask_done(ask);
        memory_free(ask);
    }
}

struct ask *node_op_gather_add(struct node_op *op, int16_t api_key, int16_t version,
                               int32_t node_id)
{
    struct ask *ask = memory_allocate(sizeof *ask);
    if (ask == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return NULL;
    }
    bool ready = ask_prepare(op, ask, api_key, version);
    ask->node_id = node_id;
    list_push(&op->asks, &ask->link);
    return ready ? ask : NULL;
}

static void node_op_gathered(struct ask *ask)
{
    struct node_op *op = ask->context;
    if (--op->asks_running == 0 && !op->op.complete)
        op->gathered(op);
    op_unref(&op->op);
}

void node_op_gather(struct node_op *op, int64_t timeout_ms, void (*gathered)(struct node_op *op))
{
    ASSERT(op->asks_running == 0);
    op->gathered = gathered;
    list_for_each(link, &op->asks)
    {
        struct ask *ask = container_of(link, struct ask, link);
        if (ask->done != NULL)
            continue; /* Gathered before. */
        ask->context = op;
        ask->done = node_op_gathered;
        op->asks_running++;
        atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
        ask_start(ask, ask->node_id, timeout_ms);
    }
    if (op->asks_running == 0)
        gathered(op);
}

static void retry_due(struct timer *timer)
{
    struct node_op *op = container_of(timer, struct node_op, retry);
    op->again(op);
}

void node_op_again(struct node_op *op, int64_t delay_ms, void (*again)(struct node_op *op))
{
    op->again = again;
    op->retry.fire = retry_due;
    executor_timer_start(tree_executor(op->op.tree), &op->retry, delay_ms);
}

/* Kafka has one code for a damaged disk and for one that is only full. The message tells them
 * apart, so that the caller of mkdir(2) sees ENOSPC and not EIO. */
static enum error error_answered(int16_t error_code, struct slice message)
{
    enum error answered = error_from_kafka(error_code);
    for (int i = 0; answered == ERROR_STORAGE && i < ERROR_COUNT; i++) {
        enum error error = (enum error)i;
        if (error_is_shortage(error) && slice_equals_text(message, error_text(error)))
            return error;
    }
    return answered;
}

static bool refused_as(struct node_op *op, enum error error, struct slice message)
{
    if (error == ERROR_NONE)
        return false;
    if (slice_is_null(message) || message.size == 0 ||
        slice_equals_text(message, error_text(error)))
        node_op_done(op, error);
    else
        node_op_fail(op, error, "%.*s", SLICE_PRINT(message));
    return true;
}

bool node_op_refused(struct node_op *op, int16_t error_code, struct slice message)
{
    return refused_as(op, error_answered(error_code, message), message);
}

bool node_op_creation_refused(struct node_op *op, int16_t error_code, struct slice message)
{
    enum error error = error_answered(error_code, message);
    return refused_as(op, error == ERROR_POLICY_VIOLATION ? ERROR_QUOTA_EXCEEDED : error, message);
}
