/* SPDX-License-Identifier: Apache-2.0 */
/* Attributes of files and directories: what stat(2) says, and what chmod, chown, utimensat and
 * truncate may change. */
#include "fs/kernel/ops.h"

#include "fs/kernel/gate.h"
#include "fs/kernel/splice.h"
#include "fs/kinds/kinds.h"
#include "fs/process/size_need.h"
#include "fs/sources/lag.h"
#include "fs/tree/held_inode.h"
#include "handle/broker.h"

enum { PERMISSION_BITS = 07777 };

/* How long the kernel may believe attributes: see describe_entry. */
static double attribute_seconds(const struct tree *tree, const struct stat *stat)
{
    return S_ISDIR(stat->st_mode) && !tree->guard.holds ? OPS_ENTRY_SECONDS : 0;
}

/* How much the caller will read, if he has just opened the file: it may say more or less by now. */
static bool size_as_opened(struct tree *tree, const struct inode *inode, pid_t caller,
                           struct stat *ret_stat)
{
    const struct open_file *opened = NULL;
    monitor_enter(tree->monitor);
    if (inode->open_files > 0) {
        list_each(const struct open_file, file, &tree->open_files, link)
            if (file->inode == inode && file->is_rendered && file->opener == caller)
                opened = file;
    }
    if (opened != NULL) {
        guard_stat(tree, opened->caller, opened->inode, ret_stat);
        gate_show_owners(tree, ret_stat);
        ret_stat->st_size = (off_t)opened->text.size;
    }
    monitor_leave(tree->monitor);
    return opened != NULL;
}

/* Whether a reader may get other bytes than this size says. A small file keeps the text of its
 * open(2). Without exact sizes, 0 may mean "not known". */
static bool size_misleads(struct tree *tree, const struct inode *inode, const struct stat *stat)
{
    if (inode->open_files > 0 && (inode_is_stream(inode) || inode->class->render != NULL))
        return true;
    return !tree_can(tree)->has_exact_sizes && S_ISREG(stat->st_mode) && stat->st_size == 0;
}

static void writers_tell(fuse_req_t request, const struct inode *inode, const char *program,
                         struct stat *stat, bool inside)
{
    struct tree *tree = tree_of(request);
    if (!writer_stat_applies(inode))
        return;
    if (!inside)
        monitor_enter(tree->monitor);
    writer_stat_tell(tree, inode, fuse_req_ctx(request)->pid, program, stat);
    if (!inside)
        monitor_leave(tree->monitor);
}

/* lseek(2) to the end names the file, stat(2) does not. */
static bool reply_attributes(struct tree *tree, fuse_req_t request, const struct inode *inode,
                             struct open_file *file, struct stat *stat, bool inside)
{
    gate_show_owners(tree, stat);
    if (file != NULL) {
        atomic_store(&file->end_told, (uint64_t)stat->st_size);
        file->seeks = true;
        file->has_lowered_size = true;
    }
    if (file == NULL && size_misleads(tree, inode, stat))
        splice_withhold_size(tree, inode);
    else
        notifier_note_size(tree, inode, (uint64_t)stat->st_size);
    if (file != NULL && ops_toucher_holds_seek(request, inode, stat, inside))
        return true;
    return fuse_reply_attr(request, stat, attribute_seconds(tree, stat)) == 0;
}

static bool reply_stat(struct op *op)
{
    struct node_op *node = node_op_of(op);
    if (ops_reply_failed(op))
        return true;
    if (node->text.size > 0) /* It was rendered. */
        node->found_stat.st_size = (off_t)node->text.size;
    writers_tell(op->fuse, op->inode, node->program, &node->found_stat, op->inside);
    return reply_attributes(op->tree, op->fuse, op->inode, node->file, &node->found_stat,
                            op->inside);
}

/* An op that is answered with the attributes. */
static struct node_op *stat_op_new(fuse_req_t request, struct inode *inode,
                                   struct fuse_file_info *info, const char *verb)
{
    struct node_op *op = node_op_new(tree_of(request), request, inode, verb, reply_stat);
    op->op.sized = inode;
    op->file = info == NULL ? NULL : file_of(op->op.tree, info);
    op->thread = fuse_req_ctx(request)->pid;
    op->uid = fuse_req_ctx(request)->uid;
    return op;
}

