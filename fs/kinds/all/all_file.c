/* SPDX-License-Identifier: Apache-2.0 */
/* `all` seen from the outside: its names, its size, and opening it. */
#include "fs/kinds/all/all_file.h"

#include "base/memory.h"
#include "fs/kinds/all/all_names.h"
#include "fs/kinds/all/all_reader.h"
#include "fs/kinds/all/all_reader_state.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/pinned_file.h"
#include "fs/kinds/records/schema_fetch.h"
#include "fs/kinds/records/time_check.h"
#include "fs/process/size_need.h"
#include "fs/sources/lost_log.h"
#include "fs/tree/open_as.h"

#include <fcntl.h>
#include <stdio.h>

struct all_inode {
    struct inode_records records;
    struct range *counted_range; /* The records that counted_size covers; may be NULL. */
    uint64_t reached;            /* These three: see all_inode_reached. */
    struct range *read_range;    /* May be NULL. */
    uint64_t read_size;
    bool is_read_through; /* `reached` was the end. */
};

static struct all_inode *all_inode_of(const struct inode *inode)
{
    return inode->state;
}

/* ---- names ---- */

static void all_name_checked(struct node_op *op)
{
    struct inode *inode = all_inode_choose(op);
    if (inode != NULL) {
        memory_free(all_inode_of(inode)->counted_range);
        all_inode_of(inode)->counted_range = NULL;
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

/* ---- sizes ---- */

struct all_count {
    struct all_stream_owner owner;
    struct node_op *op;
    struct all_stream *stream;
    struct range *range;
    uint64_t size;      /* The bytes that were counted before. */
    bool is_for_reader; /* It counts on from read_range. */
};

static void count_stop(void *state)
{
    struct all_count *count = state;
    all_stream_close(count->stream, NULL);
    memory_free(count->range);
    *count = (struct all_count){0};
}

void all_inode_reached(struct inode *inode, uint64_t position, const struct range *whole)
{
    struct all_inode *all = all_inode_of(inode);
    if (all->reached < position)
        all->reached = position;
    all->is_read_through = all->is_read_through || whole != NULL;
    if (whole == NULL || whole->has_end)
        return;
    memory_free(all->read_range);
    all->read_range = range_copy(slice_from(whole, range_bytes(whole->count)));
    all->read_size = position;
}

/* `tail -f` reads as many bytes as the size has grown, and begins again when it shrinks. So the
 * size of an open file follows its reader, although retention and places such as @-5 move its
 * start. */
static void stat_end(struct node_op *op, uint64_t size, int64_t newest_ms)
{
    struct inode *inode = op->op.inode;
    if (inode->open_files == 0 || size > records_of(inode)->counted_size)
        records_of(inode)->counted_size = size;
    if (all_inode_of(inode)->read_range == NULL)
        size = records_of(inode)->counted_size;
    if (size < all_inode_of(inode)->reached)
        size = all_inode_of(inode)->reached;
    guard_stat(op->op.tree, op->op.caller, inode, &op->found_stat);
    op->found_stat.st_size = (off_t)size;
    tree_can(op->op.tree)->all_blocks_set(&op->found_stat);
    if (newest_ms >= 0)
        stat_set_time(&op->found_stat, newest_ms);
    node_op_done(op, ERROR_NONE);
}

/* A size that was stated to the file's reader stays. */
static void budget_fail(struct node_op *op, enum error error, const char *reason)
{
    if (records_of(op->op.inode)->counted_size > 0 && size_need_of(op->program) != SIZE_TRUSTED) {
        op->reason[0] = '\0';
        stat_end(op, records_of(op->op.inode)->counted_size, -1);
    } else {
        size_unknown_end(op, error, reason);
    }
}

static void counted(struct all_stream_owner *owner, size_t got, enum error error)
{
    struct all_count *count = container_of(owner, struct all_count, owner);
    struct node_op *op = count->op;
    struct inode *inode = op->op.inode;
    uint64_t size = count->size + got;
    int64_t newest_ms = count->range->newest_ms;
    bool has_budget = owner->budget != NULL;
    /* A read that has got bytes keeps its failure for the next one. The size would be too small. */
    if (error == ERROR_NONE && got > 0 && !all_stream_is_over(count->stream) &&
        (has_budget || size_need_of(op->program) == SIZE_TRUSTED)) {
        count->size = size;
        all_stream_read(count->stream, NULL, SIZE_MAX);
        return;
    }
    if (error == ERROR_NONE && !inode->class->is_selection && !count->is_for_reader) {
        memory_free(all_inode_of(inode)->counted_range);
        all_inode_of(inode)->counted_range = count->range;
        count->range = NULL;
    }
    char text[REASON_BYTES]; /* count_stop clears the owner's. */
    (void)snprintf(text, sizeof text, "%s", owner->reason == NULL ? "" : owner->reason);
    const char *reason = owner->reason == NULL ? NULL : text;
    count_stop(count);
    if (has_budget)
        size_budget_end(op, error);
    if (has_budget && error != ERROR_NONE) {
        budget_fail(op, error, reason);
        return;
    }
    if (reason != NULL)
        op->op.verb = "stat"; /* So that .errors has it. */
    if (error == ERROR_NONE)
        stat_end(op, size, newest_ms);
    else
        op_complete(&op->op, error, reason);
}

/* Goes through the records, but for those that were counted for a reader before. */
static void count_begin(struct node_op *op, struct range *range, struct size_budget *budget)
{
    struct inode *inode = op->op.inode;
    const struct range *before = inode->open_files > 0 ? all_inode_of(inode)->counted_range : NULL;
    static const struct op_state_class class = {sizeof(struct all_count), count_stop, NULL};
    struct all_count *count = node_op_state(op, &class);
    if (count == NULL) {
        memory_free(range);
        return;
    }
    *count =
        (struct all_count){.owner = {.read = counted, .budget = budget}, .op = op, .range = range};
    const struct range *read = all_inode_of(inode)->read_range;
    if (read != NULL) {
        range_continue(range, read);
        count->size = all_inode_of(inode)->read_size;
        count->is_for_reader = true;
    }
    for (uint32_t i = 0; read == NULL && before != NULL && i < before->count && i < range->count;
         i++) {
        if (range->each[i].from < before->each[i].to)
            range->each[i].from = before->each[i].to;
        count->size = records_of(inode)->counted_size;
    }
    count->stream = all_stream_new(op->op.tree, inode, range, false, &count->owner);
    if (count->stream == NULL) {
        count_stop(count);
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    all_stream_read(count->stream, NULL, SIZE_MAX);
}

static bool lacks_a_size(struct tree *tree, const struct inode *inode, const struct range *range)
{
    for (int32_t i = 0; !inode->class->is_selection && i < (int32_t)range->count; i++) {
        struct source source;
        source_glance(&source, tree, &inode->topic_id, i);
        if (source_size_is_lost(&source))
            return true;
    }
    return false;
}

/* A leader that does not answer is not waited for long: then the size is that of before. */
static void stat_ranged(struct node_op *op)
{
    enum error error;
    struct inode *inode = op->op.inode;
    struct range *range = range_new(op, inode, &error);
    bool is_promised = (op->op.tree->options.counts_sizes && inode->open_files == 0) ||
                       size_need_of(op->program) == SIZE_TRUSTED;
    if (range == NULL && error == ERROR_REQUEST_TIMED_OUT && !is_promised) {
        op->reason[0] = '\0';
        stat_end(op, all_inode_of(inode)->read_range != NULL ? 0 : records_of(inode)->counted_size,
                 -1);
    } else if (range == NULL) {
        node_op_done(op, error);
    } else if (lacks_a_size(op->op.tree, inode, range)) {
        memory_free(range);
        op->op.verb = "stat"; /* So that .errors has the reason. */
        node_op_fail(op, ERROR_CORRUPT_MESSAGE,
                     "all records of a partition are damaged: see .health");
    } else if (inode_is_counted(op->op.tree, inode) || range->skip > 0 ||
               all_inode_of(inode)->read_range != NULL) {
        count_begin(op, range, NULL);
    } else {
        uint64_t size = range->text_bytes;
        int64_t newest_ms = range->newest_ms;
        memory_free(range);
        stat_end(op, size, newest_ms);
    }
}

static void budget_ranged(struct node_op *op)
{
    enum error error;
    uint64_t start = 0;
    struct range *range = range_new(op, op->op.inode, &error);
    for (uint32_t i = 0; range != NULL && i < range->count; i++)
        start += (uint64_t)range->each[i].from;
    if (range != NULL && !size_budget_is_hopeless(op, start)) {
        count_begin(op, range, size_budget_of(op));
        return;
    }
    error = range == NULL ? error : ERROR_TOO_LARGE;
    memory_free(range);
    size_budget_end(op, error);
    budget_fail(op, error, NULL);
}

/* The size is that of the records which a reader would get now. For formats and for `@-N` the
 * records are gone through. */
static void all_getattr(struct node_op *op)
{
    struct inode *inode = op->op.inode;
    const struct all_inode *all = all_inode_of(inode);
    bool is_hidden = inode_hides_size(op->op.tree, inode) && all->read_range == NULL;
    if (is_hidden && !all->is_read_through && partition_file_is_read(op->op.tree, inode))
        is_hidden = !hidden_size_is_polled(op->op.tree, inode, all->reached);
    if (is_hidden && all->is_read_through) {
        stat_end(op, 0, -1);
    } else if (is_by_appender(op)) {
        guard_stat(op->op.tree, op->op.caller, inode, &op->found_stat);
        node_op_done(op, ERROR_NONE);
    } else if (is_hidden) {
        if (size_budget_begin(op, partition_file_is_read(op->op.tree, inode)))
            range_ask(op, inode, size_budget_of(op)->wait_ms, budget_ranged);
    } else if (all->read_range != NULL) {
        range_ask_end(op, inode, PARTITION_STAT_WAIT_MS, stat_ranged);
    } else {
        range_ask(op, inode, PARTITION_STAT_WAIT_MS, stat_ranged);
    }
}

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

static void all_inode_done(struct inode *inode)
{
    memory_free(all_inode_of(inode)->counted_range);
    memory_free(all_inode_of(inode)->read_range);
    inode_records_done(inode);
}

static void all_stat(struct tree *tree, struct inode *inode, struct stat *stat)
{
    (void)inode;
    tree_can(tree)->all_blocks_set(stat);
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
    .done = all_inode_done,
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
        if (error == ERROR_NONE)
            all_file_of(file)->all_reader->owner.progress = progress;
    }
    node_op_done(op, error);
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
        range_ask_to_open(op, op->file->inode, open_ranged);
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
    if (all_file_of(file)->all_reader != NULL)
        all_reader_keep(all_file_of(file)->all_reader);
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
    struct all_inode *all = all_inode_of(file->inode);
    (void)tree;
    if (all_file_of(file)->all_reader != NULL) { /* Another reader sets them again. */
        memory_free(all->read_range);
        all->read_range = NULL;
        all->reached = 0;
        all->is_read_through = false;
    }
    all_reader_close(all_file_of(file)->all_reader);
    all_file_of(file)->all_reader = NULL;
}

static size_t all_held_bytes(struct open_file *file)
{
    const struct all_reader *reader = all_file_of(file)->all_reader;
    return appender_held_bytes(file) + (reader == NULL ? 0 : all_reader_held_bytes(reader));
}

static enum error all_first_offsets(struct open_file *file, struct next_offsets *ret_offsets)
{
    size_t given;
    struct range *rest = all_stream_rest(all_file_of(file)->all_reader->stream, &given);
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
    return all_reader_held_bytes(all_file_of(file)->all_reader);
}

struct search_progress search_file_progress(const struct open_file *file)
{
    const struct all_reader *reader = all_file_of(file)->all_reader;
    struct search_progress progress = reader->owner.progress;
    progress.is_over = reader->is_over;
    return progress;
}

static void search_close(struct tree *tree, struct open_file *file)
{
    (void)tree;
    all_reader_close(all_file_of(file)->all_reader);
    all_file_of(file)->all_reader = NULL;
}

void search_file_open(struct node_op *op, struct search *search)
{
    static const struct file_ops ops = {
        .name = "search",
        .state_size = sizeof(struct all_file),
        .held_bytes = search_held_bytes,
        .first_offsets = all_first_offsets,
        .read = all_read,
        .close = search_close,
    };
    struct open_file *file = call_open_as(op, op->found != NULL ? op->found : op->op.inode, &ops);
    if (file == NULL)
        return;
    file->keeps_positions = false;
    all_file_of(file)->search = search;
    range_ask_to_open(op, file->inode, open_ranged);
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
