/* SPDX-License-Identifier: Apache-2.0 */
/* Taking a picture: groups first and ends of partitions after them, so that a group that keeps up
 * is never ahead of the end. */
#include "page/picture.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/monitor.h"
#include "group/group.h"
#include "handle/broker.h"
#include "handle/cluster/quorum_describe.h"
#include "handle/groups/offset_names.h"
#include "page/health.h"
#include "page/remote.h"

#include <stdlib.h>
#include <time.h>

enum {
    PIECE_PARTITIONS = 500, /* Some 200 microseconds. */
    REST_NS = 50000,
    HEALTH_LINES = 50,
    EVENTS_SHOWN = 20,
    VOTERS_MAX = 64,
};

/* ---- pieces ---- */

/* False: the node stops, and there is nothing to look at any more. */
static bool enter(struct monitor *monitor, const struct broker *broker)
{
    if (monitor != NULL)
        monitor_enter(monitor);
    if (!broker->stopping)
        return true;
    if (monitor != NULL)
        monitor_leave(monitor);
    return false;
}

/* Rests a moment: a mutex goes to whoever asks first, not to who has waited. */
static void leave(struct monitor *monitor)
{
    const struct timespec rest = {.tv_nsec = REST_NS};
    if (monitor == NULL)
        return;
    monitor_leave(monitor);
    (void)clock_nanosleep(CLOCK_MONOTONIC, 0, &rest, NULL);
}

/* Room for `count` more elements of `size` bytes. */
static bool make_room(void **elements, uint32_t *room, uint32_t wanted, size_t size)
{
    if (wanted <= *room)
        return true;
    uint32_t larger = wanted < 16 ? 16 : wanted + wanted / 2;
    void *resized = memory_resize(*elements, larger * size);
    if (resized == NULL)
        return false;
    *elements = resized;
    *room = larger;
    return true;
}

/* ---- the node and the cluster ---- */

static void add_node(void *context, const struct catalog_node *node)
{
    struct picture *picture = context;
    struct picture_node *copy = &picture->nodes[picture->node_count++];
    *copy = (struct picture_node){.id = node->id,
                                  .host = arena_copy(&picture->arena, slice_of(node->host)),
                                  .port = node->port};
}

struct last_events {
    const struct cluster_event *each[EVENTS_SHOWN];
    uint32_t count;
};

static void keep_event(void *context, const struct cluster_event *event)
{
    struct last_events *last = context;
    last->each[last->count++ % EVENTS_SHOWN] = event;
}

static void add_events(struct picture *picture, const struct cluster_view *view)
{
    struct last_events last = {.count = 0};
    char when[TIME_TEXT_BYTES];
    cluster_view_event_each(view, keep_event, &last);
    for (uint32_t i = 0; i < last.count && i < EVENTS_SHOWN; i++) {
        const struct cluster_event *event = last.each[(last.count - 1 - i) % EVENTS_SHOWN];
        text_add(&picture->events, "%s %s\n", text_time(event->wall_clock_ms, when), event->text);
    }
}

/* Inside the monitor. */
static enum error take_cluster(struct picture *picture, struct broker *broker)
{
    const struct catalog *catalog = broker->catalog;
    struct quorum_voter voters[VOTERS_MAX];
    struct storage_space space;
    picture->node_id = broker->node_id;
    picture->controller_id = broker_controller_id(broker);
    picture->cluster_id = catalog_cluster_id(catalog);
    picture->term = catalog_applied_term(catalog);
    picture->applied_index = catalog_applied_index(catalog);
    picture->taken_ms = executor_wall_clock_ms(broker->executor);
    picture->voters = 1;
    if (broker->quorum_describe != NULL)
        picture->voters =
            broker->quorum_describe->ops->voters(broker->quorum_describe, voters, VOTERS_MAX);
    if (storage_space(broker->storage, &space) == ERROR_NONE) {
        picture->disk_total_bytes = space.total_bytes;
        picture->disk_free_bytes = space.free_bytes;
    }
    picture->nodes =
        arena_allocate_array(&picture->arena, catalog_node_count(catalog), sizeof *picture->nodes);
    if (picture->nodes == NULL)
        return ERROR_OUT_OF_MEMORY;
    catalog_node_each(catalog, add_node, picture);
    for (uint32_t i = 0; broker->cluster_view != NULL && i < picture->node_count; i++)
        (void)cluster_view_node(broker->cluster_view, picture->nodes[i].id,
                                &picture->nodes[i].view);
    if (broker->cluster_view != NULL) {
        cluster_view_partitions(broker->cluster_view, &picture->offline,
                                &picture->under_replicated);
        add_events(picture, broker->cluster_view);
    }
    return ERROR_NONE;
}

