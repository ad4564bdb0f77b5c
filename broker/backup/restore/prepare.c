/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the catalog with the checkpoint's, and proposes the missing topics and settings. */
#include "backup/generation.h"
#include "backup/losses.h"
#include "backup/restore/state.h"
#include "base/memory.h"
#include "base/report.h"
#include "catalog/deletions.h"
#include "catalog/growth.h"
#include "catalog/placement.h"
#include "catalog/survivors.h"
#include "handle/security/access.h"

enum { PAIRS_MAX = 256 };

struct pairs {
    struct catalog_pair items[PAIRS_MAX];
    uint32_t count;
};

static void pair_add(struct pairs *pairs, const char *key, const char *value)
{
    if (pairs->count < PAIRS_MAX)
        pairs->items[pairs->count++] = (struct catalog_pair){slice_of(key), slice_of(value)};
}

/* ---- topics ---- */

/* Throttles name nodes of the lost cluster. */
static void topic_pair_add(void *context, const char *key, const char *value)
{
    if (strstr(key, ".replication.throttled.replicas") == NULL)
        pair_add(context, key, value);
}

struct topic_shape {
    uint32_t replicas;
    int32_t leader_epoch; /* The highest. */
    bool is_placed;
};

static struct topic_shape shape_of(const struct catalog *image, const struct catalog_topic *topic)
{
    struct topic_shape shape = {.replicas = 1};
    struct catalog_partition partition;
    for (int32_t i = 0; catalog_partition_find(image, topic, i, &partition); i++) {
        uint32_t replicas = partition.replica_count - partition.removing_count;
        if (replicas > shape.replicas)
            shape.replicas = replicas;
        if (partition.leader_epoch > shape.leader_epoch)
            shape.leader_epoch = partition.leader_epoch;
        shape.is_placed |= partition.placed;
    }
    return shape;
}

/* The topics of a small cluster come back as if that cluster had grown to this one. */
static bool is_growth(const struct restorer *restorer)
{
    return restorer->plan.is_of_small_cluster &&
           catalog_placeable_count(restorer->broker->catalog) >= GROWTH_BROKERS;
}

static uint32_t replicas_for(const struct restorer *restorer, const struct catalog_topic *source,
                             struct topic_shape shape)
{
    const char *key = source->internal ? "offsets.topic.replication.factor" : GROWTH_FACTOR_KEY;
    uint32_t usual = (uint32_t)config_node_number(restorer->broker->config, key);
    uint32_t nodes = catalog_placeable_count(restorer->broker->catalog);
    uint32_t replicas = shape.replicas;
    if (is_growth(restorer) && !shape.is_placed && replicas < usual)
        replicas = usual < CATALOG_REPLICAS_MAX ? usual : CATALOG_REPLICAS_MAX;
    return replicas < nodes ? replicas : nodes;
}

/* A restore of a partition that was behind succeeds, so only this says that records are missing. */
static void behind_report(struct restorer *restorer, const struct catalog_topic *source)
{
    for (int32_t i = 0; i < (int32_t)source->partition_count; i++) {
        const struct checkpoint_row *row =
            checkpoint_row_find(restorer->plan.checkpoint, &source->id, i);
        if (row != NULL && row->is_behind)
            restorer_report(restorer, REPORT_WARNING, "restored_behind", source->name, i,
                            "end_offset=%lld lost=\"any later records: the checkpoint lacks them\"",
                            (long long)row->end_offset);
    }
}

