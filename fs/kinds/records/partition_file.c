/* SPDX-License-Identifier: Apache-2.0 */
/* Partition files seen from the outside: how large, and from where to where. */
#include "fs/kinds/records/partition_file.h"

#include "base/crc32c.h"
#include "catalog/loss_notes.h"
#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/marks_file.h"
#include "fs/kinds/records/topic_stat.h"
#include "fs/sources/text_position.h"
#include "fs/tree/kept.h"
#include "handle/broker.h"

/* Compaction moves positions behind the first record too, and nobody knows that after a restart.
 * So a compacted log has other layouts in each start of the node. */
uint64_t layout_code(struct tree *tree, const struct inode *inode, const struct layout *layout)
{
    uint64_t code = (uint64_t)layout->log_start_offset;
    if (layout->is_compacted)
        code = ((uint64_t)tree->started_ms << 20) + layout->text_start;
    else if (layout->first_offset > layout->log_start_offset)
        code = 0;
    const char *emptied = catalog_note_find(
        tree->broker->catalog, (struct catalog_note){NOTE_EMPTIED, inode->topic_id, layout->index});
    if (emptied != NULL)
        code ^= (uint64_t)crc32c(0, emptied, strlen(emptied)) << 32;
    return code;
}

void layout_number_set(struct inode *inode, uint64_t code)
{
    if (format_is_decoded(inode->class->format))
        code ^= (uint64_t)topic_state_of(topic_around(inode))->renewals << 48;
    if (inode->holder == 0 && !inode->class->follows && records_of(inode)->number_told_to == 0)
        inode->number = inode_number_in(inode, code);
}

void partition_file_renumber(struct tree *tree, struct inode *inode)
{
    struct inode_records *records = records_of(inode);
    const struct source_extent extent = inode_extent(tree, inode);
    const struct layout layout = {
        .index = inode->index,
        .first_offset = records->view_from.offset,
        .log_start_offset = extent.offsets.log_start_offset,
        .text_start = extent.text_start,
        .is_compacted = source_figure(&records->source, FIGURE_COMPACTED_TO) >= 0,
    };
    layout_number_set(inode, layout_code(tree, inode, &layout));
}

bool partition_file_is_read(struct tree *tree, const struct inode *inode)
{
    if (inode->open_files == 0)
        return false;
    list_each(const struct open_file, file, &tree->open_files, link)
        if (file->inode == inode && file->keeps_positions)
            return true;
    return false;
}

bool partition_file_is_taken(struct tree *tree, const struct inode *inode, pid_t thread)
{
    pid_t before = records_of(inode)->looked_up_by;
    return (before != 0 && before != thread && inode_is_pinned_by_readers(tree, inode)) ||
           partition_file_is_read(tree, inode);
}

static void fix_positions(struct tree *tree, struct inode *inode,
                          const struct source_extent *extent)
{
    struct inode_records *records = records_of(inode);
    marks_clear(records->marks);
    records->counted_size = 0;
    records->surplus = records->reach = 0;
    records->based = true;
    records->text_base = extent->text_start;
    records->has_base_offset = true;
    records->base_offset = extent->offsets.log_start_offset;
    records->setback_epoch = source_setback_epoch(source_of(tree, inode));
    partition_file_renumber(tree, inode);
}

/* Where retention removed the anchor, a new source of the text may start at the old position. */
static bool start_has_moved(const struct inode *inode, const struct source_extent *extent)
{
    return extent->text_start != records_of(inode)->text_base || records_of(inode)->surplus > 0 ||
           (records_of(inode)->has_base_offset &&
            extent->offsets.log_start_offset != records_of(inode)->base_offset);
}

void partition_file_rebase(struct tree *tree, struct inode *inode)
{
    struct source_extent extent = inode_extent(tree, inode);
    if (extent.state != EXTENT_KNOWN)
        return;
    if (records_of(inode)->based && !start_has_moved(inode, &extent))
        partition_file_renumber(tree, inode);
    else
        fix_positions(tree, inode, &extent);
}

struct inode *partition_file_renew(struct tree *tree, struct inode *inode)
{
    struct source_extent extent = inode_extent(tree, inode);
    if (!records_of(inode)->based || extent.state != EXTENT_KNOWN)
        return inode;
    /* After a setback the marks and the size may be of lost records. */
    bool has_moved =
        start_has_moved(inode, &extent) ||
        source_setback_epoch(source_of(tree, inode)) > records_of(inode)->setback_epoch;
    if (!has_moved && !records_of(inode)->has_base_offset) {
        records_of(inode)->base_offset = extent.offsets.log_start_offset;
        records_of(inode)->has_base_offset = true;
    }
    if (!has_moved)
        return inode;
    if (partition_file_is_read(tree, inode)) {
        struct inode *fresh = inode_renew(&tree->inodes, inode);
        if (fresh == NULL)
            return inode; /* Its size counts what is gone, until there is memory. */
        inode_unref(&tree->inodes, inode, 1);
        inode = fresh;
    }
    fix_positions(tree, inode, &extent);
    return inode;
}

