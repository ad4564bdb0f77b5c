/* SPDX-License-Identifier: Apache-2.0 */
/* Operations on files: each is checked against the access rules, and passed to the file_ops. */
#include "fs/kernel/ops.h"

#include "fs/kernel/mistakes.h"
#include "fs/kernel/receivers.h"
#include "fs/kernel/splice.h"
#include "fs/kinds/kinds.h"
#include "fs/process/writer.h"
#include "fs/tree/activity.h"
#include "fs/tree/rehearse.h"
#include "fs/tree/sent_back.h"
#include "handle/broker.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>

void ops_await_closes(struct tree *tree, const struct inode *inode)
{
    if (atomic_load(&tree->unended_files) == 0)
        return;
    monitor_enter(tree->monitor);
    bool may_store = late_may_begin(tree, inode);
    monitor_leave(tree->monitor);
    if (may_store)
        receivers_await_releases(tree->receivers);
}

/* ---- opening ---- */

void ops_note_stale(struct op *op)
{
    if (error_to_errno(op->error) != ESTALE)
        return;
    if (!op->inside)
        monitor_enter(op->tree->monitor);
    sent_back_note_stale(op->tree, fuse_req_ctx(op->fuse)->pid);
    if (!op->inside)
        monitor_leave(op->tree->monitor);
}

/* Frees op->file, inside the monitor or outside. */
static void drop_file(struct op *op, struct open_file *file)
{
    if (!op->inside)
        monitor_enter(op->tree->monitor);
    open_file_hold(file);
    open_file_free(op->tree, file);
    notifier_note_use(op->tree, file->inode);
    open_file_release(op->tree, file);
    if (!op->inside)
        monitor_leave(op->tree->monitor);
}

/* Tells the notifier of the file, and the next program: inode and rules may change meanwhile. */
static void open_keep(struct op *op, struct open_file *file)
{
    if (op->tree->kept == NULL && !notifier_follows(op->tree, file->inode))
        return;
    if (!op->inside)
        monitor_enter(op->tree->monitor);
    kept_open(op->tree, file);
    notifier_note_use(op->tree, file->inode);
    if (!op->inside)
        monitor_leave(op->tree->monitor);
}

/* A release names no process. So only a close can tell a killed writer from one that has ended. */
static bool hears_of_closes(const struct open_file *file)
{
    return file->is_writable && (file->ops->flush != NULL || file->ops->abandon != NULL);
}

static void open_info(struct node_op *op, struct fuse_file_info *ret_info)
{
    *ret_info = (struct fuse_file_info){
        .flags = op->flags,
        .direct_io = !op->file->ops->is_immutable,
        .keep_cache = op->file->ops->is_immutable,
        /* Any close ends its process's locks of fcntl(2). */
        .noflush = !hears_of_closes(op->file) && op->op.tree->range_lock_count == 0,
        .fh = op->file->kernel_number,
    };
    op->file->text = op->text;
    op->text = (struct text){0};
    open_file_count(op->file);
    open_keep(&op->op, op->file);
}

/* tac seeks the end of a small file, and then reads from position 0 as cat does. The kernel tells
 * of that seek only if it has no cached size: see read_needs_all. For writers see writer_stat.h. */
static void cached_size_forget(struct tree *tree, const struct open_file *file)
{
    enum { TAC_BLOCK_BYTES = 8192 };
    uint64_t size = file->end_told;
    /* The call fails only if the kernel has forgotten the inode. */
    if (file->is_writable ? writer_stat_applies(file->inode)
                          : !file->is_rendered && size > 0 && size < TAC_BLOCK_BYTES)
        (void)fuse_lowlevel_notify_inval_inode(tree->session, file->inode->kernel_number, -1, 0);
}

