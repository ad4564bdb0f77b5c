/* SPDX-License-Identifier: Apache-2.0 */
/* Puts the user into an inode's name, and finds the user there. */
#include "fs/tree/user_inode.h"

#include "fs/formats/decoded.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"

static bool needs_own(const struct node_op *op, const struct inode_class *class)
{
    return format_is_decoded(class->format) && op->op.caller != NULL &&
           op->op.tree->broker->access != NULL;
}

struct inode *user_inode_get(const struct node_op *op, struct inode_key key)
{
    struct text name = {0};
    bool resumes = op->finds != NULL && op->input.size > 0;
    if (resumes || needs_own(op, key.class)) {
        struct slice user = resumes ? op->input : principal_user(op->op.caller);
        text_add_bytes(&name, key.name.data, key.name.size);
        text_add_bytes(&name, "", 1);
        text_add_bytes(&name, user.data, user.size);
        key.name = slice_from(name.bytes, name.size);
    }
    struct inode *inode = name.failed ? NULL : inode_get(&op->op.tree->inodes, &key);
    text_done(&name);
    return inode;
}

struct slice user_inode_user(const struct inode *inode)
{
    size_t at = strlen(inode->name) + 1;
    return format_is_decoded(inode->class->format) && at < inode->name_size
               ? slice_from(inode->name + at, inode->name_size - at)
               : SLICE_NULL;
}

bool user_inode_serves(const struct node_op *op, const struct inode *inode)
{
    return !needs_own(op, inode->class) ||
           slice_equals(user_inode_user(inode), principal_user(op->op.caller)) ||
           guard_sees_cluster(op->op.tree, op->op.caller);
}
