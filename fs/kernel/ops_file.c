/* SPDX-License-Identifier: Apache-2.0 */
/* Operations on files: open, read, write, fsync, release. */
#include "base/memory.h"
#include "base/report.h"
#include "fs/formats/format.h"
#include "fs/kernel/ops.h"
#include "fs/kinds/all/all_file.h"
#include "fs/kinds/all/all_reader.h"
#include "fs/kinds/all/all_writer.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/growth.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/read_ahead.h"
#include "fs/kinds/records/remote_read.h"
#include "fs/kinds/records/rewrite.h"
#include "fs/kinds/transactions/tx.h"
#include "fs/kinds/work/worker.h"
#include "handle/broker.h"

#include <fcntl.h>

/* ---- opening ---- */

/* Frees op->file, inside the monitor or outside. */
static void drop_file(struct op *op, struct open_file *file)
{
    if (!op->inside)
        monitor_enter(op->tree->monitor);
    open_file_free(op->tree, file);
    if (!op->inside)
        monitor_leave(op->tree->monitor);
}

/* What the next program is to know of the file: inode and rules may change meanwhile. */
static void open_keep(struct op *op, struct open_file *file)
{
    if (op->tree->kept == NULL)
        return;
    if (!op->inside)
        monitor_enter(op->tree->monitor);
    kept_open(op->tree, file);
    if (!op->inside)
        monitor_leave(op->tree->monitor);
}

static void open_info(struct node_op *op, struct fuse_file_info *ret_info)
{
    *ret_info = (struct fuse_file_info){
        .flags = op->flags,
        .direct_io = 1,
        .noflush = !op->file->is_writable ||
                   (op->file->inode->class->store == NULL && !op->file->inode->class->is_blob),
        .fh = op->file->kernel_number,
    };
    op->file->text = op->text;
    op->text = (struct text){0};
    open_keep(&op->op, op->file);
}

static bool reply_open(struct op *op)
{
    struct node_op *node = node_op_of(op);
    struct open_file *file = node->file;
    bool taken = false;
    if (!ops_reply_failed(op)) {
        struct fuse_file_info info;
        open_info(node, &info);
        taken = fuse_reply_open(op->fuse, &info) == 0;
    }
    if (!taken && file != NULL)
        drop_file(op, file);
    return taken;
}

/* Why the file cannot be opened this way; ERROR_NONE when it can. */
static enum error open_check(struct node_op *op, const struct inode *inode)
{
    const struct inode_class *class = inode->class;
    const struct tree *tree = op->op.tree;
    bool writes = (op->flags & O_ACCMODE) != O_RDONLY;
    if (S_ISDIR(class->mode))
        return ERROR_INVALID_REQUEST;
    if (class->is_blob && !writes) {
        (void)snprintf(op->reason, sizeof op->reason,
                       "this file is write-only: each open and close stores one record. Read the "
                       "records in .bin");
        return ERROR_NOT_PERMITTED;
    }
    if (!writes && !(op->flags & O_TRUNC))
        return ERROR_NONE;
    if (tree->options.read_only)
        return ERROR_READ_ONLY;
    /* Leaders are to know the call that takes its batches. */
    if (format_is_stored(class->format) && catalog_node_count(tree->broker->catalog) > 1 &&
        catalog_level(tree->broker->catalog) < CATALOG_LEVEL_SECURITY) {
        (void)snprintf(
            op->reason, sizeof op->reason,
            ".raw can be written only after every node of the cluster has been upgraded");
        return ERROR_NOT_PERMITTED;
    }
    if (inode_is_whole(inode) || class->is_blob || (class->is_all && !class->is_selection)) {
        const struct catalog_topic *topic = inode_topic(op->op.tree, inode);
        if (topic == NULL || (!topic->internal && topic->deleted_ms == 0))
            return topic == NULL ? ERROR_STALE : ERROR_NONE;
        if (topic->deleted_ms != 0) {
            (void)snprintf(op->reason, sizeof op->reason,
                           "the topic is deleted: bring it back with mv before you write to it");
            return ERROR_NOT_PERMITTED;
        }
        (void)snprintf(op->reason, sizeof op->reason, "internal topics are written by the node");
        return ERROR_NOT_PERMITTED;
    }
    if (class->store != NULL || class->is_worker || class->is_tx)
        return ERROR_NONE;
    (void)snprintf(op->reason, sizeof op->reason,
                   "this file can only be read: the node writes it. Of a backup only topics are "
                   "put back: cp -r BACKUP/* MOUNTPOINT");
    return ERROR_NOT_PERMITTED;
}

