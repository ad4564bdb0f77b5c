/* SPDX-License-Identifier: Apache-2.0 */
/* The lost nodes may have changed the metadata without the survivors. If the checkpoint is newer
 * than the survivors' metadata, they take its topics, settings, users, rules and mirrors, and
 * remove those that it lacks. */
#include "backup/restore/state.h"
#include "catalog/deletions.h"
#include "catalog/note_kinds.h"
#include "catalog/survivors.h"

#include <stdlib.h>

enum { PAIRS_MAX = 256 };

/* ---- settings ---- */

struct difference {
    struct restorer *restorer;
    enum catalog_resource resource;
    const struct config_set *present, *saved;
    struct catalog_pair pairs[PAIRS_MAX];
    uint32_t count;
};

/* These keys suit the lost cluster's nodes. */
static bool is_left_alone(enum catalog_resource resource, const char *key)
{
    if (resource == CATALOG_RESOURCE_TOPIC)
        return strstr(key, ".replication.throttled.replicas") != NULL;
    return resource == CATALOG_RESOURCE_NODE && (strcmp(key, "default.replication.factor") == 0 ||
                                                 strcmp(key, "min.insync.replicas") == 0);
}

static void pair_compare(void *context, const char *key, const char *saved)
{
    struct difference *difference = context;
    if (difference->count < PAIRS_MAX && !is_left_alone(difference->resource, key) &&
        !slice_equals(slice_of(config_set_get(difference->present, key)), slice_of(saved)))
        difference->pairs[difference->count++] =
            (struct catalog_pair){slice_of(key), slice_of(saved)};
}

static void pair_remove(void *context, const char *key, const char *present)
{
    const struct difference *difference = context;
    (void)present;
    if (config_set_get(difference->saved, key) == NULL)
        pair_compare(context, key, NULL);
}

static void config_follow(struct difference *difference, struct slice name,
                          const struct config_set *present, const struct config_set *saved)
{
    difference->present = present;
    difference->saved = saved;
    difference->count = 0;
    config_set_each(saved, pair_compare, difference);
    config_set_each(present, pair_remove, difference);
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = difference->resource,
                                      .resource_name = name,
                                      .pairs = difference->pairs,
                                      .pair_count = difference->count};
    if (command.pair_count > 0)
        (void)control_propose(difference->restorer, &command); /* The next step has the rest. */
}

static void resource_follow(void *context, struct slice name, const struct config_set *saved)
{
    struct difference *difference = context;
    const struct catalog *catalog = difference->restorer->broker->catalog;
    config_follow(difference, name, catalog_resource_config(catalog, difference->resource, name),
                  saved);
}

static void resource_remove(void *context, struct slice name, const struct config_set *present)
{
    struct difference *difference = context;
    if (catalog_resource_config(difference->restorer->plan.image, difference->resource, name) ==
        NULL)
        config_follow(difference, name, present, NULL);
}

static void resources_follow(struct restorer *restorer)
{
    static const enum catalog_resource resources[] = {CATALOG_RESOURCE_GROUP, CATALOG_RESOURCE_USER,
                                                      CATALOG_RESOURCE_ACL, CATALOG_RESOURCE_QUOTA};
    const struct catalog *catalog = restorer->broker->catalog, *image = restorer->plan.image;
    struct difference difference = {.restorer = restorer, .resource = CATALOG_RESOURCE_NODE};
    config_follow(&difference, SLICE_EMPTY, catalog_node_config(catalog, -1),
                  catalog_node_config(image, -1));
    for (size_t i = 0; i < sizeof resources / sizeof resources[0]; i++) {
        difference.resource = resources[i];
        catalog_resource_each(image, resources[i], resource_follow, &difference);
        catalog_resource_each(catalog, resources[i], resource_remove, &difference);
    }
}

/* ---- topics ---- */

/* The note of a deleted `_schemas` keeps its ids from being given again. */
static void deletions_follow(struct restorer *restorer)
{
    for (const struct state_topic *state = state_topics; state->name != NULL; state++) {
        struct catalog_note note = catalog_cluster_note(state->name);
        if (deletion_time_ms(restorer->plan.image, state->name) >
                deletion_time_ms(restorer->broker->catalog, state->name) &&
            catalog_topic_find(restorer->plan.image, slice_of(state->name)) == NULL)
            (void)control_note(restorer, note, catalog_note_find(restorer->plan.image, note));
    }
}

