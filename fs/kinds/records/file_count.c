/* SPDX-License-Identifier: Apache-2.0 */
/* A count is a read behind the end, through an open file of its own. */
#include "fs/kinds/records/file_count.h"

#include "base/memory.h"
#include "fs/kinds/records/file_end.h"
#include "fs/kinds/records/read_op_state.h"

static bool count_reply(struct op *op)
{
    struct read_op *read = read_of(op);
    struct file_count *count = read->count;
    uint64_t size = op->error == ERROR_NONE ? file_end_counted(op->tree, read->file) : 0;
    open_file_free(op->tree, read->file);
    if (count == NULL)
        return true;
    count->read = NULL;
    count->error = op->error;
    count->size = size;
    count->done(count);
    return true;
}

void file_count_start(struct tree *tree, struct inode *inode, struct file_count *count)
{
    struct open_file *file = NULL;
    struct read_op *read = memory_new(sizeof *read);
    enum error error = open_file_new(tree, inode, 0, &file);
    if (error == ERROR_NONE) {
        partition_file_connect(tree, file);
        error = partition_file_open(tree, file);
    }
    if (error != ERROR_NONE) {
        open_file_free(tree, file);
        memory_free(read);
        *count = (struct file_count){.error = error, .done = count->done};
        count->done(count);
        return;
    }
    file->keeps_positions = true;

    read_op_init(read, tree, NULL, file, NULL);
    read->op.reply = count_reply;
    read->position = TEXT_POSITION_MAX; /* All that is there is counted, and dropped. */
    read->size = 1;
    read->count = count;
    count->read = read;

    op_enter(&read->op);
    read_op_walk(read);
    op_settle(&read->op);
}

void file_count_stop(struct file_count *count)
{
    struct read_op *read = count->read;
    if (read == NULL)
        return;
    count->read = NULL;
    read->count = NULL;
    read_op_cancel(&read->op);
}
