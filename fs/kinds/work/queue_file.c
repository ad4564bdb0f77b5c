/* SPDX-License-Identifier: Apache-2.0 */
/* The kind "queue": `next` and `take`. The state of an open file is its worker. */
#include "fs/kinds/work/worker.h"
#include "fs/tree/kept.h"

static struct worker **worker_at(const struct open_file *file)
{
    return file->state;
}

static void queue_open(struct node_op *op, struct inode *inode)
{
    struct open_file *file = open_file_begin(op, inode);
    if (file != NULL)
        node_op_done(op,
                     worker_open(op->op.tree, inode, file->caller, SLICE_NULL, worker_at(file)));
}

static void queue_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                       const struct file_io *io)
{
    worker_read(tree, request, *worker_at(file), io->size, io->position, io->waits);
}

static void queue_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
                        const struct file_io *io)
{
    worker_write(tree, request, *worker_at(file), io->bytes);
}

static void queue_save(struct tree *tree, struct open_file *file, struct kept_file *saved)
{
    (void)tree, (void)saved;
    worker_keep(*worker_at(file), file->kernel_number);
}

static enum error queue_resume(struct tree *tree, struct open_file *file,
                               const struct kept_file *saved)
{
    (void)saved;
    return worker_open(tree, file->inode, file->caller,
                       kept_left(tree->kept, KEPT_WORK, file->kernel_number), worker_at(file));
}

static void queue_close(struct tree *tree, struct open_file *file)
{
    (void)tree;
    worker_close(*worker_at(file));
    *worker_at(file) = NULL;
}

const struct file_ops queue_file_ops = {
    .name = "queue",
    .state_size = sizeof(struct worker *),
    .has_own_inodes = true,
    .open = queue_open,
    .read = queue_read,
    .write = queue_write,
    .save = queue_save,
    .resume = queue_resume,
    .close = queue_close,
};
