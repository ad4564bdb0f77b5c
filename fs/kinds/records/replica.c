/* SPDX-License-Identifier: Apache-2.0 */
/* Replicas come and go under an open file, whose positions stay. */
#include "fs/kinds/records/replica.h"

#include "base/memory.h"
#include "catalog/restoring.h"
#include "fs/kinds/records/marks.h"
#include "handle/broker.h"

#include <semaphore.h>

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
    if (known != NULL && known->replica == records_of(inode)->partition) {
        partition_unref(known->replica);
        known->replica = NULL;
        if (inode->open_files > 0)
            known->epoch = -1; /* A leader's answer is older than the replica. */
    }
    if (records_of(inode)->based && (known == NULL || inode->open_files > 0))
        (void)remote_seed(tree, &inode->topic_id, inode->index, records_of(inode)->anchor_offset,
                          records_of(inode)->anchor_text);
    partition_unref(records_of(inode)->partition);
    records_of(inode)->partition = NULL;
    records_of(inode)->local_shift = 0;
}

static bool replica_is_gone(const struct inode *inode)
{
    return records_of(inode)->partition != NULL && partition_deleted(records_of(inode)->partition);
}

void tree_leave_replicas(struct tree *tree)
{
    list_for_each(link, &tree->open_files)
    {
        struct inode *inode = container_of(link, struct open_file, link)->inode;
        bool has_replica = inode_is_partition(inode) || inode_is_blob(inode);
        if (has_replica && replica_is_gone(inode))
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

struct measuring {
    struct log_lookup lookup;
    struct tree *tree;
    struct inode *inode;
};

static void inode_measuring_end(struct inode *inode)
{
    if (records_of(inode)->measuring != NULL)
        log_lookup_end(&records_of(inode)->measuring->lookup);
    memory_free(records_of(inode)->measuring);
    records_of(inode)->measuring = NULL;
}

static void measuring_resumed(struct log_lookup *lookup)
{
    struct measuring *measuring = container_of(lookup, struct measuring, lookup);
    struct inode *inode = measuring->inode;
    (void)inode_replica(measuring->tree, inode);
    if (records_of(inode)->measuring != NULL && !log_lookup_is_waiting(lookup))
        inode_measuring_end(inode);
}

/* Sets local_shift. False also while the disk is asked for it. */
static bool replica_measure(struct tree *tree, struct inode *inode, struct partition *partition)
{
    struct remote_partition *known = remote_find(tree, &inode->topic_id, inode->index);
    if (known == NULL)
        return true;
    if (known->replica == partition) {
        records_of(inode)->local_shift = known->replica_shift;
        return true;
    }
    tree_leave_replicas(tree);
    known = remote_find(tree, &inode->topic_id, inode->index); /* It may have moved. */
    if (records_of(inode)->measuring == NULL)
        records_of(inode)->measuring = memory_allocate(sizeof *records_of(inode)->measuring);
    struct measuring *measuring = records_of(inode)->measuring;
    if (measuring == NULL || log_lookup_is_waiting(&measuring->lookup))
        return false;
    measuring->tree = tree;
    measuring->inode = inode;
    bool found =
        shift_find(tree, known, partition, &measuring->lookup, &records_of(inode)->local_shift);
    if (found) {
        partition_unref(known->replica);
        known->replica = partition_ref(partition);
        known->replica_shift = records_of(inode)->local_shift;
    }
    if (!log_lookup_wait(&measuring->lookup, tree_executor(tree), measuring_resumed))
        inode_measuring_end(inode);
    return found;
}

/* The file then asks the leader, which answers only once the log is complete. */
static bool is_restoring(struct tree *tree, const struct inode *inode)
{
    return catalog_is_restoring(tree->broker->catalog, &inode->topic_id, inode->index);
}

struct partition *inode_replica(struct tree *tree, struct inode *inode)
{
    if (replica_is_gone(inode))
        tree_leave_replicas(tree); /* Open files first: their positions have to stay. */
    if (replica_is_gone(inode))
        replica_leave(tree, inode);
    if (records_of(inode)->partition == NULL && !is_being_added(tree, inode) &&
        !is_restoring(tree, inode)) {
        struct partition *partition =
            partition_table_find_id(tree->broker->partitions, &inode->topic_id, inode->index);
        if (partition != NULL && replica_measure(tree, inode, partition))
            records_of(inode)->partition = partition_ref(partition);
    }
    return records_of(inode)->partition;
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
           partition.leader == tree->broker->node_id && !is_restoring(tree, inode);
}

void inode_records_close(struct inode *inode)
{
    inode_measuring_end(inode);
    partition_unref(records_of(inode)->partition);
    records_of(inode)->partition = NULL;
}

void inode_records_done(struct inode *inode)
{
    marks_free(records_of(inode)->marks);
    schema_set_done(&records_of(inode)->schemas);
    inode_records_close(inode);
}

const struct inode_ops blob_attributes = {
    .state_size = sizeof(struct inode_records),
    .close = inode_records_close,
    .done = inode_records_done,
};

int32_t inode_setback_epoch(struct tree *tree, const struct inode *inode)
{
    struct catalog_partition partition;
    const struct catalog_topic *topic =
        catalog_topic_find_id(tree->broker->catalog, &inode->topic_id);
    return topic != NULL &&
                   catalog_partition_find(tree->broker->catalog, topic, inode->index, &partition)
               ? partition.setback_epoch
               : 0;
}
