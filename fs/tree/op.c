/* SPDX-License-Identifier: Apache-2.0 */
/* The life of a file operation: begun by a worker, completed once, answered once, interrupted at
 * any time between. */
#include "fs/tree/op.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "fs/process/writer.h"
#include "fs/tree/activity.h"
#include "fs/tree/guard.h"
#include "fs/tree/kept.h"
#include "fs/tree/lockout.h"
#include "fs/tree/own_inode.h"
#include "fs/tree/rehearse.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"

#include <errno.h>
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
    list_init(&op->after_close);
    op->tree = tree;
    op->fuse = fuse;
    op->request = fuse == NULL ? 0 : asked;
    op->is_again = fuse != NULL && asked_again;
    op->inode = inode;
    op->verb = verb;
    op->caller = fuse == NULL ? NULL : guard_caller(tree, fuse);
    op->rehearsed = rehearse_user(tree, fuse);
    op->roster_id = fuse == NULL ? 0 : activity_client();
    op->started_ns = executor_monotonic_ns(tree_executor(tree));
    atomic_init(&op->state, 0);
    atomic_init(&op->references, 1);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
}

void op_enter(struct op *op)
{
    list_push(&op->tree->parked, &op->link);
    (void)inode_ref(op->inode);
    if (op->follows_close)
        list_push(&op->tree->after_close, &op->after_close);
    if (op->is_late)
        late_begin(op->tree, &op->late, op->inode, LATE_WAIT_MS);
}

void op_follow_close(struct op *op)
{
    if (op->follows_close)
        return;
    op->follows_close = op->is_late = true;
    list_push(&op->tree->after_close, &op->after_close);
    late_begin(op->tree, &op->late, op->inode, LATE_WAIT_MS);
}

void op_ref(struct op *op)
{
    atomic_fetch_add_explicit(&op->references, 1, memory_order_relaxed);
}

