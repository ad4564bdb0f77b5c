/* SPDX-License-Identifier: Apache-2.0 */
/* Operations on names and directories. */
#include "fs/kernel/ops.h"

#include "base/assertion.h"
#include "fs/kernel/gate.h"
#include "fs/kernel/mistakes.h"
#include "fs/kernel/receivers.h"
#include "fs/kernel/request_buffers.h"
#include "fs/kernel/splice.h"
#include "fs/kinds/kinds.h"
#include "fs/process/writer.h"
#include "fs/tree/activity.h"
#include "fs/tree/own_inode.h"
#include "handle/broker.h"

#include <errno.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { READDIR_BYTES_MAX = 1 << 20 };

void ops_refuse(fuse_req_t request, fuse_ino_t number, const char *verb, const char *name,
                enum error error, const char *reason)
{
    struct tree *tree = tree_of(request);
    reply_refusal(tree, request, inode_of(tree, number), verb, name, error, reason);
}

/* `unseen`: the error when he may not even see it. */
static bool forbidden(fuse_req_t request, fuse_ino_t number, struct principal *caller,
                      const char *verb, enum need need, enum error unseen)
{
    char reason[GUARD_REASON_BYTES];
    struct tree *tree = tree_of(request);
    if (caller == NULL)
        return false;
    monitor_enter(tree->monitor);
    enum error error = guard_check(tree, caller, inode_of(tree, number), need, reason);
    monitor_leave(tree->monitor);
    if (error == ERROR_NONE)
        return false;
    if (error == ERROR_NOT_FOUND)
        error = unseen;
    if (verb == NULL)
        (void)ops_reply_error(request, error);
    else
        ops_refuse(request, number, verb, NULL, error, reason);
    return true;
}

bool ops_forbidden(fuse_req_t request, fuse_ino_t number, const char *verb, enum need need)
{
    if (inode_of(tree_of(request), number)->class == &lost_class) {
        (void)ops_reply_error(request, ERROR_STALE); /* The kernel looks the name up again. */
        return true;
    }
    return forbidden(request, number, guard_caller(tree_of(request), request), verb, need,
                     ERROR_NOT_FOUND);
}

bool ops_file_forbidden(fuse_req_t request, fuse_ino_t number, struct open_file *file,
                        const char *verb, enum need need)
{
    if (file->inode->class == &lost_class) {
        (void)ops_reply_error(request, ERROR_STALE);
        return true;
    }
    struct tree *tree = tree_of(request);
    if (guard_file_allows(tree, file, need))
        return false;
    activity_note_refusal(tree, file->roster_id, file->inode, verb,
                          ERROR_TOPIC_AUTHORIZATION_FAILED);
    return forbidden(request, number, file->caller, verb, need, ERROR_TOPIC_AUTHORIZATION_FAILED);
}

bool ops_reply_failed(struct op *op)
{
    if (op->error == ERROR_NONE)
        return false;
    (void)ops_reply_error(op->fuse, op->error);
    return true;
}

void ops_run(struct node_op *op, void (*start)(struct node_op *op))
{
    node_op_run(op, NEED_CHANGE, start);
}

/* ---- names ---- */

/* Where access rules hold the kernel asks for each caller anew: it would show one what another was
 * told. */
