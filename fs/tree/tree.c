/* SPDX-License-Identifier: Apache-2.0 */
/* What all families of files share: life of the tree, attributes, fixed entries. */
#include "fs/tree/tree.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "fs/kinds/schemas/registry.h"
#include "handle/broker.h"

#include <semaphore.h>
#include <unistd.h>

enum {
    /* The largest answer to a read(2), and what coreutils read at a time: st_blksize. */
    READ_BYTES_WANTED = 1 << 20, /* The most that the kernel asks for at once. */
    /* An answer, or a batch of max.message.bytes' default, which is a little more. */
    TREE_BLOCK_BYTES = READ_BYTES_WANTED + (64 << 10),
    STAT_BLOCK_BYTES = 512,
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
                     const struct mount_options *options)
{
    *tree = (struct tree){
        .monitor = monitor,
        .broker = broker,
        .options = *options,
        .uid = geteuid(),
        .gid = getegid(),
    };
    list_init(&tree->parked);
    list_init(&tree->late_stores);
    list_init(&tree->open_files);
    list_init(&tree->transactions);
    list_init(&tree->file_owners);
    tree->open_files_max =
        (uint32_t)config_node_number(broker->config, "topicfs.mount.open.files.max");
    tree->started_ms = executor_wall_clock_ms(tree_executor(tree));
    tree->topics_changed_ms = tree->started_ms;
    tree->topics_watcher.topic_changed = topics_changed;
    tree->topics_watcher.partitions_changed = leaders_changed;
    tree->topics_watcher.topic_deleted = topics_changed;
    enum error error = lane_producer_new(tree, &tree->producer);
    if (error == ERROR_NONE)
        error = registry_new(tree, &tree->schemas);
    if (error == ERROR_NONE)
        error = inode_table_init(&tree->inodes);
    if (error != ERROR_NONE) {
        registry_free(tree->schemas);
        lane_producer_free(tree->producer);
        return error;
    }
    struct inode_key key = {&root_class, NULL, NULL, -1, SLICE_EMPTY, NULL};
    tree->root = inode_get(&tree->inodes, &key);
    if (tree->root != NULL)
        remotes_init(tree);
    if (tree->root == NULL) {
        inode_table_done(&tree->inodes);
        registry_free(tree->schemas);
        lane_producer_free(tree->producer);
        return ERROR_OUT_OF_MEMORY;
    }
    block_pool_init(&tree->blocks, TREE_BLOCK_BYTES);
    catalog_watch(broker->catalog, &tree->topics_watcher);
    return ERROR_NONE;
}

void tree_done(struct tree *tree)
{
    ASSERT(list_empty(&tree->parked));
    ASSERT(list_empty(&tree->open_files));
    ASSERT(list_empty(&tree->transactions));
    ASSERT(list_empty(&tree->file_owners));
    catalog_unwatch(tree->broker->catalog, &tree->topics_watcher);
    guard_stop(tree);
    inode_table_done(&tree->inodes);
    registry_free(tree->schemas);
    lane_producer_free(tree->producer);
    remotes_done(tree);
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
    return around != NULL && around->class == &trash_topic_class ? topic : NULL;
}

const struct inode *topic_around(const struct inode *inode)
{
    while (inode != NULL && inode->class != &topic_class && inode->class != &trash_topic_class)
        inode = inode->parent;
    return inode;
}

/* A replica that is being added still copies: until it is there, the leader knows better. */
static bool is_being_added(struct tree *tree, const struct inode *inode)
{
    struct catalog_partition partition;
    const struct catalog_topic *topic = inode_topic(tree, inode);
    if (topic == NULL ||
        !catalog_partition_find(tree->broker->catalog, topic, inode->index, &partition))
        return false;
    for (uint32_t i = 0; i < partition.adding_count; i++)
        if (partition.adding[i] == tree->broker->node_id)
            return true;
    return false;
}

/* The replica went: what it said last is where the file goes on from elsewhere. Without memory the
 * file begins where the leader's does. */
static void replica_leave(struct tree *tree, struct inode *inode)
{
    struct remote_partition *known = remote_find(tree, &inode->topic_id, inode->index);
    if (known != NULL && known->replica == inode->partition) {
        partition_unref(known->replica);
        known->replica = NULL;
        if (inode->open_files > 0)
            known->epoch = -1; /* What a leader said is older than the replica. */
    }
    if (inode->based && (known == NULL || inode->open_files > 0))
        (void)remote_seed(tree, &inode->topic_id, inode->index, inode->anchor_offset,
                          inode->anchor_text);
    partition_unref(inode->partition);
    inode->partition = NULL;
    inode->local_shift = 0;
}

