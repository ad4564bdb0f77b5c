/* SPDX-License-Identifier: Apache-2.0 */
/* Attributes of files and directories: what stat(2) says, and what chmod, chown, utimensat and
 * truncate may change. */
#include "fs/kernel/ops.h"
#include "fs/kinds/all/all_file.h"
#include "fs/kinds/records/partition_file.h"
#include "handle/broker.h"
#include "wire/api_text_stat.h"

enum { PERMISSION_BITS = 07777, TOPIC_STAT_WAIT_MS = 500 };

/* How long the kernel may believe attributes: see describe_entry. */
static double attribute_seconds(const struct tree *tree, const struct stat *stat)
{
    return S_ISDIR(stat->st_mode) && !tree->guard.holds ? OPS_ENTRY_SECONDS : 0;
}

static bool reply_rendered_size(struct op *op)
{
    struct node_op *node = node_op_of(op);
    if (ops_reply_failed(op))
        return true;
    node->found_stat.st_size = (off_t)node->text.size;
    return fuse_reply_attr(op->fuse, &node->found_stat, 0) == 0;
}

/* How much the caller will read, if he has just opened the file: it may say more or less by now. */
static bool size_as_opened(struct tree *tree, const struct inode *inode, pid_t caller,
                           struct stat *ret_stat)
{
    const struct open_file *opened = NULL;
    monitor_enter(tree->monitor);
    if (inode->open_files > 0) {
        list_for_each(link, &tree->open_files)
        {
            const struct open_file *file = container_of(link, struct open_file, link);
            if (file->inode == inode && file->is_rendered && file->opener == caller)
                opened = file;
        }
    }
    if (opened != NULL) {
        guard_stat(tree, opened->caller, opened->inode, ret_stat);
        ret_stat->st_size = (off_t)opened->text.size;
    }
    monitor_leave(tree->monitor);
    return opened != NULL;
}

/* A small file is as large as what it says now, to those who may read it. */
static void render_for_size(struct node_op *op)
{
    guard_stat(op->op.tree, op->op.caller, op->op.inode, &op->found_stat);
    if (guard_allows(op->op.tree, op->op.caller, op->op.inode, NEED_READ))
        op->op.inode->class->render(op);
    else
        node_op_done(op, ERROR_NONE);
}

/* lseek(2) to the end names the file, stat(2) does not. */
static void note_end_told(struct open_file *file, const struct stat *stat)
{
    if (file != NULL)
        atomic_store(&file->end_told, (uint64_t)stat->st_size);
}

static bool reply_stat(struct op *op)
{
    struct node_op *node = node_op_of(op);
    if (ops_reply_failed(op))
        return true;
    note_end_told(node->file, &node->found_stat);
    return fuse_reply_attr(op->fuse, &node->found_stat,
                           attribute_seconds(op->tree, &node->found_stat)) == 0;
}

static void counted_for_stat(struct file_count *count)
{
    struct node_op *op = container_of(count, struct node_op, count);
    if (count->error == ERROR_NONE)
        partition_file_counted(op->op.inode, count->size);
    guard_stat(op->op.tree, op->op.caller, op->op.inode, &op->found_stat);
    node_op_done(op, count->error);
}

/* Who has the file open only to append need not wait until it is counted: fopen(3) with "a" asks
 * for the end, which means nothing then. */
static bool is_appender(struct tree *tree, const struct inode *inode, pid_t thread)
{
    list_for_each(link, &tree->open_files)
    {
        const struct open_file *file = container_of(link, struct open_file, link);
        if (file->inode == inode && !file->keeps_positions && file->opener == thread)
            return true;
    }
    return false;
}

static void looked_for_stat(struct node_op *op)
{
    struct inode *inode = op->op.inode;
    if (inode->class->is_selection)
        view_looked(inode, &op->look);
    if (inode->class->format != NULL && !inode->class->is_all && op->look.error == ERROR_NONE &&
        !is_appender(op->op.tree, inode, op->thread)) {
        op->count.done = counted_for_stat;
        file_count_start(op->op.tree, inode, &op->count);
        return;
    }
    guard_stat(op->op.tree, op->op.caller, inode, &op->found_stat);
    node_op_done(op, op->look.error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : ERROR_NONE);
}

/* A file elsewhere is as large as its leader said a moment ago, or when it was heard of last. */
static void look_for_stat(struct node_op *op)
{
    if (op->op.inode->class->is_all && !is_appender(op->op.tree, op->op.inode, op->thread)) {
        all_stat(op);
        return;
    }
    node_op_look(op, op->op.inode, PARTITION_STAT_AGE_MS, PARTITION_STAT_WAIT_MS, looked_for_stat);
}

/* ---- topics with partitions elsewhere: their leaders know when the newest record came ---- */