static void describe_entry(struct tree *tree, struct inode *inode, const struct stat *stat,
                           struct fuse_entry_param *ret_entry)
{
    struct inode_entry entry = {.stat = *stat};
    if (S_ISDIR(inode->class->mode)) {
        kept_directory(tree, inode);
        entry.name_seconds = entry.stat_seconds = OPS_ENTRY_SECONDS;
    } else if (inode->class->size != NULL) {
        entry.stat_seconds = STAT_ONCE_SECONDS;
    } else if (inode->class->render != NULL) {
        entry.stat.st_size = OPS_SIZE_UNKNOWN;
    }
    if (inode_ops_of(inode)->describe != NULL)
        inode_ops_of(inode)->describe(inode, &entry);
    gate_show_owners(tree, &entry.stat);
    if (inode_is_stream(inode)) {
        entry.stat_seconds = 0; /* stat(2) must not show the kernel's size. */
        if (inode->open_files > 0)
            splice_withhold_size(tree, inode);
    }
    /* Only on a writable mount does a read make the kernel drop a size that it has outgrown. */
    if (tree->options.read_only && inode->class->file != NULL && inode->class->file->has_layouts &&
        !inode->class->follows)
        entry.stat_seconds = 0;
    if (tree->guard.holds) {
        entry.name_seconds = 0;
        if (entry.stat_seconds > STAT_ONCE_SECONDS)
            entry.stat_seconds = STAT_ONCE_SECONDS;
    }
    *ret_entry = (struct fuse_entry_param){
        .ino = inode->kernel_number,
        .generation = inode->generation,
        .attr = entry.stat,
        .attr_timeout = entry.stat_seconds,
        .entry_timeout = entry.name_seconds,
    };
}

void ops_entry_of(struct node_op *op, struct fuse_entry_param *ret_entry)
{
    describe_entry(op->op.tree, op->found, &op->found_stat, ret_entry);
    atomic_fetch_add(&op->found->look_ups, 1); /* The kernel may forget it at once. */
    if (!notifier_follows(op->op.tree, op->found))
        return;
    if (!op->op.inside)
        monitor_enter(op->op.tree->monitor);
    notifier_note_entry(op->op.tree, op->found, &ret_entry->attr);
    if (!op->op.inside)
        monitor_leave(op->op.tree->monitor);
}

static bool reply_entry(struct op *op)
{
    struct node_op *node = node_op_of(op);
    struct inode *found = node->found;
    if (ops_reply_failed(op)) {
        node->found = NULL;
        if (found != NULL)
            ops_forget_inode(op, found);
        return true;
    }
    struct fuse_entry_param entry;
    ops_entry_of(node, &entry);
    node->found = NULL;
    bool taken = fuse_reply_entry(op->fuse, &entry) == 0;
    if (!taken)
        ops_take_back(op, found);
    return taken;
}

static struct node_op *name_op(fuse_req_t request, fuse_ino_t parent, const char *name,
                               const char *verb, bool (*reply)(struct op *op))
{
    struct tree *tree = tree_of(request);
    return call_on_name(tree, request, inode_of(tree, parent), name, verb, reply);
}

static bool reply_lookup(struct op *op)
{
    mistake_note_lookup(op);
    ops_note_stale(op);
    return reply_entry(op);
}

static void ops_lookup(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    if (ops_is_by_toucher(request)) {
        ops_toucher_lookup(request, parent, name);
        return;
    }
    gate_finder *refusal = gate_finder_of(request, parent, name);
    struct node_op *op = name_op(request, parent, name, NULL, reply_lookup);
    if (op == NULL)
        return;
    op->creation = restore_creation(op->op.inode, fuse_req_ctx(request)->pid);
    if (op->op.inode->held_files > 0) /* A process that has just closed its file is no holder. */
        receivers_await_releases(op->op.tree->receivers);
    else
        ops_await_closes(op->op.tree, op->op.inode);
    node_op_run(op, NEED_SEE, refusal != NULL ? refusal : op->op.inode->class->lookup);
}

static void ops_mkdir(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode)
{
    (void)mode;
    struct node_op *op = name_op(request, parent, name, "mkdir", reply_entry);
    if (op == NULL)
        return;
    op->thread = fuse_req_ctx(request)->pid;
    ops_run(op, op->op.inode->class->make_directory);
}

static struct node_op *removal_op(fuse_req_t request, fuse_ino_t parent, const char *name,
                                  const char *verb)
{
    struct node_op *op = name_op(request, parent, name, verb, op_reply_status);
    if (op == NULL)
        return NULL;
    op->op.removes_name = true;
    op->thread = fuse_req_ctx(request)->pid > 0 ? fuse_req_ctx(request)->pid : -1; /* Unseen. */
    return op;
}