/* Who only appends need not know what there is: it waits in write(2), not in open(2). */
static bool only_appends(const struct node_op *op)
{
    return (op->flags & O_ACCMODE) == O_WRONLY && (op->flags & O_APPEND);
}

/* A file opened to be read shows what was stored on any node before. */
static void partition_looked(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct inode *inode = op->file->inode;
    enum error error = op->look.error;
    uint64_t end = 0;
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION)
        error = ERROR_STALE;
    if (inode->class->is_selection)
        view_looked(inode, &op->look);
    if (error == ERROR_NONE && !(only_appends(op) && inode_replica(tree, inode) == NULL))
        error = partition_file_open(tree, op->file);
    if (error == ERROR_NONE)
        error = partition_file_extent(tree, inode, &end);
    if (error == ERROR_NONE && !only_appends(op) && end == 0)
        growth_watch(tree, inode); /* Of an empty file sendfile(2) asks nothing. */
    if (inode->class->format != NULL && end > 0)
        end = UINT64_MAX; /* Nobody was told it. */
    atomic_store(&op->file->end_told, end);
    atomic_store(&op->file->written_to, end);
    node_op_done(op, error);
}

static void open_inode(struct node_op *op, struct inode *inode);

static void open_emptied(struct node_op *op)
{
    op->flags &= ~(O_TRUNC | O_EXCL);
    open_inode(op, op->found != NULL ? op->found : op->op.inode);
}

/* True: the caller may not open it this way, and the op is complete. */
static bool open_forbidden(struct node_op *op, const struct inode *inode)
{
    char reason[GUARD_REASON_BYTES];
    enum error error = ERROR_NONE;
    int access = op->flags & O_ACCMODE;
    if (access != O_WRONLY)
        error = guard_check(op->op.tree, op->op.caller, inode, NEED_READ, reason);
    if (error == ERROR_NONE && (access != O_RDONLY || (op->flags & O_TRUNC)))
        error = guard_check(op->op.tree, op->op.caller, inode, NEED_WRITE, reason);
    if (error != ERROR_NONE)
        op_complete(&op->op, error, reason);
    return error != ERROR_NONE;
}

/* Opens `inode` on behalf of the op, which completes. Inside the monitor. */
static void open_inode(struct node_op *op, struct inode *inode)
{
    struct tree *tree = op->op.tree;
    if (open_forbidden(op, inode))
        return;
    enum error error = open_check(op, inode);
    struct open_file *file = NULL;
    /* Stored batches keep their offsets in a partition that is empty. */
    bool asks = format_is_stored(inode->class->format) && (op->flags & O_ACCMODE) != O_RDONLY &&
                op->emptiness == EMPTINESS_UNKNOWN;
    if (asks && !(op->flags & (O_TRUNC | O_EXCL)))
        op->emptiness = EMPTINESS_ASKED;
    if (error == ERROR_NONE && inode_is_whole(inode) &&
        (asks || (op->flags & (O_TRUNC | O_EXCL)))) {
        restore_need_empty(op, inode, open_emptied);
        return;
    }
    if (error == ERROR_NONE)
        error = open_file_new(tree, inode, op->uid, &file);
    if (error == ERROR_TOO_MANY_OPEN_FILES)
        (void)snprintf(op->reason, sizeof op->reason, OPEN_FILES_REASON);
    op->file = file;
    if (error == ERROR_NONE) {
        file->is_writable = (op->flags & O_ACCMODE) != O_RDONLY;
        file->keeps_positions = !only_appends(op);
        file->opener = op->thread;
        file->caller = op->op.caller;
        if (file->is_writable)
            atomic_store(&inode->writer, op->thread);
        file->is_restored = (op->flags & O_EXCL) != 0;
        file->restored_to = op->emptiness == EMPTINESS_YES ? 0 : -1;
        if (inode->class->is_partition) {
            file->settings = append_settings_of(tree, inode);
            op->makes_log = true;
            if (only_appends(op))
                node_op_await_log(op, inode, partition_looked);
            else
                node_op_look(op, inode, 0, tree->options.write_timeout_ms, partition_looked);
            return;
        } else if (inode->class->is_blob) {
            file->settings = append_settings_of(tree, inode);
            file->all_writer = inode->index < 0 ? all_writer_new() : NULL; /* Of `all`. */
            if (inode->index < 0 && file->all_writer == NULL)
                error = ERROR_OUT_OF_MEMORY;
        } else if (inode->class->is_all) {
            all_open(op);
            return;
        } else if (inode->class->is_worker) {
            error = worker_open(tree, inode, op->op.caller, SLICE_NULL, &file->worker);
        } else if (inode->class->is_tx) {
            error = tx_open(tree, inode, op->op.caller, SLICE_NULL, &file->tx);
        } else if ((op->flags & O_ACCMODE) != O_WRONLY && !(op->flags & O_TRUNC) &&
                   inode->class->render != NULL) {
            file->is_rendered = true;
            inode->class->render(op);
            return;
        }
    }
    node_op_done(op, error);
}

