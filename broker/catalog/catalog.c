/* SPDX-License-Identifier: Apache-2.0 */
/* Making a catalog, reading its image, watching it, proposing to it. */
#include "catalog/catalog.h"

#include "base/assertion.h"
#include "catalog/election.h"
#include "catalog/state.h"

#include <stdio.h>

enum error catalog_new(struct executor *executor, struct catalog **ret_catalog)
{
    struct catalog *catalog = memory_new(sizeof *catalog);
    enum error error = image_new(&catalog->image);
    if (error != ERROR_NONE) {
        memory_free(catalog);
        return error;
    }
    catalog->executor = executor;
    catalog->topics_version = 1;
    list_init(&catalog->watchers);
    *ret_catalog = catalog;
    return ERROR_NONE;
}

void catalog_free(struct catalog *catalog)
{
    if (catalog == NULL)
        return;
    ASSERT(list_empty(&catalog->watchers));
    claims_done(catalog);
    image_free(catalog->image);
    memory_free(catalog);
}

/* ---- reading ---- */

static const struct catalog_topic *topic_of(const struct topic_entry *entry)
{
    return entry == NULL ? NULL : &entry->topic;
}

const struct catalog_topic *catalog_topic_find(const struct catalog *catalog, struct slice name)
{
    return topic_of(image_topic_find(catalog->image, name));
}

const struct catalog_topic *catalog_topic_find_id(const struct catalog *catalog,
                                                  const struct uuid *id)
{
    const struct catalog_topic *topic = catalog_held_find_id(catalog, id);
    return topic != NULL && topic->deleted_ms == 0 ? topic : NULL;
}

const struct catalog_topic *catalog_held_find_id(const struct catalog *catalog,
                                                 const struct uuid *id)
{
    return topic_of(image_topic_find_id(catalog->image, id));
}

const struct catalog_topic *catalog_held_find_directory(const struct catalog *catalog,
                                                        struct slice directory)
{
    const struct topic_entry *apart = image_apart_find(catalog->image, directory);
    const struct catalog_topic *topic = catalog_topic_find(catalog, directory);
    if (apart != NULL)
        return &apart->topic;
    return topic != NULL && slice_equals_text(directory, topic->directory) ? topic : NULL;
}

static bool is_separator(uint8_t byte)
{
    return byte == '.' || byte == '_';
}

/* Skips the names behind `other` that differ from `name` at the same place. Names are ASCII. */
static uint32_t collision_candidate(const struct image *image, struct slice name, const char *other)
{
    uint8_t key[TOPIC_NAME_BYTES_MAX + 2];
    size_t at = 0;
    for (; at < name.size; at++) {
        key[at] = (uint8_t)other[at];
        if (key[at] != name.data[at] && !(is_separator(key[at]) && is_separator(name.data[at])))
            break;
    }
    uint8_t found = (uint8_t)other[at], wanted = at < name.size ? name.data[at] : 0;
    if (is_separator(wanted))
        wanted = found < '.' ? '.' : '_';
    key[at] = found < wanted ? (uint8_t)(wanted - 1) : UINT8_MAX;
    key[at + 1] = UINT8_MAX;
    return image_topic_after(image, slice_from(key, at + 2));
}

/* Only a name with '.' or '_' can collide. */
const struct catalog_topic *catalog_topic_colliding(const struct catalog *catalog,
                                                    struct slice name)
{
    if (memchr(name.data, '.', name.size) == NULL && memchr(name.data, '_', name.size) == NULL)
        return NULL;
    if (name.size > TOPIC_NAME_BYTES_MAX)
        return NULL;
    for (uint32_t i = 0; i < catalog->image->topics.count;) {
        const struct topic_entry *entry = image_topic_at(catalog->image, i);
        struct slice other = slice_of(entry->name);
        if (topic_name_collides(name, other) && !slice_equals(name, other))
            return &entry->topic;
        uint32_t next = collision_candidate(catalog->image, name, entry->name);
        i = next > i ? next : i + 1;
    }
    return NULL;
}

bool catalog_partition_find(const struct catalog *catalog, const struct catalog_topic *topic,
                            int32_t index, struct catalog_partition *ret_partition)
{
    (void)catalog;
    if (index < 0 || (uint32_t)index >= topic->partition_count)
        return false;
    partition_entry_read(partition_entry_at(topic_entry_of(topic), (uint32_t)index), index,
                         ret_partition);
    return true;
}

