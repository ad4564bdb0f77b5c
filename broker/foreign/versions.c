/* SPDX-License-Identifier: Apache-2.0 */
/* Asks a broker for its versions, and for its cluster's id if its address may have changed hands.
 */
#include "foreign/cluster.h"

#include "base/assertion.h"
#include "foreign/old_apis.h"

enum {
    ASK_MS = 30000, /* It includes the login. Each waiting call has its own deadline. */
    SLOT_MIRROR = FOREIGN_VERSION_SLOTS - 3,
    SLOT_TEXT_STAT = FOREIGN_VERSION_SLOTS - 2,
    SLOT_TEXT_READ = FOREIGN_VERSION_SLOTS - 1,
    FIRST_WITH_FEATURES = 3,
    METADATA_WITH_CLUSTER_ID = 2,
    ADDRESS_FRESH_MS = 1000, /* An address that the cluster has just named is its own. */
};

/* -1: this client never sends it. */
static int slot_of(int key)
{
    if (key == API_TEXT_STAT || key == API_TEXT_READ)
        return key == API_TEXT_STAT ? SLOT_TEXT_STAT : SLOT_TEXT_READ;
    if (key == API_MIRROR)
        return SLOT_MIRROR;
    return key >= 0 && key < SLOT_MIRROR ? key : -1;
}

int16_t node_version(const struct foreign_node *node, enum api_key key, int16_t most)
{
    const struct api *api = api_find((int16_t)key);
    int slot = slot_of((int)key);
    if (api == NULL || slot < 0 || !node->was_asked ||
        (slot >= SLOT_TEXT_STAT &&
         !(node->offers_text && node->cluster->foreign.backend.is_topicfs)))
        return -1;
    int16_t version = most < api->version_max ? most : api->version_max;
    if (node->versions[slot].max < version)
        version = node->versions[slot].max;
    const struct api *oldest = old_api_find(key) != NULL ? old_api_find(key) : api;
    return version < oldest->version_min || version < node->versions[slot].min ? -1 : version;
}

static void versions_take(struct foreign_node *node, const struct api_versions_response *response)
{
    bool is_topicfs = false;
    for (int slot = 0; slot < FOREIGN_VERSION_SLOTS; slot++)
        node->versions[slot].max = -1;
    for (uint32_t i = 0; i < response->api_keys_count; i++) {
        int slot = slot_of(response->api_keys[i].api_key);
        if (slot < 0)
            continue;
        node->versions[slot].min = response->api_keys[i].min_version;
        node->versions[slot].max = response->api_keys[i].max_version;
    }
    for (uint32_t i = 0; i < response->supported_features_count; i++)
        if (slice_equals_text(response->supported_features[i].name, catalog_level_feature))
            is_topicfs = true;
    if (!is_topicfs) /* Other brokers may use the number for something else. */
        node->versions[SLOT_MIRROR].max = -1;
    node->offers_text = is_topicfs && node->versions[SLOT_TEXT_STAT].max >= 0 &&
                        node->versions[SLOT_TEXT_READ].max >= 0;
}

static void features_take(struct foreign_cluster *cluster,
                          const struct api_versions_response *response)
{
    if (response->finalized_features_epoch < cluster->features_epoch)
        return;
    cluster->features_epoch = response->finalized_features_epoch;
    cluster->feature_count = 0;
    for (uint32_t i = 0; i < response->finalized_features_count; i++) {
        struct slice name = response->finalized_features[i].name;
        if (name.size == 0 || name.size >= FOREIGN_FEATURE_BYTES ||
            cluster->feature_count == FOREIGN_FEATURES_MAX)
            continue;
        char *kept = cluster->features[cluster->feature_count].name;
        memcpy(kept, name.data, name.size);
        kept[name.size] = '\0';
        cluster->features[cluster->feature_count++].level =
            response->finalized_features[i].max_version_level;
    }
}

int16_t exchange_feature(const struct exchange *exchange, const char *name)
{
    return foreign_feature_level(&exchange->cluster->broker, name);
}

int16_t foreign_feature_level(struct broker *broker, const char *name)
{
    const struct foreign_cluster *cluster = cluster_of(broker);
    for (uint32_t i = 0; i < cluster->feature_count; i++)
        if (strcmp(cluster->features[i].name, name) == 0)
            return cluster->features[i].level;
    return 0;
}