/* Places and proposes the partitions of `source` that the new topic, `made` or NULL, lacks. */
static bool partitions_propose(struct restorer *restorer, const struct catalog_topic *source,
                               const struct catalog_topic *made, struct catalog_command *command)
{
    struct broker *broker = restorer->broker;
    struct topic_shape shape = shape_of(restorer->plan.image, source);
    uint32_t replicas = replicas_for(restorer, source, shape);
    command->expected_count = made == NULL ? 0 : made->partition_count;
    uint32_t count = source->partition_count - command->expected_count;
    if (count > CATALOG_COMMAND_PARTITIONS_MAX)
        count = CATALOG_COMMAND_PARTITIONS_MAX;
    struct catalog_assignment *assignments = memory_allocate_array(count, sizeof *assignments);
    if (assignments == NULL ||
        catalog_place(broker->catalog, made, count, replicas,
                      (uint32_t)executor_random(broker->executor), assignments) != ERROR_NONE) {
        memory_free(assignments);
        restorer->is_step_cut = true; /* Memory or a node may come. */
        return false;
    }
    command->assignments = assignments;
    command->assignment_count = count;
    command->leader_epoch = shape.leader_epoch + SURVIVORS_EPOCH_GAP;
    catalog_command_restores(command, restore_job_text(broker->catalog), RESTORE_MARK_FIRST,
                             restore_job_is_whole(&restorer->job) ? source : NULL);
    if (made != NULL)
        command->deleted_ms = made->deleted_ms;
    bool is_proposed = control_propose(restorer, command);
    memory_free(assignments);
    if (is_proposed && made == NULL && replicas < shape.replicas && !source->internal)
        restorer_report(restorer, REPORT_NOTICE, "restored_with_fewer_replicas", source->name, -1,
                        "replicas=%u before=%u", replicas, shape.replicas);
    if (is_proposed && made == NULL)
        behind_report(restorer, source);
    return is_proposed;
}

const struct catalog_topic *prepare_obstacle(const struct restorer *restorer,
                                             const struct catalog_topic *source, struct slice name)
{
    const struct catalog *catalog = restorer->broker->catalog;
    const struct catalog_topic *found = catalog_topic_find(catalog, name);
    if (found == NULL)
        found = catalog_topic_colliding(catalog, name);
    if (found == NULL && restore_job_is_whole(&restorer->job))
        found = catalog_held_find_directory(catalog, slice_of(source->directory));
    return found;
}

/* A restored `_schemas` takes the place of a deleted one. */
static void deletion_end(struct restorer *restorer, const struct catalog_topic *made)
{
    const struct catalog *catalog = restorer->broker->catalog;
    int64_t deleted_ms = deletion_time_ms(catalog, made->name);
    struct catalog_command command;
    char text[DELETION_NOTE_BYTES];
    if (deleted_ms > 0 && deletion_note_command(catalog, made, deleted_ms, text, &command))
        (void)control_propose(restorer, &command); /* The next step proposes it otherwise. */
}

/* No listing shows a damaged piece, so this cluster's check must know where to read. */
static void damage_carry(struct restorer *restorer, const struct catalog_topic *source,
                         const struct catalog_topic *made)
{
    const struct catalog *image = restorer->plan.image;
    struct loss loss;
    for (int32_t i = 0; tiers_topic_is_tiered(source) && i < (int32_t)made->partition_count; i++) {
        struct catalog_note from = {NOTE_LOST, source->id, i}, to = {NOTE_LOST, made->id, i};
        if (losses_of(image, &source->id, i, &loss) && (loss.flags & LOSS_DAMAGED) != 0 &&
            catalog_note_find(restorer->broker->catalog, to) == NULL)
            (void)control_note(restorer, to, catalog_note_find(image, from));
    }
}

