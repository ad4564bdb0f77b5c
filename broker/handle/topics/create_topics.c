/* SPDX-License-Identifier: Apache-2.0 */
/* CreateTopics: every topic is checked, then proposed on its own; the answer waits for all of them.
 * Kafka's ReplicationControlManager.createTopics. */
#include "handle/cluster/memory_room.h"
#include "handle/handlers.h"
#include "handle/records/duplicates.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "handle/security/audit.h"
#include "handle/security/quotas.h"
#include "handle/topics/assignment.h"
#include "handle/topics/config_edit.h"
#include "handle/topics/topic_creation.h"
#include "wire/api_create_topics.h"

enum { STRICT_QUOTA_SINCE = 6 }; /* Of the API's versions: KIP-599. */

struct create_one {
    struct topic_creation creation;
    struct request *request;
    struct create_topics_response_creatable_topic_result *answer;
    bool duplicate;
    bool may_collide;   /* Another name of the request differs only in '.' and '_'. */
    uint32_t dry_count; /* The partitions that a dry run has passed so far. */
};

static void refuse(struct create_one *one, enum error error, struct slice reason)
{
    one->answer->error_code = error_to_kafka(error);
    one->answer->error_message = slice_is_null(reason) ? slice_of(error_text(error)) : reason;
    one->answer->topic_config_error_code = one->answer->error_code;
    one->answer->configs = WIRE_EMPTY;
    one->answer->configs_count = 0;
}

/* Version 5 and newer are told the whole configuration of the new topic. */
static bool fill_configs(struct request *request, const struct config_set *topic,
                         struct create_topics_response_creatable_topic_result *answer)
{
    uint32_t count = 0;
    answer->configs = arena_allocate_array(&request->arena, config_scope_count(CONFIG_TOPIC),
                                           sizeof *answer->configs);
    if (answer->configs == NULL)
        return false;
    for (uint32_t i = 0; i < config_row_count; i++) {
        const struct config_row *row = &config_rows[i];
        const char *value =
            row->scope == CONFIG_TOPIC ? config_in_force(request->broker, row, topic) : NULL;
        if (value == NULL)
            continue;
        struct config_place places[CONFIG_PLACES_MAX];
        (void)config_places(request->broker, row, topic, places);
        struct create_topics_response_creatable_topic_configs *config = &answer->configs[count++];
        config->name = slice_of(row->key);
        config->value = slice_of(value);
        if (value != row->default_text)
            config->value = arena_copy(&request->arena, config->value);
        config->config_source = (int8_t)places[0].source;
        config->is_sensitive = row->sensitive;
        if (config->value.data == NULL)
            return false;
    }
    answer->configs_count = count;
    return true;
}

static void fill_made(struct create_one *one, const struct config_set *config)
{
    struct create_topics_response_creatable_topic_result *answer = one->answer;
    if (!access_allows(one->request, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, one->creation.name)) {
        answer->topic_config_error_code = error_to_kafka(ERROR_TOPIC_AUTHORIZATION_FAILED);
        answer->configs = WIRE_EMPTY;
        return;
    }
    answer->num_partitions = (int32_t)one->creation.assignment_count;
    answer->replication_factor = (int16_t)one->creation.assignments[0].replica_count;
    if (!fill_configs(one->request, config, answer)) {
        /* Made all the same; KIP-525: the code says that the description is missing. */
        answer->topic_config_error_code = error_to_kafka(ERROR_OUT_OF_MEMORY);
        answer->configs = WIRE_EMPTY;
        answer->configs_count = 0;
    }
}

static void one_done(struct topic_creation *creation)
{
    struct create_one *one = container_of(creation, struct create_one, creation);
    if (creation->error != ERROR_NONE) {
        refuse(one, creation->error,
               slice_of(room_error_text(creation->broker, &one->request->arena, ACCOUNT_PARTITIONS,
                                        creation->error)));
    } else {
        one->answer->topic_id = creation->topic_id;
        const struct catalog_topic *topic =
            catalog_topic_find_id(one->request->broker->catalog, &creation->topic_id);
        fill_made(one, topic == NULL ? NULL : topic->config);
        config_tell_without_effect(one->request->broker, CONFIG_TOPIC, creation->name,
                                   creation->pairs, creation->pair_count);
    }
    request_release(one->request);
}

/* ---- assignments given by hand ---- */

