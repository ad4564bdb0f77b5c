/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses partitions for the file of a whole topic as Kafka's Java client does. A key decides the
 * partition. Records without a key go to one partition that changes now and then. */
#include "fs/kinds/records/append_op.h"

#include "base/assertion.h"
#include "fs/sources/appending.h"
#include "handle/broker.h"

enum { STICKY_BYTES = 16384 /* The Java client's batch.size. */ };

static bool has_leader(struct tree *tree, const struct catalog_topic *topic, uint32_t index)
{
    struct catalog_partition partition;
    return catalog_partition_find(tree->broker->catalog, topic, (int32_t)index, &partition) &&
           partition.leader >= 0;
}

/* Any partition that has a leader; any at all if none has. */
static int32_t choose_at_random(struct tree *tree, const struct catalog_topic *topic)
{
    uint32_t led = 0;
    ASSERT(topic->partition_count > 0);
    uint64_t random = executor_random(tree_executor(tree));
    for (uint32_t i = 0; i < topic->partition_count; i++)
        led += has_leader(tree, topic, i);
    if (led == 0)
        return (int32_t)(random % topic->partition_count);
    uint32_t left = (uint32_t)(random % led);
    for (uint32_t i = 0;; i++) {
        if (has_leader(tree, topic, i) && left-- == 0)
            return (int32_t)i;
    }
}

/* The next partition that has a leader, so that one writer fills them evenly. */
static int32_t choose_next(struct tree *tree, const struct catalog_topic *topic, uint32_t last)
{
    for (uint32_t step = 1; step < topic->partition_count; step++) {
        uint32_t index = (last + step) % topic->partition_count;
        if (has_leader(tree, topic, index))
            return (int32_t)index;
    }
    return (int32_t)(last % topic->partition_count);
}

/* Whether the request goes on with the write(2) of the last one. The kernel cuts a write after
 * 1 MiB of pages, and marks no piece. If the buffer begins within a page, the first piece is a bit
 * shorter and the further ones are whole. A first request of exactly 1 MiB may be all of its write,
 * as those of cat are, so it counts as a write of its own. */
static bool piece_take(struct appender *appender, size_t size, pid_t thread)
{
    if (size == 0)
        return false;
    bool is_piece = appender->awaits_piece && thread != 0 && appender->cut_writer == thread;
    appender->awaits_piece = append_may_be_cut(size) && (size == READ_BYTES_WANTED) == is_piece;
    return is_piece;
}

void append_route(struct append_op *op, size_t size, pid_t thread)
{
    struct tree *tree = op->op.tree;
    const struct inode *inode = op->file->inode;
    struct appender *appender = appender_of(op->file);
    const struct catalog_topic *topic = inode->index < 0 ? inode_topic(tree, inode) : NULL;
    op->route = (struct kept_route){.partition = inode->index < 0 ? 0 : inode->index};
    if (topic == NULL) /* The producer refuses the batches of a deleted topic. */
        return;
    topic_check_now(tree, topic);
    (void)pthread_mutex_lock(&appender->writing);
    bool is_blob = inode_is_blob(inode);
    bool is_same_write = !is_blob && piece_take(appender, size, thread);
    bool is_used_up = is_blob || (size > 0 && appender->sticky_bytes >= STICKY_BYTES);
    if (appender->sticky < 0) {
        appender->sticky = choose_at_random(tree, topic);
    } else if (!is_same_write &&
               (is_used_up || !has_leader(tree, topic, (uint32_t)appender->sticky))) {
        appender->sticky = choose_next(tree, topic, (uint32_t)appender->sticky);
        appender->sticky_bytes = 0;
    }
    appender->sticky_bytes += size;
    op->route.partition = appender->sticky;
    if (is_blob || inode->class->format != NULL)
        op->route.partition_count = topic->partition_count;
    /* The same request makes the same batches as in the previous program. */
    kept_route_resume(tree->kept, op->id, &op->route);
    appender->sticky = op->route.partition;
    (void)pthread_mutex_unlock(&appender->writing);
}
