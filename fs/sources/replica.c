/* SPDX-License-Identifier: Apache-2.0 */
/* Replicas come and go under an open file, whose positions stay. */
#include "fs/sources/rows.h"

#include "base/memory.h"
#include "catalog/ids.h"
#include "catalog/restoring.h"
#include "partition/check/found.h"
#include "partition/repair/repairing.h"

#include <semaphore.h>

/* A replica that is being added or restored is incomplete, so the file asks the leader. */
static bool is_incomplete(const struct source *source)
{
    struct catalog_partition partition = {0};
    const struct broker *broker = source->tree->broker;
    (void)source_assignment(source, &partition);
    for (uint32_t i = 0; i < partition.adding_count; i++)
        if (partition.adding[i] == broker->node_id)
            return true;
    return catalog_is_restoring(broker->catalog, &source->topic_id, source->index);
}

bool replica_is_passed_over(struct tree *tree, struct partition *replica, bool accepts_stale)
{
    struct catalog_partition partition;
    const struct broker *broker = tree->broker;
    int32_t leader = partition_leader(replica);
    if (leader < 0 || leader == broker->node_id || broker->only_reads)
        return false;
    if (partition_role(replica) == PARTITION_OFFLINE || partition_damage(replica) >= 0 ||
        partition_unreadable_offset(replica) >= 0)
        return true;
    const struct uuid topic_id = partition_topic_id(replica);
    const struct catalog_topic *topic = catalog_held_find_id(broker->catalog, &topic_id);
    return !accepts_stale && topic != NULL &&
           catalog_partition_find(broker->catalog, topic, partition_index(replica), &partition) &&
           ids_contain(partition.replicas, partition.replica_count, broker->node_id) &&
           !ids_contain(partition.isr, partition.isr_count, broker->node_id) &&
           sources_expect_leaders(tree);
}

bool replica_shares_holes(const struct source *source)
{
    const struct partition *replica =
        partition_table_find_id(source->tree->broker->partitions, &source->topic_id, source->index);
    return replica != NULL && repair_is_incomplete(replica);
}

/* The replica went: what it said last is where the file goes on from elsewhere. Without memory the
 * file begins where the leader's does. */
static void replica_leave(struct tree *tree, struct source *source)
{
    struct remote_partition *known = remote_find(tree, &source->topic_id, source->index);
    if (known != NULL && known->replica == source->replica &&
        known->replica_copies == source->copies) {
        partition_unref(known->replica);
        known->replica = NULL;
        if (source->inode->open_files > 0)
            known->epoch = -1; /* A leader's answer is older than the replica. */
    }
    if (source->has_anchor && (known == NULL || source->inode->open_files > 0))
        (void)remote_seed(tree, &source->topic_id, source->index, source->anchor_offset,
                          source->anchor_text);
    source_replica_drop(source);
}

static bool replica_is_gone(const struct source *source)
{
    return source->replica != NULL &&
           (partition_deleted(source->replica) ||
            partition_copies(source->replica) != source->copies ||
            replica_is_passed_over(source->tree, source->replica, source->stale_cursors > 0));
}