static void open_start(struct node_op *op)
{
    open_inode(op, op->op.inode);
}

static void ops_open(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct inode *inode = inode_of(tree, number);
    const struct fuse_ctx *caller = fuse_req_ctx(request);
    if (!tree->guard.holds && !(inode->class->mode & 0077) && caller->uid != tree->uid &&
        caller->uid != 0) {
        ops_refuse(request, number, "open", NULL, ERROR_CLUSTER_AUTHORIZATION_FAILED,
                   "only the node's own user may read this");
        return;
    }
    struct node_op *op = node_op_new(tree, request, inode, "open", reply_open);
    if (op == NULL)
        return;
    op->flags = info->flags;
    op->uid = caller->uid;
    op->thread = caller->pid;
    ops_run_for(op, NEED_SEE, open_start);
}

/* ---- creating: make, then open, one answer ---- */

static bool reply_create(struct op *op)
{
    struct node_op *node = node_op_of(op);
    struct inode *found = node->found;
    struct open_file *file = node->file;
    bool taken = false;
    if (!ops_reply_failed(op)) {
        struct fuse_entry_param entry;
        struct fuse_file_info info;
        ops_entry_of(node, &entry);
        open_info(node, &info);
        atomic_fetch_add(&found->look_ups, 1);
        taken = fuse_reply_create(op->fuse, &entry, &info) == 0;
        if (!taken)
            atomic_fetch_sub(&found->look_ups, 1);
    }
    node->found = NULL;
    if (!taken && file != NULL)
        drop_file(op, file);
    if (!taken && found != NULL)
        ops_forget_inode(op, found);
    return taken;
}

static void ops_create(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode,
                       struct fuse_file_info *info)
{
    (void)mode;
    struct tree *tree = tree_of(request);
    struct inode *directory = inode_of(tree, parent);
    if (strlen(name) >= sizeof((struct node_op *)NULL)->name) {
        ops_refuse(request, parent, "create", NULL, ERROR_NAME_TOO_LONG, LONG_NAME_REASON);
        return;
    }
    if (tree->options.read_only) {
        ops_refuse(request, parent, "create", name, ERROR_READ_ONLY, READ_ONLY_REASON);
        return;
    }
    struct node_op *op = node_op_new(tree, request, directory, "create", reply_create);
    if (op == NULL)
        return;
    memcpy(op->name, name, strlen(name) + 1);
    op->op.name = op->name;
    op->flags = info->flags & ~O_TRUNC; /* It is new. */
    op->uid = fuse_req_ctx(request)->uid;
    op->thread = fuse_req_ctx(request)->pid;
    op->by_maker = restore_is_by_maker(directory, fuse_req_ctx(request)->pid);
    op->opens = open_inode;
    ops_run(op, directory->class->make_file);
}

/* ---- reading and writing ---- */

/* What is there now of a file that grows. */
static size_t read_grown(struct tree *tree, const struct inode *inode, uint8_t *out, size_t size,
                         off_t position)
{
    monitor_enter(tree->monitor);
    size_t count = inode->class->read(tree, inode, (size_t)position, out, size);
    monitor_leave(tree->monitor);
    return count;
}

static size_t read_rendered(struct open_file *file, uint8_t *out, size_t size, off_t position)
{
    (void)pthread_mutex_lock(&file->reading);
    size_t begin = (uint64_t)position < file->text.size ? (size_t)position : file->text.size;
    size_t count = file->text.size - begin < size ? file->text.size - begin : size;
    if (count > 0)
        memcpy(out, file->text.bytes + begin, count);
    (void)pthread_mutex_unlock(&file->reading);
    return count;
}

