/* SPDX-License-Identifier: Apache-2.0 */
/* What goes into the trash, and when it is deleted for good. */
#include "handle/topics/trash.h"

#include "base/assertion.h"
#include "base/future_stamps.h"
#include "base/memory.h"
#include "catalog/restoring.h"
#include "handle/cluster/cluster_view.h"
#include "handle/proposal.h"

enum {
    LOOK_MS = 500,
    /* Files are removed in a while: until then the disk does not show what was deleted. */
    ROOM_REST_MS = 3000,
    /* Groups are loaded meanwhile: those that are not keep the offsets of what is deleted, and a
     * new topic of the name would meet them. */
    BEGINNING_MS = 10000,
    /* Tests and stream programs delete topics by the thousand. */
    PARTITIONS_MAX = 2000
};

/* A disk has room while so much is free: a fast producer needs a while to fill it. */
#define ROOM_BYTES (UINT64_C(1) << 30)
enum { ROOM_PART_OF_SMALL_DISK = 20 };

/* ---- what goes in ---- */

static bool is_in_sync(const struct catalog_partition *partition, int32_t node_id)
{
    for (uint32_t i = 0; i < partition->isr_count; i++) {
        if (partition->isr[i] == node_id)
            return true;
    }
    return false;
}

/* An in-sync replica has every committed record. Where this node has none, there may be records. */
bool topic_was_never_written(const struct broker *broker, const struct catalog_topic *topic)
{
    if (!partition_table_is_leased(broker->partitions))
        return false;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        struct catalog_partition known;
        struct partition_offsets offsets;
        struct partition *local = partition_table_find_id(broker->partitions, &topic->id, i);
        if (local == NULL || !catalog_partition_find(broker->catalog, topic, i, &known) ||
            !is_in_sync(&known, broker->node_id))
            return false;
        if (partition_has_log(local) &&
            (partition_offsets(local, &offsets) != ERROR_NONE || offsets.log_end_offset > 0))
            return false;
    }
    return true;
}

static int64_t retention_ms(const struct broker *broker)
{
    return config_node_number(broker->config, "topicfs.trash.retention.ms");
}

bool trash_takes(const struct broker *broker, const struct catalog_topic *topic)
{
    return catalog_level(broker->catalog) >= CATALOG_LEVEL_TRASH && topic->deleted_ms == 0 &&
           !topic->internal && retention_ms(broker) > 0 && !topic_was_never_written(broker, topic);
}

int64_t trash_until_ms(const struct broker *broker, const struct catalog_topic *topic)
{
    int64_t until_ms;
    return __builtin_add_overflow(topic->deleted_ms, retention_ms(broker), &until_ms) ? INT64_MAX
                                                                                      : until_ms;
}

/* ---- what goes out ---- */

struct trash_keeper {
    struct broker *broker;
    struct catalog_watcher watcher;
    struct timer timer; /* Runs while there is something in the trash. */
    bool looking;
    bool proposing;
    bool stopped;
    int64_t began_ms;
    int64_t room_rests_until_ms;
    struct future_stamps future;
    struct proposal proposal;
    char name[TOPIC_NAME_BYTES_MAX + 1]; /* Of the topic that is proposed. */
    const char *reason;
};

static bool mark_add(void *context, const struct catalog_topic *topic)
{
    struct future_stamps *found = context;
    found->mark += future_stamps_mark(found->limit_ms, topic->deleted_ms);
    return true;
}

static void future_stamps_find(struct trash_keeper *keeper)
{
    struct executor *executor = keeper->broker->executor;
    struct future_stamps found = {.limit_ms = future_stamps_limit_ms(executor)};
    catalog_trash_each(keeper->broker->catalog, mark_add, &found);
    future_stamps_update(&keeper->future, executor, found.limit_ms, found.mark);
}

static int64_t deleted_ms_of(const struct trash_keeper *keeper, const struct catalog_topic *topic)
{
    return future_stamps_correct(&keeper->future, keeper->broker->executor, topic->deleted_ms);
}

struct oldest {
    const struct trash_keeper *keeper;
    bool is_here; /* Only one that this node has a replica of. */
    const struct catalog_topic *topic;
};

static bool is_here(const struct broker *broker, const struct catalog_topic *topic)
{
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        if (partition_table_find_id(broker->partitions, &topic->id, i) != NULL)
            return true;
    }
    return false;
}

static bool consider(void *context, const struct catalog_topic *topic)
{
    struct oldest *oldest = context;
    if ((oldest->topic == NULL ||
         deleted_ms_of(oldest->keeper, topic) < deleted_ms_of(oldest->keeper, oldest->topic)) &&
        (!oldest->is_here || is_here(oldest->keeper->broker, topic)))
        oldest->topic = topic;
    return true;
}

static const struct catalog_topic *find_oldest(const struct trash_keeper *keeper, bool here)
{
    struct oldest oldest = {.keeper = keeper, .is_here = here};
    catalog_trash_each(keeper->broker->catalog, consider, &oldest);
    return oldest.topic;
}

static bool lacks_room(const struct broker *broker)
{
    struct storage_space space;
    if (broker->storage == NULL || storage_space(broker->storage, &space) != ERROR_NONE)
        return false;
    uint64_t needed = space.total_bytes / ROOM_PART_OF_SMALL_DISK;
    return space.free_bytes < (needed < ROOM_BYTES ? needed : ROOM_BYTES);
}