static bool reply_open(struct op *op)
{
    struct node_op *node = node_op_of(op);
    struct open_file *file = node->file;
    bool taken = false;
    ops_note_stale(op);
    if (!ops_reply_failed(op)) {
        struct fuse_file_info info;
        open_info(node, &info);
        cached_size_forget(op->tree, file);
        file->has_lowered_size = (node->flags & O_TRUNC) != 0;
        if ((node->flags & O_ACCMODE) != O_WRONLY)
            splice_note_open(op->tree, file);
        taken = fuse_reply_open(op->fuse, &info) == 0;
    }
    if (!taken && file != NULL)
        drop_file(op, file);
    return taken;
}

static void open_start(struct node_op *op)
{
    sent_back_open_begin(op);
    call_open(op);
}

static void ops_open(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct inode *inode = inode_of(tree, number);
    const struct fuse_ctx *caller = fuse_req_ctx(request);
    /* The inode is from before a restart. The kernel repeats the look-up, so this is no error. */
    if (inode->class == &lost_class) {
        monitor_enter(tree->monitor);
        sent_back_note_stale(tree, caller->pid);
        monitor_leave(tree->monitor);
        (void)ops_reply_error(request, ERROR_STALE);
        return;
    }
    if (!tree->guard.holds && !(inode->class->mode & 0077) && caller->uid != tree->uid &&
        caller->uid != 0) {
        ops_refuse(request, number, "open", NULL, ERROR_CLUSTER_AUTHORIZATION_FAILED,
                   "only the node's own user may read this");
        return;
    }
    const char *mistake = mistake_of_open(inode, caller->pid);
    if (mistake != NULL) {
        ops_refuse(request, number, "open", NULL, ERROR_INVALID_REQUEST, mistake);
        return;
    }
    struct node_op *op = node_op_new(tree, request, inode, "open", reply_open);
    op->flags = info->flags;
    op->uid = caller->uid;
    op->thread = caller->pid;
    if (inode->class->file != NULL && inode->class->file->has_layouts &&
        (info->flags & O_ACCMODE) != O_WRONLY)
        op->process = process_of(caller->pid);
    bool only_reads = (info->flags & O_ACCMODE) == O_RDONLY;
    op->needs_name = only_reads && sent_back_serves(inode) && sent_back_would_stop(op->process);
    restore_note_open(inode);
    /* close(2) does not wait for the release, and one writer after another keeps the one inode. */
    if (!only_reads && sent_back_serves(inode) && inode->writers > 0)
        receivers_await_releases(tree->receivers);
    else
        ops_await_closes(tree, inode);
    ops_toucher_before_open(tree, inode);
    node_op_run(op, NEED_SEE, open_start);
}

/* ---- creating: make, then open, one answer ---- */

static bool reply_create(struct op *op)
{
    struct node_op *node = node_op_of(op);
    struct inode *found = node->found;
    struct open_file *file = node->file;
    bool taken = false;
    ops_note_stale(op);
    if (!ops_reply_failed(op)) {
        struct fuse_entry_param entry;
        struct fuse_file_info info;
        ops_entry_of(node, &entry);
        open_info(node, &info);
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
        ops_refuse(request, parent, "create", name, ERROR_READ_ONLY,
                   read_only_reason(&tree->options));
        return;
    }
    struct node_op *op = node_op_new(tree, request, directory, "create", reply_create);
    memcpy(op->name, name, strlen(name) + 1);
    op->op.name = op->name;
    op->flags = info->flags & ~O_TRUNC; /* It is new. */
    op->overwrites = (info->flags & O_TRUNC) != 0;
    op->uid = fuse_req_ctx(request)->uid;
    op->thread = fuse_req_ctx(request)->pid;
    op->by_maker = restore_is_by_maker(directory, fuse_req_ctx(request)->pid);
    op->opens = call_open_inode;
    ops_await_closes(tree, directory);
    ops_run(op, directory->class->make_file);
}

/* ---- reading and writing ---- */

/* A read normally gives the bytes before a failure, and the next read fails. But the page cache
 * fills a short read up with zeros, and programs that seek, such as tac, take it for the end. */
static bool read_needs_all(struct open_file *file, off_t position, bool for_page_cache)
{
    if (!atomic_exchange(&file->was_read, true) && position > 0)
        file->seeks = true;
    return for_page_cache || file->seeks;
}

