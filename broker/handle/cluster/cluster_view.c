/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster as its operator sees it, kept beside the catalog: what is remembered of nodes and
 * partitions is there to tell what changed.
 *
 *   topic_changed: leaders compared, counted --.
 *   nodes_changed: marked ---------------------+--> applied: one event a command and node */
#include "handle/cluster/cluster_view.h"

#include "base/assertion.h"
#include "handle/cluster/cluster_view_state.h"
#include "handle/cluster/guesses.h"

#include <stdarg.h>
#include <stdio.h>

enum { PARTITION_EVENTS_MAX = 10 /* Lines for one command. */ };

/* ---- events ---- */

void view_happened(struct cluster_view *view, struct cluster_happening *happening,
                   const char *format, ...)
{
    char text[CLUSTER_EVENT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    happening->text = text;
    cluster_events_add(&view->events, executor_wall_clock_ms(view->executor), text);
    list_each_safe(struct cluster_observer, observer, &view->observers, link)
        observer->happened(observer, happening);
}

void cluster_view_note(struct cluster_view *view, const char *format, ...)
{
    char text[CLUSTER_EVENT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    struct cluster_happening happening = {.kind = CLUSTER_NOTE, .node_id = -1};
    view_happened(view, &happening, "%s", text);
}

void cluster_view_event_each(const struct cluster_view *view,
                             void (*each)(void *context, const struct cluster_event *event),
                             void *context)
{
    cluster_events_each(&view->events, each, context);
}

void cluster_view_observe(struct cluster_view *view, struct cluster_observer *observer)
{
    list_push(&view->observers, &observer->link);
}

void cluster_view_unobserve(struct cluster_observer *observer)
{
    list_remove(&observer->link);
}

/* ---- partitions ---- */

static struct known_partition partition_now(const struct cluster_view *view,
                                            const struct catalog_partition *partition)
{
    return (struct known_partition){
        .leader = partition->leader,
        .recovering = partition->recovering,
        .reassigning = partition->adding_count > 0 || partition->removing_count > 0,
        .condition = partition->leader < 0                           ? PARTITION_LEADERLESS
                     : cluster_partition_under_replicated(partition) ? PARTITION_UNDER_REPLICATED
                                                                     : PARTITION_WELL,
        .since_ms = executor_wall_clock_ms(view->executor),
    };
}

/* With one line for each up to a bound, so that a command for thousands does not push everything
 * else out. */
static void partition_happened(struct cluster_view *view, enum cluster_event_kind kind,
                               const struct catalog_topic *topic,
                               const struct catalog_partition *partition, const char *what)
{
    if (++view->partition_events > PARTITION_EVENTS_MAX)
        return;
    char replicas[CATALOG_REPLICAS_MAX * 12] = "";
    size_t size = 0;
    for (uint32_t i = 0; i < partition->replica_count; i++)
        size += (size_t)snprintf(replicas + size, sizeof replicas - size, "%s%d", i == 0 ? "" : ",",
                                 partition->replicas[i]);
    struct cluster_happening happening = {.kind = kind,
                                          .node_id = partition->leader,
                                          .topic = topic->name,
                                          .partition = partition->index};
    view_happened(view, &happening, "%s/%d: %s, leader %d, replicas %s", topic->name,
                  partition->index, what, partition->leader, replicas);
}

static void compare_partition(struct cluster_view *view, const struct catalog_topic *topic,
                              const struct catalog_partition *partition,
                              struct known_partition *known)
{
    struct known_partition was = *known;
    *known = partition_now(view, partition);
    if (known->condition == was.condition)
        known->since_ms = was.since_ms;
    view->unwell -= was.condition != PARTITION_WELL;
    view->unwell += known->condition != PARTITION_WELL;
    if (known->leader != was.leader) {
        view->leaders_lost += known->leader < 0;
        view->leaders_moved += known->leader >= 0;
    }
    if (known->recovering && !was.recovering)
        partition_happened(view, CLUSTER_UNCLEAN_ELECTION, topic, partition,
                           "unclean election, committed records may be lost");
    if (known->reassigning && !was.reassigning)
        partition_happened(view, CLUSTER_REASSIGNMENT_STARTED, topic, partition,
                           "reassignment started");
    if (!known->reassigning && was.reassigning)
        partition_happened(view, CLUSTER_REASSIGNMENT_DONE, topic, partition, "reassignment ended");
}

static struct known_topic *topic_find(const struct cluster_view *view, const struct uuid *id)
{
    struct known_topic *known;
    HASH_FIND(hh, view->topics, id, sizeof *id, known);
    return known;
}

static uint32_t unwell_of(const struct known_topic *known)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < known->partition_count; i++)
        count += known->partitions[i].condition != PARTITION_WELL;
    return count;
}

