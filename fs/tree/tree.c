/* SPDX-License-Identifier: Apache-2.0 */
/* The code that all kinds of files share: the tree's life, attributes, fixed entries. */
#include "fs/tree/tree.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "fs/formats/file_time.h"
#include "fs/tree/activity.h"
#include "fs/tree/sent_back.h"
#include "handle/broker.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

enum {
    /* An answer, or a batch of max.message.bytes' default, which is a little more. */
    TREE_BLOCK_BYTES = READ_BYTES_WANTED + (64 << 10),
};

/* Many programs, and the clients of an NFS server, list a directory again only when its time has
 * changed. */
static void topics_changed(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    struct tree *tree = container_of(watcher, struct tree, topics_watcher);
    (void)topic;
    tree->topics_changed_ms = executor_wall_clock_ms(tree_executor(tree));
}

static void leaders_changed(struct catalog_watcher *watcher, const struct catalog_topic *topic,
                            const int32_t *indexes, uint32_t count)
{
    (void)watcher, (void)topic, (void)indexes, (void)count; /* No name has. */
}

enum error tree_init(struct tree *tree, struct monitor *monitor, struct broker *broker,
                     const struct mount_options *options, const struct tree_setup *setup)
{
    *tree = (struct tree){
        .kernel = setup->kernel,
        .explain = setup->explain,
        .abilities = setup->abilities,
        .guard = {.rows = setup->rules},
        .monitor = monitor,
        .broker = broker,
        .options = *options,
        .source = "",
        .uid = geteuid(),
        .gid = getegid(),
    };
    list_init(&tree->parked);
    list_init(&tree->late_stores);
    list_init(&tree->after_close);
    list_init(&tree->open_files);
    list_init(&tree->file_owners);
    list_init(&tree->range_locks);
    tree->open_files_max =
        (uint32_t)config_node_number(broker->config, "topicfs.mount.open.files.max");
    tree->started_ms = executor_wall_clock_ms(tree_executor(tree));
    tree->topics_changed_ms = tree->started_ms;
    tree->topics_watcher.topic_changed = topics_changed;
    tree->topics_watcher.partitions_changed = leaders_changed;
    tree->topics_watcher.topic_deleted = topics_changed;
    enum error error = inode_table_init(&tree->inodes);
    if (error != ERROR_NONE)
        return error;
    struct inode_key key = {setup->root, NULL, NULL, -1, SLICE_EMPTY, NULL};
    tree->root = inode_get(&tree->inodes, &key);
    if (tree->root == NULL) {
        inode_table_done(&tree->inodes);
        return ERROR_OUT_OF_MEMORY;
    }
    block_pool_init(&tree->blocks, TREE_BLOCK_BYTES);
    holders_init(&tree->holders, tree_executor(tree));
    catalog_watch(broker->catalog, &tree->topics_watcher);
    return ERROR_NONE;
}

void tree_done(struct tree *tree)
{
    sent_back_done(tree);
    ASSERT(list_empty(&tree->parked));
    ASSERT(list_empty(&tree->open_files));
    ASSERT(list_empty(&tree->file_owners));
    catalog_unwatch(tree->broker->catalog, &tree->topics_watcher);
    guard_stop(tree);
    inode_table_done(&tree->inodes);
    errors_done(&tree->errors);
    block_pool_done(&tree->blocks);
}

bool inode_alive(struct tree *tree, const struct inode *inode)
{
    for (; inode != NULL; inode = inode->parent)
        if (inode->class->alive != NULL && !inode->class->alive(tree, inode))
            return false;
    return true;
}

const struct catalog_topic *inode_topic(struct tree *tree, const struct inode *inode)
{
    const struct catalog_topic *topic =
        catalog_held_find_id(tree->broker->catalog, &inode->topic_id);
    if (topic == NULL || topic->deleted_ms == 0)
        return topic;
    const struct inode *around = topic_around(inode);
    return around != NULL && around->class->scope == SCOPE_DELETED_TOPIC ? topic : NULL;
}

const struct inode *topic_around(const struct inode *inode)
{
    while (inode != NULL && inode->class->scope != SCOPE_TOPIC &&
           inode->class->scope != SCOPE_DELETED_TOPIC)
        inode = inode->parent;
    return inode;
}

void inode_stat(struct tree *tree, struct inode *inode, struct stat *ret_stat)
{
    const struct catalog_topic *topic =
        uuid_is_zero(&inode->topic_id) ? NULL : inode_topic(tree, inode);
    int64_t modified_ms = inode->parent == NULL ? tree->topics_changed_ms : tree->started_ms;
    *ret_stat = (struct stat){
        .st_mode = inode->class->mode,
        .st_nlink = S_ISDIR(inode->class->mode) ? 2 : 1,
        .st_uid = tree->uid,
        .st_gid = tree->gid,
        .st_blksize = 4096,
    };
    stat_set_time(ret_stat, topic != NULL ? topic->created_ms : modified_ms);
    if (inode_ops_of(inode)->stat != NULL)
        inode_ops_of(inode)->stat(tree, inode, ret_stat);
    ret_stat->st_ino = inode->number; /* A partition's is known with its size. */
    if (tree->options.only_looks)
        ret_stat->st_mode &= ~(mode_t)0222;
    if (inode->class->size != NULL)
        ret_stat->st_size = (off_t)inode->class->size(tree, inode);
    /* tar --sparse saves a file without blocks as zeros. A text gets its size later. */
    if (ret_stat->st_blocks == 0 && (ret_stat->st_size > 0 || inode->class->render != NULL))
        ret_stat->st_blocks = 1;
}

