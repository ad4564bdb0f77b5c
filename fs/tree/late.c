/* SPDX-License-Identifier: Apache-2.0 */
/* Which operations wait for a store that follows close(2). */
#include "fs/tree/late.h"

#include "fs/tree/tree.h"

void late_begin(struct tree *tree, struct late_store *store, const struct inode *inode,
                int64_t wait_ms)
{
    store->inode = inode;
    store->until_ms = executor_monotonic_ms(tree_executor(tree)) + wait_ms;
    list_remove(&store->link);
    list_push(&tree->late_stores, &store->link);
}

static bool is_near(const struct inode *inode, const struct inode *stored)
{
    /* .errors is the only place that tells of a late failure. */
    if (inode->class->read != NULL || uuid_equals(&inode->topic_id, &stored->topic_id))
        return true;
    /* The one document in the root holds the access rules, which concern every file. */
    if (stored->class->value_kind == VALUE_DOCUMENT && stored->parent->parent == NULL)
        return true;
    /* A group's files show its offsets, which lie in directories beside them. */
    for (const struct inode *above = stored; above->parent != NULL; above = above->parent) {
        if (above == inode->parent)
            return true;
    }
    return false;
}

bool late_is_pending(struct tree *tree, const struct inode *inode)
{
    list_for_each(link, &tree->late_stores)
    {
        const struct late_store *store = container_of(link, struct late_store, link);
        if (is_near(inode, store->inode) &&
            executor_monotonic_ms(tree_executor(tree)) < store->until_ms)
            return true;
    }
    return false;
}