bool prepare_topic(void *context, const struct catalog_topic *source)
{
    struct restorer *restorer = context;
    const struct restore_job *job = &restorer->job;
    bool is_whole = restore_job_is_whole(job);
    struct catalog_command command = {.kind = CATALOG_PARTITIONS_ADD,
                                      .topic_name = slice_of(is_whole ? source->name : job->topic),
                                      .topic_id = is_whole ? source->id : job->target,
                                      .wall_clock_ms = is_whole ? source->created_ms : 0};
    const struct catalog_topic *made =
        catalog_held_find_id(restorer->broker->catalog, &command.topic_id);
    if (made != NULL &&
        source->created_ms <= deletion_time_ms(restorer->broker->catalog, made->name))
        deletion_end(restorer, made);
    if (made != NULL)
        damage_carry(restorer, source, made);
    if (made != NULL)
        return made->partition_count >= source->partition_count ||
               partitions_propose(restorer, source, made, &command);
    const struct catalog_topic *obstacle = prepare_obstacle(restorer, source, command.topic_name);
    if (obstacle != NULL && !is_whole) {
        (void)failure_because(&restorer->refusal, ERROR_TOPIC_ALREADY_EXISTS,
                              "topic %s was made in the meantime", obstacle->name);
        return false;
    }
    /* The creation follows at once, or a client that makes topics would always be first. */
    if (obstacle != NULL &&
        !control_propose(restorer, &(struct catalog_command){.kind = CATALOG_TOPIC_DELETE,
                                                             .topic_id = obstacle->id}))
        return false;
    struct pairs pairs = {.count = 0};
    config_set_each(source->config, topic_pair_add, &pairs);
    const char *minimum = growth_minimum_of(source, restorer->broker->config);
    if (minimum != NULL && is_growth(restorer))
        pair_add(&pairs, GROWTH_MINIMUM_KEY, minimum);
    if ((job->flags & (RESTORE_BY_REFERENCE | RESTORE_LIFTS_RETENTION)) != 0) {
        pair_add(&pairs, "retention.ms", "-1");
        pair_add(&pairs, "retention.bytes", "-1");
    } else if ((job->flags & RESTORE_KEEPS_EXPIRED) != 0 &&
               restore_topic_has_expired(restorer->broker, restorer->plan.image, job, source)) {
        pair_add(&pairs, "retention.ms", "-1");
    }
    command.kind = CATALOG_TOPIC_CREATE;
    command.pairs = pairs.items;
    command.pair_count = pairs.count;
    return partitions_propose(restorer, source, NULL, &command);
}

/* ---- settings ---- */

struct resource_walk {
    struct restorer *restorer;
    enum catalog_resource resource;
    bool takes_last_rules;
    bool omits_replicas;
    const struct config_set *present;
    struct pairs pairs;
};

static void missing_pair_add(void *context, const char *key, const char *value)
{
    struct resource_walk *walk = context;
    const char *present = config_set_get(walk->present, key);
    if (walk->omits_replicas &&
        (strcmp(key, "default.replication.factor") == 0 || strcmp(key, "min.insync.replicas") == 0))
        return;
    if (present == NULL || strcmp(present, value) != 0)
        pair_add(&walk->pairs, key, value);
}

static bool is_rule_on_cluster(enum catalog_resource resource, struct slice name)
{
    struct acl_pattern pattern;
    return resource == CATALOG_RESOURCE_ACL && acl_pattern_parse(name, &pattern) &&
           pattern.resource == ACL_CLUSTER;
}

static void resource_prepare(void *context, struct slice name, const struct config_set *kept)
{
    struct resource_walk *walk = context;
    const struct catalog *catalog = walk->restorer->broker->catalog;
    walk->present = walk->resource == CATALOG_RESOURCE_NODE
                        ? catalog_node_config(catalog, -1)
                        : catalog_resource_config(catalog, walk->resource, name);
    /* A user of this cluster keeps his password: he may be the one who restores. */
    if (is_rule_on_cluster(walk->resource, name) != walk->takes_last_rules ||
        (walk->resource == CATALOG_RESOURCE_USER && walk->present != NULL))
        return;
    walk->pairs.count = 0;
    config_set_each(kept, missing_pair_add, walk);
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = walk->resource,
                                      .resource_name = name,
                                      .pairs = walk->pairs.items,
                                      .pair_count = walk->pairs.count};
    if (command.pair_count > 0)
        (void)control_propose(walk->restorer, &command); /* The next step has the rest. */
}