/* `holder`: the process that has asked by name, and is shown its open file. Else 0. */
static void attributes_tell(fuse_req_t request, struct inode *inode, struct fuse_file_info *info,
                            pid_t holder)
{
    struct tree *tree = tree_of(request);
    const struct inode_ops *ops = inode_ops_of(inode);
    struct stat stat;
    if (inode_is_sized_by_text(inode) &&
        size_as_opened(tree, inode, fuse_req_ctx(request)->pid, &stat)) {
        (void)fuse_reply_attr(request, &stat, 0);
        return;
    }
    const struct principal *caller = guard_caller(tree, request);
    ops_await_closes(tree, inode);
    monitor_enter(tree->monitor);
    bool alive = inode_alive(tree, inode);
    bool is_seen = guard_allows(tree, caller, inode, NEED_SEE);
    bool must_wait = alive && (inode_is_sized_by_text(inode) ||
                               (S_ISREG(inode->class->mode) && late_is_pending(tree, inode)) ||
                               (ops->must_wait != NULL && ops->must_wait(tree, inode)));
    bool may_doubt =
        inode->class->file != NULL && inode->class->file->has_layouts && sources_may_doubt(tree);
    if (alive && !must_wait)
        guard_stat(tree, caller, inode, &stat);
    monitor_leave(tree->monitor);
    if (must_wait) {
        struct node_op *op = stat_op_new(request, inode, info, NULL);
        op->process = holder;
        _Static_assert(sizeof op->program >= WRITER_TEXT_BYTES, "it holds the description");
        if (!tree_can(tree)->has_exact_sizes) /* A size of 0 misleads some programs. */
            size_caller_describe(op->thread, op->uid, op->program);
        else if (may_doubt || writer_stat_applies(inode)) /* So does an old size. */
            (void)writer_describe(op->thread, op->uid, op->program);
        node_op_run(op, NEED_SEE, call_stat);
    } else if (!alive || !is_seen) {
        (void)fuse_reply_err(request, alive ? ENOENT : ESTALE);
    } else {
        char program[WRITER_TEXT_BYTES] = "";
        if (writer_stat_applies(inode))
            (void)writer_describe(fuse_req_ctx(request)->pid, fuse_req_ctx(request)->uid, program);
        writers_tell(request, inode, program, &stat, false);
        (void)reply_attributes(tree, request, inode, info == NULL ? NULL : file_of(tree, info),
                               &stat, false);
    }
}

static void ops_getattr(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct inode *inode = inode_of(tree, number);
    /* A read from the page cache reaches the node only as this request. */
    if (info != NULL && file_of(tree, info)->ops->is_immutable &&
        ops_file_forbidden(request, number, file_of(tree, info), "read", NEED_READ))
        return;
    if (inode->holder == 0) {
        attributes_tell(request, inode, info, 0);
        return;
    }
    monitor_enter(tree->monitor);
    struct inode *shown = inode_ref(held_inode_shown(tree, inode));
    monitor_leave(tree->monitor);
    attributes_tell(request, shown, info, shown != inode ? inode->holder : 0);
    monitor_enter(tree->monitor);
    inode_unref(&tree->inodes, shown, 1);
    monitor_leave(tree->monitor);
}

static bool is_writer(const struct inode *inode, pid_t thread)
{
    pid_t writer = atomic_load(&inode_shared(inode)->writer);
    return thread != 0 && (writer == thread || process_has_thread(process_of(thread), writer));
}

/* Whether the thread copies something here: it made the topic, or opened this file to write it.
 * Such tools (cp -p, install, shutil.copy, rsync -a) set what the original had, and fail when they
 * may not, though everything is stored. */
static bool is_by_copier(const struct inode *inode, pid_t thread)
{
    return is_writer(inode, thread) || restore_is_by_maker(inode, thread);
}

/* These also set the attributes of a directory that exists, or of a file that is up to date. */
static bool is_copying_tool(pid_t thread)
{
    return writer_is_named(thread, "(cp)(install)(mv)(rsync)(tar)(bsdtar)(cpio)(unzip)");
}

/* Modes are computed. Another one is accepted only as part of a copy. Without a file's contents it
 * must not seem to lock out those who may read, or the owner. */