static bool replica_is_gone(const struct inode *inode)
{
    return inode->partition != NULL && partition_deleted(inode->partition);
}

void tree_leave_replicas(struct tree *tree)
{
    list_for_each(link, &tree->open_files)
    {
        struct inode *inode = container_of(link, struct open_file, link)->inode;
        if (replica_is_gone(inode))
            replica_leave(tree, inode);
    }
}

/* How the replica's text positions differ from those the file had while it was read elsewhere.
 * False: the replica does not reach so far yet. */
static bool shift_find(struct tree *tree, const struct remote_partition *known,
                       struct partition *partition, struct log_lookup *lookup, int64_t *ret_shift)
{
    struct log *log;
    uint64_t text;
    struct partition_offsets offsets;
    if (partition_await(partition, lookup) != ERROR_NONE ||
        partition_log(partition, &log) != ERROR_NONE ||
        partition_offsets(partition, &offsets) != ERROR_NONE ||
        tree_end_offset(tree, offsets.high_watermark, offsets.last_stable_offset) <
            known->anchor_offset)
        return false;
    enum log_view view = tree_view(tree);
    if (known->anchor_offset < offsets.log_start_offset)
        text = log_view_start(log, view);
    else if (log_view_of_offset(log, view, known->anchor_offset, lookup, &text) != ERROR_NONE)
        return false;
    *ret_shift = (int64_t)(text - known->anchor_text);
    return true;
}

static void measuring_resumed(struct log_lookup *lookup)
{
    struct measuring *measuring = container_of(lookup, struct measuring, lookup);
    struct inode *inode = measuring->inode;
    (void)inode_replica(measuring->tree, inode);
    if (inode->measuring != NULL && !log_lookup_is_waiting(lookup))
        inode_measuring_end(inode);
}

/* Sets local_shift. False also while the disk is asked for it. */
static bool replica_measure(struct tree *tree, struct inode *inode, struct partition *partition)
{
    struct remote_partition *known = remote_find(tree, &inode->topic_id, inode->index);
    if (known == NULL)
        return true;
    if (known->replica == partition) {
        inode->local_shift = known->replica_shift;
        return true;
    }
    tree_leave_replicas(tree);
    known = remote_find(tree, &inode->topic_id, inode->index); /* It may have moved. */
    if (inode->measuring == NULL)
        inode->measuring = memory_allocate(sizeof *inode->measuring);
    struct measuring *measuring = inode->measuring;
    if (measuring == NULL || log_lookup_is_waiting(&measuring->lookup))
        return false;
    measuring->tree = tree;
    measuring->inode = inode;
    bool found = shift_find(tree, known, partition, &measuring->lookup, &inode->local_shift);
    if (found) {
        partition_unref(known->replica);
        known->replica = partition_ref(partition);
        known->replica_shift = inode->local_shift;
    }
    if (!log_lookup_wait(&measuring->lookup, tree_executor(tree), measuring_resumed))
        inode_measuring_end(inode);
    return found;
}

struct partition *inode_replica(struct tree *tree, struct inode *inode)
{
    if (replica_is_gone(inode))
        tree_leave_replicas(tree); /* Open files first: their positions have to stay. */
    if (replica_is_gone(inode))
        replica_leave(tree, inode);
    if (inode->partition == NULL && !is_being_added(tree, inode)) {
        struct partition *partition =
            partition_table_find_id(tree->broker->partitions, &inode->topic_id, inode->index);
        if (partition != NULL && replica_measure(tree, inode, partition))
            inode->partition = partition_ref(partition);
    }
    return inode->partition;
}

struct blocked_thread {
    struct log_lookup lookup;
    sem_t resumed;
};

static void thread_resume(struct log_lookup *lookup)
{
    (void)sem_post(&container_of(lookup, struct blocked_thread, lookup)->resumed);
}