bool catalog_partition_is_held_without(const struct catalog *catalog,
                                       const struct catalog_partition *partition, int32_t node_id)
{
    struct election election = election_in(catalog->image);
    return election_held_without(&election, partition, node_id);
}

const struct catalog_topic *catalog_topic_next(const struct catalog *catalog, struct slice name)
{
    uint32_t at = image_topic_after(catalog->image, name);
    for (; at < catalog->image->topics.count; at++) {
        const struct catalog_topic *topic = &image_topic_at(catalog->image, at)->topic;
        if (topic->deleted_ms == 0)
            return topic;
    }
    return NULL;
}

uint32_t catalog_topic_count(const struct catalog *catalog)
{
    return catalog->image->topics.count - catalog->image->trash_count;
}

uint64_t catalog_topics_version(const struct catalog *catalog)
{
    return catalog->topics_version;
}

uint32_t catalog_partition_count(const struct catalog *catalog)
{
    return catalog->image->partition_count - catalog->image->trash_partition_count;
}

/* ---- the trash ---- */

const struct catalog_topic *catalog_trash_find(const struct catalog *catalog, struct slice name)
{
    return topic_of(image_trash_find(catalog->image, name));
}

const struct catalog_topic *catalog_trash_former(const struct catalog *catalog, struct slice name)
{
    char prefix[TRASH_NAME_BYTES_MAX + 1]; /* Up to the time. */
    const struct catalog_topic *found = NULL;
    if (catalog->image->trash_count == 0 || !topic_name_valid(name))
        return NULL;
    size_t size = trash_name_make(name, 1, prefix);
    while (prefix[size - 1] != '@')
        size--;
    catalog_for_trash(topic, catalog)
        if (strncmp(topic->name, prefix, size) == 0 &&
            (found == NULL || strcmp(topic->name, found->name) > 0))
            found = topic;
    return found;
}

uint32_t catalog_trash_count(const struct catalog *catalog)
{
    return catalog->image->trash_count;
}

uint32_t catalog_trash_partition_count(const struct catalog *catalog)
{
    return catalog->image->trash_partition_count;
}

uint32_t catalog_node_count(const struct catalog *catalog)
{
    return catalog->image->nodes.count;
}

const struct catalog_node *catalog_node_find(const struct catalog *catalog, int32_t id)
{
    return image_node_find(catalog->image, id);
}

const struct catalog_listener *catalog_listener_find(const struct catalog_node *node,
                                                     const char *name)
{
    for (uint32_t i = 0; i < node->listener_count; i++) {
        if (strcmp(node->listeners[i].name, name) == 0)
            return &node->listeners[i];
    }
    return NULL;
}

const struct catalog_node *catalog_node_step(const struct catalog *catalog, uint32_t *at)
{
    return *at < catalog->image->nodes.count ? image_node_at(catalog->image, (*at)++) : NULL;
}

const struct catalog_topic *catalog_held_step(const struct catalog *catalog, uint32_t *at)
{
    return *at < catalog->image->topics.count ? &image_topic_at(catalog->image, (*at)++)->topic
                                              : NULL;
}

const struct catalog_topic *catalog_topic_step(const struct catalog *catalog, uint32_t *at)
{
    while (*at < catalog->image->topics.count) {
        const struct topic_entry *entry = image_topic_at(catalog->image, (*at)++);
        if (entry->topic.deleted_ms == 0)
            return &entry->topic;
    }
    return NULL;
}

const struct catalog_topic *catalog_trash_step(const struct catalog *catalog, uint32_t *at)
{
    while (*at < catalog->image->apart.count) {
        const struct topic_entry *entry = catalog->image->apart.items[(*at)++];
        if (entry->topic.deleted_ms != 0)
            return &entry->topic;
    }
    return NULL;
}

const struct config_set *catalog_node_config(const struct catalog *catalog, int32_t node_id)
{
    char name[16] = "";
    if (node_id >= 0)
        snprintf(name, sizeof name, "%d", node_id);
    return image_config_find(catalog->image, CATALOG_RESOURCE_NODE, slice_of(name));
}

const struct config_set *catalog_resource_config(const struct catalog *catalog,
                                                 enum catalog_resource resource, struct slice name)
{
    return image_config_find(catalog->image, resource, name);
}