/* NULL: nothing is due. */
static const struct catalog_topic *find_due(struct trash_keeper *keeper)
{
    const struct broker *broker = keeper->broker;
    /* The restore would make the topic again, and might never get beyond that. */
    if (catalog_restore_closes_all(broker->catalog) || catalog_awaits_refill(broker->catalog))
        return NULL;
    if (executor_monotonic_ms(broker->executor) >= keeper->room_rests_until_ms &&
        lacks_room(broker)) {
        keeper->reason = "room was needed";
        const struct catalog_topic *topic = find_oldest(keeper, true);
        if (topic != NULL)
            return topic;
    }
    const struct catalog_topic *topic = find_oldest(keeper, false);
    if (topic == NULL || broker_controller_id(broker) != broker->node_id ||
        executor_monotonic_ms(broker->executor) - keeper->began_ms < BEGINNING_MS)
        return NULL;
    keeper->reason = "its time was over";
    if (executor_expiry_clock_ms(broker->executor) - deleted_ms_of(keeper, topic) >=
        retention_ms(broker))
        return topic;
    keeper->reason = "the trash was full";
    return catalog_trash_partition_count(broker->catalog) > PARTITIONS_MAX &&
                   catalog_trash_count(broker->catalog) > 1
               ? topic
               : NULL;
}

static void look_again(struct trash_keeper *keeper, int64_t delay_ms)
{
    keeper->looking = !keeper->stopped && catalog_trash_count(keeper->broker->catalog) > 0;
    if (keeper->looking)
        executor_timer_start(keeper->broker->executor, &keeper->timer, delay_ms);
}

static void deleted(struct proposal *proposal)
{
    struct trash_keeper *keeper = container_of(proposal, struct trash_keeper, proposal);
    bool done = proposal->outcome.error == ERROR_NONE;
    keeper->proposing = false;
    if (keeper->stopped)
        return;
    if (done)
        cluster_view_note(keeper->broker->cluster_view, "topic %s deleted for good: %s",
                          keeper->name, keeper->reason);
    look_again(keeper, done ? 0 : LOOK_MS);
}

static void room_rest(struct trash_keeper *keeper)
{
    keeper->room_rests_until_ms = executor_monotonic_ms(keeper->broker->executor) + ROOM_REST_MS;
}

/* Other nodes lack room too: what one has deleted is room for all. */
static void topic_deleted(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    struct trash_keeper *keeper = container_of(watcher, struct trash_keeper, watcher);
    if (topic->deleted_ms == 0)
        return;
    room_rest(keeper);
    /* The other topics with future times keep their age. */
    keeper->future.mark -= future_stamps_mark(keeper->future.limit_ms, topic->deleted_ms);
}

static void look(struct timer *timer)
{
    struct trash_keeper *keeper = container_of(timer, struct trash_keeper, timer);
    struct broker *broker = keeper->broker;
    future_stamps_find(keeper);
    const struct catalog_topic *topic = find_due(keeper);
    if (topic == NULL) {
        look_again(keeper, LOOK_MS);
        return;
    }
    struct catalog_command command = {
        .kind = CATALOG_TOPIC_DELETE, .topic_id = topic->id, .deleted_ms = topic->deleted_ms};
    room_rest(keeper);
    keeper->proposing = true;
    keeper->proposal.done = deleted;
    size_t size = strlen(topic->name) + 1;
    ASSERT(size <= sizeof keeper->name);
    memcpy(keeper->name, topic->name, size);
    proposal_start(broker, &command, PROPOSAL_WITHOUT_DEADLINE, &keeper->proposal);
}

static void applied(struct catalog_watcher *watcher, int64_t index)
{
    struct trash_keeper *keeper = container_of(watcher, struct trash_keeper, watcher);
    (void)index;
    if (!keeper->looking && !keeper->proposing)
        look_again(keeper, LOOK_MS);
}

enum error trash_keeper_new(struct broker *broker, struct trash_keeper **ret_keeper)
{
    struct trash_keeper *keeper = memory_allocate(sizeof *keeper);
    if (keeper == NULL)
        return ERROR_OUT_OF_MEMORY;
    keeper->broker = broker;
    keeper->timer.fire = look;
    keeper->began_ms = executor_monotonic_ms(broker->executor);
    keeper->watcher = (struct catalog_watcher){
        .follows_trash = true, .topic_deleted = topic_deleted, .applied = applied};
    catalog_watch(broker->catalog, &keeper->watcher);
    look_again(keeper, LOOK_MS);
    *ret_keeper = keeper;
    return ERROR_NONE;
}

void trash_keeper_stop(struct trash_keeper *keeper)
{
    if (keeper == NULL || keeper->stopped)
        return;
    keeper->stopped = true;
    catalog_unwatch(keeper->broker->catalog, &keeper->watcher);
    executor_timer_stop(keeper->broker->executor, &keeper->timer);
}

bool trash_keeper_idle(const struct trash_keeper *keeper)
{
    return keeper == NULL || !keeper->proposing;
}

void trash_keeper_free(struct trash_keeper *keeper)
{
    trash_keeper_stop(keeper);
    memory_free(keeper);
}
