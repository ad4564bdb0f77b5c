/* SPDX-License-Identifier: Apache-2.0 */
/* What goes into the trash, and when it is deleted for good. */
#include "handle/topics/trash.h"

#include "base/assertion.h"
#include "base/future_stamps.h"
#include "base/memory.h"
#include "base/report.h"
#include "catalog/restoring.h"
#include "handle/cluster/cluster_view.h"
#include "handle/cluster/disk_level.h"
#include "handle/proposal.h"
#include "handle/request.h"

#include <stdio.h>

enum {
    LOOK_MS = 500,
    /* Files are removed in a while: until then the disk does not show what was deleted. */
    ROOM_REST_MS = 3000,
    /* Groups are loaded meanwhile: those that are not keep the offsets of what is deleted, and a
     * new topic of the name would meet them. */
    BEGINNING_MS = 10000,
    /* The trash may hold so many even in a cluster that is at its limit. */
    PARTITIONS_GRANTED = 2000,
    GUESSED_RECORD_BYTES = 200,
    USERS_MAX = 64, /* More users than these count as one. */
    REASON_BYTES = DELETER_BYTES + 200,
};

/* A disk has room while so much is free: a fast producer needs a while to fill it. */
#define ROOM_BYTES (UINT64_C(1) << 30)
enum { ROOM_PART_OF_SMALL_DISK = 20 };

/* A user needs a while to notice a wrong deletion. For so long a topic stays in the trash until
 * only a part of that room is left, or the disk is full. */
enum { FRESH_MS = 3600000, FRESH_ROOM_PART = 4 };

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

int64_t trash_retention_ms(const struct broker *broker)
{
    return config_node_number(broker->config, "topicfs.trash.retention.ms");
}

const char *trash_deleter(const struct request *request, char out[DELETER_BYTES])
{
    const struct requester *by = &request->requester;
    char client[128], host[64];
    if (slice_is_null(by->program))
        (void)snprintf(
            out, DELETER_BYTES, "%s of client \"%s\" at %s", request->api->name,
            report_escape(by->client_id.data, by->client_id.size, client, sizeof client),
            report_escape(by->client_host.data, by->client_host.size, host, sizeof host));
    else
        (void)snprintf(out, DELETER_BYTES, "%.*s", SLICE_PRINT(by->program));
    /* The description of a program names its user already. */
    if (slice_is_null(by->program) && by->principal.size > 0 &&
        !slice_equals_text(by->principal, "User:ANONYMOUS"))
        (void)snprintf(
            out + strlen(out), DELETER_BYTES - strlen(out), " as %s",
            report_escape(by->principal.data, by->principal.size, client, sizeof client));
    return out;
}

bool trash_takes(const struct broker *broker, const struct catalog_topic *topic)
{
    return topic->deleted_ms == 0 && !topic->internal && trash_retention_ms(broker) > 0 &&
           !topic_was_never_written(broker, topic);
}

int64_t trash_until_ms(const struct broker *broker, const struct catalog_topic *topic)
{
    int64_t until_ms;
    return __builtin_add_overflow(topic->deleted_ms, trash_retention_ms(broker), &until_ms)
               ? INT64_MAX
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
    char reason[REASON_BYTES];
};

static void future_stamps_find(struct trash_keeper *keeper)
{
    struct executor *executor = keeper->broker->executor;
    struct future_stamps found = {.limit_ms = future_stamps_limit_ms(executor)};
    catalog_for_trash(topic, keeper->broker->catalog)
        found.mark += future_stamps_mark(found.limit_ms, topic->deleted_ms);
    future_stamps_update(&keeper->future, executor, found.limit_ms, found.mark);
}

static int64_t deleted_ms_of(const struct trash_keeper *keeper, const struct catalog_topic *topic)
{
    return future_stamps_correct(&keeper->future, keeper->broker->executor, topic->deleted_ms);
}

static bool is_older(const struct trash_keeper *keeper, const struct catalog_topic *topic,
                     const struct catalog_topic *other)
{
    return other == NULL || deleted_ms_of(keeper, topic) < deleted_ms_of(keeper, other);
}