void tree_leave_replicas(struct tree *tree)
{
    list_each(struct source_cursor, cursor, &tree->sources->cursors, link) {
        struct source *source = cursor->source;
        if (replica_is_gone(source))
            replica_leave(tree, source);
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
    if (partition_need_log(partition, lookup) != ERROR_NONE ||
        partition_log(partition, &log) != ERROR_NONE ||
        partition_offsets(partition, &offsets) != ERROR_NONE)
        return false;
    /* After an unclean election the leader never gets the records up to the anchor. */
    bool is_lost = partition_leads(partition) && offsets.log_end_offset < known->anchor_offset;
    if (!is_lost && tree_end_offset(tree, offsets.high_watermark, offsets.last_stable_offset) <
                        known->anchor_offset)
        return false;
    enum log_view view = tree_view(tree);
    if (is_lost)
        text = log_view_end(log, view);
    else if (known->anchor_offset < offsets.log_start_offset)
        text = log_view_start(log, view);
    else if (log_view_of_offset(log, view, known->anchor_offset, lookup, &text) != ERROR_NONE)
        return false;
    *ret_shift = (int64_t)(text - known->anchor_text);
    return true;
}

struct measuring {
    struct log_lookup lookup;
    struct source *source;
};

static void measuring_end(struct source *source)
{
    if (source->measuring != NULL)
        log_lookup_end(&source->measuring->lookup);
    memory_free(source->measuring);
    source->measuring = NULL;
}

static void measuring_resumed(struct log_lookup *lookup)
{
    struct measuring *measuring = container_of(lookup, struct measuring, lookup);
    struct source *source = measuring->source;
    (void)source_choose(source);
    if (source->measuring != NULL && !log_lookup_is_waiting(lookup))
        measuring_end(source);
}

/* Sets shift. False also while the disk is asked for it. */
static bool replica_measure(struct tree *tree, struct source *source, struct partition *partition)
{
    struct remote_partition *known = remote_find(tree, &source->topic_id, source->index);
    if (known == NULL && partition_copies(partition) > 0) {
        tree_leave_replicas(tree); /* An idle file may still have the positions of the old copy. */
        known = remote_find(tree, &source->topic_id, source->index);
    }
    if (known == NULL)
        return true;
    if (known->replica == partition && known->replica_copies == partition_copies(partition)) {
        source->shift = known->replica_shift;
        return true;
    }
    tree_leave_replicas(tree);
    known = remote_find(tree, &source->topic_id, source->index); /* It may have moved. */
    if (source->measuring == NULL)
        source->measuring = memory_new(sizeof *source->measuring);
    struct measuring *measuring = source->measuring;
    if (log_lookup_is_waiting(&measuring->lookup))
        return false;
    measuring->source = source;
    bool found = shift_find(tree, known, partition, &measuring->lookup, &source->shift);
    if (found) {
        partition_unref(known->replica);
        known->replica = partition_ref(partition);
        known->replica_shift = source->shift;
        known->replica_copies = partition_copies(partition);
    }
    if (!log_lookup_wait(&measuring->lookup, tree_executor(tree), measuring_resumed))
        measuring_end(source);
    return found;
}

/* The replica may be copied anew before it is read again, so its shift is forgotten. */
static void detour_note(struct source *source)
{
    struct remote_partition *known = remote_find(source->tree, &source->topic_id, source->index);
    source->tree->sources->detours++;
    if (known != NULL && known->replica != NULL) {
        partition_unref(known->replica);
        known->replica = NULL;
    }
}

/* Another file of the partition may have read the leader meanwhile. All files of a partition
 * must use the same text positions. */
static void shift_confirm(struct source *source)
{
    const struct remote_partition *known =
        remote_find(source->tree, &source->topic_id, source->index);
    source->detours = source->tree->sources->detours;
    if (known != NULL && source->stale_cursors == 0 &&
        (known->replica != source->replica || known->replica_shift != source->shift))
        source_replica_drop(source);
}

void replica_attach(struct source *source)
{
    struct tree *tree = source->tree;
    if (source->inode == NULL) /* A source without an inode is temporary, and keeps its replica. */
        return;
    if (replica_is_gone(source)) {
        tree_leave_replicas(tree); /* Open files first: their positions have to stay. */
        if (source->replica != NULL)
            replica_leave(tree, source);
    }
    if (source->replica != NULL && source->detours != tree->sources->detours)
        shift_confirm(source);
    if (source->replica != NULL || is_incomplete(source))
        return;
    struct partition *partition =
        partition_table_find_id(tree->broker->partitions, &source->topic_id, source->index);
    if (partition == NULL)
        return;
    source->copies = partition_copies(partition);
    if (replica_is_passed_over(tree, partition, source->stale_cursors > 0))
        detour_note(source);
    else if (replica_measure(tree, source, partition))
        source->replica = partition_ref(partition);
}

void source_close(struct source *source)
{
    measuring_end(source);
    source_replica_drop(source);
}

/* ---- logs that are not open ---- */

bool topic_logs_wait(struct tree *tree, const struct catalog_topic *topic,
                     struct log_lookup *lookup)
{
    bool are_here = true;
    for (int32_t i = 0; topic != NULL && i < (int32_t)topic->partition_count; i++) {
        struct partition *replica =
            partition_table_find_id(tree->broker->partitions, &topic->id, i);
        if (replica != NULL && partition_await_stored(replica, lookup) == ERROR_PENDING)
            are_here = false;
    }
    return are_here;
}

struct blocked_thread {
    struct log_lookup lookup;
    sem_t resumed;
};

static void thread_resume(struct log_lookup *lookup)
{
    (void)sem_post(&container_of(lookup, struct blocked_thread, lookup)->resumed);
}

static void block_for_log(struct tree *tree, const struct uuid *topic_id, int32_t index,
                          bool (*gives_up)(const struct partition *replica))
{
    struct blocked_thread blocked = {0};
    struct partition *replica;
    (void)sem_init(&blocked.resumed, 0, 0);
    while ((replica = partition_table_find_id(tree->broker->partitions, topic_id, index)) != NULL &&
           !gives_up(replica) &&
           partition_await_stored(replica, &blocked.lookup) == ERROR_PENDING) {
        (void)log_lookup_wait(&blocked.lookup, tree_executor(tree), thread_resume);
        monitor_leave(tree->monitor);
        while (sem_wait(&blocked.resumed) != 0)
            continue; /* A signal. */
        monitor_enter(tree->monitor);
    }
    (void)sem_destroy(&blocked.resumed);
}

void tree_block_for_log(struct tree *tree, const struct uuid *topic_id, int32_t index)
{
    block_for_log(tree, topic_id, index, partition_asks_replicas);
}

/* ---- the hand-over ---- */

/* The thread that takes a mount over also serves the timers and the other nodes. */
static bool needs_this_thread(const struct partition *replica)
{
    return partition_asks_replicas(replica) || partition_is_being_patched(replica);
}

/* A replica that is behind gets the anchor's record from another one. */
static bool has_other_replicas(struct tree *tree, const struct uuid *topic_id, int32_t index)
{
    struct catalog_partition partition;
    const struct catalog *catalog = tree->broker->catalog;
    const struct catalog_topic *topic = catalog_held_find_id(catalog, topic_id);
    return topic != NULL && catalog_partition_find(catalog, topic, index, &partition) &&
           partition.replica_count > 1;
}

void sources_anchor_resume(struct tree *tree, const struct uuid *topic_id, int32_t index,
                           int64_t offset, uint64_t text)
{
    struct log *log;
    block_for_log(tree, topic_id, index, needs_this_thread);
    struct partition *replica = partition_table_find_id(tree->broker->partitions, topic_id, index);
    if (replica == NULL || has_other_replicas(tree, topic_id, index) ||
        needs_this_thread(replica) ||
        (partition_log(replica, &log) == ERROR_NONE && log_end_offset(log) >= offset))
        (void)remote_seed(tree, topic_id, index, offset, text);
}
