/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a copying for each closed partition that the catalog has this node lead. */
#include "base/assertion.h"
#include "catalog/restoring.h"
#include "mirror/copy/copying.h"
#include "mirror/exposure.h"

#include <stdio.h>

/* So many further producers may appear on the source before the next proposal. */
enum { PRODUCER_ID_LEAD = 100000 };
/* Higher ids are random ones, or hidden by a restore. Counting never reaches them. */
#define COUNTED_PRODUCER_ID_MAX (INT64_C(1) << 56)

/* ---- producer ids ---- */

static void producer_ids_raised(struct proposal *proposal)
{
    struct mirror_copier *copier =
        container_of(proposal, struct mirror_copier, producer_ids.proposal);
    if (proposal->outcome.error == ERROR_NONE)
        copier->producer_ids.raised = copier->producer_ids.proposed;
    copier->producer_ids.proposed = 0;
}

bool copier_reserve_producer_id(struct mirror_copier *copier, int64_t producer_id)
{
    if (producer_id < copier->producer_ids.raised || producer_id > COUNTED_PRODUCER_ID_MAX)
        return true;
    if (copier->producer_ids.proposed != 0)
        return false;
    copier->producer_ids.proposed = producer_id + PRODUCER_ID_LEAD;
    copier->producer_ids.proposal.done = producer_ids_raised;
    struct catalog_command command =
        catalog_producer_ids_command(copier->broker->node_id, copier->producer_ids.proposed);
    proposal_start(copier->broker, &command, COPYING_PROPOSAL_MS, &copier->producer_ids.proposal);
    return false;
}

/* ---- mirrors ---- */

/* True: the definition has changed, or whether the mirror may copy. */
static bool feed_read(struct mirror_copier *copier, struct mirror_feed *feed)
{
    struct mirror_definition definition;
    if (!mirror_definition_find(copier->broker->catalog, feed->name, &definition))
        definition = (struct mirror_definition){.is_paused = true};
    bool runs = !definition.is_paused && mirror_exposing_broker(copier->broker, &definition) < 0;
    if (feed->is_running == runs && feed->bytes_per_second == definition.bytes_per_second &&
        strcmp(feed->client, definition.client) == 0 &&
        strcmp(feed->cluster_id, definition.cluster_id) == 0)
        return false;
    feed->is_running = runs;
    feed->bytes_per_second = definition.bytes_per_second;
    feed->paid_ns = 0;
    memcpy(feed->client, definition.client, sizeof feed->client);
    memcpy(feed->cluster_id, definition.cluster_id, sizeof feed->cluster_id);
    return true;
}

static struct mirror_feed *feed_take(struct mirror_copier *copier,
                                     const char name[MIRROR_NAME_BYTES])
{
    list_each(struct mirror_feed, feed, &copier->feeds, link) {
        if (strcmp(feed->name, name) == 0) {
            feed->users++;
            return feed;
        }
    }
    struct mirror_feed *feed = memory_new(sizeof *feed);
    feed->users = 1;
    memcpy(feed->name, name, sizeof feed->name);
    (void)feed_read(copier, feed);
    list_push(&copier->feeds, &feed->link);
    return feed;
}

void copier_release_feed(struct mirror_feed *feed)
{
    if (feed == NULL || --feed->users > 0)
        return;
    list_remove(&feed->link);
    memory_free(feed);
}

static void change(struct copying *copying)
{
    copying->has_changed = true;
    puller_leave(copying);
    route_release(copying);
    copying_step_soon(copying);
}

static void feeds_follow(struct mirror_copier *copier)
{
    list_each(struct mirror_feed, feed, &copier->feeds, link) {
        if (!feed_read(copier, feed))
            continue;
        for (struct copying *copying = copier->copyings; copying != NULL;
             copying = copying->hh.next)
            if (copying->feed == feed)
                change(copying);
    }
}

/* ---- partitions ---- */

struct copying *copier_find(struct mirror_copier *copier, struct uuid topic_id, int32_t partition)
{
    struct catalog_partition_name name = {topic_id, partition};
    struct copying *copying;
    _Static_assert(sizeof name == sizeof topic_id + sizeof partition, "a key has no padding");
    HASH_FIND(hh, copier->copyings, &name, sizeof name, copying);
    return copying;
}

static struct copying *copying_add(struct mirror_copier *copier, struct catalog_partition_name name)
{
    struct copying *copying = memory_new(sizeof *copying);
    copying->name = name;
    copying->copier = copier;
    copying_init(copying);
    HASH_ADD(hh, copier->copyings, name, sizeof name, copying);
    if (copying->hh.tbl != NULL)
        return copying;
    memory_free(copying);
    return NULL;
}

void copier_remove(struct copying *copying)
{
    HASH_DEL(copying->copier->copyings, copying);
    copier_release_feed(copying->feed);
    memory_free(copying);
}

static void dismiss(struct copying *copying)
{
    if (copying == NULL)
        return;
    copying->is_wanted = false;
    copying->rewound_ms = 0;
    change(copying);
}