static const struct catalog_topic *find_oldest(const struct trash_keeper *keeper)
{
    const struct catalog_topic *oldest = NULL;
    catalog_for_trash(topic, keeper->broker->catalog)
        if (is_older(keeper, topic, oldest))
            oldest = topic;
    return oldest;
}

/* ---- making room ---- */

/* The part of trash_deleter's text that all deletions of one user have in common: a client's login
 * or else its host, or a program's user without its process. */
static struct slice user_of(const struct catalog_topic *topic)
{
    const char *by = topic->deleted_by, *quote = strrchr(by, '"');
    const char *login = strstr(by, " as User:"), *program = strstr(by, " of ");
    if (login != NULL)
        return slice_of(login + strlen(" as "));
    if (quote != NULL && strncmp(quote, "\" at ", strlen("\" at ")) == 0)
        return slice_of(quote + strlen("\" at "));
    by = program == NULL ? by : program + strlen(" of ");
    return slice_from(by, strcspn(by, ","));
}

/* 0: this node has no replica. The size of a log that is not open is guessed. */
static int64_t bytes_here(const struct broker *broker, const struct catalog_topic *topic)
{
    int64_t bytes = 0;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        struct partition *local = partition_table_find_id(broker->partitions, &topic->id, i);
        struct partition_glance glance;
        if (local == NULL)
            continue;
        partition_glance(local, &glance);
        int64_t records = glance.high_watermark - glance.log_start_offset;
        if (glance.size_bytes < 0 && records > 0)
            bytes += (records < INT32_MAX ? records : INT32_MAX) * GUESSED_RECORD_BYTES;
        bytes += glance.size_bytes > 0 ? glance.size_bytes : 1;
    }
    return bytes;
}

static int64_t partitions_of(const struct broker *broker, const struct catalog_topic *topic)
{
    (void)broker;
    return topic->partition_count;
}

struct shares {
    const struct trash_keeper *keeper;
    int64_t (*weigh)(const struct broker *broker, const struct catalog_topic *topic);
    struct user_share {
        struct slice user;
        int64_t weight;
        const struct catalog_topic *oldest;
    } each[USERS_MAX];
    uint32_t count;
};

static void share_add(struct shares *shares, const struct catalog_topic *topic)
{
    int64_t weight = shares->weigh(shares->keeper->broker, topic);
    struct slice user = user_of(topic);
    if (weight == 0)
        return;
    uint32_t at = 0;
    while (at < shares->count && at < USERS_MAX - 1 && !slice_equals(shares->each[at].user, user))
        at++;
    struct user_share *share = &shares->each[at];
    shares->count += at == shares->count;
    share->user = user;
    share->weight += weight;
    if (is_older(shares->keeper, topic, share->oldest))
        share->oldest = topic;
}

/* One user's clean-up must not push out what another has deleted by mistake. NULL: no topic in the
 * trash takes any of what is short. */
static const struct catalog_topic *find_fairest(struct trash_keeper *keeper, const char *shortage,
                                                int64_t (*weigh)(const struct broker *broker,
                                                                 const struct catalog_topic *topic))
{
    struct shares shares = {.keeper = keeper, .weigh = weigh};
    catalog_for_trash(topic, keeper->broker->catalog)
        share_add(&shares, topic);
    const struct user_share *most = &shares.each[0];
    for (uint32_t i = 1; i < shares.count; i++) {
        const struct user_share *share = &shares.each[i];
        if (share->weight > most->weight ||
            (share->weight == most->weight && is_older(keeper, share->oldest, most->oldest)))
            most = share;
    }
    if (most->oldest != NULL)
        (void)snprintf(keeper->reason, sizeof keeper->reason,
                       "room was needed: %s, and the topics that %.*s deleted took the most",
                       shortage, SLICE_PRINT(user_of(most->oldest)));
    return most->oldest;
}

/* A deleted partition costs the memory of any other, so the limit that bounds those bounds it too.
 * It holds no descriptor while it is idle. */
