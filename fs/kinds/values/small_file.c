/* SPDX-License-Identifier: Apache-2.0 */
/* Opening and reading small files. */
#include "fs/kinds/values/small_file.h"

void small_file_render(struct node_op *op)
{
    const struct inode_class *class = op->file->inode->class;
    op->file->is_rendered =
        (op->flags & O_ACCMODE) != O_WRONLY && !(op->flags & O_TRUNC) && class->render != NULL;
    if (op->file->is_rendered)
        node_op_render(op, class);
    else
        node_op_done(op, ERROR_NONE);
}

static void read_only_open(struct node_op *op, struct inode *inode)
{
    if (!open_file_refuses_writing(op) && open_file_begin(op, inode) != NULL)
        small_file_render(op);
}

void small_file_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                     const struct file_io *io)
{
    size_t left = io->position < file->text.size ? file->text.size - (size_t)io->position : 0;
    open_file_hold(file); /* Once the answer is taken the file may be closed. */
    (void)reply_data(tree, request, left > 0 ? file->text.bytes + io->position : "",
                     left < io->size ? left : io->size);
    open_file_release_outside(tree, file);
}

static void growing_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                         const struct file_io *io)
{
    uint8_t *block = block_pool_take(&tree->blocks);
    if (block == NULL) {
        (void)reply_error(tree, request, ERROR_OUT_OF_MEMORY);
        return;
    }
    monitor_enter(tree->monitor);
    size_t count = file->inode->class->read(tree, file->inode, io->position, block, io->size);
    monitor_leave(tree->monitor);
    (void)reply_data(tree, request, block, count);
    block_pool_give(&tree->blocks, block);
}

const struct file_ops report_file_ops = {
    .name = "report",
    .open = read_only_open,
    .read = small_file_read,
};

const struct file_ops growing_file_ops = {
    .name = "growing",
    .open = read_only_open,
    .read = growing_read,
};