static void topic_looked(struct node_op *op)
{
    struct stat *stat = &op->found_stat;
    guard_stat(op->op.tree, op->op.caller, op->op.inode, stat);
    for (uint32_t i = 0; i < op->stats.count; i++) {
        const struct text_stat_response_partition_answer *answer = op->stats.each[i].answer;
        int64_t newest_ms = answer == NULL ? -1 : answer->max_timestamp;
        if (newest_ms > stat->st_mtim.tv_sec * 1000 + stat->st_mtim.tv_nsec / 1000000)
            stat->st_mtim = (struct timespec){newest_ms / 1000, newest_ms % 1000 * 1000000};
    }
    stat->st_atim = stat->st_ctim = stat->st_mtim;
    node_op_done(op, ERROR_NONE);
}

static void topic_heard(struct node_op *op)
{
    node_op_look(op, op->op.inode, 0, 0, topic_looked);
}

/* A leader that does not answer is not waited for long: an old time is better than a listing that
 * hangs. */
static void look_for_topic(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    const struct catalog_topic *topic = inode_topic(tree, op->op.inode);
    uint32_t count = 0;
    if (!leader_stats_make(op, topic_partitions_elsewhere(tree, topic)))
        return;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        if (partition_table_find_id(tree->broker->partitions, &topic->id, i) != NULL)
            continue;
        op->stats.each[count].topic_id = topic->id;
        op->stats.each[count++].index = i;
    }
    leader_stats_gather(op, TOPIC_STAT_WAIT_MS, topic_heard);
}

/* Another node has to be asked, or this one does not know yet. */
static bool is_partly_elsewhere(struct tree *tree, struct inode *inode)
{
    if (inode->class->follows)
        return false;
    if (inode->class->format != NULL || inode->class->is_all || inode->class->is_selection)
        return true;
    if (inode->class == &topic_class)
        return topic_partitions_elsewhere(tree, inode_topic(tree, inode)) > 0 ||
               !topic_logs_await(tree, inode_topic(tree, inode), NULL);
    return inode->class->is_partition &&
           (inode_replica(tree, inode) == NULL || !partition_file_is_settled(tree, inode));
}

static void ops_getattr(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct open_file *file = info == NULL ? NULL : file_of(tree, info);
    struct inode *inode = inode_of(tree, number);
    struct stat stat;
    if (inode->class->render != NULL && inode->class->size == NULL) {
        if (size_as_opened(tree, inode, fuse_req_ctx(request)->pid, &stat)) {
            (void)fuse_reply_attr(request, &stat, 0);
            return;
        }
        struct node_op *op = node_op_new(tree, request, inode, NULL, reply_rendered_size);
        if (op != NULL)
            ops_run_for(op, NEED_SEE, render_for_size);
        return;
    }
    const struct principal *caller = guard_caller(tree, request);
    monitor_enter(tree->monitor);
    bool alive = inode_alive(tree, inode);
    bool is_seen = guard_allows(tree, caller, inode, NEED_SEE);
    bool must_wait = alive && (inode->has_pages || is_partly_elsewhere(tree, inode));
    if (alive && !must_wait)
        guard_stat(tree, caller, inode, &stat);
    monitor_leave(tree->monitor);
    if (must_wait) {
        struct node_op *op = node_op_new(tree, request, inode, NULL, reply_stat);
        if (op == NULL)
            return;
        op->op.sized = inode;
        op->file = file;
        op->thread = fuse_req_ctx(request)->pid;
        ops_run_for(op, NEED_SEE, inode->class == &topic_class ? look_for_topic : look_for_stat);
        return;
    }
    if (!alive || !is_seen) {
        (void)fuse_reply_err(request, alive ? ENOENT : ESTALE);
        return;
    }
    note_end_told(file, &stat);
    (void)fuse_reply_attr(request, &stat, attribute_seconds(tree, &stat));
}

static bool is_writer(const struct inode *inode, pid_t thread)
{
    return thread != 0 && atomic_load(&inode->writer) == thread;
}

/* Whether the thread copies something here: it made the topic, or opened this file to write it.
 * Such tools (cp -p, install, shutil.copy, rsync -a) set what the original had, and fail when they
 * may not, though everything is stored. */
static bool is_by_copier(const struct inode *inode, pid_t thread)
{
    return is_writer(inode, thread) || restore_is_by_maker(inode, thread);
}

/* Modes are computed. One is refused when it would lock out those who may read, or the owner, since
 * that would not come true; unless it came with a copied file. */
static bool mode_is_accepted(const struct inode *inode, const struct tree *tree, mode_t wanted,
                             bool is_owner, bool is_copier)
{
    mode_t mode = inode->class->mode & PERMISSION_BITS;
    mode_t owed = mode & (tree->options.allow_other ? 0644 : 0600);
    if ((wanted & PERMISSION_BITS) == mode || (is_copier && !S_ISDIR(inode->class->mode)))
        return true;
    return (is_owner || is_copier) && (wanted & owed) == owed;
}

/* What a change of attributes is refused for; NULL: it is accepted. Times, modes and owners that
 * are accepted are forgotten: none is kept. */
