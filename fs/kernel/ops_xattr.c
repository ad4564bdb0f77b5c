/* SPDX-License-Identifier: Apache-2.0 */
/* Extended attributes. They are computed by a file's kind, and only a record's key can be set. */
#include "fs/kernel/ops.h"

#include "handle/broker.h"

#include <stdio.h>

#define USER_PREFIX "user."
#define KAFKA_PREFIX USER_PREFIX "kafka."

/* Names and values in turn, each with a NUL behind it. The caller frees the text. */
static struct text pairs_of(fuse_req_t request, fuse_ino_t number)
{
    struct text pairs = {0};
    struct tree *tree = tree_of(request);
    struct inode *inode = inode_of(tree, number);
    if (inode_ops_of(inode)->xattrs == NULL)
        return pairs;
    const struct principal *caller = guard_caller(tree, request);
    monitor_enter(tree->monitor);
    inode_ops_of(inode)->xattrs(tree, inode, caller, &pairs);
    monitor_leave(tree->monitor);
    return pairs;
}

static const char *behind(const char *string)
{
    return string + strlen(string) + 1;
}

/* With no room the caller asks only for the size. */
static void reply_sized(fuse_req_t request, const char *bytes, size_t size, size_t room)
{
    if (room == 0)
        (void)fuse_reply_xattr(request, size);
    else if (room < size)
        (void)fuse_reply_err(request, ERANGE);
    else
        (void)fuse_reply_buf(request, bytes, size);
}

static void reply_value(fuse_req_t request, const struct text *pairs, const char *name, size_t room)
{
    const char *value = NULL;
    for (size_t at = 0; !pairs->failed && at < pairs->size;) {
        const char *pair = pairs->bytes + at;
        if (strcmp(pair, name) == 0)
            value = behind(pair);
        at = (size_t)(behind(behind(pair)) - pairs->bytes);
    }
    if (value == NULL)
        (void)fuse_reply_err(request, pairs->failed ? ENOMEM : ENODATA);
    else
        reply_sized(request, value, strlen(value), room);
}

static bool reply_asked(struct op *op)
{
    const struct node_op *node = node_op_of(op);
    if (!ops_reply_failed(op))
        reply_value(op->fuse, &node->text, node->name, (size_t)node->number);
    return true;
}

static void ops_getxattr(fuse_req_t request, fuse_ino_t number, const char *name, size_t room)
{
    if (ops_forbidden(request, number, NULL, NEED_SEE))
        return;
    /* After ENOTSUP for a security label or an access list, `ls -l` stops asking for them. */
    if (strncmp(name, KAFKA_PREFIX, strlen(KAFKA_PREFIX)) != 0) {
        bool is_users = strncmp(name, USER_PREFIX, strlen(USER_PREFIX)) == 0;
        (void)fuse_reply_err(request, is_users ? ENODATA : ENOTSUP);
        return;
    }
    struct tree *tree = tree_of(request);
    struct inode *inode = inode_of(tree, number);
    if (inode_ops_of(inode)->getxattr != NULL) {
        struct node_op *op = node_op_new(tree, request, inode, NULL, reply_asked);
        (void)snprintf(op->name, sizeof op->name, "%s", name);
        op->number = room;
        node_op_run(op, NEED_SEE, inode_ops_of(inode)->getxattr);
        return;
    }
    struct text pairs = pairs_of(request, number);
    reply_value(request, &pairs, name, room);
    text_done(&pairs);
}

static void ops_listxattr(fuse_req_t request, fuse_ino_t number, size_t room)
{
    if (ops_forbidden(request, number, NULL, NEED_SEE))
        return;
    struct text pairs = pairs_of(request, number), names = {0};
    for (size_t at = 0; !pairs.failed && at < pairs.size;) {
        const char *pair = pairs.bytes + at;
        text_add_bytes(&names, pair, strlen(pair) + 1);
        at = (size_t)(behind(behind(pair)) - pairs.bytes);
    }
    if (pairs.failed || names.failed)
        (void)fuse_reply_err(request, ENOMEM);
    else
        reply_sized(request, names.bytes, names.size, room);
    text_done(&names);
    text_done(&pairs);
}

/* cp -a and rsync -X pass over ENOTSUP. */
static void key_set(fuse_req_t request, fuse_ino_t number, const char *name, struct slice key)
{
    struct inode *inode = inode_of(tree_of(request), number);
    const struct file_ops *ops = inode->class->file;
    if (ops_forbidden(request, number, NULL, NEED_WRITE))
        return;
    if (ops != NULL && ops->set_key != NULL && strcmp(name, KAFKA_PREFIX "key") == 0)
        ops->set_key(tree_of(request), request, inode, key);
    else
        (void)fuse_reply_err(request, ENOTSUP);
}

static void ops_setxattr(fuse_req_t request, fuse_ino_t number, const char *name, const char *value,
                         size_t size, int flags)
{
    (void)flags;
    key_set(request, number, name, slice_from(value, size));
}

static void ops_removexattr(fuse_req_t request, fuse_ino_t number, const char *name)
{
    key_set(request, number, name, SLICE_NULL);
}

void ops_fill_xattr(struct fuse_lowlevel_ops *ops)
{
    ops->getxattr = ops_getxattr;
    ops->listxattr = ops_listxattr;
    ops->setxattr = ops_setxattr;
    ops->removexattr = ops_removexattr;
}
