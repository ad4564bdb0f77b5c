/* SPDX-License-Identifier: Apache-2.0 */
/* Tells an append from a write below the end, and compares the latter with the records there. */
#include "fs/kinds/records/rewrite.h"

#include "base/memory.h"
#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/read_op.h"

/* ---- the ends that a writer was told ---- */

/* Under the `writing` lock. */
static void told_save(struct tree *tree, const struct open_file *file)
{
    const struct told_ends *told = &partition_file_of(file)->told;
    kept_put(tree->kept, KEPT_TOLD_ENDS, file->kernel_number, told->ranges,
             told->count * sizeof *told->ranges);
}

/* A size of 0 may stand for one that is not known. A restore from the start would then be taken for
 * an append. An empty partition needs no note, because open(2) has found the same end. */
static bool size_is_end(const struct open_file *file, uint64_t size)
{
    if (size > 0 || appender_of(file)->is_conditional)
        return true;
    struct marks_end end =
        marks_end_of(records_of(file->inode)->marks, inode_text_base(file->inode));
    return end.state == MARKS_END_REACHED && end.size == 0;
}

void rewrite_note_size(struct tree *tree, struct open_file *file, uint64_t size)
{
    struct appender *appender = appender_of(file);
    if ((!file->keeps_positions && !appender->is_conditional) || !size_is_end(file, size))
        return;
    (void)pthread_mutex_lock(&appender->writing);
    if (told_ends_add(&partition_file_of(file)->told, size))
        told_save(tree, file);
    (void)pthread_mutex_unlock(&appender->writing);
}

void rewrite_resume(struct tree *tree, struct open_file *file)
{
    struct told_ends *told = &partition_file_of(file)->told;
    struct slice saved = kept_left(tree->kept, KEPT_TOLD_ENDS, file->kernel_number);
    if (saved.size == 0 || saved.size > TOLD_RANGES_MAX * sizeof *told->ranges)
        return;
    memcpy(told->ranges, saved.data, saved.size);
    told->count = (uint32_t)(saved.size / sizeof *told->ranges);
    told_save(tree, file);
}

bool rewrite_is_at_told_end(struct tree *tree, struct open_file *file, uint64_t position)
{
    struct appender *appender = appender_of(file);
    struct told_ends *told = &partition_file_of(file)->told;
    (void)pthread_mutex_lock(&appender->writing);
    bool is_at_end = position == atomic_load(&appender->written_to) ||
                     told_ends_have(told, position) ||
                     (!appender->is_conditional && position == atomic_load(&file->end_told));
    if (is_at_end && position > atomic_load(&file->end_told))
        atomic_store(&file->end_told, position);
    /* The position itself stays, for a write that fails and is repeated. `N@OFFSET` takes none. */
    if (is_at_end && told_ends_forget_below(told, position + appender->is_conditional))
        told_save(tree, file);
    (void)pthread_mutex_unlock(&appender->writing);
    return is_at_end;
}

/* ---- other positions ---- */

bool rewrite_falls_below(struct tree *tree, struct open_file *file, uint64_t position,
                         uint64_t *ret_end)
{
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
    if (written_to != UINT64_MAX && position < written_to)
        is_counted = false; /* That count is older than the file's own records. */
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
