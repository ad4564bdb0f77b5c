/* SPDX-License-Identifier: Apache-2.0 */
/* Puts new readers at the end, and keeps the size behind the others. */
#include "fs/kinds/records/file_end.h"

#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/partition_file.h"

/* The end of `.raw` may be a gap that the next batch replaces. */
static void reader_wait_at(struct tree *tree, struct open_file *file, const struct mark *end)
{
    struct partition_file *state = partition_file_of(file);
    const struct inode_class *class = file->inode->class;
    if (end->position == 0 || file->is_writable || class->follows ||
        format_is_stored(class->format) || state->limit_offset != INT64_MAX)
        return;
    text_reader_begin(&state->reader, end, end->position);
    kept_place_save(tree, file, 0, end->position);
}

void file_end_opened(struct tree *tree, struct open_file *file)
{
    const struct source_extent extent = inode_extent(tree, file->inode);
    uint64_t base = partition_file_of(file)->text_base - records_of(file->inode)->surplus;
    reader_wait_at(
        tree, file,
        &(struct mark){text_between(base, extent.text_end), extent.text_end, extent.end_offset});
}

/* Returns the least size for this reader. A slow one may have got records that compaction removed
 * before they were counted, and `tail -f` reads no further than the size. */
static uint64_t reader_meet(struct tree *tree, struct open_file *file, const struct mark *end)
{
    struct mark mark;
    struct partition_file *state = partition_file_of(file);
    uint64_t least = 0;
    if (!state->has_program || pthread_mutex_trylock(&state->reading) != 0)
        return least;
    if (!state->has_begun && !file->seeks)
        reader_wait_at(tree, file, end);
    else if (!tree_text_is_offsets(tree) && text_reader_mark(&state->reader, true, &mark) &&
             text_is_before(mark.text, end->text))
        least = mark.position + 1;
    (void)pthread_mutex_unlock(&state->reading);
    return least;
}

uint64_t file_end_settle(struct tree *tree, const struct inode *inode, struct mark end)
{
    struct marks *marks = records_of(inode)->marks;
    uint64_t base = inode_text_base(inode);
    /* Removed records still count, or `tail -f` would see a truncation. */
    uint64_t size = end.position = marks_reach(marks, base, end.position);
    list_each(struct open_file, file, &tree->open_files, link) {
        if (file->inode != inode || file->ops != &partition_file_ops)
            continue;
        partition_file_of(file)->is_counted = true;
        uint64_t least = reader_meet(tree, file, &end);
        if (least > size)
            size = marks_reach(marks, base, least);
    }
    kept_count_save(tree, inode);
    return size;
}

uint64_t file_end_counted(struct tree *tree, const struct open_file *counter)
{
    struct mark end;
    const struct inode *inode = counter->inode;
    (void)text_reader_mark(&partition_file_of(counter)->reader, true, &end);
    bool is_resolved_anew = inode->class->is_selection && records_of(inode)->pins == 0;
    if (is_resolved_anew || partition_file_of(counter)->text_base != inode_text_base(inode))
        return end.position;
    return file_end_settle(tree, inode, end);
}
