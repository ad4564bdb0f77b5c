/* SPDX-License-Identifier: Apache-2.0 */
/* The checks and first steps of calls on names, of open(2) and of stat(2). */
#include "fs/tree/calls.h"

#include "fs/process/size_need.h"
#include "fs/process/writer.h"
#include "fs/tree/open_as.h"
#include "fs/tree/rehearse.h"

struct node_op *call_on_name(struct tree *tree, struct fuse_req *request, struct inode *directory,
                             const char *name, const char *verb, bool (*reply)(struct op *op))
{
    size_t size = strlen(name);
    if (size > NAME_BYTES_MAX) {
        reply_refusal(tree, request, directory, "lookup", NULL, ERROR_NAME_TOO_LONG,
                      LONG_NAME_REASON);
        return NULL;
    }
    if (verb != NULL && tree->options.read_only) {
        reply_refusal(tree, request, directory, verb, name, ERROR_READ_ONLY,
                      read_only_reason(&tree->options));
        return NULL;
    }
    struct node_op *op = node_op_new(tree, request, directory, verb, reply);
    memcpy(op->name, name, size + 1);
    op->op.name = op->name;
    return op;
}

static const char *move_reason(const struct inode *directory)
{
    if (directory->class->scope == SCOPE_TOPIC)
        return "partitions are not rotated: retention removes old records, echo MILLISECONDS "
               "> .config/retention.ms; have the program append without rotating (Python: "
               "FileHandler), and leave the file out of logrotate";
    return "this name cannot be changed: write to the new name, or copy with cp -r";
}

void call_refuse_move(struct tree *tree, struct fuse_req *request, const struct inode *directory,
                      const char *name)
{
    reply_refusal(tree, request, directory, "rename", name, ERROR_NOT_PERMITTED,
                  move_reason(directory));
}

static bool call_is_by(const struct node_op *op, const char *names)
{
    pid_t thread = op->op.fuse == NULL ? 0 : request_thread(op->op.tree, op->op.fuse);
    return thread > 0 && writer_is_named(thread, names);
}

bool call_is_by_rm(const struct node_op *op)
{
    return call_is_by(op, "(rm)");
}

bool call_is_by_copier(const struct node_op *op)
{
    return call_is_by(op, "(cp)(install)(rsync)(tar)");
}

/* True: the caller may not open it this way, and the op is complete. */
static bool open_forbidden(struct node_op *op, const struct inode *inode)
{
    char reason[GUARD_REASON_BYTES];
    enum error error = ERROR_NONE;
    int access = op->flags & O_ACCMODE;
    if (access != O_WRONLY) {
        rehearse_need(rehearser_of(&op->op), inode, NEED_READ);
        error = guard_check(op->op.tree, op->op.caller, inode, NEED_READ, reason);
    }
    if (error == ERROR_NONE && (access != O_RDONLY || (op->flags & O_TRUNC))) {
        rehearse_need(rehearser_of(&op->op), inode, NEED_WRITE);
        error = guard_check(op->op.tree, op->op.caller, inode, NEED_WRITE, reason);
    }
    if (error != ERROR_NONE)
        guard_refuse(&op->op, inode, error, reason);
    return error != ERROR_NONE;
}

bool call_open_changes(const struct node_op *op, const struct inode *inode)
{
    const struct file_ops *ops = inode->class->file;
    return node_op_opens_to_change(op) || (ops != NULL && ops->changes_by_reading);
}

static void open_later_run(struct node_op *op)
{
    if (node_op_pause_await(op, LATE_LOOK_MS))
        call_open(op);
}

void call_open_inode(struct node_op *op, struct inode *inode)
{
    if (open_forbidden(op, inode))
        return;
    if (inode->class->file == NULL)
        node_op_done(op, ERROR_INVALID_REQUEST);
    else if (node_op_opens_to_change(op) && op->op.tree->options.read_only)
        node_op_done(op, ERROR_READ_ONLY);
    else if (inode->class->file->changes_by_reading && op->op.tree->options.only_looks)
        node_op_fail(op, ERROR_READ_ONLY, "%s", read_only_reason(&op->op.tree->options));
    else if (call_open_changes(op, inode) && late_holds_open(&op->op, inode))
        node_op_spawn(op, open_later_run);
    else
        inode->class->file->open(op, inode);
}

struct open_file *call_open_as(struct node_op *op, struct inode *inode, const struct file_ops *ops)
{
    return open_forbidden(op, inode) ? NULL : open_file_begin_as(op, inode, ops);
}

void call_open(struct node_op *op)
{
    call_open_inode(op, op->found != NULL ? op->found : op->op.inode);
}

bool inode_is_sized_by_text(const struct inode *inode)
{
    return inode->class->render != NULL && inode->class->size == NULL;
}

/* A read-only `topicfs mount` tells `ls -l` 0, which must not wait for leaders. */
static bool tells_text_sizes(const struct node_op *op)
{
    const struct tree *tree = op->op.tree;
    return !tree->options.only_looks || tree->options.counts_sizes ||
           size_is_trusted_by(op->program);
}

void call_stat(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct inode *inode = op->op.inode;
    op->op.verb = NULL; /* A failed stat(2) is no event, also after a truncate(2). */
    if (inode_ops_of(inode)->getattr != NULL) {
        inode_ops_of(inode)->getattr(op);
        return;
    }
    guard_stat(tree, op->op.caller, inode, &op->found_stat);
    if (inode_is_sized_by_text(inode) && tells_text_sizes(op) &&
        guard_allows(tree, op->op.caller, inode, NEED_READ))
        node_op_render(op, inode->class);
    else
        node_op_done(op, ERROR_NONE);
}