/* The kernel holds the parent until it has the answer. */
static bool reply_removal(struct op *op, const struct inode *parent, const char *name)
{
    if (op->error != ERROR_NONE)
        return op_reply_status(op);
    if (!op->inside)
        monitor_enter(op->tree->monitor);
    for (struct inode *inode; (inode = inode_directory_named(parent, name)) != NULL;) {
        inode_set_removed(inode);
        if (atomic_exchange(&inode->is_kept, false))
            kept_directory(op->tree, inode);
    }
    if (!op->inside)
        monitor_leave(op->tree->monitor);
    return op_reply_status(op);
}

static bool reply_rmdir(struct op *op)
{
    return reply_removal(op, op->inode, op->name);
}

/* The kernel takes a directory that had the new name for removed. */
static bool reply_rename(struct op *op)
{
    return reply_removal(op, node_op_of(op)->moves_into, node_op_of(op)->moves_to);
}

static void ops_rmdir(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    char writer[WRITER_TEXT_BYTES];
    const struct fuse_ctx *caller = fuse_req_ctx(request);
    struct node_op *op = removal_op(request, parent, name, "rmdir");
    if (op == NULL)
        return;
    op->op.reply = reply_rmdir;
    (void)snprintf(op->program, sizeof op->program, "rmdir of %s",
                   writer_describe(caller->pid, caller->uid, writer));
    tidying_rmdir_run(op);
}

/* Only keys, and topics in the trash, get another name. */
static void ops_rename(fuse_req_t request, fuse_ino_t parent, const char *name,
                       fuse_ino_t new_parent, const char *new_name, unsigned flags)
{
    char writer[WRITER_TEXT_BYTES];
    struct tree *tree = tree_of(request);
    const struct fuse_ctx *caller = fuse_req_ctx(request);
    bool exchanges = (flags & ~(unsigned)RENAME_NOREPLACE) != 0;
    if (inode_of(tree, parent)->class->move == NULL || exchanges ||
        strlen(new_name) > NAME_BYTES_MAX) {
        call_refuse_move(tree, request, inode_of(tree, parent), name);
        return;
    }
    struct node_op *op = removal_op(request, parent, name, "rename");
    if (op == NULL)
        return;
    (void)snprintf(op->program, sizeof op->program, "mv of %s",
                   writer_describe(caller->pid, caller->uid, writer));
    memcpy(op->moves_to, new_name, strlen(new_name) + 1);
    op->moves_into = inode_of(tree, new_parent);
    op->flags = (flags & RENAME_NOREPLACE) ? O_EXCL : 0;
    op->op.reply = reply_rename;
    ops_run(op, op->op.inode->class->move);
}

static void ops_unlink(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    struct node_op *op = removal_op(request, parent, name, "unlink");
    if (op != NULL)
        ops_run(op, op->op.inode->class->remove_file);
}

static void ops_mknod(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode,
                      dev_t device)
{
    (void)device;
    if (!S_ISREG(mode)) {
        ops_refuse(request, parent, "mknod", name, ERROR_NOT_PERMITTED,
                   "no devices, pipes or sockets here");
        return;
    }
    struct node_op *op = name_op(request, parent, name, "create", reply_entry);
    if (op != NULL)
        ops_run(op, op->op.inode->class->make_file);
}

/* ---- directories ---- */

