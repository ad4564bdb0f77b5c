/* SPDX-License-Identifier: Apache-2.0 */
/* `all` seen from the outside: its names, and opening it. */
#include "fs/kinds/all/all_file.h"

#include "base/memory.h"
#include "fs/kinds/all/all_names.h"
#include "fs/kinds/all/all_reader.h"
#include "fs/kinds/all/all_reader_state.h"
#include "fs/kinds/all/all_size.h"
#include "fs/kinds/all/milestones.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/schema_fetch.h"
#include "fs/kinds/records/time_check.h"
#include "fs/tree/open_as.h"
#include "fs/tree/refresh.h"

#include <fcntl.h>

/* ---- names ---- */

static void all_name_checked(struct node_op *op)
{
    struct inode *inode = all_inode_choose(op);
    if (inode != NULL) {
        records_of(inode)->counted_size = 0;
        records_of(inode)->asks = (struct size_asks){0};
    }
    node_op_found(op, inode);
}

bool all_lookup(struct node_op *op, const char *name, const struct inode_class *whole,
                const struct inode_class *selection)
{
    size_t size = strlen(name);
    if (strncmp(op->name, name, size) != 0 || (op->name[size] != '\0' && op->name[size] != '@'))
        return false;
    bool is_selection = op->name[size] == '@';
    if (is_selection && !range_name_check(op, op->name + size + 1))
        return true;
    op->makes = is_selection ? selection : whole;
    time_check_name(op, -1, all_name_checked);
    return true;
}

/* ---- attributes ---- */

static bool all_must_wait(struct tree *tree, struct inode *inode)
{
    (void)tree;
    return !inode->class->follows;
}

static void found_end(struct node_op *op)
{
    if (op->op.fuse != NULL)
        records_of(op->found)->looked_up_by = request_thread(op->op.tree, op->op.fuse);
    guard_stat(op->op.tree, op->op.caller, op->found, &op->found_stat);
    if (!op->found->class->follows)
        op->found_stat.st_size = VIEW_SIZE_UNKNOWN;
    node_op_found_end(op);
}

static void all_found(struct node_op *op)
{
    if (!selection_is_refused(op))
        decoded_inode_check(op, found_end);
}

/* cat(1) takes blocks of this size. Most writers get another: see writer_stat.h. */
static void all_stat(struct tree *tree, struct inode *inode, struct stat *stat)
{
    (void)tree, (void)inode;
    stat->st_blksize = READ_BYTES_WANTED;
}

static void all_done(struct inode *inode)
{
    milestones_free(all_inode_of(inode)->milestones);
    inode_records_done(inode);
}

const struct inode_ops all_attributes = {
    .state_size = sizeof(struct all_inode),
    .stat = all_stat,
    .must_wait = all_must_wait,
    .getattr = all_getattr,
    .found = all_found,
    .save = decoded_inode_save,
    .resume = decoded_inode_resume,
    .close = inode_records_close,
    .done = all_done,
};

/* ---- open files ---- */

static void open_ranged(struct node_op *op)
{
    enum error error;
    struct open_file *file = op->file;
    struct range *range = range_new(op, file->inode, &error);
    all_file_of(file)->must_miss_nothing = reader_must_miss_nothing(
        op, file->inode->class->follows && range != NULL && !range->has_end);
    if (range != NULL && op->offsets != NULL && op->offsets->count > 0 &&
        (error = range_resume(op, range)) != ERROR_NONE) {
        memory_free(range);
        range = NULL;
    }
    struct client_place *places = range != NULL ? range_places_new(op, range) : NULL;
    if (range != NULL && places == NULL) {
        memory_free(range);
        error = ERROR_OUT_OF_MEMORY;
    } else if (range != NULL) {
        struct search_progress progress = range_measure(op, range);
        all_file_of(file)->all_reader = all_reader_new(op->op.tree, file, range, places);
        error = all_file_of(file)->all_reader == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
        if (error == ERROR_NONE) {
            all_file_of(file)->all_reader->owner.progress = progress;
            all_file_of(file)->all_reader->logs = range_logs(op, file->inode);
        }
    }
    node_op_done(op, error);
}

/* The topic's partitions are those of now, also in another cluster. */
static void open_refreshed(struct node_op *op)
{
    range_ask_exact(op, op->file->inode, open_ranged);
}

static void all_open(struct node_op *op, struct inode *inode)
{
    struct open_file *file = appender_open(op, inode);
    if (file == NULL)
        return;
    records_of(inode)->looked_up_by = 0;
    if (op->flags & O_TRUNC) {
        node_op_fail(op, ERROR_NOT_PERMITTED, "append only: write with >>");
        return;
    }
    if ((op->flags & O_ACCMODE) == O_WRONLY)
        node_op_done(op, ERROR_NONE);
    else
        node_op_refresh(op, FOREIGN_TOPIC, inode_name(topic_around(inode)), REFRESH_ALWAYS,
                        open_refreshed);
}