void catalog_resource_first(
    const struct catalog *catalog, enum catalog_resource resource, uint32_t most,
    void (*each)(void *context, struct slice name, const struct config_set *kept), void *context)
{
    uint32_t first = image_config_first(catalog->image, resource);
    for (uint32_t i = first; i < catalog->image->configs.count && i - first < most; i++) {
        const struct resource_entry *entry = image_config_at(catalog->image, i);
        if (entry->resource != resource)
            return;
        each(context, slice_from(entry->name, entry->name_size), entry->config);
    }
}

void catalog_resource_each(const struct catalog *catalog, enum catalog_resource resource,
                           void (*each)(void *context, struct slice name,
                                        const struct config_set *kept),
                           void *context)
{
    catalog_resource_first(catalog, resource, UINT32_MAX, each, context);
}

int16_t catalog_feature_level(const struct catalog *catalog, struct slice feature)
{
    return image_feature_level(catalog->image, feature);
}

const char catalog_level_feature[] = "topicfs.version";

int16_t catalog_level(const struct catalog *catalog)
{
    return catalog_feature_level(catalog, slice_of(catalog_level_feature));
}

int32_t catalog_node_id_next(const struct catalog *catalog)
{
    return catalog->image->node_id_next;
}

uint32_t catalog_partition_arriving(const struct catalog_partition *partition)
{
    return partition->elr_count > 0 ? 0 : partition->adding_count;
}

struct uuid catalog_cluster_id(const struct catalog *catalog)
{
    return catalog->image->cluster_id;
}

int64_t catalog_applied_index(const struct catalog *catalog)
{
    return catalog->image->applied_index;
}

int32_t catalog_applied_term(const struct catalog *catalog)
{
    return catalog->image->applied_term;
}

uint64_t catalog_hash(const struct catalog *catalog)
{
    return catalog->image->hash;
}

/* ---- pauses within an apply ---- */

enum { TURN_PARTITIONS = 256 };

void catalog_set_pause(struct catalog *catalog, struct catalog_pause *pause)
{
    ASSERT(!catalog->is_paused);
    catalog->pause = pause;
}

bool catalog_is_paused(const struct catalog *catalog)
{
    return catalog->is_paused;
}

uint32_t pause_turn_size(const struct catalog *catalog)
{
    return catalog->pause == NULL ? UINT32_MAX
                                  : executor_turn_size(catalog->executor, TURN_PARTITIONS);
}

void pause_offer(struct catalog *catalog)
{
    struct catalog_pause *pause = catalog->pause;
    if (pause == NULL)
        return;
    catalog->pause = NULL;
    catalog->is_paused = true;
    pause->offer(pause);
    catalog->is_paused = false;
    catalog->pause = pause;
}

/* ---- watching ---- */

void catalog_watch(struct catalog *catalog, struct catalog_watcher *watcher)
{
    list_push(&catalog->watchers, &watcher->link);
}

void catalog_unwatch(struct catalog *catalog, struct catalog_watcher *watcher)
{
    (void)catalog;
    list_remove(&watcher->link);
}

/* A callback may remove any watcher, also the next one. So a watcher without callbacks marks the
 * place in the list. A walk must go on until it gets NULL. */
struct walk {
    struct catalog_watcher place;
    bool is_at_end;
};

static struct catalog_watcher *walk_next(struct catalog *catalog, struct walk *walk)
{
    struct list *head = &catalog->watchers, *place = &walk->place.link, *link = head->next;
    if (place->next != NULL) {
        link = place->next;
        list_remove(place);
    }
    if (link == head || walk->is_at_end)
        return NULL;
    walk->is_at_end = link->next == head;
    list_push(link->next, place);
    return container_of(link, struct catalog_watcher, link);
}

static bool hears_of(const struct catalog_watcher *watcher, const struct topic_entry *entry)
{
    return entry->topic.deleted_ms == 0 || watcher->follows_trash;
}

void notify_topic_changed(struct catalog *catalog, const struct topic_entry *entry)
{
    catalog->topics_version++;
    struct walk walk = {0};
    for (struct catalog_watcher *watcher; (watcher = walk_next(catalog, &walk)) != NULL;) {
        if (watcher->topic_changed != NULL && hears_of(watcher, entry))
            watcher->topic_changed(watcher, &entry->topic);
    }
}