static void partition_follow(struct mirror_copier *copier, const struct catalog_topic *topic,
                             int32_t index)
{
    const struct catalog *catalog = copier->broker->catalog;
    struct copying *copying = copier_find(copier, topic->id, index);
    struct catalog_partition known;
    struct mirrored_topic mirrored;
    if (!catalog_partition_find(catalog, topic, index, &known) ||
        known.leader != copier->broker->node_id ||
        !mirrored_topic_find(catalog, &topic->id, &mirrored) ||
        !mirrored_is_closed(catalog, &topic->id, index)) {
        dismiss(copying);
        return;
    }
    if (copying == NULL)
        copying = copying_add(copier, (struct catalog_partition_name){topic->id, index});
    if (copying == NULL) {
        executor_timer_start(copier->broker->executor, &copier->retry_timer, COPYING_POLL_MS);
        return;
    }
    struct mirror_feed *feed = feed_take(copier, mirrored.mirror);
    struct mirrored_partition noted = mirrored_partition_of(catalog, &topic->id, index);
    if (!copying->is_wanted || copying->feed != feed ||
        copying->leader_epoch != known.leader_epoch || copying->mirrored.turn != mirrored.turn ||
        copying->noted.state != noted.state ||
        (noted.state == MIRRORED_REWINDING && (copying->noted.offset != noted.offset ||
                                               strcmp(copying->noted.remark, noted.remark) != 0)) ||
        copying->mirrored.is_switched != mirrored.is_switched)
        change(copying);
    if (noted.state != MIRRORED_REWINDING)
        copying->rewound_ms = 0;
    copier_release_feed(copying->feed);
    copying->feed = feed;
    copying->is_wanted = true;
    copying->leader_epoch = known.leader_epoch;
    copying->created_ms = topic->created_ms;
    copying->mirrored = mirrored;
    copying->noted = noted;
    (void)snprintf(copying->topic, sizeof copying->topic, "%s", topic->name);
    copying_step_soon(copying);
}

static void topic_follow(struct mirror_copier *copier, const struct catalog_topic *topic)
{
    if (copier->copyings == NULL &&
        catalog_note_find(copier->broker->catalog, mirrored_note(&topic->id, -1)) == NULL)
        return;
    for (uint32_t i = 0; i < topic->partition_count; i++)
        partition_follow(copier, topic, (int32_t)i);
}

/* ---- the catalog ---- */

static struct mirror_copier *copier_of(struct catalog_watcher *watcher)
{
    return container_of(watcher, struct mirror_copier, watcher);
}

static void topic_changed(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    topic_follow(copier_of(watcher), topic);
}

static void partitions_changed(struct catalog_watcher *watcher, const struct catalog_topic *topic,
                               const int32_t *indexes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        partition_follow(copier_of(watcher), topic, indexes[i]);
}

static void topic_deleted(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++)
        dismiss(copier_find(copier_of(watcher), topic->id, (int32_t)i));
}

static void config_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                           struct slice name)
{
    struct mirror_copier *copier = copier_of(watcher);
    struct catalog_note note;
    if (resource == CATALOG_RESOURCE_ACL)
        feeds_follow(copier);
    if (resource != CATALOG_RESOURCE_NOTE || !catalog_note_of_name(name, &note))
        return;
    const struct catalog_topic *topic =
        catalog_topic_find_id(copier->broker->catalog, &note.topic_id);
    if (topic == NULL)
        feeds_follow(copier);
    else if (note.partition < 0)
        topic_follow(copier, topic);
    else
        partition_follow(copier, topic, note.partition);
}

/* A node that begins or ceases to enforce the access rules registers again. */
static void nodes_changed(struct catalog_watcher *watcher)
{
    feeds_follow(copier_of(watcher));
}

static void all_follow(struct timer *timer)
{
    struct mirror_copier *copier = container_of(timer, struct mirror_copier, retry_timer);
    catalog_for_topics(topic, copier->broker->catalog)
        topic_follow(copier, topic);
}

/* ---- the part ---- */

static void copier_make(struct mirrors *mirrors)
{
    struct mirror_copier *copier = mirrors->copier = memory_new(sizeof *copier);
    *copier = (struct mirror_copier){.mirrors = mirrors,
                                     .broker = mirrors->broker,
                                     .watcher = {.topic_changed = topic_changed,
                                                 .partitions_changed = partitions_changed,
                                                 .topic_deleted = topic_deleted,
                                                 .config_changed = config_changed,
                                                 .nodes_changed = nodes_changed},
                                     .retry_timer.fire = all_follow};
    list_init(&copier->feeds);
    list_init(&copier->pullers);
}

static void copier_start(struct mirrors *mirrors)
{
    struct mirror_copier *copier = mirrors->copier;
    if (copier->is_watching || copier->broker->only_reads)
        return;
    copier->is_watching = true;
    catalog_watch(copier->broker->catalog, &copier->watcher);
    all_follow(&copier->retry_timer);
}

static void copier_stop(struct mirrors *mirrors)
{
    struct mirror_copier *copier = mirrors->copier;
    if (copier == NULL || !copier->is_watching)
        return;
    copier->is_watching = false;
    catalog_unwatch(copier->broker->catalog, &copier->watcher);
    executor_timer_stop(copier->broker->executor, &copier->retry_timer);
    for (struct copying *copying = copier->copyings; copying != NULL; copying = copying->hh.next)
        dismiss(copying);
    pullers_stop(copier);
}

static bool copier_idle(const struct mirrors *mirrors)
{
    const struct mirror_copier *copier = mirrors->copier;
    return copier == NULL || (copier->copyings == NULL && copier->puller_count == 0 &&
                              copier->producer_ids.proposed == 0);
}

static void copier_free(struct mirrors *mirrors)
{
    ASSERT(copier_idle(mirrors));
    memory_free(mirrors->copier);
    mirrors->copier = NULL;
}

const struct mirror_part mirror_copier_part = {.make = copier_make,
                                               .start = copier_start,
                                               .stop = copier_stop,
                                               .idle = copier_idle,
                                               .free = copier_free};