void stat_set_time(struct stat *stat, int64_t wall_clock_ms)
{
    if (!time_fits_file(wall_clock_ms))
        return;
    stat->st_mtim = (struct timespec){wall_clock_ms / 1000, wall_clock_ms % 1000 * 1000000};
    stat->st_ctim = stat->st_atim = stat->st_mtim;
}

void reply_refusal(struct tree *tree, struct fuse_req *request, const struct inode *inode,
                   const char *verb, const char *name, enum error error, const char *reason)
{
    struct principal *caller = guard_caller(tree, request);
    char path[1024];
    monitor_enter(tree->monitor);
    size_t size = strlen(inode_path(inode, path, sizeof path));
    if (name != NULL)
        (void)snprintf(path + size, sizeof path - size, "%s%s", size > 0 ? "/" : "", name);
    guard_note(tree, caller, verb, path, error, reason);
    uint64_t client = activity_client();
    if (client == 0 && caller != NULL && tree->guard.visitors == NULL &&
        error_to_errno(error) == EACCES)
        client = activity_visit(tree, caller, 0);
    activity_note_refusal(tree, client, inode, verb, error);
    reply_reason(tree, request, reason != NULL ? reason : error_text(error));
    monitor_leave(tree->monitor);
    (void)reply_error(tree, request, error);
}

struct inode *inode_fixed(struct tree *tree, struct inode *parent, const struct inode_class *class,
                          const char *name)
{
    struct inode_key key = {class, parent, NULL, parent->index, slice_of(name), NULL};
    return inode_get(&tree->inodes, &key);
}

/* NULL: it has none. `ret_is_ruled`: the directory has rows. */
static const struct client_name *row_find(const struct tree *tree, const struct inode *directory,
                                          const char *name, bool *ret_is_ruled)
{
    *ret_is_ruled = false;
    for (const struct client_name *row = tree_can(tree)->names; row->name != NULL; row++) {
        if (strcmp(row->directory, directory->class->name) != 0)
            continue;
        *ret_is_ruled = true;
        if (strcmp(row->name, name) == 0)
            return row;
    }
    return NULL;
}

static enum presence presence_of(const struct tree *tree, const struct inode *directory,
                                 const struct fixed_entry *entry)
{
    enum presence on_node = entry->unlisted ? PRESENCE_BY_NAME : PRESENCE_LISTED;
    bool is_ruled;
    const struct client_name *row = row_find(tree, directory, entry->name, &is_ruled);
    if (row == NULL)
        return is_ruled ? PRESENCE_ABSENT : on_node;
    if (row->needs_registry && tree->broker->registry == NULL)
        return PRESENCE_ABSENT;
    return tree->options.read_only ? row->read_only : on_node;
}

static void absent_refuse(struct node_op *op)
{
    bool is_ruled;
    const struct client_name *row = row_find(op->op.tree, op->op.inode, op->name, &is_ruled);
    op->op.verb = op->op.verb != NULL ? op->op.verb : "lookup";
    node_op_fail(op, ERROR_NOT_FOUND, "%s",
                 row != NULL ? "this needs a schema registry: mount with -o registry=URL"
                             : "only the mount of a node has this: see topicfs-mount(1)");
}

static const struct fixed_entry *fixed_find(const struct fixed_entry *entries, const char *name)
{
    for (; entries->name != NULL; entries++)
        if (strcmp(entries->name, name) == 0)
            return entries;
    return NULL;
}

struct inode *fixed_inode(struct tree *tree, struct inode *directory,
                          const struct fixed_entry *entries, const char *name)
{
    const struct fixed_entry *entry = fixed_find(entries, name);
    if (entry == NULL || presence_of(tree, directory, entry) == PRESENCE_ABSENT)
        return NULL;
    return inode_fixed(tree, directory, entry->class, name);
}

bool fixed_lookup(struct node_op *op, const struct fixed_entry *entries)
{
    const struct fixed_entry *entry = fixed_find(entries, op->name);
    if (entry == NULL)
        return false;
    if (presence_of(op->op.tree, op->op.inode, entry) == PRESENCE_ABSENT)
        absent_refuse(op);
    else
        node_op_found(op, inode_fixed(op->op.tree, op->op.inode, entry->class, op->name));
    return true;
}

void fixed_list(struct node_op *op, const struct fixed_entry *entries)
{
    for (; entries->name != NULL; entries++)
        if (presence_of(op->op.tree, op->op.inode, entries) == PRESENCE_LISTED)
            listing_add(&op->listing, S_ISDIR(entries->class->mode), entries->name);
}