static bool lacks_partitions(const struct broker *broker)
{
    int64_t most = config_node_number(broker->config, "topicfs.partitions.max");
    int64_t deleted = catalog_trash_partition_count(broker->catalog);
    return most >= 0 && deleted > PARTITIONS_GRANTED && catalog_trash_count(broker->catalog) > 1 &&
           deleted + catalog_partition_count(broker->catalog) > most;
}

static uint64_t room_needed(uint64_t total_bytes)
{
    uint64_t needed = total_bytes / ROOM_PART_OF_SMALL_DISK;
    return needed < ROOM_BYTES ? needed : ROOM_BYTES;
}

static bool is_short_of_room(uint64_t total_bytes, uint64_t free_bytes)
{
    return free_bytes < room_needed(total_bytes);
}

static bool lacks_room(const struct broker *broker)
{
    struct storage_space space;
    return broker->storage != NULL && storage_space(broker->storage, &space) == ERROR_NONE &&
           is_short_of_room(space.total_bytes, space.free_bytes);
}

static bool node_lacks_room(const struct broker *broker, int32_t node_id)
{
    struct cluster_node_view view;
    if (node_id == broker->node_id)
        return lacks_room(broker);
    return broker->cluster_view != NULL &&
           cluster_view_node(broker->cluster_view, node_id, &view) &&
           view.report.disk_total_bytes > 0 &&
           is_short_of_room((uint64_t)view.report.disk_total_bytes,
                            (uint64_t)view.report.disk_free_bytes);
}

bool trash_would_keep(const struct broker *broker, const struct catalog_topic *topic)
{
    struct catalog_partition partition;
    for (int32_t i = 0; catalog_partition_find(broker->catalog, topic, i, &partition); i++) {
        for (uint32_t k = 0; k < partition.replica_count; k++) {
            if (node_lacks_room(broker, partition.replicas[k]))
                return false;
        }
    }
    return trash_takes(broker, topic);
}

/* ---- the keeper ---- */

/* The disk is short of room. Whether the topic stays all the same. */
static bool is_spared(const struct trash_keeper *keeper, const struct catalog_topic *topic)
{
    const struct broker *broker = keeper->broker;
    struct storage_space space;
    return executor_expiry_clock_ms(broker->executor) - deleted_ms_of(keeper, topic) < FRESH_MS &&
           storage_space(broker->storage, &space) == ERROR_NONE &&
           space.free_bytes >= room_needed(space.total_bytes) / FRESH_ROOM_PART &&
           disk_level_of(space.total_bytes, space.free_bytes, DISK_FULL) != DISK_FULL;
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
        char shortage[64];
        (void)snprintf(shortage, sizeof shortage, "the disk of node %d was nearly full",
                       broker->node_id);
        const struct catalog_topic *topic = find_fairest(keeper, shortage, bytes_here);
        if (topic != NULL && !is_spared(keeper, topic))
            return topic;
    }
    const struct catalog_topic *topic = find_oldest(keeper);
    if (topic == NULL || broker_controller_id(broker) != broker->node_id ||
        executor_monotonic_ms(broker->executor) - keeper->began_ms < BEGINNING_MS)
        return NULL;
    (void)snprintf(keeper->reason, sizeof keeper->reason, "its time was over");
    if (executor_expiry_clock_ms(broker->executor) - deleted_ms_of(keeper, topic) >=
        trash_retention_ms(broker))
        return topic;
    return lacks_partitions(broker)
               ? find_fairest(keeper, "the cluster was beyond topicfs.partitions.max",
                              partitions_of)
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

struct trash_keeper *trash_keeper_new(struct broker *broker)
{
    struct trash_keeper *keeper = memory_new(sizeof *keeper);
    keeper->broker = broker;
    keeper->timer.fire = look;
    keeper->began_ms = executor_monotonic_ms(broker->executor);
    keeper->watcher = (struct catalog_watcher){
        .follows_trash = true, .topic_deleted = topic_deleted, .applied = applied};
    catalog_watch(broker->catalog, &keeper->watcher);
    look_again(keeper, LOOK_MS);
    return keeper;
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
