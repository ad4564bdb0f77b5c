/* SPDX-License-Identifier: Apache-2.0 */
/* Open files: their life, and how many each user may have. */
#include "fs/tree/open_file.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "fs/process/writer.h"
#include "fs/tree/activity.h"
#include "fs/tree/flock.h"
#include "fs/tree/held_inode.h"
#include "fs/tree/kept.h"
#include "fs/tree/open_as.h"
#include "fs/tree/sent_back.h"
#include "fs/tree/tree.h"
#include "fs/tree/user_inode.h"

#include <fcntl.h>
#include <stdio.h>

enum {
    READER_BYTES = 16 << 10, /* A reader of records keeps its last bytes. */
    RESERVED_PART = 16,      /* Of the memory for open files: readers of records leave it free. */
    KEPT_COPIES = 2, /* The hand-over store has one copy of a text, and two while it is tidied. */
};

void open_file_count(struct open_file *file)
{
    const struct listing *listing = &file->listing;
    size_t bytes = sizeof *file + file->ops->state_size + file->text.capacity +
                   listing->bytes.capacity + listing->positions.capacity +
                   listing->capacity * sizeof *listing->starts;
    if (file->is_rendered)
        bytes += KEPT_COPIES * file->text.size;
    if (file->ops->has_layouts && file->keeps_positions)
        bytes += READER_BYTES;
    account_set(ACCOUNT_FILES, &file->counted_bytes, bytes);
}

bool inode_tells_of_memory(const struct inode *inode)
{
    static const char *const classes[] = {"health", "errors", "own-errors", "cluster-memory"};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (strcmp(inode->class->name, classes[i]) == 0)
            return true;
    return false;
}

static bool is_admitted(bool reads_records)
{
    size_t reserved = reads_records ? account_share(ACCOUNT_FILES) / RESERVED_PART : 0;
    return account_admits(ACCOUNT_FILES, READER_BYTES + reserved);
}

static void refuse(char *reason)
{
    char limit[ACCOUNT_TEXT_BYTES];
    (void)snprintf(reason, REASON_BYTES, "%s: close files, or raise the limit",
                   account_refuse(ACCOUNT_FILES, limit));
}

bool open_file_lacks_memory(struct tree *tree, const struct inode *inode, bool reads, char *reason)
{
    bool reads_records = reads && inode->class->file != NULL && inode->class->file->has_layouts;
    if (is_admitted(reads_records) || inode_tells_of_memory(inode))
        return false;
    prune_if_short(tree);
    holders_rest(&tree->holders);
    if (is_admitted(reads_records))
        return false;
    refuse(reason);
    return true;
}

/* The heap has granted the text, but nothing guards its copies. One text may pass the share and
 * take all that is free, so a full node still shows its metrics. */
bool open_file_lacks_memory_for_text(const struct open_file *file, const struct text *text,
                                     char *reason)
{
    if (!file->is_rendered || file->is_writable || text->size <= READER_BYTES ||
        inode_tells_of_memory(file->inode))
        return false;
    size_t held = account_held(ACCOUNT_FILES), share = account_share(ACCOUNT_FILES);
    if (held <= share && (held + KEPT_COPIES * text->size) / 2 <= share)
        return false;
    refuse(reason);
    return true;
}

static struct file_owner *owner_find(struct tree *tree, uid_t uid)
{
    list_each(struct file_owner, owner, &tree->file_owners, link)
        if (owner->uid == uid)
            return owner;
    return NULL;
}

/* One more file of this user: its entry, made when there is none. */
static enum error owner_take(struct tree *tree, uid_t uid, struct file_owner **ret_owner)
{
    struct file_owner *owner = owner_find(tree, uid);
    bool is_unbounded = uid == 0 || uid == tree->uid;
    uint32_t most = is_unbounded ? tree->open_files_max : tree->open_files_max / 2;
    if (tree->open_file_count >= tree->open_files_max ||
        (owner != NULL && owner->open_files >= most))
        return ERROR_TOO_MANY_OPEN_FILES;
    if (owner == NULL) {
        owner = memory_new(sizeof *owner);
        owner->uid = uid;
        list_push(&tree->file_owners, &owner->link);
    }
    owner->open_files++;
    tree->open_file_count++;
    *ret_owner = owner;
    return ERROR_NONE;
}

