/* SPDX-License-Identifier: Apache-2.0 */
/* The marks of the threads whose open(2) the kernel repeats. */
#include "fs/tree/sent_back.h"

#include "base/table.h"
#include "fs/process/writer.h"
#include "fs/tree/kept.h"
#include "fs/tree/own_inode.h"
#include "fs/tree/tree.h"

enum {
    /* A mark stays if its thread opens nothing more. Such marks make room once they are old. */
    MARKS_MAX = 4096,
    MARK_OLD_MS = 60000,
    /* The time from a reader's look-up to its open(2) on a busy machine. */
    OPENING_MS = 1000,
};

struct repeat_mark {
    UT_hash_handle hh; /* The oldest comes first. */
    pid_t thread;
    uint64_t identity; /* Of the file whose open was sent back; 0: ESTALE had another reason. */
    int64_t made_ms;
};

static int64_t now_of(struct tree *tree)
{
    return executor_monotonic_ms(tree_executor(tree));
}

static struct repeat_mark *mark_find(const struct tree *tree, pid_t thread)
{
    struct repeat_mark *mark;
    HASH_FIND(hh, tree->repeat_marks, &thread, sizeof thread, mark);
    return mark;
}

static void mark_free(struct tree *tree, struct repeat_mark *mark)
{
    kept_drop(tree->kept, KEPT_REPEATED, (uint64_t)mark->thread);
    HASH_DEL(tree->repeat_marks, mark);
    memory_free(mark);
}

/* False: out of memory. */
static bool mark_add(struct tree *tree, pid_t thread, uint64_t identity)
{
    if (HASH_COUNT(tree->repeat_marks) >= MARKS_MAX)
        mark_free(tree, tree->repeat_marks);
    struct repeat_mark *mark = memory_new(sizeof *mark);
    *mark = (struct repeat_mark){.thread = thread, .identity = identity, .made_ms = now_of(tree)};
    HASH_ADD(hh, tree->repeat_marks, thread, sizeof mark->thread, mark);
    if (mark->hh.tbl == NULL) {
        memory_free(mark);
        return false;
    }
    kept_put(tree->kept, KEPT_REPEATED, (uint64_t)thread, &identity, sizeof identity);
    return true;
}

static bool marks_have_room(struct tree *tree)
{
    return HASH_COUNT(tree->repeat_marks) < MARKS_MAX ||
           now_of(tree) - tree->repeat_marks->made_ms > MARK_OLD_MS;
}

bool sent_back_serves(const struct inode *inode)
{
    const struct file_ops *ops = inode->class->file;
    return ops != NULL && ops->has_layouts && !ops->has_own_inodes;
}

bool sent_back_would_stop(pid_t process)
{
    return process == 0 || writer_is_named(process, "(fluent-bit)(td-agent-bit)");
}

void sent_back_open_begin(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct repeat_mark *mark = mark_find(tree, op->thread);
    /* The previous program may have taken the mark of a request that is asked again. */
    op->may_go_back = mark == NULL && !op->op.is_again && op->thread > 0 && tree->keeps_range_locks;
    if (mark != NULL)
        mark_free(tree, mark);
}

static bool name_is_needed(struct tree *tree, const struct inode *inode)
{
    return inode->name_needers > 0 || now_of(tree) < inode->name_needed_until_ms;
}

bool sent_back_refuses(struct node_op *op, struct inode *inode)
{
    struct tree *tree = op->op.tree;
    if (!op->may_go_back || !(sent_back_serves(inode) || own_inode_has_writer(inode)) ||
        !marks_have_room(tree))
        return false;
    bool is_further =
        (op->flags & O_ACCMODE) != O_RDONLY && inode->writers > 0 && !name_is_needed(tree, inode);
    /* A writer may have taken the name since this reader's look-up. None does so during the next.
     */
    bool has_lost_name = op->needs_name && now_of(tree) < inode->name_lent_until_ms;
    if (has_lost_name)
        inode->name_needed_until_ms = now_of(tree) + OPENING_MS;
    if (!(is_further || has_lost_name) || !mark_add(tree, op->thread, inode->identity))
        return false;
    op->op.verb = NULL; /* The program does not see it, so `.errors` gets no line. */
    node_op_done(op, ERROR_STALE);
    return true;
}

void sent_back_note_stale(struct tree *tree, pid_t thread)
{
    if (thread > 0 && mark_find(tree, thread) == NULL)
        (void)mark_add(tree, thread, 0);
}

struct inode *sent_back_choose(struct tree *tree, struct inode *inode, pid_t thread)
{
    const struct repeat_mark *mark = mark_find(tree, thread);
    if (mark == NULL || mark->identity != inode->identity || name_is_needed(tree, inode))
        return inode;
    struct inode *own = inode_for_writer(&tree->inodes, inode);
    if (own == NULL)
        return inode; /* Without memory the writers share one inode and take turns. */
    inode->name_lent_until_ms = now_of(tree) + OPENING_MS;
    inode_unref(&tree->inodes, inode, 1);
    kept_directory(tree, own); /* The next program must not answer its open with ESTALE. */
    return own;
}

static void mark_resume(void *tree, uint64_t thread, struct slice value)
{
    uint64_t identity = 0;
    if (value.size == sizeof identity)
        memcpy(&identity, value.data, sizeof identity);
    (void)mark_add(tree, (pid_t)thread, identity);
}

void sent_back_resume(struct tree *tree)
{
    ledger_left_each(kept_ledger(tree->kept), KEPT_REPEATED, mark_resume, tree);
}

void sent_back_done(struct tree *tree)
{
    struct repeat_mark *mark = tree->repeat_marks;
    HASH_CLEAR(hh, tree->repeat_marks);
    for (struct repeat_mark *next; mark != NULL; mark = next) {
        next = mark->hh.next;
        memory_free(mark);
    }
}
