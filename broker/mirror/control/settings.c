/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the settings of a topic whose value in force differs between the source and this cluster.
 * Defaults count too: Apache Kafka keeps records for 7 days, and this cluster for ever. */
#include "handle/topics/tier_keys.h"
#include "mirror/control/job.h"
#include "registry/registry.h"
#include "wire/api_describe_configs.h"

enum {
    DESCRIBE_VERSION = 4,
    TOPICS_PER_REQUEST = 500,
    TOPICS_PER_TURN = 100, /* The routine goes round the topics that it knows. */
    VALUE_BYTES = 128,
};

typedef struct describe_configs_response_describe_configs_result described_topic;
typedef struct describe_configs_response_describe_configs_resource_result described_key;

/* Replication, throttles, tiering, indexes and syncing are each cluster's own affair. */
static const char *const keys[] = {
    "cleanup.policy",
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.type",
    "compression.zstd.level",
    "confluent.key.schema.validation",
    "confluent.key.subject.name.strategy",
    "confluent.value.schema.validation",
    "confluent.value.subject.name.strategy",
    "delete.retention.ms",
    "errors.deadletterqueue.group.enable",
    "internal.segment.bytes",
    "max.compaction.lag.ms",
    "max.decompressed.message.bytes",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms",
    "message.timestamp.type",
    "min.cleanable.dirty.ratio",
    "min.compaction.lag.ms",
    "retention.bytes",
    "retention.ms",
    "segment.bytes",
    "segment.jitter.ms",
    "segment.ms",
    REGISTRY_FOREIGN_IDS_KEY,
    "topicfs.schema.payload.validation",
};
enum { KEY_COUNT = sizeof keys / sizeof keys[0] };

/* Before Kafka 4 it is both timestamp limits, unless those are set. */
static const char old_limit_key[] = "message.timestamp.difference.max.ms";

/* ---- answers ---- */

static const described_key *key_find(const described_topic *topic, const char *key)
{
    for (uint32_t i = 0; i < topic->configs_count; i++)
        if (slice_equals_text(topic->configs[i].name, key) &&
            !slice_is_null(topic->configs[i].value))
            return &topic->configs[i];
    return NULL;
}

static const described_key *key_in_force(const described_topic *topic, const char *key)
{
    const described_key *found = key_find(topic, key);
    bool is_limit = strstr(key, "timestamp") != NULL && slice_ends_with(slice_of(key), ".max.ms");
    if (is_limit && (found == NULL || found->config_source == CONFIG_SOURCE_DEFAULT) &&
        key_find(topic, old_limit_key) != NULL)
        return key_find(topic, old_limit_key);
    return found;
}

/* NULL: this cluster takes the value. */
static const char *refusal_of(const struct config_set *own, const char *key, const char *value,
                              char ret_reason[CONFIG_REASON_BYTES])
{
    if (config_check(config_find(CONFIG_TOPIC, key), value, ret_reason) != ERROR_NONE)
        return ret_reason;
    if (tier_keys_enabled(own) && strcmp(key, "cleanup.policy") == 0 &&
        strstr(value, "compact") != NULL)
        return "the local topic is tiered";
    return NULL;
}

static void refusal_add(struct mirror_job *job, struct found_topic *found, const char *key,
                        const char *value, const char *reason)
{
    const char *earlier = found->refused_settings;
    found->refused_settings =
        mirror_findings_text(&job->discovery.next, "%s%s%s%s%s (%s)",
                             earlier != NULL ? earlier : "", earlier != NULL ? ", " : "", key,
                             value != NULL ? "=" : "", value != NULL ? value : "", reason);
}

/* False: this cluster refuses the value. */
static bool key_compare(struct mirror_job *job, struct found_topic *found,
                        const struct config_set *own, const char *key, const described_key *theirs)
{
    struct mirror_findings *findings = &job->discovery.next;
    char value[VALUE_BYTES], reason[CONFIG_REASON_BYTES];
    const char *ours = theirs->config_source == CONFIG_SOURCE_TOPIC
                           ? config_set_get(own, key)
                           : config_topic_value(job->broker->config, own, key, NULL);
    if (slice_equals_text(theirs->value, ours))
        return true;
    (void)snprintf(value, sizeof value, "%.*s", SLICE_PRINT(theirs->value));
    const char *refusal = strlen(value) != theirs->value.size ? "it is too long"
                                                              : refusal_of(own, key, value, reason);
    if (refusal != NULL) {
        refusal_add(job, found, key, value, refusal);
        return false;
    }
    struct slice copy = arena_copy(&findings->arena, slice_of(value));
    if (found->settings == NULL)
        found->settings =
            arena_allocate_array(&findings->arena, KEY_COUNT, sizeof *found->settings);
    if (found->settings == NULL || slice_is_null(copy))
        job->discovery.error = ERROR_OUT_OF_MEMORY;
    else
        found->settings[found->setting_count++] = (struct catalog_pair){slice_of(key), copy};
    return true;
}

/* Whether the source's schema ids may mean other schemas here. */
static bool has_foreign_ids(const struct mirror_job *job, const struct config_set *own)
{
    const struct found_topic *theirs =
        mirror_found(&job->discovery.found, slice_of(REGISTRY_TOPIC));
    const struct mirror_job_pass *import = &job->passes[MIRROR_PASS_SCHEMAS];
    const char *present = config_set_get(own, REGISTRY_FOREIGN_IDS_KEY);
    struct mirrored_topic note;
    if (mirror_own_topic(job, REGISTRY_TOPIC, &note) != NULL)
        return false;
    if (!job->definition.copies_schemas || import->has_collisions ||
        (theirs != NULL && theirs->verdict == FOUND_SKIPPED && !theirs->is_passing))
        return true;
    /* A new controller has not compared the registries yet. */
    return import->whole_ms == 0 && present != NULL && strcmp(present, "true") == 0;
}