static enum error take_assignments(struct request *request,
                                   const struct create_topics_request_creatable_topic *asked,
                                   struct topic_creation *creation, struct slice *ret_reason)
{
    const struct create_topics_request *body = request->body;
    uint32_t count = asked->assignments_count;
    if (asked->num_partitions != -1 || asked->replication_factor != -1) {
        *ret_reason = slice_of("A manual partition assignment was specified, but the number of "
                               "partitions or the replication factor was not set to -1.");
        return ERROR_INVALID_REQUEST;
    }
    if (count > TOPIC_PARTITIONS_MAX)
        return ERROR_INVALID_PARTITIONS;
    struct catalog_assignment *assignments =
        arena_allocate_array(&request->arena, count, sizeof *assignments);
    if (assignments == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        int32_t index = asked->assignments[i].partition_index;
        if (index < 0 || (uint32_t)index >= count || assignments[index].replica_count > 0) {
            *ret_reason = slice_of("Partition indexes of a manual assignment must be consecutive "
                                   "from 0, each once.");
            return ERROR_INVALID_REPLICA_ASSIGNMENT;
        }
        enum error error = assignment_take(request, asked->assignments[i].broker_ids,
                                           asked->assignments[i].broker_ids_count,
                                           body->validate_only, &assignments[index], ret_reason);
        if (error != ERROR_NONE)
            return error;
        if (assignments[index].replica_count != asked->assignments[0].broker_ids_count) {
            *ret_reason = slice_of("Every partition of a topic must have as many replicas.");
            return ERROR_INVALID_REPLICA_ASSIGNMENT;
        }
    }
    creation->assignments = assignments;
    creation->assignment_count = count;
    creation->placed = true;
    return ERROR_NONE;
}

/* ---- one topic ---- */

static enum error take_configs(struct request *request,
                               const struct create_topics_request_creatable_topic *asked,
                               struct topic_creation *creation, struct slice *ret_reason)
{
    struct catalog_pair *pairs =
        arena_allocate_array(&request->arena, asked->configs_count + 1, sizeof *pairs);
    if (pairs == NULL)
        return ERROR_OUT_OF_MEMORY;
    uint32_t count = 0;
    bool has_policy = false;
    for (uint32_t i = 0; i < asked->configs_count; i++) {
        has_policy = has_policy || slice_equals_text(asked->configs[i].name, "cleanup.policy");
        pairs[count++] = (struct catalog_pair){asked->configs[i].name, asked->configs[i].value};
    }
    /* Retention by age or size would delete the offsets of groups. */
    if (!has_policy && topic_is_internal(asked->name) && !topic_is_audit(asked->name) &&
        !slice_equals_text(asked->name, "__share_group_state"))
        pairs[count++] = (struct catalog_pair){slice_of("cleanup.policy"), slice_of("compact")};
    creation->pairs = pairs;
    creation->pair_count = count;
    return config_check_new_topic(request->broker, &request->arena, asked->name, pairs, count,
                                  ret_reason);
}

/* A real request would have made its earlier topics by now. */
static enum error dry_run_check(struct request *request, uint32_t index,
                                const struct create_one *one, struct slice *ret_reason)
{
    for (const struct create_one *earlier = one - index; one->may_collide && earlier < one;
         earlier++) {
        if (earlier->answer->error_code != 0 ||
            !topic_name_collides(earlier->creation.name, one->creation.name))
            continue;
        *ret_reason = arena_format(&request->arena, "collides with topic '%.*s' of this request",
                                   SLICE_PRINT(earlier->creation.name));
        return ERROR_INVALID_TOPIC;
    }
    if (topic_is_internal(one->creation.name))
        return ERROR_NONE;
    uint32_t count = one->dry_count + one->creation.assignment_count;
    enum error error = topic_quota_check(request->broker, &request->arena, count, ret_reason);
    return error != ERROR_NONE || one->dry_count == 0
               ? error
               : room_check_count(request->broker, count, &request->arena, ret_reason);
}

/* False: out of memory. */
static bool collisions_mark(struct request *request, struct create_one *each)
{
    const struct create_topics_request *body = request->body;
    struct slice *names = arena_allocate_array(&request->arena, body->topics_count, sizeof *names);
    if (names == NULL)
        return false;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        struct slice name = body->topics[i].name;
        uint8_t *letters = arena_allocate(&request->arena, name.size + 1);
        if (letters == NULL)
            return false;
        for (size_t k = 0; k < name.size; k++)
            letters[k] = name.data[k] == '.' ? '_' : name.data[k];
        names[i] = slice_from(letters, name.size);
    }
    const bool *marks =
        duplicates_mark(&request->arena, names, body->topics_count, sizeof *names, 0);
    for (uint32_t i = 0; marks != NULL && i < body->topics_count; i++)
        each[i].may_collide = marks[i];
    return marks != NULL;
}