static void all_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                     const struct file_io *io)
{
    if (all_file_of(file)->all_reader == NULL)
        (void)reply_error(tree, request, ERROR_STALE);
    else
        all_reader_read(tree, request, all_file_of(file)->all_reader, io);
}

static bool all_poll(struct tree *tree, struct open_file *file, bool notifies)
{
    (void)tree, (void)notifies; /* The reader always notifies. */
    return all_file_of(file)->all_reader == NULL ||
           all_reader_is_ready(all_file_of(file)->all_reader);
}

static void all_save(struct tree *tree, struct open_file *file, struct kept_file *saved)
{
    (void)tree, (void)saved;
    struct all_reader *reader = all_file_of(file)->all_reader;
    if (reader == NULL)
        return;
    reader->is_saved = true;
    all_reader_keep(reader);
}

static enum error all_resume(struct tree *tree, struct open_file *file,
                             const struct kept_file *saved)
{
    struct all_file *state = all_file_of(file);
    struct slice range = kept_left(tree->kept, KEPT_RANGE, file->kernel_number);
    (void)saved;
    if (!slice_is_null(range) && (state->all_reader = all_reader_resume(tree, file, range)) == NULL)
        return ERROR_OUT_OF_MEMORY;
    appender_resume(tree, file);
    return ERROR_NONE;
}

static void all_close(struct tree *tree, struct open_file *file)
{
    (void)tree;
    write_behind_close(appender_of(file)->behind);
    all_reader_close(all_file_of(file)->all_reader);
    all_file_of(file)->all_reader = NULL;
}

static size_t all_held_bytes(struct open_file *file)
{
    const struct all_reader *reader = all_file_of(file)->all_reader;
    return appender_held_bytes(file) + (reader == NULL ? 0 : holder_bytes(&reader->owner.holder));
}

static enum error all_first_offsets(struct open_file *file, struct next_offsets *ret_offsets)
{
    size_t given;
    struct all_reader *reader = all_file_of(file)->all_reader;
    struct range *rest =
        all_wake(reader) != ERROR_NONE ? NULL : all_stream_rest(reader->stream, &given);
    enum error error = rest == NULL                     ? ERROR_OUT_OF_MEMORY
                       : rest->count > NEXT_OFFSETS_MAX ? ERROR_TOO_LARGE
                       : rest->skip > 0                 ? ERROR_PENDING
                                                        : ERROR_NONE;
    ret_offsets->count = error == ERROR_NONE ? rest->count : 0;
    for (uint32_t i = 0; i < ret_offsets->count; i++)
        ret_offsets->next[i] = rest->each[i].from;
    memory_free(rest);
    return error;
}

const struct file_ops all_file_ops = {
    .name = "all",
    .state_size = sizeof(struct all_file),
    .has_own_inodes = true,
    .has_layouts = true,
    .takes_whole = true,
    .init = appender_init,
    .open = all_open,
    .poll = all_poll,
    .held_bytes = all_held_bytes,
    .first_offsets = all_first_offsets,
    .read = all_read,
    .write = append_write,
    .write_refused = append_write_refused,
    .fsync = append_sync,
    .flush = appender_flush,
    .abandon = appender_abandon,
    .release = appender_release,
    .save = all_save,
    .resume = all_resume,
    .finish = appender_finish,
    .close = all_close,
    .done = appender_done,
};

/* ---- searches, also of one partition: their positions and sizes are not the inode's ---- */

bool search_file_takes(const struct inode_class *class)
{
    return (class->file == &all_file_ops || class->file == &partition_file_ops) &&
           !format_is_stored(class->format);
}

static size_t search_held_bytes(struct open_file *file)
{
    return holder_bytes(&all_file_of(file)->all_reader->owner.holder);
}

struct search_progress search_file_progress(const struct open_file *file)
{
    const struct all_reader *reader = all_file_of(file)->all_reader;
    struct search_progress progress = reader->owner.progress;
    progress.is_over = reader->is_over;
    return progress;
}

void search_file_open(struct node_op *op, struct search *search)
{
    static const struct file_ops ops = {
        .name = "search",
        .state_size = sizeof(struct all_file),
        .held_bytes = search_held_bytes,
        .first_offsets = all_first_offsets,
        .read = all_read,
        .close = all_close,
    };
    struct open_file *file = call_open_as(op, op->found != NULL ? op->found : op->op.inode, &ops);
    if (file == NULL)
        return;
    file->keeps_positions = false;
    all_file_of(file)->search = search;
    range_ask_exact(op, file->inode, open_ranged);
}

const struct inode_class all_class = {
    .name = "all",
    .mode = S_IFREG | 0666,
    .file = &all_file_ops,
    .attributes = &all_attributes,
};

const struct inode_class all_selection_class = {
    .name = "all@",
    .mode = S_IFREG | 0444,
    .file = &all_file_ops,
    .attributes = &all_attributes,
    .is_selection = true,
};
