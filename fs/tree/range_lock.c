/* SPDX-License-Identifier: Apache-2.0 */
/* One list of all ranges. The hand-over store has them by owner. */
#include "fs/tree/range_lock.h"

#include "base/account.h"
#include "base/memory.h"
#include "fs/tree/flock.h"
#include "fs/tree/kept.h"
#include "fs/tree/tree.h"

#include <errno.h>
#include <sys/file.h>

enum {
    USER_RANGES_MAX = 4096,
    DEADLOCK_STEPS_MAX = 10, /* As in Linux. */
};

struct held_range {
    struct list link; /* In tree->range_locks. */
    const struct open_file *file;
    struct range_lock lock;
    uint64_t closed_by; /* The request of the close that ends it; 0: none. */
};

/* ---- the list ---- */

static void range_add(struct tree *tree, struct held_range range)
{
    struct held_range *held = memory_new(sizeof *held);
    *held = range;
    list_push(&tree->range_locks, &held->link);
    tree->range_lock_count++;
    account_add(ACCOUNT_FILES, sizeof *held);
}

static void range_free(struct tree *tree, struct held_range *held)
{
    list_remove(&held->link);
    tree->range_lock_count--;
    account_give(ACCOUNT_FILES, sizeof *held);
    memory_free(held);
}

static void owner_save(struct tree *tree, uint64_t owner)
{
    if (tree->kept == NULL)
        return;
    kept_begin(tree->kept);
    kept_drop(tree->kept, KEPT_RANGE_LOCKS, owner);
    list_each(const struct held_range, held, &tree->range_locks, link) {
        const struct range_lock *lock = &held->lock;
        const struct kept_range_lock value = {held->file->kernel_number, lock->first, lock->last,
                                              lock->type, lock->process};
        if (lock->owner == owner && held->closed_by == 0)
            ledger_add(kept_ledger(tree->kept), (struct ledger_key){KEPT_RANGE_LOCKS, owner},
                       slice_from(&value, sizeof value));
    }
    kept_end(tree->kept);
}

static bool overlaps(const struct held_range *held, const struct open_file *file,
                     const struct range_lock *lock)
{
    return lock_is_same_file(held->file, file) && held->lock.first <= lock->last &&
           lock->first <= held->lock.last;
}

static bool excludes(const struct held_range *held, const struct open_file *file,
                     const struct range_lock *wanted)
{
    return wanted->type != F_UNLCK && held->lock.owner != wanted->owner &&
           (wanted->type == F_WRLCK || held->lock.type == F_WRLCK) && overlaps(held, file, wanted);
}

const struct range_lock *range_lock_against(struct tree *tree, const struct open_file *file,
                                            const struct range_lock *wanted)
{
    list_each(const struct held_range, held, &tree->range_locks, link)
        if (held->closed_by == 0 && excludes(held, file, wanted))
            return &held->lock;
    return NULL;
}

/* Takes the bytes of `lock` out of its owner's other locks. */
static void ranges_cut(struct tree *tree, const struct open_file *file,
                       const struct range_lock *lock)
{
    list_each_safe(struct held_range, held, &tree->range_locks, link) {
        if (held->lock.owner != lock->owner || !overlaps(held, file, lock))
            continue;
        if (held->lock.last > lock->last) {
            struct held_range rest = *held;
            rest.lock.first = lock->last + 1;
            range_add(tree, rest);
        }
        if (held->lock.first < lock->first)
            held->lock.last = lock->first - 1;
        else
            range_free(tree, held);
    }
}

/* Adds the lock, joined with its neighbours of the same type. */
static void ranges_join(struct tree *tree, const struct open_file *file, struct range_lock lock)
{
    list_each_safe(struct held_range, held, &tree->range_locks, link) {
        const struct range_lock *other = &held->lock;
        if (held->file != file || held->closed_by != 0 || other->owner != lock.owner ||
            other->type != lock.type ||
            (other->last != lock.first - 1 && other->first - 1 != lock.last))
            continue;
        lock.first = other->first < lock.first ? other->first : lock.first;
        lock.last = other->last > lock.last ? other->last : lock.last;
        range_free(tree, held);
    }
    range_add(tree, (struct held_range){.file = file, .lock = lock});
}

/* ---- taking a lock ---- */

static void lock_start(struct node_op *op);

/* The lock for which a thread of this owner waits. NULL: none does. */
static const struct range_lock *awaited_by(struct tree *tree, uint64_t owner)
{
    list_each(struct op, op, &tree->parked, link) {
        struct node_op *waiter = node_op_of(op);
        if (!op->waits_for_lock || !op->is_interruptible || waiter->start != lock_start)
            continue;
        if (waiter->range.owner == owner)
            return range_lock_against(tree, waiter->file, &waiter->range);
    }
    return NULL;
}

static bool is_deadlock(struct tree *tree, const struct range_lock *against, uint64_t owner)
{
    for (int step = 0; step < DEADLOCK_STEPS_MAX && against != NULL; step++) {
        if (against->owner == owner)
            return true;
        against = awaited_by(tree, against->owner);
    }
    return false;
}