static void owner_give(struct tree *tree, struct file_owner *owner)
{
    ASSERT(owner->open_files > 0);
    ASSERT(tree->open_file_count > 0);
    tree->open_file_count--;
    if (--owner->open_files > 0)
        return;
    list_remove(&owner->link);
    memory_free(owner);
}

static enum error file_new(struct tree *tree, struct inode *inode, const struct file_ops *ops,
                           uid_t uid, struct open_file **ret_file)
{
    struct open_file *file = memory_allocate(sizeof *file + ops->state_size);
    if (file == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = owner_take(tree, uid, &file->owner);
    if (error != ERROR_NONE) {
        memory_free(file);
        return error;
    }
    file->ops = ops;
    file->state = ops->state_size > 0 ? file + 1 : NULL;
    atomic_init(&file->holds, 1);
    file->kernel_number = kernel_number(tree->inodes.life, file);
    list_init(&file->late.link);
    file->inode = inode_ref(inode);
    inode->open_files++;
    list_push(&tree->open_files, &file->link);
    if (ops->init != NULL)
        ops->init(file);
    open_file_count(file);
    *ret_file = file;
    return ERROR_NONE;
}

static const struct file_ops *ops_of(const struct inode *inode)
{
    static const struct file_ops none;
    return inode->class->file != NULL ? inode->class->file : &none;
}

enum error open_file_new(struct tree *tree, struct inode *inode, uid_t uid,
                         struct open_file **ret_file)
{
    return file_new(tree, inode, ops_of(inode), uid, ret_file);
}

struct open_file *open_file_begin(struct node_op *op, struct inode *inode)
{
    return open_file_begin_as(op, inode, ops_of(inode));
}

struct open_file *open_file_begin_as(struct node_op *op, struct inode *inode,
                                     const struct file_ops *ops)
{
    char reason[REASON_BYTES];
    int access = op->flags & O_ACCMODE;
    if (!user_inode_serves(op, inode)) {
        node_op_fail(op, ERROR_STALE,
                     "the file was looked up for another user: open it by its name");
        return NULL;
    }
    if (sent_back_refuses(op, inode))
        return NULL;
    if (open_file_lacks_memory(op->op.tree, inode, access != O_WRONLY, reason)) {
        op_complete(&op->op, ERROR_MEMORY_LIMIT, reason);
        return NULL;
    }
    enum error error = file_new(op->op.tree, inode, ops, op->uid, &op->file);
    if (error != ERROR_NONE) {
        op_complete(&op->op, error, error == ERROR_TOO_MANY_OPEN_FILES ? OPEN_FILES_REASON : NULL);
        return NULL;
    }
    struct open_file *file = op->file;
    open_file_set_use(file, access != O_RDONLY, op->needs_name);
    file->keeps_positions = access != O_WRONLY || !(op->flags & O_APPEND);
    open_file_count(file);
    file->opener = op->thread;
    held_file_begin(file, op->process);
    file->caller = op->op.caller;
    if (op->op.tree->guard.visitors != NULL)
        file->roster_id = op->op.roster_id;
    if (inode->reserved_by == op->thread)
        inode->reserved_until_ms = 0;
    if (file->is_writable)
        atomic_store(&inode_shared(inode)->writer, op->thread);
    return file;
}

void open_file_set_use(struct open_file *file, bool is_writable, bool needs_name)
{
    file->is_writable = is_writable;
    file->needs_name = needs_name;
    file->inode->writers += is_writable;
    file->inode->name_needers += needs_name;
}

bool open_file_refuses_writing(struct node_op *op)
{
    if (!node_op_opens_to_change(op))
        return false;
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "this file can only be read: the node writes it. If you restore a backup, "
                 "copy only its topics: cp -r BACKUP/* MOUNTPOINT");
    return true;
}

bool open_file_is_used_by(const struct open_file *file, pid_t thread)
{
    pid_t writer = atomic_load(&file->writer);
    return thread == file->opener || thread == writer ||
           !writer_is_other_process(thread, file->opener) || process_has_thread(writer, thread);
}