void op_unref(struct op *op)
{
    if (atomic_fetch_sub_explicit(&op->references, 1, memory_order_acq_rel) > 1)
        return;
    struct tree *tree = op->tree;
    op->release(op);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

/* The verb under which a failed look-up or stat(2) is kept. NULL: the failure is no event. */
static const char *lookup_verb(const struct op *op)
{
    int number = error_to_errno(op->error);
    bool is_of_cluster = tree_can(op->tree)->failure_report != NULL &&
                         (number == ETIMEDOUT || number == EACCES || number == EIO ||
                          op->error == ERROR_UNSUPPORTED_VERSION);
    if (!is_of_cluster && op->error != ERROR_MEMORY_LIMIT)
        return NULL;
    return op->name != NULL ? "lookup" : "stat";
}

/* What failed, where and why, for whoever saw only an errno. A name that is not there is no
 * failure worth keeping, nor is an interrupt. */
static void op_note(struct op *op, const char *reason)
{
    const char *verb = op->verb != NULL ? op->verb : lookup_verb(op);
    if (verb == NULL && op->error != ERROR_NOT_FOUND) /* A hidden name must look absent. */
        reply_reason(op->tree, op->fuse, reason);
    if (verb == NULL || op->error == ERROR_INTERRUPTED)
        return;
    struct tree *tree = op->tree;
    char path[OP_PATH_BYTES], found[REASON_BYTES];
    if (reason == NULL)
        reason = tree->explain(tree, op->inode, op->error, found);
    size_t size = strlen(inode_path(op->inode, path, sizeof path));
    if (op->name != NULL)
        (void)snprintf(path + size, sizeof path - size, "%s%s", size > 0 ? "/" : "", op->name);
    bool is_denied = error_to_errno(op->error) == EACCES;
    if (op->is_hidden) {
        guard_note_own(tree, op->caller, verb, path, op->error, reason);
    } else {
        guard_note(tree, op->caller, verb, path, op->error, reason);
        activity_note_refusal(tree, is_denied ? activity_client_of(op) : op->roster_id, op->inode,
                              verb, op->error);
    }
    struct inode *shared = inode_shared(op->inode);
    memory_free(shared->error);
    const char *text = reason != NULL ? reason : error_text(op->error);
    shared->error = memory_copy_text(text, strlen(text));
    shared->error_of = op->caller;
    reply_reason(tree, op->fuse, text);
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
        guard_note_hidden(op, NULL);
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
    else if (is_refusal(error))
        reason = tree_can(op->tree)->refusal_explain(op, reason, text);
    /* The kernel has repeated the request, and the program before has removed the name. */
    if (op->removes_name && op->is_again && error_to_errno(op->error) == ENOENT)
        op->error = ERROR_NONE;
    error = op->error;
    if (error != ERROR_NONE)
        op_note(op, reason);
    if (error != ERROR_NONE && op->removes_name)
        tidying_note_refusal(node_op_of(op));
    list_remove(&op->link);
    list_remove(&op->late.link);
    list_remove(&op->after_close);
    range_locks_close_end(op->tree, op->request);
    executor_timer_stop(tree_executor(op->tree), &op->interrupt);
    bool (*defers)(struct op *) = NULL;
    if (error == ERROR_NONE && op->sized != NULL && op->fuse != NULL)
        defers = inode_ops_of(op->sized)->defers_answer;
    if (defers == NULL || !defers(op))
        op_answer(op);
}

bool op_reply_status(struct op *op)
{
    return reply_error(op->tree, op->fuse, op->error);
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
    if (op->replies_outside && !op->tree->kernel->replies_inside) {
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
    if (op->is_interruptible || writer_is_stopped(request_thread(op->tree, op->fuse)))
        op->cancel(op);
    else
        executor_timer_start(tree_executor(op->tree), timer, SIGNALS_LOOK_MS);
}

/* libfuse may call this for a request that was answered a moment ago: only what is still parked is
 * looked at, and a request's address is not used again while this runs. */
static void op_interrupted(struct fuse_req *request, void *context)
{
    struct tree *tree = context;
    monitor_enter(tree->monitor);
    list_each(struct op, op, &tree->parked, link) {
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
    if (!(atomic_load(&op->state) & OP_COMPLETE) && op->fuse != NULL &&
        op->tree->kernel->on_interrupt != NULL)
        op->tree->kernel->on_interrupt(op->fuse, op_interrupted, op->tree);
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

struct op_state {
    struct op_state *next;
    const struct op_state_class *class;
    max_align_t state[];
};

void *node_op_state(struct node_op *op, const struct op_state_class *class)
{
    struct op_state *found = op->states;
    while (found != NULL && found->class != class)
        found = found->next;
    if (found != NULL)
        return found->state;
    found = memory_allocate(sizeof *found + class->size);
    if (found == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return NULL;
    }
    found->class = class;
    found->next = op->states;
    op->states = found;
    return found->state;
}

static void node_op_release(struct op *op)
{
    struct node_op *node = node_op_of(op);
    ASSERT(node->found == NULL);
    client_request_done(&node->request);
    for (struct op_state *part; (part = node->states) != NULL; memory_free(part)) {
        node->states = part->next;
        if (part->class->done != NULL)
            part->class->done(part->state);
    }
    text_done(&node->text);
    text_done(&node->input_text);
    listing_done(&node->listing);
    memory_free(node);
}

static void node_op_cancel(struct op *op)
{
    struct node_op *node = node_op_of(op);
    procedure_cancel(&node->procedure);
    for (struct op_state *part = node->states; part != NULL; part = part->next)
        if (part->class->cancel != NULL)
            part->class->cancel(part->state);
    if (node->found != NULL)
        inode_unref(&op->tree->inodes, node->found, 1);
    node->found = NULL;
    op_complete(op, ERROR_INTERRUPTED, NULL);
}

struct node_op *node_op_new(struct tree *tree, struct fuse_req *fuse, struct inode *inode,
                            const char *verb, bool (*reply)(struct op *op))
{
    struct node_op *op = memory_new(sizeof *op);
    op_begin(&op->op, tree, fuse, inode, verb);
    op->op.reply = reply;
    op->op.cancel = node_op_cancel;
    op->op.release = node_op_release;
    return op;
}

/* An operation of a file that is being written does not wait: it could wait for itself. */
static bool waits_for_late_store(const struct node_op *op)
{
    struct tree *tree = op->op.tree;
    if (op->op.fuse == NULL || (op->file != NULL && op->file->is_writable) ||
        !late_is_pending(tree, op->op.inode))
        return false;
    int64_t waited_ns = executor_monotonic_ns(tree_executor(tree)) - op->op.started_ns;
    return waited_ns < LATE_WAIT_MS * INT64_C(1000000);
}

static void run_checked(struct node_op *op)
{
    char reason[GUARD_REASON_BYTES];
    struct tree *tree = op->op.tree;
    enum error refused = guard_check(tree, op->op.caller, op->op.inode, op->need, reason);
    rehearse_need(rehearser_of(&op->op), op->op.inode, op->need);
    if (!inode_alive(tree, op->op.inode))
        node_op_done(op, ERROR_STALE);
    else if (refused != ERROR_NONE)
        guard_refuse(&op->op, op->op.inode, refused, reason);
    else if (op->start == NULL)
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "the node generates this directory: nothing can be made or removed here");
    else if (!lockout_refuses(op))
        op->start(op);
}

static void late_store_wait_run(struct node_op *op)
{
    while (waits_for_late_store(op)) {
        if (!node_op_pause_await(op, LATE_LOOK_MS))
            return;
    }
    run_checked(op);
}

void node_op_run(struct node_op *op, enum need need, void (*start)(struct node_op *op))
{
    struct tree *tree = op->op.tree;
    if (need >= NEED_WRITE && op->op.fuse != NULL)
        op->op.user = guard_user(tree, op->op.fuse);
    op->need = need;
    op->start = start;
    monitor_enter(tree->monitor);
    op_enter(&op->op);
    if (waits_for_late_store(op))
        node_op_spawn(op, late_store_wait_run);
    else
        run_checked(op);
    monitor_leave(tree->monitor);
    op_settle(&op->op);
}

void node_op_found_end(struct node_op *op)
{
    op->op.sized = op->found;
    kept_found(op->op.tree, op->found);
    if (op->found->class->is_selection && op->found->look_ups == 0)
        prune_later(op->op.tree, op->found);
    if (op->opens != NULL)
        op->opens(op, op->found);
    else
        op_complete(&op->op, ERROR_NONE, NULL);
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
    if (op->op.verb == NULL)
        rehearse_need(rehearser_of(&op->op), found, NEED_SEE);
    if (op->op.verb == NULL && !guard_allows(op->op.tree, op->op.caller, found, NEED_SEE)) {
        guard_note_hidden(&op->op, found);
        inode_unref(&op->op.tree->inodes, found, 1);
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    if (op->creation == CREATION_UNKNOWN)
        restore_note_found(op, found);
    if (op->op.fuse != NULL)
        found = own_inode_choose(op->op.tree, found, request_thread(op->op.tree, op->op.fuse));
    if (op->op.verb == NULL && !prune_admits(op->op.tree, found)) {
        char limit[ACCOUNT_TEXT_BYTES];
        inode_unref(&op->op.tree->inodes, found, 1);
        node_op_fail(op, ERROR_MEMORY_LIMIT,
                     "%s: the kernel keeps too many names. Close files, or run as root: "
                     "echo 2 > /proc/sys/vm/drop_caches",
                     account_refuse(ACCOUNT_FILES, limit));
        return;
    }
    op->found = found;
    if (inode_ops_of(found)->found != NULL) {
        inode_ops_of(found)->found(op);
        return;
    }
    guard_stat(op->op.tree, op->op.caller, found, &op->found_stat);
    node_op_found_end(op);
}

void node_op_done(struct node_op *op, enum error error)
{
    if (error == ERROR_NONE && (op->text.failed || op->listing.failed))
        error = ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE && op->file != NULL &&
        open_file_lacks_memory_for_text(op->file, &op->text, op->reason))
        error = ERROR_MEMORY_LIMIT;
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

/* ---- ops that wait ---- */

enum { SPAWNED_BYTES = 24 << 10 }; /* The op, and the used part of its stack. */

static void spawned_run(struct procedure *self)
{
    struct node_op *op = container_of(self, struct node_op, procedure);
    while (op->run != NULL && !op->op.complete) {
        void (*run)(struct node_op *) = op->run;
        op->run = NULL;
        run(op);
    }
}

static void spawned_done(struct procedure *self)
{
    struct op *op = &container_of(self, struct node_op, procedure)->op;
    account_give(ACCOUNT_FILES, SPAWNED_BYTES);
    inode_unref(&op->tree->inodes, op->inode, 1);
    op_unref(op);
}

void node_op_spawn(struct node_op *op, void (*run)(struct node_op *op))
{
    ASSERT(op->run == NULL && !op->op.complete);
    op->run = run;
    if (procedure_is_running(&op->procedure))
        return;
    op_ref(&op->op);
    (void)inode_ref(op->op.inode);
    account_add(ACCOUNT_FILES, SPAWNED_BYTES);
    procedure_start(&op->procedure, tree_executor(op->op.tree), spawned_run, spawned_done);
}

bool node_op_pause_await(struct node_op *op, int64_t delay_ms)
{
    return pause_await(&op->procedure, delay_ms) == ERROR_NONE;
}

void *node_op_allocate(struct node_op *op, size_t count, size_t size)
{
    void *array = arena_allocate_array(&op->procedure.arena, count, size);
    if (array == NULL)
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    return array;
}

void node_op_render(struct node_op *op, const struct inode_class *class)
{
    if (class->render_waits)
        node_op_spawn(op, class->render);
    else
        class->render(op);
}