/* From a copy: once the answer is taken the file may be closed and gone. */
static void read_small(fuse_req_t request, struct open_file *file, size_t size, off_t position)
{
    struct tree *tree = tree_of(request);
    uint8_t *block = block_pool_take(&tree->blocks);
    if (block == NULL) {
        (void)fuse_reply_err(request, ENOMEM);
        return;
    }
    if (size > tree->blocks.block_size)
        size = tree->blocks.block_size;
    size_t count = file->inode->class->read != NULL
                       ? read_grown(tree, file->inode, block, size, position)
                       : read_rendered(file, block, size, position);
    (void)fuse_reply_buf(request, (const char *)block, count);
    block_pool_give(&tree->blocks, block);
}

/* Whose disk it is, is looked at here; a leader elsewhere looks by itself. */
static void report_damage(struct tree *tree, const struct open_file *file, uint64_t position)
{
    struct inode *inode = file->inode;
    partition_file_suspect(tree, inode, file->text_base + position);
    char subject[TOPIC_NAME_BYTES_MAX + 40];
    (void)snprintf(subject, sizeof subject, "topic=%s partition=%d", topic_around(inode)->name,
                   inode->index);
    report(REPORT_ERROR, "batch_damaged", subject,
           "text_position=%llu lost=\"a batch behind this position is not served\" "
           "do=\"restore the partition from a copy\"",
           (unsigned long long)position);
}

/* The kernel reads for its page cache, on behalf of nobody: sendfile(2), splice(2) and such. */
static void watch_growth(struct tree *tree, struct inode *inode)
{
    inode->has_pages = true;
    if (tree->growth == NULL || inode->is_watched)
        return;
    monitor_enter(tree->monitor);
    growth_watch(tree, inode);
    monitor_leave(tree->monitor);
}

static void read_took(struct tree *tree, int64_t started_ns)
{
    latency_add(&tree->broker->latencies[TIMED_FILE_READ],
                executor_monotonic_ns(tree_executor(tree)) - started_ns);
}

/* With the `got` bytes in `block`, which is taken over. */
static void reply_text(fuse_req_t request, struct open_file *file, uint64_t position, size_t size,
                       uint8_t *block, size_t got)
{
    struct tree *tree = tree_of(request);
    open_file_hold(file); /* Once the answer is taken it may be closed. */
    (void)fuse_reply_buf(request, (const char *)block, got);
    block_pool_give(&tree->blocks, block);
    if (got == size)
        read_ahead(tree, file, position + got, size);
    open_file_release_outside(tree, file);
}

static void ops_read(fuse_req_t request, fuse_ino_t number, size_t size, off_t position,
                     struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    if (ops_file_forbidden(request, number, file, "read", NEED_READ))
        return;
    if (file->worker != NULL) {
        worker_read(tree, request, file->worker, size, (uint64_t)position,
                    !(info->flags & O_NONBLOCK));
        return;
    }
    if (file->all_reader != NULL) {
        all_reader_read(tree, request, file->all_reader, size, (uint64_t)position,
                        !(info->flags & O_NONBLOCK));
        return;
    }
    if (file->tx != NULL) {
        tx_read(tree, request, file->tx, size, (uint64_t)position, !(info->flags & O_NONBLOCK));
        return;
    }
    if (!file->inode->class->is_partition) {
        read_small(request, file, size, position);
        return;
    }
    if (info->lock_owner == 0)
        watch_growth(tree, file->inode);
    if (size > tree->blocks.block_size)
        size = tree->blocks.block_size;
    int64_t started_ns = executor_monotonic_ns(tree_executor(tree));
    uint8_t *block = read_ahead_take(tree, file, (uint64_t)position, size);
    if (block != NULL) {
        read_took(tree, started_ns);
        reply_text(request, file, (uint64_t)position, size, block, size);
        return;
    }
    block = block_pool_take(&tree->blocks);
    if (block == NULL) {
        (void)fuse_reply_err(request, ENOMEM);
        return;
    }
    size_t got;
    struct partition_source from;
    partition_source_init(&from, tree, file);
    enum error error = partition_source_read(&from, file, (uint64_t)position, block, size, &got);
    bool waits = got == 0 && open_file_follows(file);
    if (error == ERROR_NONE && (from.starved || from.source.paused || waits)) {
        remote_read(tree, request, file, (uint64_t)position, block, got, size, &from,
                    (info->flags & O_NONBLOCK) == 0);
        return;
    }
    read_took(tree, started_ns);
    if (error == ERROR_NONE && got < size)
        kept_mark(tree, file);
    if (error == ERROR_NONE) {
        reply_text(request, file, (uint64_t)position, size, block, got);
        return;
    }
    block_pool_give(&tree->blocks, block);
    if (error == ERROR_CORRUPT_MESSAGE) {
        report_damage(tree, file, (uint64_t)position);
        ops_refuse(request, number, "read", NULL, ERROR_STORAGE,
                   "a batch on the disk is damaged; the records before it can be read");
    } else {
        ops_refuse(request, number, "read", NULL, error, NULL);
    }
}