static void ops_opendir(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct inode *inode = inode_of(tree, number);
    if (ops_forbidden(request, number, "opendir", NEED_LIST))
        return;
    restore_note_open(inode);
    ops_await_closes(tree, inode);
    struct principal *caller = guard_caller(tree, request);
    monitor_enter(tree->monitor);
    bool alive = inode_alive(tree, inode);
    char reason[REASON_BYTES] = OPEN_FILES_REASON;
    struct open_file *file = NULL;
    enum error error = ERROR_STALE;
    if (alive && open_file_lacks_memory(tree, inode, true, reason))
        error = ERROR_MEMORY_LIMIT;
    else if (alive)
        error = open_file_new(tree, inode, fuse_req_ctx(request)->uid, &file);
    if (file != NULL) {
        file->caller = caller;
        file->is_relisted = true; /* A program may seek before its first read. */
        kept_open(tree, file);
    }
    monitor_leave(tree->monitor);
    if (error == ERROR_TOO_MANY_OPEN_FILES || error == ERROR_MEMORY_LIMIT) {
        ops_refuse(request, number, "opendir", NULL, error, reason);
        return;
    }
    if (error != ERROR_NONE) {
        (void)ops_reply_error(request, error);
        return;
    }
    info->fh = file->kernel_number;
    if (fuse_reply_open(request, info) != 0) {
        monitor_enter(tree->monitor);
        open_file_free(tree, file);
        monitor_leave(tree->monitor);
    }
}

/* Whether the attributes can be told without asking a leader elsewhere or rendering the file. */
static bool is_known_at_once(struct tree *tree, struct inode *inode)
{
    if (writer_stat_applies(inode))
        return false;
    if (inode_ops_of(inode)->must_wait != NULL)
        return !inode_ops_of(inode)->must_wait(tree, inode);
    return S_ISDIR(inode->class->mode) || inode->class->size != NULL;
}

/* Entry `at` of the directory as readdir counts them: "." and ".." first; NULL: who lists it may
 * not see it. Its number is 0xffffffff where it is not known. With `plus` the entry may hold a
 * reference on an inode (entry.ino), which the kernel then has looked up. Inside the monitor. */
static const char *entry_at(struct tree *tree, const struct open_file *file, uint64_t at, bool plus,
                            struct fuse_entry_param *ret_entry)
{
    const struct inode *directory = file->inode;
    *ret_entry = (struct fuse_entry_param){
        .attr = {.st_mode = S_IFDIR, .st_ino = UINT32_MAX /* Unknown to readers. */}};
    if (at < 2) {
        const struct inode *parent = directory->parent != NULL ? directory->parent : directory;
        ret_entry->attr.st_ino = at == 0 ? directory->number : parent->number;
        return at == 0 ? "." : "..";
    }
    uint32_t index = (uint32_t)(at - 2);
    const char *name = listing_name(&file->listing, index);
    ret_entry->attr.st_mode = listing_is_directory(&file->listing, index) ? S_IFDIR : S_IFREG;
    struct inode *inode = directory->class->entry == NULL || !inode_alive(tree, directory)
                              ? NULL
                              : directory->class->entry(tree, file->inode, name);
    if (inode == NULL)
        return name;
    if (!guard_allows(tree, file->caller, inode, NEED_SEE)) {
        inode_unref(&tree->inodes, inode, 1);
        return NULL;
    }
    if (plus && is_known_at_once(tree, inode) && !own_inode_is_taken(inode) &&
        prune_admits(tree, inode)) {
        struct stat stat;
        guard_stat(tree, file->caller, inode, &stat);
        describe_entry(tree, inode, &stat, ret_entry);
        if (ret_entry->entry_timeout == 0 && !tree->guard.holds)
            ret_entry->entry_timeout =
                STAT_ONCE_SECONDS; /* For whoever goes through the listing. */
        if (ret_entry->attr_timeout == 0)
            ret_entry->attr_timeout = STAT_ONCE_SECONDS;
    } else {
        ret_entry->attr.st_ino = inode->number;
        inode_unref(&tree->inodes, inode, 1);
    }
    return name;
}

