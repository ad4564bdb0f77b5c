/* SPDX-License-Identifier: Apache-2.0 */
/* ApiVersions (KIP-35, KIP-511): exactly the APIs that have a handler, and what features are
 * finalized. */
#include "base/assertion.h"
#include "handle/cluster/feature_table.h"
#include "handle/cluster/files_request.h"
#include "handle/handlers.h"
#include "wire/api_api_versions.h"

/* librdkafka asks whether Produce 0 is in range before it compresses (KAFKA-18659); lower versions
 * are refused all the same. */
static int16_t advertised_min(const struct api *api)
{
    return api->key == API_PRODUCE ? 0 : api->version_min;
}

static void count_one(void *context, const struct api *api)
{
    uint32_t *count = context;
    (void)api;
    (*count)++;
}

static void add_one(void *context, const struct api *api)
{
    struct api_versions_response *response = context;
    uint32_t at = response->api_keys_count++;
    while (at > 0 && response->api_keys[at - 1].api_key > (int16_t)api->key) {
        response->api_keys[at] = response->api_keys[at - 1];
        at--;
    }
    response->api_keys[at] =
        (struct api_versions_response_api_version){.api_key = (int16_t)api->key,
                                                   .min_version = advertised_min(api),
                                                   .max_version = api->version_max};
}

/* Other clients are not told of our own requests: some index an array by the key, and Confluent's
 * brokers use the same numbers. */
static void each_advertised(const struct api_versions_request *body,
                            void (*each)(void *context, const struct api *api), void *context)
{
    handle_each_supported(each, context);
    if (slice_equals_text(body->client_software_name, FILES_SOFTWARE_NAME))
        each(context, api_find(API_FILES));
    if (!slice_equals_text(body->client_software_name, "topicfs"))
        return;
    each(context, api_find(API_TEXT_READ));
    each(context, api_find(API_TEXT_STAT));
    each(context, api_find(API_MIRROR));
}

/* KIP-511: [a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])? */
static bool software_name_valid(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i];
        bool inner = byte == '-' || byte == '.';
        bool letter = (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
                      (byte >= '0' && byte <= '9');
        if (!letter && !(inner && i > 0 && i + 1 < name.size))
            return false;
    }
    return name.size > 0;
}

/* KIP-584. A client of version 3 may choke on a feature that begins at level 0 (KAFKA-17011): it is
 * told only of the level in force. */
static bool add_features(struct request *request, struct api_versions_response *response)
{
    struct arena *arena = &request->arena;
    response->supported_features =
        arena_allocate_array(arena, feature_count, sizeof *response->supported_features);
    response->finalized_features =
        arena_allocate_array(arena, feature_count, sizeof *response->finalized_features);
    if (response->supported_features == NULL || response->finalized_features == NULL)
        return false;
    for (uint32_t i = 0; i < feature_count; i++) {
        const struct feature *feature = &features[i];
        int16_t level = feature_level(feature, request->broker->catalog);
        if (feature->level_min > 0 || request->version >= 4)
            response->supported_features[response->supported_features_count++] =
                (struct api_versions_response_supported_feature_key){
                    slice_of(feature->name), feature->level_min, feature->level_max};
        if (level > 0)
            response->finalized_features[response->finalized_features_count++] =
                (struct api_versions_response_finalized_feature_key){slice_of(feature->name), level,
                                                                     level};
    }
    return true;
}

/* KIP-1242: the address may belong to another node or cluster than the client's metadata says.
 * PENDING: the node is starting, and does not know its ids yet. */
static enum error check_request(const struct request *request)
{
    const struct api_versions_request *body = request->body;
    const struct broker *broker = request->broker;
    if (request->version >= 3 && (!software_name_valid(body->client_software_name) ||
                                  !software_name_valid(body->client_software_version)))
        return ERROR_INVALID_REQUEST;
    if (request->version < 5 || (slice_is_null(body->cluster_id) && body->node_id == -1))
        return ERROR_NONE;
    if (slice_is_null(body->cluster_id) || body->node_id == -1)
        return ERROR_INVALID_REQUEST;
    struct uuid cluster_id = catalog_cluster_id(broker->catalog);
    if (broker->node_id < 0 || uuid_is_zero(&cluster_id))
        return ERROR_PENDING;
    struct cluster_name own = broker_cluster_id(broker);
    bool is_meant =
        body->node_id == broker->node_id && slice_equals_text(body->cluster_id, own.text);
    return is_meant ? ERROR_NONE : ERROR_REBOOTSTRAP_REQUIRED;
}

void handle_api_versions(struct request *request)
{
    const struct api_versions_request *body = request->body;
    struct api_versions_response *response = request_response(request);
    uint32_t count = 0;
    each_advertised(body, count_one, &count);
    response->api_keys = arena_allocate_array(&request->arena, count, sizeof *response->api_keys);
    enum error error = check_request(request);
    /* A starting node closes the connection. A refusal would end the client's other ones too. */
    if (response->api_keys == NULL || error == ERROR_PENDING) {
        request_fail(request);
        return;
    }
    if (error != ERROR_NONE) {
        response->error_code = error_to_kafka(error);
        request_complete(request);
        return;
    }
    if (!add_features(request, response)) {
        request_fail(request);
        return;
    }
    each_advertised(body, add_one, response);
    ASSERT(response->api_keys_count == count);
    response->finalized_features_epoch = catalog_applied_index(request->broker->catalog);
    request_complete(request);
}