/* ---- groups ---- */

static void add_group(void *context, const struct group_view *group)
{
    struct picture *picture = context;
    picture->groups_failed =
        picture->groups_failed || !make_room((void **)&picture->groups, &picture->group_room,
                                             picture->group_count + 1, sizeof *picture->groups);
    if (picture->groups_failed)
        return;
    picture->groups[picture->group_count++] =
        (struct picture_group){.name = arena_copy(&picture->arena, group->group_id),
                               .state = group->state,
                               .member_count = group->member_count};
}

/* Inside the monitor. */
static enum error take_groups(struct picture *picture, struct broker *broker)
{
    if (broker->groups != NULL)
        group_each_unsorted(broker->groups, add_group, picture);
    return picture->groups_failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static int compare_groups(const void *left, const void *right)
{
    return slice_compare(((const struct picture_group *)left)->name,
                         ((const struct picture_group *)right)->name);
}

struct offsets_taking {
    const struct catalog *catalog;
    struct picture *picture;
    struct picture_group *group;
    struct slice topic; /* The last one copied. */
    bool failed;
};

static void add_offset(void *context, const struct group_offset *offset)
{
    struct offsets_taking *taking = context;
    struct picture_group *group = taking->group;
    struct slice name = offsets_topic_name(taking->catalog, offset->topic);
    if (slice_is_null(name))
        return;
    if (!slice_equals(taking->topic, name))
        taking->topic = arena_copy(&taking->picture->arena, name);
    taking->failed = taking->failed || slice_is_null(taking->topic) ||
                     !make_room((void **)&group->offsets, &group->offset_room,
                                group->offset_count + 1, sizeof *group->offsets);
    if (taking->failed)
        return;
    group->offsets[group->offset_count++] = (struct picture_offset){.topic = taking->topic,
                                                                    .partition = offset->partition,
                                                                    .committed = offset->offset,
                                                                    .lag = -1};
}

static int compare_offsets(const void *left, const void *right)
{
    const struct picture_offset *a = left, *b = right;
    int order = slice_compare(a->topic, b->topic);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

/* One stay a group. */
static enum error take_offsets(struct picture *picture, struct monitor *monitor,
                               struct broker *broker)
{
    for (uint32_t i = 0; i < picture->group_count; i++) {
        struct picture_group *group = &picture->groups[i];
        struct offsets_taking taking = {broker->catalog, .picture = picture, .group = group};
        if (slice_is_null(group->name))
            return ERROR_OUT_OF_MEMORY;
        if (!enter(monitor, broker))
            return ERROR_CLOSING;
        (void)group_offset_each_unsorted(broker->groups, group->name, add_offset, &taking);
        leave(monitor);
        if (taking.failed)
            return ERROR_OUT_OF_MEMORY;
        if (group->offset_count > 0)
            qsort(group->offsets, group->offset_count, sizeof *group->offsets, compare_offsets);
    }
    return ERROR_NONE;
}

/* ---- topics ---- */

static void see_replica(void *context, const struct partition_replica_view *view)
{
    int64_t *most = context;
    if (view->lag > *most)
        *most = view->lag;
}

static struct picture_partition partition_seen(struct broker *broker,
                                               const struct catalog_topic *topic,
                                               const struct catalog_partition *agreed)
{
    struct picture_partition seen = {
        .index = agreed->index,
        .leader = agreed->leader,
        .replicas = agreed->replica_count,
        .in_sync = agreed->isr_count,
        .is_preferred = agreed->replica_count > 0 && agreed->leader == agreed->replicas[0],
        .is_under_replicated = cluster_partition_under_replicated(agreed),
        .start_offset = -1,
        .high_watermark = -1,
        .size_bytes = -1,
        .replica_lag = -1,
    };
    struct partition *partition =
        partition_table_find(broker->partitions, slice_of(topic->name), agreed->index);
    struct partition_glance glance;
    if (partition == NULL)
        return seen;
    partition_glance(partition, &glance);
    partition_replica_each(partition, see_replica, &seen.replica_lag);
    seen.has_replica = true;
    seen.start_offset = glance.log_start_offset;
    seen.high_watermark = glance.high_watermark;
    seen.size_bytes = glance.size_bytes;
    return seen;
}

/* The topic behind the last one taken, or that one while it is not complete. */
static const struct catalog_topic *topic_next(struct picture *picture,
                                              const struct catalog *catalog)
{
    struct picture_topic *last =
        picture->topic_count == 0 ? NULL : &picture->topics[picture->topic_count - 1];
    const struct catalog_topic *topic;
    if (last != NULL) {
        topic = catalog_topic_find_id(catalog, &last->id);
        if (topic != NULL && last->partition_count < topic->partition_count)
            return topic;
    }
    topic = catalog_topic_next(catalog, last == NULL ? SLICE_NULL : last->name);
    if (topic != NULL)
        picture->topics[picture->topic_count++] =
            (struct picture_topic){.name = arena_copy(&picture->arena, slice_of(topic->name)),
                                   .id = topic->id,
                                   .first = picture->partition_count};
    return topic;
}

/* Inside the monitor, with room for PIECE_PARTITIONS more topics and partitions. `ret_more`: that
 * was not all. */
static enum error take_piece(struct picture *picture, struct broker *broker, bool *ret_more)
{
    for (uint32_t left = PIECE_PARTITIONS; left > 0;) {
        const struct catalog_topic *topic = topic_next(picture, broker->catalog);
        *ret_more = topic != NULL;
        if (topic == NULL)
            return ERROR_NONE;
        struct picture_topic *taken = &picture->topics[picture->topic_count - 1];
        if (slice_is_null(taken->name))
            return ERROR_OUT_OF_MEMORY;
        do {
            struct catalog_partition agreed = {.leader = -1};
            bool found = catalog_partition_find(broker->catalog, topic,
                                                (int32_t)taken->partition_count++, &agreed);
            ASSERT(found);
            struct picture_partition *seen = &picture->partitions[picture->partition_count++];
            *seen = partition_seen(broker, topic, &agreed);
            seen->topic = picture->topic_count - 1;
        } while (--left > 0 && taken->partition_count < topic->partition_count);
    }
    return ERROR_NONE;
}

static enum error take_topics(struct picture *picture, struct monitor *monitor,
                              struct broker *broker)
{
    enum error error = ERROR_NONE;
    for (bool more = true; more && error == ERROR_NONE;) {
        if (!make_room((void **)&picture->topics, &picture->topic_room,
                       picture->topic_count + PIECE_PARTITIONS, sizeof *picture->topics) ||
            !make_room((void **)&picture->partitions, &picture->partition_room,
                       picture->partition_count + PIECE_PARTITIONS, sizeof *picture->partitions))
            return ERROR_OUT_OF_MEMORY;
        if (!enter(monitor, broker))
            return ERROR_CLOSING;
        error = take_piece(picture, broker, &more);
        leave(monitor);
    }
    return error;
}

/* ---- lag ---- */

static int compare_topic(const void *name, const void *topic)
{
    return slice_compare(*(const struct slice *)name, ((const struct picture_topic *)topic)->name);
}

static struct picture_partition *partition_of(struct picture *picture,
                                              const struct picture_offset *offset)
{
    const struct picture_topic *topic =
        picture->topic_count == 0 ? NULL
                                  : bsearch(&offset->topic, picture->topics, picture->topic_count,
                                            sizeof *picture->topics, compare_topic);
    if (topic == NULL || offset->partition < 0 ||
        (uint32_t)offset->partition >= topic->partition_count)
        return NULL;
    return &picture->partitions[topic->first + (uint32_t)offset->partition];
}

static struct client_stat stat_of(const struct picture *picture,
                                  const struct picture_partition *partition, int64_t offset)
{
    return (struct client_stat){.topic_id = picture->topics[partition->topic].id,
                                .index = partition->index,
                                .places = {{.value = offset}}};
}

/* What only their leaders know. */
static enum error ask_leaders(struct picture *picture, struct monitor *monitor,
                              struct broker *broker, bool whole)
{
    struct client_stats stats;
    uint32_t count = 0;
    for (uint32_t i = 0; i < picture->partition_count; i++) {
        struct picture_partition *partition = &picture->partitions[i];
        partition->is_asked = (partition->is_asked || whole) && !partition->has_replica &&
                              partition->leader >= 0 && partition->leader != picture->node_id;
        count += partition->is_asked;
    }
    enum error error = client_stats_init(&stats, broker, SLICE_NULL, count);
    struct client_stat *stat = stats.each;
    for (uint32_t i = 0; i < picture->partition_count && error == ERROR_NONE; i++) {
        if (picture->partitions[i].is_asked)
            *stat++ = stat_of(picture, &picture->partitions[i], 0);
    }
    if (error == ERROR_NONE)
        error = remote_stats_take(&stats, monitor, broker);
    stat = stats.each;
    for (uint32_t i = 0; i < picture->partition_count && error == ERROR_NONE; i++) {
        struct picture_partition *partition = &picture->partitions[i];
        const struct text_stat_response_partition_answer *answer =
            partition->is_asked ? stat++->answer : NULL;
        if (answer == NULL)
            continue;
        partition->start_offset = answer->log_start_offset;
        partition->high_watermark = answer->high_watermark;
        partition->size_bytes = answer->log_size_bytes;
    }
    client_stats_done(&stats);
    return error;
}

/* Calls `each` for every committed offset whose partition there is. */
static void each_read(struct picture *picture,
                      void (*each)(struct picture_offset *, struct picture_partition *))
{
    for (uint32_t i = 0; i < picture->group_count; i++) {
        for (uint32_t k = 0; k < picture->groups[i].offset_count; k++) {
            struct picture_offset *offset = &picture->groups[i].offsets[k];
            struct picture_partition *partition = partition_of(picture, offset);
            if (partition != NULL)
                each(offset, partition);
        }
    }
}

static void want_end(struct picture_offset *offset, struct picture_partition *partition)
{
    (void)offset;
    partition->is_asked = true;
}

/* What retention has removed is no lag; a follower may know an older end than the group. */
static void fill_lag(struct picture_offset *offset, struct picture_partition *partition)
{
    if (partition->high_watermark < 0)
        return;
    int64_t from =
        offset->committed > partition->start_offset ? offset->committed : partition->start_offset;
    offset->lag = partition->high_watermark > from ? partition->high_watermark - from : 0;
    if (offset->lag > 0 && (partition->foremost == NULL || offset->lag < partition->foremost->lag))
        partition->foremost = offset;
}

/* Each probe costs the leader a read. So the first round probes one offset a partition, the one
 * with the least lag: if a record lies behind that, one lies behind all others too. */
static void choose_foremost(struct picture_offset *offset, struct picture_partition *partition)
{
    offset->probed = offset == partition->foremost ? partition : NULL;
}

static void choose_others(struct picture_offset *offset, struct picture_partition *partition)
{
    offset->probed = offset->lag > 0 && partition->foremost->lag == 0 ? partition : NULL;
}

/* Records of an open transaction, and those behind it, are lag although no reader gets them yet. */
static bool has_no_lag(const struct client_stat *stat)
{
    return client_stat_is_read_up(stat) &&
           stat->answer->last_stable_offset == stat->answer->high_watermark;
}

/* Transaction markers and aborted records are no lag, where nothing else is left to read. */
static enum error probe_lags(struct picture *picture, struct monitor *monitor,
                             struct broker *broker)
{
    struct client_stats stats;
    uint32_t count = 0;
    for (uint32_t i = 0; i < picture->group_count; i++) {
        for (uint32_t k = 0; k < picture->groups[i].offset_count; k++)
            count += picture->groups[i].offsets[k].probed != NULL;
    }
    enum error error = client_stats_init(&stats, broker, SLICE_NULL, count);
    struct client_stat *stat = stats.each;
    for (uint32_t i = 0; i < picture->group_count && error == ERROR_NONE; i++) {
        for (uint32_t k = 0; k < picture->groups[i].offset_count; k++) {
            const struct picture_offset *offset = &picture->groups[i].offsets[k];
            if (offset->probed != NULL)
                *stat++ = stat_of(picture, offset->probed, offset->committed);
        }
    }
    stats.place_count = 1;
    if (error == ERROR_NONE)
        error = remote_stats_take(&stats, monitor, broker);
    stat = stats.each;
    for (uint32_t i = 0; i < picture->group_count && error == ERROR_NONE; i++) {
        for (uint32_t k = 0; k < picture->groups[i].offset_count; k++) {
            struct picture_offset *offset = &picture->groups[i].offsets[k];
            if (offset->probed != NULL && has_no_lag(stat++))
                offset->lag = 0;
        }
    }
    client_stats_done(&stats);
    return error;
}

static enum error take_lags(struct picture *picture, struct monitor *monitor, struct broker *broker)
{
    each_read(picture, fill_lag);
    each_read(picture, choose_foremost);
    enum error error = probe_lags(picture, monitor, broker);
    each_read(picture, choose_others);
    return error == ERROR_NONE ? probe_lags(picture, monitor, broker) : error;
}

/* ---- all of it ---- */

static enum error take_health(struct picture *picture, struct broker *broker)
{
    health_write(&picture->health, broker, HEALTH_LINES);
    if (broker->no_mount != NULL && !broker->no_mount_is_fault)
        text_add(&picture->notes, "%s\n", broker->no_mount);
    return picture->notes.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

enum error picture_take(struct monitor *monitor, struct broker *broker, bool whole,
                        struct picture *ret_picture)
{
    static enum error (*const stays[])(struct picture *,
                                       struct broker *) = {take_cluster, take_health, take_groups};
    struct picture *picture = ret_picture;
    enum error error = ERROR_NONE;
    *picture = (struct picture){.node_count = 0};
    arena_init(&picture->arena, SIZE_MAX);
    for (size_t i = 0; i < sizeof stays / sizeof *stays && error == ERROR_NONE; i++) {
        if (!enter(monitor, broker))
            return ERROR_CLOSING;
        error = stays[i](picture, broker);
        leave(monitor);
    }
    if (error == ERROR_NONE)
        error = take_offsets(picture, monitor, broker);
    if (error == ERROR_NONE && whole)
        error = remote_groups_take(picture, monitor, broker);
    if (error == ERROR_NONE)
        error = take_topics(picture, monitor, broker);
    if (error != ERROR_NONE)
        return error;
    if (picture->group_count > 0)
        qsort(picture->groups, picture->group_count, sizeof *picture->groups, compare_groups);
    each_read(picture, want_end);
    error = ask_leaders(picture, monitor, broker, whole);
    if (error == ERROR_NONE)
        error = take_lags(picture, monitor, broker);
    return picture->health.failed || picture->events.failed ? ERROR_OUT_OF_MEMORY : error;
}

void picture_done(struct picture *picture)
{
    for (uint32_t i = 0; i < picture->group_count; i++)
        memory_free(picture->groups[i].offsets);
    memory_free(picture->groups);
    memory_free(picture->topics);
    memory_free(picture->partitions);
    text_done(&picture->health);
    text_done(&picture->notes);
    text_done(&picture->events);
    arena_done(&picture->arena);
    *picture = (struct picture){.node_count = 0};
}