/* Answers with entries from `offset` on, as many as fit. */
static void reply_entries(fuse_req_t request, struct tree *tree, struct open_file *file,
                          size_t size, uint64_t offset, bool plus, bool inside)
{
    if (size > READDIR_BYTES_MAX)
        size = READDIR_BYTES_MAX;
    char *block = (char *)block_pool_take(&tree->blocks);
    if (block == NULL) {
        (void)fuse_reply_err(request, ENOMEM);
        return;
    }
    size_t used = 0;
    bool enters = !inside && file->inode->class->entry != NULL; /* Else names are all there is. */
    if (enters)
        monitor_enter(tree->monitor);
    if (file->listing.is_page && offset > 2)
        offset = 2;
    for (uint64_t at = offset; at < (uint64_t)file->listing.count + 2; at++) {
        struct fuse_entry_param entry;
        const char *name = entry_at(tree, file, at, plus, &entry);
        if (name == NULL)
            continue;
        off_t next = (off_t)(at < 2 ? at + 1 : listing_position(&file->listing, (uint32_t)at - 2));
        size_t needed =
            plus ? fuse_add_direntry_plus(request, block + used, size - used, name, &entry, next)
                 : fuse_add_direntry(request, block + used, size - used, name, &entry.attr, next);
        if (needed > size - used) {
            if (entry.ino != 0)
                inode_unref(&tree->inodes, inode_of(tree, entry.ino), 1);
            break;
        }
        if (entry.ino != 0) {
            atomic_fetch_add(&inode_of(tree, entry.ino)->look_ups, 1);
            notifier_note_entry(tree, inode_of(tree, entry.ino), &entry.attr);
        }
        used += needed;
    }
    if (enters)
        monitor_leave(tree->monitor);
    (void)fuse_reply_buf(request, block, used); /* Refused only when the mount has gone. */
    block_pool_give(&tree->blocks, (uint8_t *)block);
}

static bool reply_listed(struct op *op)
{
    struct node_op *node = node_op_of(op);
    if (ops_reply_failed(op))
        return true;
    struct open_file *file = node->file;
    listing_done(&file->listing);
    file->listing = node->listing;
    node->listing = (struct listing){0};
    open_file_count(file);
    file->is_relisted = false;
    reply_entries(op->fuse, op->tree, file, node->number, (uint64_t)node->value, node->flags != 0,
                  op->inside);
    return true;
}

/* Beginning (or beginning again) takes the names as they are now; the rest is read from those. */
static void read_directory(fuse_req_t request, fuse_ino_t number, size_t size, off_t offset,
                           struct fuse_file_info *info, bool plus)
{
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    /* The check below would say ENOENT, which readdir(3) takes for the end. */
    if (ops_file_forbidden(request, number, file, "readdir", NEED_LIST))
        return;
    if (offset > 0 && !file->is_relisted && !file->listing.is_page) {
        reply_entries(request, tree, file, size, (uint64_t)offset, plus, false);
        return;
    }
    struct node_op *op =
        node_op_new(tree, request, inode_of(tree, number), "readdir", reply_listed);
    op->file = file;
    op->number = size;
    op->value = offset;
    op->flags = plus;
    node_op_run(op, NEED_LIST, op->op.inode->class->list);
}

static void ops_readdir(fuse_req_t request, fuse_ino_t number, size_t size, off_t offset,
                        struct fuse_file_info *info)
{
    read_directory(request, number, size, offset, info, false);
}

/* The kernel asks so when it sees that the names are looked up as well. */
static void ops_readdirplus(fuse_req_t request, fuse_ino_t number, size_t size, off_t offset,
                            struct fuse_file_info *info)
{
    read_directory(request, number, size, offset, info, true);
}

/* ---- the file system ---- */

