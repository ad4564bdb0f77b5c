/* SPDX-License-Identifier: Apache-2.0 */
/* Comparing what is written below the end with the records there. */
#include "fs/kinds/records/rewrite.h"

#include "base/memory.h"
#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/read_op.h"

bool rewrite_falls_below(struct tree *tree, struct open_file *file, uint64_t position,
                         uint64_t *ret_end)
{
    if (position == atomic_load(&appender_of(file)->written_to) ||
        position == atomic_load(&file->end_told))
        return false;
    *ret_end = 0;
    monitor_enter(tree->monitor);
    tree_block_for_log(tree, &file->inode->topic_id, file->inode->index);
    bool known = inode_alive(tree, file->inode) &&
                 partition_file_extent(tree, file->inode, ret_end) == ERROR_NONE;
    bool is_counted = position > 0 && position == records_of(file->inode)->counted_size;
    monitor_leave(tree->monitor);
    uint64_t written_to = atomic_load(&appender_of(file)->written_to);
    if (file->is_buffered && written_to != UINT64_MAX && *ret_end < written_to)
        *ret_end = written_to; /* Its records that wait must not be appended again. */
    if (!inode_is_counted(tree, file->inode))
        return known && position < *ret_end;
    bool has_records = *ret_end > 0; /* The extent is that of values, or of offsets. */
    *ret_end = REWRITE_END_UNKNOWN;
    return known && has_records && !is_counted;
}

enum error rewrite_compare(struct open_file *file, struct rewrite *rewrite, const uint8_t *bytes,
                           struct slice there)
{
    if (rewrite->end == REWRITE_END_UNKNOWN && there.size > 0 && there.size <= rewrite->size) {
        rewrite->size = there.size;
        rewrite->end = rewrite->position + there.size;
    }
    if (there.size < rewrite->size || memcmp(there.data, bytes, rewrite->size) != 0)
        return ERROR_NOT_PERMITTED;
    if (rewrite->position + rewrite->size == rewrite->end)
        atomic_store(&file->end_told, rewrite->end);
    return ERROR_NONE;
}

void rewrite_write(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                   struct slice bytes, uint64_t position, uint64_t end)
{
    size_t got;
    struct feed feed;
    /* A comparison would tell the stored bytes to a user who may not read them. */
    if (file->inode->class->format != NULL || !guard_file_allows(tree, file, NEED_READ)) {
        reply_refusal(tree, fuse, file->inode, "write", NULL, ERROR_NOT_PERMITTED, REWRITE_REASON);
        return;
    }
    struct rewrite rewrite = {.position = position, .end = end, .size = bytes.size};
    if (rewrite.size > end - position)
        rewrite.size = (size_t)(end - position);
    if (rewrite_read_size(&rewrite) > tree->blocks.block_size)
        rewrite.size -= rewrite_read_size(&rewrite) - tree->blocks.block_size;
    uint8_t *block = block_pool_take(&tree->blocks);
    if (block == NULL) {
        (void)reply_error(tree, fuse, ERROR_OUT_OF_MEMORY);
        return;
    }
    feed_init(&feed, tree, file);
    enum error error = feed_read(&feed, position, block, rewrite_read_size(&rewrite), &got);
    if (error == ERROR_NONE && (feed.starved || feed.text.paused)) {
        read_op_compare(&feed, fuse, &rewrite, bytes.data, block, got);
        return;
    }
    if (error == ERROR_NONE)
        error = rewrite_compare(file, &rewrite, bytes.data, slice_from(block, got));
    block_pool_give(&tree->blocks, block);
    read_memory_end(tree, file, false);
    if (error == ERROR_NONE)
        (void)reply_written(tree, fuse, rewrite.size);
    else
        reply_refusal(tree, fuse, file->inode, "write", NULL, error,
                      error == ERROR_NOT_PERMITTED ? REWRITE_REASON : NULL);
}