void notify_partitions_changed(struct catalog *catalog, const struct topic_entry *entry,
                               const int32_t *indexes, uint32_t count)
{
    struct walk walk = {0};
    for (struct catalog_watcher *watcher; (watcher = walk_next(catalog, &walk)) != NULL;) {
        if (!hears_of(watcher, entry))
            continue;
        if (watcher->partitions_changed != NULL)
            watcher->partitions_changed(watcher, &entry->topic, indexes, count);
        else if (watcher->topic_changed != NULL)
            watcher->topic_changed(watcher, &entry->topic);
    }
}

void notify_topic_deleted(struct catalog *catalog, const struct topic_entry *entry)
{
    catalog->topics_version++;
    struct walk walk = {0};
    for (struct catalog_watcher *watcher; (watcher = walk_next(catalog, &walk)) != NULL;) {
        if (watcher->topic_deleted != NULL && hears_of(watcher, entry))
            watcher->topic_deleted(watcher, &entry->topic);
    }
}

void notify_topic_renamed(struct catalog *catalog, const struct topic_entry *entry,
                          struct slice former)
{
    catalog->topics_version++;
    struct walk walk = {0};
    for (struct catalog_watcher *watcher; (watcher = walk_next(catalog, &walk)) != NULL;) {
        void (*instead)(struct catalog_watcher *, const struct catalog_topic *) =
            entry->topic.deleted_ms != 0 ? watcher->topic_deleted : watcher->topic_changed;
        if (!watcher->follows_trash && instead != NULL)
            instead(watcher, &entry->topic);
        else if (watcher->follows_trash && watcher->topic_renamed != NULL)
            watcher->topic_renamed(watcher, &entry->topic, former);
    }
}

void notify_config_changed(struct catalog *catalog, enum catalog_resource resource,
                           struct slice name)
{
    struct walk walk = {0};
    for (struct catalog_watcher *watcher; (watcher = walk_next(catalog, &walk)) != NULL;) {
        if (watcher->config_changed != NULL)
            watcher->config_changed(watcher, resource, name);
    }
}

void notify_nodes_changed(struct catalog *catalog)
{
    struct walk walk = {0};
    for (struct catalog_watcher *watcher; (watcher = walk_next(catalog, &walk)) != NULL;) {
        if (watcher->nodes_changed != NULL)
            watcher->nodes_changed(watcher);
    }
}

void notify_applied(struct catalog *catalog)
{
    struct walk walk = {0};
    for (struct catalog_watcher *watcher; (watcher = walk_next(catalog, &walk)) != NULL;) {
        if (watcher->applied != NULL)
            watcher->applied(watcher, catalog->image->applied_index);
    }
}

/* ---- proposing ---- */

void catalog_set_proposer(struct catalog *catalog, struct catalog_proposer *proposer)
{
    catalog->proposer = proposer;
}

static void proposal_run(struct task *task)
{
    struct catalog_proposal *proposal = container_of(task, struct catalog_proposal, task);
    proposal->done(proposal);
}

void catalog_proposal_complete(struct catalog *catalog, struct catalog_proposal *proposal,
                               const struct catalog_outcome *outcome)
{
    claim_end(catalog, proposal);
    memory_free(proposal->bytes);
    proposal->bytes = NULL;
    proposal->size = 0;
    proposal->outcome = *outcome;
    proposal->task.run = proposal_run;
    executor_post(catalog->executor, &proposal->task);
}

void catalog_propose(struct catalog *catalog, const struct catalog_command *command,
                     struct catalog_proposal *proposal)
{
    catalog_propose_through(catalog, catalog->proposer, command, proposal);
}

void catalog_propose_through(struct catalog *catalog, struct catalog_proposer *proposer,
                             const struct catalog_command *command,
                             struct catalog_proposal *proposal)
{
    ASSERT(proposal->done != NULL);
    struct catalog_command complete = *command;
    if (uuid_is_zero(&complete.id))
        complete.id = uuid_random(catalog->executor);
    if (complete.wall_clock_ms == 0)
        complete.wall_clock_ms = executor_wall_clock_ms(catalog->executor);
    struct catalog_outcome outcome = {
        .error = ERROR_NOT_CONTROLLER, .producer_id_first = -1, .node_id_taken = -1};
    proposal->bytes = NULL;
    list_init(&proposal->link);
    if (proposer != NULL)
        outcome.error = catalog_command_encode(&complete, &proposal->bytes, &proposal->size);
    if (outcome.error != ERROR_NONE) {
        catalog_proposal_complete(catalog, proposal, &outcome);
        return;
    }
    proposer->submit(proposer, proposal);
}