static enum error plan(struct request *request, uint32_t index, struct create_one *one,
                       struct slice *ret_reason)
{
    const struct create_topics_request *body = request->body;
    const struct create_topics_request_creatable_topic *asked = &body->topics[index];
    if (one->duplicate) {
        *ret_reason = slice_of("Duplicate topic name.");
        return ERROR_INVALID_REQUEST;
    }
    if (!access_may_create(request, asked->name))
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    if (body->timeout_ms <= 0)
        return ERROR_REQUEST_TIMED_OUT;
    one->creation.name = asked->name;
    one->creation.partition_count = asked->num_partitions;
    one->creation.replication_factor = asked->replication_factor;
    enum error error = ERROR_NONE;
    if (asked->assignments_count > 0)
        error = take_assignments(request, asked, &one->creation, ret_reason);
    if (error == ERROR_NONE)
        error = topic_creation_plan(request->broker, &request->arena, &one->creation, ret_reason);
    if (error == ERROR_NONE)
        error = take_configs(request, asked, &one->creation, ret_reason);
    if (error == ERROR_NONE && body->validate_only)
        error = dry_run_check(request, index, one, ret_reason);
    if (error == ERROR_NONE &&
        !quotas_admit_partitions(request, one->creation.assignment_count, STRICT_QUOTA_SINCE))
        error = ERROR_THROTTLING_QUOTA_EXCEEDED;
    return error;
}

/* With validate_only: the answer as if it had been made. */
static void fill_validated(struct create_one *one)
{
    struct config_set *config = config_set_new();
    char reason[CONFIG_REASON_BYTES];
    enum error error = ERROR_NONE;
    struct arena *arena = &one->request->arena;
    for (uint32_t i = 0; i < one->creation.pair_count && error == ERROR_NONE; i++) {
        struct slice key = arena_copy(arena, one->creation.pairs[i].key);
        struct slice value = arena_copy(arena, one->creation.pairs[i].value);
        if (key.data == NULL || value.data == NULL)
            error = ERROR_OUT_OF_MEMORY;
        else
            error = config_set_put(config, CONFIG_TOPIC, (const char *)key.data,
                                   (const char *)value.data, reason);
    }
    if (error == ERROR_NONE)
        fill_made(one, config);
    else
        refuse(one, error, SLICE_NULL);
    config_set_free(config);
}

static void create_start(struct request *request, uint32_t index, struct create_one *one)
{
    const struct create_topics_request *body = request->body;
    struct slice reason = SLICE_NULL;
    create_topics_response_creatable_topic_result_init(one->answer);
    one->answer->error_message = SLICE_NULL;
    one->answer->name = body->topics[index].name;
    enum error error = plan(request, index, one, &reason);
    if (error != ERROR_NONE) {
        refuse(one, error, reason);
        return;
    }
    if (body->validate_only) {
        one->dry_count += one->creation.assignment_count;
        fill_validated(one);
        return;
    }
    one->creation.timeout_ms = body->timeout_ms;
    one->creation.done = one_done;
    request_hold(request);
    topic_creation_start(request->broker, &one->creation);
}

/* The catalog may get a topic of an earlier turn before the controller's answer comes. The limit of
 * partitions must not count it twice. */
static void applied_settle(struct create_one *each, uint32_t count)
{
    for (struct create_one *one = each; one < each + count; one++) {
        if (one->creation.pending_count > 0 &&
            catalog_topic_find_id(one->request->broker->catalog, &one->creation.topic_id) != NULL)
            topic_creation_settle(&one->creation);
    }
}

static bool create_step(struct request_walk *walk, uint32_t index)
{
    struct create_one *one = (struct create_one *)walk->context + index;
    if (index == walk->next)
        applied_settle(walk->context, index);
    one->dry_count = index == 0 ? 0 : one[-1].dry_count;
    create_start(walk->request, index, one);
    walk->spent += one->creation.assignment_count + (one->may_collide ? index : 0);
    return true;
}

void handle_create_topics(struct request *request)
{
    const struct create_topics_request *body = request->body;
    struct arena *arena = &request->arena;
    struct create_topics_response *response = request_response(request);
    struct create_one *each = arena_allocate_array(arena, body->topics_count, sizeof *each);
    const bool *duplicates =
        duplicates_mark(arena, body->topics, body->topics_count, sizeof *body->topics,
                        offsetof(struct create_topics_request_creatable_topic, name));
    response->topics = arena_allocate_array(arena, body->topics_count, sizeof *response->topics);
    if (response->topics == NULL || each == NULL || duplicates == NULL ||
        (body->validate_only && !collisions_mark(request, each))) {
        request_fail(request);
        return;
    }
    response->topics_count = body->topics_count;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        each[i].request = request;
        each[i].duplicate = duplicates[i];
        each[i].answer = &response->topics[i];
    }
    request_walk_start((struct request_walk){.request = request,
                                             .count = body->topics_count,
                                             .item_cost = WALK_WRITE_COST,
                                             .step = create_step,
                                             .context = each});
}
