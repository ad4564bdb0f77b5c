/* SPDX-License-Identifier: Apache-2.0 */
/* What the kernel calls inodes and open files by, and how it forgets them. */
#include "fs/kernel/ops.h"

#include "fs/kinds/kinds.h"

struct inode *inode_of(struct tree *tree, fuse_ino_t number)
{
    if (number == FUSE_ROOT_ID)
        return tree->root;
    if (number >> KERNEL_NUMBER_LIFE_SHIFT != tree->inodes.life)
        return kept_inode_of(tree->kept, number);
    return (struct inode *)(uintptr_t)(number & KERNEL_NUMBER_ADDRESS);
}

struct open_file *file_of(const struct tree *tree, const struct fuse_file_info *info)
{
    if (info->fh >> KERNEL_NUMBER_LIFE_SHIFT != tree->inodes.life)
        return kept_file_of(tree->kept, info->fh);
    return (struct open_file *)(uintptr_t)(info->fh & KERNEL_NUMBER_ADDRESS);
}

void ops_take_back(struct op *op, struct inode *inode)
{
    atomic_fetch_sub(&inode->look_ups, 1);
    ops_forget_inode(op, inode);
}

void ops_forget_inode(struct op *op, struct inode *inode)
{
    if (!op->inside)
        monitor_enter(op->tree->monitor);
    inode_unref(&op->tree->inodes, inode, 1);
    if (!op->inside)
        monitor_leave(op->tree->monitor);
}

/* How often the kernel was given it in another life nobody knows: those are forgotten together. */
static void forget(struct tree *tree, fuse_ino_t number, uint64_t count)
{
    struct inode *inode = inode_of(tree, number);
    if (number == FUSE_ROOT_ID || inode->class == &lost_class)
        return;
    uint64_t here = atomic_load(&inode->look_ups);
    bool is_forgotten = inode->is_former && count > here;
    if (count > here)
        count = here;
    atomic_fetch_sub(&inode->look_ups, count);
    if (is_forgotten)
        inode->is_former = false;
    /* Some look-ups of this life may be newer than this request, so the kernel may still use the
     * inode. It then keeps its reference for good. */
    inode_unref(&tree->inodes, inode, count + (is_forgotten && here == 0));
}

static void ops_forget(fuse_req_t request, fuse_ino_t number, uint64_t count)
{
    struct tree *tree = tree_of(request);
    monitor_enter(tree->monitor);
    forget(tree, number, count);
    notifier_note_forget(tree, number);
    monitor_leave(tree->monitor);
    fuse_reply_none(request);
}

static void ops_forget_multi(fuse_req_t request, size_t count, struct fuse_forget_data *forgets)
{
    struct tree *tree = tree_of(request);
    monitor_enter(tree->monitor);
    for (size_t i = 0; i < count; i++) {
        forget(tree, forgets[i].ino, forgets[i].nlookup);
        notifier_note_forget(tree, forgets[i].ino);
    }
    monitor_leave(tree->monitor);
    fuse_reply_none(request);
}

void ops_fill_numbers(struct fuse_lowlevel_ops *ops)
{
    ops->forget = ops_forget;
    ops->forget_multi = ops_forget_multi;
}