/* Threads whose opens overlap may share an inode after all (own_inode.h). Each of their files has a
 * descriptor in the closer's process until its own close comes. */
static uint32_t other_descriptors(struct tree *tree, const struct open_file *file, pid_t closer)
{
    uint32_t count = 0;
    if (file->inode->open_files < 2)
        return 0;
    pid_t process = process_of(closer);
    monitor_enter(tree->monitor);
    list_each(const struct open_file, other, &tree->open_files, link)
        count += other->inode == file->inode && other->is_writable && !other->is_closed_by_opener &&
                 other->opener != file->opener && process_has_thread(process, other->opener);
    monitor_leave(tree->monitor);
    return process == 0 ? 0 : count;
}

enum close_kind open_file_close_kind(struct tree *tree, struct open_file *file, pid_t closer,
                                     pid_t last_child)
{
    const struct closing closing = {.closer = closer,
                                    .opener = file->opener,
                                    .writer = atomic_load(&file->writer),
                                    .last_child = last_child,
                                    .inode_number = file->inode->number,
                                    .node_id = file->inode->kernel_number,
                                    .other_descriptors = other_descriptors(tree, file, closer)};
    if (file->inode->open_files > 1 && !writer_is_other_process(closer, file->opener))
        file->is_closed_by_opener = true;
    return close_kind_of(&closing);
}

bool open_file_close_seems_last(struct tree *tree, struct open_file *file, pid_t closer)
{
    enum close_kind kind = open_file_close_kind(tree, file, closer, 0);
    return kind == CLOSE_LAST || kind == CLOSE_BEFORE_EXEC ||
           (kind == CLOSE_UNKNOWN && !writer_is_other_process(closer, file->opener));
}

bool open_file_has_flush(const struct open_file *file)
{
    return file->is_writable && file->ops->flush != NULL && !file->skips_flush;
}

void open_file_set_unended(struct tree *tree, struct open_file *file, bool is_unended)
{
    if (atomic_exchange(&file->is_unended, is_unended) == is_unended)
        return;
    if (is_unended)
        atomic_fetch_add(&tree->unended_files, 1);
    else
        atomic_fetch_sub(&tree->unended_files, 1);
}

void open_file_wake(struct tree *tree, struct open_file *file)
{
    if (file->poll_handle != NULL)
        tree->kernel->wake_poll(file->poll_handle);
    file->poll_handle = NULL;
}

static void open_file_done(struct tree *tree, struct open_file *file)
{
    if (file->ops->done != NULL)
        file->ops->done(tree, file);
    account_set(ACCOUNT_FILES, &file->counted_bytes, 0);
    text_done(&file->text);
    listing_done(&file->listing);
    inode_unref(&tree->inodes, file->inode, 1);
    memory_free(file);
}

void open_file_free(struct tree *tree, struct open_file *file)
{
    if (file == NULL)
        return;
    flock_release(tree, file);
    range_locks_release(tree, file);
    kept_close(tree, file);
    open_file_wake(tree, file);
    list_remove(&file->link);
    list_remove(&file->late.link);
    open_file_set_unended(tree, file, false);
    if (file->ops->close != NULL)
        file->ops->close(tree, file);
    activity_close(tree, file);
    held_file_end(file);
    owner_give(tree, file->owner);
    file->inode->open_files--;
    file->inode->writers -= file->is_writable;
    file->inode->name_needers -= file->needs_name;
    open_file_release(tree, file);
}

void open_file_hold(struct open_file *file)
{
    atomic_fetch_add_explicit(&file->holds, 1, memory_order_relaxed);
}

void open_file_release(struct tree *tree, struct open_file *file)
{
    if (atomic_fetch_sub(&file->holds, 1) == 1)
        open_file_done(tree, file);
}

void open_file_release_outside(struct tree *tree, struct open_file *file)
{
    if (atomic_fetch_sub(&file->holds, 1) > 1)
        return;
    monitor_enter(tree->monitor);
    open_file_done(tree, file);
    monitor_leave(tree->monitor);
}