static void resources_prepare(struct restorer *restorer)
{
    static const enum catalog_resource resources[] = {CATALOG_RESOURCE_GROUP, CATALOG_RESOURCE_USER,
                                                      CATALOG_RESOURCE_ACL, CATALOG_RESOURCE_QUOTA};
    const struct config_set *defaults = catalog_node_config(restorer->plan.image, -1);
    struct resource_walk walk = {.restorer = restorer, .resource = CATALOG_RESOURCE_NODE};
    /* A smaller cluster could make no topic. It gets its own defaults when it grows. */
    walk.omits_replicas = config_node_number(defaults, "default.replication.factor") >
                          catalog_placeable_count(restorer->broker->catalog);
    resource_prepare(&walk, SLICE_EMPTY, defaults);
    walk.omits_replicas = false;
    for (size_t i = 0; i < sizeof resources / sizeof resources[0]; i++) {
        walk.resource = resources[i];
        catalog_resource_each(restorer->plan.image, walk.resource, resource_prepare, &walk);
    }
}

void prepare_last_rules(struct restorer *restorer)
{
    struct resource_walk walk = {
        .restorer = restorer, .resource = CATALOG_RESOURCE_ACL, .takes_last_rules = true};
    if (restore_job_is_whole(&restorer->job))
        catalog_resource_each(restorer->plan.image, walk.resource, resource_prepare, &walk);
}

static void feature_prepare(struct restorer *restorer, struct slice name)
{
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = name,
                                      .feature_level =
                                          catalog_feature_level(restorer->plan.image, name)};
    if (command.feature_level != 0 &&
        command.feature_level != catalog_feature_level(restorer->broker->catalog, name))
        (void)control_propose(restorer, &command);
}

/* The checkpoint may be of a cluster whose groups were still moving. */
static void features_prepare(struct restorer *restorer)
{
    const struct catalog *image = restorer->plan.image;
    const struct catalog_topic *offsets = catalog_topic_find(image, slice_of("__consumer_offsets"));
    char name[CATALOG_GROUPS_NOTE_BYTES];
    feature_prepare(restorer, slice_of(ACCESS_DEFAULT_FEATURE));
    if (offsets == NULL)
        return;
    feature_prepare(restorer, slice_of(CATALOG_GROUP_PLACES_FEATURE));
    for (uint32_t i = 0; i < offsets->partition_count; i++)
        feature_prepare(restorer, catalog_groups_note((int32_t)i, name));
}

static void parent_prepare(struct restorer *restorer)
{
    const struct checkpoint_name *name = &restorer->job.checkpoint;
    struct parent_note parent = {.generation = name->generation, .checkpoint_ms = name->time_ms};
    char text[NOTE_SHORT_BYTES];
    (void)control_note(restorer, catalog_cluster_note(NOTE_PARENT),
                       note_write(&parent, text, sizeof text));
}

void prepare_origin(struct restorer *restorer)
{
    const struct restore_job *job = &restorer->job;
    const struct origin origin = {job->checkpoint, (job->flags & RESTORE_HIDES_PRODUCERS) != 0};
    char text[ORIGIN_NOTE_BYTES];
    if (!restore_job_is_whole(job) || (job->flags & RESTORE_BY_REFERENCE) != 0)
        return;
    origin_write(&origin, text);
    (void)control_note(restorer, catalog_cluster_note(NOTE_ORIGIN), text);
}

void prepare_partial(struct restorer *restorer)
{
    struct catalog_note place = catalog_cluster_note(NOTE_PARENT);
    struct parent_note parent;
    char text[NOTE_SHORT_BYTES];
    if (!restore_job_is_whole(&restorer->job) ||
        note_find(restorer->broker->catalog, place, &parent) != NOTE_FOUND || parent.is_partial)
        return;
    parent.is_partial = true;
    /* If this proposal fails, the next step repeats it. */
    (void)control_note(restorer, place, note_write(&parent, text, sizeof text));
}

void prepare_catalog(struct restorer *restorer)
{
    restore_topic_each(restorer->plan.image, &restorer->job, prepare_topic, restorer);
    if (!restore_job_is_whole(&restorer->job) || !control_is_settled(restorer))
        return;
    prepare_mirrors(restorer);
    resources_prepare(restorer);
    features_prepare(restorer);
    parent_prepare(restorer);
}