static void topic_forget(struct cluster_view *view, struct known_topic *known)
{
    view->unwell -= unwell_of(known);
    HASH_DEL(view->topics, known);
    memory_free(known);
}

/* As it is now, with what was known of it in its place. NULL without memory: its changes are not
 * told until it changes again. */
static struct known_topic *topic_make(struct cluster_view *view, const struct catalog_topic *topic,
                                      struct known_topic *old)
{
    struct known_topic *known =
        memory_allocate(sizeof *known + topic->partition_count * sizeof(struct known_partition));
    if (known != NULL) {
        known->id = topic->id;
        known->partition_count = topic->partition_count;
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            struct catalog_partition partition;
            bool found = catalog_partition_find(view->catalog, topic, (int32_t)i, &partition);
            ASSERT(found);
            known->partitions[i] = old != NULL && i < old->partition_count
                                       ? old->partitions[i]
                                       : partition_now(view, &partition);
        }
    }
    if (old != NULL)
        topic_forget(view, old);
    if (known == NULL)
        return NULL;
    HASH_ADD(hh, view->topics, id, sizeof known->id, known);
    if (known->hh.tbl == NULL) {
        memory_free(known);
        return NULL;
    }
    view->unwell += unwell_of(known);
    return known;
}

static struct known_topic *topic_take(struct cluster_view *view, const struct catalog_topic *topic)
{
    struct known_topic *known = topic_find(view, &topic->id);
    if (known == NULL || known->partition_count != topic->partition_count)
        known = topic_make(view, topic, known);
    return known;
}

static void look_at(struct cluster_view *view, const struct catalog_topic *topic, int32_t index,
                    struct known_topic *known)
{
    struct catalog_partition partition;
    bool found = catalog_partition_find(view->catalog, topic, index, &partition);
    ASSERT(found);
    compare_partition(view, topic, &partition, &known->partitions[index]);
}

static void topic_changed(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    struct cluster_view *view = container_of(watcher, struct cluster_view, watcher);
    struct known_topic *known = topic_take(view, topic);
    for (uint32_t i = 0; known != NULL && i < topic->partition_count; i++)
        look_at(view, topic, (int32_t)i, known);
}

static void partitions_changed(struct catalog_watcher *watcher, const struct catalog_topic *topic,
                               const int32_t *indexes, uint32_t count)
{
    struct cluster_view *view = container_of(watcher, struct cluster_view, watcher);
    struct known_topic *known = topic_take(view, topic);
    for (uint32_t i = 0; known != NULL && i < count; i++)
        look_at(view, topic, indexes[i], known);
}

static void topic_deleted(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    struct cluster_view *view = container_of(watcher, struct cluster_view, watcher);
    struct known_topic *known = topic_find(view, &topic->id);
    if (known != NULL)
        topic_forget(view, known);
}

static void nodes_changed(struct catalog_watcher *watcher)
{
    container_of(watcher, struct cluster_view, watcher)->nodes_changed = true;
}

static void applied(struct catalog_watcher *watcher, int64_t index)
{
    struct cluster_view *view = container_of(watcher, struct cluster_view, watcher);
    guesses_drop(view);
    (void)index;
    if (view->nodes_changed)
        view_nodes_compare(view);
    view->nodes_changed = false;
    if (view->leaders_moved > 0 || view->leaders_lost > 0) {
        struct cluster_happening happening = {.kind = CLUSTER_LEADERS_MOVED,
                                              .node_id = -1,
                                              .leaders_moved = view->leaders_moved,
                                              .leaders_lost = view->leaders_lost};
        view_happened(view, &happening, "%u partitions have another leader, %u have none",
                      view->leaders_moved, view->leaders_lost);
    }
    view_leaders_told(view);
    if (view->trouble && view->unwell == 0) {
        view->trouble = false;
        cluster_view_note(view, "every partition has a leader and all its replicas in sync again");
    }
    if (view->partition_events > PARTITION_EVENTS_MAX)
        cluster_view_note(view, "and %u more partitions changed",
                          view->partition_events - PARTITION_EVENTS_MAX);
    view->partition_events = 0;
}