static void ops_read(fuse_req_t request, fuse_ino_t number, size_t size, off_t position,
                     struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    struct file_io io = {
        .position = splice_position(file, (uint64_t)position),
        .size = size < tree->blocks.block_size ? size : tree->blocks.block_size,
        .waits = !(info->flags & O_NONBLOCK),
        .for_page_cache = info->lock_owner == 0,
    };
    if (ops_file_forbidden(request, number, file, "read", NEED_READ))
        return;
    if (io.for_page_cache &&
        (splice_is_refused(request, file) || ops_toucher_refuses_pages(tree, file, size))) {
        (void)fuse_reply_err(request, EINVAL); /* No event: the program goes on with read(2). */
        return;
    }
    splice_note_use(tree, file);
    io.needs_all = read_needs_all(file, position, io.for_page_cache);
    rehearse_file(tree, request, file, NEED_READ);
    activity_begin_file(tree, request, file);
    if (file->ops->read == NULL)
        (void)fuse_reply_err(request, EBADF);
    else
        file->ops->read(tree, request, file, &io);
    activity_end();
}

/* The process is looked up now, because the thread may have ended before the close. */
static void writer_note(struct tree *tree, struct open_file *file, pid_t thread, struct slice bytes)
{
    /* A file with a flush holds one value, whatever it ends in. A buffered one holds records. */
    bool is_unended = open_file_has_flush(file) || file->is_buffered || bytes.size == 0 ||
                      bytes.data[bytes.size - 1] != '\n';
    open_file_set_unended(tree, file, is_unended);
    atomic_store(&file->expects_more, bytes.size >= WRITER_BUFFER_BYTES_MIN);
    if (!is_unended || !hears_of_closes(file) ||
        atomic_exchange(&file->writer_thread, thread) == thread)
        return;
    pid_t process = process_of(thread);
    process = process != 0 ? process : thread;
    atomic_store(&file->writer, process);
    kept_put(tree->kept, KEPT_WRITER, file->kernel_number, &process, sizeof process);
}

static void closer_judge(struct tree *tree, struct open_file *file, pid_t closer)
{
    pid_t writer = atomic_load(&file->writer);
    if (file->ops->abandon != NULL && writer_abandons(closer, file->opener, writer))
        file->ops->abandon(tree, file);
    else if (atomic_load(&file->expects_more) && writer_process(closer) == writer)
        atomic_store(&file->expects_more, false);
}

static void ops_write(fuse_req_t request, fuse_ino_t number, const char *bytes, size_t size,
                      off_t position, struct fuse_file_info *info)
{
    size_t accepted;
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    const struct file_io io = {
        .position = (uint64_t)position,
        .bytes = slice_from(bytes, size),
        .appends = (info->flags & O_APPEND) != 0,
        /* The kernel sends no fsync after such a write. O_SYNC includes this bit. */
        .is_durable = (info->flags & O_DSYNC) != 0 || tree->options.syncs_writes,
        .waits = !(info->flags & O_NONBLOCK),
    };
    if (file->inode->class != &lost_class && file->ops->write_refused != NULL &&
        !guard_file_allows(tree, file, NEED_WRITE))
        file->ops->write_refused(tree, file, io.bytes);
    if (ops_file_forbidden(request, number, file, "write", NEED_WRITE))
        return;
    splice_note_use(tree, file);
    writer_note(tree, file, fuse_req_ctx(request)->pid, io.bytes);
    rehearse_file(tree, request, file, NEED_WRITE);
    activity_begin_file(tree, request, file);
    if (kept_was_written(file, op_asked(), &accepted))
        (void)fuse_reply_write(request, accepted);
    else if (file->ops->write == NULL)
        (void)fuse_reply_err(request, EBADF);
    else
        file->ops->write(tree, request, file, &io);
    activity_end();
}

static void ops_fsync(fuse_req_t request, fuse_ino_t number, int data_only,
                      struct fuse_file_info *info)
{
    (void)data_only;
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    bool is_checked = file->is_writable || file->inode->class == &lost_class;
    if (is_checked && ops_file_forbidden(request, number, file, "fsync", NEED_WRITE))
        return;
    if (file->ops->fsync == NULL)
        (void)fuse_reply_err(request, 0);
    else
        file->ops->fsync(tree, request, file);
}