void tree_block_for_log(struct tree *tree, const struct uuid *topic_id, int32_t index)
{
    struct blocked_thread blocked = {0};
    struct partition *replica;
    (void)sem_init(&blocked.resumed, 0, 0);
    while ((replica = partition_table_find_id(tree->broker->partitions, topic_id, index)) != NULL &&
           partition_await_stored(replica, &blocked.lookup) == ERROR_PENDING) {
        (void)log_lookup_wait(&blocked.lookup, tree_executor(tree), thread_resume);
        monitor_leave(tree->monitor);
        while (sem_wait(&blocked.resumed) != 0)
            continue; /* A signal. */
        monitor_enter(tree->monitor);
    }
    (void)sem_destroy(&blocked.resumed);
}

bool inode_is_led_here(struct tree *tree, const struct inode *inode)
{
    struct catalog_partition partition;
    const struct catalog_topic *topic = inode_topic(tree, inode);
    return topic != NULL &&
           catalog_partition_find(tree->broker->catalog, topic, inode->index, &partition) &&
           partition.leader == tree->broker->node_id;
}

static void stat_partition(struct tree *tree, struct inode *inode, struct stat *ret_stat)
{
    uint64_t size = 0;
    struct log *log;
    ret_stat->st_blksize = READ_BYTES_WANTED;
    if (inode->class->follows)
        return; /* There is nothing yet. */
    if (partition_file_extent(tree, inode, &size) != ERROR_NONE)
        return; /* Offline: the name is there, opening it says why not more. */
    ret_stat->st_size = (off_t)(inode->class->format == NULL ? size : inode->counted_size);
    struct partition *replica = inode_replica(tree, inode);
    const struct remote_partition *known =
        replica == NULL ? remote_find(tree, &inode->topic_id, inode->index) : NULL;
    uint64_t bytes = known == NULL ? 0 : (uint64_t)known->log_size_bytes;
    if (replica != NULL && partition_has_log(replica) && partition_log(replica, &log) == ERROR_NONE)
        bytes = log_size_bytes(log);
    ret_stat->st_blocks = (blkcnt_t)((bytes + STAT_BLOCK_BYTES - 1) / STAT_BLOCK_BYTES);
}

void inode_stat(struct tree *tree, struct inode *inode, struct stat *ret_stat)
{
    bool is_directory = S_ISDIR(inode->class->mode);
    int64_t modified_ms = inode->class == &root_class ? tree->topics_changed_ms : tree->started_ms;
    *ret_stat = (struct stat){
        .st_mode = inode->class->mode,
        .st_nlink = is_directory ? 2 : 1,
        .st_uid = tree->uid,
        .st_gid = tree->gid,
        .st_blksize = 4096,
    };
    const struct catalog_topic *topic =
        uuid_is_zero(&inode->topic_id) ? NULL : inode_topic(tree, inode);
    if (topic != NULL)
        modified_ms =
            inode->class == &topic_class ? topic_modified_ms(tree, topic) : topic->created_ms;
    if (topic != NULL && inode->class == &trash_topic_class)
        modified_ms = topic->deleted_ms;
    if (inode->class->is_partition) {
        stat_partition(tree, inode, ret_stat);
        if (inode->modified_ms > 0)
            modified_ms = inode->modified_ms;
    }
    ret_stat->st_ino = inode->number; /* Of a partition it is known once its size is. */
    if (inode->class->size != NULL)
        ret_stat->st_size = (off_t)inode->class->size(tree, inode);
    ret_stat->st_mtim.tv_sec = modified_ms / 1000;
    ret_stat->st_mtim.tv_nsec = modified_ms % 1000 * 1000000;
    ret_stat->st_ctim = ret_stat->st_mtim;
    ret_stat->st_atim = ret_stat->st_mtim;
}

struct inode *inode_fixed(struct tree *tree, struct inode *parent, const struct inode_class *class,
                          const char *name)
{
    struct inode_key key = {class, parent, NULL, parent->index, slice_of(name), NULL};
    return inode_get(&tree->inodes, &key);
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
    return entry == NULL ? NULL : inode_fixed(tree, directory, entry->class, name);
}

bool fixed_lookup(struct node_op *op, const struct fixed_entry *entries)
{
    if (fixed_find(entries, op->name) == NULL)
        return false;
    node_op_found(op, fixed_inode(op->op.tree, op->op.inode, entries, op->name));
    return true;
}

void fixed_list(struct node_op *op, const struct fixed_entry *entries)
{
    for (; entries->name != NULL; entries++)
        if (!entries->unlisted)
            listing_add(&op->listing, S_ISDIR(entries->class->mode), entries->name);
}