/* ---- counting ---- */

/* Replicas in the trash count too: operators remove a node when this number is 0. */
static void count_replicas(struct cluster_view *view, const struct catalog_partition *partition)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        struct known_node *node = view_node_find(view, partition->replicas[i]);
        if (node != NULL)
            node->replicas++;
    }
}

static void count_partition(struct cluster_view *view, const struct catalog_partition *partition)
{
    struct known_node *leader = view_node_find(view, partition->leader);
    if (leader != NULL)
        leader->leaders++;
    view->offline += partition->leader < 0;
    view->has_eligible = view->has_eligible || partition->elr_count > 0;
    view->under_replicated += cluster_partition_under_replicated(partition);
}

static void count_topic(struct cluster_view *view, const struct catalog_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct catalog_partition partition;
        bool found = catalog_partition_find(view->catalog, topic, (int32_t)i, &partition);
        ASSERT(found);
        count_replicas(view, &partition);
        if (topic->deleted_ms == 0)
            count_partition(view, &partition);
    }
}

void view_count(struct cluster_view *view)
{
    int64_t index = catalog_applied_index(view->catalog);
    if (view->counted_index == index)
        return;
    view->counted_index = index;
    view->offline = 0;
    view->has_eligible = false;
    view->under_replicated = 0;
    struct known_node *node;
    struct known_node *next;
    HASH_ITER(hh, view->nodes, node, next)
    {
        node->leaders = 0;
        node->replicas = 0;
    }
    catalog_for_held(topic, view->catalog)
        count_topic(view, topic);
}

void cluster_view_partitions(struct cluster_view *view, uint32_t *ret_offline,
                             uint32_t *ret_under_replicated)
{
    view_count(view);
    *ret_offline = view->offline;
    *ret_under_replicated = view->under_replicated;
}

bool cluster_view_has_eligible(struct cluster_view *view)
{
    view_count(view);
    return view->has_eligible;
}

int64_t cluster_view_unwell_since(const struct cluster_view *view, const struct uuid *topic_id,
                                  int32_t index)
{
    const struct known_topic *known = topic_find(view, topic_id);
    if (known == NULL || index < 0 || (uint32_t)index >= known->partition_count ||
        known->partitions[index].condition == PARTITION_WELL)
        return -1;
    return known->partitions[index].since_ms;
}

/* ---- life ---- */

/* False without memory. */
static bool take_up(struct cluster_view *view)
{
    catalog_for_nodes(node, view->catalog)
        if (view_node_make(view, node) == NULL)
            return false;
    catalog_for_topics(topic, view->catalog)
        if (topic_make(view, topic, NULL) == NULL)
            return false;
    return true;
}

enum error cluster_view_new(struct executor *executor, struct catalog *catalog,
                            struct cluster_view **ret_view)
{
    struct cluster_view *view = memory_new(sizeof *view);
    view->executor = executor;
    view->catalog = catalog;
    view->counted_index = -1;
    list_init(&view->observers);
    view->watcher = (struct catalog_watcher){.topic_changed = topic_changed,
                                             .partitions_changed = partitions_changed,
                                             .topic_deleted = topic_deleted,
                                             .nodes_changed = nodes_changed,
                                             .applied = applied};
    catalog_watch(catalog, &view->watcher);
    if (!take_up(view)) {
        cluster_view_free(view);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_view = view;
    return ERROR_NONE;
}

void cluster_view_free(struct cluster_view *view)
{
    if (view == NULL)
        return;
    catalog_unwatch(view->catalog, &view->watcher);
    view_nodes_free(view);
    guesses_drop(view);
    struct known_topic *topic;
    struct known_topic *next_topic;
    HASH_ITER(hh, view->topics, topic, next_topic) topic_forget(view, topic);
    cluster_events_done(&view->events);
    memory_free(view);
}