static void asking_end(struct foreign_node *node, enum error error)
{
    struct foreign_cluster *cluster = node->cluster;
    call_done(&node->question);
    node->is_asking = false;
    node->is_known = error == ERROR_NONE;
    node->users--;
    cluster->busy--;
    /* The waiting calls were not sent, whatever became of this one. */
    if (error != ERROR_NONE && error != ERROR_SASL_AUTHENTICATION_FAILED &&
        error != ERROR_UNSUPPORTED_VERSION && error != ERROR_OUT_OF_MEMORY &&
        error != ERROR_CLOSING)
        error = ERROR_LEADER_NOT_AVAILABLE;
    exchanges_release(node, error);
    cluster_start_consider(cluster);
}

static void question_send(struct foreign_node *node, enum api_key key, int16_t version,
                          enum call_channel channel, void (*done)(struct call *call))
{
    call_done(&node->question);
    if (node->cluster->is_stopping) {
        asking_end(node, ERROR_CLOSING);
        return;
    }
    node_call_init(node, &node->question, node->cluster->options.link, key, channel, ASK_MS);
    node->question.version = version;
    node->question.body = &node->body;
    node->question.done = done;
    node_call_start(node, &node->question);
}

static void identity_answered(struct call *call)
{
    struct foreign_node *node = container_of(call, struct foreign_node, question);
    const struct metadata_response *response = call->response;
    enum error error = call->error;
    node_call_ended(node, call);
    if (error == ERROR_NONE && cluster_is_other(node->cluster, response->cluster_id)) {
        node_lose(node, "a broker of another cluster answers there");
        error = ERROR_INCONSISTENT_CLUSTER_ID;
    }
    asking_end(node, error);
}

static void versions_answered(struct call *call);

static void versions_send(struct foreign_node *node, enum call_channel channel)
{
    api_versions_request_init(&node->body.versions);
    node->body.versions.client_software_name = slice_of("topicfs");
    node->body.versions.client_software_version = slice_of(TOPICFS_VERSION);
    question_send(node, API_API_VERSIONS, node->asking_version, channel, versions_answered);
}

/* The address may have been given to another cluster, which has topics of the same names. */
static bool identity_send(struct foreign_node *node, enum call_channel channel)
{
    int16_t version = node_version(node, API_METADATA, INT16_MAX);
    if (node->id < 0 || !node->cluster->has_identity || version < METADATA_WITH_CLUSTER_ID)
        return false;
    metadata_request_init(&node->body.identity);
    node->body.identity.topics = WIRE_EMPTY;
    node->body.identity.allow_auto_topic_creation = false;
    question_send(node, API_METADATA, version, channel, identity_answered);
    return true;
}

static void versions_answered(struct call *call)
{
    struct foreign_node *node = container_of(call, struct foreign_node, question);
    const struct api_versions_response *response = call->response;
    enum error error =
        call->error != ERROR_NONE ? call->error : error_from_kafka(response->error_code);
    node_call_ended(node, call);
    /* A broker refuses in the form of version 0, which may not read as the version asked for. */
    if ((error == ERROR_UNSUPPORTED_VERSION || error == ERROR_MALFORMED) && call->version > 0) {
        node->asking_version = call->version > FIRST_WITH_FEATURES ? FIRST_WITH_FEATURES : 0;
        versions_send(node, call->channel);
        return;
    }
    if (call->error == ERROR_NONE || error == ERROR_MALFORMED) /* It may be upgraded. */
        node->asking_version = FOREIGN_ASKING_VERSION;
    if (call->error == ERROR_NONE && error != ERROR_NONE)
        node_lose(node, "the broker refuses to tell its versions");
    if (error != ERROR_NONE) {
        asking_end(node, error);
        return;
    }
    int64_t named_ago_ms = cluster_now_ms(node->cluster) - node->cluster->metadata.brokers_ms;
    bool is_trusted = !node->was_asked && named_ago_ms < ADDRESS_FRESH_MS;
    node->was_asked = true;
    versions_take(node, response);
    features_take(node->cluster, response);
    if (is_trusted || !identity_send(node, call->channel))
        asking_end(node, ERROR_NONE);
}

/* Kafka 0.8 and 0.9 have these three, which are all that a reader needs. */
static void versions_assume(struct foreign_node *node)
{
    struct api_versions_response_api_version keys[] = {
        {.api_key = API_FETCH}, {.api_key = API_LIST_OFFSETS}, {.api_key = API_METADATA}};
    node->was_asked = true;
    versions_take(node, &(struct api_versions_response){
                            .api_keys = keys, .api_keys_count = sizeof keys / sizeof keys[0]});
    asking_end(node, ERROR_NONE);
}

void versions_ask(struct foreign_node *node, enum call_channel channel)
{
    if (node->is_asking)
        return;
    node->is_asking = true;
    node->users++;
    node->cluster->busy++;
    if (node->cluster->options.lacks_api_versions)
        versions_assume(node);
    else
        versions_send(node, channel);
}