/* Positions are compared by their distance: with a shift they may lie below 0. */
static uint64_t size_of(const struct inode *inode, uint64_t text_end)
{
    const struct inode_records *records = records_of(inode);
    if (inode->class->is_selection && records->view_to.offset != VIEW_OPEN.offset &&
        text_is_before(records->view_to.text, text_end))
        text_end = records->view_to.text;
    uint64_t size = text_between(inode_text_base(inode) - records->surplus, text_end);
    uint64_t reach = inode->open_files > 0 ? records->reach : 0;
    return size > reach ? size : reach;
}

/* When the text last grew: what the newest record says at first, then what was seen. */
static void growth_note(struct tree *tree, struct inode_records *records, uint64_t text_end)
{
    if (records->modified_ms == 0) {
        int64_t largest_ms = source_figure(&records->source, FIGURE_LARGEST_TIME);
        records->modified_ms = largest_ms > 0 ? largest_ms : 0;
    } else if (text_end != records->text_end_seen) {
        records->modified_ms = executor_wall_clock_ms(tree_executor(tree));
    }
    records->text_end_seen = text_end;
}

enum error partition_file_extent(struct tree *tree, struct inode *inode, uint64_t *ret_size)
{
    struct inode_records *records = records_of(inode);
    struct source_extent extent = inode_extent(tree, inode);
    *ret_size = 0;
    if (extent.state == EXTENT_UNKNOWN || extent.state == EXTENT_UNUSED)
        return extent.error;
    growth_note(tree, records, extent.text_end);
    source_anchor_set(&records->source, extent.end_offset, extent.text_end);
    if (records->kept_anchor_offset != extent.end_offset)
        kept_anchor(tree->kept, inode);
    if (!records->based && !inode->class->is_selection)
        fix_positions(tree, inode, &extent);
    *ret_size = size_of(inode, extent.text_end);
    return ERROR_NONE;
}

bool reader_must_miss_nothing(const struct node_op *op, bool follows)
{
    return op->offsets != NULL || (op->op.tree->guard.visitors != NULL && !follows);
}

bool reader_accepts_stale(const struct node_op *op)
{
    struct tree *tree = op->op.tree;
    return tree->guard.visitors != NULL ? !op->must_be_current : sources_are_stale_allowed(tree);
}

void partition_file_connect(struct tree *tree, struct open_file *file)
{
    source_cursor_open(&partition_file_of(file)->cursor, source_of(tree, file->inode),
                       tree_pins_files(tree) && !file->inode->class->follows);
    partition_file_of(file)->cursor.needs_true_end = !file->inode->class->follows;
    read_memory_open(tree, file);
}

enum error partition_file_open(struct tree *tree, struct open_file *file)
{
    struct inode *inode = file->inode;
    struct source_extent extent = inode_extent(tree, inode);
    uint64_t size;
    if (inode_is_counted(tree, inode) && records_of(inode)->marks == NULL)
        records_of(inode)->marks = marks_new();
    if (extent.state == EXTENT_UNKNOWN && extent.error == ERROR_NONE)
        return ERROR_REQUEST_TIMED_OUT;
    enum error error = partition_file_extent(tree, inode, &size);
    if (error != ERROR_NONE)
        return error;
    partition_file_of(file)->opened_ns = executor_monotonic_ns(tree_executor(tree));
    partition_file_of(file)->text_base = inode_text_base(inode);
    partition_file_of(file)->log_start_text =
        inode->class->is_selection ? extent.text_start : records_of(inode)->text_base;
    partition_file_of(file)->is_compacted =
        source_figure(&records_of(inode)->source, FIGURE_COMPACTED_TO) >= 0;
    marks_file_open(tree, inode);
    if (inode->class->is_selection) {
        partition_file_of(file)->first_offset = records_of(inode)->view_from.offset;
        partition_file_of(file)->limit_offset = records_of(inode)->view_to.offset;
        source_cursor_rely(&partition_file_of(file)->cursor, records_of(inode)->view_from.offset,
                           extent.offsets.leader_epoch);
    }
    return ERROR_NONE;
}

/* While its positions are the same it does not shrink for who has it open, though records in it
 * were removed. */
void partition_file_counted(struct inode *inode, uint64_t size)
{
    if (!inode->class->is_selection &&
        records_of(inode)->counted_base == records_of(inode)->text_base &&
        size < records_of(inode)->counted_size)
        return;
    records_of(inode)->counted_size = size;
    records_of(inode)->counted_base = records_of(inode)->text_base;
}

static bool partition_alive(struct tree *tree, const struct inode *inode)
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    return topic != NULL && (uint32_t)inode->index < topic->partition_count;
}

const struct inode_class partition_class = {
    .name = "partition",
    .mode = S_IFREG | 0666,
    .file = &partition_file_ops,
    .attributes = &partition_attributes,
    .alive = partition_alive,
};

const struct inode_class view_class = {
    .name = "view",
    .mode = S_IFREG | 0444,
    .file = &partition_file_ops,
    .attributes = &partition_attributes,
    .is_selection = true,
    .alive = partition_alive,
};