static const char *attributes_refused(const struct inode *inode, const struct tree *tree,
                                      const struct stat *wanted, int to_set,
                                      const struct fuse_ctx *caller)
{
    bool is_owner = caller->uid == 0 || caller->uid == tree->uid;
    bool is_copier = is_by_copier(inode, caller->pid);
    if ((to_set & FUSE_SET_ATTR_SIZE) && inode->class->store == NULL)
        return "append only: records are removed by retention or by deleting the topic";
    if ((to_set & FUSE_SET_ATTR_MODE) && !is_writer(inode, caller->pid) &&
        !mode_is_accepted(inode, tree, wanted->st_mode, is_owner, is_copier))
        return "modes are not stored, so this one would not restrict access: mount with -o "
               "noallow_other to keep other users out";
    if (!is_copier && (((to_set & FUSE_SET_ATTR_UID) && wanted->st_uid != tree->uid) ||
                       ((to_set & FUSE_SET_ATTR_GID) && wanted->st_gid != tree->gid)))
        return "the owner cannot be changed: all files belong to the node's user";
    return NULL;
}

/* rsync --append and cp end with the size they have written: that takes nothing away. Whether an
 * empty file always was is for its leader to say. */
static bool size_is_kept(struct tree *tree, struct inode *inode, const struct stat *wanted,
                         const struct open_file *file)
{
    struct stat now;
    if (inode->class->format != NULL && file != NULL)
        return wanted->st_size > 0 && (uint64_t)wanted->st_size == atomic_load(&file->written_to);
    monitor_enter(tree->monitor);
    tree_block_for_log(tree, &inode->topic_id, inode->index);
    inode_stat(tree, inode, &now);
    monitor_leave(tree->monitor);
    return inode->class->is_partition && wanted->st_size > 0 && wanted->st_size == now.st_size;
}

static bool holds_text(struct tree *tree, struct inode *inode)
{
    struct stat now;
    monitor_enter(tree->monitor);
    tree_block_for_log(tree, &inode->topic_id, inode->index);
    inode_stat(tree, inode, &now);
    uint64_t size = (uint64_t)now.st_size;
    if (inode->class->format != NULL) /* That is counted only when somebody asks. */
        (void)partition_file_extent(tree, inode, &size);
    monitor_leave(tree->monitor);
    return size > 0;
}

static void truncate_start(struct node_op *op)
{
    restore_need_empty(op, op->op.inode, look_for_stat);
}

static void ops_setattr(fuse_req_t request, fuse_ino_t number, struct stat *wanted, int to_set,
                        struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct inode *inode = inode_of(tree, number);
    if (ops_forbidden(request, number, to_set & FUSE_SET_ATTR_SIZE ? "truncate" : "setattr",
                      to_set & FUSE_SET_ATTR_SIZE ? NEED_WRITE : NEED_SEE))
        return;
    if ((to_set & FUSE_SET_ATTR_SIZE) && inode->class->is_blob && info != NULL) {
        if (!blob_truncate(request, file_of(tree, info), (uint64_t)wanted->st_size))
            return;
        to_set &= ~FUSE_SET_ATTR_SIZE;
    }
    if ((to_set & FUSE_SET_ATTR_SIZE) &&
        size_is_kept(tree, inode, wanted, info == NULL ? NULL : file_of(tree, info)))
        to_set &= ~FUSE_SET_ATTR_SIZE;
    bool empties = (to_set & FUSE_SET_ATTR_SIZE) && inode_is_whole(inode) && wanted->st_size == 0;
    if (empties)
        to_set &= ~FUSE_SET_ATTR_SIZE;
    /* A tool that copies a directory sets its time before its mode. chmod and mkdir -m do not. */
    if (S_ISDIR(inode->class->mode) && (to_set & FUSE_SET_ATTR_MTIME) &&
        !(to_set & FUSE_SET_ATTR_MTIME_NOW))
        atomic_store(&inode->writer, fuse_req_ctx(request)->pid);
    const char *refused = attributes_refused(inode, tree, wanted, to_set, fuse_req_ctx(request));
    if ((empties || (refused != NULL && (to_set & FUSE_SET_ATTR_SIZE))) && info != NULL)
        file_of(tree, info)->rewrites = holds_text(tree, inode);
    if (refused == NULL && info != NULL && (to_set & FUSE_SET_ATTR_SIZE) && wanted->st_size == 0)
        ops_value_restart(file_of(tree, info));
    if (refused == NULL && empties) {
        struct node_op *op = node_op_new(tree, request, inode, "truncate", reply_stat);
        if (op != NULL)
            ops_run_for(op, NEED_WRITE, truncate_start);
        return;
    }
    if (refused != NULL)
        ops_refuse(request, number, to_set & FUSE_SET_ATTR_SIZE ? "truncate" : "setattr", NULL,
                   ERROR_NOT_PERMITTED, refused);
    else
        ops_getattr(request, number, info);
}

void ops_fill_attributes(struct fuse_lowlevel_ops *ops)
{
    ops->getattr = ops_getattr;
    ops->setattr = ops_setattr;
}
