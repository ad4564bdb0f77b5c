/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the open files of a process under a name. */
#include "fs/tree/held_inode.h"

#include "fs/tree/tree.h"

void held_file_begin(struct open_file *file, pid_t process)
{
    if (process == 0 || !file->ops->has_layouts || !file->keeps_positions ||
        file->inode->class->follows)
        return;
    file->process = process;
    file->inode->parent->held_files++;
}

void held_file_end(struct open_file *file)
{
    if (file->process != 0)
        file->inode->parent->held_files--;
}

static bool holds_name(const struct open_file *file, const struct inode *inode)
{
    return file->process != 0 && file->inode->identity == inode->identity &&
           file->inode->parent == inode->parent &&
           slice_equals(inode_name(file->inode), inode_name(inode));
}

const struct open_file *held_file_find(const struct node_op *op, const struct inode *inode)
{
    struct tree *tree = op->op.tree;
    if (inode->parent->held_files == 0 || op->op.fuse == NULL)
        return NULL;
    pid_t thread = request_thread(tree, op->op.fuse);
    /* Hundreds may follow the file, and a first thread needs no system call for each of them. */
    bool is_first = process_has_thread(thread, thread);
    list_each(const struct open_file, file, &tree->open_files, link)
        if (is_first ? file->process == thread && holds_name(file, inode)
                     : holds_name(file, inode) && process_has_thread(file->process, thread))
            return file;
    return NULL;
}

struct inode *held_inode_choose(struct tree *tree, struct inode *inode,
                                const struct open_file *held)
{
    if (held == NULL)
        return inode;
    struct inode *own = inode_of_holder(&tree->inodes, inode, held->process);
    if (own != NULL)
        own->number = held->inode->number;
    return own;
}

struct inode *held_inode_shown(struct tree *tree, struct inode *inode)
{
    if (inode->holder == 0 || inode->open_files > 0)
        return inode;
    list_each(const struct open_file, file, &tree->open_files, link)
        if (file->process == inode->holder && holds_name(file, inode))
            return file->inode;
    return inode;
}
