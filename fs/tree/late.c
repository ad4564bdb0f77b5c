/* SPDX-License-Identifier: Apache-2.0 */
/* Which operations wait for a store that follows close(2). */
#include "fs/tree/late.h"

#include "fs/tree/op.h"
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
    /* These two files in the root, the access rules and `.tx`, concern every file. */
    bool is_by_reading = stored->class->file != NULL && stored->class->file->changes_by_reading;
    if ((stored->class->value_kind == VALUE_DOCUMENT || is_by_reading) &&
        stored->parent->parent == NULL)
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
    list_each(const struct late_store, store, &tree->late_stores, link)
        if (is_near(inode, store->inode) &&
            executor_monotonic_ms(tree_executor(tree)) < store->until_ms)
            return true;
    return false;
}

bool late_may_begin(struct tree *tree, const struct inode *inode)
{
    list_each(struct open_file, file, &tree->open_files, link)
        if (atomic_load(&file->is_unended) &&
            (uuid_is_zero(&inode->topic_id) || is_near(inode, file->inode)))
            return true;
    return false;
}

/* Whether the release of an open file may store something that a writer of `inode` must follow. */
static bool has_unended(struct tree *tree, const struct inode *inode)
{
    list_each(struct open_file, file, &tree->open_files, link) {
        /* `.tx` belongs to no topic, and writes to all. */
        if (atomic_load(&file->is_unended) &&
            (uuid_is_zero(&inode->topic_id) ||
             uuid_equals(&inode->topic_id, &file->inode->topic_id)))
            return true;
    }
    return false;
}

static bool is_for(const struct op *line, const struct uuid *topic_id, int32_t partition)
{
    return uuid_equals(&line->inode->topic_id, topic_id) &&
           (partition < 0 || line->inode->index < 0 || line->inode->index == partition);
}

bool late_holds_open(const struct op *op, const struct inode *inode)
{
    struct tree *tree = op->tree;
    list_each(const struct op, line, &tree->after_close, after_close)
        if (!line->is_in_line && is_for(line, &inode->topic_id, inode->index))
            return true;
    return op->is_again &&
           executor_monotonic_ns(tree_executor(tree)) - op->started_ns <
               REPEATED_RELEASE_MS * INT64_C(1000000) &&
           has_unended(tree, inode);
}

bool late_line_precedes(const struct op *op, const struct uuid *topic_id, int32_t partition)
{
    list_each(const struct op, line, &op->tree->after_close, after_close)
        if (line->started_ns <= op->started_ns && is_for(line, topic_id, partition))
            return true;
    return false;
}