static void ops_init(void *context, struct fuse_conn_info *connection)
{
    struct tree *tree = context;
    /* The kernel hears only the first program's answer, and release 0.8.0 left it the locks. */
    tree->keeps_range_locks = tree->kept == NULL ||
                              slice_is_null(kept_first_request_left(tree->kept)) ||
                              kept_left(tree->kept, KEPT_KEEPS_RANGE_LOCKS, 0).size > 0;
    if (tree->keeps_range_locks)
        kept_put(tree->kept, KEPT_KEEPS_RANGE_LOCKS, 0, &tree->keeps_range_locks, 1);
    connection->max_write = REQUEST_WRITE_BYTES_MAX;
    /* Never: the kernel would turn appends into page writes at stale offsets.
     */
    connection->want &= ~(unsigned)FUSE_CAP_WRITEBACK_CACHE;
    /* Of one asynchronous write with O_DIRECT the kernel would send all pieces at once, and the
     * first to be taken up would be stored first. */
    connection->want &= ~(unsigned)FUSE_CAP_ASYNC_DIO;
    /* For sendfile(2) the kernel reads ahead until an answer is short. Of a file whose size was not
     * counted it would take the first such answer for the end, and of several at once that may be
     * one behind the end: zeros would follow the records. */
    connection->want &= ~(unsigned)FUSE_CAP_ASYNC_READ;
    /* The kernel holds further releases back while this many are unanswered, and later requests
     * would overtake them. Its default is 12. */
    connection->max_background = UINT16_MAX;
    /* O_TRUNC is refused at open(2) rather than after it. */
    connection->want |= connection->capable & FUSE_CAP_ATOMIC_O_TRUNC;
}

/* df shows the disk that holds the data, as it is: what other programs use of it counts too.
 * A mount without a node has no disk. */
static void ops_statfs(fuse_req_t request, fuse_ino_t number)
{
    (void)number;
    const struct broker *broker = tree_of(request)->broker;
    struct statvfs answer = {.f_bsize = 512};
    if (broker->data_directory != NULL && statvfs(broker->data_directory, &answer) != 0) {
        (void)fuse_reply_err(request, errno);
        return;
    }
    answer.f_namemax = NAME_BYTES_MAX;
    (void)fuse_reply_statfs(request, &answer);
}

/* access(2): what open(2), mkdir(2) and so on would say. For root too: nothing here can be changed
 * by right of being root. */
static void ops_access(fuse_req_t request, fuse_ino_t number, int mask)
{
    struct stat stat;
    struct tree *tree = tree_of(request);
    struct inode *inode = inode_of(tree, number);
    uid_t uid = fuse_req_ctx(request)->uid;
    bool is_owner = uid == 0 || uid == tree->uid;
    mode_t granted = (inode->class->mode >> (is_owner ? 6 : 0)) & 7;
    const struct principal *caller = guard_caller(tree, request);
    if (ops_forbidden(request, number, NULL, NEED_SEE))
        return;
    monitor_enter(tree->monitor);
    if (caller != NULL) {
        guard_stat(tree, caller, inode, &stat);
        granted = stat.st_mode & 7;
    }
    const struct catalog_topic *topic = inode_topic(tree, inode);
    if (topic != NULL && topic->internal)
        granted &= ~(mode_t)W_OK;
    monitor_leave(tree->monitor);
    if ((mask & W_OK) && tree->options.read_only)
        (void)fuse_reply_err(request, EROFS);
    else
        (void)fuse_reply_err(request, ((mode_t)mask & ~granted & 7) != 0 ? EACCES : 0);
}

void ops_fill(struct fuse_lowlevel_ops *ops)
{
    *ops = (struct fuse_lowlevel_ops){
        .init = ops_init,
        .lookup = ops_lookup,
        .mkdir = ops_mkdir,
        .rmdir = ops_rmdir,
        .rename = ops_rename,
        .unlink = ops_unlink,
        .mknod = ops_mknod,
        .opendir = ops_opendir,
        .readdir = ops_readdir,
        .readdirplus = ops_readdirplus,
        .statfs = ops_statfs,
        .access = ops_access,
    };
    ops_fill_file(ops);
    ops_fill_locks(ops);
    ops_fill_attributes(ops);
    ops_fill_refused(ops);
    ops_fill_numbers(ops);
    ops_fill_xattr(ops);
}