static void ops_fsyncdir(fuse_req_t request, fuse_ino_t number, int data_only,
                         struct fuse_file_info *info)
{
    (void)data_only;
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    if (file->inode->class == &lost_class) {
        (void)ops_reply_error(request, ERROR_STALE);
        return;
    }
    ops_await_closes(tree, inode_of(tree, number));
    kinds_sync_directory(tree, request, file);
}

/* Older kernels send it in spite of `noflush`. A value that no rule allows any more gets its line
 * in .errors at the release. */
static void flush_answer(fuse_req_t request, fuse_ino_t number, struct open_file *file)
{
    struct tree *tree = tree_of(request);
    closer_judge(tree, file, fuse_req_ctx(request)->pid);
    bool has_work = open_file_has_flush(file) || file->is_buffered ||
                    (file->ops->flush != NULL && atomic_load(&file->is_unended));
    if (!has_work)
        (void)fuse_reply_err(request, 0);
    else if (!ops_file_forbidden(request, number, file, NULL, NEED_WRITE))
        file->ops->flush(tree, request, file);
}

static void ops_flush(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    uint64_t asked = op_asked();
    bool has_locks = tree->range_lock_count > 0;
    if (has_locks) {
        monitor_enter(tree->monitor);
        has_locks = range_locks_close_begin(tree, file, info->lock_owner, asked);
        monitor_leave(tree->monitor);
    }
    flush_answer(request, number, file);
    if (has_locks) {
        monitor_enter(tree->monitor);
        range_locks_close_end(tree, asked);
        monitor_leave(tree->monitor);
    }
}

static void ops_release(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    (void)number;
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    if (file->kernel_number != info->fh) { /* It stands for all files that were lost. */
        (void)fuse_reply_err(request, 0);
        return;
    }
    splice_note_use(tree, file);
    if (file->ops->changes_by_reading) /* It gives up records that an `ack` may have settled. */
        ops_await_closes(tree, file->inode);
    if (file->ops->release != NULL)
        file->ops->release(tree, file);
    /* The number is the file's address, so no new file may get it before the reply. After kill -9
     * the kernel repeats an unanswered release, and the next program would close that new file. */
    open_file_hold(file);
    monitor_enter(tree->monitor);
    if (file->inode->class->is_selection) /* It may have been open when its turn came. */
        prune_later(tree, file->inode);
    open_file_free(tree, file);
    notifier_note_use(tree, file->inode);
    monitor_leave(tree->monitor);
    (void)fuse_reply_err(request, 0);
    open_file_release_outside(tree, file);
}

/* `handle` is NULL when the program does not wait. */
static void ops_poll(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info,
                     struct fuse_pollhandle *handle)
{
    (void)number;
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    unsigned events = POLLIN | POLLRDNORM | POLLOUT | POLLWRNORM;
    if (file->ops->poll != NULL) {
        monitor_enter(tree->monitor);
        if (!file->ops->poll(tree, file, handle != NULL)) {
            events = file->is_writable ? POLLOUT | POLLWRNORM : 0;
            if (handle != NULL) {
                struct fuse_pollhandle *previous = file->poll_handle;
                file->poll_handle = handle;
                handle = previous;
            }
        }
        monitor_leave(tree->monitor);
    }
    if (handle != NULL)
        fuse_pollhandle_destroy(handle);
    (void)fuse_reply_poll(request, events);
}

void ops_fill_file(struct fuse_lowlevel_ops *ops)
{
    ops->open = ops_open;
    ops->create = ops_create;
    ops->read = ops_read;
    ops->write = ops_write;
    ops->fsync = ops_fsync;
    ops->fsyncdir = ops_fsyncdir;
    ops->flush = ops_flush;
    ops->release = ops_release;
    ops->releasedir = ops_release;
    ops->poll = ops_poll;
}
