/* SPDX-License-Identifier: Apache-2.0 */
/* The kind "queue": `next`, `take` and `claim`. The state of an open file is its worker. */
#include "fs/kinds/work/queue_access.h"
#include "fs/kinds/work/worker_state.h"

#define QUEUE_CLASS(name_, format_)                                                                \
    {                                                                                              \
        .name = (name_), .mode = S_IFREG | 0666, .file = &queue_file_ops, .format = (format_)      \
    }

static const struct inode_class next_class = QUEUE_CLASS("group-next", NULL);
static const struct inode_class next_json_class = QUEUE_CLASS("group-next-json", &json_format);
static const struct inode_class take_class = QUEUE_CLASS("group-take", NULL);
static const struct inode_class take_json_class = QUEUE_CLASS("group-take-json", &json_format);
static const struct inode_class claim_class = QUEUE_CLASS("group-claim", NULL);
static const struct inode_class claim_json_class = QUEUE_CLASS("group-claim-json", &json_format);
static const struct inode_class ack_class = {
    .name = "group-ack", .mode = S_IFREG | 0666, .file = &ack_file_ops};

/* They are not listed: reading them takes records away from others. */
const struct fixed_entry queue_files[] = {
    {"next", &next_class, true},   {"next.json", &next_json_class, true},
    {"take", &take_class, true},   {"take.json", &take_json_class, true},
    {"claim", &claim_class, true}, {"claim.json", &claim_json_class, true},
    {"ack", &ack_class, true},     {NULL, NULL, false},
};

static enum worker_mode mode_of(const struct inode *inode)
{
    const struct inode_class *class = inode->class;
    if (class == &claim_class || class == &claim_json_class)
        return WORKER_CLAIM;
    return class == &take_class || class == &take_json_class ? WORKER_TAKE : WORKER_NEXT;
}

static struct worker **worker_at(const struct open_file *file)
{
    return file->state;
}

struct worker *queue_file_worker(const struct open_file *file)
{
    return file->ops == &queue_file_ops ? *worker_at(file) : NULL;
}

_Static_assert((int)QUEUE_BATCH_RECORDS_MAX <= (int)CLAIMS_MAX, "one reader holds a batch");

bool inode_is_queue(const struct inode *inode)
{
    return inode->class->file == &queue_file_ops;
}

struct queue_state queue_file_state(const struct open_file *file)
{
    const struct worker *worker = *worker_at(file);
    return (struct queue_state){.has_claims = worker_has_claims(worker),
                                .has_joined = worker_has_joined(worker),
                                .has_failed = worker_has_failed(worker)};
}

void queue_file_limit_read(struct open_file *file, int64_t until_ms, bool defers_failure)
{
    worker_limit_read(*worker_at(file), until_ms, defers_failure);
}

void queue_file_confirm(struct open_file *file)
{
    worker_confirm(*worker_at(file));
}

bool workers_are_in_group(const struct tree *tree, struct slice group)
{
    list_each(struct open_file, file, &tree->open_files, link) {
        const struct worker *worker = queue_file_worker(file);
        if (worker != NULL && worker->error == ERROR_NONE &&
            slice_equals(worker->member.group, group) && worker_has_joined(worker))
            return true;
    }
    return false;
}

static void queue_open(struct node_op *op, struct inode *inode)
{
    if (mode_of(inode) == WORKER_CLAIM && node_op_opens_to_change(op)) {
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "claim can only be read: write a record's PARTITION:OFFSET to ack beside it");
        return;
    }
    struct open_file *file = open_file_begin(op, inode);
    if (file != NULL)
        node_op_done(op,
                     worker_open(op->op.tree, file, mode_of(file->inode), false, worker_at(file)));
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

/* As O_TRUNC, with which a shell writes ack. */
static void queue_truncate(struct node_op *op)
{
    if (op->file != NULL && op->number == 0)
        op->truncated(op);
    else
        node_op_fail(op, ERROR_NOT_PERMITTED, TRUNCATE_REASON);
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
    return worker_open(tree, file, mode_of(file->inode), true, worker_at(file));
}

static bool queue_poll(struct tree *tree, struct open_file *file, bool notifies)
{
    (void)tree;
    return worker_poll(*worker_at(file), file, notifies);
}

static void queue_finish(struct tree *tree, struct open_file *file)
{
    (void)tree;
    if (*worker_at(file) != NULL)
        worker_keep(*worker_at(file), 0);
}

static void queue_close(struct tree *tree, struct open_file *file)
{
    (void)tree;
    worker_close(*worker_at(file));
    *worker_at(file) = NULL;
}

static size_t queue_held_bytes(struct open_file *file)
{
    return *worker_at(file) == NULL ? 0 : worker_held_bytes(*worker_at(file));
}

const struct file_ops queue_file_ops = {
    .name = "queue",
    .changes_by_reading = true,
    .state_size = sizeof(struct worker *),
    .has_own_inodes = true,
    .open = queue_open,
    .poll = queue_poll,
    .truncate = queue_truncate,
    .held_bytes = queue_held_bytes,
    .read = queue_read,
    .write = queue_write,
    .save = queue_save,
    .resume = queue_resume,
    .finish = queue_finish,
    .close = queue_close,
};