/* It goes into the trash, so that the operator has the last word. */
static bool deleted_trash(struct restorer *restorer, const struct catalog_topic *topic)
{
    struct catalog_command command = {
        .kind = CATALOG_TOPIC_TRASH, .topic_id = topic->id, .deleted_by = SLICE_EMPTY};
    return !survivors_missed_deletion(restorer->plan.image, restorer->job.checkpoint.time_ms,
                                      topic) ||
           control_propose(restorer, &command);
}

/* A topic that has lost its name goes into the trash, and from there to any new name. */
static bool name_free(void *context, const struct catalog_topic *saved)
{
    struct restorer *restorer = context;
    const struct catalog_topic *topic =
        catalog_topic_find_id(restorer->broker->catalog, &saved->id);
    struct catalog_command command = {
        .kind = CATALOG_TOPIC_TRASH,
        .topic_id = saved->id,
        .deleted_by = slice_of(saved->deleted_ms != 0 ? saved->deleted_by : "")};
    return topic == NULL || strcmp(topic->name, saved->name) == 0 ||
           control_propose(restorer, &command);
}

static bool name_give(struct restorer *restorer, const struct catalog_topic *saved)
{
    struct catalog_command command = {
        .kind = CATALOG_TOPIC_RESTORE, .topic_id = saved->id, .topic_name = slice_of(saved->name)};
    const struct catalog_topic *obstacle = prepare_obstacle(restorer, saved, command.topic_name);
    if (obstacle != NULL && !uuid_equals(&obstacle->id, &saved->id))
        command = (struct catalog_command){
            .kind = CATALOG_TOPIC_TRASH, .topic_id = obstacle->id, .deleted_by = SLICE_EMPTY};
    return control_propose(restorer, &command);
}

/* A topic that is made on the survivors gets its other replicas when nodes are added. */
static void replicas_owe(struct restorer *restorer, const struct catalog_topic *topic,
                         const struct catalog_topic *saved)
{
    const struct catalog *catalog = restorer->broker->catalog;
    struct catalog_partition now, before;
    char name[SURVIVORS_NOTE_BYTES];
    if (!catalog_partition_find(catalog, topic, 0, &now) ||
        !catalog_partition_find(restorer->plan.image, saved, 0, &before))
        return;
    uint32_t owed = before.replica_count - before.removing_count;
    if (now.replica_count < owed && survivors_replicas_owed(catalog, topic) < owed)
        (void)control_propose(restorer,
                              &(struct catalog_command){.kind = CATALOG_FEATURE_SET,
                                                        .feature = survivors_note(topic, name),
                                                        .feature_level = (int16_t)owed});
}

static bool topic_follow(void *context, const struct catalog_topic *saved)
{
    struct restorer *restorer = context;
    const struct catalog_topic *topic = catalog_held_find_id(restorer->broker->catalog, &saved->id);
    struct difference difference = {.restorer = restorer, .resource = CATALOG_RESOURCE_TOPIC};
    if (topic != NULL && topic->deleted_ms != 0 && saved->deleted_ms == 0)
        return name_give(restorer, saved);
    if (topic == NULL || topic->partition_count < saved->partition_count)
        return prepare_topic(restorer, saved);
    if (topic->deleted_ms == 0)
        config_follow(&difference, slice_of(topic->name), topic->config, saved->config);
    replicas_owe(restorer, topic, saved);
    for (int32_t i = 0; i < (int32_t)saved->partition_count; i++) {
        struct catalog_note note = {NOTE_MANIFEST, saved->id, i};
        if (!control_note(restorer, note, catalog_note_find(restorer->plan.image, note)))
            return false;
    }
    return true;
}

void refill_catalog(struct restorer *restorer)
{
    const struct catalog *image = restorer->plan.image;
    struct recovered_note end;
    if (note_find(restorer->broker->catalog, catalog_cluster_note(NOTE_RECOVERED), &end) !=
            NOTE_FOUND ||
        !survivors_missed(image, end.term, end.index))
        return;
    deletions_follow(restorer);
    catalog_for_topics(topic, restorer->broker->catalog)
        if (!deleted_trash(restorer, topic))
            break;
    restore_topic_each(image, &restorer->job, name_free, restorer);
    if (!control_is_settled(restorer))
        return;
    restore_topic_each(image, &restorer->job, topic_follow, restorer);
    prepare_mirrors(restorer);
    resources_follow(restorer);
}
