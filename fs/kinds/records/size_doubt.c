/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the open file behind a stat(2), or else judges by the program. */
#include "fs/kinds/records/size_doubt.h"

#include "fs/kinds/records/partition_file.h"
#include "fs/process/size_need.h"
#include "fs/tree/held_inode.h"

#include <unistd.h>

/* `all` cannot be opened in doubt. */
static bool is_in_doubt(const struct open_file *file)
{
    return file->ops == &partition_file_ops &&
           source_cursor_is_in_doubt(&partition_file_of(file)->cursor);
}

bool size_has_doubting_reader(struct tree *tree, const struct inode *inode)
{
    if (inode->open_files == 0)
        return false;
    list_each(const struct open_file, file, &tree->open_files, link)
        if (file->inode == inode && is_in_doubt(file))
            return true;
    return false;
}

bool size_may_be_old(const struct node_op *op)
{
    struct tree *tree = op->op.tree;
    const struct inode *inode = op->op.inode;
    /* A caller of the door gets the error from its open. */
    if (!sources_may_doubt(tree) || tree->guard.visitors != NULL || is_by_appender(op))
        return true;
    if (op->file != NULL) /* lseek(2) */
        return !is_in_doubt(op->file);
    if (size_is_ignored_by(op->program))
        return true;
    /* `tail -f` would end at an error, and its size is at least that of its open(2). */
    const struct open_file *held = held_file_find(op, inode);
    if (held != NULL)
        return !is_in_doubt(held);
    /* fstat(2) names no file. The caller may be hidden from the node, or have inherited it. */
    bool is_by_name = records_of(inode)->looked_up_by == size_asker_of(op);
    return size_may_be_followed_by(op->program) && !is_by_name &&
           partition_file_is_read(tree, inode) && !size_has_doubting_reader(tree, inode);
}

bool size_may_be_last_count(const struct node_op *op)
{
    struct tree *tree = op->op.tree;
    if (op->file == NULL && size_is_ignored_by(op->program))
        return true;
    const struct open_file *own = op->file != NULL ? op->file : held_file_find(op, op->op.inode);
    list_each(const struct open_file, file, &tree->open_files, link) {
        bool may_be_own = own != NULL ? file == own : file->inode == op->op.inode;
        if (may_be_own && file->ops == &partition_file_ops && file->keeps_positions &&
            partition_file_of(file)->has_program && !partition_file_of(file)->is_counted)
            return false;
    }
    return true;
}

bool size_must_be_whole(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    if (tree->guard.visitors != NULL || sources_are_stale_allowed(tree) || is_by_appender(op))
        return false;
    if (op->program[0] == '\0') /* A single node needs the name only now. */
        (void)writer_describe(op->thread, op->uid, op->program);
    return size_is_trusted_by(op->program);
}

bool size_is_overdue(struct node_op *op, const struct source_find *find)
{
    if (find->allowed_lag == LAG_ANY || find->error != ERROR_REQUEST_TIMED_OUT ||
        find->miss.code != ERROR_NONE)
        return false;
    op->op.verb = "stat"; /* So that .errors has the reason. */
    node_op_fail(op, find->error, "%s",
                 find->lag_reason != NULL
                     ? find->lag_reason
                     : "no leader has told where the partition ends: see .health");
    return true;
}

void size_note_proved(struct tree *tree, struct inode *inode)
{
    if (inode->open_files == 0)
        return;
    list_each(struct open_file, file, &tree->open_files, link)
        if (file->inode == inode && is_in_doubt(file))
            source_cursor_prove(&partition_file_of(file)->cursor);
}

void size_reach_past_page(struct stat *stat)
{
    if (stat->st_size % sysconf(_SC_PAGESIZE) == 0 && stat->st_size != VIEW_SIZE_UNKNOWN)
        stat->st_size++;
}