static bool exceeds_limit(struct tree *tree, const struct open_file *file,
                          const struct range_lock *wanted)
{
    uint32_t count = 0;
    bool adds = wanted->type != F_UNLCK;
    list_each(const struct held_range, held, &tree->range_locks, link) {
        count += held->file->owner == file->owner;
        adds = adds || (held->lock.owner == wanted->owner && overlaps(held, file, wanted) &&
                        held->lock.first < wanted->first && held->lock.last > wanted->last);
    }
    return adds && count >= USER_RANGES_MAX;
}

static bool is_excluded(struct tree *tree, const struct open_file *file,
                        const struct range_lock *wanted)
{
    list_each(const struct held_range, held, &tree->range_locks, link)
        if (excludes(held, file, wanted))
            return true;
    return false;
}

/* True: the op is complete. */
static bool lock_try(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    const struct range_lock *wanted = &op->range;
    const struct range_lock *against = range_lock_against(tree, op->file, wanted);
    bool waits = !(op->flags & LOCK_NB);
    if (against != NULL && (!waits || is_deadlock(tree, against, wanted->owner))) {
        op->value = waits ? EDEADLK : EAGAIN;
    } else if (is_excluded(tree, op->file, wanted)) {
        return false;
    } else if (exceeds_limit(tree, op->file, wanted)) {
        op->op.verb = "fcntl";
        node_op_fail(op, ERROR_MEMORY_LIMIT,
                     "one user may lock at most %d ranges on this mount: unlock some",
                     USER_RANGES_MAX);
        return true;
    } else {
        op->op.is_interruptible = op->op.waits_for_lock = false;
        ranges_cut(tree, op->file, wanted);
        if (wanted->type != F_UNLCK)
            ranges_join(tree, op->file, *wanted);
        owner_save(tree, wanted->owner);
        lock_waiters_wake(tree, op->file);
    }
    node_op_done(op, ERROR_NONE);
    return true;
}

static void lock_wait_run(struct node_op *op)
{
    lock_await(op, lock_try);
}

static void lock_start(struct node_op *op)
{
    op->op.waits_for_lock = true;
    if (!lock_try(op))
        node_op_spawn(op, lock_wait_run);
}

/* op->value has the errno of a refusal. */
static bool lock_reply(struct op *op)
{
    return op->error != ERROR_NONE ? op_reply_status(op)
                                   : reply_errno(op->tree, op->fuse, (int)node_op_of(op)->value);
}

void range_lock_run(struct node_op *op, bool waits)
{
    op->op.reply = lock_reply;
    op->flags = waits ? 0 : LOCK_NB;
    node_op_run(op, NEED_SEE, lock_start);
}

/* ---- closes ---- */

bool range_locks_close_begin(struct tree *tree, const struct open_file *file, uint64_t owner,
                             uint64_t request)
{
    bool has_some = false;
    list_each(struct held_range, held, &tree->range_locks, link) {
        if (held->lock.owner == owner && held->closed_by == 0 &&
            lock_is_same_file(held->file, file)) {
            held->closed_by = request;
            has_some = true;
        }
    }
    if (has_some)
        owner_save(tree, owner);
    return has_some;
}

static bool is_under_way(struct tree *tree, uint64_t request)
{
    list_each(const struct op, op, &tree->parked, link)
        if (op->request == request)
            return true;
    return false;
}

void range_locks_close_end(struct tree *tree, uint64_t request)
{
    list_each_safe(struct held_range, held, &tree->range_locks, link) {
        if (request == 0 || held->closed_by != request)
            continue;
        if (is_under_way(tree, request))
            return;
        lock_waiters_wake(tree, held->file);
        range_free(tree, held);
    }
}

void range_locks_release(struct tree *tree, const struct open_file *file)
{
    list_each(struct held_range, held, &tree->range_locks, link)
        if (held->file == file)
            held->closed_by = UINT64_MAX;
    uint64_t saved_owner = 0;
    list_each_safe(struct held_range, held, &tree->range_locks, link) {
        if (held->file != file)
            continue;
        if (held->lock.owner != saved_owner) {
            saved_owner = held->lock.owner;
            owner_save(tree, saved_owner);
            lock_waiters_wake(tree, file);
        }
        range_free(tree, held);
    }
}

/* ---- the hand-over ---- */

static void owner_resume(void *context, uint64_t owner, struct slice value)
{
    struct tree *tree = context;
    struct kept_range_lock was;
    for (size_t at = 0; at + sizeof was <= value.size; at += sizeof was) {
        memcpy(&was, value.data + at, sizeof was);
        const struct open_file *file = kept_file_of(tree->kept, was.file);
        if (file->kernel_number == was.file) /* Else the file is lost. */
            range_add(tree, (struct held_range){
                                .file = file,
                                .lock = {owner, was.first, was.last, was.type, was.process}});
    }
    owner_save(tree, owner);
}

void range_locks_resume(struct tree *tree)
{
    ledger_left_each(kept_ledger(tree->kept), KEPT_RANGE_LOCKS, owner_resume, tree);
}