static void topic_compare(struct mirror_job *job, struct found_topic *found,
                          const struct config_set *own, const described_topic *described)
{
    const described_key yes = {.value = slice_of("true")}, no = {.value = slice_of("false")},
                        unlimited = {.value = slice_of("-1")};
    bool keeps_all = false; /* cleanup.policy is the first key. */
    for (size_t k = 0; k < KEY_COUNT; k++) {
        const described_key *theirs = key_in_force(described, keys[k]);
        bool is_policy = strcmp(keys[k], "cleanup.policy") == 0;
        if (strcmp(keys[k], REGISTRY_FOREIGN_IDS_KEY) == 0)
            theirs = has_foreign_ids(job, own) ? &yes : theirs != NULL ? theirs : &no;
        /* Retention does not count for a topic that is only compacted, but would for its copy. */
        if (keeps_all && strncmp(keys[k], "retention.", strlen("retention.")) == 0)
            theirs = &unlimited;
        if (theirs == NULL && (is_policy || strcmp(keys[k], "retention.ms") == 0))
            refusal_add(job, found, keys[k], NULL, "the source does not tell it");
        bool follows = theirs != NULL && key_compare(job, found, own, keys[k], theirs);
        if (is_policy && !follows)
            keeps_all = theirs == NULL ||
                        memmem(theirs->value.data, theirs->value.size, "delete", 6) == NULL;
    }
}

void mirror_settings_read(struct mirror_job *job, const struct client_request *request)
{
    const struct describe_configs_response *response = request->response;
    if (request->error != ERROR_NONE) {
        job->discovery.error = request->error;
        return;
    }
    for (uint32_t i = 0; i < response->results_count; i++) {
        const described_topic *described = &response->results[i];
        struct found_topic *found = mirror_found(&job->discovery.next, described->resource_name);
        if (found == NULL || found->settings_error == ERROR_NONE)
            continue;
        const struct catalog_topic *local =
            catalog_topic_find(job->broker->catalog, described->resource_name);
        found->compared_id = local != NULL ? local->id : UUID_ZERO;
        found->settings_error = error_from_kafka(described->error_code);
        if (found->settings_error == ERROR_NONE)
            topic_compare(job, found, local != NULL ? local->config : NULL, described);
    }
}

/* ---- requests ---- */

/* A topic that is not due keeps its remark from the last discovery. */
static bool is_due(struct mirror_job *job, uint32_t index)
{
    struct mirror_discovery *discovery = &job->discovery;
    struct found_topic *found = &discovery->next.topics[index];
    const struct found_topic *last = mirror_found(&discovery->found, slice_of(found->name));
    uint32_t turns = discovery->next.count / TOPICS_PER_TURN + 1;
    struct mirrored_topic note;
    if (found->partition_count == 0 || job->definition.is_switched)
        return false;
    if (mirror_own_topic(job, found->name, &note) == NULL)
        return mirror_wants_topic(job, slice_of(found->name));
    if (note.is_switched)
        return false;
    if ((discovery->flags & DISCOVER_ALL_SETTINGS) != 0 || last == NULL || last->problem != NULL ||
        index % turns == discovery->turn % turns)
        return true;
    if (last->refused_settings != NULL)
        found->refused_settings =
            mirror_findings_text(&discovery->next, "%s", last->refused_settings);
    return false;
}

/* NULL: out of memory. The request's context is the list of keys. */
static struct client_request *request_add(struct client_gather *gather)
{
    struct client_request *request =
        client_gather_add(gather, API_DESCRIBE_CONFIGS, DESCRIBE_VERSION);
    struct describe_configs_request *body = request->body;
    struct slice *asked = arena_allocate_array(&request->arena, KEY_COUNT + 1, sizeof *asked);
    body->resources =
        arena_allocate_array(&request->arena, TOPICS_PER_REQUEST, sizeof *body->resources);
    if (asked == NULL || body->resources == NULL)
        return NULL;
    for (size_t i = 0; i <= KEY_COUNT; i++)
        asked[i] = slice_of(i < KEY_COUNT ? keys[i] : old_limit_key);
    request->context = asked;
    return request;
}

void mirror_settings_ask(struct mirror_job *job)
{
    struct mirror_discovery *discovery = &job->discovery;
    struct client_request *request = NULL;
    int64_t wait_ms = MIRROR_SOURCE_WAIT_MS + (int64_t)discovery->next.count;
    for (uint32_t i = 0; i < discovery->next.count; i++) {
        struct found_topic *found = &discovery->next.topics[i];
        if (!is_due(job, i))
            continue;
        if (request == NULL && (request = request_add(&discovery->gather)) == NULL) {
            discovery->error = ERROR_OUT_OF_MEMORY;
            return;
        }
        struct describe_configs_request *body = request->body;
        found->is_described = true;
        found->settings_error = ERROR_UNKNOWN_TOPIC_OR_PARTITION; /* Until the answer names it. */
        body->resources[body->resources_count++] =
            (struct describe_configs_request_describe_configs_resource){
                .resource_type = CATALOG_RESOURCE_TOPIC,
                .resource_name = slice_of(found->name),
                .configuration_keys = request->context,
                .configuration_keys_count = KEY_COUNT + 1};
        if (body->resources_count == TOPICS_PER_REQUEST) {
            client_gather_send(request, wait_ms);
            request = NULL;
        }
    }
    if (request != NULL)
        client_gather_send(request, wait_ms);
}