static bool mode_is_accepted(const struct inode *inode, const struct tree *tree, mode_t wanted,
                             const struct fuse_ctx *caller)
{
    struct stat shown = {.st_mode = inode->class->mode};
    gate_show_owners(tree, &shown);
    mode_t mode = shown.st_mode & PERMISSION_BITS;
    mode_t owed = mode & (tree->options.allow_other ? 0644 : 0600);
    if ((wanted & PERMISSION_BITS) == mode || is_writer(inode, caller->pid))
        return true;
    if (restore_is_by_maker(inode, caller->pid))
        return !S_ISDIR(inode->class->mode) || (wanted & owed) == owed;
    bool is_owner = caller->uid == 0 || caller->uid == tree->uid;
    return is_owner && (wanted & owed) == owed && is_copying_tool(caller->pid);
}

/* Times are computed too. "Now" is accepted, because touch(1) makes a partition. That program opens
 * the file as a copier does. */
static bool time_is_accepted(const struct inode *inode, int to_set, pid_t thread)
{
    if (!(to_set & FUSE_SET_ATTR_MTIME) ||
        (to_set & (FUSE_SET_ATTR_MTIME_NOW | FUSE_SET_ATTR_SIZE)))
        return true;
    if (thread == 0) /* Outside this pid namespace a copier cannot be told. */
        return true;
    return !writer_is_named(thread, "(touch)") &&
           (S_ISDIR(inode->class->mode) || is_by_copier(inode, thread) || is_copying_tool(thread));
}

/* What a change of attributes is refused for; NULL: it is accepted. Times, modes and owners that
 * are accepted are forgotten: none is kept. */
static const char *attributes_refused(const struct inode *inode, const struct tree *tree,
                                      const struct stat *wanted, int to_set,
                                      const struct fuse_ctx *caller)
{
    struct stat shown = {.st_gid = tree->gid};
    gate_show_owners(tree, &shown);
    if ((to_set & FUSE_SET_ATTR_SIZE) &&
        (inode->class->file == NULL || inode->class->file->truncate == NULL))
        return TRUNCATE_REASON;
    if ((to_set & FUSE_SET_ATTR_MODE) && !mode_is_accepted(inode, tree, wanted->st_mode, caller))
        return "modes are not stored, so this one would change nothing: give rights in .acls or "
               "with "
               "topicfs.admit, or mount with -o noallow_other to keep other users out";
    if (!time_is_accepted(inode, to_set, caller->pid))
        return "times are not stored: a file of records has the time of its newest record";
    bool sets_owner = (to_set & FUSE_SET_ATTR_UID) && wanted->st_uid != tree->uid;
    bool sets_group = (to_set & FUSE_SET_ATTR_GID) && wanted->st_gid != shown.st_gid &&
                      !(wanted->st_gid == tree->gid && is_copying_tool(caller->pid));
    if ((sets_owner || sets_group) && !is_by_copier(inode, caller->pid))
        return "the owner cannot be changed: all files belong to the user who mounted";
    return NULL;
}

static void ops_setattr(fuse_req_t request, fuse_ino_t number, struct stat *wanted, int to_set,
                        struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct inode *inode = inode_of(tree, number);
    bool truncates = (to_set & FUSE_SET_ATTR_SIZE) != 0;
    const char *verb = truncates ? "truncate" : "setattr";
    if (ops_is_by_toucher(request)) {
        ops_toucher_setattr(request, number);
        return;
    }
    if (ops_forbidden(request, number, verb, truncates ? NEED_WRITE : NEED_SEE))
        return;
    /* A tool that copies a directory sets its time before its mode. chmod and mkdir -m do not. */
    if (S_ISDIR(inode->class->mode) && (to_set & FUSE_SET_ATTR_MTIME) &&
        !(to_set & FUSE_SET_ATTR_MTIME_NOW))
        atomic_store(&inode->writer, fuse_req_ctx(request)->pid);
    const char *refused = attributes_refused(inode, tree, wanted, to_set, fuse_req_ctx(request));
    if (refused != NULL) {
        ops_refuse(request, number, verb, NULL, ERROR_NOT_PERMITTED, refused);
        return;
    }
    if (!truncates) {
        ops_getattr(request, number, info);
        return;
    }
    struct node_op *op = stat_op_new(request, inode, info, verb);
    op->number = (uint64_t)wanted->st_size;
    op->truncated = call_stat;
    node_op_run(op, NEED_WRITE, inode->class->file->truncate);
}

void ops_fill_attributes(struct fuse_lowlevel_ops *ops)
{
    ops->getattr = ops_getattr;
    ops->setattr = ops_setattr;
}