static void write_lines(fuse_req_t request, struct open_file *file, struct slice bytes,
                        uint64_t position, int flags)
{
    uint64_t end;
    struct tree *tree = tree_of(request);
    /* With O_APPEND `position` is the kernel's stale idea of the end (fuse.md 2.2). */
    if (!(flags & O_APPEND) && rewrite_falls_below(tree, file, position, &end))
        rewrite_write(tree, request, file, bytes, position, end);
    else
        append_write(tree, request, file, bytes, position);
}

static void ops_write(fuse_req_t request, fuse_ino_t number, const char *bytes, size_t size,
                      off_t position, struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    if (ops_file_forbidden(request, number, file, "write", NEED_WRITE))
        return;
    if (file->worker != NULL)
        worker_write(tree, request, file->worker, slice_from(bytes, size));
    else if (file->inode->class->is_blob)
        blob_write(request, file, slice_from(bytes, size), (uint64_t)position,
                   (info->flags & O_APPEND) != 0);
    else if (file->all_writer != NULL)
        all_write(tree, request, file, slice_from(bytes, size), (uint64_t)position);
    else if (file->tx != NULL)
        tx_write(tree, request, file->tx, slice_from(bytes, size));
    else if (file->rewrites)
        ops_refuse(request, number, "write", NULL, ERROR_NOT_PERMITTED,
                   "append only: the partition cannot be truncated, so this write would repeat its "
                   "records; write with >>");
    else if (file->inode->class->is_partition)
        write_lines(request, file, slice_from(bytes, size), (uint64_t)position, info->flags);
    else
        ops_value_write(request, number, file, slice_from(bytes, size), position,
                        (info->flags & O_APPEND) != 0);
}

/* What was written while a rule allowed it and is not stored yet: without the rule it never is. */
static bool tail_forbidden(struct tree *tree, const struct open_file *file)
{
    char path[1024];
    if (lines_kept(&file->lines).size == 0)
        return false;
    monitor_enter(tree->monitor);
    bool allowed = guard_allows(tree, file->caller, file->inode, NEED_WRITE);
    if (!allowed)
        guard_note(tree, file->caller, "close", inode_path(file->inode, path, sizeof path),
                   ERROR_TOPIC_AUTHORIZATION_FAILED,
                   "what was written last is not stored: no access rule allows it any more");
    monitor_leave(tree->monitor);
    return !allowed;
}

static void ops_fsync(fuse_req_t request, fuse_ino_t number, int data_only,
                      struct fuse_file_info *info)
{
    (void)data_only;
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    if (file->is_writable && ops_file_forbidden(request, number, file, "fsync", NEED_WRITE))
        return;
    if (file->inode->class->is_all)
        all_sync(tree, request, file);
    else if (file->inode->class->is_blob)
        blob_sync(tree, request, file);
    else if (file->inode->class->is_partition)
        append_sync(tree, request, file);
    else
        ops_value_sync(request, file);
}

static void ops_release(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    (void)number;
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    if (file->kernel_number != info->fh) { /* That of another life, which stands for many. */
        (void)fuse_reply_err(request, 0);
        return;
    }
    if (file->all_writer != NULL) {
        monitor_enter(tree->monitor);
        all_writer_end_line(tree, file);
        monitor_leave(tree->monitor);
    }
    if (!tail_forbidden(tree, file))
        append_tail(tree, file);
    ops_value_release(tree, file);
    monitor_enter(tree->monitor);
    open_file_free(tree, file);
    monitor_leave(tree->monitor);
    (void)fuse_reply_err(request, 0);
}

void ops_fill_file(struct fuse_lowlevel_ops *ops)
{
    ops->open = ops_open;
    ops->create = ops_create;
    ops->read = ops_read;
    ops->write = ops_write;
    ops->fsync = ops_fsync;
    ops->release = ops_release;
}
