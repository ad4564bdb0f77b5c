/* SPDX-License-Identifier: Apache-2.0 */
/* `all` seen from the outside: its names, its size, and opening it. */
#include "fs/kinds/all/all_file.h"

#include "base/memory.h"
#include "fs/kinds/all/all_reader.h"
#include "fs/kinds/all/all_stream.h"
#include "fs/kinds/all/all_writer.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/partition_file.h"

#include <fcntl.h>

/* ---- names ---- */

bool all_lookup(struct node_op *op, const char *name, const struct inode_class *whole,
                const struct inode_class *selection)
{
    struct tree *tree = op->op.tree;
    size_t size = strlen(name);
    if (strncmp(op->name, name, size) != 0 || (op->name[size] != '\0' && op->name[size] != '@'))
        return false;
    bool is_selection = op->name[size] == '@';
    if (is_selection && !range_name_check(op, op->name + size + 1))
        return true;
    struct inode_key key = {.class = is_selection ? selection : whole,
                            .parent = op->op.inode,
                            .index = -1,
                            .name = slice_of(op->name)};
    struct inode *inode = inode_get(&tree->inodes, &key);
    /* Its size does not shrink for who reads it; for all others it is what is left by now. */
    if (inode != NULL && partition_file_is_read(tree, inode)) {
        struct inode *fresh = inode_renew(&tree->inodes, inode);
        inode_unref(&tree->inodes, inode, 1);
        inode = fresh;
    } else if (inode != NULL) {
        memory_free(inode->counted_range);
        inode->counted_range = NULL;
        inode->counted_size = 0;
    }
    node_op_found(op, inode);
    return true;
}

/* ---- sizes ---- */

struct all_count {
    struct all_stream_owner owner;
    struct node_op *op;
    struct all_stream *stream;
    struct range *range;
    uint64_t size; /* Of what was counted before. */
};

void all_count_stop(struct all_count *count)
{
    if (count == NULL)
        return;
    count->op->count_all = NULL;
    all_stream_close(count->stream, NULL);
    memory_free(count->range);
    memory_free(count);
}

/* It never shrinks for who has it open: `tail -f` would begin again. */
static void stat_end(struct node_op *op, uint64_t size, int64_t newest_ms)
{
    struct inode *inode = op->op.inode;
    if (inode->open_files == 0 || size > inode->counted_size)
        inode->counted_size = size;
    guard_stat(op->op.tree, op->op.caller, inode, &op->found_stat);
    op->found_stat.st_size = (off_t)inode->counted_size;
    if (newest_ms >= 0)
        op->found_stat.st_mtim = (struct timespec){newest_ms / 1000, newest_ms % 1000 * 1000000};
    op->found_stat.st_ctim = op->found_stat.st_atim = op->found_stat.st_mtim;
    node_op_done(op, ERROR_NONE);
}

static void counted(struct all_stream_owner *owner, size_t got, enum error error)
{
    struct all_count *count = container_of(owner, struct all_count, owner);
    struct node_op *op = count->op;
    struct inode *inode = op->op.inode;
    uint64_t size = count->size + got;
    int64_t newest_ms = count->range->newest_ms;
    if (error == ERROR_NONE && !inode->class->is_selection) {
        memory_free(inode->counted_range);
        inode->counted_range = count->range;
        count->range = NULL;
    }
    all_count_stop(count);
    if (error == ERROR_NONE)
        stat_end(op, size, newest_ms);
    else
        node_op_done(op, error);
}

/* Goes through the records, but for those that were counted for a reader before. */
static void count_begin(struct node_op *op, struct range *range)
{
    struct inode *inode = op->op.inode;
    const struct range *before = inode->open_files > 0 ? inode->counted_range : NULL;
    struct all_count *count = memory_allocate(sizeof *count);
    if (count == NULL) {
        memory_free(range);
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    *count = (struct all_count){.owner = {.read = counted}, .op = op, .range = range};
    op->count_all = count;
    for (uint32_t i = 0; before != NULL && i < before->count && i < range->count; i++) {
        if (range->each[i].from < before->each[i].to)
            range->each[i].from = before->each[i].to;
        count->size = inode->counted_size;
    }
    count->stream = all_stream_new(op->op.tree, inode, range, false, &count->owner);
    if (count->stream == NULL) {
        all_count_stop(count);
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    all_stream_read(count->stream, NULL, SIZE_MAX);
}

/* A leader that does not answer is not waited for long: then the size is that of before. */
static void stat_ranged(struct node_op *op)
{
    enum error error;
    struct inode *inode = op->op.inode;
    struct range *range = range_new(op, inode, &error);
    if (range == NULL && error == ERROR_REQUEST_TIMED_OUT) {
        op->reason[0] = '\0';
        stat_end(op, inode->counted_size, -1);
    } else if (range == NULL) {
        node_op_done(op, error);
    } else if (inode->class->format != NULL || range->skip > 0) {
        count_begin(op, range);
    } else {
        uint64_t size = range->text_bytes;
        int64_t newest_ms = range->newest_ms;
        memory_free(range);
        stat_end(op, size, newest_ms);
    }
}

void all_stat(struct node_op *op)
{
    range_ask(op, op->op.inode, PARTITION_STAT_WAIT_MS, stat_ranged);
}

/* ---- opening ---- */

static void open_ranged(struct node_op *op)
{
    enum error error;
    struct open_file *file = op->file;
    struct range *range = range_new(op, file->inode, &error);
    if (range != NULL) {
        file->all_reader = all_reader_new(op->op.tree, file, range);
        error = file->all_reader == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    }
    node_op_done(op, error);
}

void all_open(struct node_op *op)
{
    struct open_file *file = op->file;
    if (op->flags & O_TRUNC) {
        node_op_fail(op, ERROR_NOT_PERMITTED, "append only: write with >>");
        return;
    }
    if (file->is_writable) {
        file->settings = append_settings_of(op->op.tree, file->inode);
        file->all_writer = all_writer_new();
        if (file->all_writer == NULL) {
            node_op_done(op, ERROR_OUT_OF_MEMORY);
            return;
        }
    }
    if ((op->flags & O_ACCMODE) == O_WRONLY)
        node_op_done(op, ERROR_NONE);
    else
        range_ask(op, op->file->inode, op->op.tree->options.write_timeout_ms, open_ranged);
}

const struct inode_class all_class = {
    .name = "all",
    .mode = S_IFREG | 0666,
    .is_all = true,
};

const struct inode_class all_selection_class = {
    .name = "all@",
    .mode = S_IFREG | 0444,
    .is_all = true,
    .is_selection = true,
};
